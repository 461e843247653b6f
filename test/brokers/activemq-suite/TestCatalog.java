import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import junit.framework.Test;
import junit.framework.TestCase;
import junit.framework.TestSuite;
import org.apache.activemq.CombinationTestSupport;
import org.junit.runner.Description;
import org.junit.runner.JUnitCore;
import org.junit.runner.Request;
import org.junit.runner.RunWith;

/**
 * Finds tests by names such as "usecases.TransactionTest#testTransaction". ActiveMQ has tests for
 * JUnit 3 and 4, and the name of one with parameters ends with their values.
 */
final class TestCatalog {
  private static final String PACKAGE = "org.apache.activemq.";

  interface TestBody {
    void run() throws Throwable;
  }

  private final Map<String, TestBody> tests = new LinkedHashMap<>();

  /** Returns the named tests, or throws if one of them does not exist. */
  static Map<String, TestBody> find(List<String> names) throws Exception {
    var catalog = new TestCatalog();
    for (var className : names.stream().map(TestCatalog::toClassName).distinct().toList()) {
      catalog.addClass(Class.forName(className));
    }
    var missing = names.stream().filter(name -> !catalog.tests.containsKey(toKey(name))).toList();
    if (!missing.isEmpty()) throw new IllegalArgumentException("ActiveMQ has no such tests: " + missing);
    return names.stream().collect(Collectors.toMap(name -> name, name -> catalog.tests.get(toKey(name))));
  }

  /** Sorts a name's parameters, because ActiveMQ lists them in an order that depends on the JDK. */
  private static String toKey(String name) {
    return Arrays.stream(name.split(" \\{|, |}")).sorted().collect(Collectors.joining("|"));
  }

  static String toClassName(String testName) {
    return PACKAGE + testName.substring(0, testName.indexOf('#'));
  }

  private void addClass(Class<?> type) throws Exception {
    if (!TestCase.class.isAssignableFrom(type) || type.isAnnotationPresent(RunWith.class)) {
      addJUnit4Tests(type, Request.aClass(type).getRunner().getDescription());
    } else {
      addJUnit3Tests(type, createSuite(type));
    }
  }

  private static Test createSuite(Class<?> type) throws Exception {
    var hasSuiteMethod = Arrays.stream(type.getMethods())
        .anyMatch(method -> method.getName().equals("suite") && method.getParameterCount() == 0);
    if (hasSuiteMethod) return (Test) type.getMethod("suite").invoke(null);
    if (!CombinationTestSupport.class.isAssignableFrom(type)) return new TestSuite(type);
    return CombinationTestSupport.suite(type.asSubclass(CombinationTestSupport.class));
  }

  private void addJUnit3Tests(Class<?> type, Test test) {
    if (test instanceof TestSuite suite) {
      for (var member : Collections.list(suite.tests())) addJUnit3Tests(type, member);
    } else if (test instanceof TestCase testCase) {
      add(type, testCase.getName(), testCase::runBare);
    }
  }

  private void addJUnit4Tests(Class<?> type, Description description) {
    for (var child : description.getChildren()) addJUnit4Tests(type, child);
    if (!description.isTest()) return;
    add(type, description.getMethodName(), () -> {
      var result = new JUnitCore().run(Request.aClass(type).filterWith(description));
      if (!result.wasSuccessful()) throw result.getFailures().get(0).getException();
      if (result.getRunCount() == 0) throw new IllegalStateException("JUnit skipped the test.");
    });
  }

  private void add(Class<?> type, String methodName, TestBody body) {
    tests.putIfAbsent(toKey(type.getName().substring(PACKAGE.length()) + "#" + methodName), body);
  }
}
