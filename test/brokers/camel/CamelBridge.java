import com.fasterxml.jackson.databind.ObjectMapper;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import java.net.URI;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Enumeration;
import java.util.HashMap;
import java.util.List;
import org.apache.activemq.artemis.jms.client.ActiveMQConnectionFactory;
import org.apache.camel.Exchange;
import org.apache.camel.builder.RouteBuilder;
import org.apache.camel.component.jms.DefaultJmsMessageListenerContainer;
import org.apache.camel.component.jms.JmsComponent;
import org.apache.camel.component.jms.JmsEndpoint;
import org.apache.camel.component.jms.MessageListenerContainerFactory;
import org.apache.camel.impl.DefaultCamelContext;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.http.apache.ApacheHttpClient;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.MessageAttributeValue;
import software.amazon.awssdk.services.sqs.model.SendMessageBatchRequest;
import software.amazon.awssdk.services.sqs.model.SendMessageBatchRequestEntry;
import software.amazon.awssdk.services.sqs.model.SendMessageBatchResponse;

/**
 * Runs a Camel route from Artemis to SQS until standard input closes. The route acknowledges a
 * message only after SQS has accepted it. SQS gets the body, the properties, the id and the time.
 */
public class CamelBridge extends RouteBuilder {
  private static final int MAX_BATCH_SIZE = 10;
  /** The messages that this thread's session will acknowledge when the route ends. */
  private static final ThreadLocal<List<Message>> BATCH = new ThreadLocal<>();

  record Settings(
      int sourcePort, String username, String password, String queue, String endpoint,
      int consumers, boolean batches) {
    String queueUrl() {
      return endpoint + "/000000000000/" + queue;
    }
  }

  private final Settings settings;

  public static void main(String[] args) throws Exception {
    var settings = new ObjectMapper().readValue(args[0], Settings.class);
    // The window holds the next batches, but keeps a few consumers from taking the whole backlog.
    var url = "tcp://127.0.0.1:%d?consumerWindowSize=131072";
    var factory = new ActiveMQConnectionFactory(
        url.formatted(settings.sourcePort()), settings.username(), settings.password());
    MessageListenerContainerFactory batching = BatchingContainer::new;
    var context = new DefaultCamelContext();
    context.setStreamCaching(false);
    context.addComponent("jms", JmsComponent.jmsComponentClientAcknowledge(factory));
    context.getRegistry().bind("sqs", createSqsClient(settings));
    context.getRegistry().bind("batches", batching);
    context.addRoutes(new CamelBridge(settings));
    context.start();
    System.out.println("ready");
    System.in.readAllBytes();
    Runtime.getRuntime().halt(0);
  }

  private CamelBridge(Settings settings) {
    this.settings = settings;
  }

  @Override
  public void configure() {
    var source = "jms:%s?cacheLevelName=CACHE_CONSUMER&disableReplyTo=true&concurrentConsumers=%d"
        .formatted(settings.queue(), settings.consumers());
    var target = "aws2-sqs:%s?amazonSQSClient=#sqs&queueUrl=%s"
        .formatted(settings.queue(), settings.queueUrl());
    if (!settings.batches()) {
      from(source).removeHeaders("JMS*", "JMSMessageID", "JMSTimestamp").to(target);
      return;
    }
    from(source + "&consumerType=Custom&messageListenerContainerFactory=#batches")
        .process(this::buildBatchRequest)
        .to(target + "&operation=sendBatchMessage")
        .validate(exchange ->
            exchange.getMessage().getBody(SendMessageBatchResponse.class).failed().isEmpty());
  }

  /** Has a connection for each consumer. Like SpanMQ, it does not check MD5 digests. */
  private static SqsClient createSqsClient(Settings settings) {
    var credentials = AwsBasicCredentials.create("test", "test");
    return SqsClient.builder()
        .endpointOverride(URI.create(settings.endpoint()))
        .region(Region.US_EAST_1)
        .credentialsProvider(StaticCredentialsProvider.create(credentials))
        .checksumValidationEnabled(false)
        .httpClientBuilder(ApacheHttpClient.builder().maxConnections(settings.consumers()))
        .build();
  }

  /** Given a list of bodies, Camel would put the first message's properties on every entry. */
  private void buildBatchRequest(Exchange exchange) throws JMSException {
    var entries = new ArrayList<SendMessageBatchRequestEntry>();
    for (var message : BATCH.get()) {
      var attributes = new HashMap<String, MessageAttributeValue>();
      attributes.put("JMSMessageID", toAttribute(message.getJMSMessageID()));
      attributes.put("JMSTimestamp", toAttribute(message.getJMSTimestamp()));
      for (var key : Collections.list((Enumeration<?>) message.getPropertyNames())) {
        var name = key.toString();
        if (name.startsWith("JMS")) continue;
        attributes.put(name, toAttribute(message.getObjectProperty(name)));
      }
      entries.add(SendMessageBatchRequestEntry.builder()
          .id(String.valueOf(entries.size()))
          .messageBody(message.getBody(String.class))
          .messageAttributes(attributes)
          .build());
    }
    var request = SendMessageBatchRequest.builder().queueUrl(settings.queueUrl()).entries(entries);
    exchange.getMessage().setBody(request.build());
  }

  private static MessageAttributeValue toAttribute(Object value) {
    var type = value instanceof Number ? "Number" : "String";
    return MessageAttributeValue.builder().dataType(type).stringValue(value.toString()).build();
  }

  /**
   * Receives up to ten messages for one exchange. Camel's aggregator is no substitute: the
   * consumer would acknowledge each message while it is still only in memory.
   */
  private static class BatchingContainer extends DefaultJmsMessageListenerContainer {
    BatchingContainer(JmsEndpoint endpoint) {
      super(endpoint);
    }

    @Override
    protected Message receiveMessage(MessageConsumer consumer) throws JMSException {
      var batch = new ArrayList<Message>();
      var message = super.receiveMessage(consumer);
      while (message != null) {
        batch.add(message);
        message = batch.size() < MAX_BATCH_SIZE ? consumer.receive(5) : null;
      }
      BATCH.set(batch);
      return batch.isEmpty() ? null : batch.get(batch.size() - 1);
    }
  }
}
