import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import jakarta.jms.*;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import org.apache.activemq.ActiveMQConnectionFactory;

/**
 * Runs the steps of many programs at once. Each input line names a program. A line with a "step" is
 * answered when that step has ended, and a line without one is answered with the program's history.
 */
public class ProgramRunner {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Map<String, Interpreter> PROGRAMS = new ConcurrentHashMap<>();
  private static JsonNode settings;

  public static void main(String[] args) throws Exception {
    settings = JSON.readTree(args[0]);
    watchDeadLetters();
    var threads = Executors.newCachedThreadPool();
    var input = new BufferedReader(new InputStreamReader(System.in));
    System.out.println("ready");
    for (String line; (line = input.readLine()) != null; ) {
      var request = JSON.readTree(line);
      threads.execute(() -> System.out.println(answer(request)));
    }
    Runtime.getRuntime().halt(0);
  }

  static Connection logIn(ConnectionFactory factory) throws JMSException {
    return factory.createConnection(
        settings.get("username").asText(), settings.get("password").asText());
  }

  private static ObjectNode answer(JsonNode request) {
    var program = PROGRAMS.computeIfAbsent(request.get("program").asText(), Interpreter::new);
    var result = request.has("step")
        ? program.run((ObjectNode) request.get("step"))
        : program.copyHistory();
    return JSON.createObjectNode().put("id", request.get("id").asInt()).set("result", result);
  }

  /** All programs share the dead-letter queue. */
  private static void watchDeadLetters() throws JMSException {
    var connection = logIn(new ActiveMQConnectionFactory(settings.get("deadLetterUrl").asText()));
    var session = connection.createSession(Session.AUTO_ACKNOWLEDGE);
    session.createConsumer(session.createQueue("ActiveMQ.DLQ")).setMessageListener(message -> {
      try {
        PROGRAMS.get(message.getStringProperty("program")).recordDeadLetter(message);
      } catch (JMSException error) {
        throw new RuntimeException(error);
      }
    });
    connection.start();
  }
}
