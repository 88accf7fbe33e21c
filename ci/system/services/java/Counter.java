import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;

/**
 * A Kafka Streams application that counts the orders of each key, and writes one new count for each order, exactly once.
 *
 * <ul>
 * <li>default-guarantee: leaves processing.guarantee at at_least_once.
 * </ul>
 */
public class Counter extends Service {
    public static void main(String[] arguments) {
        new Counter().start(arguments, "default-guarantee");
    }

    Materialized<String, Long, KeyValueStore<Bytes, byte[]>> store() {
        // The cache would merge the updates of a key.
        return Materialized.<String, Long>as(Stores.inMemoryKeyValueStore("counts")).withCachingDisabled();
    }

    @Override
    void run() throws Exception {
        var settings = new Properties();
        settings.put("bootstrap.servers", bootstrap);
        settings.put("application.id", "counter");
        settings.put("state.dir", directory.resolve("streams-" + instance).toString());
        settings.put("consumer.isolation.level", "read_committed");
        if (!has("default-guarantee")) {
            settings.put("processing.guarantee", "exactly_once_v2");
        }

        var builder = new StreamsBuilder();
        builder.stream("orders", Consumed.with(Serdes.String(), Serdes.String()))
                .mapValues(order -> work(order))
                .groupByKey(Grouped.with(Serdes.String(), Serdes.String()))
                .count(store())
                .toStream()
                .mapValues(count -> "{\"count\":" + count + "}")
                .to("counts", Produced.with(Serdes.String(), Serdes.String()));

        try (var streams = new KafkaStreams(builder.build(), settings)) {
            streams.start();
            while (running) {
                if (streams.state().hasCompletedShutdown()) {
                    throw new IllegalStateException("Kafka Streams stopped in state " + streams.state());
                }
                Thread.sleep(POLL.toMillis());
            }
        }
    }
}
