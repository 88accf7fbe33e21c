//! The invariants of a mirror. They read both sides as an ordinary consumer does, and share no comparison with the copier.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use highwater_client::mirror::{Append, Cluster, Error, Options, Place, Result, headers};
use highwater_client::{Client, Record, When};
use highwater_core::Offset;
use highwater_core::records::build::hole;
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::DeleteTopicsRequest;
use highwater_core::wire::generated::delete_topics_request::DeleteTopicState;
use highwater_io_sim::clock;

use super::application::{Application, History};
use super::{COPY, GROUP, INPUT, OUTPUT, SOURCE, STATE, TOPICS, persist};
use crate::library::draw;
use crate::world::World;

pub(super) struct Checker {
    world: World,
    client: Client,
    mirrors: Cluster,
    history: History,
    is_compacted: bool,
    deleted: Vec<Uuid>,
}

/// What a `read_committed` consumer gets.
struct Log {
    start: Offset,
    stable: Offset,
    records: Vec<Record>,
}

impl Log {
    /// Returns the latest record of each key that has a value.
    fn table(&self) -> BTreeMap<&Option<Bytes>, &Record> {
        let mut table =
            BTreeMap::from_iter(self.records.iter().map(|record| (&record.key, record)));
        table.retain(|_, record| record.value.is_some());
        table
    }

    /// Returns the input offset of each output.
    fn inputs(&self) -> Vec<Offset> {
        let input = |record: &Record| std::str::from_utf8(record.key.as_ref()?).ok()?.parse().ok();
        self.records
            .iter()
            .map(|record| input(record).unwrap_or(-1))
            .collect()
    }
}

impl Checker {
    pub(super) fn new(world: &World, options: &Options, application: &Application) -> Self {
        let mut client = options
            .source
            .client()
            .expect("the nodes' addresses are valid");
        client.set_retry_timeout(Duration::ZERO);
        Self {
            world: world.clone(),
            client,
            mirrors: Cluster::new(&options.destination, "the mirrors", COPY)
                .expect("the nodes' addresses are valid"),
            history: application.history.clone(),
            is_compacted: application.is_compacted,
            deleted: Vec::new(),
        }
    }

    fn require(&self, holds: bool, property: &'static str, what: impl FnOnce() -> String) {
        if !holds {
            self.world.violate(property, what());
        }
    }

    async fn offset(&mut self, side: &str, topic: &str, when: When) -> Result<Offset> {
        Ok(self
            .client
            .offsets(&format!("{side}{topic}"), &[0], when)
            .await?[&0])
    }

    async fn committed(&mut self, side: &str) -> Result<Option<Offset>> {
        let offsets = self.client.committed(&format!("{side}{GROUP}")).await?;
        Ok(offsets
            .get(&format!("{side}{INPUT}"))
            .and_then(|offsets| offsets.get(&0))
            .copied())
    }

    /// Reads on to the last stable offset, and checks each record against what the application wrote.
    async fn read_on(&mut self, side: &str, topic: &'static str, log: &mut Log) -> Result<()> {
        log.start = self.offset(side, topic, When::Start).await?;
        let (end, name) = (
            self.offset(side, topic, When::Stable).await?,
            format!("{side}{topic}"),
        );
        log.stable = log.stable.max(log.start);
        while log.stable < end {
            let fetched = self
                .client
                .fetch(&name, &[(0, log.stable)].into(), Duration::ZERO)
                .await?;
            let fetched = fetched
                .first()
                .ok_or_else(|| Error::retriable(format!("{name} has no records yet")))?;
            let history = self.history.get();
            let visit = |record: Record| {
                let written = history.records.get(&(topic, record.offset));
                self.require(
                    written.is_none_or(|written| *written == record),
                    "mirror-equal",
                    || format!("{name} has {record:?} instead of {written:?}"),
                );
                let is_committed = record
                    .headers
                    .first()
                    .is_some_and(|attempt| history.committed.contains(&attempt.name));
                self.require(is_committed, "mirror-aborted-read", || {
                    format!("{name} shows {record:?}")
                });
                log.records.push(record);
                Ok(true)
            };
            log.stable = fetched.for_each_record(log.stable..end, visit, Error::fatal)?;
        }
        let allowed = self.history.get().starts.get(topic).copied().unwrap_or(0);
        self.require(log.start <= allowed, "mirror-start", || {
            format!("{name} starts at {}, after {allowed}", log.start)
        });
        Ok(())
    }

    async fn read(&mut self, side: &str, topic: &'static str) -> Result<Log> {
        let mut log = Log {
            start: 0,
            stable: 0,
            records: Vec::new(),
        };
        self.read_on(side, topic, &mut log).await.map(|()| log)
    }

    /// Checks the mirrors until the task is aborted.
    pub(super) async fn observe(mut self) {
        let mut logs = TOPICS.map(|_| Log {
            start: 0,
            stable: 0,
            records: Vec::new(),
        });
        loop {
            clock::sleep(draw::ms(20..500)).await;
            let committed = persist!(self.committed(COPY).await?).unwrap_or(0);
            for (topic, log) in TOPICS.into_iter().zip(&mut logs) {
                persist!(self.read_on(COPY, topic, log).await?);
            }
            let (end, inputs) = (logs[0].stable, logs[1].inputs());
            self.require(
                inputs.iter().copied().eq(0..inputs.len() as Offset),
                "mirror-equal",
                || format!("the mirror has the outputs {inputs:?}"),
            );
            self.require(committed <= end.min(inputs.len() as Offset), "mirror-cut", || {
                format!("the copied group offset is {committed}, but the mirrors have {end} inputs and {} outputs", inputs.len())
            });
        }
    }

    /// Returns true if the copiers alone have brought the mirrors and the group to the idle source's state.
    pub(super) async fn has_no_lag(&mut self) -> Result<bool> {
        for topic in TOPICS {
            for when in [When::Start, When::Stable] {
                if self.offset(COPY, topic, when).await? < self.offset(SOURCE, topic, when).await? {
                    return Ok(false);
                }
            }
        }
        Ok(self.committed(COPY).await? == self.committed(SOURCE).await?)
    }

    pub(super) async fn check_appends_rejected(&mut self) {
        let expected_end = persist!(self.offset(COPY, INPUT, When::End).await?);
        let append = Append {
            expected_end,
            start: 0,
            batches: hole(expected_end, expected_end, 0).bytes().clone(),
        };
        persist!(self.mirrors.refresh().await?);
        let results = self
            .mirrors
            .append(vec![(Place(INPUT.into(), 0), append)])
            .await;
        self.require(
            results.values().all(Result::is_err),
            "mirror-read-only",
            || "a promoted topic has accepted a copied batch".to_owned(),
        );
    }

    /// Checks that the two idle sides have the same records and group offsets.
    pub(super) async fn check_equal(&mut self, property: &'static str) {
        for topic in TOPICS {
            let is_table = self.is_compacted && topic == STATE;
            let [mut source, mut copy] = [
                self.read_settled(SOURCE, topic).await,
                self.read_settled(COPY, topic).await,
            ];
            let start = source.start.max(copy.start);
            for log in [&mut source, &mut copy] {
                log.records.retain(|record| record.offset >= start);
            }
            let is_equal = if is_table {
                source.table() == copy.table()
            } else {
                source.records == copy.records
            };
            self.require(is_equal, property, || {
                format!(
                    "{topic} has {:?}, and its copy {:?}",
                    source.records, copy.records
                )
            });
        }
        let (source, copy) = persist!((self.committed(SOURCE).await?, self.committed(COPY).await?));
        self.require(source == copy, property, || {
            format!("the group is at {source:?}, and its copy at {copy:?}")
        });
        self.world.got_on();
    }

    /// Reads an idle log. A read that compaction or a new leader interrupts can see a value and miss its tombstone, so two must agree.
    async fn read_settled(&mut self, side: &str, topic: &'static str) -> Log {
        let mut log = persist!(self.read(side, topic).await?);
        while self.is_compacted && topic == STATE {
            let before = std::mem::replace(&mut log, persist!(self.read(side, topic).await?));
            if before.records == log.records {
                break;
            }
        }
        log
    }

    /// Checks a side on which the application has processed all input and ended its transactions.
    pub(super) async fn check_results(&mut self, side: &str, is_exact: bool) {
        for topic in TOPICS {
            let (end, stable) = persist!((
                self.offset(side, topic, When::End).await?,
                self.offset(side, topic, When::Stable).await?
            ));
            self.require(stable >= end, "mirror-hanging", || {
                format!("a transaction stays open at offset {stable} of {side}{topic}")
            });
        }
        let (input, output) = persist!((
            self.read(side, INPUT).await?,
            self.read(side, OUTPUT).await?
        ));
        for (_, record) in self
            .history
            .get()
            .records
            .range((INPUT, input.start)..(INPUT, Offset::MAX))
        {
            self.require(input.records.contains(record), "mirror-lost", || {
                format!("{side}{INPUT} lacks {record:?}")
            });
        }
        let inputs = output.inputs();
        let holds = match is_exact {
            true => inputs.iter().copied().eq(0..input.stable),
            false => (0..input.stable).all(|offset| inputs.contains(&offset)),
        };
        self.require(holds, "mirror-results", || {
            format!(
                "{} inputs have the outputs {inputs:?} in {side}{OUTPUT}",
                input.stable
            )
        });
        self.world.got_on();
    }

    /// Checks that the way back has stopped at a marker, which the source's coordinator can repeat only under faults, or when it moves.
    pub(super) async fn check_shift(&mut self, error: &str, may_shift: bool) {
        let named = error.split_once("-0 first differs at offset ");
        let named = named.and_then(|(topic, rest)| {
            Some((topic, rest.split_once(':')?.0.parse::<Offset>().ok()?))
        });
        let Some((topic, offset)) = named.filter(|_| may_shift) else {
            return self.world.violate("mirror-back", error.to_owned());
        };
        let fetched = persist!(
            self.client
                .fetch(topic, &[(0, offset)].into(), Duration::ZERO)
                .await?
        );
        let mut batches = fetched.iter().flat_map(|one| headers(&one.batches));
        let is_filler = batches.next().is_none_or(|(header, _)| {
            header.is_transactional() || header.count == 0 || header.base_offset > offset
        });
        self.require(is_filler && topic != INPUT, "mirror-back", || {
            error.to_owned()
        });
    }

    /// Deletes the stopped mirror of the state topic, after checking that it really differs.
    pub(super) async fn delete_stale_state(&mut self, topic_id: Uuid, why: &str) {
        if self.deleted.contains(&topic_id) {
            return;
        }
        let (source, copy) = (
            self.read_settled(SOURCE, STATE).await,
            self.read_settled(COPY, STATE).await,
        );
        self.require(source.table() != copy.table(), "mirror-false-alarm", || {
            why.to_owned()
        });
        // By id, so that a delayed request cannot delete the next mirror.
        let request = DeleteTopicsRequest {
            topics: vec![DeleteTopicState {
                name: None,
                topic_id,
            }],
            timeout_ms: 400,
            ..Default::default()
        };
        while self
            .mirrors
            .topics
            .get(STATE)
            .is_none_or(|topic| topic.id == topic_id)
        {
            persist!(self.mirrors.call(None, &request, Some(6)).await?);
            clock::sleep(super::BACKOFF).await;
            persist!(self.mirrors.refresh().await?);
        }
        self.deleted.push(topic_id);
    }
}
