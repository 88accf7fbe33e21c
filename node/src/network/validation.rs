//! What topics demand of the records in a batch. The core does not unpack them: that is done here, before it is handed the request, and
//! beside everything else. Meanwhile nothing more is taken off the same connection, so its batches stay in their order.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use highwater_batches::{Options, UNPACKED, Validated, validate};
use highwater_core::api::{Produce, ProduceTopic};
use highwater_core::records::{Batch, Compression};
use highwater_core::replica::Demands;
use highwater_core::wire::{Str, Uuid};
use highwater_core::{Config, ErrorCode};
use tokio::sync::Semaphore;

use crate::io::{clock, process, task};

/// The memory for decompression is that of this many batches of the largest size. It is divided into one share for each core.
const LARGEST_AT_ONCE: usize = 2;

/// With more shares, ordinary batches would not fit into one.
const MAX_SHARES: usize = 32;

/// Bytes of batches that are made here and not written yet. However small a request is, no more than that is made of it.
const ROOM: u32 = UNPACKED as u32;

/// The longest that is worked on a request while others wait for the room that it has: a small batch may unpack to very much, and one request
/// may bring thousands.
const LONGEST: Duration = Duration::from_secs(2);

/// A batch up to the first size is validated on the connection's thread, unless it decompresses to more than the second. That takes about
/// as long as two thread switches.
const INLINE_BYTES: u32 = 32 << 10;
const INLINE_DECOMPRESSED_BYTES: usize = 256 << 10;

/// Why a batch is refused that is to come again, without those that are taken now.
const AGAIN: ErrorCode = ErrorCode::KafkaStorageError;

/// The demands of all topics that have some.
#[derive(Clone, Debug)]
pub(crate) struct Validator {
    known: Arc<Mutex<Known>>,
    /// The free shares of the memory for decompression.
    turns: Arc<Semaphore>,
    /// The shares that a batch of the largest size takes.
    largest_shares: usize,
    /// Not that of requests: they hold theirs while they wait for this.
    room: Arc<Semaphore>,
    /// Set if every compressed batch is validated. It applies to a topic that has no replica here yet, because the core may get one
    /// before it gets the request.
    validation: Option<Demands>,
    max_decompressed_bytes: usize,
}

#[derive(Debug, Default)]
struct Known {
    /// By topic: its name, its demands, and its options.
    demands: BTreeMap<Uuid, (Str, Demands, Options)>,
    /// Clients up to version 12 of Produce name topics.
    ids: BTreeMap<Str, Uuid>,
}

impl Validator {
    pub(crate) fn new() -> Self {
        Self::for_cores(process::cores())
    }

    fn for_cores(cores: usize) -> Self {
        let largest_shares = cores.clamp(1, MAX_SHARES).div_ceil(LARGEST_AT_ONCE);
        Self {
            known: Arc::default(),
            turns: Arc::new(Semaphore::new(largest_shares * LARGEST_AT_ONCE)),
            largest_shares,
            room: Arc::new(Semaphore::new(ROOM as usize)),
            validation: None,
            max_decompressed_bytes: UNPACKED,
        }
    }

    /// Applies `log.validate.compressed.batches` and `log.decompressed.batch.max.bytes`.
    pub(crate) fn validating(self, config: &Config) -> Self {
        let validation = config.validates_compressed_batches.then_some(Demands {
            compression: None,
            keys: false,
            max_bytes: u32::MAX,
        });
        Self {
            validation,
            max_decompressed_bytes: config.max_decompressed_batch_bytes,
            ..self
        }
    }

    /// Takes in what the core says of a topic.
    pub(crate) fn learn(&self, id: Uuid, topic: Str, demands: Option<Demands>, options: Options) {
        let mut known = self.known();
        match demands {
            Some(demands) => {
                known.ids.insert(topic.clone(), id);
                known.demands.insert(id, (topic, demands, options));
            }
            None => {
                known.demands.remove(&id);
                // Another topic may have the name by now.
                if known.ids.get(&topic) == Some(&id) {
                    known.ids.remove(&topic);
                }
            }
        }
    }

    /// Sees to it that the batches of a request are as their topics demand. It does not decompress for a topic that the client may
    /// not write to.
    pub(crate) async fn see_to(&self, request: &mut Produce, may_write: impl Fn(&str) -> bool) {
        let mut concerned = Vec::new();
        for topic in &mut request.topics {
            let Some((name, demands, options)) = self.of(topic) else {
                continue;
            };
            let concerns = |batch: &Batch| {
                let is_compressed = batch.header().compression() != Some(Compression::None);
                let is_checked = self.validation.is_some() || options.max_record_bytes.is_some();
                (demands.concern(batch.header()) || is_checked && is_compressed)
                    // One that is too large is refused as it is.
                    && batch.len() <= demands.max_bytes
            };
            // The core authorizes every produce. A second decision is needed only before expensive work.
            if !topic
                .partitions
                .iter()
                .any(|row| row.batch.as_ref().is_ok_and(concerns))
            {
                continue;
            }
            let is_allowed = may_write(&name);
            for row in &mut topic.partitions {
                if !is_allowed {
                    // The core may see a newer ACL, and must not take a batch that was never checked.
                    row.batch = Err(if name.is_empty() {
                        AGAIN
                    } else {
                        ErrorCode::TopicAuthorizationFailed
                    });
                } else if row.batch.as_ref().is_ok_and(concerns) {
                    concerned.push((&mut row.batch, demands, options));
                }
            }
        }
        if concerned.is_empty() {
            return;
        }
        // All at once: who held some and waited for more could wait for another who does the same.
        let most = concerned.iter().map(|(_, demands, _)| room_for(*demands));
        let most = most.fold(0, u32::saturating_add).min(ROOM);
        let mut room = Arc::clone(&self.room).acquire_many_owned(most).await.ok();
        let (mut made, mut left, mut time) = (Vec::new(), most, LONGEST);
        for (batch, demands, options) in concerned {
            let met = if time.is_zero() {
                Err(AGAIN)
            } else {
                self.meet(batch, demands, options, &mut time).await
            };
            // A batch whose framing alone was replaced stays about as large as it is in the request.
            let reframed_limit = match (room_for(demands), &*batch) {
                (0, Ok(sent)) => sent.len().saturating_mul(2),
                _ => 0,
            };
            match met {
                Ok(validated)
                    if !validated.is_converted || validated.batch.len() <= reframed_limit =>
                {
                    *batch = Ok(validated.batch)
                }
                Ok(validated) if made.is_empty() || validated.batch.len() <= left => {
                    left = left.saturating_sub(validated.batch.len());
                    made.push((batch, validated.batch));
                }
                Ok(_) => {
                    time = Duration::ZERO;
                    *batch = Err(AGAIN);
                }
                Err(code) => *batch = Err(code),
            }
        }
        drop(room.as_mut().and_then(|room| room.split(left as usize)));
        let room = Arc::new(room);
        for (batch, converted) in made {
            *batch = Ok(converted.with_guard(Arc::clone(&room)));
        }
    }

    /// Validates a batch, and subtracts the time that this takes from `time`.
    async fn meet(
        &self,
        batch: &Result<Batch, ErrorCode>,
        demands: Demands,
        options: Options,
        time: &mut Duration,
    ) -> Result<Validated, ErrorCode> {
        let batch = batch.clone()?;
        let codec = batch.header().compression();
        let is_fast = codec != Some(Compression::Gzip)
            && demands.compression.is_none_or(|to| Some(to) == codec);
        if is_fast && batch.len() <= INLINE_BYTES {
            let began = clock::mono();
            let made = validate(&batch, demands, options, INLINE_DECOMPRESSED_BYTES);
            *time = time.saturating_sub(clock::mono() - began);
            // A request may have thousands of batches.
            task::yield_now().await;
            if !matches!(made, Err(ErrorCode::MessageTooLarge)) {
                return made;
            }
        }
        // The decompressed size is unknown, so a batch first tries with one share, unless it is already too large for that.
        if self.largest_shares > 1 && batch.len() as usize <= self.bytes_of(1) {
            let made = self.offload(batch.clone(), demands, options, 1, time).await;
            if !matches!(made, Err(ErrorCode::MessageTooLarge)) {
                return made;
            }
        }
        self.offload(batch, demands, options, self.largest_shares, time)
            .await
    }

    fn bytes_of(&self, shares: usize) -> usize {
        (self.max_decompressed_bytes as u64 * shares as u64 / self.largest_shares as u64) as usize
    }

    /// Validates a batch on another thread, within the memory of `shares`.
    async fn offload(
        &self,
        batch: Batch,
        demands: Demands,
        options: Options,
        shares: usize,
        time: &mut Duration,
    ) -> Result<Validated, ErrorCode> {
        let turn = Arc::clone(&self.turns)
            .acquire_many_owned(shares as u32)
            .await;
        let began = clock::mono();
        let limit = self.bytes_of(shares);
        let work = move || {
            let made = validate(&batch, demands, options, limit);
            // Not before, though the connection may have ended: it is done all the same.
            drop(turn);
            made
        };
        let made = task::compute(work).await;
        *time = time.saturating_sub(clock::mono() - began);
        made
    }

    fn of(&self, topic: &ProduceTopic) -> Option<(Str, Demands, Options)> {
        let known = self.known();
        let id = known.ids.get(&topic.name).unwrap_or(&topic.id);
        let unknown = || Some((topic.name.clone(), self.validation?, Options::default()));
        known.demands.get(id).cloned().or_else(unknown)
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The room that a batch may need which is made for these demands.
fn room_for(demands: Demands) -> u32 {
    if demands.compression.is_some() || demands.keys {
        demands.max_bytes.min(ROOM)
    } else {
        0
    }
}

#[cfg(test)]
mod tests {
    use highwater_core::api::ProducePartition;
    use highwater_core::records::build::{Producer, with_header};
    use highwater_core::records::{HEADER_LEN, Header, check_client};

    use super::*;
    use crate::runtime::time::within;

    const TOPIC: Uuid = Uuid([1; 16]);

    fn topics(compression: Compression) -> Validator {
        let topics = Validator::for_cores(2);
        let demands = Demands {
            compression: Some(compression),
            keys: false,
            max_bytes: 1 << 20,
        };
        topics.learn(TOPIC, "t".into(), Some(demands), Options::default());
        topics
    }

    /// A request with so many batches, each of a record of so many zeros, which are packed.
    fn request(batches: i32, zeros: usize) -> Produce {
        let record = highwater_batches::Record {
            value: Some(vec![0; zeros].into()),
            ..highwater_batches::Record::default()
        };
        let sent = highwater_batches::batch(&[record], Producer::NONE, Compression::Lz4);
        let batch = check_client(&sent);
        let partition = |index| ProducePartition {
            index,
            batch: batch.clone(),
        };
        Produce {
            acks: 1,
            timeout_ms: 1000,
            transactional_id: None,
            topics: vec![ProduceTopic {
                name: "t".into(),
                id: Uuid::ZERO,
                partitions: (0..batches).map(partition).collect(),
            }],
        }
    }

    fn taken(request: &Produce) -> usize {
        let partitions = &request.topics[0].partitions;
        partitions.iter().filter(|one| one.batch.is_ok()).count()
    }

    /// How a request's first batch is packed once it was seen to.
    async fn packed(topics: &Validator, mut request: Produce) -> Result<Compression, ErrorCode> {
        topics.see_to(&mut request, |_| true).await;
        let batch = request.topics[0].partitions[0].batch.clone();
        batch.map(|batch| batch.header().compression().expect("a codec"))
    }

    #[test]
    fn demands_hold_by_name_and_by_id_until_their_own_topic_has_none() {
        process::run(async {
            let topics = topics(Compression::Gzip);
            let by_name = || request(1, 100);
            let by_id = || {
                let mut request = by_name();
                (request.topics[0].name, request.topics[0].id) = (Str::default(), TOPIC);
                request
            };
            assert_eq!(packed(&topics, by_name()).await, Ok(Compression::Gzip));
            assert_eq!(packed(&topics, by_id()).await, Ok(Compression::Gzip));
            let (next, demands) = (Uuid([2; 16]), topics.of(&by_id().topics[0]));
            topics.learn(
                next,
                "t".into(),
                demands.map(|(_, demands, _)| demands),
                Options::default(),
            );
            topics.learn(TOPIC, "t".into(), None, Options::default());
            assert_eq!(packed(&topics, by_name()).await, Ok(Compression::Gzip));
            assert_eq!(packed(&topics, by_id()).await, Ok(Compression::Lz4));
            topics.learn(next, "t".into(), None, Options::default());
            assert_eq!(packed(&topics, by_name()).await, Ok(Compression::Lz4));
            assert!(topics.known().ids.is_empty(), "nothing is kept of them");
        });
    }

    #[test]
    fn a_malformed_compressed_batch_is_rejected_unless_validation_is_off() {
        process::run(async {
            for (setting, expected) in [
                ("", Err(ErrorCode::InvalidRecord)),
                (
                    "log.validate.compressed.batches=FALSE",
                    Ok(Compression::Lz4),
                ),
            ] {
                let text = format!("log.dirs=data\n{setting}");
                let (settings, _) =
                    crate::Settings::from_properties(&text, "host").expect("valid settings");
                let topics = Validator::new().validating(&settings.config);
                let mut lying = request(1, 100);
                let row = &mut lying.topics[0].partitions[0];
                let batch = row.batch.clone().expect("a batch");
                let header = Header {
                    count: 2,
                    last_offset_delta: 1,
                    ..*batch.header()
                };
                row.batch = Ok(with_header(&header, &batch.bytes()[HEADER_LEN..]));
                assert_eq!(packed(&topics, lying).await, expected);
                assert_eq!(packed(&topics, request(1, 100)).await, Ok(Compression::Lz4));
            }
        });
    }

    #[test]
    fn each_core_validates_a_batch_unless_it_needs_more_than_its_share_of_the_memory() {
        process::run(async {
            let text = "log.dirs=data\nlog.decompressed.batch.max.bytes=2000000";
            let (settings, _) = crate::Settings::from_properties(text, "host").unwrap();
            let topics = Validator::for_cores(8).validating(&settings.config);
            let others = topics.turns.try_acquire_many(7).expect("eight shares");
            assert_eq!(
                packed(&topics, request(1, 400_000)).await,
                Ok(Compression::Lz4)
            );
            let mut large = std::pin::pin!(packed(&topics, request(1, 600_000)));
            let early = within(Duration::from_millis(100), async {
                Ok(large.as_mut().await)
            });
            assert!(early.await.is_err(), "it needs four shares");
            drop(others);
            assert_eq!(large.await, Ok(Compression::Lz4));
            assert_eq!(
                packed(&topics, request(1, 2_000_000)).await,
                Err(ErrorCode::MessageTooLarge)
            );
        });
    }

    #[test]
    fn a_batch_above_the_decompression_limit_is_refused_on_any_topic() {
        process::run(async {
            let text = "log.dirs=data\nlog.decompressed.batch.max.bytes=2000000";
            let (settings, _) = crate::Settings::from_properties(text, "host").unwrap();
            for topics in [Validator::new(), topics(Compression::Lz4)] {
                let topics = topics.validating(&settings.config);
                assert_eq!(
                    packed(&topics, request(1, 1_900_000)).await,
                    Ok(Compression::Lz4)
                );
                assert_eq!(
                    packed(&topics, request(1, 2_000_000)).await,
                    Err(ErrorCode::MessageTooLarge)
                );
            }
        });
    }

    #[test]
    fn a_small_batch_that_decompresses_to_much_is_validated_too() {
        process::run(async {
            let topics = Validator::new();
            let demands = Demands {
                compression: None,
                keys: true,
                max_bytes: 1 << 20,
            };
            topics.learn(TOPIC, "t".into(), Some(demands), Options::default());
            for zeros in [100, 2 * INLINE_DECOMPRESSED_BYTES] {
                // A batch with a record that lacks its key comes back uncompressed.
                assert_eq!(
                    packed(&topics, request(1, zeros)).await,
                    Ok(Compression::None)
                );
            }
        });
    }

    #[test]
    fn what_is_too_large_as_it_comes_is_left_to_the_core_and_what_would_be_is_refused() {
        process::run(async {
            let topics = Validator::new();
            let sent = request(1, 100_000);
            let batch = sent.topics[0].partitions[0].batch.clone();
            let len = batch.expect("a batch").len();
            for (max_bytes, expected) in [
                (len - 1, Ok(Compression::Lz4)),
                (len, Err(ErrorCode::MessageTooLarge)),
            ] {
                let demands = Demands {
                    compression: Some(Compression::None),
                    keys: false,
                    max_bytes,
                };
                topics.learn(TOPIC, "t".into(), Some(demands), Options::default());
                assert_eq!(packed(&topics, request(1, 100_000)).await, expected);
            }
        });
    }

    #[test]
    fn a_small_request_comes_to_no_more_than_there_is_room_for() {
        process::run(async {
            let topics = topics(Compression::None);
            let mut first = request(200, 1_000_000);
            topics.see_to(&mut first, |_| true).await;
            assert!((60..=67).contains(&taken(&first)), "{}", taken(&first));
            // Another waits until that is written.
            let mut second = request(200, 1_000_000);
            let waits = async {
                topics.see_to(&mut second, |_| true).await;
                Ok(())
            };
            assert!(within(Duration::from_millis(50), waits).await.is_err());
            drop(first);
            topics.see_to(&mut second, |_| true).await;
            drop(second);
            assert_eq!(topics.room.available_permits(), ROOM as usize);
        });
    }

    #[test]
    fn many_small_batches_are_taken_at_once_though_large_ones_may_come() {
        process::run(async {
            let topics = topics(Compression::Gzip);
            let demands = Demands {
                compression: Some(Compression::Gzip),
                keys: false,
                max_bytes: 100 << 20,
            };
            topics.learn(TOPIC, "t".into(), Some(demands), Options::default());
            let mut request = request(10, 100);
            topics.see_to(&mut request, |_| true).await;
            assert_eq!(taken(&request), 10);
        });
    }

    /// In a simulation such work takes no time.
    #[cfg(not(simulated))]
    #[test]
    fn nobody_waits_for_all_the_work_that_another_makes() {
        process::run(async {
            let topics = topics(Compression::Gzip);
            let (mut much, mut little) = (request(400, 60_000_000), request(1, 100));
            let others = async {
                clock::sleep(Duration::from_millis(10)).await;
                let waits = async {
                    topics.see_to(&mut little, |_| true).await;
                    Ok(())
                };
                within(Duration::from_secs(15), waits).await
            };
            tokio::select! {
                biased;
                () = async {
                    topics.see_to(&mut much, |_| true).await;
                    std::future::pending().await
                } => {}
                waited = others => waited.expect("it is not held up for long"),
            }
        });
    }

    /// In a simulation such work takes no time.
    #[cfg(not(simulated))]
    #[test]
    fn work_counts_though_its_client_has_gone_away() {
        process::run(async {
            let topics = topics(Compression::Gzip);
            let mut request = request(1, 60_000_000);
            let gives_up = async {
                topics.see_to(&mut request, |_| true).await;
                Ok(())
            };
            let gone = within(Duration::from_millis(1), gives_up).await;
            assert!(gone.is_err());
            assert_eq!(topics.turns.available_permits(), LARGEST_AT_ONCE - 1);
        });
    }
}
