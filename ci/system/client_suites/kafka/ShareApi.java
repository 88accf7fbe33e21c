import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.serialization.StringDeserializer;


/** Scenarios of Kafka's share consumer (KIP-932), and of the admin calls for share groups. */
final class ShareApi extends Api {
    static void register() {
        reg("share-consume", 60, ShareApi::consume);
        reg("share-acknowledge", 60, ShareApi::acknowledge);
        reg("share-two-members", 60, ShareApi::twoMembers);
        reg("share-admin", 60, ShareApi::administer);
        reg("share-read-committed", 60, ShareApi::readCommitted);
    }

    /** Returns a new group that starts at the earliest offset. */
    static String group(T t) throws Exception {
        String g = t.fresh("g");
        alter(groupResource(g), AlterConfigOp.OpType.SET, "share.auto.offset.reset", "earliest");
        return g;
    }

    static KafkaShareConsumer<String, String> member(T t, String group, String topic, Object... kv) {
        Map<String, Object> m = map("bootstrap.servers", brokers, "group.id", group);
        m.putAll(map(kv));
        KafkaShareConsumer<String, String> c = new KafkaShareConsumer<>(m, new StringDeserializer(), new StringDeserializer());
        t.open.add(() -> c.close(Duration.ofSeconds(2)));
        c.subscribe(List.of(topic));
        return c;
    }

    /** Polls until n records have arrived, or the time is over. */
    static List<ConsumerRecord<String, String>> take(KafkaShareConsumer<String, String> c, int n, int seconds) {
        List<ConsumerRecord<String, String>> got = new ArrayList<>();
        long end = System.currentTimeMillis() + seconds * 1000L;
        while (got.size() < n && System.currentTimeMillis() < end) c.poll(Duration.ofMillis(300)).forEach(got::add);
        return got;
    }

    static ShareGroupDescription described(String g) throws Exception {
        return get(admin.describeShareGroups(List.of(g)).all()).get(g);
    }

    static void consume(T t) throws Exception {
        String a = t.topic(2), g = group(t);
        t.fill(a, 0, 20);
        t.fill(a, 1, 20);
        KafkaShareConsumer<String, String> c = member(t, g, a);
        same(40, take(c, 40, 30).size(), "records");
        c.commitSync().values().forEach(e -> check(e.isEmpty(), "commit: %s", e));
        c.close();
        same(0, take(member(t, g, a), 1, 4).size(), "records delivered again");
    }

    static void acknowledge(T t) throws Exception {
        String a = t.topic(1), g = group(t);
        t.fill(a, 0, 9);
        KafkaShareConsumer<String, String> c = member(t, g, a, "share.acknowledgement.mode", "explicit");
        Map<String, Integer> seen = new TreeMap<>();
        long end = System.currentTimeMillis() + 30000;
        while (System.currentTimeMillis() < end && (seen.size() < 9 || seen.values().stream().mapToInt(Integer::intValue).sum() < 12)) {
            for (ConsumerRecord<String, String> r : c.poll(Duration.ofMillis(300))) {
                int n = seen.merge(r.value(), 1, Integer::sum), kind = (int) (r.offset() % 3);
                same(n, r.deliveryCount().map(x -> (int) x).orElse(-1), "delivery count of " + r.value());
                c.acknowledge(r, kind == 1 ? AcknowledgeType.REJECT : kind == 2 && n == 1 ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
            }
            c.commitSync();
        }
        same("{v0=1, v1=1, v2=2, v3=1, v4=1, v5=2, v6=1, v7=1, v8=2}", seen.toString(), "deliveries");
    }

    static void twoMembers(T t) throws Exception {
        String a = t.topic(1), g = group(t);
        var members = List.of(member(t, g, a, "max.poll.records", 10), member(t, g, a, "max.poll.records", 10));
        for (var c : members) c.poll(Duration.ofMillis(500));
        KafkaProducer<String, String> p = t.producer("batch.size", 100);
        for (int i = 0; i < 400; i++) {
            p.send(new ProducerRecord<>(a, 0, "k", "v" + i));
            if (i % 20 == 0) p.flush();
        }
        p.flush();
        List<String> got = new ArrayList<>();
        int[] by = new int[2];
        long end = System.currentTimeMillis() + 40000;
        while (got.size() < 400 && System.currentTimeMillis() < end)
            for (int i = 0; i < 2; i++)
                for (ConsumerRecord<String, String> r : members.get(i).poll(Duration.ofMillis(200))) {
                    got.add(r.value());
                    by[i]++;
                }
        same(400, got.size(), "records");
        same(400, new HashSet<>(got).size(), "distinct");
        check(by[0] > 0 && by[1] > 0, "one member got %d, the other %d", by[0], by[1]);
    }

    static void administer(T t) throws Exception {
        String a = t.topic(1), g = group(t);
        t.fill(a, 0, 10);
        KafkaShareConsumer<String, String> c = member(t, g, a);
        same(10, take(c, 10, 30).size(), "records");
        c.commitSync();
        same(GroupState.STABLE, described(g).groupState(), "state");
        same(1, described(g).members().size(), "members");
        check(get(admin.listGroups(ListGroupsOptions.forShareGroups()).all()).stream().anyMatch(l -> l.groupId().equals(g)), "not listed");
        refused(GroupNotEmptyException.class, () -> get(admin.deleteShareGroups(List.of(g)).all()), "delete with a member");
        c.close();
        until("empty", 15, () -> described(g).members().isEmpty());
        until("lag 0", 10, () -> get(admin.listShareGroupOffsets(Map.of(g, new ListShareGroupOffsetsSpec())).partitionsToOffsetInfo(g))
                .get(tp(a, 0)).lag().orElse(-1L) == 0);
        get(admin.alterShareGroupOffsets(g, Map.of(tp(a, 0), 4L)).all());
        KafkaShareConsumer<String, String> e = member(t, g, a);
        same(vs(4, 10), values(take(e, 6, 30)), "records after the reset");
        e.commitSync();
        e.close();
        until("empty", 15, () -> described(g).members().isEmpty());
        get(admin.deleteShareGroupOffsets(g, Set.of(a)).all());
        get(admin.deleteShareGroups(List.of(g)).all());
        refused(GroupIdNotFoundException.class, () -> described(g), "after delete");
    }

    static void readCommitted(T t) throws Exception {
        String a = t.topic(1), g = group(t);
        alter(groupResource(g), AlterConfigOp.OpType.SET, "share.isolation.level", "read_committed");
        KafkaProducer<String, String> p = t.producer("transactional.id", t.fresh("x"));
        p.initTransactions();
        p.beginTransaction();
        p.send(new ProducerRecord<>(a, 0, "k", "bad"));
        p.flush();
        p.abortTransaction();
        p.beginTransaction();
        p.send(new ProducerRecord<>(a, 0, "k", "good"));
        p.commitTransaction();
        same(List.of("good"), values(take(member(t, g, a), 1, 30)), "records");
    }
}
