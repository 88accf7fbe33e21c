import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.serialization.*;

/** The Java client of highwater-jepsen: one request per line on stdin, one reply per line on stdout. */
public class Client implements ConsumerRebalanceListener {
    private KafkaProducer<String, String> producer;
    private KafkaConsumer<String, String> consumer;
    private KafkaShareConsumer<String, String> share;
    /** The records of the share consumer's last poll, by TP:OFFSET. */
    private final Map<String, ConsumerRecord<String, String>> acquired = new HashMap<>();
    /** The new assignment, if it changed during the current poll. */
    private List<String> assignment;

    public static void main(String[] arguments) throws IOException {
        PrintStream replies = System.out;
        // A logging library may write to System.out, which must carry only replies.
        System.setOut(System.err);
        Client client = new Client();
        BufferedReader requests = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        for (String line; (line = requests.readLine()) != null; ) {
            List<String> words = List.of(line.split(" +"));
            String reply;
            try {
                reply = "ok " + client.handle(words.get(0), words.subList(1, words.size()));
            } catch (CommitFailedException | RebalanceInProgressException rejected) {
                reply = "fail " + rejected.getClass().getSimpleName();
            } catch (Exception error) {
                reply = "unknown " + error;
            }
            replies.println(reply.replace('\n', ' '));
            replies.flush();
        }
        System.exit(0);
    }

    private String handle(String verb, List<String> words) throws InterruptedException, IOException {
        switch (verb) {
            case "version" -> { return version(); }
            case "send" -> { return send(words); }
            case "poll" -> { return poll(); }
            case "committed" -> { return committed(offsets(words).keySet()); }
            case "acquire" -> { return acquire(); }
            case "acknowledge" -> { return acknowledge(words); }
            case "share" -> {
                share = new KafkaShareConsumer<>(settings(words.subList(1, words.size())), new StringDeserializer(), new StringDeserializer());
                share.subscribe(words.subList(0, 1));
            }
            case "producer" -> {
                Map<String, Object> settings = settings(words);
                producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
                if (settings.containsKey("transactional.id")) producer.initTransactions();
            }
            case "consumer" -> consumer = new KafkaConsumer<>(settings(words), new StringDeserializer(), new StringDeserializer());
            case "assign" -> {
                consumer.assign(offsets(words).keySet());
                offsets(words).forEach(consumer::seek);
            }
            case "seek" -> offsets(words).forEach(consumer::seek);
            case "subscribe" -> consumer.subscribe(words, this);
            case "commit" -> consumer.commitSync(offsets(words));
            case "begin" -> producer.beginTransaction();
            case "offsets" -> producer.sendOffsetsToTransaction(offsets(words), consumer.groupMetadata());
            case "end" -> {
                if (words.get(0).equals("commit")) producer.commitTransaction();
                else producer.abortTransaction();
            }
            default -> throw new IllegalArgumentException("unknown request " + verb);
        }
        return "";
    }

    private static String version() throws IOException {
        Properties properties = new Properties();
        properties.load(KafkaProducer.class.getResourceAsStream("/kafka/kafka-version.properties"));
        return "Java " + properties.getProperty("version");
    }

    private String send(List<String> words) throws InterruptedException {
        List<Future<RecordMetadata>> pending = new ArrayList<>();
        for (String word : words) {
            String[] part = word.split(":");
            boolean isTombstone = part[3].startsWith("-");
            var record = new ProducerRecord<String, String>(part[0], Integer.valueOf(part[1]), part[2], isTombstone ? null : part[3]);
            if (isTombstone) record.headers().add("value", part[3].getBytes(UTF_8));
            pending.add(producer.send(record));
        }
        List<String> results = new ArrayList<>();
        String error = "";
        for (Future<RecordMetadata> future : pending) {
            try {
                results.add(Long.toString(future.get().offset()));
            } catch (ExecutionException failed) {
                results.add("-1");
                error = " " + failed.getCause();
            }
        }
        return String.join(" ", results) + error;
    }

    private String poll() {
        assignment = null;
        ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(100));
        StringBuilder reply = new StringBuilder(assignment == null ? "" : String.join(" ", assignment) + " |");
        for (ConsumerRecord<String, String> record : records) reply.append(' ').append(describe(record));
        return reply.toString();
    }

    private String acquire() {
        acquired.clear();
        StringJoiner reply = new StringJoiner(" ");
        for (ConsumerRecord<String, String> record : share.poll(Duration.ofMillis(100))) {
            acquired.put(position(record), record);
            reply.add(describe(record));
        }
        return reply.toString();
    }

    private String acknowledge(List<String> words) {
        for (String word : words) {
            int colon = word.lastIndexOf(':');
            share.acknowledge(acquired.get(word.substring(0, colon)), AcknowledgeType.valueOf(word.substring(colon + 1).toUpperCase(Locale.ROOT)));
        }
        StringJoiner confirmed = new StringJoiner(" "), errors = new StringJoiner(" ");
        share.commitSync(Duration.ofSeconds(40)).forEach((partition, error) -> {
            if (error.isEmpty()) confirmed.add(name(partition.topicPartition()));
            else errors.add(error.get().getClass().getSimpleName());
        });
        return confirmed + " | " + errors;
    }

    private static String position(ConsumerRecord<String, String> record) {
        return record.topic() + ":" + record.partition() + ":" + record.offset();
    }

    /** Returns TP:OFFSET:KEY:VALUE. A dead letter has the prefix "dead=", and the position of its original. */
    private static String describe(ConsumerRecord<String, String> record) {
        String source = header(record, "__dlq.errors.topic");
        String position = source == null ? position(record)
                : "dead=" + source + ":" + header(record, "__dlq.errors.partition") + ":" + header(record, "__dlq.errors.offset");
        return position + ":" + number(record.key()) + ":" + number(record.value() == null ? header(record, "value") : record.value());
    }

    private static String header(ConsumerRecord<String, String> record, String name) {
        Header header = record.headers().lastHeader(name);
        return header == null ? null : new String(header.value(), UTF_8);
    }

    private String committed(Set<TopicPartition> partitions) {
        Map<TopicPartition, OffsetAndMetadata> found = consumer.committed(partitions);
        StringJoiner reply = new StringJoiner(" ");
        for (TopicPartition partition : partitions) {
            OffsetAndMetadata offset = found.get(partition);
            reply.add(name(partition) + ":" + (offset == null ? -1 : offset.offset()));
        }
        return reply.toString();
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> added) {
        assignment = consumer.assignment().stream().map(Client::name).toList();
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> revoked) {
        assignment = consumer.assignment().stream().filter(partition -> !revoked.contains(partition)).map(Client::name).toList();
    }

    private static String name(TopicPartition partition) {
        return partition.topic() + ":" + partition.partition();
    }

    /** Returns 0 for data that the harness cannot have written, so that the checker reports the record. */
    private static long number(String text) {
        try {
            return Long.parseLong(text);
        } catch (NumberFormatException foreign) {
            return 0;
        }
    }

    private static Map<String, Object> settings(List<String> words) {
        Map<String, Object> settings = new HashMap<>();
        for (String word : words) settings.put(word.split("=", 2)[0], word.split("=", 2)[1]);
        return settings;
    }

    private static Map<TopicPartition, OffsetAndMetadata> offsets(List<String> words) {
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        for (String word : words) {
            String[] part = word.split(":");
            offsets.put(new TopicPartition(part[0], Integer.parseInt(part[1])), new OffsetAndMetadata(Long.parseLong(part[2])));
        }
        return offsets;
    }
}
