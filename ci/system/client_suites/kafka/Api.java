import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import java.util.stream.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.serialization.*;


/**
 * Runs scenarios of Kafka's Java clients. Arguments: the broker's address, then the names of scenarios.
 * For each it prints a line: its name, a tab, and why it failed if it did.
 */
public class Api {
    interface Body { void run(T t) throws Exception; }
    /** The limit is in seconds. */
    record Scenario(String name, int limit, Body body) { }
    static final List<Scenario> all = new ArrayList<>();
    static String brokers, run;
    static Admin admin;

    static void reg(String name, int limit, Body body) { all.add(new Scenario(name, limit, body)); }

    static void check(boolean ok, String what, Object... args) {
        if (!ok) throw new AssertionError(args.length == 0 ? what : String.format(what, args));
    }
    static void same(Object want, Object got, String what) {
        if (!Objects.equals(want, got)) throw new AssertionError(what + ": want " + cut(want) + ", got " + cut(got));
    }
    static String cut(Object o) { String s = String.valueOf(o); return s.length() > 120 ? s.substring(0, 120) + "..." : s; }

    static <V> V get(Future<V> f) throws Exception {
        try { return f.get(30, TimeUnit.SECONDS); }
        catch (ExecutionException e) { if (e.getCause() instanceof Exception x) throw x; throw e; }
    }
    static void refused(Class<? extends Throwable> want, Callable<?> c, String what) throws Exception {
        try { c.call(); }
        catch (Throwable e) {
            Throwable x = e;
            while (x != null) { if (want.isInstance(x)) return; x = x.getCause(); }
            throw new AssertionError(what + ": want " + want.getSimpleName() + ", got " + e);
        }
        throw new AssertionError(what + ": want " + want.getSimpleName() + ", got no error");
    }
    static void until(String what, int seconds, Callable<Boolean> c) throws Exception {
        long end = System.currentTimeMillis() + seconds * 1000L;
        while (!c.call()) {
            if (System.currentTimeMillis() > end) throw new AssertionError("never came: " + what);
            Thread.sleep(100);
        }
    }
    static Map<String, Object> map(Object... kv) {
        Map<String, Object> m = new LinkedHashMap<>();
        for (int i = 0; i < kv.length; i += 2) m.put((String) kv[i], kv[i + 1]);
        return m;
    }
    static Map<String, String> strings(String... kv) {
        Map<String, String> m = new LinkedHashMap<>();
        for (int i = 0; i < kv.length; i += 2) m.put(kv[i], kv[i + 1]);
        return m;
    }
    static TopicPartition tp(String t, int p) { return new TopicPartition(t, p); }

    /** What one scenario works with. Names are its own; clients are closed at the end. */
    static final class T {
        final String name;
        final List<AutoCloseable> open = Collections.synchronizedList(new ArrayList<>());
        final AtomicInteger n = new AtomicInteger();
        T(String name) { this.name = name; }

        String fresh(String word) { return name + "-" + word + n.incrementAndGet() + "-" + run; }
        String topic(int parts, String... config) throws Exception {
            String t = fresh("t");
            get(admin.createTopics(List.of(new NewTopic(t, Optional.of(parts), Optional.empty()).configs(strings(config)))).all());
            // Ready only when the leaders answer: before that a first batch can be refused and overtaken by a later one in flight,
            // after which the broker has no place for its sequence number any more.
            Map<TopicPartition, OffsetSpec> ask = new HashMap<>();
            for (int i = 0; i < parts; i++) ask.put(tp(t, i), OffsetSpec.latest());
            until("leaders of " + t, 15, () -> { try { get(admin.listOffsets(ask).all()); return true;
                    } catch (UnknownTopicOrPartitionException e) { return false; } });
            return t;
        }
        KafkaProducer<String, String> producer(Object... kv) {
            Map<String, Object> m = map("bootstrap.servers", brokers, "linger.ms", 0, "delivery.timeout.ms", 30000, "request.timeout.ms", 15000,
                    "max.block.ms", 20000);
            m.putAll(map(kv));
            KafkaProducer<String, String> p = new KafkaProducer<>(m, new StringSerializer(), new StringSerializer());
            open.add(() -> p.close(Duration.ofSeconds(2)));
            return p;
        }
        KafkaConsumer<String, String> consumer(Object... kv) {
            Map<String, Object> m = map("bootstrap.servers", brokers, "auto.offset.reset", "earliest", "enable.auto.commit", false,
                    "fetch.max.wait.ms", 100);
            m.putAll(map(kv));
            KafkaConsumer<String, String> c = new KafkaConsumer<>(m, new StringDeserializer(), new StringDeserializer());
            open.add(() -> c.close(CloseOptions.timeout(Duration.ofSeconds(2))));
            return c;
        }
        /** Sends n records v0, v1, ... to one partition and waits for them. */
        void fill(String topic, int part, int n) throws Exception { fill(topic, part, 0, n); }
        void fill(String topic, int part, int from, int n) throws Exception {
            KafkaProducer<String, String> p = producer();
            List<Future<RecordMetadata>> fs = new ArrayList<>();
            for (int i = from; i < from + n; i++) fs.add(p.send(new ProducerRecord<>(topic, part, "k" + i, "v" + i)));
            p.flush();
            for (Future<RecordMetadata> f : fs) get(f);
            p.close();
        }
        /** Reads the committed records once no transaction is open. A broker responds to a commit before it has written the markers. */
        List<String> readDecided(String topic) throws Exception {
            List<TopicPartition> tps = describe(topic).partitions().stream().map(i -> tp(topic, i.partition())).toList();
            until("markers of all transactions", 15, () -> get(admin.describeProducers(tps).all()).values().stream()
                    .flatMap(p -> p.activeProducers().stream()).allMatch(s -> s.currentTransactionStartOffset().isEmpty()));
            return readAll(topic, true);
        }
        List<String> readAll(String topic, boolean committed) throws Exception {
            KafkaConsumer<String, String> c = consumer("isolation.level", committed ? "read_committed" : "read_uncommitted");
            List<TopicPartition> tps = c.partitionsFor(topic).stream().map(i -> tp(topic, i.partition())).toList();
            c.assign(tps);
            c.seekToBeginning(tps);
            Map<TopicPartition, Long> end = c.endOffsets(tps);
            List<String> got = new ArrayList<>();
            long stop = System.currentTimeMillis() + 20000;
            while (tps.stream().anyMatch(p -> c.position(p) < end.get(p))) {
                if (System.currentTimeMillis() > stop) throw new AssertionError("reader stuck at " + tps.stream()
                        .map(c::position).toList() + " of " + end.values());
                for (ConsumerRecord<String, String> r : c.poll(Duration.ofMillis(200))) got.add(r.value());
            }
            c.close();
            return got;
        }
        void close() {
            List<AutoCloseable> list = new ArrayList<>(open);
            Collections.reverse(list);
            for (AutoCloseable c : list) try { c.close(); } catch (Throwable e) { /* closed already, or broken by the test */ }
        }
    }

    static List<ConsumerRecord<String, String>> poll(Consumer<String, String> c, int n, int seconds) {
        List<ConsumerRecord<String, String>> got = new ArrayList<>();
        long end = System.currentTimeMillis() + seconds * 1000L;
        while (got.size() < n && System.currentTimeMillis() < end) c.poll(Duration.ofMillis(200)).forEach(got::add);
        return got;
    }
    static List<String> values(List<ConsumerRecord<String, String>> rs) { return rs.stream().map(ConsumerRecord::value).toList(); }
    static List<String> vs(int from, int to) { return IntStream.range(from, to).mapToObj(i -> "v" + i).toList(); }
    /** Polls every consumer in turn until the condition holds. */
    @SafeVarargs
    static void spin(String what, int seconds, Callable<Boolean> ok, Consumer<String, String>... cs) throws Exception {
        long end = System.currentTimeMillis() + seconds * 1000L;
        while (!ok.call()) {
            if (System.currentTimeMillis() > end) throw new AssertionError("never came: " + what + "; assignments " + Arrays.stream(cs)
                    .map(c -> c.assignment().size()).toList());
            for (Consumer<String, String> c : cs) c.poll(Duration.ofMillis(50));
        }
    }
    static long committed(String group, TopicPartition p) throws Exception {
        OffsetAndMetadata o = get(admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata()).get(p);
        return o == null ? -1 : o.offset();
    }
    /** Description of a topic that exists, also where the answering broker has not heard of it yet. */
    static TopicDescription describe(String t) throws Exception {
        for (int i = 0; ; i++)
            try { return get(admin.describeTopics(List.of(t)).allTopicNames()).get(t); }
            catch (UnknownTopicOrPartitionException e) { if (i > 50) throw e; Thread.sleep(100); }
    }
    static void alter(ConfigResource r, AlterConfigOp.OpType op, String k, String v) throws Exception {
        get(admin.incrementalAlterConfigs(Map.of(r, List.of(new AlterConfigOp(new ConfigEntry(k, v), op)))).all());
    }
    static ConfigEntry config(ConfigResource r, String k) throws Exception {
        for (int i = 0; ; i++)
            try { return get(admin.describeConfigs(List.of(r),
                    new DescribeConfigsOptions().includeSynonyms(true).includeDocumentation(true)).all()).get(r).get(k); }
            catch (UnknownTopicOrPartitionException e) { if (i > 50) throw e; Thread.sleep(100); }
    }
    static ConfigResource topicResource(String t) { return new ConfigResource(ConfigResource.Type.TOPIC, t); }
    static ConfigResource groupResource(String g) { return new ConfigResource(ConfigResource.Type.GROUP, g); }
    static int anyBroker() throws Exception { return get(admin.describeCluster().nodes()).iterator().next().id(); }
    static String uuid() { return UUID.randomUUID().toString().substring(0, 8); }

    public static final class LastPartition implements org.apache.kafka.clients.producer.Partitioner {
        public int partition(String topic, Object k, byte[] kb, Object v, byte[] vb, Cluster c) { return c.partitionCountForTopic(topic) - 1; }
        public void close() { }
        public void configure(Map<String, ?> m) { }
    }
    public static final class Upper implements ProducerInterceptor<String, String> {
        static final AtomicInteger acked = new AtomicInteger();
        public ProducerRecord<String, String> onSend(ProducerRecord<String,
                String> r) { return new ProducerRecord<>(r.topic(), r.partition(), r.key(), r.value().toUpperCase()); }
        public void onAcknowledgement(RecordMetadata m, Exception e) { if (e == null && m.offset() >= 0) acked.incrementAndGet(); }
        public void close() { }
        public void configure(Map<String, ?> m) { }
    }
    public static final class Counting implements ConsumerInterceptor<String, String> {
        static final AtomicInteger consumed = new AtomicInteger(), commits = new AtomicInteger();
        public ConsumerRecords<String, String> onConsume(ConsumerRecords<String, String> r) { consumed.addAndGet(r.count()); return r; }
        public void onCommit(Map<TopicPartition, OffsetAndMetadata> m) { commits.incrementAndGet(); }
        public void close() { }
        public void configure(Map<String, ?> m) { }
    }
    static final class Listener implements ConsumerRebalanceListener {
        final AtomicInteger assigned = new AtomicInteger(), revoked = new AtomicInteger(), lost = new AtomicInteger();
        final Set<TopicPartition> everRevoked = ConcurrentHashMap.newKeySet();
        public void onPartitionsAssigned(Collection<TopicPartition> ps) { assigned.addAndGet(ps.size()); }
        public void onPartitionsRevoked(Collection<TopicPartition> ps) { revoked.addAndGet(ps.size()); everRevoked.addAll(ps); }
        public void onPartitionsLost(Collection<TopicPartition> ps) { lost.addAndGet(ps.size()); everRevoked.addAll(ps); }
    }

    public static void main(String[] args) throws Exception {
        brokers = args[0];
        run = Long.toString(System.nanoTime(), 36);
        admin = Admin.create(map("bootstrap.servers", brokers, "request.timeout.ms", 15000, "default.api.timeout.ms", 25000));
        AdminApi.register();
        ProducerApi.register();
        ConsumerApi.register();
        ShareApi.register();
        Set<String> chosen = new HashSet<>(List.of(args).subList(1, args.length));
        ExecutorService pool = Executors.newFixedThreadPool(2);
        for (Scenario s : all) if (chosen.contains(s.name)) pool.submit(() -> { System.out.println(s.name + "\t" + judge(s)); return null; });
        pool.shutdown();
        pool.awaitTermination(1, TimeUnit.HOURS);
        // Clients that a failed scenario left may hold threads.
        Runtime.getRuntime().halt(0);
    }

    /** Runs a scenario; says why it failed, or nothing. */
    static String judge(Scenario s) throws InterruptedException {
        T t = new T(s.name);
        AtomicReference<String> fault = new AtomicReference<>("not done within " + s.limit + " s");
        Thread body = daemon(() -> {
            try { s.body.run(t); fault.set(""); }
            catch (AssertionError e) { fault.set(String.valueOf(e.getMessage())); }
            catch (Throwable e) { fault.set(e.getClass().getSimpleName() + ": " + e.getMessage() + " at " + where(e)); }
        });
        body.join(s.limit * 1000L);
        String verdict = fault.get();
        body.interrupt();
        daemon(t::close).join(8000);
        return verdict.replaceAll("\\s+", " ");
    }
    static Thread daemon(Runnable body) {
        Thread thread = new Thread(body);
        thread.setDaemon(true);
        thread.start();
        return thread;
    }

    static String where(Throwable e) {
        for (Throwable x = e; x != null; x = x.getCause())
            for (StackTraceElement f : x.getStackTrace())
                if (f.getClassName().endsWith("Api") && !f.getMethodName().equals("get")) return "line " + f.getLineNumber();
        return "?";
    }
}
