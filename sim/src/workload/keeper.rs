//! An administrator who moves groups without members, and deletes them. What became of a group last must still be so at the
//! end, whoever has led its partition since.

use highwater_core::ErrorCode;
use highwater_core::wire::{Str, Uuid};
use highwater_io_sim::clock;

use super::Signal;
use crate::client::Client;
use crate::library::draw;

/// Groups that are looked at in the end.
const KEPT: usize = 20;

/// Where a group is that never committed, or was deleted.
const NOWHERE: i64 = -1;

/// The administrator.
#[derive(Debug)]
pub(crate) struct Keeper {
    client: Client,
    /// Groups, and where each is.
    kept: Vec<(Str, i64)>,
    groups: u64,
}

impl Keeper {
    pub(crate) fn new(client: Client) -> Self {
        Self {
            client,
            kept: Vec::new(),
            groups: 0,
        }
    }

    /// Keeps one group after the other until told to finish; then asks for all of them.
    pub(crate) async fn run(mut self, finish: &Signal, drain: &Signal) {
        while !finish.is_told() {
            clock::sleep(draw::ms(1..400)).await;
            self.groups += 1;
            let group = Str::from(format!("kept-{}", self.groups));
            // What is in doubt may yet take effect: nobody can say where such a group is.
            if let Some(at) = self.keep(&group).await {
                if self.kept.len() == KEPT {
                    self.kept.remove(draw::below(KEPT as u64) as usize);
                }
                self.kept.push((group, at));
            }
        }
        drain.told().await;
        for (group, at) in std::mem::take(&mut self.kept) {
            self.check(&group, at).await;
        }
    }

    /// Moves and deletes a group a few times: where it is then.
    async fn keep(&mut self, group: &Str) -> Option<i64> {
        self.client.locate().await.ok()?;
        let topic = self.client.topic_id();
        if topic == Uuid::ZERO || !matches!(self.client.find_coordinator(group).await, Ok(Ok(()))) {
            return None;
        }
        let mut at = NOWHERE;
        for step in 0..draw::within(1..5) as i64 {
            let deletes = at != NOWHERE && draw::percent(50);
            let (code, next) = if deletes {
                (self.client.delete_group(group).await, NOWHERE)
            } else {
                (self.client.commit_in(group, topic, step).await, step)
            };
            let name = &self.client.name;
            self.client.world.note(format_args!(
                "{name} has {group} go from {at} to {next}: {code:?}"
            ));
            if code.ok()? != ErrorCode::None.code() {
                return None;
            }
            at = next;
        }
        Some(at)
    }

    /// Waits until a group's coordinator says where it is.
    async fn check(&mut self, group: &Str, at: i64) {
        loop {
            let topic = self.client.topic_id();
            if let Ok(Ok(())) = self.client.find_coordinator(group).await
                && let Ok(Some(told)) = self.client.committed_in(group, topic).await
            {
                self.client.world.got_on();
                if told != at {
                    let what =
                        format!("{group} has the offset {told}, but its last commit was {at}");
                    self.client.world.violate("groups-are-kept", what);
                }
                return;
            }
            clock::sleep(draw::ms(1..100)).await;
        }
    }
}
