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
}

impl Process<'_> {
    /// Fetches and processes records until there are none, or it is time for a heartbeat.
    pub(super) async fn consume(&mut self, owned: &BTreeSet<i32>) {
        let (book, reading) = (&self.shared.book, &mut self.reading);
        if owned.is_empty() {
            return reading.started.clear();
        }
        if reading.started != *owned {
            let Ok(Ok(starts)) = self
                .client
                .committed(&book.name, &Vec::from_iter(owned.iter().copied()))
                .await
            else {
                return;
            };
            // These members retry commits under one id, so a late commit may move the group back. There is no floor.
            book.told(&BTreeMap::new(), &starts);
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

    pub(super) async fn commit(&mut self, generation: i32, partitions: &BTreeSet<i32>) {
        let mut offsets = self.reading.offsets.clone();
        offsets.retain(|partition, _| partitions.contains(partition));
        let me = Membership {
            generation,
            ..self.me.clone()
        };
        self.shared
            .ownership
            .commit(&mut self.client, &me, &offsets)
            .await;
    }
}
