//! Known bugs that a test can enable, to show that the checks can fail. A process enables them with `select_named` or with the
//! variable `HIGHWATER_MUTANT`.
//!
//! Only debug builds of Highwater's own workspace contain them, and builds with `--cfg mutant`. A project that depends on this crate
//! gets none.
//!
//! Some bugs of Raft cannot be re-enacted here, for openraft decides what they got wrong, and shows us nothing of it: a vote that is forgotten
//! within its term (F01, CCF #8094), a commit by counting in an earlier term (F03, dqlite #220), a follower that deletes entries which match
//! (F08), a quorum counted in the wrong order (F09, openraft #1802), log ids compared part by part (F21). The model `quorum` asks what
//! comes of them: one leader in a term, and nothing committed that goes away. An applied index that is stored apart from what was applied (F17,
//! etcd #13766) has no place here: both are one value, in one snapshot.
//!
//! Others are bugs of what is not here. No read of the metadata is promised to be the latest (F14, etcd #7331): a decision on an old
//! image is ignored, and the nearest to a lease that is trusted too long is `DeposedAnswers`. Sticky assignors (G06)
//! and commits of prefetched records (G11) belong to clients.
//!
//! Of our own faults, those have none that lay in how settings are read, in the words of a message, or in the client of the command line. No
//! model or seed looks there, and their tests state the very outcome: a mutant would show nothing that they do not. Nor has the request that kept its
//! room until it was answered: the room goes with the bytes now, and there is no branch to take the wrong way.

/// Declares the mutants once, and lists them.
macro_rules! mutants {
    ($($(#[$doc:meta])+ $name:ident = $number:literal,)+) => {
        /// A known bug.
        #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
        #[repr(u32)]
        pub enum Mutant {
            $($(#[$doc])+ $name = $number,)+
        }

        impl Mutant {
            /// Every mutant.
            pub const ALL: &[Self] = &[$(Self::$name),+];
        }
    };
}

mutants! {
    /// The canary: a produce is acknowledged before it is appended anywhere.
    AckBeforeAppend = 1,
    /// L02 (NATS JetStream #7564): acknowledged once written, before the sync.
    L02AckBeforeFlush = 2,
    /// L08 (KAFKA-10432): recovery forgets epoch 0.
    L08RecoveryForgetsEpochZero = 3,
    /// Recovery keeps a torn tail: it believes the length field and skips the checksum.
    L17RecoveryBelievesLengths = 4,
    /// P02 (KAFKA-5494): only the last batch of a producer is remembered.
    P02RememberOneBatch = 5,
    /// P08 (librdkafka before 1.9.0): any sequence number not above the last counts as a duplicate.
    P08DuplicateByLastSequence = 6,
    /// L09 (fsyncgate): a failed sync is tried again over the same pages.
    L09RetryFailedSync = 7,
    /// L06 (KAFKA-16541): a file is replaced without syncing its directory.
    L06NoDirectorySync = 8,
    /// A coordinator answers before it has read its log (kop #1289): whoever asks begins at an old offset.
    AnswerWhileLoading = 9,
    /// An offset commit is acknowledged before its record is committed.
    CommitBeforeHighWatermark = 10,
    /// L01 (KAFKA-10533), in a partition: the high watermark follows what followers have written, not what they have
    /// synced.
    HighWatermarkByWritten = 11,
    /// I11 (KAFKA-12686): the high watermark ignores replicas that an unanswered request may have let into the in-sync
    /// set.
    HighWatermarkByCommittedIsr = 12,
    /// I01 (KIP-106): a leader is elected from outside the in-sync set.
    ElectOutOfSync = 13,
    /// The controller grants an in-sync set that was asked for before another change: without the partition epoch of
    /// KIP-497, a late request undoes what was decided meanwhile.
    AnyPartitionEpoch = 14,
    /// R01 (KIP-101, KAFKA-1211): whoever begins to follow cuts its log at its own high watermark, which trails what is
    /// committed.
    TruncateToHighWatermark = 15,
    /// R05 (hachikuji's Kip320FirstTry): a leader believes what a follower says of a log that parts from its own.
    BelieveDivergedFollower = 16,
    /// F07 (openraft ee460f37), of votes: a voter answers before its vote is stored, and may vote twice in a term.
    F07VoteBeforeStore = 17,
    /// F07 (openraft ee460f37), of entries: a voter acknowledges entries of the metadata log before they are stored.
    F07EntryBeforeStore = 18,
    /// A voter whose disk was replaced votes at once, though it may have helped to commit what the candidate lacks.
    VoteWithoutJournal = 109,
    /// F20 (KAFKA-15489): a leader that cannot hear a quorum leads on. Its frames get through, and so nobody else is elected.
    F20DeafLeadsOn = 400,
    /// F24 (openraft #1960): the answer to a store that overtakes another counts at once, though a crash may still lose both.
    F24AnswerOvertakes = 401,
    /// F27 (KAFKA-14618), F18 (RedisRaft #43): a snapshot is named by the entry before its last, which is applied twice after a restart.
    F27SnapshotEndsEarlier = 402,
    /// A new leader of the quorum decides as controller before it has applied what its predecessors committed.
    ActiveBeforeCaughtUp = 20,
    /// A leader whose disk fails hands over to any replica that is alive, in sync or not (KIP-106 once more).
    HandOverOutOfSync = 21,
    /// L10 (NATS #7549): recovery takes any bad batch above the recovery point for a torn tail, and a log that ends early for a short one,
    /// though the log had noted that more was committed and synced.
    RecoveryForgetsCommitted = 22,
    /// I02 (KIP-966): a broker that was killed and came back leads on, whatever its disk lost, although others are in sync.
    RestartedLeadsOn = 23,
    /// A broker whose disk was replaced is elected as the last of the in-sync set, with an empty log.
    EmptyDiskLeads = 24,
    /// What a read of an earlier reign brings is taken for the reign's own: a coordinator answers before it has read its
    /// log.
    LoadOfAnEarlierReign = 25,
    /// KAFKA-14616: what a starting broker is told of the past is hosted, too: a topic that is gone takes the folder of its
    /// successor.
    HostHistory = 26,
    /// A topic's deletion removes whatever lies in the folder of its name, be it its successor's.
    RemoveByName = 27,
    /// A checkpoint that waits when its log is removed is written all the same: into a successor's folder.
    LateCheckpoint = 28,
    /// A log's folder is taken over by the next topic of that name, records and all.
    ClaimAnyFolder = 190,
    /// A sync counts for all that was written by the time it ends, though it covers what was there when it began.
    FlushCoversLaterWrites = 191,
    /// KAFKA-2000: a topic is deleted, and where groups were in it is kept: its successor is read from the middle.
    OffsetsOutliveTopics = 29,
    /// An append that found no room is forgotten, and the log goes on with the next: its place in the file is a hole, and
    /// counts as stored.
    GoOnAfterLack = 30,
    /// A damaged log is set aside and begun anew although its broker counts as in sync: it may be elected with nothing.
    RefillInSync = 31,
    /// A follower whose fetch was lost does not fetch from that leader again.
    LostFetchRests = 32,
    /// A request for an in-sync set whose answer was lost is not made again.
    LostInSyncForgotten = 33,
    /// An offset commit of any generation is taken: of a member that was fenced, too.
    CommitOfAnyGeneration = 34,
    /// A broker that is let in by a heartbeat from before its fence has no session: if it dies then, nobody notices.
    LetInWithoutSession = 35,
    /// A leader whose session must be over goes on answering, for as long as nobody tells it that another leads.
    DeposedAnswers = 36,
    /// A producer that is older than a topic goes on with whatever comes first, as in Kafka: what was refused a moment
    /// before comes too late.
    StrangersGoOn = 37,
    /// A broker that fell silent is fenced by one proposal: if that is refused, or lost, it leads on though it is dead.
    FenceOnce = 50,
    /// What a leader was refused stays what it wants: no other request for an in-sync set is made.
    RefusedInSyncStays = 51,
    /// What was asked of a controller that fell silent is waited for, although another is active.
    WaitForFormerController = 52,
    /// A leader takes the in-sync set that it asks for as granted as soon as the request has left (before KIP-497).
    OwnWishGranted = 53,
    /// A command is applied to any image, though what it was decided on was refused.
    AnyBase = 54,
    /// Members are told what is theirs before it is committed: after a crash others are told the same of the same
    /// generation.
    SyncBeforeCommit = 55,
    /// A coordinator reads one piece of its log, and takes itself for loaded.
    LoadOneChunk = 56,
    /// KAFKA-15583: the high watermark moves though the in-sync set is smaller than `min.insync.replicas`.
    HighWatermarkBelowMinIsr = 57,
    /// KAFKA-14617 (KIP-903): the controller lets a broker into an in-sync set for what an earlier run of it held.
    AnyBrokerEpoch = 58,
    /// KAFKA-7128: a follower is let into the in-sync set before it has reached the beginning of the leader's epoch.
    InSyncBelowEpochStart = 59,
    /// A group is called together again, and whoever waits for its assignment is not told: it waits for ever.
    SyncsForgotten = 60,
    /// R03 (KIP-279): a leader that never saw the epoch of a follower's last record agrees to all that the follower
    /// has.
    R03AgreeOnUnknownEpoch = 106,
    /// R04 (KIP-320): whoever fetches under an older epoch, or a later one, is answered all the same.
    R04UnfencedFetch = 61,
    /// R15 (KAFKA-10706): whoever begins to follow keeps the epoch in which it led and wrote nothing.
    R15KeepEmptyEpoch = 65,
    /// R21 (Redpanda #3003): who leads no more acknowledges what waits to be committed.
    R21AckOnStepDown = 66,
    /// R24 (KIP-207): a new leader tells its high watermark as the end before it knows what was committed.
    R24EndBeforeKnown = 67,
    /// I05 (KIP-841): a broker that is fenced is let into the in-sync set.
    I05FencedInSync = 69,
    /// A follower that writes and does not sync is never late.
    LagByWritten = 70,
    /// What was on its way to the disk when a log was cut counts for what is written after the cut.
    GenerationNotRaised = 71,
    /// A log is cut below its checkpoint, and the checkpoint stays.
    SpanIgnored = 72,
    /// A snapshot that a running broker is given changes nothing that it leads or follows.
    RestoredIgnored = 73,
    /// A batch that lies across two pieces of what recovery reads is taken for a torn tail.
    StraddleIsTorn = 74,
    /// A follower does not take over the leader's high watermark.
    FollowerForgetsHw = 77,
    /// A retry is answered before what it repeats is committed.
    DuplicateAckedAtOnce = 78,
    /// A produce to several partitions is answered once the first is committed.
    ParkAnySlot = 79,
    /// What a run of a follower said counts for the next run, which may have lost it.
    StaleProgressCounts = 80,
    /// P (KAFKA-14402's kind): a producer that the log does not know may begin at any sequence number: a gap is taken
    /// in.
    P05AnySequenceOfUnknown = 81,
    /// A produce with acks=all waits for the leader's disk alone.
    AckAtLeader = 82,
    /// A leader is elected that is in sync, but not alive.
    ElectFenced = 83,
    /// Who is fenced stays in the in-sync sets that others are in.
    FencedStaysInSync = 84,
    /// G: a member of a group that is not heard of any more stays a member.
    SessionOfMemberNeverEnds = 85,
    /// G: a coordinator that has read its log waits for ever for members that are gone.
    NoSessionsAfterLoad = 86,
    /// G: members are not told that their group rebalances.
    HeartbeatHidesRebalance = 87,
    /// G08 (KIP-345): the process that another with its instance id has replaced goes on as a member.
    StaticMemberNotFenced = 88,
    /// G: a rebalance does not raise the generation.
    SameGeneration = 89,
    /// G: an offset commit of who is not a member is taken.
    CommitOfAnybody = 90,
    /// A member of a consumer group gets a partition that another member has not revoked.
    ConsumerAssignedBeforeRevoked = 700,
    /// A consumer group accepts a member's commit with any epoch.
    ConsumerCommitOfAnyEpoch = 701,
    /// A ConsumerGroupHeartbeat response is sent before its records are committed.
    ConsumerHeartbeatBeforeCommit = 702,
    /// A new coordinator starts no timeouts for the members of consumer groups.
    ConsumerNoTimeoutsAfterLoad = 703,
    /// A known member that joins again with epoch 0 is fenced (KAFKA-19233).
    ConsumerRejoinFenced = 704,
    /// A member's release of a partition also erases the new owner, whose record compaction has put first (KAFKA-19862).
    ConsumerReleaseForgetsNewOwner = 705,
    /// A consumer group does not notice that a subscribed topic has changed.
    ConsumerTopicChangeIgnored = 706,
    /// G: who does not join a rebalance in time stays a member.
    DeadMemberKept = 91,
    /// A member of a Streams group gets an active task that another member has not revoked.
    StreamsAssignedBeforeRevoked = 1071,
    /// A member of a Streams group gets a task that another thread of its process still has in another role.
    StreamsTaskTwiceInProcess = 1072,
    /// A Streams group accepts a member's commit with any epoch.
    StreamsCommitOfAnyEpoch = 1073,
    /// A StreamsGroupHeartbeat response is sent before its records are committed.
    StreamsHeartbeatBeforeCommit = 1074,
    /// A new coordinator starts no timeouts for the members of Streams groups.
    StreamsNoTimeoutsAfterLoad = 1075,
    /// G: a coordinator that reads its log takes a deleted group, or offset, for one that is there.
    GroupGoneIgnored = 92,
    /// G: of two commits that a coordinator reads back the earlier counts.
    CommitForgetsLater = 93,
    /// P: a batch of an epoch of its producer that is over is taken in.
    FormerEpochTaken = 105,
    /// A lookup by time begins with the segment after the one that has it.
    TimeInLaterSegment = 107,
    /// The refusal of an in-sync set that a leader wants no more is taken for one of the set that it wants now: nobody asks
    /// for that, and nothing is committed until the partition changes.
    RefusalOfAnotherWish = 108,
    /// Two brokers give out the same producer ids.
    SameProducerIds = 94,
    /// What idempotent producers wrote above a cut is remembered.
    CutForgetsNoProducer = 95,
    /// I11's kind: a refused request is taken for one that was never granted.
    MaybeInSyncForgotten = 96,
    /// Who waits for a coordinator that moves on is never answered.
    WaitersForgotten = 97,
    /// A snapshot of the metadata takes everybody for alive.
    SnapshotForgetsFence = 98,
    /// A snapshot of the metadata begins producer ids anew.
    SnapshotForgetsProducerIds = 99,
    /// A broker that is heard of again leads nothing that is left without a leader.
    UnfencedNeverLeads = 100,
    /// A partition that a leader refused once is not fetched again.
    RefusedFetchRests = 103,
    /// A follower fetches however much it has not fsynced.
    FetchOutrunsDisk = 2200,
    /// A leader never holds its high watermark back, so a slower follower joins the ISR only while writes pause.
    JoinNeedsPause = 2201,
    /// A leader holds its high watermark back for a follower that cannot keep up.
    HoldWithoutTrial = 2202,
    /// A share group with `latest` starts where the log ends at its first fetch.
    LatestAtFirstFetch = 2203,
    /// A member is told what is its own in a generation that is not its own.
    SyncOfAnyGeneration = 115,
    /// A snapshot of the metadata loses the settings of topics.
    SnapshotForgetsConfigs = 118,
    /// A lookup by time finds the batch, not the record.
    TimeOfBatch = 126,
    /// A follower that begins anew does so within a batch.
    AnewWithinBatch = 130,
    /// L16 (KAFKA-19571): a follower deletes what its leader has deleted, whether it has synced so far or not, and takes the missing file for
    /// a broken disk.
    TrimUnsynced = 131,
    /// Everything that is committed is deleted, whatever is asked for.
    DeleteAll = 132,
    /// Compaction rewrites what a cut of the log's end may still reach.
    CompactUncommitted = 200,
    /// The deletion of a key is forgotten while a replica is away that has not heard of it: there the key lives on.
    ForgetDeletionsEarly = 201,
    /// A record goes though no later one has its key.
    CompactLatest = 202,
    /// Compaction removes the batch that says where a producer was (C03, KAFKA-5490): whoever reads the log anew refuses what it sends.
    CompactProducers = 203,
    /// A follower whose log ends within what its leader has emptied since waits for a batch that begins there.
    HoleDoesNotFit = 204,
    /// Of the files that a crash amid a compaction has left, recovery takes the latest of each: a key comes back whose deletion was
    /// forgotten in one, while its value is still in another.
    LatestRevision = 205,
    /// There was no room for all keys of a log, and the deletion of one goes that was not looked at, before what it deletes.
    ForgetUnlearned = 206,
    /// G01 (KAFKA-4682): offsets expire of a group that reads on.
    ExpireInUse = 208,
    /// L13 (KAFKA-6264): compaction puts segments together that span more offsets than a batch can count.
    L13SegmentSpansTooMuch = 210,
    /// P03 (KAFKA-6003): a follower judges sequence numbers, as a leader does, and refuses what its leader has taken.
    P03FollowerJudges = 212,
    /// P05 (KIP-360): when records are deleted, it is forgotten what their producers wrote last.
    P05DeletedWithRecords = 213,
    /// P07 (KAFKA-5283's kind): sequence numbers do not begin again at 0 after the greatest.
    P07SequenceDoesNotWrap = 214,
    /// G07 (KAFKA-12890): a member that sends heartbeats and never asks for its assignment holds up its group for ever.
    G07NoSyncDeadline = 215,
    /// A follower whose disk is full does not hear that its leader has deleted old records.
    FullNeverTrims = 217,
    /// G10 (KAFKA-17306): a coordinator does not bear a deletion whose creation was compacted away.
    G10DeletionOfUnknown = 216,
    /// A node lets nobody in while one of its logs lacks what it needs to open, such as room on the disk.
    WaitForLack = 219,
    /// C01 (KAFKA-8351): whose records stay is forgotten from one group of segments to the next, and the marker of their transaction goes.
    C01WritersOfGroup = 220,
    /// T01 (KIP-890): the first batch of a transaction is taken without asking whether there is one: what comes late opens one that nobody
    /// will end.
    T01NoAdmission = 300,
    /// T04 (KAFKA-5231): a transaction is aborted in the epoch of its producer, who goes on in it.
    T04AbortInSameEpoch = 301,
    /// T06 (KAFKA-9600): who speaks of a transaction in a later epoch than that of its producer is believed.
    T06LaterEpochSpeaks = 328,
    /// T07 (KAFKA-9666): whoever asks for an id while a transaction under it ends uses up an epoch.
    T07EpochForEachAttempt = 329,
    /// T09 (KAFKA-16352): what leaders answer to an earlier coordinator counts for the transaction that is ending now.
    T09AnswerToFormer = 330,
    /// On a full disk no transaction can end, and nothing behind it can go.
    NoRoomForMarkers = 331,
    /// T11 (KAFKA-5376): a fetch that waited is not told which transactions were aborted.
    T11WaitedWithoutAborted = 302,
    /// T12 (Redpanda #3036): the first record of an open transaction counts as stable.
    T12StableBeyondFirst = 303,
    /// T14 (KAFKA-5247): offsets that were committed in a transaction win over what was written since.
    T14PendingWins = 304,
    /// T20 (KAFKA-5522): a time is looked up beyond the last stable offset.
    T20TimeBeyondStable = 305,
    /// Who was fenced goes on with its transactional id.
    FencedSpeaks = 306,
    /// A coordinator that has read its log does not carry on what the one before it had decided.
    DecidedNotCarriedOn = 307,
    /// A marker counts before it is committed: what is lost with it was read.
    StableBeforeMarker = 308,
    /// L (KAFKA-12200's kind): compaction removes the end of a transaction of which records stay: who reads the log anew takes it for open.
    CompactMarkers = 309,
    /// A record that does not count, for its transaction was aborted, supersedes one that does.
    CompactByAborted = 310,
    /// The marker of an aborted transaction goes while readers are told to pass over its producer up to there: they pass over what it wrote later.
    CompactListedMarkers = 326,
    /// Of transactions that were aborted and stand in an index nothing is told: what they wrote is read.
    IndexNotRead = 327,
    /// T02 (KAFKA-17754): a producer goes on in the same epoch after a transaction: what is said late of one is taken for the next.
    T02SameEpoch = 311,
    /// A marker that comes late, or again, ends the next transaction of its producer.
    MarkerEndsNext = 312,
    /// A batch of the next transaction of a producer is taken for one of the transaction before, whose marker is on its way.
    AdmittedByEarlier = 313,
    /// A coordinator of groups that still reads its log passes over a marker that comes meanwhile: what it ends stays open.
    MarkerPassedWhileLoading = 320,
    /// A transaction counts as ended in all partitions once one leader has written its marker.
    OneMarkerIsAll = 321,
    /// Markers of a former coordinator are written: they may be about a transaction that has ended long since.
    FormerCoordinatorMarks = 322,
    /// A later coordinator does not end a transaction that takes too long.
    NoTimeoutAfterLoad = 323,
    /// Retention deletes what a transaction has written that is open.
    RetentionBeyondStable = 324,
    /// A follower does not note which markers are committed: once it leads, they count with the next record only.
    FollowerKeepsUnstable = 325,
    /// Fewer replicas are enough from now on, and what waits for more is not committed.
    SettingsMoveNothing = 133,
    /// Who has records deleted is not told when followers have deleted them.
    TrimUntold = 134,
    /// The controller goes on hearing that a log cannot be used that is in use again.
    OfflineStays = 135,
    /// G: offsets are committed while it is open what is whose.
    CommitWhileCompleting = 138,
    /// G: the leader of a group joins again, for there are more partitions, and nobody is called.
    LeaderCannotCall = 139,
    /// A voter installs a snapshot, and keeps a log that parts from it.
    SnapshotKeepsLog = 142,
    /// L09 once more: recovery syncs what an earlier sync may have failed on, and does not write it again.
    TailNotRewritten = 144,
    /// Each partition of a fetch may bring as much as all of them together (KIP-74).
    MaxBytesForEach = 146,
    /// The folder of a log that was here is gone, and an empty log takes its place: this node leads with nothing.
    LostFolderIsNew = 149,
    /// A batch may have any leader epoch, whatever came before: one that has rotten is believed.
    AnyEpochFollows = 150,
    /// A leader's damaged batch is asked for again at once, for ever.
    DamagedAtOnceAgain = 151,
    /// After an unclean election those who were in sync before still count: one of them, whose log is another, may lead again.
    UncleanJoinsInSync = 152,
    /// Of a topic that is compacted and nothing else old records are deleted.
    CompactedExpires = 154,
    /// A checkpoint does not tell that producers were forgotten: who was idle for long is refused after a restart.
    ForgetfulUntold = 155,
    /// A lookup by time begins behind the record that has exactly this time.
    TimeBehindEqual = 156,
    /// Producers are forgotten that go on writing.
    BusyExpire = 157,
    /// Partitions of a fetch session are looked at in the same order each time: the last ones starve.
    SameFirst = 158,
    /// A coordinator that has read its log does not know when a group was left: its old offsets expire at once.
    EmptiedForgotten = 159,
    /// A static member that is away goes on as the leader of its group, and nobody assigns anything.
    AbsentLeads = 161,
    /// A piece of a transaction index begins where its first transaction does: one that began before it and ended later is not told.
    PieceBeginsWithFirst = 163,
    /// An offset that was deleted comes back with a transaction that had committed it before.
    DeletedComesBack = 164,
    /// A transaction that wrote to a topic which is gone by now never ends.
    MarkerOfGone = 165,
    /// A follower that ends exactly where its leader begins is told that their logs part.
    PartAtOldest = 166,
    /// Files stay that were to go with a checkpoint which another has overtaken.
    OvertakenFilesStay = 168,
    /// An administrator has anybody lead who is there, and a disk that was replaced leads, though another has most of the records.
    UncleanElectsEmpty = 174,
    /// Producer ids are given out again that logs know, for the metadata was brought back from an old copy.
    KnownIdsAgain = 175,
    /// Who has records that a leader lacked takes in nothing any more, whoever leads later.
    DivergedForGood = 176,
    /// A follower asks for its logs in the same order each time: where answers are full, the last ones starve.
    SameLogsFirst = 178,
    /// P01 (Redpanda #3039): a batch that is sent again is appended again.
    P01RetryAppended = 179,
    /// L11 (NATS #7556): a node whose metadata is gone founds a new cluster, which has none of the topics whose logs are here.
    L11FoundsAnew = 180,
    /// A log that was damaged before is not fetched anew: an operator has to move away first what was kept of it.
    DamagedOnce = 181,
    /// Of a producer's refused batches that with the least sequence number is taken for the first, though numbers begin again at 0.
    LeastNumberFirst = 182,
    /// R10 (KAFKA-9491): a follower begins anew where its leader begins, and its high watermark stays behind.
    R10HighWatermarkStays = 340,
    /// R23 (KAFKA-12460): a follower cuts what it knows to be committed if its leader has less.
    R23CutCommitted = 341,
    /// I09 (KAFKA-13091): nobody looks what is committed once fewer replicas are waited for.
    I09ShrinkCommitsNothing = 342,
    /// I12 (KIP-380): the controller heeds what an earlier run of a broker says.
    I12AnyRunOfBroker = 343,
    /// A coordinator answers although the end of its log is still on its way to the disk, and was not read.
    LoadWhatIsWritten = 344,
    /// A new leader takes for out of range what it does not know yet to be committed: whoever reads there is sent elsewhere.
    UnknownOutOfRange = 360,
    /// Another leads in the same epoch: nobody can tell the two apart.
    SameEpochElected = 361,
    /// A follower's ask stands, and nobody notes that there is something to say.
    NewsUnheard = 364,
    /// A follower whose word counts for nothing any more is not asked to speak again.
    SpokeOnceForAll = 365,
    /// A follower believes what its leader said of an earlier epoch.
    EarlierEpochBelieved = 366,
    /// Recovery reads no further than the segment in which the checkpoint ends, though that may be an old one: what was stored since is cut.
    RecoveryEndsWithSegment = 345,
    /// A frame has as long for its way whatever its size, and one that takes longer is sent for ever.
    LargeFrameTimesOut = 410,
    /// A broker that is unregistered stays in sync where it was the last, and an empty disk with its number leads.
    UnregisteredStaysInSync = 413,
    /// A broker that was unregistered while it was cut off says for ever that it is alive.
    RegisteredForEver = 414,
    /// Whoever reads a log piece by piece waits for one that was deleted meanwhile, or takes it for the end.
    ReadWhatWasDeleted = 417,
    /// A follower with nothing left keeps its place after an unclean election, and lacks what its leader has before it.
    EmptiedKeepsItsPlace = 419,
    /// What was deleted of a log that was set aside is deleted of the next.
    DoomOutlivesLog = 420,
    /// A replica that was begun anew counts as in sync for what it had before.
    AnewCountsAsBefore = 421,
    /// A log that is damaged below its start is taken for one that ends before it begins.
    StartVouchesForNothing = 423,
    /// A coordinator vouches for a partition that it does not know, and tells nobody there how the transaction ends.
    VouchForUnknown = 425,
    /// A leader whose log was opened again forgets who may be in sync by what it has asked for.
    ReopenedForgetsInSync = 429,
    /// It answers as a leader again, though this broker's session is over.
    ReopenedForgetsSession = 430,
    /// A broker whose log has failed, and whom nobody can follow as leader, tells clients that all is well with the partition.
    FailedLooksLed = 500,
    /// R17 (KAFKA-5634): retention deletes what is not committed, and the log begins above its high watermark.
    R17RetentionBeyondCommitted = 501,
    /// I08 (KAFKA-14144): a leader whose answer was lost does not learn from the metadata that its wish was granted. It goes on asking in
    /// the partition epoch before, and is refused for ever.
    I08GrantedUnheard = 502,
    /// F28 (openraft #2080): a leader goes on as long as one voter answers it. That one stands by it, and the others are too few to elect.
    F28BridgeKeepsLeader = 503,
    /// A high watermark begins where the log does after a restart: consumers are told that there is nothing.
    RestartForgetsHw = 504,
    /// Redpanda #2320, #4465: a log that finds no room or no descriptor for a moment is out of use until a restart.
    LackFailsLog = 506,
    /// Nobody notices a sync that does not end.
    SyncHasNoDeadline = 509,
    /// A client that stops within a request keeps its room, though others wait for it.
    StalledKeepsRoom = 511,
    /// A batch's greatest timestamp is believed, which old Sarama leaves out: lookups by time pass over its records.
    MaxTimestampBelieved = 514,
    /// A batch is stored that does not hold the records that it claims: consumers stop there.
    CountBelieved = 517,
    /// A join that another of the same member overtakes is never answered, nor is anything behind it on its connection.
    OvertakenJoinUnanswered = 520,
    /// Who wants no answer and is refused keeps its connection, and goes on sending to a broker that does not lead.
    RefusedStaysConnected = 521,
    /// A log that is to be cut waits for whoever reads it, however slowly.
    ReadersKeepTheLog = 437,
    /// A broker that may have been deposed names itself as the coordinator, to clients that would ask nobody else.
    DeposedCoordinates = 444,
    /// A log whose device fails while somebody reads it stays in use, and whoever asks for it gets nothing else, either.
    UnreadableStays = 448,
    /// A group commits though too few replicas are in sync, and nobody is told of any group until there are more.
    CommitWithTooFew = 451,
    /// A follower takes a leader that has deleted all that they had in common for one that has lost it, and goes out of use.
    DeletedIsLacking = 452,
    /// What lies below a checkpoint is never read again: a replica that has rotted stays in sync, and may lead.
    RotUnseen = 453,
    /// Of a batch that is read again only the CRC is checked, which covers neither its offset nor its epoch.
    ScrubTrustsPlaces = 454,
    /// A log that made way for one bad sector stays out of use, though those who were to take over have died.
    RotStopsTheLast = 455,
    /// A leader goes on sending to a voter whose disk was replaced, though the next entries are purged: there is a gap.
    SendBehindPurge = 456,
    /// A log that made way for its rot, and is needed after all, is opened anew: recovery refuses it.
    RotIsRecovered = 457,
    /// Of two replicas one is set aside for a bad batch, though the other may be dead, or have rotted as well.
    RotLeavesOneCopy = 458,
    /// An answer promises bytes that a file has lost: the connection ends, and its reader gets nothing of any partition.
    PromiseWhatIsGone = 459,
    /// Brokers that were all killed are let in one after the other: the last is alone in sync, whatever its disk has lost.
    LastBackLeads = 460,
    /// After a blackout a leader does not ask who has more, and has the others cut what it has lost.
    ShorterLogLeads = 461,
    /// A controller that has stood still for long answers as a leader and coordinator from what it knew before.
    PausedControllerAnswers = 462,
    /// A log is cut within a batch, which goes whole; a note that a part of it is committed stays, and the next start calls the log damaged.
    MarkOutlivesItsBatch = 463,
    /// A follower is believed who says that it has more than its leader.
    FollowerBeyondEnd = 466,
    /// Records are acknowledged that were synced to a file which somebody has deleted.
    SyncOfWhatIsGone = 467,
    /// A leader that was restarted, and may have lost its tail, leads on in its epoch.
    RestartKeepsEpoch = 469,
    /// A voter whose disk was replaced tells the next newcomer the end of a log that is still being filled.
    UnfilledVouches = 470,
    /// The deletion of a key is forgotten, though a batch before it could not be read, and stays with all its keys.
    DeletedBehindUnread = 471,
    /// A voter that is alone founds a new cluster beside its logs, for no frame of its journal is whole.
    UnreadableFoundsAnew = 474,
    /// A controller with another disk waits until its former self is fenced, which only it could do.
    ControllerRefusesItself = 476,
    /// An answer is given up while it arrives, and asked for again.
    SlowAnswerGivenUp = 479,
    /// The simulator's consumers commit before processing where they should commit after, and the other way round.
    CommitOrderSwapped = 524,
    /// A leader accepts a follower whose diverged tail ends exactly at the leader's log start.
    TailAtLogStartBelieved = 522,
    /// A follower continues its copy of a compacted log with a leader that has dropped tombstones and markers that the copy lacks.
    CopyFromTwoLeaders = 523,
    /// A Raft request fails at openraft's own deadline, which a slow disk or network always exceeds.
    LateRaftResponseIgnored = 525,
    /// A voter starts another election while the current one still waits for fsyncs.
    NoElectionBackoff = 526,
    /// The fsync timeout covers a whole round of fsyncs, although each of them completes in time.
    SlowDiskCountsAsHung = 527,
    /// The connect timeout between brokers includes the name lookup.
    LookupWithinConnectTimeout = 528,
    /// A reassignment completes before its new replicas are in the ISR.
    ReassignmentCompletesEarly = 529,
    /// KAFKA-15665: a reassignment completes with fewer than `min.insync.replicas` in the ISR.
    ReassignmentIgnoresMinIsr = 530,
    /// Removing a replica does not raise the leader epoch, so the leader believes its old fetches when it is added again.
    RemovalKeepsEpoch = 531,
    /// A broker that gets a partition back continues with the log that it had before.
    AddedReplicaKeepsOldLog = 533,
    /// The leader admits a voter that lost its journal without first removing it from the voters.
    WipedVoterKeepsVote = 534,
    /// A node starts an election under an old membership that it is only replaying.
    ReplayedVoterElects = 535,
    /// The leader changes the voters although too few of the new voters respond.
    VoterChangeWithoutMajority = 536,
    /// A follower lets a consumer read beyond its high watermark.
    FollowerServesUncommitted = 537,
    /// A batch that follows one with a retriable error gets OUT_OF_ORDER_SEQUENCE_NUMBER.
    PipelinedBatchOutOfOrder = 538,
    /// A replica becomes an eligible leader although the ISR that it leaves still commits records.
    EligibleAtFullIsr = 539,
    /// A broker stays an eligible leader after a restart.
    EligibleAfterRestart = 540,
    /// A replica that has replaced its log offers to lead.
    EligibleAfterRebuild = 541,
    /// SCRAM's final message is accepted with any nonce (CVE-2024-56128).
    ScramNonceUnchecked = 542,
    /// The search for prefixed ACLs ends at the first name that is no prefix (KAFKA-14265).
    PrefixSearchStopsEarly = 543,
    /// A removed ACL stays in the metadata image.
    AclRemovalIgnored = 544,
    /// A metadata snapshot lacks the ACLs, credentials and quotas.
    SnapshotForgetsSecurity = 545,
    /// A node authorizes with the ACLs that it has before it has caught up with the metadata log.
    AuthorizeBeforeLoad = 546,
    /// A waiting fetch is not authorized again when it is answered.
    WaitingFetchUnchecked = 547,
    /// A connection keeps working after its SCRAM credential is deleted.
    DeletedUserStays = 548,
    /// The controller does not authorize the client of a forwarded request.
    ForwardedAsBroker = 549,
    /// A commit through the journal is acknowledged without an fsync.
    JournalNotSynced = 550,
    /// A commit counts as durable although the journal could not be written or fsynced.
    JournalErrorIgnored = 551,
    /// A replay does not verify the checksums of the journal.
    JournalReadsTornFrames = 552,
    /// A replay continues into frames from an earlier use of a journal file.
    JournalReadsStaleFrames = 553,
    /// A journal file is overwritten although its segments were not fsynced.
    JournalReusedBeforeSegmentSync = 554,
    /// A journal file is overwritten although the fsync of one of its segments failed.
    JournalReusedAfterFailedSync = 555,
    /// Journal entries stay valid when their log is truncated.
    JournalIdOutlivesRecovery = 556,
    /// Journal entries are replayed into whichever log has the directory now.
    ReplayIgnoresJournalId = 557,
    /// A log opens although its journal entries could not be replayed.
    FailedReplayForgotten = 558,
    /// A truncation invalidates journal entries before their segment is fsynced.
    TruncationSkipsSegmentSync = 559,
    /// An fsync of a log counts as successful although an earlier one failed in the background.
    FailedSyncForgotten = 560,
    /// Local retention deletes a segment once it is uploaded, before the metadata lists it.
    LocalDeleteBeforeCommit = 561,
    /// A sweep deletes an object whose commit may still come.
    SweepUndecidedUpload = 562,
    /// A sweep keeps an orphan that starts where a committed object does.
    SweepKeepsOrphans = 563,
    /// The controller commits an upload of an earlier leader epoch.
    DeposedLeaderCommitsUpload = 564,
    /// A segment with an open transaction is uploaded.
    UploadBeyondStable = 565,
    /// `retention.bytes` counts a segment that is both local and remote twice (KAFKA-20732).
    UploadedBytesCountTwice = 566,
    /// A tiered partition starts where its local log does (KAFKA-15351).
    LogStartIsLocalStart = 567,
    /// A metadata snapshot undoes DeleteRecords inside a remote segment (redpanda#27952).
    SnapshotForgetsRemoteStart = 568,
    /// A replica that starts at the remote log's end has no producer state.
    RemoteProducersNotLoaded = 569,
    /// Compaction drops a tombstone whose key has a value in the object store.
    TieredTombstoneDropped = 570,
    /// A chunk from the object store is served without checking its CRC.
    RemoteChunkNotVerified = 571,
    /// A share fetch or acknowledgement is answered before the coordinator has committed its changes.
    ShareResponseBeforeCommit = 900,
    /// A delivery does not lock its records, so another member acquires them too.
    ShareLockIgnored = 901,
    /// A new leader delivers delayed records at once.
    ShareDelayLostOnLoad = 902,
    /// A record is delivered while an earlier one with its key is unfinished.
    ShareKeyOvertakes = 903,
    /// KAFKA-20672: a record is archived although its dead letter has not been written.
    ShareArchivedWithoutDeadLetter = 904,
    /// The coordinator stores a write of a deposed leader, or one that is out of order.
    ShareWriteNotFenced = 905,
    /// KAFKA-19953: releasing a member's records stops at the first that another member holds.
    ShareReleaseStopsAtOtherMember = 906,
    /// A broker that opens its logs lazily gives out a producer id before it has seen the ids in all logs.
    IdsBeforeLogsOpen = 1100,
    /// A segment that opens after its log was removed is used, although it may belong to a new topic of the same name.
    LateOpenUsed = 1101,
    /// A log's directory is removed and reused while one of its segments is still being created.
    RemovalOvertakesCreate = 1102,
    /// A share group expects consecutive batches from the object store, which has gaps where compaction has removed some.
    ShareStopsAtRemoteGap = 2000,
    /// A share group applies `share.auto.offset.reset` to a partition that was added to its topic.
    AddedPartitionIsReset = 2001,
    /// A new replica of a tiered partition skips all uploaded records, also those that its leader keeps on disk.
    FollowerSkipsLocalRange = 2002,
    /// A leader checks only where a follower's last epoch ends, and not where it starts.
    EpochStartUnchecked = 2003,
    /// A broker serves batches from its disk without verifying them.
    RecoveredBatchesUnverified = 2004,
    /// A voter that lost its journal recovers from the configured voters although the voters have changed.
    StaticRecoveryAfterChange = 2005,
    /// The coordinator takes a committed offset for the last one processed, and returns the next.
    CommittedOffsetTooHigh = 2006,
    /// The quorum and the controller admit a second process under the id of a running broker.
    TwinDisplacesBroker = 2007,
    /// A broker deletes objects although another history uses the cluster's directory.
    OtherHistoryIgnored = 2008,
    /// A broker takes any object store for the cluster's.
    AnyStoreIsTrusted = 2009,
    /// A replica deletes its local segments without looking for their objects.
    ObjectNotVerified = 2010,
    /// The last ISR member leads after a crash without a comparison with the replicas that left the ISR before it.
    LastMemberUncompared = 2011,
    /// A follower trusts the leader epoch of its last batch, and does not compare the batch with the leader's.
    LastBatchUncompared = 2012,
    /// A node follows a leader without comparing their histories.
    AnyHistoryIsFollowed = 2013,
    /// A replica that restarts after the remote log drops its records without looking for their objects.
    DroppedObjectsUnchecked = 2014,
    /// The copier commits group offsets once the mirror has their inputs, without waiting for the cut.
    OffsetsCopiedBeforeCut = 2101,
    /// The leader of a promoted topic does not abort the copied transactions that are open.
    PromotionLeavesTransactionsOpen = 2102,
    /// The copier does not ask a source's leader where the mirror's last epoch ends.
    SourceDivergenceUnchecked = 2103,
    /// A consumer reads beyond the offset up to which its response lists aborted transactions, in a segment with an index file.
    ReadBeyondEstimatedReach = 2104,
    /// A read trusts the entries of an index file without a look at the segment.
    OffsetIndexUnverified = 2105,
    /// Concurrent fsyncs of the journal use one descriptor, so only one of them sees an error.
    JournalFsyncsShareDescriptor = 2106,
    /// A journal commit is acknowledged although an earlier frame has failed.
    JournalCommitOutlivesFailure = 2107,
    /// A produce waits for the replication of its first topic only.
    LaterTopicsNotAwaited = 2108,
    /// A topic's `delete.retention.ms` also acts as its `retention.ms`.
    TombstoneRetentionExpiresRecords = 2109,
    /// The way back writes the records of an aborted transaction as committed ones.
    WayBackCommitsAborted = 2110,
    /// The way back finishes without copying the last group offsets.
    WayBackSkipsLastOffsets = 2111,
    /// `backup expire` keeps only the objects of the latest cut.
    ExpiryKeepsOnlyLatest = 2112,
    /// `backup expire` also deletes the records of a run that is in progress.
    ExpiryTakesRunningBackup = 2113,
    /// A backup's cut does not wait for the transactions that were open when it read the group offsets.
    BackupSkipsTransactionWait = 2114,
    /// A restore that continues takes a partition for complete as soon as it has any records.
    RestoreSkipsStartedLog = 2115,
    /// A coordinator waits 20 s before it sends a failed marker again.
    MarkersRetriedLate = 2116,
    /// `highwater recover` does not fsync the new metadata log.
    RecoverSkipsFsync = 2117,
    /// A backup's cut keeps every commit marker that it has copied, although the transaction may be open in another partition.
    BackupSplitsTransactions = 2118,
    /// A backup's cut stores the groups' new offsets, although a transaction that may have their output stays open.
    BackupTrustsUnconfirmedGroups = 2119,
    /// A commit is acknowledged while an earlier one of its log is in flight.
    CommitOvertakesEarlier = 2120,
    /// Two fsyncs of a segment share a descriptor, so only one of them reports a write-back error.
    SegmentFsyncsShareDescriptor = 2121,
    /// A commit marker that a new coordinator sends again ends the producer's next transaction.
    RepeatedCommitEndsNext = 2122,
}

/// True if this build contains the mutants.
pub const COMPILED_IN: bool = cfg!(any(mutant, all(highwater_workspace, debug_assertions)));

#[cfg(any(mutant, debug_assertions))]
pub use chosen::{names, select_named};

/// Which mutants are enabled.
#[cfg(any(mutant, debug_assertions))]
mod chosen {
    extern crate std;

    use core::sync::atomic::{AtomicU8, Ordering};
    use std::vec::Vec;

    use super::Mutant;

    const UNDECIDED: u8 = 0;
    const OFF: u8 = 1;
    const ON: u8 = 2;

    /// By the number of each mutant.
    static STATES: [AtomicU8; 4096] = [const { AtomicU8::new(UNDECIDED) }; 4096];

    /// Returns the name of every mutant.
    pub fn names() -> impl Iterator<Item = std::string::String> {
        Mutant::ALL.iter().map(|mutant| std::format!("{mutant:?}"))
    }

    /// Enables the mutants in a comma-separated list, and no others. Returns `None` if a name is unknown.
    ///
    /// # Panics
    /// If the build has no mutants ([`COMPILED_IN`](super::COMPILED_IN)).
    pub fn select_named(list: &str) -> Option<()> {
        let find = |name| Some(Mutant::ALL[names().position(|other| other == name)?]);
        select(&list.split(',').map(find).collect::<Option<Vec<_>>>()?);
        Some(())
    }

    fn select(mutants: &[Mutant]) {
        assert!(
            super::COMPILED_IN || mutants.is_empty(),
            "this build has no mutants: compile it with `--cfg mutant`"
        );
        for mutant in Mutant::ALL {
            let state = if mutants.contains(mutant) { ON } else { OFF };
            STATES[*mutant as usize].store(state, Ordering::Relaxed);
        }
    }

    #[cfg(any(mutant, all(highwater_workspace, debug_assertions)))]
    #[inline(always)]
    pub(super) fn is(mutant: u32) -> bool {
        match STATES[mutant as usize].load(Ordering::Relaxed) {
            UNDECIDED => is_in_environment(mutant),
            state => state == ON,
        }
    }

    #[cfg(any(mutant, all(highwater_workspace, debug_assertions)))]
    #[cold]
    fn is_in_environment(mutant: u32) -> bool {
        match std::env::var("HIGHWATER_MUTANT") {
            Ok(name) => select_named(&name).expect("a mutant's name"),
            Err(_) => select(&[]),
        }
        is(mutant)
    }
}

/// Returns true if `mutant` is enabled. Without [`COMPILED_IN`] it is the constant `false`.
#[inline(always)]
pub fn is(mutant: Mutant) -> bool {
    cfg_select! {
        any(mutant, all(highwater_workspace, debug_assertions)) => chosen::is(mutant as u32),
        _ => {
            let _ = mutant;
            false
        }
    }
}

/// Overrides the rule above it while a mutant is enabled. A reader can skip the line.
///
/// - `mutant!(Name => variable = wrong)` shadows an immutable variable.
/// - `mutant!(Name => statement)` runs a statement, such as `return`.
#[macro_export]
macro_rules! mutant {
    ($($name:ident)|+ => $variable:ident = $wrong:expr) => {
        let $variable = if $($crate::mutant::is($crate::mutant::Mutant::$name))||+ {
            $wrong
        } else {
            $variable
        };
    };
    ($($name:ident)|+ => $wrong:expr) => {
        if $($crate::mutant::is($crate::mutant::Mutant::$name))||+ {
            $wrong;
        }
    };
}
