import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;

/**
 * Enriches each order at least once.
 *
 * <ul>
 * <li>commit-first: commits the offsets before it processes the records.
 * <li>unflushed: commits while the sends are still in the producer's buffer. A failed send stops the service afterwards.
 * <li>acks-1: does not wait for the followers.
 * </ul>
 */
public final class Enricher extends Service {
    public static void main(String[] arguments) {
        new Enricher().start(arguments, "commit-first", "unflushed", "acks-1");
    }

    @Override
    void run() throws Exception {
        var settings = producerSettings();
        if (has("acks-1")) {
            settings.put("acks", "1");
        }
        try (var consumer = new KafkaConsumer<String, String>(consumerSettings("enricher"));
                var producer = new KafkaProducer<String, String>(settings)) {
            consumer.subscribe(List.of("orders"));
            while (running) {
                var orders = consumer.poll(POLL);
                if (orders.isEmpty()) {
                    continue;
                }
                if (has("commit-first")) {
                    consumer.commitSync();
                }
                List<Future<RecordMetadata>> sends = new ArrayList<>();
                for (var order : orders) {
                    sends.add(producer.send(new ProducerRecord<>("enriched", order.key(), work(order.value()))));
                }
                if (has("unflushed")) {
                    consumer.commitSync();
                }
                for (var send : sends) {
                    send.get();
                }
                if (!has("commit-first") && !has("unflushed")) {
                    consumer.commitSync();
                }
            }
        }
    }
}
