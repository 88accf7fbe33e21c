import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** What the Java services share. Their arguments are VARIANT BOOTSTRAP INSTANCE DIRECTORY. */
abstract class Service {
    static final Duration POLL = Duration.ofMillis(100);

    String bootstrap;
    String instance;
    Path directory;
    volatile boolean running = true;
    private String variant;

    /** Runs until {@link #running} is false. An exception ends the process with status 1. */
    abstract void run() throws Exception;

    final void start(String[] arguments, String... bugs) {
        if (arguments.length != 4 || !(arguments[0].equals("correct") || List.of(bugs).contains(arguments[0]))) {
            System.err.println("arguments: correct|" + String.join("|", bugs) + " BOOTSTRAP INSTANCE DIRECTORY");
            System.exit(2);
        }
        variant = arguments[0];
        bootstrap = arguments[1];
        instance = arguments[2];
        directory = Path.of(arguments[3]);
        Thread main = Thread.currentThread();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            running = false;
            try {
                main.join();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }));
        try {
            run();
        } catch (Exception e) {
            e.printStackTrace();
            // System.exit would wait for the shutdown hook, which waits for this thread.
            Runtime.getRuntime().halt(1);
        }
    }

    final boolean has(String bug) {
        return variant.equals(bug);
    }

    final Map<String, Object> memberSettings(String group) {
        return new HashMap<>(Map.of(
                "bootstrap.servers", bootstrap,
                "group.id", group,
                "key.deserializer", StringDeserializer.class,
                "value.deserializer", StringDeserializer.class));
    }

    final Map<String, Object> consumerSettings(String group) {
        var settings = memberSettings(group);
        settings.put("auto.offset.reset", "earliest");
        settings.put("enable.auto.commit", false);
        settings.put("isolation.level", "read_committed");
        return settings;
    }

    final Map<String, Object> producerSettings() {
        return new HashMap<>(Map.of(
                "bootstrap.servers", bootstrap,
                "key.serializer", StringSerializer.class,
                "value.serializer", StringSerializer.class));
    }

    static String work(String value) {
        LockSupport.parkNanos(ThreadLocalRandom.current().nextLong(2_000_000, 8_000_000));
        return value;
    }
}
