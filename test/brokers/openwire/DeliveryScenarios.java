import static jakarta.jms.Session.*;

import jakarta.jms.*;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.IntStream;
import org.apache.activemq.ActiveMQSession;
import org.apache.activemq.command.ActiveMQQueue;

/** Messages, acknowledgements and transactions. */
class DeliveryScenarios extends Scenario {
  /** Sends the request's "messages", and records each as a consumer sees it. */
  void roundTrip() throws Exception {
    var session = open(AUTO_ACKNOWLEDGE, "useCompression=" + request.path("compress").asBoolean());
    var producer = session.createProducer(queue());
    var sent = new ArrayList<Message>();
    for (var json : request.get("messages")) {
      var message = JsonMessages.create(session, json);
      var timeToLive = json.path("timeToLiveMs").asLong(0);
      producer.send(
          message, json.path("deliveryMode").asInt(2), json.path("priority").asInt(4), timeToLive);
      sent.add(message);
    }
    var consumer = session.createConsumer(queue());
    var received = new HashMap<String, Message>();
    while (received.size() < sent.size()) {
      var message = consumer.receive(ARRIVAL_MS);
      received.put(message.getJMSMessageID(), message);
    }
    for (var original : sent) {
      var message = received.get(original.getJMSMessageID());
      var json = JsonMessages.describe(message);
      json.put("keepsHeaders", listHeaders(message).equals(listHeaders(original)));
      observed.add(json);
    }
  }

  private static List<Object> listHeaders(Message message) throws JMSException {
    return List.of(
        message.getJMSDestination(), message.getJMSTimestamp(), message.getJMSExpiration());
  }

  void clientAcknowledge() throws Exception {
    send(queue(), "a");
    var session = open(CLIENT_ACKNOWLEDGE);
    var consumer = session.createConsumer(queue());
    receive(consumer);
    session.close();
    receive(open(CLIENT_ACKNOWLEDGE).createConsumer(queue())).acknowledge();
    expectEmpty(queue());
  }

  void recover() throws Exception {
    send(queue(), "a");
    var session = open(CLIENT_ACKNOWLEDGE, "redeliveryPolicy.initialRedeliveryDelay=0");
    var consumer = session.createConsumer(queue());
    receive(consumer);
    session.recover();
    receive(consumer).acknowledge();
    expectEmpty(queue());
  }

  void individualAcknowledge() throws Exception {
    send(queue(), "a", "a", "a");
    var session = open(ActiveMQSession.INDIVIDUAL_ACKNOWLEDGE);
    var consumer = session.createConsumer(queue());
    consumer.receive(ARRIVAL_MS);
    consumer.receive(ARRIVAL_MS).acknowledge();
    consumer.receive(ARRIVAL_MS);
    session.close();
    receive(open(AUTO_ACKNOWLEDGE).createConsumer(queue()), 2);
    expectEmpty(queue());
  }

  /** The window is smaller than the number of unacknowledged messages. */
  void smallPrefetch() throws Exception {
    send(queue(), "a", "b", "c");
    var consumer = open(CLIENT_ACKNOWLEDGE, "prefetchPolicy.all=1").createConsumer(queue());
    receive(consumer, 3);
  }

  void prefetchedIsNotRedelivered() throws Exception {
    send(queue(), "a");
    var session = open(AUTO_ACKNOWLEDGE);
    var consumer = (org.apache.activemq.ActiveMQMessageConsumer) session.createConsumer(queue());
    while (consumer.getMessageSize() == 0) Thread.sleep(20);
    consumer.close();
    receive(session.createConsumer(queue()));
  }

  void prefetchZero() throws Exception {
    var first = open(AUTO_ACKNOWLEDGE, "prefetchPolicy.all=0").createConsumer(queue());
    var second = open(AUTO_ACKNOWLEDGE).createConsumer(queue("?consumer.prefetchSize=0"));
    observed.add(describe(first.receiveNoWait()));
    observed.add(describe(first.receive(100)));
    send(queue(), "a", "a");
    receive(first);
    observed.add(describe(second.receive()));
  }

  void optimizeAcknowledge() throws Exception {
    send(queue(), "a", "b");
    receive(open(AUTO_ACKNOWLEDGE, "optimizeAcknowledge=true").createConsumer(queue()), 2);
    expectEmpty(queue());
  }

  /** Together, the bodies are larger than what the gateway holds for one subscriber. */
  void lazySubscriber() throws Exception {
    var subscriber = open(DUPS_OK_ACKNOWLEDGE).createConsumer(topic());
    var session = open(AUTO_ACKNOWLEDGE);
    var count = 0;
    for (var index = 0; index < 160; index++) {
      send(session, topic(), "x".repeat(240_000));
      if (subscriber.receive(ARRIVAL_MS) == null) break;
      count++;
    }
    observed.add(count);
  }

  void transaction() throws Exception {
    send(queue(), "in");
    var session = open(SESSION_TRANSACTED, "redeliveryPolicy.initialRedeliveryDelay=0");
    var consumer = session.createConsumer(queue());
    receive(consumer);
    send(session, queue(".out"), "rolled back");
    session.rollback();
    receive(consumer);
    send(session, queue(".out"), "committed");
    session.commit();
    var outputs = open(AUTO_ACKNOWLEDGE).createConsumer(queue(".out"));
    receive(outputs);
    expectSilence(outputs);
    expectEmpty(queue());
  }

  /** Takes 100 messages at a time, and commits their total. */
  void batchJob() throws Exception {
    var loader = open(SESSION_TRANSACTED);
    var numbers = IntStream.rangeClosed(1, 200).mapToObj(String::valueOf);
    send(loader, queue(), numbers.toArray(String[]::new));
    loader.commit();
    var session = open(SESSION_TRANSACTED);
    var consumer = session.createConsumer(queue());
    for (var batch = 0; batch < 2; batch++) {
      var total = 0;
      for (var count = 0; count < 100; count++) {
        total += Integer.parseInt(((TextMessage) consumer.receive(ARRIVAL_MS)).getText());
      }
      send(session, queue(".out"), "" + total);
      session.commit();
    }
    var totals = open(AUTO_ACKNOWLEDGE).createConsumer(queue(".out"));
    observed.add(Integer.parseInt(((TextMessage) totals.receive(ARRIVAL_MS)).getText())
        + Integer.parseInt(((TextMessage) totals.receive(ARRIVAL_MS)).getText()));
    expectSilence(totals);
    expectEmpty(queue());
  }

  /** The next consumer sees one failure, however often the first has rolled back. */
  void rollbacksThenClose() throws Exception {
    send(queue(), "a");
    var session = open(SESSION_TRANSACTED, "redeliveryPolicy.initialRedeliveryDelay=0",
        "redeliveryPolicy.redeliveryDelay=0");
    var consumer = session.createConsumer(queue());
    for (var index = 0; index < 3; index++) {
      receive(consumer);
      session.rollback();
    }
    consumer.close();
    receive(open(AUTO_ACKNOWLEDGE).createConsumer(queue()));
  }

  void redeliveryPolicy() throws Exception {
    var session = open(AUTO_ACKNOWLEDGE, "redeliveryPolicy.maximumRedeliveries=2",
        "redeliveryPolicy.initialRedeliveryDelay=0", "redeliveryPolicy.redeliveryDelay=0");
    var message = session.createTextMessage("poison");
    message.setStringProperty("run", name());
    session.createProducer(queue()).send(message);
    var attempts = new LinkedBlockingQueue<Message>();
    session.createConsumer(queue()).setMessageListener(received -> {
      attempts.add(received);
      throw new RuntimeException("The listener always fails.");
    });
    for (var index = 0; index < 3; index++) observed.add(describe(take(attempts)));
    var deadLetter = (TextMessage) open(AUTO_ACKNOWLEDGE)
        .createConsumer(new ActiveMQQueue("ActiveMQ.DLQ"), "run = '" + name() + "'")
        .receive(ARRIVAL_MS);
    observed.add("dead letter " + deadLetter.getText());
    observed.add(attempts.size());
  }

  void delay() throws Exception {
    var session = open(AUTO_ACKNOWLEDGE);
    var consumer = session.createConsumer(queue());
    var message = session.createTextMessage("a");
    message.setLongProperty("AMQ_SCHEDULED_DELAY", 3_000);
    var start = System.currentTimeMillis();
    session.createProducer(queue()).send(message);
    receive(consumer);
    observed.add(System.currentTimeMillis() - start >= 3_000);
  }

  void expiry() throws Exception {
    var session = open(AUTO_ACKNOWLEDGE);
    var producer = session.createProducer(queue());
    producer.send(session.createTextMessage("expired"), DeliveryMode.NON_PERSISTENT, 4, 1);
    producer.send(session.createTextMessage("kept"), DeliveryMode.PERSISTENT, 4, 600_000);
    Thread.sleep(10);
    var consumer = session.createConsumer(queue());
    receive(consumer);
    expectSilence(consumer);
  }

  /** The window has room for two messages. Closing the connection finishes the sends. */
  void producerWindow() throws Exception {
    var connection = connect("useAsyncSend=true", "producerWindowSize=2048");
    send(open(connection, AUTO_ACKNOWLEDGE), queue(), "a", "b", "c", "d", "e");
    connection.close();
    receive(open(AUTO_ACKNOWLEDGE).createConsumer(queue()), 5);
  }

  /** The body is beyond the limit of SQS. */
  void largeAsyncSend() throws Exception {
    var connection = connect();
    var errors = collectErrors(connection);
    var session = open(connection, SESSION_TRANSACTED);
    send(session, queue(), "small", "x".repeat(2_000_000));
    var result = attempt(session::commit);
    observed.add(result);
    if (result.equals("ok")) return;
    observed.add(take(errors));
    expectEmpty(queue());
  }

  void nestedMap() throws Exception {
    var session = open(AUTO_ACKNOWLEDGE);
    var message = session.createMapMessage();
    message.setObject("inner", Map.of("a", 1));
    observed.add(attempt(() -> session.createProducer(queue()).send(message)));
  }

  /** The test sends the messages. */
  void receiveTwo() throws Exception {
    var consumer = open(AUTO_ACKNOWLEDGE).createConsumer(queue());
    for (var index = 0; index < 2; index++) observed.add(receive(consumer).getJMSMessageID());
  }
}
