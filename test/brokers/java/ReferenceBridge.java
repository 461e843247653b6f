import com.arjuna.ats.arjuna.common.arjPropertyManager;
import com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.activemq.artemis.api.jms.ActiveMQJMSClient;
import org.apache.activemq.artemis.jms.bridge.QualityOfServiceMode;
import org.apache.activemq.artemis.jms.bridge.impl.JMSBridgeImpl;

/** Runs Artemis's JMS bridge between two Artemis brokers until standard input closes. */
public class ReferenceBridge {
  record Settings(
      int sourcePort, int targetPort, String queue, QualityOfServiceMode qualityOfServiceMode,
      int maxBatchSize, long maxBatchTime) {}

  public static void main(String[] args) throws Exception {
    var settings = new ObjectMapper().readValue(args[0], Settings.class);
    // Narayana would otherwise listen on a port for its recovery manager.
    arjPropertyManager.getCoordinatorEnvironmentBean().setTransactionStatusManagerEnable(false);
    arjPropertyManager.getCoreEnvironmentBean().setNodeIdentifier("benchmark");

    var bridge = new JMSBridgeImpl();
    bridge.setSourceConnectionFactoryFactory(
        () -> JmsClient.createFactory("artemis", settings.sourcePort()));
    bridge.setTargetConnectionFactoryFactory(
        () -> JmsClient.createFactory("artemis", settings.targetPort()));
    bridge.setSourceDestinationFactory(() -> ActiveMQJMSClient.createQueue(settings.queue()));
    bridge.setTargetDestinationFactory(() -> ActiveMQJMSClient.createQueue(settings.queue()));
    bridge.setSourceUsername(Broker.USERNAME);
    bridge.setSourcePassword(Broker.PASSWORD);
    bridge.setTargetUsername(Broker.USERNAME);
    bridge.setTargetPassword(Broker.PASSWORD);
    bridge.setQualityOfServiceMode(settings.qualityOfServiceMode());
    bridge.setMaxBatchSize(settings.maxBatchSize());
    bridge.setMaxBatchTime(settings.maxBatchTime());
    bridge.setFailureRetryInterval(1000);
    bridge.setMaxRetries(-1);
    bridge.setTransactionManager(com.arjuna.ats.jta.TransactionManager.transactionManager());
    bridge.start();
    System.out.println("ready");
    System.in.readAllBytes();
    Runtime.getRuntime().halt(0);
  }
}
