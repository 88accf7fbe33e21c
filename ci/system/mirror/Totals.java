import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;

/** Counts the records of each value exactly once, through a repartition topic and a state store. Arguments: BOOTSTRAP STATE_DIRECTORY. */
public class Totals {
    public static void main(String[] arguments) {
        Properties settings = new Properties();
        settings.put("application.id", "totals");
        settings.put("bootstrap.servers", arguments[0]);
        settings.put("state.dir", arguments[1]);
        settings.put("processing.guarantee", "exactly_once_v2");
        settings.put("commit.interval.ms", 500);
        settings.put("repartition.purge.interval.ms", 2000);
        settings.put("statestore.cache.max.bytes", 0);
        settings.put("session.timeout.ms", 10000);
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        // The changelog is compacted while it is copied.
        settings.put("topic.segment.ms", 3000);
        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream("input").groupBy((key, value) -> value).count().toStream().mapValues(n -> n.toString()).to("output");
        KafkaStreams streams = new KafkaStreams(builder.build(), settings);
        streams.setUncaughtExceptionHandler(error -> StreamThreadExceptionResponse.REPLACE_THREAD);
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
    }
}
