import java.util.Arrays;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.apache.activemq.command.ActiveMQDestination;
import org.apache.activemq.transport.Transport;

/**
 * Separates one test from the others on the server. Each test expects a new broker, so its
 * destinations and client ids get names of their own on the wire. The test sees its usual names.
 */
final class TestScope {
  /** The client's threads inherit the scope of the test that starts them. */
  static final InheritableThreadLocal<TestScope> CURRENT = new InheritableThreadLocal<>();

  private static final Pattern SERVER_NAME = Pattern.compile("(ActiveMQ\\.|temp-).*");
  private static final Pattern VIRTUAL_OR_QUALIFIED_NAME = Pattern.compile("Consumer\\..*|.*://.*");
  /** A prefix follows these, so that the server still recognises the kind of destination. */
  private static final Pattern BEFORE_PREFIX = Pattern.compile("^\\s*(\\w+://)?(.*VirtualTopic\\.)?");
  private static final Pattern SCOPED_NAME = Pattern.compile("declared\\.\\d+|.*case-\\d+\\..*");

  private static final AtomicInteger scopeCount = new AtomicInteger();
  private static final AtomicInteger usedQueueCount = new AtomicInteger();

  private final String prefix = "case-" + scopeCount.incrementAndGet() + ".";
  private final boolean usesDeclaredQueues;
  /** The server's queue for each queue name of the test. */
  private final Map<String, String> declaredQueues = new ConcurrentHashMap<>();
  private final Queue<Transport> transports = new ConcurrentLinkedQueue<>();

  /** @param usesDeclaredQueues False keeps the form of the queue names, as a wildcard needs. */
  TestScope(boolean usesDeclaredQueues) {
    this.usesDeclaredQueues = usesDeclaredQueues;
  }

  /** Tests whether a name that the current test has received belongs to another test. */
  static boolean isOfAnotherTest(String name) {
    return SCOPED_NAME.matcher(name).matches();
  }

  String toWireClientId(String clientId) {
    return prefix + clientId;
  }

  String toWireName(ActiveMQDestination destination) {
    if (destination.isTemporary()) return destination.getPhysicalName();
    return Arrays.stream(destination.getPhysicalName().split(","))
        .map(part -> toWirePart(part, destination.isQueue()))
        .collect(Collectors.joining(","));
  }

  String fromWireName(String wireName) {
    var name = wireName;
    for (var queue : declaredQueues.entrySet()) {
      var wirePart = "\\b" + Pattern.quote(queue.getValue()) + "\\b";
      name = name.replaceAll(wirePart, Matcher.quoteReplacement(queue.getKey()));
    }
    return name.replace(prefix, "");
  }

  void addTransport(Transport transport) {
    transports.add(transport);
  }

  /** Ends the connections that the test left open, as stopping its own broker would. */
  void closeTransports() {
    for (var transport : transports) {
      try {
        transport.stop();
      } catch (Exception alreadyClosed) {
        // The test has its result already.
      }
    }
  }

  private String toWirePart(String name, boolean isQueue) {
    if (SERVER_NAME.matcher(name).matches()) return name;
    if (isQueue && usesDeclaredQueues && !VIRTUAL_OR_QUALIFIED_NAME.matcher(name).matches()) {
      return declaredQueues.computeIfAbsent(name, key -> "declared." + usedQueueCount.getAndIncrement());
    }
    return BEFORE_PREFIX.matcher(name).replaceFirst("$0" + prefix);
  }
}
