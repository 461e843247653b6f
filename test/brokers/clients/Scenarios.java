import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.List;
import java.util.Map;

/** Runs the scenario that each input line names, until standard input closes. */
public class Scenarios {
  static final String HOST = "127.0.0.1";
  private static final ObjectMapper JSON = new ObjectMapper();

  record Login(String username, String password) {}

  record Request(int id, String scenario, List<Integer> ports, String address, int count) {}

  public static void main(String[] args) throws Exception {
    var login = JSON.readValue(args[0], Login.class);
    System.out.println("ready");
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      var request = JSON.readValue(line, Request.class);
      new Thread(() -> System.out.println(JSON.valueToTree(answer(login, request)).toString()))
          .start();
    }
    Runtime.getRuntime().halt(0);
  }

  private static Map<String, Object> answer(Login login, Request request) {
    try {
      return Map.of("id", request.id(), "result", run(login, request));
    } catch (Throwable error) {
      var cause = error;
      while (cause.getCause() != null) cause = cause.getCause();
      return Map.of("id", request.id(), "error", error + ", caused by " + cause);
    }
  }

  private static Object run(Login login, Request request) throws Exception {
    if (request.scenario().startsWith("camel"))
      return CamelRequests.countReplies(login, request, request.scenario().equals("camelShared"));
    try (var proton = new ProtonScenarios(login, request)) {
      return switch (request.scenario()) {
        case "changeSelector" -> proton.changeSelector();
        case "decline" -> proton.decline(null);
        case "declineSelected" -> proton.decline("n > 0");
        case "subscribe" -> proton.subscribe();
        default -> throw new IllegalArgumentException(request.scenario());
      };
    }
  }
}
