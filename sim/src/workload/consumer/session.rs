//! A consumer's fetch session with one broker (KIP-227).

use highwater_core::wire::generated::fetch_request::{FetchPartition, ForgottenTopic};
use highwater_core::wire::generated::{FetchRequest, FetchResponse};

#[derive(Debug, Default)]
pub(super) struct Session {
    id: i32,
    epoch: i32,
    /// What the broker has cached.
    partitions: Vec<FetchPartition>,
}

impl Session {
    /// Reduces a full request for one topic to what has changed.
    pub(super) fn shorten(&mut self, request: &mut FetchRequest) {
        (request.session_id, request.session_epoch) = (self.id, self.epoch);
        let topic = &mut request.topics[0];
        let cached = std::mem::replace(&mut self.partitions, topic.partitions.clone());
        let mut partitions = Vec::from_iter(cached.iter().map(|row| row.partition));
        partitions.retain(|number| topic.partitions.iter().all(|row| row.partition != *number));
        if !partitions.is_empty() {
            request.forgotten_topics_data.push(ForgottenTopic {
                topic: topic.topic.clone(),
                topic_id: topic.topic_id,
                partitions,
            });
        }
        topic.partitions.retain(|row| !cached.contains(row));
        request.topics.retain(|topic| !topic.partitions.is_empty());
    }

    /// Returns the session for the next request, unless the broker has none.
    pub(super) fn advance(self, response: &FetchResponse) -> Option<Self> {
        (response.error_code == 0 && response.session_id != 0).then_some(Self {
            id: response.session_id,
            epoch: self.epoch + 1,
            ..self
        })
    }
}
