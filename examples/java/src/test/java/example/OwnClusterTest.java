package example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;

import highwater.junit.HighwaterSandbox;
import highwater.junit.Sandbox;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.ClassOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestClassOrder;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.KafkaTemplate;

/** Three classes in a row. The later two do not fit the shared cluster, so each gets its own, and a Spring context that uses it. */
@TestClassOrder(ClassOrderer.ClassName.class)
class OwnClusterTest {
    @Nested
    @SpringBootTest
    @HighwaterSandbox(topics = {"orders:3", "refunds:4"})
    class First {
        @Test
        void createsTheTopic(@Autowired KafkaTemplate<String, String> kafka) {
            assertEquals(4, kafka.partitionsFor("refunds").size());
        }
    }

    @Nested
    @SpringBootTest
    @HighwaterSandbox(topics = {"orders:3", "refunds:2"})
    class Second {
        @Test
        void getsItsOwnPartitionCount(@Autowired KafkaTemplate<String, String> kafka) {
            assertEquals(2, kafka.partitionsFor("refunds").size());
        }
    }

    @Nested
    @HighwaterSandbox(fresh = true)
    class Third {
        @Test
        void seesNoEarlierTopic(Sandbox sandbox) {
            assertFalse(sandbox.status().contains("refunds"));
            assertEquals(sandbox.bootstrapServers(), System.getProperty("spring.embedded.kafka.brokers"));
        }
    }

    @AfterAll
    static void thePropertiesAreRestored() {
        assertNull(System.getProperty("spring.kafka.bootstrap-servers"));
    }
}
