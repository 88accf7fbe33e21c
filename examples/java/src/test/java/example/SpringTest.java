package example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import highwater.junit.HighwaterSandbox;
import highwater.junit.Sandbox;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.ConsumerFactory;
import org.springframework.kafka.core.KafkaTemplate;

@SpringBootTest
@HighwaterSandbox(topics = {"orders:3", "invoices"})
class SpringTest {
    @Autowired KafkaTemplate<String, String> kafka;
    @Autowired ConsumerFactory<String, String> consumers;

    @Test
    void anOrderIsBilledWhileABrokerIsDown(Sandbox sandbox) {
        sandbox.kill(sandbox.leader("invoices", 0));
        kafka.send("orders", "order-1", "apple").join();
        try (var consumer = consumers.createConsumer("test", null)) {
            consumer.subscribe(List.of("invoices"));
            assertEquals("order-1", consumer.poll(Duration.ofMinutes(2)).iterator().next().key());
        }
    }
}
