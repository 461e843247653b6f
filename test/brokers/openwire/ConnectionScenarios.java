import static jakarta.jms.Session.*;

import jakarta.jms.*;
import java.net.URL;
import java.util.Collections;
import java.util.HashSet;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import javax.transaction.xa.XAResource;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.ActiveMQSession;
import org.apache.activemq.ActiveMQXAConnectionFactory;
import org.apache.activemq.command.FlushCommand;
import org.apache.activemq.command.XATransactionId;

/** Logins, refusals and reconnection. The URL must start with "failover:" for the last. */
class ConnectionScenarios extends Scenario {
  void logIn() throws Exception {
    observed.add(attempt(() -> {
      send(queue(), "a");
      receive(open(AUTO_ACKNOWLEDGE).createConsumer(queue()));
    }));
  }

  void duplicateClientId() throws Exception {
    connect("clientID=" + name());
    observed.add(attempt(() -> connect("clientID=" + name())).split(":")[0]);
  }

  /** Without the server's keep-alives, the client would give the connection up. */
  void idleConnection() throws Exception {
    var options = "?wireFormat.maxInactivityDuration=9000&wireFormat.maxInactivityDurationInitalDelay=0";
    var connection = new ActiveMQConnectionFactory(getPlainUrl() + options).createConnection();
    connections.add(connection);
    // Longer than two inactivity checks and handshakeTimeoutMs. The client has not logged in yet.
    Thread.sleep(21_000);
    observed.add(attempt(connection::start));
  }

  void version9() throws Exception {
    connectWithVersion(9);
  }

  void version10() throws Exception {
    connectWithVersion(10);
  }

  private void connectWithVersion(int version) throws Exception {
    var url = getPlainUrl() + "?wireFormat.version=" + version;
    var connection = new ActiveMQConnectionFactory(url).createConnection();
    connections.add(connection);
    observed.add(attempt(() -> {
      connection.start();
      var session = open(connection, AUTO_ACKNOWLEDGE);
      send(session, queue(), "a");
      receive(session.createConsumer(queue()));
    }));
  }

  private String getPlainUrl() {
    return url().replaceAll("failover:\\(|\\)", "");
  }

  void xaTransaction() throws Exception {
    var connection = new ActiveMQXAConnectionFactory(url()).createXAConnection();
    connections.add(connection);
    var id = new XATransactionId();
    id.setGlobalTransactionId(name().getBytes());
    id.setBranchQualifier(new byte[1]);
    var resource = connection.createXASession().getXAResource();
    observed.add(attempt(() -> {
      resource.start(id, XAResource.TMNOFLAGS);
      resource.end(id, XAResource.TMSUCCESS);
      resource.commit(id, true);
    }));
  }

  /** The message only names the URL, which nothing opens. */
  void blobMessage() throws Exception {
    var session = (ActiveMQSession) open(AUTO_ACKNOWLEDGE);
    var message = session.createBlobMessage(new URL("file:///blob"));
    observed.add(attempt(() -> session.createProducer(queue()).send(message)));
  }

  /** Ten threads send "count" orders. None repeats a send, and each failure is recorded. */
  void sendOrders() throws Exception {
    var connection = connect();
    var next = new AtomicInteger();
    var count = request.get("count").asInt();
    Callable<String> sender = () -> attempt(() -> {
      var session = open(connection, AUTO_ACKNOWLEDGE);
      var producer = session.createProducer(queue());
      for (int order; (order = next.getAndIncrement()) < count; ) {
        producer.send(session.createTextMessage("order-" + order));
      }
    });
    var threads = Executors.newCachedThreadPool();
    for (var result : threads.invokeAll(Collections.nCopies(10, sender))) {
      if (!result.get().equals("ok")) observed.add(result.get());
    }
  }

  /** Records every delivery, until it has "count" different orders and no more arrive. */
  void receiveOrders() throws Exception {
    var consumer = open(AUTO_ACKNOWLEDGE, "prefetchPolicy.all=20").createConsumer(queue());
    var count = request.get("count").asInt();
    while (true) {
      var isComplete = new HashSet<>(observed).size() >= count;
      var message = (TextMessage) consumer.receive(isComplete ? 5 * SILENCE_MS : ARRIVAL_MS);
      if (message == null) return;
      observed.add(message.getText());
    }
  }

  void reconnectListener() throws Exception {
    var connection = connect();
    var errors = collectErrors(connection);
    var received = new LinkedBlockingQueue<Message>();
    open(connection, AUTO_ACKNOWLEDGE).createConsumer(queue()).setMessageListener(received::add);
    cut(connection);
    send(queue(), "a");
    observed.add(describe(take(received)));
    observed.addAll(errors);
  }

  void reconnectUnacknowledged() throws Exception {
    send(queue(), "a");
    var connection = connect();
    var consumer = open(connection, CLIENT_ACKNOWLEDGE).createConsumer(queue());
    receive(consumer);
    cut(connection);
    receive(consumer).acknowledge();
    expectEmpty(queue());
  }

  void reconnectInTransaction() throws Exception {
    var connection = connect();
    var session = open(connection, SESSION_TRANSACTED);
    send(session, queue(), "a");
    cut(connection);
    send(session, queue(), "b");
    session.commit();
    var consumer = open(AUTO_ACKNOWLEDGE).createConsumer(queue());
    receive(consumer, 2);
    expectSilence(consumer);
  }

  void reconnectDurable() throws Exception {
    var connection = connect("clientID=" + name());
    var subscriber = open(connection, AUTO_ACKNOWLEDGE).createDurableSubscriber(topic(), "sub");
    cut(connection);
    send(topic(), "a");
    receive(subscriber);
  }

  void reconnectPendingReply() throws Exception {
    var connection = connect();
    var session = open(connection, AUTO_ACKNOWLEDGE);
    var request = session.createTextMessage("request");
    request.setJMSReplyTo(session.createTemporaryQueue());
    session.createProducer(queue()).send(request);
    var responder = open(AUTO_ACKNOWLEDGE);
    send(responder, responder.createConsumer(queue()).receive(ARRIVAL_MS).getJMSReplyTo(), "reply");
    cut(connection);
    var replies = session.createConsumer(request.getJMSReplyTo());
    var reply = replies.receive(this.request.path("waitMs").asLong(ARRIVAL_MS));
    observed.add(describe(reply));
    if (reply == null) return;
    // This time the consumer is open. The answer to the request shows that the first is acknowledged.
    connection.syncSendPacket(new FlushCommand());
    cut(connection);
    send(responder, request.getJMSReplyTo(), "later");
    receive(replies);
  }
}
