//! A slow but healthy cluster. With default settings it must form, stay stable, and survive the loss of its controller.

use std::time::Duration;

use highwater_io_sim::clock;
use highwater_io_sim::fault::{self, DiskKnobs};
use madsim::net::NetSim;
use madsim::time::timeout;

use super::{CatchUpPlan, Nemesis};
use crate::crowd::Crowd;
use crate::events::{self, Counts, Kind};
use crate::library::{draw, timeline};
use crate::rest;
use crate::workload::producer::Producer;

/// The time to the first acknowledged record. A first start does about 20 fsyncs in a row.
const FORMS: Duration = Duration::from_secs(90);

/// The time from the loss of the controller until every partition has taken a record.
const FAILS_OVER: Duration = Duration::from_secs(30);

/// How long the cluster is watched for false alarms.
const STABLE: Duration = Duration::from_secs(10);

/// Events that a healthy cluster must not report.
const FALSE_ALARMS: [Kind; 4] = [
    Kind::BrokerFenced,
    Kind::FsyncStalled,
    Kind::LogSuspended,
    Kind::LeaderStarted,
];

/// A scripted run on slow machines, in place of random faults.
#[derive(Clone, Debug)]
pub(crate) enum SlowPlan {
    Failover(FailoverPlan),
    CatchUp(CatchUpPlan),
}

/// How slow the machines are.
#[derive(Clone, Debug)]
pub(crate) struct FailoverPlan {
    fsync_ms: u64,
    round_trip_ms: u64,
    lookup_ms: u64,
}

impl FailoverPlan {
    pub(crate) fn draw() -> Self {
        Self {
            fsync_ms: draw::pick(&[5, 300, 1_000, 1_000]),
            round_trip_ms: draw::pick(&[4, 120, 300, 300]),
            lookup_ms: draw::pick(&[0, 1_200, 5_000]),
        }
    }
}

/// # Errors
/// If the nodes have reported a failure since the counts were `before`.
pub(super) fn false_alarm(before: &Counts) -> Result<(), String> {
    let after = events::counts();
    let is_new = |kind: &&Kind| after.0[**kind as usize] > before.0[**kind as usize];
    (FALSE_ALARMS.iter().find(is_new))
        .map_or(Ok(()), |kind| Err(format!("{kind:?} without a fault")))
}

impl Nemesis<'_> {
    /// Runs the slow scenario in place of random faults. The machines are fast again afterwards.
    pub(crate) async fn run_slow(&self, crowd: &Crowd<'_>, slow: &SlowPlan) {
        match slow {
            SlowPlan::Failover(plan) => self.run_failover(crowd, plan).await,
            SlowPlan::CatchUp(plan) => self.run_catch_up(plan).await,
        }
    }

    async fn run_failover(&self, crowd: &Crowd<'_>, slow: &FailoverPlan) {
        self.begin_fault_phase();
        timeline::fault(format!(
            "fsyncs take {} ms, round trips {} ms and name lookups {} ms",
            slow.fsync_ms, slow.round_trip_ms, slow.lookup_ms
        ));
        let one_way = Duration::from_millis(slow.round_trip_ms / 2);
        NetSim::current().update_config(|config| config.send_latency = one_way * 9 / 10..one_way);
        for node in self.all() {
            let sync_ms = slow.fsync_ms * 9 / 10..slow.fsync_ms + 1;
            node.set_disk(&DiskKnobs {
                sync_ms,
                ..self.plan.disk.clone()
            });
            fault::set_lookup_time(node.id(), Duration::from_millis(slow.lookup_ms));
        }
        match self.form_and_fail_over(crowd).await {
            Ok(()) => events::cover(Kind::SlowWorldFailedOver),
            Err(what) => self
                .world
                .violate("slow-world", format!("{slow:?}: {what}")),
        }
        for node in self.all() {
            fault::set_lookup_time(node.id(), Duration::ZERO);
        }
    }

    async fn form_and_fail_over(&self, crowd: &Crowd<'_>) -> Result<(), String> {
        let all = self.all();
        let partitions = Vec::from_iter(0..self.plan.partitions);
        let probe = |name: &str| {
            let client = rest::client(&self.world, name.to_owned(), &all, Duration::from_secs(10));
            Producer::new(client, self.world.next_probe(), &self.plan)
        };
        let (mut first, mut second, written) =
            (probe("first"), probe("second"), partitions.clone());
        let formed = crowd.spare().spawn(async move {
            first.get_ready().await;
            first.write_once(&written).await;
            second.get_ready().await;
            second
        });
        let formed = timeout(FORMS, formed)
            .await
            .map_err(|_| "the cluster does not form")?;
        let second = formed.expect("no fault hits a client's machine");
        self.settled(&all).await?;
        self.world.note(format_args!("slow: formed"));

        let before = events::counts();
        clock::sleep(STABLE).await;
        false_alarm(&before)?;

        let controller = self
            .cluster
            .broker(self.world.controller())
            .ok_or("no controller is known")?;
        timeline::fault(format!("stop the controller, {}", controller.name));
        self.world.tell_away(vec![controller.address()]);
        match draw::below(4) {
            0 => controller.pause(),
            _ => self.stop(controller).await,
        }
        let written = crowd
            .spare()
            .spawn(async move { second.write_once(&partitions).await });
        let written = timeout(FAILS_OVER, written)
            .await
            .map_err(|_| "the cluster does not fail over")?;
        written.expect("no fault hits a client's machine");
        self.world.tell_away(Vec::new());
        self.world.note(format_args!("slow: failed over"));
        Ok(())
    }
}
