import com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.activemq.RedeliveryPolicy;
import org.apache.activemq.broker.BrokerPlugin;
import org.apache.activemq.broker.BrokerService;
import org.apache.activemq.broker.util.RedeliveryPlugin;

/**
 * Runs ActiveMQ in memory, with a STOMP connector on loopback, until standard input closes. It can
 * also have an "openwirePort", and a redelivery plugin with this many "retries", a second apart.
 */
public class StompBroker {
  public static void main(String[] args) throws Exception {
    var settings = new ObjectMapper().readTree(args[0]);
    var broker = new BrokerService();
    broker.setUseJmx(false);
    broker.setPersistent(false);
    broker.setSchedulerSupport(true);
    broker.addConnector("stomp://127.0.0.1:" + settings.get("port"));
    if (settings.has("openwirePort")) broker.addConnector("tcp://127.0.0.1:" + settings.get("openwirePort"));
    if (settings.has("retries")) {
      var policy = new RedeliveryPolicy();
      policy.setMaximumRedeliveries(settings.get("retries").asInt());
      var plugin = new RedeliveryPlugin();
      plugin.getRedeliveryPolicyMap().setDefaultEntry(policy);
      broker.setPlugins(new BrokerPlugin[] {plugin});
    }
    broker.start();
    System.out.println("ready");
    System.in.readAllBytes();
    Runtime.getRuntime().halt(0);
  }
}
