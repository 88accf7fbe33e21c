import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.ShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.config.ConfigResource;

/**
 * A worker in a share group that packs each order at least once.
 *
 * <ul>
 * <li>accept-first: accepts the records before the work.
 * </ul>
 */
public final class Packer extends Service {
    private static final String GROUP = "packers";

    public static void main(String[] arguments) {
        new Packer().start(arguments, "accept-first");
    }

    @Override
    void run() throws Exception {
        configureGroup();
        var settings = memberSettings(GROUP);
        settings.put("share.acknowledgement.mode", "explicit");
        try (var consumer = new KafkaShareConsumer<String, String>(settings);
                var producer = new KafkaProducer<String, String>(producerSettings())) {
            consumer.subscribe(List.of("orders"));
            while (running) {
                var orders = consumer.poll(POLL);
                if (orders.isEmpty()) {
                    continue;
                }
                if (has("accept-first")) {
                    accept(consumer, orders);
                }
                List<Future<RecordMetadata>> sends = new ArrayList<>();
                for (var order : orders) {
                    sends.add(producer.send(new ProducerRecord<>("parcels", order.key(), work(order.value()))));
                }
                for (var send : sends) {
                    send.get();
                }
                if (!has("accept-first")) {
                    accept(consumer, orders);
                }
            }
        }
    }

    private static void accept(ShareConsumer<String, String> consumer, ConsumerRecords<String, String> orders) {
        orders.forEach(order -> consumer.acknowledge(order, AcknowledgeType.ACCEPT));
        // The broker delivers a record again if its acknowledgement fails.
        consumer.commitSync().forEach((partition, error) -> error.ifPresent(e -> System.err.println(partition + ": " + e)));
    }

    /** By default a share group skips earlier records, reads aborted ones, and drops a record after five deliveries. */
    private void configureGroup() throws Exception {
        var changes = List.of(
                set("share.auto.offset.reset", "earliest"),
                set("share.isolation.level", "read_committed"),
                set("share.delivery.count.limit", "25"));
        try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", bootstrap))) {
            admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, GROUP), changes)).all().get();
        }
    }

    private static AlterConfigOp set(String key, String value) {
        return new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET);
    }
}
