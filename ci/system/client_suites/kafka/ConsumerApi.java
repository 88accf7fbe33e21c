import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.*;
import java.util.regex.Pattern;
import java.util.stream.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.errors.OffsetOutOfRangeException;


/** Scenarios of Kafka's consumer. */
final class ConsumerApi extends Api {
    static void register() {
        for (String proto : List.of("classic", "consumer")) {
            boolean classic = proto.equals("classic");
            BiConsumer<String, Body> r = (n, b) -> reg("consumer-" + n + "-" + proto, 60, b);
            r.accept("subscribe", t -> {
                String a = t.topic(3), b = t.topic(2);
                for (int i = 0; i < 3; i++) t.fill(a, i, 20);
                t.fill(b, 1, 20);
                KafkaConsumer<String, String> c = t.consumer("group.id", t.fresh("g"), "group.protocol", proto, "max.poll.records", 7);
                c.subscribe(List.of(a, b));
                List<ConsumerRecord<String, String>> got = poll(c, 80, 30);
                same(80, got.size(), "records");
                same(5, c.assignment().size(), "assignment");
                same(80, (int) got.stream().map(x -> x.topic() + x.partition() + x.offset()).distinct().count(), "distinct records");
                check(got.stream().allMatch(x -> x.leaderEpoch().isPresent()), "record without leader epoch");
                check(c.groupMetadata().groupId() != null && c.groupMetadata().generationId() > 0 && !c.groupMetadata().memberId().isEmpty(),
                        "group metadata %s", c.groupMetadata());
            });
            r.accept("commit", t -> {
                String a = t.topic(2), g = t.fresh("g");
                t.fill(a, 0, 20);
                KafkaConsumer<String, String> c = t.consumer("group.id", g, "group.protocol", proto);
                c.subscribe(List.of(a));
                same(20, poll(c, 20, 30).size(), "records");
                c.commitSync(Map.of(tp(a, 0), new OffsetAndMetadata(5, Optional.of(0), "five")));
                same(new OffsetAndMetadata(5, Optional.of(0), "five"), c.committed(Set.of(tp(a, 0))).get(tp(a, 0)), "committed");
                check(c.committed(Set.of(tp(a, 1))).get(tp(a, 1)) == null, "nothing committed yields something");
                CompletableFuture<Map<TopicPartition, OffsetAndMetadata>> f = new CompletableFuture<>();
                c.commitAsync(Map.of(tp(a, 0), new OffsetAndMetadata(12)), (m, e) -> { if (e != null) f.completeExceptionally(e); else f.complete(m);
                        });
                spin("async commit", 10, f::isDone, c);
                same(12L, get(f).get(tp(a, 0)).offset(), "async");
                c.close();
                KafkaConsumer<String, String> d = t.consumer("group.id", g, "group.protocol", proto);
                d.subscribe(List.of(a));
                same(vs(12, 20), values(poll(d, 8, 30)), "resumed");
                d.commitSync();
                same(20L, committed(g, tp(a, 0)), "commit of the position");
            });
            r.accept("auto-commit", t -> {
                String a = t.topic(1), g = t.fresh("g");
                t.fill(a, 0, 20);
                KafkaConsumer<String, String> c = t.consumer("group.id", g, "group.protocol", proto, "enable.auto.commit", true,
                        "auto.commit.interval.ms", 300);
                c.subscribe(List.of(a));
                same(20, poll(c, 20, 30).size(), "records");
                spin("auto commit", 15, () -> committed(g, tp(a, 0)) == 20, c);
                t.fill(a, 0, 20, 5);
                same(5, poll(c, 5, 20).size(), "more records");
                c.close();
                same(25L, committed(g, tp(a, 0)), "commit on close");
            });
            r.accept("two-members", t -> {
                String a = t.topic(4), g = t.fresh("g");
                Listener l1 = new Listener(), l2 = new Listener();
                KafkaConsumer<String, String> c1 = t.consumer("group.id", g, "group.protocol", proto),
                        c2 = t.consumer("group.id", g, "group.protocol", proto);
                c1.subscribe(List.of(a), l1);
                spin("all four", 30, () -> c1.assignment().size() == 4, c1);
                c2.subscribe(List.of(a), l2);
                spin("two each", 30, () -> c1.assignment().size() == 2 && c2.assignment().size() == 2, c1, c2);
                check(Collections.disjoint(c1.assignment(), c2.assignment()), "shared partition");
                check(l1.revoked.get() >= 2 && l2.assigned.get() == 2, "listener: %d revoked, %d assigned", l1.revoked.get(), l2.assigned.get());
                t.fill(a, 0, 10); t.fill(a, 1, 10); t.fill(a, 2, 10); t.fill(a, 3, 10);
                Set<String> seen = new HashSet<>();
                int[] n = {0};
                long end = System.currentTimeMillis() + 20000;
                while (n[0] < 40 && System.currentTimeMillis() < end)
                    for (KafkaConsumer<String, String> c : List.of(c1, c2))
                        c.poll(Duration.ofMillis(50)).forEach(x -> { n[0]++; seen.add(x.partition() + "/" + x.offset()); });
                same(40, n[0], "records"); same(40, seen.size(), "distinct");
                c2.close();
                spin("all four again", 30, () -> c1.assignment().size() == 4, c1);
            });
            r.accept("seek-pause", t -> {
                String a = t.topic(2);
                t.fill(a, 0, 30); t.fill(a, 1, 30);
                KafkaConsumer<String, String> c = t.consumer("group.id", t.fresh("g"), "group.protocol", proto);
                c.subscribe(List.of(a));
                same(60, poll(c, 60, 30).size(), "records");
                c.pause(List.of(tp(a, 1)));
                c.seekToBeginning(c.assignment());
                List<ConsumerRecord<String, String>> got = poll(c, 31, 3);
                check(got.size() == 30 && got.stream().allMatch(x -> x.partition() == 0), "%d records with one partition paused", got.size());
                c.resume(List.of(tp(a, 1)));
                same(30, poll(c, 30, 15).size(), "after resume");
                c.seek(tp(a, 0), new OffsetAndMetadata(25, Optional.of(0), ""));
                same(vs(25, 30), values(poll(c, 5, 15)), "after seek");
                c.seekToEnd(c.assignment());
                same(30L, c.position(tp(a, 0)), "position at the end");
                c.seek(tp(a, 0), 3);
                same(3L, c.position(tp(a, 0)), "position");
            });
            r.accept("pattern", t -> {
                String base = t.fresh("p");
                for (String s : List.of("-a", "-b")) get(admin.createTopics(List.of(new NewTopic(base + s, 1, (short) 1))).all());
                KafkaConsumer<String, String> c = t.consumer("group.id", t.fresh("g"), "group.protocol", proto, "metadata.max.age.ms", 1000);
                c.subscribe(Pattern.compile(base + "-.*"));
                spin("two topics", 30, () -> c.assignment().size() == 2, c);
                get(admin.createTopics(List.of(new NewTopic(base + "-c", 1, (short) 1))).all());
                spin("a third", 30, () -> c.assignment().size() == 3, c);
            });
            r.accept("new-partitions", t -> {
                String a = t.topic(1);
                KafkaConsumer<String, String> c = t.consumer("group.id", t.fresh("g"), "group.protocol", proto, "metadata.max.age.ms", 1000);
                c.subscribe(List.of(a));
                spin("one", 30, () -> c.assignment().size() == 1, c);
                get(admin.createPartitions(Map.of(a, NewPartitions.increaseTo(3))).all());
                spin("three", 30, () -> c.assignment().size() == 3, c);
                t.fill(a, 2, 5);
                same(5, poll(c, 5, 15).size(), "records of the new partition");
            });
            r.accept("unsubscribe", t -> {
                String a = t.topic(1), b = t.topic(1), g = t.fresh("g");
                KafkaConsumer<String, String> c = t.consumer("group.id", g, "group.protocol", proto);
                c.subscribe(List.of(a));
                spin("assignment", 30, () -> c.assignment().size() == 1, c);
                c.subscribe(List.of(b));
                spin("the other topic", 30, () -> c.assignment().equals(Set.of(tp(b, 0))), c);
                t.fill(b, 0, 3);
                same(3, poll(c, 3, 15).size(), "records");
                c.commitSync();
                c.unsubscribe();
                until("group empty", 15, () -> { ConsumerGroupDescription d = get(admin.describeConsumerGroups(List.of(g)).all()).get(g);
                        return d.members().isEmpty() && d.groupState() == GroupState.EMPTY; });
            });
            r.accept("reset-policy", t -> {
                String a = t.topic(1);
                KafkaProducer<String, String> p = t.producer();
                long now = System.currentTimeMillis();
                get(p.send(new ProducerRecord<>(a, 0, now - 7_200_000, "k", "old")));
                get(p.send(new ProducerRecord<>(a, 0, now - 60_000, "k", "new")));
                KafkaConsumer<String, String> none = t.consumer("group.id", t.fresh("g"), "group.protocol", proto, "auto.offset.reset", "none");
                none.subscribe(List.of(a));
                refused(NoOffsetForPartitionException.class, () -> poll(none, 1, 20), "none");
                KafkaConsumer<String, String> by = t.consumer("group.id", t.fresh("g"), "group.protocol", proto, "auto.offset.reset",
                        "by_duration:PT1H");
                by.subscribe(List.of(a));
                same(List.of("new"), values(poll(by, 1, 20)), "by duration");
                KafkaConsumer<String, String> latest = t.consumer("group.id", t.fresh("g"), "group.protocol", proto, "auto.offset.reset", "latest");
                latest.subscribe(List.of(a));
                spin("assignment", 20, () -> latest.assignment().size() == 1, latest);
                same(2L, latest.position(tp(a, 0)), "latest");
            });
            r.accept("static-member", t -> {
                String a = t.topic(2), g = t.fresh("g");
                Listener l2 = new Listener();
                Object[] base = {"group.id", g, "group.protocol", proto};
                Object[] s = classic ? new Object[] {"session.timeout.ms", 30000} : new Object[0];
                Function<String, Object[]> with = i -> Stream.of(base, s, new Object[] {"group.instance.id", i}).flatMap(Arrays::stream).toArray();
                KafkaConsumer<String, String> c1 = t.consumer(with.apply("i1")), c2 = t.consumer(with.apply("i2"));
                c1.subscribe(List.of(a)); c2.subscribe(List.of(a), l2);
                spin("one each", 40, () -> c1.assignment().size() == 1 && c2.assignment().size() == 1, c1, c2);
                Set<TopicPartition> had = c1.assignment();
                int revoked = l2.revoked.get();
                c1.close();
                KafkaConsumer<String, String> c3 = t.consumer(with.apply("i1"));
                c3.subscribe(List.of(a));
                spin("its partition again", 30, () -> c3.assignment().equals(had), c3, c2);
                same(revoked, l2.revoked.get(), "partitions the other member lost");
                same(Set.of("i1", "i2"), get(admin.describeConsumerGroups(List.of(g)).all()).get(g).members().stream()
                        .map(m -> m.groupInstanceId().orElse("")).collect(Collectors.toSet()), "instance ids");
                KafkaConsumer<String, String> c4 = t.consumer(with.apply("i1"));
                c4.subscribe(List.of(a));
                if (classic) refused(FencedInstanceIdException.class, () -> { spin("fence", 30, () -> false, c4, c3, c2); return 0;
                        }, "two with one instance id");
                else refused(UnreleasedInstanceIdException.class, () -> { spin("fence", 30, () -> false, c4, c3, c2); return 0;
                        }, "two with one instance id");
            });
            r.accept("max-poll-exceeded", t -> {
                String a = t.topic(2), g = t.fresh("g");
                Listener l = new Listener();
                KafkaConsumer<String, String> c1 = t.consumer("group.id", g, "group.protocol", proto, "max.poll.interval.ms", classic ? 7000 : 3000),
                        c2 = t.consumer("group.id", g, "group.protocol", proto);
                c1.subscribe(List.of(a), l); c2.subscribe(List.of(a));
                spin("one each", 30, () -> c1.assignment().size() == 1 && c2.assignment().size() == 1, c1, c2);
                spin("the other takes over", 40, () -> c2.assignment().size() == 2, c2);
                spin("it comes back", 30, () -> c1.assignment().size() == 1 && c2.assignment().size() == 1, c1, c2);
                check(l.lost.get() >= 1, "onPartitionsLost not called");
            });
            r.accept("txn-offsets", t -> {
                String a = t.topic(2), b = t.topic(2), g = t.fresh("g");
                t.fill(a, 0, 40); t.fill(a, 1, 40);
                Object[] kv = {"group.id", g, "group.protocol", proto, "isolation.level", "read_committed", "max.poll.records", 10};
                KafkaConsumer<String, String> c = t.consumer(kv);
                KafkaProducer<String, String> p = t.producer("transactional.id", t.fresh("x"));
                p.initTransactions();
                c.subscribe(List.of(a));
                int round = 0;
                long end = System.currentTimeMillis() + 40000;
                while (committed(g, tp(a, 0)) + committed(g, tp(a, 1)) < 80) {
                    check(System.currentTimeMillis() < end, "copy did not finish");
                    ConsumerRecords<String, String> rs = c.poll(Duration.ofMillis(200));
                    if (rs.isEmpty()) continue;
                    p.beginTransaction();
                    for (ConsumerRecord<String, String> x : rs) p.send(new ProducerRecord<>(b, x.partition(), x.key(), x.value()));
                    Map<TopicPartition, OffsetAndMetadata> offs = new HashMap<>();
                    for (TopicPartition q : rs.partitions()) { List<ConsumerRecord<String, String>> l = rs.records(q);
                            offs.put(q, new OffsetAndMetadata(l.get(l.size() - 1).offset() + 1)); }
                    p.sendOffsetsToTransaction(offs, c.groupMetadata());
                    if (round++ % 3 == 1) {
                        p.abortTransaction();
                        Map<TopicPartition, OffsetAndMetadata> at = c.committed(c.assignment());
                        for (TopicPartition q : c.assignment()) { OffsetAndMetadata o = at.get(q); c.seek(q, o == null ? 0 : o.offset()); }
                    } else p.commitTransaction();
                }
                List<String> got = new ArrayList<>(t.readDecided(b)), want = new ArrayList<>(vs(0, 40));
                want.addAll(vs(0, 40)); Collections.sort(got); Collections.sort(want);
                same(want, got, "copies");
            });
            r.accept("txn-offsets-fenced", t -> {
                String a = t.topic(1), g = t.fresh("g");
                t.fill(a, 0, 5);
                KafkaConsumer<String, String> c = t.consumer("group.id", g, "group.protocol", proto);
                c.subscribe(List.of(a));
                same(5, poll(c, 5, 30).size(), "records");
                ConsumerGroupMetadata old = c.groupMetadata();
                c.close();
                KafkaConsumer<String, String> d = t.consumer("group.id", g, "group.protocol", proto);
                d.subscribe(List.of(a));
                spin("assignment", 30, () -> d.assignment().size() == 1, d);
                KafkaProducer<String, String> p = t.producer("transactional.id", t.fresh("x"));
                p.initTransactions(); p.beginTransaction();
                refused(CommitFailedException.class, () -> { p.sendOffsetsToTransaction(Map.of(tp(a, 0), new OffsetAndMetadata(5)), old); return 0;
                        }, "offsets of a member that left");
                p.abortTransaction();
                same(-1L, committed(g, tp(a, 0)), "committed");
            });
            r.accept("topic-deleted", t -> {
                String a = t.topic(1), b = t.topic(1), g = t.fresh("g");
                t.fill(b, 0, 5);
                KafkaConsumer<String, String> c = t.consumer("group.id", g, "group.protocol", proto, "metadata.max.age.ms", 1000,
                        "allow.auto.create.topics", false);
                c.subscribe(List.of(a, b));
                spin("both", 30, () -> c.assignment().size() == 2, c);
                get(admin.deleteTopics(List.of(a)).all());
                spin("one", 30, () -> c.assignment().equals(Set.of(tp(b, 0))), c);
                t.fill(b, 0, 5, 5);
                check(poll(c, 5, 15).size() >= 5, "no records of the other topic");
            });
        }
        for (String as : List.of("RangeAssignor", "RoundRobinAssignor", "StickyAssignor", "CooperativeStickyAssignor"))
            reg("consumer-assignor-" + as.replace("Assignor", "").toLowerCase(), 60, t -> {
                String a = t.topic(6), g = t.fresh("g");
                Listener l = new Listener();
                Object[] kv = {"group.id", g, "partition.assignment.strategy", "org.apache.kafka.clients.consumer." + as};
                KafkaConsumer<String, String> c1 = t.consumer(kv), c2 = t.consumer(kv), c3 = t.consumer(kv);
                c1.subscribe(List.of(a), l);
                spin("all six", 30, () -> c1.assignment().size() == 6, c1);
                c2.subscribe(List.of(a)); c3.subscribe(List.of(a));
                spin("two each", 40, () -> c1.assignment().size() == 2 && c2.assignment().size() == 2 && c3.assignment().size() == 2, c1, c2, c3);
                if (as.startsWith("Coop")) same(4, l.everRevoked.size(), "partitions the first member gave away");
                same(as.equals("CooperativeStickyAssignor") ? "cooperative-sticky" : as.replace("Assignor", "").toLowerCase(),
                        get(admin.describeConsumerGroups(List.of(g)).all()).get(g).partitionAssignor(), "protocol");
            });
        for (String as : List.of("uniform", "range"))
            reg("consumer-remote-assignor-" + as, 60, t -> {
                String a = t.topic(3), b = t.topic(3), g = t.fresh("g");
                Object[] kv = {"group.id", g, "group.protocol", "consumer", "group.remote.assignor", as};
                KafkaConsumer<String, String> c1 = t.consumer(kv), c2 = t.consumer(kv);
                c1.subscribe(List.of(a, b)); c2.subscribe(List.of(a, b));
                spin("six in all", 40, () -> c1.assignment().size() + c2.assignment().size() == 6 && !c1.assignment().isEmpty()
                        && !c2.assignment().isEmpty() && (as.equals("range") ? Math.abs(c1.assignment().size() - c2.assignment().size()) == 2
                        : c1.assignment().size() == 3), c1, c2);
                same(as, get(admin.describeConsumerGroups(List.of(g)).all()).get(g).partitionAssignor(), "assignor");
                if (as.equals("range")) for (KafkaConsumer<String, String> c : List.of(c1, c2)) {
                    Function<String, Set<Integer>> held = of -> c.assignment().stream().filter(p -> p.topic().equals(of))
                            .map(TopicPartition::partition).collect(Collectors.toSet());
                    same(held.apply(a), held.apply(b), "co-partitioning");
                }
                KafkaConsumer<String, String> bad = t.consumer("group.id", t.fresh("g"), "group.protocol", "consumer", "group.remote.assignor",
                        "nonesuch");
                bad.subscribe(List.of(a));
                refused(UnsupportedAssignorException.class, () -> poll(bad, 1, 20), "unknown assignor");
            });
        reg("consumer-server-pattern", 60, t -> {
            String base = t.fresh("p");
            for (String s : List.of("-a", "-b")) get(admin.createTopics(List.of(new NewTopic(base + s, 1, (short) 1))).all());
            KafkaConsumer<String, String> c = t.consumer("group.id", t.fresh("g"), "group.protocol", "consumer");
            c.subscribe(new SubscriptionPattern(base + "-.*"));
            spin("two topics", 30, () -> c.assignment().size() == 2, c);
            get(admin.createTopics(List.of(new NewTopic(base + "-c", 1, (short) 1))).all());
            spin("a third", 40, () -> c.assignment().size() == 3, c);
            KafkaConsumer<String, String> bad = t.consumer("group.id", t.fresh("g"), "group.protocol", "consumer");
            bad.subscribe(new SubscriptionPattern("(["));
            refused(InvalidRegularExpression.class, () -> poll(bad, 1, 20), "bad pattern");
        });
        reg("consumer-migration-classic-to-consumer", 60, t -> {
            String a = t.topic(4), g = t.fresh("g");
            KafkaConsumer<String, String> c1 = t.consumer("group.id", g, "partition.assignment.strategy",
                    "org.apache.kafka.clients.consumer.CooperativeStickyAssignor"), c2 = t.consumer("group.id", g, "group.protocol", "consumer");
            c1.subscribe(List.of(a));
            spin("all four", 30, () -> c1.assignment().size() == 4, c1);
            c2.subscribe(List.of(a));
            spin("two each", 40, () -> c1.assignment().size() == 2 && c2.assignment().size() == 2, c1, c2);
            same(GroupType.CONSUMER, get(admin.describeConsumerGroups(List.of(g)).all()).get(g).type(), "type");
            c1.close();
            spin("the new one has all", 30, () -> c2.assignment().size() == 4, c2);
        });
        reg("consumer-enforce-rebalance", 40, t -> {
            String a = t.topic(1), g = t.fresh("g");
            KafkaConsumer<String, String> c = t.consumer("group.id", g);
            c.subscribe(List.of(a));
            spin("assignment", 20, () -> c.assignment().size() == 1, c);
            int gen = c.groupMetadata().generationId();
            c.enforceRebalance("for the test");
            spin("next generation", 20, () -> c.groupMetadata().generationId() > gen && c.assignment().size() == 1, c);
        });
        reg("consumer-session-expiry", 60, t -> {
            String a = t.topic(2), g = t.fresh("g");
            KafkaConsumer<String, String> c1 = t.consumer("group.id", g, "group.instance.id", "gone", "session.timeout.ms", 6000,
                    "heartbeat.interval.ms", 1000), c2 = t.consumer("group.id", g);
            c1.subscribe(List.of(a)); c2.subscribe(List.of(a));
            spin("one each", 30, () -> c1.assignment().size() == 1 && c2.assignment().size() == 1, c1, c2);
            c1.close();      // a static member leaves without telling, so that only the session timeout removes it
            long began = System.currentTimeMillis();
            spin("the other takes over", 30, () -> c2.assignment().size() == 2, c2);
            check(System.currentTimeMillis() - began > 3000, "taken over after %d ms, before the session ended", System.currentTimeMillis() - began);
        });
        reg("consumer-assign-offsets", 30, t -> {
            String a = t.topic(2);
            KafkaProducer<String, String> p = t.producer();
            for (int i = 0; i < 10; i++) get(p.send(new ProducerRecord<>(a, 0, 1_700_000_000_000L + i * 1000, "k", "v" + i)));
            KafkaConsumer<String, String> c = t.consumer();
            Map<TopicPartition, OffsetAndTimestamp> m = c.offsetsForTimes(Map.of(tp(a, 0), 1_700_000_004_500L, tp(a, 1), 1L));
            same(5L, m.get(tp(a, 0)).offset(), "offset for a time");
            same(1_700_000_005_000L, m.get(tp(a, 0)).timestamp(), "its timestamp");
            check(m.get(tp(a, 1)) == null, "offset in an empty partition");
            check(c.offsetsForTimes(Map.of(tp(a, 0), 1_800_000_000_000L)).get(tp(a, 0)) == null, "offset past the last time");
            same(Map.of(tp(a, 0), 0L, tp(a, 1), 0L), c.beginningOffsets(List.of(tp(a, 0), tp(a, 1))), "beginning");
            same(Map.of(tp(a, 0), 10L, tp(a, 1), 0L), c.endOffsets(List.of(tp(a, 0), tp(a, 1))), "end");
            same(2, c.partitionsFor(a).size(), "partitionsFor");
            check(c.listTopics().containsKey(a), "listTopics");
            c.assign(List.of(tp(a, 0)));
            c.seek(tp(a, 0), 4);
            same(vs(4, 10), values(poll(c, 6, 10)), "records from 4");
            same(0L, c.currentLag(tp(a, 0)).orElse(-1), "current lag");
        });
        reg("consumer-out-of-range", 30, t -> {
            String a = t.topic(1);
            t.fill(a, 0, 10);
            get(admin.deleteRecords(Map.of(tp(a, 0), RecordsToDelete.beforeOffset(4))).all());
            KafkaConsumer<String, String> c = t.consumer("auto.offset.reset", "none"), d = t.consumer();
            c.assign(List.of(tp(a, 0))); c.seek(tp(a, 0), 2);
            refused(org.apache.kafka.clients.consumer.OffsetOutOfRangeException.class, () -> poll(c, 1, 10), "below the start");
            c.seek(tp(a, 0), 99);
            refused(org.apache.kafka.clients.consumer.OffsetOutOfRangeException.class, () -> poll(c, 1, 10), "past the end");
            d.assign(List.of(tp(a, 0))); d.seek(tp(a, 0), 99);
            same(vs(4, 10), values(poll(d, 6, 10)), "reset to the earliest");
        });
        reg("consumer-read-committed-blocked", 40, t -> {
            String a = t.topic(1);
            KafkaProducer<String, String> p = t.producer("transactional.id", t.fresh("x"));
            p.initTransactions(); p.beginTransaction();
            get(p.send(new ProducerRecord<>(a, 0, "k", "open")));
            t.fill(a, 0, 0, 3);
            KafkaConsumer<String, String> c = t.consumer("isolation.level", "read_committed"), u = t.consumer();
            c.assign(List.of(tp(a, 0))); u.assign(List.of(tp(a, 0)));
            same(4, poll(u, 4, 10).size(), "uncommitted reader");
            same(0, poll(c, 1, 2).size(), "committed reader before the commit");
            same(0L, c.endOffsets(List.of(tp(a, 0))).get(tp(a, 0)), "last stable offset");
            same(4L, u.endOffsets(List.of(tp(a, 0))).get(tp(a, 0)), "high watermark");
            p.commitTransaction();
            same(List.of("open", "v0", "v1", "v2"), values(poll(c, 4, 10)), "after the commit");
            until("stable offset moves", 10, () -> c.endOffsets(List.of(tp(a, 0))).get(tp(a, 0)) == 5L);
        });
        reg("consumer-read-committed-interleaved", 40, t -> {
            String a = t.topic(1);
            List<KafkaProducer<String, String>> ps = new ArrayList<>();
            for (int i = 0; i < 3; i++) { ps.add(t.producer("transactional.id", t.fresh("x"))); ps.get(i).initTransactions(); }
            for (int k = 0; k < 5; k++) {
                for (KafkaProducer<String, String> p : ps) p.beginTransaction();
                for (int j = 0; j < 6; j++) get(ps.get(j % 3).send(new ProducerRecord<>(a, 0, "k", "p" + j % 3 + "-" + k)));
                for (int i = 0; i < 3; i++) if ((i + k) % 3 == 0) ps.get(i).abortTransaction(); else ps.get(i).commitTransaction();
            }
            List<String> want = new ArrayList<>();
            for (int k = 0; k < 5; k++) for (int j = 0; j < 6; j++) if ((j % 3 + k) % 3 != 0) want.add("p" + j % 3 + "-" + k);
            same(want, t.readDecided(a), "committed");
            same(30, t.readAll(a, false).size(), "all");
            KafkaConsumer<String, String> c = t.consumer("isolation.level", "read_committed", "max.partition.fetch.bytes", 100);
            c.assign(List.of(tp(a, 0)));
            c.seek(tp(a, 0), 7);
            same(want.subList(want.size() - 16, want.size()), values(poll(c, 16, 15)), "from the middle, in small fetches");
        });
        reg("consumer-interceptor", 30, t -> {
            String a = t.topic(1);
            t.fill(a, 0, 5);
            KafkaConsumer<String, String> c = t.consumer("group.id", t.fresh("g"), "interceptor.classes", Counting.class.getName());
            c.assign(List.of(tp(a, 0)));
            same(5, poll(c, 5, 15).size(), "records");
            c.commitSync();
            same(5, Counting.consumed.get(), "seen by the interceptor");
            check(Counting.commits.get() >= 1, "commit not seen");
        });
        reg("consumer-big-message-small-fetch", 30, t -> {
            String a = t.topic(1);
            KafkaProducer<String, String> p = t.producer();
            for (int i = 0; i < 3; i++) get(p.send(new ProducerRecord<>(a, 0, "k", ProducerApi.rnd(200_000))));
            KafkaConsumer<String, String> c = t.consumer("max.partition.fetch.bytes", 1000, "fetch.max.bytes", 1000);
            c.assign(List.of(tp(a, 0)));
            same(3, poll(c, 3, 15).size(), "records larger than the fetch limit");
        });
        reg("consumer-fetch-min-bytes", 30, t -> {
            String a = t.topic(1);
            t.fill(a, 0, 1);
            KafkaConsumer<String, String> c = t.consumer("fetch.min.bytes", 1_000_000, "fetch.max.wait.ms", 2000);
            c.assign(List.of(tp(a, 0)));
            c.seek(tp(a, 0), 0);
            long began = System.currentTimeMillis();
            same(1, poll(c, 1, 15).size(), "record");
            check(System.currentTimeMillis() - began >= 1500, "answered after %d ms, before fetch.max.wait.ms", System.currentTimeMillis() - began);
        });
        reg("consumer-many-partitions", 60, t -> {
            String a = t.topic(60);
            KafkaProducer<String, String> p = t.producer();
            for (int i = 0; i < 6000; i++) p.send(new ProducerRecord<>(a, i % 60, "k", "v" + i));
            p.flush();
            KafkaConsumer<String, String> c = t.consumer("group.id", t.fresh("g"));
            c.subscribe(List.of(a));
            List<ConsumerRecord<String, String>> got = poll(c, 6000, 40);
            same(6000, got.size(), "records");
            long[] next = new long[60];
            for (ConsumerRecord<String, String> r : got) same(next[r.partition()]++, r.offset(), "order in partition " + r.partition());
        });
        reg("consumer-simple-group-commit", 30, t -> {
            String a = t.topic(1), g = t.fresh("g");
            t.fill(a, 0, 5);
            KafkaConsumer<String, String> c = t.consumer("group.id", g);
            c.assign(List.of(tp(a, 0)));
            same(5, poll(c, 5, 15).size(), "records");
            c.commitSync();
            same(5L, committed(g, tp(a, 0)), "commit without membership");
            GroupListing l = get(admin.listGroups().all()).stream().filter(x -> x.groupId().equals(g)).findFirst().orElse(null);
            check(l != null && l.isSimpleConsumerGroup() && l.groupState().get() == GroupState.EMPTY, "listing %s", l);
        });
        reg("consumer-recreated-topic", 60, t -> {
            String a = t.topic(1);
            t.fill(a, 0, 3);
            KafkaConsumer<String, String> c = t.consumer("metadata.max.age.ms", 1000, "allow.auto.create.topics", false);
            c.assign(List.of(tp(a, 0)));
            same(3, poll(c, 3, 15).size(), "records");
            get(admin.deleteTopics(List.of(a)).all());
            until("created again", 15, () -> { try { get(admin.createTopics(List.of(new NewTopic(a, 1, (short) 1))).all()); return true;
                    } catch (TopicExistsException e) { return false; } });
            until("writable", 15, () -> { try { t.fill(a, 0, 100, 2); return true; } catch (Exception e) { return false; } });
            List<String> got = values(poll(c, 2, 30));
            check(got.contains("v100"), "records of the new topic: %s", got);
        });
        reg("consumer-no-auto-create", 30, t -> {
            String a = t.fresh("none");
            KafkaConsumer<String, String> c = t.consumer("group.id", t.fresh("g"), "allow.auto.create.topics", false);
            c.subscribe(List.of(a));
            poll(c, 1, 2);
            check(!get(admin.listTopics().names()).contains(a), "topic created unasked");
            KafkaConsumer<String, String> d = t.consumer("group.id", t.fresh("g"), "metadata.max.age.ms", 1000);
            d.subscribe(List.of(a));
            spin("topic created", 20, () -> get(admin.listTopics().names()).contains(a), d);
        });
        reg("consumer-compacted-tombstones", 60, t -> {
            String a = t.topic(1, "cleanup.policy", "compact", "segment.ms", "200", "min.cleanable.dirty.ratio", "0.01", "max.compaction.lag.ms",
                    "300", "delete.retention.ms", "600000", "segment.bytes", "1048576");
            KafkaProducer<String, String> p = t.producer();
            for (int i = 0; i < 20; i++) { get(p.send(new ProducerRecord<>(a, 0, "k" + i % 4, "v" + i))); Thread.sleep(20); }
            Thread.sleep(500);
            get(p.send(new ProducerRecord<>(a, 0, "last", "end")));
            until("compacted", 45, () -> { get(p.send(new ProducerRecord<>(a, 0, "last", "end"))); List<String> l = t.readAll(a, false);
                    return !l.contains("v3") && l.containsAll(vs(16, 20)) && l.size() < 20; });
        });
    }
}
