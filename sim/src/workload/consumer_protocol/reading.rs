//! A member reads its partitions from the group's offsets on, and commits what it has processed.

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::Offset;
use highwater_io_sim::clock;

use super::Process;
use crate::client::Client;
use crate::client::groups::Membership;
use crate::events;
use crate::library::draw;
use crate::plan::Feature;
use crate::workload::consumer::Consumer;

pub(super) struct Reading {
    consumer: Consumer,
    /// The partitions that the consumer is positioned in.
    started: BTreeSet<i32>,
    /// The next offset to process, also in revoked partitions.
    offsets: BTreeMap<i32, Offset>,
}

impl Reading {
    pub(super) fn new(client: Client) -> Self {
        Self {
            consumer: Consumer::new(client),
            started: BTreeSet::new(),
            offsets: BTreeMap::new(),
        }
    }

    /// Starts from the group's offsets again, because another member may have had the partitions meanwhile.
    pub(super) fn forget_positions(&mut self) {
        self.started.clear();
    }
}

impl Process<'_> {
    /// Fetches and processes records until there are none, or it is time for a heartbeat.
    pub(super) async fn consume(&mut self, owned: &BTreeSet<i32>) {
        let (book, reading) = (&self.shared.book, &mut self.reading);
        if reading.started != *owned {
            reading.started.clear();
        }
        if owned.is_empty() {
            return;
        }
        if reading.started.is_empty() {
            let partitions = Vec::from_iter(owned.iter().copied());
            let Ok(Ok(starts)) = book.fetch_offsets(&mut self.client, &partitions).await else {
                return;
            };
            reading.consumer.seek(&starts);
            reading.offsets.extend(starts);
            reading.started.clone_from(owned);
        }
        let deadline = clock::mono() + draw::ms(100..400);
        while clock::mono() < deadline {
            _ = reading.consumer.fetch(20, 1, 1 << 20).await;
            let read = reading.consumer.take_read();
            if read.is_empty() {
                break;
            }
            events::effect(if self.shared.plan.streams.is_some() {
                Feature::StreamsGroups
            } else {
                Feature::ConsumerGroups
            });
            for (partition, offsets) in read {
                reading.offsets.insert(partition, offsets.end);
                book.processed(partition, offsets);
            }
        }
    }

    /// Commits what it has processed of these partitions, unless it does not know yet where the group is.
    pub(super) async fn commit(&mut self, generation: i32, partitions: &BTreeSet<i32>) {
        if self.reading.started.is_empty() && generation == self.me.generation {
            return;
        }
        let mut offsets = self.reading.offsets.clone();
        offsets.retain(|partition, _| partitions.contains(partition));
        let me = Membership {
            generation,
            ..self.me.clone()
        };
        self.shared
            .ownership
            .commit(&mut self.client, &self.shared.book, &me, &offsets)
            .await;
    }
}
