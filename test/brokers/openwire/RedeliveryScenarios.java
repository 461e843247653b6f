import static jakarta.jms.Session.*;

import jakarta.jms.*;
import java.util.HashMap;
import java.util.HashSet;
import java.util.TreeSet;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.ActiveMQMessageConsumer;
import org.apache.activemq.command.ActiveMQQueue;

/** What counts as a failed delivery, and what follows one. */
class RedeliveryScenarios extends Scenario {
  /** The client acknowledges what its browser saw, and then commits by itself. */
  void browseInTransaction() throws Exception {
    send(queue(), "waiting");
    var outside = open(AUTO_ACKNOWLEDGE);
    while (!browse(outside)) Thread.sleep(100);
    var session = open(SESSION_TRANSACTED);
    send(session, queue(".out"), "sent");
    browse(session);
    session.commit();
    receive(outside.createConsumer(queue(".out")));
  }

  /** Commits a batch of 100 more often than the client's limit allows, and then two of 50. Each input has two outputs. */
  void batchOf100() throws Exception {
    var sender = open(SESSION_TRANSACTED);
    send(sender, queue(), IntStream.range(0, 100).mapToObj(String::valueOf).toArray(String[]::new));
    sender.commit();
    var session = open(SESSION_TRANSACTED, "redeliveryPolicy.maximumRedeliveries=" + request.get("limit"));
    var consumer = session.createConsumer(queue());
    var committed = new HashSet<String>();
    for (var size : new int[] {100, 100, 100, 50, 50}) {
      if (committed.size() == 100) break;
      var batch = new HashSet<String>();
      while (batch.size() < size) batch.add(((TextMessage) consumer.receive(ARRIVAL_MS)).getText());
      send(session, queue(".out"), IntStream.range(0, 2 * size).mapToObj(String::valueOf).toArray(String[]::new));
      var result = attempt(session::commit).split(":")[0];
      observed.add(result);
      if (result.equals("ok")) committed.addAll(batch);
    }
    observed.add(committed.size());
    expectEmpty(queue());
  }

  /** After a commit that AWS denies, the application still gets its three deliveries. */
  void rollbacksAfterRefusal() throws Exception {
    send(queue(), "a");
    var session = open(SESSION_TRANSACTED, "redeliveryPolicy.maximumRedeliveries=2");
    var consumer = session.createConsumer(queue());
    receive(consumer);
    send(session, session.createQueue("denied"), "b");
    observed.add(attempt(session::commit).split(":")[0]);
    for (var failed = 0; failed < 3; failed++) {
      receive(consumer);
      session.rollback();
    }
    expectSilence(consumer);
  }

  /** Rolls back more often than the client's limit allows, each time after one send too many. */
  void rollbacksAfterRefusedSend() throws Exception {
    send(queue(), "a");
    var session = open(SESSION_TRANSACTED, "alwaysSyncSend=true", "redeliveryPolicy.maximumRedeliveries=1");
    var consumer = session.createConsumer(queue());
    var bodies = IntStream.range(0, 101).mapToObj(String::valueOf).toArray(String[]::new);
    for (var failed = 0; failed < 2; failed++) {
      receive(consumer);
      attempt(() -> send(session, queue(".out"), bodies));
      session.rollback();
    }
    expectSilence(consumer);
  }

  private boolean browse(Session session) throws JMSException {
    var browser = session.createBrowser(queue());
    var messages = browser.getEnumeration();
    var hasMessages = messages.hasMoreElements();
    while (messages.hasMoreElements()) messages.nextElement();
    browser.close();
    return hasMessages;
  }

  /** A closing connection reports only the newest message that any of its consumers received. */
  void closeBesideBusyConsumer() throws Exception {
    send(queue(), "a", "b");
    var connection = connect();
    var idle = (ActiveMQMessageConsumer) open(connection, AUTO_ACKNOWLEDGE).createConsumer(queue());
    while (idle.getMessageSize() < 2) Thread.sleep(20);
    send(queue(".other"), "newer");
    receive(open(connection, AUTO_ACKNOWLEDGE).createConsumer(queue(".other")));
    connection.close();
    receive(open(AUTO_ACKNOWLEDGE).createConsumer(queue()), 2);
  }

  /** The client leaves a failed message out of the count in its next acknowledgement. */
  void lazySubscriberThrows() throws Exception {
    var received = new LinkedBlockingQueue<Message>();
    var session = open(DUPS_OK_ACKNOWLEDGE, "prefetchPolicy.all=10");
    var seen = new HashSet<Message>();
    session.createConsumer(topic()).setMessageListener(message -> {
      received.add(message);
      if (seen.add(message) && seen.size() % 10 == 2) throw new RuntimeException("The listener fails.");
    });
    send(topic(), number(30));
    var texts = new HashSet<String>();
    for (Message next; texts.size() < 30 && (next = take(received)) != null; ) {
      texts.add(((TextMessage) next).getText());
    }
    observed.add(texts.size());
  }

  /** A durable subscription keeps the whole range, because its count is wrong. */
  void lazyDurableSubscriberThrows() throws Exception {
    var connection = connect("clientID=" + name(), "prefetchPolicy.all=10");
    var errors = collectErrors(connection);
    var count = new AtomicInteger();
    open(connection, DUPS_OK_ACKNOWLEDGE).createDurableSubscriber(topic(), "s").setMessageListener(message -> {
      if (count.incrementAndGet() == 2) throw new RuntimeException("The listener fails.");
    });
    send(topic(), number(6));
    observed.add(take(errors) != null);
    attempt(connection::close);
    receiveKept(6);
  }

  /** The acknowledged range includes "skipped", which waits in the client behind "urgent". */
  void durableSubscriberReorders() throws Exception {
    var connection = connect("clientID=" + name(), "messagePrioritySupported=true");
    var errors = collectErrors(connection);
    var subscriber = (ActiveMQMessageConsumer)
        open(connection, CLIENT_ACKNOWLEDGE).createDurableSubscriber(topic(), "s");
    send(topic(), "first");
    receive(subscriber);
    send(topic(), "skipped");
    while (subscriber.getMessageSize() < 1) Thread.sleep(20);
    var session = open(AUTO_ACKNOWLEDGE);
    session.createProducer(topic()).send(session.createTextMessage("urgent"), DeliveryMode.PERSISTENT, 9, 0);
    while (subscriber.getMessageSize() < 2) Thread.sleep(20);
    receive(subscriber).acknowledge();
    observed.add(take(errors) != null);
    attempt(connection::close);
    receiveKept(3);
  }

  /** Reopens the durable subscription, and records its messages' texts in alphabetical order. */
  private void receiveKept(int count) throws JMSException {
    var subscriber = open(AUTO_ACKNOWLEDGE, "clientID=" + name()).createDurableSubscriber(topic(), "s");
    var texts = new TreeSet<String>();
    for (Message message; texts.size() < count && (message = subscriber.receive(ARRIVAL_MS)) != null; ) {
      texts.add(((TextMessage) message).getText());
    }
    observed.addAll(texts);
  }

  /** The listener fails after a pause, while over a thousand messages wait behind the first. */
  void slowSubscriberThrows() throws Exception {
    var attempts = new LinkedBlockingQueue<String>();
    var subscriber = (ActiveMQMessageConsumer) open(AUTO_ACKNOWLEDGE).createConsumer(topic());
    var producer = open(SESSION_TRANSACTED);
    send(producer, topic(), "first");
    producer.commit();
    while (subscriber.getMessageSize() == 0) Thread.sleep(20);
    send(producer, topic(), number(1_100));
    producer.commit();
    while (subscriber.getMessageSize() <= 1_100) Thread.sleep(20);
    subscriber.setMessageListener(message -> {
      var result = attempt(() -> {
        if (!((TextMessage) message).getText().equals("first")) return;
        attempts.add(describe(message));
        if (message.getJMSRedelivered()) return;
        Thread.sleep(3_000);
        throw new JMSException("The listener fails.");
      });
      if (!result.equals("ok")) throw new RuntimeException(result);
    });
    for (var index = 0; index < 2; index++) observed.add(String.valueOf(take(attempts)));
  }

  void deadLetterCause() throws Exception {
    var session = open(AUTO_ACKNOWLEDGE, "redeliveryPolicy.maximumRedeliveries=0");
    sendPoison(queue());
    session.createConsumer(queue()).setMessageListener(message -> {
      throw new IllegalArgumentException("no such customer");
    });
    observed.add(watchDeadLetters().receive(ARRIVAL_MS).getStringProperty("dlqDeliveryFailureCause"));
  }

  /** A transacted listener fails the first "failures" deliveries of each of "count" messages. */
  void listenerRecovers() throws Exception {
    var session = open(SESSION_TRANSACTED, "redeliveryPolicy.initialRedeliveryDelay=10",
        "redeliveryPolicy.redeliveryDelay=10", "redeliveryPolicy.maximumRedeliveries=" + request.get("limit"));
    var tries = new HashMap<String, Integer>();
    var done = new LinkedBlockingQueue<String>();
    session.createConsumer(queue()).setMessageListener(message -> attempt(() -> {
      if (tries.merge(((TextMessage) message).getText(), 1, Integer::sum) <= request.get("failures").asInt()) {
        session.rollback();
        return;
      }
      session.commit();
      done.add(describe(message) + (message.getJMSRedelivered() ? " redelivered" : ""));
    }));
    var texts = number(request.get("count").asInt());
    send(queue(), texts);
    var results = new TreeSet<String>();
    for (var text : texts) results.add(String.valueOf(take(done)));
    observed.addAll(results);
  }

  /** Each connection prefetches the whole backlog and commits one message, as Spring's can. */
  void connectionForEachMessage() throws Exception {
    send(queue(), number(6));
    var texts = new HashSet<String>();
    for (var turn = 0; turn < 6; turn++) {
      var connection = connectInTurn(turn, 1);
      var session = open(connection, SESSION_TRANSACTED);
      var message = (TextMessage) session.createConsumer(queue()).receive(ARRIVAL_MS);
      if (message == null) break;
      texts.add(message.getText());
      session.commit();
      connection.close();
    }
    observed.add(texts.size());
  }

  /** The test gives this queue a redelivery policy with the client's limit. */
  void poisonAlternates() throws Exception {
    var queue = new ActiveMQQueue("limited." + name());
    sendPoison(queue);
    var deadLetters = watchDeadLetters();
    var deliveryCount = 0;
    Message deadLetter = null;
    for (var turn = 0; deadLetter == null && deliveryCount < 10; turn++) {
      var connection = connectInTurn(turn, 2);
      var session = open(connection, SESSION_TRANSACTED);
      var consumer = session.createConsumer(queue);
      Message message = null;
      while (message == null && deadLetter == null) {
        message = consumer.receive(200);
        deadLetter = deadLetters.receiveNoWait();
      }
      if (message != null) deliveryCount++;
      session.rollback();
      session.close();
      connection.close();
    }
    observed.add(deliveryCount);
  }

  /** Alternates between the URL and the request's "otherUrl", as a load balancer does. */
  private Connection connectInTurn(int turn, int maxRedeliveries) throws JMSException {
    var url = turn % 2 == 0 ? url() : request.path("otherUrl").asText(url());
    var factory = new ActiveMQConnectionFactory(url);
    factory.getRedeliveryPolicy().setMaximumRedeliveries(maxRedeliveries);
    var connection = factory.createConnection();
    connections.add(connection);
    connection.start();
    return connection;
  }

  private void sendPoison(Queue queue) throws JMSException {
    var session = open(AUTO_ACKNOWLEDGE);
    var message = session.createTextMessage("poison");
    message.setStringProperty("run", name());
    session.createProducer(queue).send(message);
  }

  private MessageConsumer watchDeadLetters() throws JMSException {
    return open(AUTO_ACKNOWLEDGE)
        .createConsumer(new ActiveMQQueue("ActiveMQ.DLQ"), "run = '" + name() + "'");
  }

  private static String[] number(int count) {
    return IntStream.range(0, count).mapToObj(String::valueOf).toArray(String[]::new);
  }
}
