import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.AuthenticationException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Produces a record and consumes it, once for each case. Usage: Authenticate TOPIC
 * Reads a JSON object that maps names to {"config", "reauthentications"}. Prints one that maps the names to "ok", "refused" or an error.
 */
public class Authenticate {
    public static void main(String[] arguments) throws Exception {
        var json = new ObjectMapper();
        var outcomes = new TreeMap<String, String>();
        for (Map.Entry<String, JsonNode> entry : json.readTree(System.in).properties()) {
            var config = new Properties();
            config.putAll(json.convertValue(entry.getValue().get("config"), Map.class));
            String outcome;
            try {
                outcome = roundTrip(config, arguments[0], entry.getKey(), entry.getValue().path("reauthentications").asInt());
            } catch (Exception e) {
                outcome = e.getCause() instanceof AuthenticationException ? "refused" : e + ", caused by " + e.getCause();
            }
            outcomes.put(entry.getKey(), outcome);
        }
        System.out.println(json.writeValueAsString(outcomes));
    }

    static String roundTrip(Properties config, String topic, String value, int reauthentications) throws Exception {
        long deadline = System.nanoTime() + Duration.ofSeconds(30).toNanos();
        long offset;
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            do {
                offset = producer.send(new ProducerRecord<>(topic, value)).get().offset();
                if (System.nanoTime() > deadline) return "timed out while producing";
            } while (metric(producer, "successful-reauthentication-total") < reauthentications);
            if (metric(producer, "failed-reauthentication-total") > 0) return "a re-authentication failed";
        }
        // Without it, closing the consumer waits for its last fetch.
        config.put("fetch.max.wait.ms", "10");
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            var partition = new TopicPartition(topic, 0);
            consumer.assign(List.of(partition));
            consumer.seek(partition, offset);
            for (var record : consumer.poll(Duration.ofSeconds(30))) {
                return record.value().equals(value) ? "ok" : "consumed " + record.value();
            }
            return "consumed nothing";
        }
    }

    static double metric(KafkaProducer<?, ?> producer, String name) {
        return producer.metrics().entrySet().stream().filter(metric -> metric.getKey().name().equals(name))
            .mapToDouble(metric -> (Double) metric.getValue().metricValue()).sum();
    }
}
