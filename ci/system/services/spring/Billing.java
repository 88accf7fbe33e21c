import java.time.Duration;
import java.util.Map;
import org.apache.avro.Schema;
import org.apache.avro.SchemaBuilder;
import org.apache.avro.generic.GenericRecordBuilder;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.annotation.EnableKafkaRetryTopic;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.retry.annotation.Backoff;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

/**
 * Turns Avro orders into Avro invoices with Spring Kafka, at least once. Every tenth order fails at first, and goes through a retry topic.
 *
 * <p>unawaited-send: the listener returns without waiting for the result of its send.
 */
@Configuration(proxyBeanMethods = false)
@EnableKafkaRetryTopic
public class Billing {
    private static final Schema INVOICE = SchemaBuilder.record("Invoice").fields().requiredLong("cents").requiredString("id").endRecord();
    private static final String BOOTSTRAP = System.getenv("SPRING_KAFKA_BOOTSTRAP_SERVERS");
    private static String variant;

    public static void main(String[] arguments) {
        variant = arguments[0];
        var context = new AnnotationConfigApplicationContext(Billing.class, Listener.class);
        context.registerShutdownHook();
    }

    @Bean
    KafkaTemplate<byte[], byte[]> kafkaTemplate() {
        Map<String, Object> settings = Map.of("bootstrap.servers", BOOTSTRAP);
        return new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(settings, new ByteArraySerializer(), new ByteArraySerializer()));
    }

    @Bean
    ConcurrentKafkaListenerContainerFactory<byte[], byte[]> kafkaListenerContainerFactory() {
        Map<String, Object> settings = Map.of("bootstrap.servers", BOOTSTRAP, "auto.offset.reset", "earliest", "isolation.level", "read_committed");
        var factory = new ConcurrentKafkaListenerContainerFactory<byte[], byte[]>();
        factory.setConsumerFactory(new DefaultKafkaConsumerFactory<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer()));
        // By default, an authorization error stops this listener while the process keeps running.
        factory.getContainerProperties().setAuthExceptionRetryInterval(Duration.ofSeconds(1));
        return factory;
    }

    @Bean
    TaskScheduler scheduler() {
        return new ThreadPoolTaskScheduler();
    }

    static class Listener {
        private final Frames frames = new Frames();
        private final KafkaTemplate<byte[], byte[]> template;

        Listener(KafkaTemplate<byte[], byte[]> template) {
            this.template = template;
        }

        @RetryableTopic(attempts = "2", backoff = @Backoff(2000), autoCreateTopics = "false", autoStartDltHandler = "false")
        @KafkaListener(topics = "orders", groupId = "billing")
        public void bill(ConsumerRecord<byte[], byte[]> record) throws Exception {
            var order = frames.decode(record.value());
            long amount = (Long) order.get("amount");
            if (amount % 10 == 0 && record.topic().equals("orders")) {
                throw new IllegalStateException("the tax service is busy");
            }
            var invoice = new GenericRecordBuilder(INVOICE).set("id", order.get("id")).set("cents", 100 * amount).build();
            var result = template.send("invoices", record.key(), frames.encode("invoices", invoice));
            if (!variant.equals("unawaited-send")) {
                result.get();
            }
        }
    }
}
