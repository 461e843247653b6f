import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.net.URI;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Runs ActiveMQ's tests against the server at "url". "tests" names those that may be requested.
 * Each line of input starts one, and is answered with "passed" or the error when that test ends.
 */
public final class SuiteRunner {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final int TIME_LIMIT_SECONDS = 300;

  record Settings(URI url, List<String> tests) {}

  record TestRequest(int id, String name, boolean usesDeclaredQueues) {}

  public static void main(String[] args) throws Exception {
    System.setProperty("org.apache.activemq.AutoFailTestSupport.disableSystemExit", "true");
    System.setProperty("org.apache.activemq.SERIALIZABLE_PACKAGES", "java.lang,java.util,org.apache.activemq");
    // Some tests print text, which must not mix with the answers.
    PrintStream answers = System.out;
    System.setOut(System.err);

    var settings = JSON.readValue(args[0], Settings.class);
    Hooks.serverUri = settings.url();
    var tests = TestCatalog.find(settings.tests());
    answers.println("ready");

    var input = new BufferedReader(new InputStreamReader(System.in));
    for (var line = input.readLine(); line != null; line = input.readLine()) {
      var request = JSON.readValue(line, TestRequest.class);
      new Thread(() -> {
        var result = run(tests.get(request.name()), new TestScope(request.usesDeclaredQueues()));
        answers.println(JSON.valueToTree(Map.of("id", request.id(), "result", result)).toString());
      }).start();
    }
    Runtime.getRuntime().halt(0);
  }

  private static String run(TestCatalog.TestBody test, TestScope scope) {
    var result = new CompletableFuture<String>();
    var thread = new Thread(() -> {
      TestScope.CURRENT.set(scope);
      try {
        test.run();
        result.complete("passed");
      } catch (Throwable failure) {
        result.complete(failure + " " + listTestLines(failure.getStackTrace()));
      }
    });
    thread.start();
    try {
      return result.get(TIME_LIMIT_SECONDS, TimeUnit.SECONDS);
    } catch (Exception unfinished) {
      return "unfinished after " + TIME_LIMIT_SECONDS + " seconds " + listTestLines(thread.getStackTrace());
    } finally {
      if (!result.isDone()) thread.interrupt();
      scope.closeTransports();
    }
  }

  /** Returns the innermost two places in ActiveMQ's tests, such as "JMSUsecaseTest.java:75". */
  private static List<String> listTestLines(StackTraceElement[] stack) {
    return Arrays.stream(stack)
        .filter(frame -> frame.getClassName().matches("org\\.apache\\..*Test.*"))
        .limit(2)
        .map(frame -> frame.getFileName() + ":" + frame.getLineNumber())
        .toList();
  }
}
