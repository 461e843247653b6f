import jakarta.jms.JMSException;
import java.net.URI;
import org.apache.activemq.ActiveMQSession;
import org.apache.activemq.broker.TransportConnector;
import org.apache.activemq.command.ActiveMQDestination;
import org.apache.activemq.command.MessageAck;
import org.apache.activemq.command.MessageDispatch;
import org.apache.activemq.transport.Transport;
import org.apache.activemq.transport.TransportFactory;

/** The methods that the classes changed by {@link ClassPatcher} call. */
public final class Hooks {
  /** Added to each wait for a message or a latch, because the tests expect an in-process broker. */
  public static final long EXTRA_WAIT_MS = 5_000;

  static volatile URI serverUri;

  /** Connects to the server under test, whichever address the test names. */
  public static Transport connect(URI requested) throws Exception {
    var isFailover = requested.getScheme().equals("failover");
    var transport = TransportFactory.connect(isFailover ? new URI("failover:(" + serverUri + ")") : serverUri);
    TestScope.CURRENT.get().addTransport(transport);
    return transport;
  }

  /** Returns a connector that has the server's address, and does not listen. */
  public static TransportConnector createConnector() {
    var connector = new TransportConnector();
    connector.setUri(serverUri);
    return connector;
  }

  public static String toWireClientId(String clientId) {
    var scope = TestScope.CURRENT.get();
    return scope == null || clientId == null ? clientId : scope.toWireClientId(clientId);
  }

  public static String toWireName(ActiveMQDestination destination) {
    var scope = TestScope.CURRENT.get();
    return scope == null ? destination.getPhysicalName() : scope.toWireName(destination);
  }

  public static String fromWireName(String name) {
    var scope = TestScope.CURRENT.get();
    return scope == null || name == null ? name : scope.fromWireName(name);
  }

  /** All tests share one dead-letter queue. Returns true after discarding another test's message. */
  public static boolean discardForeignDeadLetter(ActiveMQSession session, MessageDispatch dispatch) {
    var message = dispatch.getMessage();
    if (message == null || message.getOriginalDestination() == null) return false;
    if (!dispatch.getDestination().getPhysicalName().equals("ActiveMQ.DLQ")) return false;
    if (!TestScope.isOfAnotherTest(message.getOriginalDestination().getPhysicalName())) return false;
    try {
      session.getConnection().asyncSendPacket(new MessageAck(dispatch, MessageAck.INDIVIDUAL_ACK_TYPE, 1));
    } catch (JMSException connectionClosed) {
      // The next reader of the queue discards the message.
    }
    return true;
  }
}
