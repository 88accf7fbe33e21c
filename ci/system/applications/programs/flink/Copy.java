import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** Copies the topic "in" to a topic for each naming strategy, in a MiniCluster: Copy SERVERS CHECKPOINTS [CHECKPOINT]. */
public class Copy {
    public static void main(String[] args) throws Exception {
        var config = new Configuration();
        for (var key : new String[] {"rest.address", "rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host"}) {
            config.setString(key, "127.0.0.1");
        }
        config.setString("execution.checkpointing.interval", "1 s");
        config.setString("execution.checkpointing.dir", args[1]);
        config.setString("execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION");
        if (args.length > 2) {
            config.setString("execution.state-recovery.path", args[2]);
        }
        var environment = StreamExecutionEnvironment.createLocalEnvironment(2, config);
        var source = KafkaSource.<String>builder()
            .setBootstrapServers(args[0])
            .setTopics("in")
            .setGroupId("flink")
            .setStartingOffsets(OffsetsInitializer.earliest())
            .setValueOnlyDeserializer(new SimpleStringSchema())
            .build();
        var records = environment.fromSource(source, WatermarkStrategy.noWatermarks(), "in").uid("in");
        for (var strategy : TransactionNamingStrategy.values()) {
            var serializer = KafkaRecordSerializationSchema.<String>builder()
                .setTopic(strategy.name())
                .setKeySerializationSchema(new SimpleStringSchema())
                .setValueSerializationSchema(new SimpleStringSchema())
                .build();
            var sink = KafkaSink.<String>builder()
                .setBootstrapServers(args[0])
                .setRecordSerializer(serializer)
                .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
                .setTransactionalIdPrefix(strategy.name())
                .setTransactionNamingStrategy(strategy)
                // Flink's default of an hour exceeds transaction.max.timeout.ms, as it does on Kafka.
                .setProperty("transaction.timeout.ms", "900000")
                .build();
            records.sinkTo(sink).uid(strategy.name());
        }
        environment.execute("copy");
    }
}
