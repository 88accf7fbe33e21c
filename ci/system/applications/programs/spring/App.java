import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.kafka.annotation.BackOff;
import org.springframework.kafka.annotation.DltHandler;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.config.ShareKafkaListenerContainerFactory;
import org.springframework.kafka.config.TopicBuilder;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.DefaultShareConsumerFactory;
import org.springframework.kafka.core.KafkaAdmin;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.KafkaMessageListenerContainer;
import org.springframework.kafka.requestreply.ReplyingKafkaTemplate;
import org.springframework.kafka.transaction.KafkaTransactionManager;
import org.springframework.messaging.handler.annotation.SendTo;

/** Copies the topic "in" in four ways, and sends itself one request. spring.py reads the lines that begin with RESULT. */
@SpringBootConfiguration
@EnableAutoConfiguration
@Import({App.Listeners.class, App.Retried.class})
public class App {
    static final DefaultKafkaProducerFactory<String, String> TRANSACTIONAL =
        new DefaultKafkaProducerFactory<>(client(Map.of("transactional.id", "copy-")));

    static Map<String, Object> client(Map<String, Object> more) {
        var config = new HashMap<>(more);
        config.put("bootstrap.servers", System.getProperty("spring.kafka.bootstrap-servers"));
        for (var side : new String[] {"key", "value"}) {
            config.put(side + ".serializer", StringSerializer.class);
            config.put(side + ".deserializer", StringDeserializer.class);
        }
        return config;
    }

    static String rejectPoison(String value) {
        if (Integer.parseInt(value) % 100 == 7) {
            throw new IllegalStateException("poison");
        }
        return value;
    }

    /** The topic exists with one partition and another retention, so KafkaAdmin must change both. */
    @Bean
    KafkaAdmin.NewTopics topics() {
        return new KafkaAdmin.NewTopics(TopicBuilder.name("declared").partitions(4).config("retention.ms", "3600000").compact().build());
    }

    @Bean
    ConcurrentKafkaListenerContainerFactory<String, String> transactions() {
        var config = client(Map.of("isolation.level", "read_committed", "auto.offset.reset", "earliest", "group.protocol", "consumer"));
        var factory = new ConcurrentKafkaListenerContainerFactory<String, String>();
        factory.setConsumerFactory(new DefaultKafkaConsumerFactory<>(config));
        factory.getContainerProperties().setKafkaAwareTransactionManager(new KafkaTransactionManager<>(TRANSACTIONAL));
        return factory;
    }

    @Bean
    ShareKafkaListenerContainerFactory<String, String> share() {
        return new ShareKafkaListenerContainerFactory<>(new DefaultShareConsumerFactory<String, String>(client(Map.of())));
    }

    @Bean
    Function<String, String> stream() {
        return App::rejectPoison;
    }

    static class Listeners {
        final KafkaTemplate<String, String> plain;
        final KafkaTemplate<String, String> transactional = new KafkaTemplate<>(TRANSACTIONAL);
        final Set<String> rolledBack = ConcurrentHashMap.newKeySet();

        Listeners(KafkaTemplate<String, String> plain) {
            this.plain = plain;
        }

        @KafkaListener(topics = "in", groupId = "transactions", containerFactory = "transactions", concurrency = "2")
        void copy(String value) {
            var sent = transactional.send("out-transactions", value);
            if (Integer.parseInt(value) % 200 == 3 && rolledBack.add(value)) {
                // The aborted record must reach the log, or the consumer would have nothing to skip.
                sent.join();
                System.out.println("RESULT rollback " + value);
                throw new IllegalStateException("roll back once");
            }
        }

        @KafkaListener(topics = "in", groupId = "queue", containerFactory = "share")
        void work(ConsumerRecord<String, String> record) {
            plain.send("out-share", record.value());
        }

        @KafkaListener(topics = "requests", groupId = "server")
        @SendTo
        String reply(String value) {
            return value + "!";
        }
    }

    static class Retried {
        final KafkaTemplate<String, String> plain;

        Retried(KafkaTemplate<String, String> plain) {
            this.plain = plain;
        }

        @RetryableTopic(attempts = "3", backOff = @BackOff(delay = 300, multiplier = 2), numPartitions = "6")
        @KafkaListener(topics = "in", groupId = "retry")
        void copy(String value) {
            plain.send("out-retry", rejectPoison(value));
        }

        @DltHandler
        void dead(String value) {
            System.out.println("dead letter " + value);
        }
    }

    public static void main(String[] args) throws Exception {
        SpringApplication.run(App.class, args);
        var consumers = new DefaultKafkaConsumerFactory<String, String>(client(Map.of("group.id", "requester", "auto.offset.reset", "earliest")));
        var replies = new KafkaMessageListenerContainer<>(consumers, new ContainerProperties("replies"));
        var requester = new ReplyingKafkaTemplate<String, String, String>(new DefaultKafkaProducerFactory<>(client(Map.of())), replies);
        requester.start();
        var reply = requester.sendAndReceive(new ProducerRecord<>("requests", "hello"), Duration.ofMinutes(2)).get();
        System.out.println("RESULT reply " + reply.value());
    }
}
