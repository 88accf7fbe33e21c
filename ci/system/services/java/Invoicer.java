import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;

/**
 * Collects orders for half a second, and writes their invoices exactly once in a transaction.
 *
 * <ul>
 * <li>kept-state: keeps the collected orders of a partition that a rebalance has taken away.
 * <li>no-rewind: continues at the consumer's position after an abort.
 * <li>offsets-outside: commits the offsets with the consumer, after the transaction.
 * <li>read-uncommitted: leaves isolation.level at its default.
 * </ul>
 */
public final class Invoicer extends Service implements ConsumerRebalanceListener {
    private static final long BATCH_NANOS = Duration.ofMillis(500).toNanos();

    private final List<ConsumerRecord<String, String>> batch = new ArrayList<>();

    public static void main(String[] arguments) {
        new Invoicer().start(arguments, "kept-state", "no-rewind", "offsets-outside", "read-uncommitted");
    }

    @Override
    void run() {
        var consumerSettings = consumerSettings("invoicer");
        if (has("read-uncommitted")) {
            consumerSettings.remove("isolation.level");
        }
        var producerSettings = producerSettings();
        producerSettings.put("transactional.id", "invoicer-" + instance);
        try (var consumer = new KafkaConsumer<String, String>(consumerSettings);
                var producer = new KafkaProducer<String, String>(producerSettings)) {
            producer.initTransactions();
            consumer.subscribe(List.of("orders"), this);
            long lastWrite = System.nanoTime();
            while (running) {
                consumer.poll(POLL).forEach(batch::add);
                if (!batch.isEmpty() && System.nanoTime() - lastWrite >= BATCH_NANOS) {
                    write(consumer, producer);
                    batch.clear();
                    lastWrite = System.nanoTime();
                }
            }
        }
    }

    private void write(Consumer<String, String> consumer, Producer<String, String> producer) {
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        producer.beginTransaction();
        try {
            for (var order : batch) {
                producer.send(new ProducerRecord<>("invoices", order.key(), work(order.value())));
                offsets.put(partition(order), new OffsetAndMetadata(order.offset() + 1));
            }
            if (!has("offsets-outside")) {
                producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
            }
            producer.commitTransaction();
        } catch (KafkaException e) {
            System.err.println("aborting the transaction: " + e);
            // This throws if the error was fatal, or if the outcome of the commit is unknown.
            producer.abortTransaction();
            if (!has("no-rewind")) {
                rewind(consumer);
            }
            return;
        }
        if (has("offsets-outside")) {
            consumer.commitSync(offsets);
        }
    }

    private static void rewind(Consumer<String, String> consumer) {
        var committed = consumer.committed(consumer.assignment());
        for (var partition : consumer.assignment()) {
            if (committed.get(partition) == null) {
                consumer.seekToBeginning(List.of(partition));
            } else {
                consumer.seek(partition, committed.get(partition));
            }
        }
    }

    private static TopicPartition partition(ConsumerRecord<?, ?> record) {
        return new TopicPartition(record.topic(), record.partition());
    }

    /** The consumer also calls this for lost partitions. */
    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        if (!has("kept-state")) {
            batch.removeIf(order -> partitions.contains(partition(order)));
        }
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {}
}
