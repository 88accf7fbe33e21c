//! The metrics that Kafka operators alert on: controller, brokers, ISR changes, errors and traffic by topic.

use std::fmt;
use std::sync::atomic::Ordering;

use highwater_core::ErrorCode;
use highwater_core::wire::frame;
use prometheus_client::encoding::{DescriptorEncoder, EncodeLabelSet, NoLabelSet};
use prometheus_client::metrics::MetricType;

use super::{Page, gauge, gauges};

/// Writes a counter with a row for each set of labels.
fn counters<L: EncodeLabelSet>(
    to: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    rows: impl Iterator<Item = (L, u64)>,
) -> fmt::Result {
    let mut counter = to.encode_descriptor(name, help, None, MetricType::Counter)?;
    for (labels, value) in rows {
        counter
            .encode_family(&labels)?
            .encode_counter::<NoLabelSet, _, f64>(&value, None)?;
    }
    Ok(())
}

/// Returns Kafka's name of an error code, such as `NOT_LEADER_OR_FOLLOWER`.
fn error_name(code: i16) -> String {
    let variant = match ErrorCode::from_code(code) {
        Some(ErrorCode::InvalidTopic) => "InvalidTopicException".to_owned(),
        Some(error) => format!("{error:?}"),
        None => code.to_string(),
    };
    let mut name = String::new();
    for letter in variant.chars() {
        if letter.is_ascii_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_uppercase());
    }
    name
}

impl Page {
    pub(super) fn cluster(&self, to: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let has_quorum = self.counts.has_quorum.load(Ordering::Relaxed);
        let help = "1 if this node is in contact with the controller quorum, otherwise 0.";
        gauge(
            to,
            "highwater_quorum_available",
            help,
            u32::from(has_quorum),
        )?;
        let help = "1 on the active controller, otherwise 0. The sum over a cluster must be 1.";
        gauge(
            to,
            "highwater_controller_active",
            help,
            u32::from(self.status.is_controller && has_quorum),
        )?;
        let brokers = [
            ("active", self.cluster.active_brokers),
            ("fenced", self.cluster.fenced_brokers),
        ];
        let help = "Registered brokers of the cluster, by state.";
        gauges(
            to,
            "highwater_brokers",
            help,
            brokers
                .into_iter()
                .map(|(state, count)| ([("state", state)], count)),
        )?;
        let help = "Partitions of the cluster that have no live leader, plus those whose leader is this broker and has a failed log.";
        gauge(
            to,
            "highwater_partitions_offline",
            help,
            self.cluster.offline_partitions + self.status.failed_leaders,
        )?;
        let counts = &self.counts;
        for (name, help, count) in [
            (
                "highwater_isr_shrinks",
                "Replicas that left the ISR of a partition that this broker leads.",
                &counts.isr_shrinks,
            ),
            (
                "highwater_isr_expands",
                "Replicas that joined the ISR of a partition that this broker leads.",
                &counts.isr_expands,
            ),
            (
                "highwater_leaderships_started",
                "Times that this broker became the leader of a partition.",
                &counts.leaderships,
            ),
            (
                "highwater_group_rebalances",
                "Rebalances completed by the groups that this broker coordinates.",
                &counts.rebalances,
            ),
        ] {
            let mut counter = to.encode_descriptor(name, help, None, MetricType::Counter)?;
            counter.encode_counter::<NoLabelSet, _, f64>(&count.load(Ordering::Relaxed), None)?;
        }
        Ok(())
    }

    pub(super) fn errors(&self, to: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let rows = self
            .counts
            .errors()
            .into_iter()
            .filter_map(|((key, code), count)| {
                let api = frame::apis().iter().find(|api| api.key == key)?;
                Some((
                    [("api", api.name.to_owned()), ("error", error_name(code))],
                    count,
                ))
            });
        let help = "Error codes in responses. A response counts once for each partition or other item that has an error.";
        counters(to, "highwater_request_errors", help, rows)?;
        for (name, help, counter) in [
            (
                "highwater_authentication_failures",
                "Failed TLS handshakes and SASL logins.",
                &self.counts.failed_logins,
            ),
            (
                "highwater_authorization_denials",
                "Requests that the authorizer denied, as a whole or in part.",
                &self.counts.denials,
            ),
            (
                "highwater_throttles",
                "Responses with a throttle, and connections that a quota delayed or closed.",
                &self.counts.throttles,
            ),
        ] {
            let mut metric = to.encode_descriptor(name, help, None, MetricType::Counter)?;
            metric.encode_counter::<NoLabelSet, _, u64>(&counter.load(Ordering::Relaxed), None)?;
        }
        Ok(())
    }

    pub(super) fn topics(&self, to: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let logs = self.partitions.iter().map(|one| (one.log, &one.topic));
        let topics = self.counts.topic_bytes(logs);
        let help = "Record bytes that this broker appended to the topic as a leader.";
        let rows = topics
            .iter()
            .map(|(topic, bytes)| ([("topic", topic.as_str())], bytes.received));
        counters(to, "highwater_topic_received_bytes", help, rows)?;
        let help = "Record bytes of the topic that this broker sent to consumers.";
        let rows = topics
            .iter()
            .map(|(topic, bytes)| ([("topic", topic.as_str())], bytes.sent));
        counters(to, "highwater_topic_sent_bytes", help, rows)
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn errors_have_kafkas_names() {
        assert_eq!(
            [6, 17, 999].map(super::error_name),
            ["NOT_LEADER_OR_FOLLOWER", "INVALID_TOPIC_EXCEPTION", "999"]
        );
    }
}
