import com.fasterxml.jackson.databind.JsonNode;
import jakarta.jms.*;
import java.util.ArrayList;
import java.util.Enumeration;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.Objects;

/** Converts JMS messages to and from JSON. A typed value is written as "Integer:5". */
class JsonMessages {
  static Message create(Session session, JsonNode json) throws JMSException {
    var message = createBody(session, json.path("kind").asText("text"), json.path("body"));
    if (json.has("correlationId")) message.setJMSCorrelationID(json.get("correlationId").asText());
    if (json.has("type")) message.setJMSType(json.get("type").asText());
    if (json.has("replyTo")) {
      message.setJMSReplyTo(parseDestination(session, json.get("replyTo").asText()));
    }
    for (var property : json.path("properties").properties()) {
      message.setObjectProperty(property.getKey(), parseValue(property.getValue()));
    }
    return message;
  }

  static Map<String, Object> describe(Message message) throws JMSException {
    var json = new HashMap<String, Object>();
    describeBody(message, json);
    json.put("id", message.getJMSMessageID());
    json.put("correlationId", message.getJMSCorrelationID());
    json.put("type", message.getJMSType());
    json.put("priority", message.getJMSPriority());
    json.put("deliveryMode", message.getJMSDeliveryMode());
    json.put("expiration", message.getJMSExpiration());
    var replyTo = message.getJMSReplyTo();
    if (replyTo instanceof Queue queue) json.put("replyTo", "queue://" + queue.getQueueName());
    if (replyTo instanceof Topic topic) json.put("replyTo", "topic://" + topic.getTopicName());
    var properties = new HashMap<String, String>();
    for (Enumeration<?> names = message.getPropertyNames(); names.hasMoreElements(); ) {
      var name = (String) names.nextElement();
      properties.put(name, formatValue(message.getObjectProperty(name)));
    }
    json.put("properties", properties);
    json.values().removeIf(Objects::isNull);
    return json;
  }

  static Destination parseDestination(Session session, String address) throws JMSException {
    return address.startsWith("topic://")
        ? session.createTopic(address.replace("topic://", ""))
        : session.createQueue(address.replace("queue://", ""));
  }

  private static Message createBody(Session session, String kind, JsonNode body)
      throws JMSException {
    switch (kind) {
      case "text":
        return session.createTextMessage(body.textValue());
      case "object":
        return session.createObjectMessage(body.asText());
      case "bytes":
        var bytes = session.createBytesMessage();
        bytes.writeBytes(HexFormat.of().parseHex(body.asText()));
        return bytes;
      case "map":
        var map = session.createMapMessage();
        for (var entry : body.properties()) {
          map.setObject(entry.getKey(), parseValue(entry.getValue()));
        }
        return map;
      case "stream":
        var stream = session.createStreamMessage();
        for (var item : body) stream.writeObject(parseValue(item));
        return stream;
      default:
        return session.createMessage();
    }
  }

  private static void describeBody(Message message, Map<String, Object> json) throws JMSException {
    if (message instanceof TextMessage text) {
      json.put("kind", "text");
      json.put("body", text.getText());
    } else if (message instanceof ObjectMessage object) {
      json.put("kind", "object");
      json.put("body", object.getObject());
    } else if (message instanceof BytesMessage bytes) {
      var content = new byte[(int) bytes.getBodyLength()];
      bytes.readBytes(content);
      json.put("kind", "bytes");
      json.put("body", HexFormat.of().formatHex(content));
    } else if (message instanceof MapMessage map) {
      var entries = new HashMap<String, String>();
      for (Enumeration<?> names = map.getMapNames(); names.hasMoreElements(); ) {
        var name = (String) names.nextElement();
        entries.put(name, formatValue(map.getObject(name)));
      }
      json.put("kind", "map");
      json.put("body", entries);
    } else if (message instanceof StreamMessage stream) {
      var items = new ArrayList<String>();
      try {
        while (true) items.add(formatValue(stream.readObject()));
      } catch (MessageEOFException end) {
        json.put("kind", "stream");
        json.put("body", items);
      }
    } else {
      json.put("kind", "none");
    }
  }

  private static Object parseValue(JsonNode json) {
    if (json.isNull()) return null;
    var parts = json.asText().split(":", 2);
    var text = parts[1];
    return switch (parts[0]) {
      case "Boolean" -> Boolean.valueOf(text);
      case "Byte" -> Byte.valueOf(text);
      case "Short" -> Short.valueOf(text);
      case "Integer" -> Integer.valueOf(text);
      case "Long" -> Long.valueOf(text);
      case "Float" -> Float.valueOf(text);
      case "Double" -> Double.valueOf(text);
      case "Character" -> text.charAt(0);
      case "byte[]" -> HexFormat.of().parseHex(text);
      default -> text;
    };
  }

  private static String formatValue(Object value) {
    if (value == null) return null;
    var text = value instanceof byte[] bytes ? HexFormat.of().formatHex(bytes) : value;
    return value.getClass().getSimpleName() + ":" + text;
  }
}
