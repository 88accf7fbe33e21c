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
