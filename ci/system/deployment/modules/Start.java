import java.util.Arrays;
import org.testcontainers.kafka.ConfluentKafkaContainer;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.utility.DockerImageName;

/** Runs a command against a container of Testcontainers for Java. The first argument is `apache` or `confluent`. */
public class Start {
    public static void main(String[] words) throws Exception {
        var image = DockerImageName.parse("highwater");
        var apache = new KafkaContainer(image.asCompatibleSubstituteFor("apache/kafka"));
        var confluent = new ConfluentKafkaContainer(image.asCompatibleSubstituteFor("confluentinc/cp-kafka"));
        boolean isApache = words[0].equals("apache");
        try (var container = isApache ? apache : confluent) {
            container.start();
            var command = new ProcessBuilder(Arrays.copyOfRange(words, 1, words.length)).inheritIO();
            command.environment().put("HIGHWATER_BOOTSTRAP", isApache ? apache.getBootstrapServers() : confluent.getBootstrapServers());
            if (command.start().waitFor() != 0) {
                throw new AssertionError(container.getLogs());
            }
        }
    }
}
