//! Creates a topic with its features. While the faults last it trims the topic, adds partitions and switches configs.

use highwater_client::Config;
use highwater_io_sim::clock;

use super::find_leader;
use crate::client::Client;
use crate::events::{self, Kind};
use crate::exclusions::Exclusion;
use crate::inside::deletions;
use crate::library::draw;
use crate::plan::Feature;
use crate::topic::Topic;
use crate::workload::application;
use crate::world::TOPIC;

const MAX_PARTITIONS: i32 = 5;
const TIERING: &str = "remote.storage.enable";

pub(crate) struct Admin {
    client: Client,
    topic: Topic,
    /// Uploaded segments stay on the disks, so turning tiering off must lose nothing.
    keeps_local: bool,
    is_tiered: bool,
}

impl Admin {
    pub(crate) fn new(client: Client) -> Self {
        let topic = client.topic.clone();
        let may_switch = topic.has(Feature::Reconfigured) && !topic.has(Feature::Compacted);
        Self {
            keeps_local: may_switch && draw::percent(60),
            is_tiered: !may_switch || draw::percent(70),
            topic,
            client,
        }
    }

    fn codec(&self) -> &'static str {
        if self.client.world.uses_zstd {
            "zstd"
        } else {
            "lz4"
        }
    }

    fn draw_configs(&self) -> Vec<(&'static str, &'static str)> {
        let (topic, mut configs) = (&self.topic, Vec::new());
        if topic.has(Feature::Compacted) {
            configs.push((
                "cleanup.policy",
                if topic.has(Feature::Trimmed) {
                    "compact,delete"
                } else {
                    "compact"
                },
            ));
        }
        if topic.has(Feature::Compacted) || topic.has(Feature::Tiered) {
            // With the default segment size, nothing else seals a segment.
            configs.push(("segment.ms", "2000"));
        }
        if topic.has(Feature::Trimmed) && draw::percent(25) {
            topic.contents().has_retention = true;
            configs.push(("retention.bytes", "4000"));
        }
        if topic.has(Feature::Compressed) {
            configs.push(("compression.type", draw::pick(&["producer", self.codec()])));
        }
        if topic.has(Feature::Tiered) {
            configs.push(("remote.log.delete.on.disable", "true"));
            configs.extend(self.is_tiered.then_some((TIERING, "true")));
            let local_retention = [
                ("local.retention.bytes", "0"),
                ("local.retention.bytes", "1500"),
                ("local.retention.bytes", "3000"),
                ("local.retention.ms", "1000"),
            ];
            configs.extend((!self.keeps_local).then(|| draw::pick(&local_retention)));
            // The topic of every seed keeps all its records.
            if topic.name != TOPIC && draw::percent(30) {
                let (text, ms) = draw::pick(&[("3000", 3_000), ("10000", 10_000)]);
                topic.contents().retention_ms = Some(ms);
                configs.push(("retention.ms", text));
            }
        }
        configs
    }

    pub(crate) async fn run(mut self, config: Config, replication_factor: i16) {
        let (topic, configs) = (self.topic.clone(), self.draw_configs());
        self.client
            .world
            .note(format_args!("{} gets the configs {configs:?}", topic.name));
        application::create_topic(
            &config,
            &topic.name,
            topic.partitions,
            replication_factor,
            &configs,
        )
        .await;
        topic.created.tell();
        while !self.client.world.is_eased() {
            clock::sleep(draw::ms(100..if topic.is_quiet { 400 } else { 1_000 })).await;
            if topic.has(Feature::Trimmed) {
                self.trim().await;
            }
            if topic.has(Feature::Growing)
                && topic.partition_count() < MAX_PARTITIONS
                && draw::percent(40)
            {
                self.grow().await;
            }
            if topic.has(Feature::Reconfigured) {
                self.switch_config().await;
            }
        }
    }

    async fn trim(&mut self) {
        let (topic, partition) = (&self.topic, self.topic.draw_partition());
        let Some(leader) = find_leader(&mut self.client, partition).await else {
            return;
        };
        let below = if topic.is_quiet {
            i64::MAX
        } else {
            draw::below(topic.high_watermarks().greatest(partition) as u64 + 1) as i64
        };
        topic.contents().on_delete_records(partition, below);
        deletions::on_request(&topic.name, partition);
        // -1 stands for the high watermark, which may lie within an open transaction.
        let offset = if topic.is_quiet { -1 } else { below };
        let result = self
            .client
            .delete_below(&leader, &topic.name, partition, offset)
            .await;
        self.client.world.note(format_args!(
            "{}-{partition} is trimmed to {offset}: {result:?}",
            topic.name
        ));
        if let Ok((0, start @ 1..)) = result {
            deletions::on_acknowledged(&topic.name, partition, start);
            events::effect(Feature::Trimmed);
        }
    }

    async fn grow(&mut self) {
        let (name, count) = (&self.topic.name, self.topic.partition_count() + 1);
        self.topic.contents().requested_partitions = count;
        while find_leader(&mut self.client, count - 1).await.is_none() {
            _ = self.client.grow(name.clone(), count).await;
        }
        self.topic.contents().partition_count = count;
    }

    async fn switch_config(&mut self) {
        let topic = &self.topic;
        let mut choices = vec![("segment.ms", draw::pick(&["300", "5000"]))];
        // It is never raised above the plan's, because recovery expects that ISR to suffice. A rollback afterwards needs the plan's again.
        let lowers_min_isr = draw::percent(30) && !self.client.world.is_eased();
        choices.extend(lowers_min_isr.then_some(("min.insync.replicas", "1")));
        if topic.has(Feature::Compacted) {
            choices.push((
                "cleanup.policy",
                draw::pick(&["compact", "compact,delete", "delete"]),
            ));
        }
        if topic.has(Feature::Compressed) {
            choices.push((
                "compression.type",
                draw::pick(&["producer", self.codec(), "snappy", "uncompressed"]),
            ));
        }
        if topic.has(Feature::Tiered)
            && !Exclusion::TieringAfterCompaction
                .applies_if(!self.is_tiered && topic.has(Feature::Compacted))
        {
            choices.push((TIERING, if self.is_tiered { "false" } else { "true" }));
        }
        let (key, value) = draw::pick(&choices);
        if key == TIERING {
            topic.contents().has_retention |= self.is_tiered && !self.keeps_local;
            self.is_tiered = !self.is_tiered;
        }
        let result = self
            .client
            .configure(topic.name.clone(), key.into(), value.into())
            .await;
        self.client.world.note(format_args!(
            "{} gets {key}={value}: {result:?}",
            topic.name
        ));
        if let Ok(true) = result {
            events::effect(Feature::Reconfigured);
            match key {
                TIERING => events::cover(Kind::TieringSwitched),
                "cleanup.policy" => events::cover(Kind::TablePolicyChanged),
                _ => {}
            }
        }
    }
}
