import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import jakarta.jms.ConnectionFactory;
import jakarta.jms.Destination;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.Session;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Sends and receives with a broker's native JMS client: OpenWire for Classic, Core for Artemis.
 * Each input line is a JSON request. It runs on its own thread and is answered by one JSON line.
 */
public class JmsClient {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final int TRANSACTION_SIZE = 500;
  private static final int ACKNOWLEDGE_SIZE = 100;

  public static void main(String[] args) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in));
    System.out.println("ready");
    for (String line; (line = input.readLine()) != null; ) {
      var request = JSON.readTree(line);
      new Thread(() -> System.out.println(JSON.valueToTree(answer(request)).toString())).start();
    }
    Runtime.getRuntime().halt(0);
  }

  private static Map<String, Object> answer(JsonNode request) {
    var factory = createFactory(request.get("kind").asText(), request.get("port").asInt());
    if (factory instanceof org.apache.activemq.artemis.jms.client.ActiveMQConnectionFactory core) {
      core.setCompressLargeMessage(request.path("compress").asBoolean());
    }
    try (var connection = factory.createConnection(Broker.USERNAME, Broker.PASSWORD)) {
      connection.start();
      var action = request.get("action").asText();
      var session = action.equals("send")
          ? connection.createSession(true, Session.SESSION_TRANSACTED)
          : connection.createSession(false, Session.CLIENT_ACKNOWLEDGE);
      var destination = JsonMessages.parseDestination(session, request.get("address").asText());
      Object result = switch (action) {
        case "send" -> send(session, destination, request.get("messages"));
        case "receive" -> receive(session, destination, request);
        default -> throw new IllegalArgumentException("Unknown action " + action);
      };
      return Map.of("id", request.get("id"), "result", result);
    } catch (Exception error) {
      return Map.of("id", request.get("id"), "error", error.toString());
    }
  }

  static ConnectionFactory createFactory(String kind, int port) {
    var url = "tcp://127.0.0.1:" + port;
    return kind.equals("classic")
        ? new org.apache.activemq.ActiveMQConnectionFactory(url
            + "?jms.watchTopicAdvisories=false&jms.checkForDuplicates=false")
        : new org.apache.activemq.artemis.jms.client.ActiveMQConnectionFactory(url);
  }

  private static List<String> send(Session session, Destination destination, JsonNode messages)
      throws JMSException {
    var producer = session.createProducer(destination);
    var ids = new ArrayList<String>();
    for (var json : messages) {
      var message = JsonMessages.create(session, json);
      producer.send(
          message,
          json.path("deliveryMode").asInt(2),
          json.path("priority").asInt(4),
          json.path("timeToLiveMs").asLong(0));
      ids.add(message.getJMSMessageID());
      if (ids.size() % TRANSACTION_SIZE == 0) session.commit();
    }
    session.commit();
    return ids;
  }

  /** Receives up to "count" messages, and stops early after "idleMs" without one. */
  private static List<Object> receive(Session session, Destination destination, JsonNode request)
      throws JMSException {
    var consumer = session.createConsumer(destination);
    var messages = new ArrayList<Object>();
    Message last = null;
    while (messages.size() < request.get("count").asInt()) {
      var message = consumer.receive(request.get("idleMs").asLong());
      if (message == null) break;
      messages.add(JsonMessages.describe(message));
      last = message;
      if (messages.size() % ACKNOWLEDGE_SIZE == 0) message.acknowledge();
    }
    if (last != null) last.acknowledge();
    return messages;
  }
}
