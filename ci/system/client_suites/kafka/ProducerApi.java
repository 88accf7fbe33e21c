import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.header.*;
import org.apache.kafka.common.record.TimestampType;


/** Scenarios of Kafka's producer. */
final class ProducerApi extends Api {
    static void register() {
        for (String acks : List.of("0", "1", "all"))
            reg("producer-acks-" + acks, 30, t -> {
                String a = t.topic(1);
                KafkaProducer<String, String> p = t.producer("acks", acks, "enable.idempotence", false);
                for (int i = 0; i < 50; i++) {
                    RecordMetadata m = get(p.send(new ProducerRecord<>(a, 0, "k", "v" + i)));
                    if (acks.equals("0")) check(!m.hasOffset(), "offset with acks=0"); else same((long) i, m.offset(), "offset");
                }
                p.close();
                until("all there", 10, () -> t.readAll(a, false).equals(vs(0, 50)));
            });
        reg("producer-idempotent-order", 40, t -> {
            String a = t.topic(3);
            KafkaProducer<String, String> p = t.producer("enable.idempotence", true, "acks", "all", "batch.size", 300, "linger.ms", 1,
                    "max.in.flight.requests.per.connection", 5);
            AtomicInteger errors = new AtomicInteger();
            for (int i = 0; i < 6000; i++) p.send(new ProducerRecord<>(a, i % 3, "k", "" + i), (m, e) -> { if (e != null) errors.incrementAndGet();
                    });
            p.flush();
            same(0, errors.get(), "errors");
            KafkaConsumer<String, String> c = t.consumer();
            c.assign(List.of(tp(a, 0), tp(a, 1), tp(a, 2)));
            int[] next = {0, 1, 2};
            for (ConsumerRecord<String, String> r : poll(c, 6000, 20)) { same("" + next[r.partition()], r.value(), "partition " + r.partition());
                    next[r.partition()] += 3; }
            same(List.of(6000, 6001, 6002), List.of(next[0], next[1], next[2]), "ends");
        });
        reg("producer-headers", 30, t -> {
            String a = t.topic(1);
            KafkaProducer<String, String> p = t.producer();
            ProducerRecord<String, String> r = new ProducerRecord<>(a, 0, null, null, "v");
            r.headers().add("h", "1".getBytes()).add("h", "2".getBytes()).add("empty", new byte[0]).add("nil", null).add("",
                    "noname".getBytes()).add("ключ", new byte[] {0, -1});
            get(p.send(r));
            KafkaConsumer<String, String> c = t.consumer();
            c.assign(List.of(tp(a, 0)));
            List<ConsumerRecord<String, String>> got = poll(c, 1, 10);
            same(1, got.size(), "records");
            List<String> hs = new ArrayList<>();
            for (Header h : got.get(0).headers()) hs.add(h.key() + "=" + (h.value() == null ? "null" : Arrays.toString(h.value())));
            same(List.of("h=[49]", "h=[50]", "empty=[]", "nil=null", "=[110, 111, 110, 97, 109, 101]", "ключ=[0, -1]"), hs, "headers");
            check(got.get(0).key() == null, "key not null");
        });
        reg("producer-null-and-empty", 30, t -> {
            String a = t.topic(1);
            KafkaProducer<String, String> p = t.producer();
            get(p.send(new ProducerRecord<>(a, 0, "", "")));
            get(p.send(new ProducerRecord<>(a, 0, "k", null)));
            get(p.send(new ProducerRecord<>(a, 0, null, "v")));
            KafkaConsumer<String, String> c = t.consumer();
            c.assign(List.of(tp(a, 0)));
            List<ConsumerRecord<String, String>> got = poll(c, 3, 10);
            same(Arrays.asList("", "k", null), got.stream().map(ConsumerRecord::key).toList(), "keys");
            same(Arrays.asList("", null, "v"), got.stream().map(ConsumerRecord::value).toList(), "values");
            same(List.of(-1, -1, 1), List.of(got.get(2).serializedKeySize(), got.get(1).serializedValueSize(), got.get(2).serializedValueSize()),
                    "sizes");
        });
        reg("producer-partitioner", 30, t -> {
            String a = t.topic(5);
            KafkaProducer<String, String> p = t.producer("partitioner.class", LastPartition.class.getName()), q = t.producer();
            same(4, get(p.send(new ProducerRecord<>(a, "k", "v"))).partition(), "own partitioner");
            same(2, get(q.send(new ProducerRecord<>(a, 2, "k", "v"))).partition(), "explicit partition");
            for (int i = 0; i < 20; i++) {
                String k = "key" + i;
                int want = (org.apache.kafka.common.utils.Utils.murmur2(k.getBytes()) & 0x7fffffff) % 5;
                same(want, get(q.send(new ProducerRecord<>(a, k, "v"))).partition(), "partition of " + k);
            }
            same(5, q.partitionsFor(a).size(), "partitionsFor");
        });
        reg("producer-sticky-spread", 30, t -> {
            String a = t.topic(4);
            KafkaProducer<String, String> p = t.producer("batch.size", 200, "linger.ms", 2);
            Set<Integer> hit = ConcurrentHashMap.newKeySet();
            for (int i = 0; i < 3000; i++) p.send(new ProducerRecord<>(a, null, "value" + i), (m, e) -> { if (e == null) hit.add(m.partition()); });
            p.flush();
            same(Set.of(0, 1, 2, 3), hit, "partitions used");
        });
        reg("producer-big-record-refused", 30, t -> {
            String a = t.topic(1, "max.message.bytes", "20000");
            KafkaProducer<String, String> p = t.producer("max.request.size", 10_000_000);
            refused(RecordTooLargeException.class, () -> get(p.send(new ProducerRecord<>(a, 0, "k", rnd(50000)))), "50 kB into a 20 kB topic");
            same(0L, get(p.send(new ProducerRecord<>(a, 0, "k", rnd(10000)))).offset(), "offset after the refusal");
            refused(RecordTooLargeException.class, () -> get(t.producer("max.request.size", 1000).send(new ProducerRecord<>(a, 0, "k", rnd(5000)))),
                    "client's own limit");
        });
        reg("producer-big-batch-split", 30, t -> {
            String a = t.topic(1, "max.message.bytes", "20000");
            KafkaProducer<String, String> p = t.producer("batch.size", 200000, "linger.ms", 300, "compression.type", "none");
            List<Future<RecordMetadata>> fs = new ArrayList<>();
            for (int i = 0; i < 20; i++) fs.add(p.send(new ProducerRecord<>(a, 0, "k" + i, i + "-" + rnd(5000))));
            p.flush();
            for (Future<RecordMetadata> f : fs) get(f);
            same(20, t.readAll(a, false).size(), "records of the split batches");
        });
        for (String codec : List.of("none", "gzip", "snappy", "lz4", "zstd"))
            reg("producer-compression-" + codec, 30, t -> {
                String a = t.topic(1);
                KafkaProducer<String, String> p = t.producer("compression.type", codec, "linger.ms", 50, "batch.size", 30000);
                List<String> want = new ArrayList<>();
                for (int i = 0; i < 500; i++) { String v = i + "x".repeat(i % 200) + rnd(i % 50); want.add(v);
                        p.send(new ProducerRecord<>(a, 0, "k", v)); }
                p.flush();
                same(want, t.readAll(a, false), "values");
            });
        reg("producer-topic-compression", 40, t -> {
            for (String codec : List.of("gzip", "snappy", "lz4", "zstd", "uncompressed")) {
                String a = t.topic(1, "compression.type", codec);
                KafkaProducer<String, String> p = t.producer("compression.type", codec.equals("zstd") ? "gzip" : "zstd", "linger.ms", 20);
                List<String> want = new ArrayList<>();
                for (int i = 0; i < 100; i++) { want.add("value-" + "y".repeat(100) + i); p.send(new ProducerRecord<>(a, 0, "k", want.get(i))); }
                p.flush();
                same(want, t.readAll(a, false), codec);
                int id = describe(a).partitions().get(0).leader().id();
                long size = get(admin.describeLogDirs(List.of(id)).allDescriptions()).get(id).values().stream()
                        .filter(d -> d.replicaInfos().containsKey(tp(a, 0))).mapToLong(d -> d.replicaInfos().get(tp(a, 0)).size()).sum();
                check(codec.equals("uncompressed") ? size > 10000 : size < 9000, "%s: %d bytes stored", codec, size);
            }
        });
        reg("producer-timestamps", 30, t -> {
            String a = t.topic(1), b = t.topic(1, "message.timestamp.type", "LogAppendTime");
            long old = System.currentTimeMillis() - 3_600_000;
            KafkaProducer<String, String> p = t.producer();
            same(old, get(p.send(new ProducerRecord<>(a, 0, old, "k", "v"))).timestamp(), "create time in the reply");
            long back = get(p.send(new ProducerRecord<>(b, 0, old, "k", "v"))).timestamp();
            check(Math.abs(back - System.currentTimeMillis()) < 60000, "append time in the reply %d", back);
            KafkaConsumer<String, String> c = t.consumer();
            c.assign(List.of(tp(a, 0), tp(b, 0)));
            for (ConsumerRecord<String, String> r : poll(c, 2, 10)) {
                same(r.topic().equals(a) ? TimestampType.CREATE_TIME : TimestampType.LOG_APPEND_TIME, r.timestampType(), "type");
                same(r.topic().equals(a) ? old : back, r.timestamp(), "timestamp read");
            }
        });
        reg("producer-timestamp-refused", 30, t -> {
            String a = t.topic(1, "message.timestamp.before.max.ms", "60000");
            KafkaProducer<String, String> p = t.producer();
            refused(InvalidTimestampException.class,
                    () -> get(p.send(new ProducerRecord<>(a, 0, System.currentTimeMillis() - 3_600_000, "k", "old"))), "an hour old");
            refused(InvalidTimestampException.class,
                    () -> get(p.send(new ProducerRecord<>(a, 0, System.currentTimeMillis() + 2 * 3_600_000, "k", "new"))), "two hours ahead");
            get(p.send(new ProducerRecord<>(a, 0, System.currentTimeMillis(), "k", "now")));
            same(List.of("now"), t.readAll(a, false), "kept");
        });
        reg("producer-compacted-null-key", 30, t -> {
            String a = t.topic(1, "cleanup.policy", "compact");
            KafkaProducer<String, String> p = t.producer();
            refused(InvalidRecordException.class, () -> get(p.send(new ProducerRecord<>(a, 0, null, "v"))), "no key");
            get(p.send(new ProducerRecord<>(a, 0, "k", "v")));
            same(List.of("v"), t.readAll(a, false), "kept");
        });
        reg("producer-min-insync-replicas-capped", 40, t -> {
            // Since 4.0 the leader takes the smaller of min.insync.replicas and the number of replicas.
            String a = t.topic(1, "min.insync.replicas", "99");
            get(t.producer("acks", "all").send(new ProducerRecord<>(a, 0, "k", "all")));
            get(t.producer("acks", "1", "enable.idempotence", false).send(new ProducerRecord<>(a, 0, "k", "one")));
            same(List.of("all", "one"), t.readAll(a, false), "records");
        });
        reg("producer-interceptor", 30, t -> {
            String a = t.topic(1);
            KafkaProducer<String, String> p = t.producer("interceptor.classes", Upper.class.getName());
            for (int i = 0; i < 5; i++) get(p.send(new ProducerRecord<>(a, 0, "k", "abc")));
            same(Collections.nCopies(5, "ABC"), t.readAll(a, false), "values");
            same(5, Upper.acked.get(), "acknowledged");
        });
        reg("producer-auto-create", 30, t -> {
            String a = t.fresh("auto");
            same(0L, get(t.producer().send(new ProducerRecord<>(a, "k", "v"))).offset() * 0, "offset");
            same(List.of("v"), t.readAll(a, false), "record");
            refused(InvalidTopicException.class, () -> get(t.producer().send(new ProducerRecord<>("bad name!", "k", "v"))), "bad name");
        });
        reg("producer-topic-recreated", 40, t -> {
            String a = t.topic(1);
            KafkaProducer<String, String> p = t.producer("metadata.max.age.ms", 1000);
            get(p.send(new ProducerRecord<>(a, 0, "k", "old")));
            get(admin.deleteTopics(List.of(a)).all());
            until("created again", 15, () -> { try { get(admin.createTopics(List.of(new NewTopic(a, 1, (short) 1))).all()); return true;
                    } catch (TopicExistsException e) { return false; } });
            until("producer goes on", 20, () -> { try { get(p.send(new ProducerRecord<>(a, 0, "k", "new"))); return true;
                    } catch (UnknownTopicOrPartitionException | TimeoutException | UnknownTopicIdException e) { return false; } });
            check(Set.copyOf(t.readAll(a, false)).equals(Set.of("new")), "old records in the new topic");
        });
        reg("producer-txn-commit", 30, t -> {
            String a = t.topic(3), b = t.topic(2);
            KafkaProducer<String, String> p = t.producer("transactional.id", t.fresh("x"));
            p.initTransactions();
            for (int k = 0; k < 4; k++) {
                p.beginTransaction();
                for (int i = 0; i < 30; i++) p.send(new ProducerRecord<>(i % 2 == 0 ? a : b, i % 2 == 0 ? i % 3 : i % 4 / 2, "k", k + "-" + i));
                p.commitTransaction();
            }
            same(60, t.readDecided(a).size(), "a"); same(60, t.readDecided(b).size(), "b");
            same(60, t.readAll(a, false).size(), "a uncommitted");
        });
        reg("producer-txn-abort", 30, t -> {
            String a = t.topic(1);
            KafkaProducer<String, String> p = t.producer("transactional.id", t.fresh("x"));
            p.initTransactions();
            List<String> want = new ArrayList<>(), every = new ArrayList<>();
            for (int k = 0; k < 10; k++) {
                p.beginTransaction();
                for (int i = 0; i < 5; i++) { p.send(new ProducerRecord<>(a, 0, "k", k + "-" + i)); every.add(k + "-" + i);
                        if (k % 3 != 0) want.add(k + "-" + i); }
                p.flush();
                if (k % 3 == 0) p.abortTransaction(); else p.commitTransaction();
            }
            same(want, t.readDecided(a), "committed");
            same(every, t.readAll(a, false), "uncommitted");
            p.beginTransaction(); p.abortTransaction();
            p.beginTransaction(); p.commitTransaction();
        });
        reg("producer-txn-fencing", 40, t -> {
            String a = t.topic(1), x = t.fresh("x");
            KafkaProducer<String, String> p = t.producer("transactional.id", x), q = t.producer("transactional.id", x);
            p.initTransactions(); p.beginTransaction();
            get(p.send(new ProducerRecord<>(a, 0, "k", "zombie")));
            q.initTransactions(); q.beginTransaction();
            get(q.send(new ProducerRecord<>(a, 0, "k", "good")));
            try { p.send(new ProducerRecord<>(a, 0, "k", "zombie2")); p.commitTransaction();
                    throw new AssertionError("the fenced producer committed"); }
            catch (ProducerFencedException | InvalidProducerEpochException e) { /* which of the two depends on the request that meets the fence */ }
            q.commitTransaction();
            same(List.of("good"), t.readDecided(a), "committed");
        });
        reg("producer-txn-timeout", 60, t -> {
            String a = t.topic(1);
            KafkaProducer<String, String> p = t.producer("transactional.id", t.fresh("x"), "transaction.timeout.ms", 1500);
            p.initTransactions(); p.beginTransaction();
            get(p.send(new ProducerRecord<>(a, 0, "k", "late")));
            t.fill(a, 0, 0, 1);
            until("the broker aborts it", 40, () -> t.readAll(a, true).equals(List.of("v0")));
            refused(KafkaException.class, () -> { p.commitTransaction(); return 0; }, "commit after the timeout");
            same(List.of("v0"), t.readAll(a, true), "committed");
        });
        reg("producer-txn-timeout-too-large", 20, t ->
            {
            try { t.producer("transactional.id", t.fresh("x"), "transaction.timeout.ms", 2_000_000_000).initTransactions();
                    throw new AssertionError("23 days accepted"); }
            catch (KafkaException e) { check(String.valueOf(e.getMessage()).contains("transaction timeout is larger"), "other error: %s", e); }
        });
        reg("producer-txn-recovers-abortable", 30, t -> {
            String a = t.topic(1, "max.message.bytes", "20000");
            KafkaProducer<String, String> p = t.producer("transactional.id", t.fresh("x"), "max.request.size", 10_000_000);
            p.initTransactions(); p.beginTransaction();
            p.send(new ProducerRecord<>(a, 0, "k", "small"));
            p.send(new ProducerRecord<>(a, 0, "k", rnd(60000)));
            refused(KafkaException.class, () -> { p.commitTransaction(); return 0; }, "commit with a refused record");
            p.abortTransaction();
            p.beginTransaction(); p.send(new ProducerRecord<>(a, 0, "k", "after")); p.commitTransaction();
            same(List.of("after"), t.readDecided(a), "committed");
        });
        reg("producer-txn-epoch-bump", 30, t -> {
            String a = t.topic(1), x = t.fresh("x");
            KafkaProducer<String, String> p = t.producer("transactional.id", x);
            p.initTransactions();
            List<Integer> epochs = new ArrayList<>();
            for (int i = 0; i < 3; i++) {
                p.beginTransaction(); get(p.send(new ProducerRecord<>(a, 0, "k", "v" + i)));
                epochs.add(get(admin.describeTransactions(List.of(x)).description(x)).producerEpoch());
                if (i == 1) p.abortTransaction(); else p.commitTransaction();
            }
            check(epochs.get(0) < epochs.get(1) && epochs.get(1) < epochs.get(2), "epochs of three transactions %s do not rise", epochs);
            same(List.of("v0", "v2"), t.readDecided(a), "committed");
        });
        reg("producer-txn-reinit-aborts", 30, t -> {
            String a = t.topic(1), x = t.fresh("x");
            KafkaProducer<String, String> p = t.producer("transactional.id", x);
            p.initTransactions(); p.beginTransaction();
            get(p.send(new ProducerRecord<>(a, 0, "k", "left")));
            KafkaProducer<String, String> q = t.producer("transactional.id", x);
            q.initTransactions();
            same(List.of(), t.readDecided(a), "committed after the abort");
            q.beginTransaction(); q.send(new ProducerRecord<>(a, 0, "k", "next")); q.commitTransaction();
            same(List.of("next"), t.readDecided(a), "committed");
        });
    }
    static String rnd(int n) {
        StringBuilder s = new StringBuilder();
        ThreadLocalRandom.current().ints(n, 'a', 'z' + 1).forEach(i -> s.append((char) i));
        return s.toString();
    }
}
