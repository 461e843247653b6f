import com.fasterxml.jackson.databind.ObjectMapper;
import jakarta.jms.*;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.activemq.ActiveMQConnectionFactory;

/**
 * The application of the benchmark's `activemq` part. Each input line asks for one round, and is
 * answered with its seconds per message. Messages are persistent, and have 1,024 characters.
 */
public class JmsBenchmark {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final String BODY = "x".repeat(1024);
  private static final int TIMEOUT_SECONDS = 120;

  /** Sessions are transacted if "commitEvery" is not 0. */
  record Round(
      int id, String action, String url, String queue, int messages, int sessions, int commitEvery) {}

  private final Round round;

  JmsBenchmark(Round round) {
    this.round = round;
  }

  public static void main(String[] args) {
    try {
      var input = new BufferedReader(new InputStreamReader(System.in));
      System.out.println("ready");
      for (String line; (line = input.readLine()) != null; ) {
        var round = JSON.readValue(line, Round.class);
        var seconds = new JmsBenchmark(round).run() / 1e9;
        System.out.println(JSON.writeValueAsString(Map.of("id", round.id(), "result", seconds)));
      }
    } catch (Exception error) {
      error.printStackTrace();
    }
    Runtime.getRuntime().halt(0);
  }

  /** Returns the nanoseconds per message. */
  private double run() throws Exception {
    return switch (round.action()) {
      case "send" -> send();
      case "sendUnpooled" -> sendUnpooled();
      case "consume" -> consume(() -> null);
      case "sendAndConsume" -> consume(this::send);
      case "commitBatch" -> commitBatch();
      case "request" -> request();
      default -> throw new IllegalArgumentException("Unknown action " + round.action());
    };
  }

  /** The time includes closing the connection, which waits for asynchronous sends. */
  private double send() throws Exception {
    var threads = Executors.newCachedThreadPool();
    long startedAt;
    try (var connection = connect()) {
      var senders = new ArrayList<Callable<Void>>();
      for (int index = 0; index < round.sessions(); index++) {
        var session = createSession(connection);
        senders.add(() -> sendOn(session, round.messages() / round.sessions()));
      }
      startedAt = System.nanoTime();
      for (var sender : threads.invokeAll(senders)) sender.get();
    }
    threads.shutdown();
    return divideSince(startedAt, round.messages());
  }

  /** Does what Spring's JmsTemplate does without a pool. */
  private double sendUnpooled() throws Exception {
    long startedAt = System.nanoTime();
    for (int count = 0; count < round.messages(); count++) {
      try (var connection = connect()) {
        sendOn(createSession(connection), 1);
      }
    }
    return divideSince(startedAt, round.messages());
  }

  private Void sendOn(Session session, int messages) throws JMSException {
    var producer = session.createProducer(session.createQueue(round.queue()));
    for (int count = 1; count <= messages; count++) {
      producer.send(session.createTextMessage(BODY));
      if (session.getTransacted() && count % round.commitEvery() == 0) session.commit();
    }
    return null;
  }

  /** Times the listeners from their first message to their last. */
  private double consume(Callable<?> produce) throws Exception {
    var count = new AtomicInteger();
    var startedAt = new AtomicLong();
    var result = new CompletableFuture<Double>();
    try (var connection = connect()) {
      for (int index = 0; index < round.sessions(); index++) {
        var session = createSession(connection);
        listen(session, result, message -> {
          if (session.getTransacted()) session.commit();
          startedAt.compareAndSet(0, System.nanoTime());
          if (count.incrementAndGet() == round.messages()) {
            result.complete(divideSince(startedAt.get(), round.messages() - 1));
          }
        });
      }
      connection.start();
      produce.call();
      return result.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }
  }

  /** Receives all the messages in one transaction, sends as many, and times only its commit. */
  private double commitBatch() throws Exception {
    try (var connection = connect()) {
      var session = connection.createSession(Session.SESSION_TRANSACTED);
      var consumer = session.createConsumer(session.createQueue(round.queue()));
      var producer = session.createProducer(session.createQueue(round.queue() + ".out"));
      connection.start();
      for (int count = 0; count < round.messages(); count++) {
        if (consumer.receive(TIMEOUT_SECONDS * 1000L) == null) {
          throw new JMSException("Only " + count + " messages arrived");
        }
        producer.send(session.createTextMessage(BODY));
      }
      long startedAt = System.nanoTime();
      session.commit();
      return divideSince(startedAt, round.messages());
    }
  }

  /** The requester and the responder each have a connection. Replies go to a temporary queue. */
  private double request() throws Exception {
    try (var requester = connect(); var responder = connect()) {
      var failure = new CompletableFuture<Double>();
      var responding = createSession(responder);
      var replier = responding.createProducer(null);
      listen(responding, failure, request ->
          replier.send(request.getJMSReplyTo(), responding.createTextMessage(BODY)));
      var session = createSession(requester);
      var replyQueue = session.createTemporaryQueue();
      var replies = session.createConsumer(replyQueue);
      var producer = session.createProducer(session.createQueue(round.queue()));
      responder.start();
      requester.start();
      long startedAt = 0;
      // The first request waits for the consumers to open, so it is not timed.
      for (int count = 0; count <= round.messages(); count++) {
        var request = session.createTextMessage(BODY);
        request.setJMSReplyTo(replyQueue);
        producer.send(request);
        if (replies.receive(TIMEOUT_SECONDS * 1000L) == null) return failure.get(0, TimeUnit.SECONDS);
        if (count == 0) startedAt = System.nanoTime();
      }
      return divideSince(startedAt, round.messages());
    }
  }

  interface Handler {
    void handle(Message message) throws JMSException;
  }

  private void listen(Session session, CompletableFuture<?> result, Handler handler)
      throws JMSException {
    session.createConsumer(session.createQueue(round.queue())).setMessageListener(message -> {
      try {
        handler.handle(message);
      } catch (JMSException error) {
        result.completeExceptionally(error);
      }
    });
  }

  private Connection connect() throws JMSException {
    return new ActiveMQConnectionFactory(round.url())
        .createConnection(Broker.USERNAME, Broker.PASSWORD);
  }

  private Session createSession(Connection connection) throws JMSException {
    return connection.createSession(
        round.commitEvery() > 0 ? Session.SESSION_TRANSACTED : Session.AUTO_ACKNOWLEDGE);
  }

  private static double divideSince(long startedAt, int messages) {
    return (System.nanoTime() - startedAt) / (double) messages;
  }
}
