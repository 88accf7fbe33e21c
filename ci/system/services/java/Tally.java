import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.KeyValueStore;

/** {@link Counter} with the default store, whose cache holds the counts back until the next commit. */
public final class Tally extends Counter {
    public static void main(String[] arguments) {
        new Tally().start(arguments, "default-guarantee");
    }

    @Override
    Materialized<String, Long, KeyValueStore<Bytes, byte[]>> store() {
        return Materialized.as("counts");
    }
}
