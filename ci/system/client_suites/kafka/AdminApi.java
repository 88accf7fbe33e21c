import java.util.*;
import java.util.concurrent.atomic.*;
import java.util.function.*;
import java.util.stream.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.errors.OffsetOutOfRangeException;
import org.apache.kafka.common.quota.*;
import org.apache.kafka.common.resource.*;


/** Scenarios of Kafka's Admin client. */
final class AdminApi extends Api {
    static void register() {
        reg("admin-create-topics", 30, t -> {
            String a = t.fresh("t"), b = t.fresh("t");
            CreateTopicsResult r = admin.createTopics(List.of(new NewTopic(a, 3, (short) 1).configs(strings("retention.ms", "777000")),
                    new NewTopic(b, 0, (short) 1)));
            same(3, get(r.numPartitions(a)), "partitions");
            same(1, get(r.replicationFactor(a)), "replication factor");
            same("777000", get(r.config(a)).get("retention.ms").value(), "returned config");
            same(ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG, get(r.config(a)).get("retention.ms").source(), "source");
            Uuid id = get(r.topicId(a));
            check(!id.equals(Uuid.ZERO_UUID), "zero topic id");
            refused(InvalidPartitionsException.class, () -> get(r.values().get(b)), "0 partitions");
            refused(TopicExistsException.class, () -> get(admin.createTopics(List.of(new NewTopic(a, 1, (short) 1))).all()), "again");
            refused(InvalidReplicationFactorException.class, () -> get(admin.createTopics(List.of(new NewTopic(b, 1, (short) 99))).all()),
                    "99 replicas");
            refused(InvalidTopicException.class, () -> get(admin.createTopics(List.of(new NewTopic("a b", 1, (short) 1))).all()), "bad name");
            refused(InvalidConfigurationException.class,
                    () -> get(admin.createTopics(List.of(new NewTopic(b, 1, (short) 1).configs(strings("no.such", "1")))).all()), "unknown config");
            refused(InvalidConfigurationException.class,
                    () -> get(admin.createTopics(List.of(new NewTopic(b, 1, (short) 1).configs(strings("retention.ms", "x")))).all()), "bad value");
            same(id, describe(a).topicId(), "id in describe");
        });
        reg("admin-create-topics-validate-only", 20, t -> {
            String a = t.fresh("t");
            CreateTopicsResult r = admin.createTopics(List.of(new NewTopic(a, 3, (short) 1)), new CreateTopicsOptions().validateOnly(true));
            get(r.all());
            same(3, get(r.numPartitions(a)), "partitions");
            check(!get(admin.listTopics().names()).contains(a), "validateOnly made the topic");
            refused(InvalidPartitionsException.class,
                    () -> get(admin.createTopics(List.of(new NewTopic(a, -5, (short) 1)), new CreateTopicsOptions().validateOnly(true)).all()),
                    "-5 partitions");
        });
        reg("admin-create-topics-defaults", 20, t -> {
            String a = t.fresh("t");
            CreateTopicsResult r = admin.createTopics(List.of(new NewTopic(a, Optional.empty(), Optional.empty())));
            int parts = Integer.parseInt(config(new ConfigResource(ConfigResource.Type.BROKER, "" + anyBroker()), "num.partitions").value());
            same(parts, get(r.numPartitions(a)), "default partitions");
            check(get(r.replicationFactor(a)) >= 1, "default replication");
        });
        reg("admin-create-topics-assignment", 20, t -> {
            int id = anyBroker();
            String a = t.fresh("t");
            get(admin.createTopics(List.of(new NewTopic(a, Map.of(0, List.of(id), 1, List.of(id))))).all());
            TopicDescription d = describe(a);
            same(2, d.partitions().size(), "partitions");
            check(d.partitions().stream().allMatch(p -> p.replicas().get(0).id() == id), "replicas not as asked");
            refused(InvalidReplicaAssignmentException.class,
                    () -> get(admin.createTopics(List.of(new NewTopic(t.fresh("t"), Map.of(0, List.of(99999))))).all()), "unknown broker");
        });
        reg("admin-delete-topics", 30, t -> {
            String a = t.topic(1), b = t.topic(1);
            Uuid id = describe(b).topicId();
            get(admin.deleteTopics(TopicCollection.ofTopicNames(List.of(a))).all());
            get(admin.deleteTopics(TopicCollection.ofTopicIds(List.of(id))).all());
            until("topics gone", 10, () -> { Set<String> n = get(admin.listTopics().names()); return !n.contains(a) && !n.contains(b); });
            refused(UnknownTopicOrPartitionException.class, () -> get(admin.deleteTopics(List.of(a)).all()), "unknown name");
            refused(UnknownTopicIdException.class, () -> get(admin.deleteTopics(TopicCollection.ofTopicIds(List.of(id))).all()), "unknown id");
            get(admin.createTopics(List.of(new NewTopic(b, 2, (short) 1))).all());
            until("new topic", 10, () -> !describe(b).topicId().equals(id));
        });
        reg("admin-list-topics", 20, t -> {
            String a = t.topic(1), g = t.fresh("g");
            get(admin.alterConsumerGroupOffsets(g, Map.of(tp(a, 0), new OffsetAndMetadata(0))).all());
            Map<String, TopicListing> m = get(admin.listTopics(new ListTopicsOptions().listInternal(true)).namesToListings());
            check(m.containsKey(a) && !m.get(a).topicId().equals(Uuid.ZERO_UUID) && !m.get(a).isInternal(), "listing of %s", a);
            check(m.containsKey("__consumer_offsets") && m.get("__consumer_offsets").isInternal(), "__consumer_offsets not listed as internal");
            check(!get(admin.listTopics().names()).contains("__consumer_offsets"), "internal topic listed unasked");
        });
        reg("admin-describe-topics", 30, t -> {
            String a = t.topic(3), b = t.topic(5);
            Map<String, TopicDescription> m = get(admin.describeTopics(List.of(a, b),
                    new DescribeTopicsOptions().partitionSizeLimitPerResponse(2).includeAuthorizedOperations(true)).allTopicNames());
            same(3, m.get(a).partitions().size(), "partitions of a");
            same(5, m.get(b).partitions().size(), "partitions of b, paged");
            for (TopicPartitionInfo p : m.get(b).partitions()) check(p.leader() != null && p.replicas().size() >= 1 && p.isr().contains(p.leader()),
                    "partition %s", p);
            check(m.get(a).authorizedOperations() != null && m.get(a).authorizedOperations().contains(AclOperation.READ), "authorized operations %s",
                    m.get(a).authorizedOperations());
            Uuid id = m.get(a).topicId();
            same(a, get(admin.describeTopics(TopicCollection.ofTopicIds(List.of(id))).allTopicIds()).get(id).name(), "by id");
            refused(UnknownTopicOrPartitionException.class, () -> get(admin.describeTopics(List.of(t.fresh("none"))).allTopicNames()), "unknown");
            refused(UnknownTopicIdException.class,
                    () -> get(admin.describeTopics(TopicCollection.ofTopicIds(List.of(Uuid.randomUuid()))).allTopicIds()), "unknown id");
            refused(InvalidTopicException.class, () -> get(admin.describeTopics(List.of("a/b c")).allTopicNames()), "bad name");
        });
        reg("admin-describe-cluster", 20, t -> {
            DescribeClusterResult r = admin.describeCluster(new DescribeClusterOptions().includeAuthorizedOperations(true));
            check(get(r.nodes()).size() >= 1 && get(r.controller()) != null && get(r.controller()).id() >= 0, "nodes or controller");
            check(get(r.clusterId()) != null && !get(r.clusterId()).isEmpty(), "cluster id");
            check(get(r.authorizedOperations()) != null && get(r.authorizedOperations()).contains(AclOperation.DESCRIBE), "authorized operations");
            check(get(r.nodes()).contains(get(r.controller())), "controller not among the nodes");
        });
        reg("admin-describe-configs-topic", 20, t -> {
            String a = t.topic(1, "max.message.bytes", "54321");
            ConfigEntry e = config(topicResource(a), "max.message.bytes");
            same("54321", e.value(), "value");
            same(ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG, e.source(), "source");
            same(ConfigEntry.ConfigType.INT, e.type(), "type");
            check(e.synonyms().size() >= 2 && e.synonyms().stream().anyMatch(s -> s.name().equals("message.max.bytes")), "synonyms %s", e.synonyms());
            check(e.documentation() != null && e.documentation().length() > 10, "no documentation");
            for (String k : List.of("cleanup.policy", "compression.type", "delete.retention.ms", "file.delete.delay.ms", "flush.messages", "flush.ms",
                    "index.interval.bytes",
                    "max.compaction.lag.ms", "message.timestamp.type", "message.timestamp.before.max.ms", "message.timestamp.after.max.ms",
                            "min.cleanable.dirty.ratio",
                    "min.compaction.lag.ms", "min.insync.replicas", "preallocate", "retention.bytes", "retention.ms", "segment.bytes",
                            "segment.index.bytes",
                    "segment.jitter.ms", "segment.ms", "unclean.leader.election.enable", "remote.storage.enable", "local.retention.ms",
                            "local.retention.bytes"))
                check(config(topicResource(a), k) != null, "topic config %s missing", k);
            same(ConfigEntry.ConfigSource.DEFAULT_CONFIG, config(topicResource(a), "delete.retention.ms").source(), "source of a default");
            refused(UnknownTopicOrPartitionException.class, () -> get(admin.describeConfigs(List.of(topicResource(t.fresh("none")))).all()),
                    "unknown topic");
        });
        reg("admin-describe-configs-broker", 20, t -> {
            ConfigResource r = new ConfigResource(ConfigResource.Type.BROKER, "" + anyBroker());
            Config c = get(admin.describeConfigs(List.of(r)).all()).get(r);
            for (String k : List.of("num.partitions", "listeners", "log.retention.ms", "message.max.bytes", "auto.create.topics.enable",
                    "offsets.topic.replication.factor", "delete.topic.enable"))
                check(c.get(k) != null, "broker config %s missing", k);
            check(c.get("auto.create.topics.enable").isReadOnly(), "auto.create.topics.enable not read-only");
            check(!c.get("message.max.bytes").isReadOnly(), "message.max.bytes read-only");
        });
        reg("admin-incremental-alter-configs", 30, t -> {
            ConfigResource r = topicResource(t.topic(1));
            alter(r, AlterConfigOp.OpType.SET, "retention.ms", "111");
            until("set", 10, () -> config(r, "retention.ms").value().equals("111"));
            alter(r, AlterConfigOp.OpType.SET, "cleanup.policy", "compact");
            alter(r, AlterConfigOp.OpType.APPEND, "cleanup.policy", "delete");
            until("append", 10, () -> Set.of(config(r, "cleanup.policy").value().split(",")).equals(Set.of("compact", "delete")));
            alter(r, AlterConfigOp.OpType.SUBTRACT, "cleanup.policy", "compact");
            until("subtract", 10, () -> config(r, "cleanup.policy").value().equals("delete"));
            alter(r, AlterConfigOp.OpType.DELETE, "retention.ms", null);
            until("delete", 10, () -> config(r, "retention.ms").source() != ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG);
        });
        reg("admin-alter-configs-errors", 30, t -> {
            ConfigResource r = topicResource(t.topic(1));
            refused(InvalidConfigurationException.class, () -> { alter(r, AlterConfigOp.OpType.SET, "retention.ms", "soon"); return 0;
                    }, "bad number");
            refused(InvalidConfigurationException.class, () -> { alter(r, AlterConfigOp.OpType.SET, "no.such.key", "1"); return 0; }, "unknown key");
            refused(InvalidConfigurationException.class, () -> { alter(r, AlterConfigOp.OpType.APPEND, "retention.ms", "1"); return 0;
                    }, "append to a number");
            refused(UnknownTopicOrPartitionException.class,
                    () -> { alter(topicResource(t.fresh("none")), AlterConfigOp.OpType.SET, "retention.ms", "1"); return 0; }, "unknown topic");
            get(admin.incrementalAlterConfigs(Map.of(r, List.of(new AlterConfigOp(new ConfigEntry("retention.ms", "222"), AlterConfigOp.OpType.SET))),
                    new AlterConfigsOptions().validateOnly(true)).all());
            check(!"222".equals(config(r, "retention.ms").value()), "validateOnly changed it");
        });
        reg("admin-broker-configs-dynamic", 30, t -> {
            ConfigResource r = new ConfigResource(ConfigResource.Type.BROKER, "" + anyBroker()),
                    d = new ConfigResource(ConfigResource.Type.BROKER, "");
            String k = "log.flush.interval.messages";
            alter(d, AlterConfigOp.OpType.SET, k, "88888888");
            until("default set", 10, () -> config(r, k).source() == ConfigEntry.ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG
                    && config(r, k).value().equals("88888888"));
            alter(r, AlterConfigOp.OpType.SET, k, "99999999");
            until("own set", 10, () -> config(r, k).source() == ConfigEntry.ConfigSource.DYNAMIC_BROKER_CONFIG);
            same(List.of("99999999", "88888888"), config(r, k).synonyms().stream().map(ConfigEntry.ConfigSynonym::value).limit(2).toList(),
                    "synonyms in order");
            alter(r, AlterConfigOp.OpType.DELETE, k, null);
            alter(d, AlterConfigOp.OpType.DELETE, k, null);
            until("deleted", 10, () -> config(r, k).source() == ConfigEntry.ConfigSource.DEFAULT_CONFIG);
            refused(InvalidRequestException.class, () -> { alter(r, AlterConfigOp.OpType.SET, "listeners.none", "x");
                    alter(r, AlterConfigOp.OpType.SET, "broker.id", "7"); return 0; }, "read-only key");
        });
        reg("admin-topic-config-follows-broker", 30, t -> {
            String a = t.topic(1);
            ConfigResource d = new ConfigResource(ConfigResource.Type.BROKER, "");
            alter(d, AlterConfigOp.OpType.SET, "log.message.timestamp.before.max.ms", "9223372036854775806");
            until("topic sees it", 10, () -> config(topicResource(a),
                    "message.timestamp.before.max.ms").source() == ConfigEntry.ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG);
            alter(d, AlterConfigOp.OpType.DELETE, "log.message.timestamp.before.max.ms", null);
            until("topic forgets it", 10, () -> config(topicResource(a),
                    "message.timestamp.before.max.ms").source() == ConfigEntry.ConfigSource.DEFAULT_CONFIG);
        });
        reg("admin-create-partitions", 30, t -> {
            String a = t.topic(2);
            get(admin.createPartitions(Map.of(a, NewPartitions.increaseTo(4)), new CreatePartitionsOptions().validateOnly(true)).all());
            same(2, describe(a).partitions().size(), "after validateOnly");
            List<Integer> where = describe(a).partitions().get(0).replicas().stream().map(Node::id).toList();
            get(admin.createPartitions(Map.of(a, NewPartitions.increaseTo(4, List.of(where, where)))).all());
            until("4 partitions", 10, () -> describe(a).partitions().size() == 4);
            refused(InvalidPartitionsException.class, () -> get(admin.createPartitions(Map.of(a, NewPartitions.increaseTo(3))).all()), "fewer");
            refused(InvalidPartitionsException.class, () -> get(admin.createPartitions(Map.of(a, NewPartitions.increaseTo(4))).all()), "same");
            refused(UnknownTopicOrPartitionException.class,
                    () -> get(admin.createPartitions(Map.of(t.fresh("none"), NewPartitions.increaseTo(3))).all()), "unknown");
            t.fill(a, 3, 5);
            same(5, t.readAll(a, false).size(), "records in the new partition");
        });
        reg("admin-delete-records", 30, t -> {
            String a = t.topic(1);
            t.fill(a, 0, 10);
            same(4L, get(admin.deleteRecords(Map.of(tp(a, 0), RecordsToDelete.beforeOffset(4))).lowWatermarks().get(tp(a, 0))).lowWatermark(),
                    "low watermark");
            same(vs(4, 10), t.readAll(a, false), "what is left");
            refused(OffsetOutOfRangeException.class, () -> get(admin.deleteRecords(Map.of(tp(a, 0), RecordsToDelete.beforeOffset(99))).all()),
                    "past the end");
            same(10L, get(admin.deleteRecords(Map.of(tp(a, 0), RecordsToDelete.beforeOffset(-1))).lowWatermarks().get(tp(a, 0))).lowWatermark(),
                    "all");
            same(10L, get(admin.listOffsets(Map.of(tp(a, 0), OffsetSpec.earliest())).partitionResult(tp(a, 0))).offset(), "start offset");
        });
        reg("admin-describe-log-dirs", 20, t -> {
            String a = t.topic(1);
            t.fill(a, 0, 10);
            int id = describe(a).partitions().get(0).leader().id();
            Map<String, LogDirDescription> m = get(admin.describeLogDirs(List.of(id)).allDescriptions()).get(id);
            Optional<ReplicaInfo> info = m.values().stream().filter(d -> d.replicaInfos().containsKey(tp(a, 0))).map(d -> d.replicaInfos().get(tp(a,
                    0))).findFirst();
            check(info.isPresent() && info.get().size() > 0 && info.get().offsetLag() == 0 && !info.get().isFuture(), "replica info %s", info);
            check(m.values().stream().allMatch(d -> d.error() == null && d.totalBytes().orElse(0) > 0 && d.usableBytes().orElse(-1) >= 0),
                    "volume bytes %s", m.keySet());
        });
        reg("admin-replica-log-dirs", 20, t -> {
            String a = t.topic(1);
            int id = describe(a).partitions().get(0).leader().id();
            TopicPartitionReplica r = new TopicPartitionReplica(a, 0, id);
            String dir = get(admin.describeReplicaLogDirs(List.of(r)).all()).get(r).getCurrentReplicaLogDir();
            check(dir != null, "no log dir for the replica");
            get(admin.alterReplicaLogDirs(Map.of(r, dir)).all());
            refused(LogDirNotFoundException.class, () -> get(admin.alterReplicaLogDirs(Map.of(r, "/no/such/dir")).all()), "unknown dir");
        });
        reg("admin-list-offsets", 30, t -> {
            String a = t.topic(1);
            KafkaProducer<String, String> p = t.producer();
            long[] ts = {5000, 9000, 7000, 9000, 1000};
            for (long x : ts) get(p.send(new ProducerRecord<>(a, 0, 1_600_000_000_000L + x, "k", "v")));
            BiFunction<OffsetSpec, Integer, Long> off = (s,
                    i) -> { try { return get(admin.listOffsets(Map.of(tp(a, 0), s)).partitionResult(tp(a, 0))).offset();
                    } catch (Exception e) { throw new RuntimeException(e); } };
            same(5L, off.apply(OffsetSpec.latest(), 0), "latest");
            same(0L, off.apply(OffsetSpec.earliest(), 0), "earliest");
            same(0L, off.apply(OffsetSpec.earliestLocal(), 0), "earliest local");
            same(-1L, off.apply(OffsetSpec.latestTiered(), 0), "latest tiered");
            same(1L, off.apply(OffsetSpec.maxTimestamp(), 0), "max timestamp");
            same(1L, off.apply(OffsetSpec.forTimestamp(1_600_000_006_000L), 0), "for a time");
            same(-1L, off.apply(OffsetSpec.forTimestamp(1_600_000_009_001L), 0), "past all times");
            ListOffsetsResult.ListOffsetsResultInfo i = get(admin.listOffsets(Map.of(tp(a, 0),
                    OffsetSpec.forTimestamp(1_600_000_005_500L))).partitionResult(tp(a, 0)));
            same(1_600_000_009_000L, i.timestamp(), "time of the record found");
            check(i.leaderEpoch().isPresent(), "no leader epoch");
        });
        reg("admin-list-offsets-pending-upload", 20, t -> {
            String a = t.topic(1);
            t.fill(a, 0, 3);
            long o = get(admin.listOffsets(Map.of(tp(a, 0), OffsetSpec.earliestPendingUpload())).partitionResult(tp(a, 0))).offset();
            same(-1L, o, "earliest pending upload without tiering");
        });
        for (String proto : List.of("classic", "consumer")) {
            reg("admin-describe-group-" + proto, 45, t -> {
                String a = t.topic(4), g = t.fresh("g");
                KafkaConsumer<String, String> c1 = t.consumer("group.id", g, "group.protocol", proto, "client.id", "one"),
                        c2 = t.consumer("group.id", g, "group.protocol", proto, "client.id", "two");
                c1.subscribe(List.of(a)); c2.subscribe(List.of(a));
                spin("both have two", 30, () -> c1.assignment().size() == 2 && c2.assignment().size() == 2, c1, c2);
                c1.commitSync(Map.of(c1.assignment().iterator().next(), new OffsetAndMetadata(0)));
                AtomicReference<ConsumerGroupDescription> ref = new AtomicReference<>();
                spin("stable", 20, () -> { ref.set(get(admin.describeConsumerGroups(List.of(g),
                        new DescribeConsumerGroupsOptions().includeAuthorizedOperations(true)).all()).get(g));
                        return ref.get().groupState() == GroupState.STABLE; }, c1, c2);
                ConsumerGroupDescription d = ref.get();
                same(2, d.members().size(), "members");
                same(proto.equals("consumer") ? GroupType.CONSUMER : GroupType.CLASSIC, d.type(), "type");
                same(Set.of("one", "two"), d.members().stream().map(MemberDescription::clientId).collect(Collectors.toSet()), "client ids");
                same(4, d.members().stream().mapToInt(m -> m.assignment().topicPartitions().size()).sum(), "assigned partitions");
                check(d.coordinator() != null && d.coordinator().id() >= 0, "coordinator");
                check(!d.members().iterator().next().host().isEmpty(), "no host");
                same(proto.equals("consumer") ? "uniform" : "range", d.partitionAssignor(), "assignor");
                check(d.authorizedOperations() != null && d.authorizedOperations().contains(AclOperation.READ), "authorized operations");
                if (proto.equals("consumer")) check(d.groupEpoch().orElse(-1) > 0 && d.targetAssignmentEpoch().orElse(-1) > 0
                        && d.members().stream().allMatch(m -> m.memberEpoch().orElse(-1) > 0 && m.upgraded().orElse(false)), "epochs %s", d);
                GroupListing l = get(admin.listGroups(ListGroupsOptions.forConsumerGroups()).all()).stream().filter(x -> x.groupId().equals(g))
                        .findFirst().orElse(null);
                check(l != null && l.groupState().get() == GroupState.STABLE && l.protocol().equals("consumer"), "listing %s", l);
                refused(GroupNotEmptyException.class, () -> get(admin.deleteConsumerGroups(List.of(g)).all()), "delete with members");
                refused(Exception.class, () -> get(admin.alterConsumerGroupOffsets(g, Map.of(tp(a, 0), new OffsetAndMetadata(1))).all()),
                        "alter offsets with members");
            });
        }
        reg("admin-list-groups-filters", 30, t -> {
            String a = t.topic(1), live = t.fresh("g"), idle = t.fresh("g");
            KafkaConsumer<String, String> c = t.consumer("group.id", live);
            c.subscribe(List.of(a));
            spin("assignment", 20, () -> c.assignment().size() == 1, c);
            get(admin.alterConsumerGroupOffsets(idle, Map.of(tp(a, 0), new OffsetAndMetadata(0))).all());
            Function<ListGroupsOptions, Set<String>> ids = o -> {
                    try { return get(admin.listGroups(o).all()).stream().map(GroupListing::groupId).collect(Collectors.toSet());
                    } catch (Exception e) { throw new RuntimeException(e); } };
            spin("stable", 10, () -> ids.apply(new ListGroupsOptions().inGroupStates(Set.of(GroupState.STABLE))).contains(live), c);
            check(!ids.apply(new ListGroupsOptions().inGroupStates(Set.of(GroupState.STABLE))).contains(idle), "empty group listed as stable");
            check(ids.apply(new ListGroupsOptions().inGroupStates(Set.of(GroupState.EMPTY))).contains(idle), "empty group not listed");
            check(ids.apply(new ListGroupsOptions().withTypes(Set.of(GroupType.CLASSIC))).contains(live), "not listed as classic");
            check(!ids.apply(new ListGroupsOptions().withTypes(Set.of(GroupType.CONSUMER))).contains(live), "listed as consumer type");
            check(!ids.apply(new ListGroupsOptions().withProtocolTypes(Set.of("connect"))).contains(live), "listed as connect");
        });
        reg("admin-group-offsets", 30, t -> {
            String a = t.topic(2), g = t.fresh("g"), h = t.fresh("g");
            get(admin.alterConsumerGroupOffsets(g,
                    Map.of(tp(a, 0), new OffsetAndMetadata(7, Optional.of(0), "note"), tp(a, 1), new OffsetAndMetadata(8))).all());
            get(admin.alterConsumerGroupOffsets(h, Map.of(tp(a, 1), new OffsetAndMetadata(9))).all());
            Map<String, Map<TopicPartition, OffsetAndMetadata>> m = get(admin.listConsumerGroupOffsets(Map.of(g, new ListConsumerGroupOffsetsSpec(),
                    h, new ListConsumerGroupOffsetsSpec().topicPartitions(List.of(tp(a, 0), tp(a, 1))))).all());
            same(Map.of(tp(a, 0), new OffsetAndMetadata(7, Optional.of(0), "note"), tp(a, 1), new OffsetAndMetadata(8)), m.get(g), "all offsets");
            check(m.get(h).get(tp(a, 0)) == null && m.get(h).get(tp(a, 1)).offset() == 9, "asked offsets %s", m.get(h));
            same(9L, get(admin.listConsumerGroupOffsets(Map.of(h, new ListConsumerGroupOffsetsSpec()),
                    new ListConsumerGroupOffsetsOptions().requireStable(true)).all()).get(h).get(tp(a, 1)).offset(), "stable");
            refused(UnknownTopicOrPartitionException.class,
                    () -> get(admin.alterConsumerGroupOffsets(g, Map.of(tp(t.fresh("none"), 0), new OffsetAndMetadata(1))).all()), "unknown topic");
            String big = "x".repeat(5000);
            refused(OffsetMetadataTooLarge.class,
                    () -> get(admin.alterConsumerGroupOffsets(g, Map.of(tp(a, 0), new OffsetAndMetadata(1, big))).all()), "metadata too large");
        });
        reg("admin-delete-group-offsets", 40, t -> {
            String a = t.topic(2), b = t.topic(1), g = t.fresh("g");
            get(admin.alterConsumerGroupOffsets(g,
                    Map.of(tp(a, 0), new OffsetAndMetadata(7), tp(a, 1), new OffsetAndMetadata(8), tp(b, 0), new OffsetAndMetadata(1))).all());
            get(admin.deleteConsumerGroupOffsets(g, Set.of(tp(a, 0))).all());
            same(-1L, committed(g, tp(a, 0)), "deleted offset");
            same(8L, committed(g, tp(a, 1)), "kept offset");
            KafkaConsumer<String, String> c = t.consumer("group.id", g);
            c.subscribe(List.of(a));
            spin("assignment", 20, () -> c.assignment().size() == 2, c);
            refused(GroupSubscribedToTopicException.class, () -> get(admin.deleteConsumerGroupOffsets(g, Set.of(tp(a, 1))).partitionResult(tp(a, 1))),
                    "while subscribed");
            get(admin.deleteConsumerGroupOffsets(g, Set.of(tp(b, 0))).all());
            refused(GroupIdNotFoundException.class, () -> get(admin.deleteConsumerGroupOffsets(t.fresh("none"), Set.of(tp(a, 0))).all()),
                    "unknown group");
        });
        reg("admin-delete-groups", 30, t -> {
            String a = t.topic(1), g = t.fresh("g");
            get(admin.alterConsumerGroupOffsets(g, Map.of(tp(a, 0), new OffsetAndMetadata(7))).all());
            get(admin.deleteConsumerGroups(List.of(g)).all());
            same(-1L, committed(g, tp(a, 0)), "offset of a deleted group");
            check(get(admin.listGroups().all()).stream().noneMatch(l -> l.groupId().equals(g)), "deleted group listed");
            refused(GroupIdNotFoundException.class, () -> get(admin.deleteConsumerGroups(List.of(g)).all()), "again");
            refused(GroupIdNotFoundException.class, () -> get(admin.describeConsumerGroups(List.of(g)).all()), "describe");
        });
        reg("admin-describe-classic-groups", 30, t -> {
            String a = t.topic(1), g = t.fresh("g");
            KafkaConsumer<String, String> c = t.consumer("group.id", g);
            c.subscribe(List.of(a));
            spin("assignment", 20, () -> c.assignment().size() == 1, c);
            ClassicGroupDescription d = get(admin.describeClassicGroups(List.of(g)).all()).get(g);
            same("consumer", d.protocol(), "protocol type");
            same("range", d.protocolData(), "protocol");
            same(1, d.members().size(), "members");
            same(ClassicGroupState.STABLE, d.state(), "state");
        });
        reg("admin-remove-members", 60, t -> {
            String a = t.topic(2), g = t.fresh("g");
            KafkaConsumer<String, String> c1 = t.consumer("group.id", g, "group.instance.id", "i1", "session.timeout.ms", 40000),
                    c2 = t.consumer("group.id", g, "group.instance.id", "i2", "session.timeout.ms", 40000);
            c1.subscribe(List.of(a)); c2.subscribe(List.of(a));
            spin("one each", 30, () -> c1.assignment().size() == 1 && c2.assignment().size() == 1, c1, c2);
            get(admin.removeMembersFromConsumerGroup(g, new RemoveMembersFromConsumerGroupOptions(List.of(new MemberToRemove("i1")))).all());
            spin("the other takes over", 20, () -> c2.assignment().size() == 2, c2);
            refused(Exception.class, () -> get(admin.removeMembersFromConsumerGroup(g,
                    new RemoveMembersFromConsumerGroupOptions(List.of(new MemberToRemove("nobody")))).all()), "unknown member");
            get(admin.removeMembersFromConsumerGroup(g, new RemoveMembersFromConsumerGroupOptions()).all());
            until("group empty", 10, () -> get(admin.describeConsumerGroups(List.of(g)).all()).get(g).members().isEmpty());
        });
        reg("admin-elect-leaders", 20, t -> {
            String a = t.topic(2);
            refused(ElectionNotNeededException.class,
                    () -> { Optional<Throwable> e = get(admin.electLeaders(ElectionType.PREFERRED, Set.of(tp(a, 0))).partitions()).get(tp(a, 0));
                    if (e.isPresent()) throw (Exception) e.get(); return 0; }, "preferred leader already");
            refused(UnknownTopicOrPartitionException.class,
                    () -> { Optional<Throwable> e = get(admin.electLeaders(ElectionType.PREFERRED, Set.of(tp(a, 7))).partitions()).get(tp(a, 7));
                    if (e.isPresent()) throw (Exception) e.get(); return 0; }, "unknown partition");
            get(admin.electLeaders(ElectionType.PREFERRED, null).all());
        });
        reg("admin-reassignments", 30, t -> {
            String a = t.topic(1);
            int id = describe(a).partitions().get(0).replicas().get(0).id();
            List<Integer> now = describe(a).partitions().get(0).replicas().stream().map(Node::id).toList();
            get(admin.alterPartitionReassignments(Map.of(tp(a, 0), Optional.of(new NewPartitionReassignment(now)))).all());
            until("no reassignment left", 10, () -> get(admin.listPartitionReassignments(Set.of(tp(a, 0))).reassignments()).isEmpty());
            refused(NoReassignmentInProgressException.class, () -> get(admin.alterPartitionReassignments(Map.of(tp(a, 0), Optional.empty())).all()),
                    "cancel");
            refused(InvalidReplicaAssignmentException.class,
                    () -> get(admin.alterPartitionReassignments(Map.of(tp(a, 0), Optional.of(new NewPartitionReassignment(List.of(99999))))).all()),
                    "unknown broker");
            refused(UnknownTopicOrPartitionException.class,
                    () -> get(admin.alterPartitionReassignments(Map.of(tp(a, 9), Optional.of(new NewPartitionReassignment(now)))).all()),
                    "unknown partition");
        });
        reg("admin-client-quotas", 30, t -> {
            String u = t.fresh("u"), c = t.fresh("c");
            ClientQuotaEntity e = new ClientQuotaEntity(strings(ClientQuotaEntity.USER, u, ClientQuotaEntity.CLIENT_ID, c)),
                    ue = new ClientQuotaEntity(strings(ClientQuotaEntity.USER, u));
            get(admin.alterClientQuotas(List.of(new ClientQuotaAlteration(e,
                    List.of(new ClientQuotaAlteration.Op("producer_byte_rate", 1e6), new ClientQuotaAlteration.Op("request_percentage", 50.5))),
                new ClientQuotaAlteration(ue, List.of(new ClientQuotaAlteration.Op("consumer_byte_rate", 2e6))))).all());
            ClientQuotaFilterComponent user = ClientQuotaFilterComponent.ofEntity(ClientQuotaEntity.USER, u);
            until("quotas", 10, () -> get(admin.describeClientQuotas(ClientQuotaFilter.contains(List.of(user))).entities()).equals(Map.of(e,
                    Map.of("producer_byte_rate", 1e6, "request_percentage", 50.5), ue, Map.of("consumer_byte_rate", 2e6))));
            same(Set.of(ue), get(admin.describeClientQuotas(ClientQuotaFilter.containsOnly(List.of(user))).entities()).keySet(), "strict match");
            get(admin.alterClientQuotas(List.of(new ClientQuotaAlteration(e,
                    List.of(new ClientQuotaAlteration.Op("producer_byte_rate", null),
                    new ClientQuotaAlteration.Op("request_percentage", null))))).all());
            until("removed", 10, () -> get(admin.describeClientQuotas(ClientQuotaFilter.contains(List.of(user))).entities()).keySet()
                    .equals(Set.of(ue)));
            refused(InvalidRequestException.class,
                    () -> get(admin.alterClientQuotas(List.of(new ClientQuotaAlteration(ue,
                    List.of(new ClientQuotaAlteration.Op("no_such_rate", 1.0))))).all()), "unknown quota");
            ClientQuotaEntity def = new ClientQuotaEntity(strings(ClientQuotaEntity.CLIENT_ID, null));
            get(admin.alterClientQuotas(List.of(new ClientQuotaAlteration(def,
                    List.of(new ClientQuotaAlteration.Op("controller_mutation_rate", 1e9)))),
                    new AlterClientQuotasOptions().validateOnly(true)).all());
        });
        reg("admin-quota-throttles-producer", 45, t -> {
            String a = t.topic(1), c = t.fresh("c");
            get(admin.alterClientQuotas(List.of(new ClientQuotaAlteration(new ClientQuotaEntity(strings(ClientQuotaEntity.CLIENT_ID, c)),
                    List.of(new ClientQuotaAlteration.Op("producer_byte_rate", 20000.0))))).all());
            Thread.sleep(1000);
            KafkaProducer<String, String> p = t.producer("client.id", c, "batch.size", 1000);
            long began = System.currentTimeMillis();
            String v = "x".repeat(10000);
            for (int i = 0; i < 40; i++) get(p.send(new ProducerRecord<>(a, 0, "k", v)));
            double throttle = p.metrics().entrySet().stream().filter(m -> m.getKey().name().equals("produce-throttle-time-max"))
                    .mapToDouble(m -> (Double) m.getValue().metricValue()).max().orElse(0);
            check(throttle > 0, "400 kB at 20 kB/s were not throttled (%d ms)", System.currentTimeMillis() - began);
        });
        reg("admin-scram-credentials", 30, t -> {
            String u = t.fresh("u");
            for (UserScramCredentialUpsertion x
                    : List.of(new UserScramCredentialUpsertion(u, new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096), "secret"),
                    new UserScramCredentialUpsertion(u, new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 8192),
                            "secret"))) get(admin.alterUserScramCredentials(List.of(x)).all());
            until("credentials", 10, () -> get(admin.describeUserScramCredentials().users()).contains(u));
            same(Map.of(ScramMechanism.SCRAM_SHA_256, 4096, ScramMechanism.SCRAM_SHA_512, 8192),
                    get(admin.describeUserScramCredentials(List.of(u)).description(u)).credentialInfos().stream()
                            .collect(Collectors.toMap(ScramCredentialInfo::mechanism, ScramCredentialInfo::iterations)), "infos");
            refused(UnacceptableCredentialException.class,
                    () -> get(admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion(u,
                    new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 10), "x"))).all()), "10 iterations");
            for (ScramMechanism m : List.of(ScramMechanism.SCRAM_SHA_256,
                    ScramMechanism.SCRAM_SHA_512)) get(admin.alterUserScramCredentials(List.of(new UserScramCredentialDeletion(u, m))).all());
            until("gone", 10, () -> { try { get(admin.describeUserScramCredentials(List.of(u)).description(u)); return false;
                    } catch (ResourceNotFoundException e) { return true; } });
            refused(ResourceNotFoundException.class,
                    () -> get(admin.alterUserScramCredentials(List.of(new UserScramCredentialDeletion(u, ScramMechanism.SCRAM_SHA_256))).all()),
                    "delete again");
        });
        reg("admin-describe-features", 20, t -> {
            FeatureMetadata f = get(admin.describeFeatures().featureMetadata());
            check(f.finalizedFeatures().containsKey("metadata.version") && f.supportedFeatures().containsKey("metadata.version"),
                    "metadata.version missing: %s", f.finalizedFeatures().keySet());
            check(f.finalizedFeaturesEpoch().orElse(-1L) >= 0, "epoch");
            f.finalizedFeatures().forEach((k, v) -> check(!f.supportedFeatures().containsKey(k) || v.maxVersionLevel() <= f.supportedFeatures().get(k).maxVersion(),
                    "%s finalized above what is supported", k));
        });
        reg("admin-update-features", 20, t -> {
            FeatureMetadata f = get(admin.describeFeatures().featureMetadata());
            short now = f.finalizedFeatures().get("metadata.version").maxVersionLevel();
            refused(Exception.class, () -> get(admin.updateFeatures(Map.of("no.such.feature",
                    new FeatureUpdate((short) 1, FeatureUpdate.UpgradeType.UPGRADE)), new UpdateFeaturesOptions().validateOnly(true)).all()),
                    "unknown feature");
            refused(Exception.class, () -> get(admin.updateFeatures(Map.of("metadata.version",
                    new FeatureUpdate((short) 999, FeatureUpdate.UpgradeType.UPGRADE)), new UpdateFeaturesOptions().validateOnly(true)).all()),
                    "version 999");
            same(now, get(admin.describeFeatures().featureMetadata()).finalizedFeatures().get("metadata.version").maxVersionLevel(),
                    "metadata.version");
        });
        reg("admin-metadata-quorum", 20, t -> {
            QuorumInfo q = get(admin.describeMetadataQuorum().quorumInfo());
            check(q.voters().stream().anyMatch(v -> v.replicaId() == q.leaderId()), "leader is no voter: %s", q);
            check(q.leaderEpoch() > 0 && q.highWatermark() > 0, "epoch or high watermark: %s", q);
            check(q.voters().stream().allMatch(v -> v.logEndOffset() >= 0), "log end offsets");
        });
        reg("admin-describe-producers", 30, t -> {
            String a = t.topic(1);
            KafkaProducer<String, String> p = t.producer("transactional.id", t.fresh("x"));
            p.initTransactions(); p.beginTransaction();
            get(p.send(new ProducerRecord<>(a, 0, "k", "v0")));
            List<ProducerState> s = get(admin.describeProducers(List.of(tp(a, 0))).partitionResult(tp(a, 0))).activeProducers();
            same(1, s.size(), "producers");
            same(0L, s.get(0).currentTransactionStartOffset().orElse(-1), "start of the open transaction");
            same(0, s.get(0).lastSequence(), "last sequence");
            p.commitTransaction();
            until("no open transaction", 10,
                    () -> get(admin.describeProducers(List.of(tp(a, 0))).partitionResult(tp(a,
                    0))).activeProducers().stream().allMatch(x -> x.currentTransactionStartOffset().isEmpty()));
        });
        reg("admin-transactions", 40, t -> {
            String a = t.topic(1), x = t.fresh("x");
            KafkaProducer<String, String> p = t.producer("transactional.id", x, "transaction.timeout.ms", 33000);
            p.initTransactions();
            until("empty", 10, () -> get(admin.describeTransactions(List.of(x)).description(x)).state() == TransactionState.EMPTY);
            p.beginTransaction();
            get(p.send(new ProducerRecord<>(a, 0, "k", "v0")));
            TransactionDescription d = get(admin.describeTransactions(List.of(x)).description(x));
            same(TransactionState.ONGOING, d.state(), "state");
            same(Set.of(tp(a, 0)), d.topicPartitions(), "partitions");
            same(33000L, d.transactionTimeoutMs(), "timeout");
            check(d.transactionStartTimeMs().isPresent() && d.producerId() >= 0 && d.coordinatorId() >= 0, "description %s", d);
            Function<ListTransactionsOptions, Set<String>> ids = o -> {
                    try { return get(admin.listTransactions(o).all()).stream().map(TransactionListing::transactionalId).collect(Collectors.toSet());
                    } catch (Exception e) { throw new RuntimeException(e); } };
            check(ids.apply(new ListTransactionsOptions().filterStates(Set.of(TransactionState.ONGOING))).contains(x), "not listed as ongoing");
            check(!ids.apply(new ListTransactionsOptions().filterStates(Set.of(TransactionState.COMPLETE_ABORT))).contains(x), "listed as aborted");
            check(ids.apply(new ListTransactionsOptions().filterProducerIds(Set.of(d.producerId()))).contains(x), "not listed by producer id");
            check(!ids.apply(new ListTransactionsOptions().filterOnDuration(600000)).contains(x), "listed as ten minutes old");
            same(Set.of(x), ids.apply(new ListTransactionsOptions().filterOnTransactionalIdPattern(x.substring(0,
                    12) + ".*" + x.substring(x.length() - 8))), "by pattern");
            p.abortTransaction();
            until("complete abort", 10, () -> get(admin.describeTransactions(List.of(x)).description(x)).state() == TransactionState.COMPLETE_ABORT);
            refused(TransactionalIdNotFoundException.class, () -> get(admin.describeTransactions(List.of(t.fresh("none"))).all()), "unknown id");
        });
        reg("admin-abort-transaction", 40, t -> {
            String a = t.topic(1);
            KafkaProducer<String, String> p = t.producer("transactional.id", t.fresh("x"));
            p.initTransactions(); p.beginTransaction();
            get(p.send(new ProducerRecord<>(a, 0, "k", "v0")));
            t.fill(a, 0, 1, 1);
            same(List.of(), t.readAll(a, true), "committed view behind an open transaction");
            ProducerState s = get(admin.describeProducers(List.of(tp(a, 0))).partitionResult(tp(a,
                    0))).activeProducers().stream().filter(y -> y.currentTransactionStartOffset().isPresent()).findFirst().get();
            get(admin.abortTransaction(new AbortTransactionSpec(tp(a, 0), s.producerId(), (short) s.producerEpoch(),
                    s.coordinatorEpoch().orElse(0))).all());
            until("records seen past the abort", 10, () -> t.readAll(a, true).equals(List.of("v1")));
        });
        reg("admin-fence-producers", 40, t -> {
            String a = t.topic(1), x = t.fresh("x");
            KafkaProducer<String, String> p = t.producer("transactional.id", x);
            p.initTransactions(); p.beginTransaction();
            get(p.send(new ProducerRecord<>(a, 0, "k", "v0")));
            FenceProducersResult r = admin.fenceProducers(List.of(x));
            get(r.all());
            check(get(r.producerId(x)) >= 0 && get(r.epochId(x)) > 0, "id and epoch");
            refused(KafkaException.class, () -> { p.send(new ProducerRecord<>(a, 0, "k", "v1")); p.commitTransaction(); return 0;
                    }, "commit after the fence");
            until("aborted", 15, () -> Set.of(TransactionState.COMPLETE_ABORT,
                    TransactionState.EMPTY).contains(get(admin.describeTransactions(List.of(x)).description(x)).state()));
            same(List.of(), t.readAll(a, true), "committed records");
        });
        reg("admin-force-terminate-transaction", 40, t -> {
            String a = t.topic(1), x = t.fresh("x");
            KafkaProducer<String, String> p = t.producer("transactional.id", x);
            p.initTransactions(); p.beginTransaction();
            get(p.send(new ProducerRecord<>(a, 0, "k", "v0")));
            get(admin.forceTerminateTransaction(x).result());
            until("aborted", 15, () -> Set.of(TransactionState.COMPLETE_ABORT,
                    TransactionState.EMPTY).contains(get(admin.describeTransactions(List.of(x)).description(x)).state()));
            same(List.of(), t.readAll(a, true), "committed records");
        });
        reg("admin-list-config-resources", 20, t -> {
            String a = t.topic(1);
            Collection<ConfigResource> rs = get(admin.listConfigResources().all());
            check(rs.contains(topicResource(a)), "topic resource missing");
            check(rs.contains(new ConfigResource(ConfigResource.Type.BROKER, "" + anyBroker())), "broker resource missing");
            check(get(admin.listConfigResources(Set.of(ConfigResource.Type.TOPIC),
                    new ListConfigResourcesOptions()).all()).stream().allMatch(r -> r.type() == ConfigResource.Type.TOPIC), "filter");
        });
        reg("admin-group-configs", 20, t -> {
            ConfigResource r = groupResource(t.fresh("g"));
            alter(r, AlterConfigOp.OpType.SET, "consumer.heartbeat.interval.ms", "7000");
            until("set", 10, () -> config(r, "consumer.heartbeat.interval.ms").value().equals("7000"));
            same(ConfigEntry.ConfigSource.DYNAMIC_GROUP_CONFIG, config(r, "consumer.heartbeat.interval.ms").source(), "source");
            refused(InvalidConfigurationException.class, () -> { alter(r, AlterConfigOp.OpType.SET, "consumer.heartbeat.interval.ms", "1"); return 0;
                    }, "below the minimum");
            alter(r, AlterConfigOp.OpType.DELETE, "consumer.heartbeat.interval.ms", null);
            until("gone", 10, () -> config(r, "consumer.heartbeat.interval.ms").source() != ConfigEntry.ConfigSource.DYNAMIC_GROUP_CONFIG);
        });
        reg("admin-acls", 30, t -> {
            AclBinding b = new AclBinding(new ResourcePattern(ResourceType.TOPIC, t.fresh("t"), PatternType.PREFIXED),
                    new AccessControlEntry("User:alice", "*", AclOperation.READ, AclPermissionType.ALLOW));
            get(admin.createAcls(List.of(b)).all());
            until("listed", 10, () -> get(admin.describeAcls(b.toFilter()).values()).equals(List.of(b)));
            check(get(admin.describeAcls(new AclBindingFilter(new ResourcePatternFilter(ResourceType.TOPIC, b.pattern().name() + "-more",
                    PatternType.MATCH), AccessControlEntryFilter.ANY)).values()).contains(b), "prefix match");
            same(1, get(admin.deleteAcls(List.of(b.toFilter())).all()).size(), "deleted");
            until("gone", 10, () -> get(admin.describeAcls(b.toFilter()).values()).isEmpty());
        });
        reg("admin-unregister-broker-unknown", 20,
                t -> refused(BrokerIdNotRegisteredException.class, () -> get(admin.unregisterBroker(99999).all()), "unknown broker"));
    }
}
