//! Carries out the core's outputs.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use highwater_batches::Options;
use highwater_core::api::{Reply, Response};
use highwater_core::balance::DiskSpace;
use highwater_core::recovery::log_start;
use highwater_core::replica::Partition;
use highwater_core::wire::Str;
use highwater_core::{
    Append, Effect, ErrorCode, Event as CoreEvent, Fault, LogId, Notice, Offset, SegmentOp,
};

use super::{Shard, now};
use crate::config::properties;
use crate::io::task;
use crate::network::response::Answer;
use crate::network::security::Audit;
use crate::quorum::older_cluster;
use crate::storage::Assignment;
use crate::telemetry::events;

/// An outbox up to this capacity is used again.
const KEPT_OUTBOX_CAPACITY: usize = 1024;

impl Shard {
    /// Carries out outputs until the core wants nothing more. Appends are queued first and written in one
    /// piece; their being written may make the core want more.
    ///
    /// # Errors
    /// Why the node cannot go on.
    pub(super) async fn carry_out(&mut self) -> Result<(), String> {
        let mut end = None;
        loop {
            let mut outputs = std::mem::take(&mut self.outbox);
            for output in outputs.drain(..) {
                if let Some(checks) = &mut self.checks {
                    checks.on_effect(&output);
                }
                // Every batch has these two, and the future of `route` is costly to set up.
                match output {
                    Effect::Append(append) => self.append(append),
                    Effect::Segment(log, SegmentOp::Mark(committed)) => self.mark(log, committed),
                    output => self.route(output).await?,
                }
            }
            if self.outbox.is_empty() && outputs.capacity() <= KEPT_OUTBOX_CAPACITY {
                self.outbox = outputs;
            }
            let (written, now) = (self.storage.write().await, now());
            for (log, event) in written {
                self.handle_at(now, CoreEvent::Log(log, event));
            }
            // Work that continues on a timer must not starve the connections that share this thread.
            if (self.node.deadline()).is_some_and(|due| due.as_micros() <= now.mono.as_micros()) {
                crate::io::task::yield_now().await;
            }
            // Followers are told of all that was written together. Who waits to be heard comes before timers that say it was not.
            // Timers that keep responding must not hold back the commit and the backlog.
            let end = end.get_or_insert_with(|| now.mono.after(super::turns::CLIENT_TIME));
            if self.inbox.is_empty() && now.mono.as_micros() < end.as_micros() {
                self.handle(CoreEvent::TimersDue);
            }
            if self.outbox.is_empty() {
                return Ok(());
            }
        }
    }

    fn append(&mut self, append: Append) {
        let partition = self.node.partition(append.log);
        if partition.is_some_and(|partition| partition.leading().is_some()) {
            self.counts
                .on_appended(append.log, append.batch.len().into());
        }
        self.own.bookmark.has_writes = true;
        self.storage.append(append);
    }

    fn mark(&self, log: LogId, committed: Offset) {
        let epoch = (self.node.partition(log)).and_then(|it| it.log()?.epochs.at(committed - 1));
        self.storage.mark(log, committed, epoch);
    }

    async fn route(&mut self, output: Effect) -> Result<(), String> {
        match &output {
            Effect::Notice(note @ Notice::RemoteFailed { .. }) => self.own.remote.report(note),
            Effect::Notice(Notice::RegistrationRefused { code })
                if *code == ErrorCode::UnsupportedVersion.code() =>
            {
                return Err(older_cluster::rejected());
            }
            Effect::Notice(notice) if !self.notices.admit(notice) => {}
            output => events::report_output(output),
        }
        match output {
            Effect::Reply(id, Reply::Body(mut response)) => {
                if let Response::DescribeLogDirs(described) = &mut response
                    && let Ok(space) = self.storage.disk_space().await
                {
                    for directory in &mut described.results {
                        directory.total_bytes = space.all as i64;
                        directory.usable_bytes = space.free as i64;
                    }
                }
                self.answer(id, Answer::Body(response));
            }
            Effect::Reply(id, Reply::Nothing) => self.answer(id, Answer::Nothing),
            Effect::Reply(id, Reply::Fetch(reply)) => self.answer_fetch(id, reply, Answer::Fetch),
            Effect::Reply(id, Reply::ShareFetch(reply)) => {
                self.answer_fetch(id, reply, Answer::ShareFetch)
            }
            Effect::Append(append) => self.append(append),
            Effect::Segment(log, SegmentOp::Compact(plan)) => {
                let epochs = self
                    .node
                    .partition(log)
                    .and_then(|partition| Some(partition.log()?.epochs.clone()));
                if let Some(event) = self.storage.compact(log, plan, epochs) {
                    self.handle(CoreEvent::Log(log, event));
                }
            }
            Effect::Segment(log, SegmentOp::Trim { checkpoint, gone }) => {
                let stored = self.node.partition(log).map(Partition::stored_start);
                let start = log_start(checkpoint.clone()).filter(|start| Some(*start) > stored);
                self.storage.trim(log, checkpoint, gone, start);
            }
            Effect::Segment(log, op) => {
                match op {
                    SegmentOp::Remove { .. } => self.counts.on_log_removed(log),
                    SegmentOp::Open { .. } | SegmentOp::Refill { .. } => self.advance_bookmark(),
                    _ => {}
                }
                if let Some(event) = self.storage.segment(log, op) {
                    self.handle(CoreEvent::Log(log, event));
                }
            }
            Effect::OpenAdded {
                log,
                folder,
                topic_id,
                epoch,
                overruled,
            } => {
                self.advance_bookmark();
                self.storage.open_added(
                    log,
                    folder,
                    Assignment {
                        topic_id,
                        epoch,
                        keeps_earlier: overruled,
                    },
                );
            }
            Effect::Scan(read, scan) => {
                let lookup = self.storage.lookup_for(&scan.plan, &self.node);
                self.storage.scan(read, *scan, lookup);
            }
            Effect::Read(read, plan) => {
                let mut lookup = self.storage.lookup_for(&plan, &self.node);
                lookup.is_verbatim = self.node.needs_stored_batches(read);
                self.storage.read(read, plan, lookup);
            }
            Effect::Search(read, plan, timestamp) => {
                let mut lookup = self.storage.lookup_for(&plan, &self.node);
                lookup.timestamp = Some(timestamp);
                self.storage.read(read, plan, lookup);
            }
            Effect::WriteOffsetIndex {
                log,
                generation,
                segment,
                bytes,
            } => self
                .storage
                .write_offset_index(log, generation, segment, bytes),
            Effect::Demand {
                topic_id,
                topic,
                demands,
            } => {
                let settings = self.node.topic_settings(topic_id);
                let options = Options {
                    level: settings.and_then(|settings| settings.compression_level),
                    max_record_bytes: settings.and_then(|settings| settings.max_decompressed_bytes),
                };
                self.topics.learn(topic_id, topic, demands, options);
            }
            Effect::Configure(set) => self.configure(&set),
            Effect::Propose(id, command) => {
                let _ = self
                    .quorum
                    .send(highwater_raft::Event::Propose(id, command));
            }
            Effect::ChangeVoters(id, change) => {
                let _ = self
                    .quorum
                    .send(highwater_raft::Event::ChangeVoters(id, change));
            }
            Effect::MeasureDisk => {
                let (space, events) = (self.storage.disk_space(), self.own.events.clone());
                task::spawn(async move {
                    if let Ok(space) = space.await {
                        let (free, total) = (space.free, space.all);
                        _ = events.send(CoreEvent::DiskMeasured(DiskSpace { free, total }));
                    }
                });
            }
            Effect::Yield => {
                let _ = self.quorum.send(highwater_raft::Event::Yield);
            }
            Effect::Close(conn) => {
                self.connections.remove(&conn);
            }
            Effect::Notice(note) => {
                self.counts.on_note(&note);
                match note {
                    Notice::Registered { .. } => {
                        self.registered.store(true, Ordering::Relaxed);
                        self.own.incarnations.confirm();
                    }
                    Notice::LogFailed {
                        folder,
                        fault: Fault::Diverged { .. },
                        ..
                    } => self.storage.store_divergence(folder),
                    Notice::TopicsRequested {
                        topics,
                        principal,
                        host,
                        client_id,
                    } => Audit::log_implicit(&topics, &principal, &host, &client_id),
                    _ => {}
                }
            }
            Effect::Truncate { log, to, .. } => self.storage.truncate(log, to),
            Effect::Restart {
                log, checkpoint, ..
            } => self.storage.restart(log, checkpoint, None),
            Effect::QuarantineAndRestart {
                log,
                checkpoint,
                topic_id,
                ..
            } => self.storage.restart(log, checkpoint, Some(topic_id)),
            Effect::KeepSegments(log, below) => self.storage.keep_segments(log, below),
            Effect::Remote(id, op) => self.own.remote.start(id, op, &self.storage, &self.node),
            Effect::Call(peer, call, request) => {
                self.peers.call(peer, call, request);
            }
            Effect::CreateMarker(id, key) => self.own.remote.create_marker(id, key),
            Effect::Quarantine { log, folder } => {
                self.counts.on_log_removed(log);
                self.storage.quarantine(log, folder);
            }
            Effect::Report(finding) => self.storage.store(*finding),
            Effect::Discard(names) => {
                (names.iter()).for_each(|name| self.storage.discard(name.to_string()))
            }
            Effect::Exit => {
                let why = "another process has registered with this node.id, so this one stops; see docs/troubleshooting.md#duplicate-node";
                return Err(why.to_owned());
            }
        }
        Ok(())
    }

    /// Heeds what was set while the node runs. The controller has looked at it; what cannot be read all the same changes nothing.
    fn configure(&mut self, set: &BTreeMap<Str, Str>) {
        let text = |(name, value): (&Str, &Str)| (name.to_string(), value.trim().to_owned());
        let pairs: BTreeMap<String, String> = set.iter().map(text).collect();
        let before = std::mem::replace(&mut self.dynamic, pairs.clone());
        let changed = pairs
            .iter()
            .filter(|(key, value)| before.get(*key) != Some(value));
        for (key, value) in changed {
            if let Some(consequence) =
                properties::consequence(key, value, self.own.settings.config.flush)
            {
                events::report(events::NodeEvent::Core(&Notice::ConfigIgnored {
                    resource: Str::from(format!("broker {}", self.own.settings.config.broker)),
                    key: key.as_str().into(),
                    value: value.as_str().into(),
                    consequence,
                }));
            }
        }
        let mut settings = self.own.settings.clone();
        if let Err(error) = properties::changeable(&pairs, &mut settings) {
            tracing::warn!(event = "dynamic_config_ignored", %error, "cannot apply the changed broker configs");
            return;
        }
        self.storage
            .set_compaction_key_bytes(settings.compaction_key_bytes);
        self.policy
            .set_connection_rate(settings.max_connection_rate);
        self.own.guests.limit(settings.max_connections);
    }

    /// Records the position in the metadata at which a log is opened.
    fn advance_bookmark(&mut self) {
        self.storage
            .history()
            .begin(self.node.image(), &self.own.bookmark.earlier);
        self.own.bookmark.advance(self.node.image());
    }
}
