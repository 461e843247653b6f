import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import javassist.CannotCompileException;
import javassist.ClassPool;
import javassist.CtClass;
import javassist.NotFoundException;
import javassist.expr.ExprEditor;
import javassist.expr.MethodCall;

/**
 * Usage: ClassPatcher TEST_LIST FOLDER. Writes changed copies of some classes of ActiveMQ and JUnit
 * to a folder that precedes their jars on the class path. These are all the changes to the tests.
 *
 * <p>In Javassist's snippets, $0 is the target, $1 the first argument and $_ the result.
 */
public final class ClassPatcher {
  private static final String REFUSE_INSPECTION =
      "throw new UnsupportedOperationException(\"The test looks inside the broker.\");";

  private final ClassPool pool = ClassPool.getDefault();
  private final Set<CtClass> changed = new HashSet<>();

  public static void main(String[] args) throws Exception {
    var patcher = new ClassPatcher();
    patcher.redirectConnections();
    patcher.disableEmbeddedBrokers();
    patcher.separateTests();
    patcher.extendReceives();
    patcher.extendLatchWaits(Files.readAllLines(Path.of(args[0])));
    patcher.removeJUnitTimeouts();
    for (var type : patcher.changed) type.writeFile(args[1]);
  }

  private void redirectConnections() throws Exception {
    editActiveMq("ActiveMQConnectionFactory")
        .getDeclaredMethod("createTransport")
        .setBody("return Hooks.connect($0.brokerURL);");
  }

  /** A test still creates and configures its own broker, but that broker never starts. */
  private void disableEmbeddedBrokers() throws Exception {
    for (var method : editActiveMq("broker.BrokerService").getDeclaredMethods()) {
      switch (method.getName()) {
        case "start", "stop", "waitUntilStopped", "deleteAllMessages" -> method.setBody("{}");
        case "waitUntilStarted", "isStarted" -> method.setBody("return true;");
        case "getBroker", "getAdminView", "getRegionBroker" -> method.setBody(REFUSE_INSPECTION);
        case "createTransportConnector" -> method.setBody("return Hooks.createConnector();");
        default -> {}
      }
    }
    var connector = editActiveMq("broker.TransportConnector");
    connector.getDeclaredMethod("getConnectUri").setBody("return $0.getUri();");
    connector.getDeclaredMethod("getPublishableConnectURI").setBody("return $0.getUri();");
    connector.getDeclaredMethod("getServer").setBody(REFUSE_INSPECTION);
  }

  /** Applies the test's {@link TestScope} where the client encodes and decodes names. */
  private void separateTests() throws Exception {
    for (var command : List.of("ActiveMQDestination", "ConnectionInfo", "RemoveSubscriptionInfo")) {
      editCalls(editActiveMq("openwire.v12." + command + "Marshaller"), call -> {
        switch (call.getMethodName()) {
          case "getPhysicalName" -> call.replace("$_ = Hooks.toWireName($0);");
          case "setPhysicalName" -> call.replace("$proceed(Hooks.fromWireName($1));");
          case "getClientId" -> call.replace("$_ = Hooks.toWireClientId($proceed());");
          default -> {}
        }
      });
    }
    editActiveMq("ActiveMQMessageConsumer")
        .getDeclaredMethod("dispatch")
        .insertBefore("if (Hooks.discardForeignDeadLetter($0.session, $1)) return;");
  }

  /** A receive needs no more time if the client holds a message, so it stays exact for tests of delays. */
  private void extendReceives() throws Exception {
    editActiveMq("ActiveMQMessageConsumer")
        .getDeclaredMethod("receive", new CtClass[] {CtClass.longType})
        .insertBefore("if ($1 > 0L && $0.unconsumedMessages.isEmpty()) $1 += Hooks.EXTRA_WAIT_MS;");
  }

  private void extendLatchWaits(List<String> testNames) throws Exception {
    var testClasses = new HashSet<CtClass>();
    for (var testName : testNames) {
      var type = pool.get(TestCatalog.toClassName(testName));
      for (; type.getName().startsWith("org.apache."); type = type.getSuperclass()) testClasses.add(type);
    }
    changed.addAll(testClasses);
    for (var type : testClasses) {
      editCalls(type, call -> {
        if (!isTimedWait(call)) return;
        call.replace(
            "$_ = $proceed($2.toMillis($1) + Hooks.EXTRA_WAIT_MS, java.util.concurrent.TimeUnit.MILLISECONDS);");
      });
    }
  }

  /** The longer waits would exceed them. {@link SuiteRunner} has one time limit for every test. */
  private void removeJUnitTimeouts() throws Exception {
    edit("org.junit.runners.BlockJUnit4ClassRunner").getDeclaredMethod("withPotentialTimeout").setBody("return $3;");
    edit("org.junit.rules.Timeout").getDeclaredMethod("apply").setBody("return $1;");
  }

  private static boolean isTimedWait(MethodCall call) {
    return call.getMethodName().matches("await|tryAcquire")
        && call.getSignature().equals("(JLjava/util/concurrent/TimeUnit;)Z");
  }

  private CtClass editActiveMq(String name) throws NotFoundException {
    return edit("org.apache.activemq." + name);
  }

  private CtClass edit(String className) throws NotFoundException {
    var type = pool.get(className);
    changed.add(type);
    return type;
  }

  private interface CallEditor {
    void edit(MethodCall call) throws CannotCompileException;
  }

  private static void editCalls(CtClass type, CallEditor editor) throws CannotCompileException {
    type.instrument(new ExprEditor() {
      @Override
      public void edit(MethodCall call) throws CannotCompileException {
        editor.edit(call);
      }
    });
  }
}
