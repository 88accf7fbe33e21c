//! The part of the consumer's task that loads the committed offsets and fetches records. It never delays a heartbeat.

use std::collections::VecDeque;
use std::time::Duration;

use highwater_core::{ErrorCode, Offset};

use super::group::on_group_error;
use super::record::ConsumerRecord;
use super::state::{Change, Phase, State};
use crate::assign::Share;
use crate::background::Monitor;
use crate::client::Client;
use crate::commit::Committed;
use crate::config::OffsetReset;
use crate::error::Error;
use crate::fetch::Fetched;
use crate::fetcher::{Fetcher, Isolation, Positions};
use crate::offsets::When;
use crate::routing::CoordinatorKind;

/// `fetch.max.wait.ms`.
const FETCH_MAX_WAIT: Duration = Duration::from_millis(500);

/// A partition's records in a response are decoded up to this size, because a small response can decompress to gigabytes.
const MAX_DECODED_BYTES: usize = 32 << 20;

/// With this much decoded, the other partitions of a response wait until the application has taken it.
const ENOUGH_DECODED_BYTES: usize = 1 << 20;

enum Job {
    Load(Share),
    Fetch(Positions),
}

/// The fetches for one assignment.
struct Fetching<'a> {
    shared: &'a Monitor<State>,
    client: &'a mut Client,
    fetcher: Fetcher,
    /// The rest of the last response: each partition, the position that it was fetched from, and its batches.
    undecoded: VecDeque<((String, i32), Offset, Fetched)>,
    /// `Config::strict_positions`.
    is_strict: bool,
    /// The join that produces the assignment.
    join: u64,
}

/// Never returns.
pub(super) async fn run(shared: &Monitor<State>, mut client: Client) {
    loop {
        let (join, isolation, is_strict) = {
            let state = shared.lock();
            (
                state.joins,
                state.config.isolation,
                state.config.strict_positions,
            )
        };
        let fetching = Fetching {
            shared,
            client: &mut client,
            fetcher: Fetcher::new(isolation).with_topic_ids(is_strict),
            undecoded: VecDeque::new(),
            is_strict,
            join,
        };
        tokio::select! {
            biased;
            () = shared.wait(|state, _| (state.joins != join).then_some(())) => {}
            () = fetching.serve() => {}
        }
        // The interrupted requests may have been waiting for a dead broker.
        client.disconnect();
        client.doubt();
    }
}

fn next_job(state: &State) -> Option<Job> {
    match &state.phase {
        Phase::Loading(partitions) => Some(Job::Load(partitions.clone())),
        // Fetching only for the partitions with empty buffers would make the others wait behind a long poll.
        Phase::Active
            if state.wants_records && state.error.is_none() && !state.assignment.has_records() =>
        {
            let positions = state.assignment.fetch_positions();
            (!positions.is_empty()).then_some(Job::Fetch(positions))
        }
        _ => None,
    }
}

impl Fetching<'_> {
    async fn serve(mut self) {
        loop {
            let (shared, join) = (self.shared, self.join);
            let job = shared.wait(|state, _| next_job(state).filter(|_| state.joins == join));
            match job.await {
                Job::Load(partitions) => self.load(partitions).await,
                Job::Fetch(positions) => {
                    let result = self.fetch(&positions).await;
                    self.update(|state| {
                        state.wants_records = false;
                        // After a seek or a pause the error may be obsolete. If it is not, the next fetch repeats it.
                        if result.is_err() && state.assignment.fetch_positions() == positions {
                            state.error = result.err();
                        }
                    });
                }
            }
        }
    }

    /// Changes the state, unless a poll on another thread has begun the next join.
    fn update(&self, change: impl FnOnce(&mut State)) {
        self.shared.update(|state| {
            if state.joins == self.join {
                change(state);
            }
        });
    }

    async fn load(&mut self, mut partitions: Share) {
        let mut removed = Vec::new();
        for (topic, index) in self.shared.lock().assignment.partitions() {
            let assigned = partitions.get_mut(&topic);
            if assigned.is_none_or(|all| all.extract_if(.., |other| *other == index).count() == 0) {
                removed.push((topic, index));
            }
        }
        partitions.retain(|_, added| !added.is_empty());
        let loaded = self.load_positions(&partitions).await;
        self.update(|state| match loaded {
            // A poll may have begun to revoke the kept partitions.
            _ if !matches!(state.phase, Phase::Loading(_)) => {}
            Ok(added) => state.phase = Phase::Loaded(Change { removed, added }),
            Err(error) => {
                state.error = Some(error).filter(|error| !on_group_error(state, error));
                state.phase = Phase::Idle;
            }
        });
    }

    async fn load_positions(&mut self, partitions: &Share) -> Result<Positions, Error> {
        let (member, coordinator, reset, isolation) = {
            let state = self.shared.lock();
            (
                state.member.clone(),
                state.coordinator.clone(),
                state.config.auto_offset_reset,
                state.config.isolation,
            )
        };
        let Some(member) = member.filter(|_| !partitions.is_empty()) else {
            return Ok(Positions::new());
        };
        let (group, member_id, generation) = member.identity();
        // The coordinator has just responded, but the first bootstrap server may be dead.
        let key = (CoordinatorKind::Group, group.to_owned());
        let coordinator = coordinator.map(|address| (key, address));
        self.client.coordinators.extend(coordinator);
        let committed = self.client.stable_offsets(group, partitions).await?;
        let end = match isolation {
            Isolation::ReadCommitted => When::Stable,
            Isolation::ReadUncommitted => When::End,
        };
        let (mut positions, mut ends) = (Positions::new(), Committed::new());
        for (topic, indexes) in partitions {
            let mut offsets = committed.get(topic).cloned().unwrap_or_default();
            let missing = Vec::from_iter(
                indexes
                    .iter()
                    .copied()
                    .filter(|index| !offsets.contains_key(index)),
            );
            if reset == OffsetReset::Latest && !missing.is_empty() {
                let found = self.client.offsets(topic, &missing, end).await?;
                offsets.extend(&found);
                ends.insert(topic.clone(), found);
            }
            // If the log starts later, the first fetch is out of range and `reset` moves the position.
            positions.extend(indexes.iter().map(|index| {
                (
                    (topic.clone(), *index),
                    offsets.get(index).copied().unwrap_or(0),
                )
            }));
        }
        if !ends.is_empty() {
            self.client
                .commit_all(group, (member_id, generation), &ends)
                .await?;
        }
        Ok(positions)
    }

    async fn fetch(&mut self, positions: &Positions) -> Result<(), Error> {
        // A seek or a pause makes fetched batches obsolete.
        self.undecoded
            .retain(|(key, from, _)| positions.get(key) == Some(from));
        if self.undecoded.is_empty() {
            let fetched = self.fetcher.poll(self.client, positions, FETCH_MAX_WAIT);
            let out_of_range = Some(ErrorCode::OffsetOutOfRange.code());
            let fetched = match fetched.await {
                Err(error) if !self.is_strict && error.code() == out_of_range => {
                    return self.reset(positions, error).await;
                }
                other => other?,
            };
            for (topic, fetched) in fetched {
                let key = (topic, fetched.partition);
                let from = positions.get(&key).copied();
                self.undecoded.extend(from.map(|from| (key, from, fetched)));
            }
        }
        let (mut decoded, mut bytes) = (Vec::new(), 0);
        while bytes < ENOUGH_DECODED_BYTES
            && let Some((key, from, fetched)) = self.undecoded.pop_front()
        {
            // After an error no other partition advances either, or the error would look obsolete.
            let records = fetched.first_records(&key.0, from, MAX_DECODED_BYTES)?;
            bytes += records.0.iter().map(ConsumerRecord::memory).sum::<usize>();
            decoded.push((key, from, records));
        }
        self.update(|state| {
            for (key, from, records) in decoded {
                state.assignment.on_fetched(&key, from, records);
            }
        });
        Ok(())
    }

    /// Moves the positions that lie before their logs to the log start. Returns `error` if there is none.
    ///
    /// A position beyond the log end is not reset. A deposed leader can report that too, and the whole log would be processed again.
    async fn reset(&mut self, positions: &Positions, error: Error) -> Result<(), Error> {
        let mut result = Err(error);
        for (key @ (topic, partition), position) in positions {
            let starts = self
                .client
                .offsets_at_hand(topic, &[*partition], When::Start)
                .await;
            if let Some(&start) = starts.get(partition).filter(|start| *start > position) {
                let skipped = (Vec::new(), start);
                self.update(|state| state.assignment.on_fetched(key, *position, skipped));
                result = Ok(());
            }
        }
        self.client.doubt();
        result
    }
}
