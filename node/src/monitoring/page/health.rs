//! The conditions of `highwater cluster health` that no other metric shows.

use std::fmt;
use std::sync::atomic::Ordering;

use prometheus_client::encoding::{DescriptorEncoder, NoLabelSet};
use prometheus_client::metrics::MetricType;

use super::{Page, gauge, gauges};

impl Page {
    pub(super) fn health(&self, to: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let help =
            "Voters that the active controller has not heard from lately. It is 0 on other nodes.";
        gauge(to, "highwater_voters_silent", help, self.silent_voters)?;
        let help = "Internal topics that have fewer replicas than are configured, although the cluster has more brokers.";
        gauge(
            to,
            "highwater_internal_topics_short",
            help,
            self.status.short_internal_topics,
        )?;
        let status = &self.status;
        for (name, help, value) in [
            (
                "highwater_replicas_lost",
                "Partitions whose only replica, on this broker, has restarted empty because its data directory was replaced.",
                status.lost_replicas,
            ),
            (
                "highwater_remote_partitions_lost",
                "Tiered partitions for which this broker has found an object missing or corrupt.",
                status.lost_objects,
            ),
            (
                "highwater_remote_partitions_unreadable",
                "Tiered partitions for which a read of an object has failed on this broker, and has not succeeded since.",
                status.unreadable_objects,
            ),
            (
                "highwater_remote_store_failing",
                "1 if the object store is unreachable or full, or rejects this broker.",
                status.is_store_failing.into(),
            ),
            (
                "highwater_remote_store_wrong",
                "1 if this broker's object store is not the cluster's.",
                status.has_wrong_store.into(),
            ),
            (
                "highwater_remote_other_histories",
                "Markers of copies of this cluster, and of clusters that read its objects. No object is deleted while there is one.",
                status.other_histories,
            ),
        ] {
            gauge(to, name, help, value)?;
        }
        let (counts, quarantined_bytes) = &self.findings;
        let help = "What this node knows to be wrong, by kind. `highwater cluster health` has the details and the remedy.";
        let counts = counts
            .iter()
            .map(|(kind, count)| ([("kind", kind.name())], *count));
        gauges(to, "highwater_findings", help, counts)?;
        if let Some(bytes) = *quarantined_bytes {
            let help = "Bytes of the quarantined directories, which retention does not delete.";
            gauge(to, "highwater_quarantined_bytes", help, bytes)?;
        }
        let help = "This broker's defaults for durability and retention, as labels. They should be equal on all brokers.";
        let defaults = self
            .defaults
            .iter()
            .map(|(key, value)| ([("key", *key), ("value", value)], 1));
        gauges(to, "highwater_default", help, defaults)?;
        let help = "Times that a broker returned without the last copy of a partition, while this node was the active controller.";
        let mut losses =
            to.encode_descriptor("highwater_data_losses", help, None, MetricType::Counter)?;
        losses.encode_counter::<NoLabelSet, _, f64>(
            &self.counts.data_losses.load(Ordering::Relaxed),
            None,
        )
    }
}
