//! Committed offsets: how far a group is.

use std::collections::BTreeMap;

use highwater_core::Offset;
use highwater_core::wire::Str;
use highwater_core::wire::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use highwater_core::wire::generated::{
    OffsetCommitRequest, OffsetCommitResponse, OffsetFetchRequest, OffsetFetchResponse,
};

use highwater_core::wire::generated::offset_fetch_request::OffsetFetchRequestTopic;

use crate::assign::Share;
use crate::client::{Client, Verdict, Whom};
use crate::error::Error;

/// Offsets to commit, by topic and then by partition.
pub type Committed = BTreeMap<String, BTreeMap<i32, Offset>>;

impl Client {
    /// All offsets that a group has committed. A group that does not exist has none.
    ///
    /// # Errors
    /// If the coordinator does not tell.
    pub async fn committed(&mut self, group: &str) -> Result<Committed, Error> {
        self.stored_offsets(group).await.map(without_negative)
    }

    /// As [`Self::committed`], with the negative offsets that some clients commit in order to have none.
    #[doc(hidden)]
    pub async fn stored_offsets(&mut self, group: &str) -> Result<Committed, Error> {
        self.fetch_offsets(group, None).await
    }

    /// Returns the committed offsets of these partitions, once no open transaction has offsets for them (KIP-447).
    #[doc(hidden)]
    pub async fn stable_offsets(
        &mut self,
        group: &str,
        partitions: &Share,
    ) -> Result<Committed, Error> {
        let topics = partitions
            .iter()
            .map(|(topic, partitions)| OffsetFetchRequestTopic {
                name: topic.as_str().into(),
                partition_indexes: partitions.clone(),
            });
        let offsets = self.fetch_offsets(group, Some(topics.collect())).await;
        offsets.map(without_negative)
    }

    async fn fetch_offsets(
        &mut self,
        group: &str,
        topics: Option<Vec<OffsetFetchRequestTopic>>,
    ) -> Result<Committed, Error> {
        let request = OffsetFetchRequest {
            group_id: group.into(),
            require_stable: topics.is_some(),
            topics,
            ..OffsetFetchRequest::default()
        };
        let what = format!("offsets of group {group}");
        let answer = self
            .ask(Whom::Coordinator(group), &what, &request, told)
            .await?;
        let topics = answer.topics.into_iter().map(|topic| {
            let partitions = topic.partitions.into_iter();
            let offsets = partitions.map(|one| (one.partition_index, one.committed_offset));
            (topic.name.to_string(), offsets.collect())
        });
        Ok(topics.collect())
    }

    /// Commits offsets for a member of a group, by its id and generation; without an id and with generation -1 for a group
    /// that has no members.
    ///
    /// # Errors
    /// If one of them is refused.
    pub async fn commit(
        &mut self,
        group: &str,
        member: (Str, i32),
        topic: &str,
        offsets: &BTreeMap<i32, Offset>,
    ) -> Result<(), Error> {
        let offsets = Committed::from([(topic.to_owned(), offsets.clone())]);
        self.commit_all(group, member, &offsets).await
    }

    /// Like [`Client::commit`], but commits offsets in several topics with one request.
    ///
    /// # Errors
    /// If the coordinator rejects any of the offsets.
    pub async fn commit_all(
        &mut self,
        group: &str,
        (member_id, generation): (Str, i32),
        offsets: &Committed,
    ) -> Result<(), Error> {
        let topics = offsets.iter().map(|(topic, offsets)| {
            let partitions =
                offsets
                    .iter()
                    .map(|(partition, offset)| OffsetCommitRequestPartition {
                        partition_index: *partition,
                        committed_offset: *offset,
                        committed_metadata: Some(Str::default()),
                        ..OffsetCommitRequestPartition::default()
                    });
            OffsetCommitRequestTopic {
                name: topic.as_str().into(),
                partitions: partitions.collect(),
                ..OffsetCommitRequestTopic::default()
            }
        });
        let request = OffsetCommitRequest {
            group_id: group.into(),
            generation_id_or_member_epoch: generation,
            member_id,
            topics: topics.collect(),
            ..OffsetCommitRequest::default()
        };
        let what = format!("offsets of group {group}");
        self.ask(Whom::Coordinator(group), &what, &request, refused)
            .await?;
        Ok(())
    }
}

fn without_negative(mut offsets: Committed) -> Committed {
    for partitions in offsets.values_mut() {
        partitions.retain(|_, offset| *offset >= 0);
    }
    offsets
}

fn told(answer: &OffsetFetchResponse) -> Verdict {
    let partitions = answer.topics.iter().flat_map(|topic| &topic.partitions);
    let codes = partitions.map(|one| one.error_code);
    let worst = [answer.error_code]
        .into_iter()
        .chain(codes)
        .find(|code| *code != 0);
    (worst.unwrap_or(0), None)
}

fn refused(answer: &OffsetCommitResponse) -> Verdict {
    let partitions = answer.topics.iter().flat_map(|topic| &topic.partitions);
    let worst = partitions.map(|one| one.error_code).find(|code| *code != 0);
    (worst.unwrap_or(0), None)
}
