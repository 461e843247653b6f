import java.util.ArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.apache.camel.builder.RouteBuilder;
import org.apache.camel.component.jms.JmsComponent;
import org.apache.camel.impl.DefaultCamelContext;
import org.apache.qpid.jms.JmsConnectionFactory;

/** Camel's request/reply on a shared reply queue, with default settings. */
class CamelRequests {
  private static final int THREADS_PER_PORT = 4;

  /**
   * Returns how many requests got their own reply. Camel throws if one takes 20 seconds. Each of up
   * to two ports has its own application, unless `sharesContext` is set.
   */
  static int countReplies(Scenarios.Login login, Scenarios.Request request, boolean sharesContext)
      throws Exception {
    try (var first = new DefaultCamelContext(); var second = new DefaultCamelContext()) {
      var endpoints = new ArrayList<Function<String, Object>>();
      for (int port : request.ports()) {
        var camel = sharesContext || endpoints.isEmpty() ? first : second;
        var url = "amqp://" + Scenarios.HOST + ":" + port;
        var factory = new JmsConnectionFactory(login.username(), login.password(), url);
        var name = "jms" + endpoints.size();
        camel.addComponent(name, JmsComponent.jmsComponent(factory));
        camel.start();
        var template = camel.createProducerTemplate();
        var uri = name + ":" + request.address() + "?replyTo=" + request.address() + ".replies";
        endpoints.add(body -> template.requestBody(uri, body));
      }
      RouteBuilder.addRoutes(
          first, routes -> routes.from("jms0:" + request.address()).setBody().simple("re ${body}"));

      var sent = new AtomicInteger();
      var answered = new AtomicInteger();
      var threads = Executors.newCachedThreadPool();
      var results = new ArrayList<Future<?>>();
      for (int index = 0; index < THREADS_PER_PORT * endpoints.size(); index++) {
        var endpoint = endpoints.get(index % endpoints.size());
        results.add(threads.submit(() -> {
          for (int number; (number = sent.getAndIncrement()) < request.count(); ) {
            var reply = endpoint.apply(String.valueOf(number));
            if (reply.equals("re " + number)) answered.incrementAndGet();
          }
        }));
      }
      threads.shutdown();
      for (var result : results) result.get();
      return answered.get();
    }
  }
}
