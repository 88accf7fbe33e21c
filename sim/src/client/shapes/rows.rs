//! Adds, repeats and reorders the rows of a request, and undoes that in its response.

use highwater_core::wire::generated::*;
use highwater_core::wire::{Str, Uuid};

use super::Destination;
use crate::library::draw;
use crate::topic::Topic;
use crate::world::World;

/// No topic has this name or id, and no group has this name.
pub(super) const ABSENT: Key = (Str::from_static("absent"), Uuid([7; 16]));

/// No topic has this partition.
const ABSENT_PARTITION: i32 = 99;

/// A topic's name and id, of which a version has only one.
pub(super) type Key = (Str, Uuid);

/// A topic and a partition.
pub(super) type Place = (Key, i32);

/// The rows of one topic, in a request or a response.
pub(super) trait Entry {
    type Row: Clone;

    fn new(key: Key, rows: Vec<Self::Row>) -> Self;
    fn key(&self) -> Key;
    fn rows(&mut self) -> &mut Vec<Self::Row>;
    fn partition(row: &Self::Row) -> i32;
}

macro_rules! entries {
    ($($module:ident::$entry:ident { $name:ident $(, $id:ident)?; $rows:ident: $row:ty $(=> $index:ident)? })+) => {$(
        const _: () = {
            use $module::*;

            impl Entry for $entry {
                type Row = $row;

                fn new(key: Key, rows: Vec<$row>) -> Self {
                    Self { $name: key.0, $($id: key.1,)? $rows: rows }
                }

                fn key(&self) -> Key {
                    let ids = [Uuid::ZERO $(, self.$id)?];
                    (self.$name.clone(), ids[ids.len() - 1])
                }

                fn rows(&mut self) -> &mut Vec<$row> {
                    &mut self.$rows
                }

                fn partition(row: &$row) -> i32 {
                    (*row)$(.$index)?
                }
            }
        };
    )+};
}

entries! {
    produce_request::TopicProduceData { name, topic_id; partition_data: PartitionProduceData => index }
    produce_response::TopicProduceResponse { name, topic_id; partition_responses: PartitionProduceResponse => index }
    fetch_request::FetchTopic { topic, topic_id; partitions: FetchPartition => partition }
    fetch_request::ForgottenTopic { topic, topic_id; partitions: i32 }
    fetch_response::FetchableTopicResponse { topic, topic_id; partitions: PartitionData => partition_index }
    list_offsets_request::ListOffsetsTopic { name; partitions: ListOffsetsPartition => partition_index }
    list_offsets_response::ListOffsetsTopicResponse { name; partitions: ListOffsetsPartitionResponse => partition_index }
    delete_records_request::DeleteRecordsTopic { name; partitions: DeleteRecordsPartition => partition_index }
    delete_records_response::DeleteRecordsTopicResult { name; partitions: DeleteRecordsPartitionResult => partition_index }
    offset_commit_request::OffsetCommitRequestTopic { name, topic_id; partitions: OffsetCommitRequestPartition => partition_index }
    offset_commit_response::OffsetCommitResponseTopic { name, topic_id; partitions: OffsetCommitResponsePartition => partition_index }
    txn_offset_commit_request::TxnOffsetCommitRequestTopic { name, topic_id; partitions: TxnOffsetCommitRequestPartition => partition_index }
    txn_offset_commit_response::TxnOffsetCommitResponseTopic { name, topic_id; partitions: TxnOffsetCommitResponsePartition => partition_index }
    offset_fetch_request::OffsetFetchRequestTopic { name; partition_indexes: i32 }
    offset_fetch_response::OffsetFetchResponseTopic { name; partitions: OffsetFetchResponsePartition => partition_index }
    offset_fetch_request::OffsetFetchRequestTopics { name, topic_id; partition_indexes: i32 }
    offset_fetch_response::OffsetFetchResponseTopics { name, topic_id; partitions: OffsetFetchResponsePartitions => partition_index }
    add_partitions_to_txn_request::AddPartitionsToTxnTopic { name; partitions: i32 }
    add_partitions_to_txn_response::AddPartitionsToTxnTopicResult { name; results_by_partition: AddPartitionsToTxnPartitionResult => partition_index }
}

/// A partition that can be added to a request.
pub(super) struct Other {
    pub(super) place: Place,
    /// `None` if the partition does not exist.
    pub(super) topic: Option<Topic>,
}

impl Other {
    pub(super) fn partition(&self) -> i32 {
        self.place.1
    }
}

impl Destination<'_> {
    /// Draws partitions to add. Mostly the destination leads them all, because an error ends a fetch's wait.
    pub(super) fn draw_others(&self, by_id: bool) -> Vec<Other> {
        let (world, has_errors) = (&self.client.world, draw::percent(30));
        let other = |(name, id): Key, partition, topic| {
            let key = match by_id {
                true => (Str::default(), id),
                false => (name, Uuid::ZERO),
            };
            Other {
                place: (key, partition),
                topic,
            }
        };
        let mut others = Vec::from_iter(has_errors.then(|| other(ABSENT, 0, None)));
        for topic in world.topics.iter() {
            let Some((id, _)) = world.lasting_topic(&topic.name) else {
                continue;
            };
            let key = (topic.name.clone(), id);
            others.extend(has_errors.then(|| other(key.clone(), ABSENT_PARTITION, None)));
            for partition in 0..topic.partition_count() {
                let name = format!("{}-{partition}", topic.name);
                if has_errors || world.is_latest_leader(self.address, &name) {
                    others.push(other(key.clone(), partition, Some(topic.clone())));
                }
            }
        }
        others.retain(|_| draw::percent(60));
        others
    }
}

/// Replaces the names of the topics by their ids. Changes nothing, and returns false, unless all are known.
pub(super) fn use_ids<E: Entry>(world: &World, entries: &mut [E]) -> bool {
    let ids = entries
        .iter()
        .map(|entry| world.lasting_topic(&entry.key().0));
    let Some(ids) = ids.collect::<Option<Vec<_>>>() else {
        return false;
    };
    for (entry, (id, _)) in entries.iter_mut().zip(ids) {
        *entry = E::new((Str::default(), id), std::mem::take(entry.rows()));
    }
    true
}

/// What an API allows besides any order.
#[derive(Clone, Copy, Default)]
pub(super) struct Freedom {
    /// A row may occur twice.
    pub(super) repeats: bool,
    /// A topic may have several entries.
    pub(super) splits: bool,
}

/// The rows of a varied request. `M` is what the layer keeps to check the response for an added row.
pub(super) struct Layout<M> {
    own: Vec<Place>,
    added: Vec<(Place, M)>,
}

impl<M> Layout<M> {
    /// Adds a row for each of `others` that the request lacks and for which `row` returns one, and shuffles all rows.
    pub(super) fn vary<E: Entry>(
        entries: &mut Vec<E>,
        freedom: Freedom,
        others: Vec<Other>,
        mut row: impl FnMut(&Other) -> Option<(E::Row, M)>,
    ) -> Self {
        let mut rows = flatten(entries);
        let own = Vec::from_iter(rows.iter().map(|(place, _)| place.clone()));
        let mut added = Vec::new();
        for other in others.iter().filter(|other| !own.contains(&other.place)) {
            if let Some((row, memo)) = row(other) {
                rows.push((other.place.clone(), row));
                added.push((other.place.clone(), memo));
            }
        }
        if freedom.repeats {
            repeat_one(&mut rows);
        }
        draw::shuffle(&mut rows);
        *entries = group(rows, freedom.splits && draw::percent(30));
        Self { own, added }
    }

    pub(super) fn added(&self) -> impl Iterator<Item = &Place> {
        self.added.iter().map(|(place, _)| place)
    }

    /// Checks that a response has the rows of the request.
    pub(super) fn check<E: Entry>(&self, entries: &mut [E]) -> Result<(), String> {
        let mut answered = Vec::new();
        for entry in entries {
            let key = entry.key();
            let rows = entry.rows().iter();
            answered.extend(rows.map(|row| (key.clone(), E::partition(row))));
        }
        check_same(self.own.iter().chain(self.added()), &answered)
    }

    /// Takes the added rows out of a response, and returns them. The others get the order of the original request.
    pub(super) fn restore<E: Entry>(self, entries: &mut Vec<E>) -> Vec<(M, E::Row)> {
        let mut rows = flatten(entries);
        let mut take = |wanted: &Place| {
            let same = Vec::from_iter(rows.extract_if(.., |(place, _)| place == wanted));
            same.into_iter().next()
        };
        let mut own = Vec::from_iter(self.own.iter().filter_map(&mut take));
        let added = self.added.into_iter();
        let added = Vec::from_iter(added.filter_map(|(place, memo)| Some((memo, take(&place)?.1))));
        // A fetch session also reports partitions that the request does not name.
        own.extend(rows);
        *entries = group(own, false);
        added
    }
}

/// For added rows whose responses need no check of their own.
impl Layout<()> {
    pub(super) fn restore_rows<E: Entry>(
        self,
        entries: &mut Vec<E>,
        has_all: bool,
    ) -> Result<(), String> {
        if has_all {
            self.check(entries)?;
        }
        self.restore(entries);
        Ok(())
    }
}

/// Checks that both have the same items, in any order and number.
pub(super) fn check_same<'a, T: PartialEq + std::fmt::Debug>(
    requested: impl IntoIterator<Item = &'a T>,
    answered: &'a [T],
) -> Result<(), String> {
    let requested = Vec::from_iter(requested);
    if let Some(missing) = requested.iter().find(|one| !answered.contains(one)) {
        return Err(format!("the response lacks {missing:?}"));
    }
    match answered.iter().find(|one| !requested.contains(one)) {
        Some(extra) => Err(format!("{extra:?} was not requested")),
        None => Ok(()),
    }
}

/// Sometimes adds one of the items again.
pub(super) fn repeat_one<T: Clone>(items: &mut Vec<T>) {
    if !items.is_empty() && draw::percent(20) {
        items.push(draw::pick(items));
    }
}

fn flatten<E: Entry>(entries: &mut Vec<E>) -> Vec<(Place, E::Row)> {
    let mut flat = Vec::new();
    for mut entry in entries.drain(..) {
        let key = entry.key();
        let rows = entry.rows().drain(..);
        flat.extend(rows.map(|row| ((key.clone(), E::partition(&row)), row)));
    }
    flat
}

/// With `splits`, only neighbouring rows share an entry, as in the Java consumer's fetches.
fn group<E: Entry>(rows: Vec<(Place, E::Row)>, splits: bool) -> Vec<E> {
    let mut entries: Vec<E> = Vec::new();
    for ((key, _), row) in rows {
        let first = entries.len().saturating_sub(1) * usize::from(splits);
        match entries[first..].iter_mut().find(|one| one.key() == key) {
            Some(entry) => entry.rows().push(row),
            None => entries.push(E::new(key, vec![row])),
        }
    }
    entries
}

#[cfg(test)]
mod tests {
    use offset_fetch_request::OffsetFetchRequestTopic;

    use super::*;

    #[test]
    fn a_workload_gets_its_own_rows_in_its_own_order_and_a_missing_row_is_seen() {
        madsim::runtime::Runtime::new().block_on(async {
            let key = |name| (Str::from_static(name), Uuid::ZERO);
            let original = vec![OffsetFetchRequestTopic::new(key("a"), vec![2, 0, 1])];
            for _ in 0..50 {
                let others = [("a", 0), ("a", 3), ("b", 0)].map(|(name, partition)| Other {
                    place: (key(name), partition),
                    topic: None,
                });
                let freedom = Freedom {
                    repeats: true,
                    splits: true,
                };
                let mut entries = original.clone();
                let layout = Layout::vary(&mut entries, freedom, others.into(), |other| {
                    Some((other.partition(), other.place.0.0.clone()))
                });
                assert_eq!(layout.check(&mut entries), Ok(()));
                assert!(layout.check(&mut original.clone()).is_err());
                let added = layout.restore(&mut entries);
                assert_eq!(added, [("a".into(), 3), ("b".into(), 0)]);
                assert_eq!(entries, original);
            }
        });
    }
}
