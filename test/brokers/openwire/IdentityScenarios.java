import static jakarta.jms.Session.*;

import jakarta.jms.*;
import org.apache.activemq.ActiveMQConnection;
import org.apache.activemq.ActiveMQConnectionFactory;

/** The ids of messages and clients. */
class IdentityScenarios extends Scenario {
  /** Without "failover:", a message equals its deliveries, and no other message. */
  void messageEquality() throws Exception {
    var connection = create(url().replaceAll("failover:\\(|\\)", ""));
    connection.start();
    var session = open(connection, CLIENT_ACKNOWLEDGE);
    var producer = session.createProducer(queue());
    var sent = session.createTextMessage("a");
    producer.send(sent);
    var first = receive(session.createConsumer(queue()));
    session.close();

    session = open(connection, AUTO_ACKNOWLEDGE);
    var consumer = session.createConsumer(queue());
    var second = receive(consumer);
    send(session, queue(), "b");
    var other = receive(consumer);
    observed.add(sent.equals(first) && sent.hashCode() == first.hashCode());
    observed.add(first.equals(second));
    observed.add(sent.equals(other));
    expectEmpty(queue());
  }

  /** ActiveMQ's resource adapter does this when a connection with a client id returns to its pool. */
  void pooledClientId() throws Exception {
    var connection = create(url());
    for (var text : new String[] {"a", "b", "c"}) {
      connection.setClientID(name());
      connection.start();
      var session = open(connection, AUTO_ACKNOWLEDGE);
      var replies = session.createTemporaryQueue();
      send(session, replies, text);
      receive(session.createConsumer(replies));
      connection.doCleanup(true);
    }
  }

  void longClientId() throws Exception {
    var clientId = "clientID=" + name() + "c".repeat(300);
    var subscription = "s".repeat(300);
    var connection = connect(clientId);
    open(connection, AUTO_ACKNOWLEDGE).createDurableSubscriber(topic(), subscription);
    observed.add(attempt(() -> connect(clientId)).split(":")[0]);
    observed.add(attempt(() -> connect(clientId + "2")));
    connection.close();
    send(topic(), "a");

    var session = open(AUTO_ACKNOWLEDGE, clientId);
    var subscriber = session.createDurableSubscriber(topic(), subscription);
    receive(subscriber);
    subscriber.close();
    observed.add(attempt(() -> session.unsubscribe(subscription)));
  }

  /** Returns a connection that has not logged in. */
  private ActiveMQConnection create(String url) throws JMSException {
    var connection = (ActiveMQConnection) new ActiveMQConnectionFactory(url).createConnection();
    connections.add(connection);
    return connection;
  }
}
