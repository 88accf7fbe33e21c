//! What holds between the nodes of a cluster: judges over who was seen to lead, and over the copies of a log that nodes
//! have on their disks.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;

use super::history::Violation;
use crate::ids::{BrokerId, Epoch, Offset};
use crate::records::read::{Records, StoredRecord};
use crate::records::{Marker, check_stored};

/// A broker was said to lead a partition in an epoch.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Reign {
    /// The topic.
    pub topic: String,
    /// The partition's number.
    pub partition: i32,
    /// The leader's epoch.
    pub epoch: Epoch,
    /// Who leads.
    pub leader: BrokerId,
}

/// ELECT: an epoch of a partition has one leader.
///
/// # Errors
/// The first epoch with two.
pub fn one_leader(reigns: &BTreeSet<Reign>) -> Result<(), Violation> {
    let mut leaders: BTreeMap<(&str, i32, Epoch), BrokerId> = BTreeMap::new();
    for reign in reigns {
        let Reign {
            topic,
            partition,
            epoch,
            leader,
        } = reign;
        let first = *leaders
            .entry((topic, *partition, *epoch))
            .or_insert(*leader);
        if first != *leader {
            return Err(Violation {
                property: "one-leader",
                what: format!(
                    "{first} and {leader} both lead partition {partition} of {topic} in epoch {epoch}"
                ),
            });
        }
    }
    Ok(())
}

/// A broker's copy of a log.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Copy {
    /// Whose it is.
    pub broker: BrokerId,
    /// Where its first segment begins.
    pub start: Offset,
    /// All segments, one after the other.
    pub bytes: Bytes,
}

/// REPL: the copies of a log hold the same batches, byte for byte, from where all have begun up to where the shortest ends.
/// Only for a cluster at rest: before that, the end of a copy may have yet to be cut.
///
/// # Errors
/// The first batch that differs, or is not intact.
pub fn copies_agree(copies: &[Copy]) -> Result<(), Violation> {
    let mut first: Option<(BrokerId, Vec<(Offset, Bytes)>)> = None;
    let start = common_start(copies);
    for copy in copies {
        let batches = batches(copy, start)?;
        let Some((broker, expected)) = &first else {
            first = Some((copy.broker, batches));
            continue;
        };
        let mut pairs = expected.iter().zip(&batches);
        if let Some((one, other)) = pairs.find(|(one, other)| one != other) {
            return Err(Violation {
                property: "replicas-agree",
                what: format!(
                    "{broker} has a batch at {}, where {} has another at {}",
                    one.0, copy.broker, other.0
                ),
            });
        }
    }
    Ok(())
}

/// REPL: the copies of a log end at the same offset. Only for a cluster at rest in which everybody is in sync.
///
/// # Errors
/// A copy that ends elsewhere than the first, or is not intact.
pub fn copies_are_whole(copies: &[Copy]) -> Result<(), Violation> {
    let mut first: Option<(BrokerId, usize)> = None;
    let start = common_start(copies);
    for copy in copies {
        let batches = batches(copy, start)?;
        let len = batches.iter().map(|(_, batch)| batch.len()).sum();
        let broker = copy.broker;
        let (other, expected) = *first.get_or_insert((broker, len));
        if len != expected {
            return Err(Violation {
                property: "replicas-converge",
                what: format!("{other} has {expected} bytes from {start} on, {broker} has {len}"),
            });
        }
    }
    Ok(())
}

/// REPL, of a log of which each broker keeps the latest record of each key by itself: the copies end at the same offset and have no
/// gap, what two of them have is the same in both, and so is the value of each key. A key that was deleted may be known or not.
/// The records must not be compressed. Only for a cluster at rest in which everybody is in sync.
///
/// # Errors
/// The first record, key or end that differs, or a copy that is not intact.
pub fn compacted_copies_agree(copies: &[Copy]) -> Result<(), Violation> {
    let mut first: Option<(BrokerId, Compacted)> = None;
    for copy in copies {
        let compacted = Compacted::of(copy)?;
        let Some((broker, expected)) = &first else {
            first = Some((copy.broker, compacted));
            continue;
        };
        let both = (broker, copy.broker);
        if expected.end != compacted.end {
            return Err(Violation {
                property: "replicas-converge",
                what: format!("{both:?} end at {} and {}", expected.end, compacted.end),
            });
        }
        let differs = |(at, record): &(&Offset, &StoredRecord)| {
            compacted
                .records
                .get(*at)
                .is_some_and(|other| other != *record)
        };
        if let Some((at, _)) = expected.records.iter().find(differs) {
            return Err(Violation {
                property: "replicas-agree",
                what: format!("{both:?} have different records at {at}"),
            });
        }
        let (one, other) = (expected.values(), compacted.values());
        let keys = one.keys().chain(other.keys());
        if let Some(key) = keys.copied().find(|key| one.get(key) != other.get(key)) {
            let at = |values: &BTreeMap<_, (Offset, _)>| values.get(key).map(|found| found.0);
            return Err(Violation {
                property: "replicas-agree",
                what: format!(
                    "{both:?} disagree on the latest record of key {key:?}: offsets {:?} and {:?}",
                    at(&one),
                    at(&other)
                ),
            });
        }
    }
    Ok(())
}

/// What a copy of a compacted log says.
struct Compacted {
    end: Offset,
    records: BTreeMap<Offset, StoredRecord>,
}

impl Compacted {
    fn of(copy: &Copy) -> Result<Self, Violation> {
        let mut this = Self {
            end: copy.start,
            records: BTreeMap::new(),
        };
        // By producer: what counts if its transaction was committed. Of one that was aborted a copy may still have everything.
        let mut within: BTreeMap<i64, Vec<(Offset, StoredRecord)>> = BTreeMap::new();
        for (base, bytes) in batches(copy, copy.start)? {
            if base != this.end {
                return Err(Violation {
                    property: "replicas-agree",
                    what: format!("{} has nothing from {} to {base}", copy.broker, this.end),
                });
            }
            let batch = check_stored(&bytes).expect("it was checked");
            this.end = batch.header().end_offset();
            let header = batch.header();
            if header.is_control() {
                let ended = within.remove(&header.producer_id).unwrap_or_default();
                if Marker::of(&batch).is_some_and(|marker| marker.committed) {
                    this.records.extend(ended);
                }
                continue;
            }
            let records = Records::of(&batch).filter_map(Result::ok);
            let records = records.map(|record| (record.offset, record));
            if header.is_transactional() {
                within
                    .entry(header.producer_id)
                    .or_default()
                    .extend(records);
            } else {
                this.records.extend(records);
            }
        }
        Ok(this)
    }

    /// The latest value of each key that has one.
    fn values(&self) -> BTreeMap<&Option<Bytes>, (Offset, &Bytes)> {
        let mut values = BTreeMap::new();
        for (at, record) in &self.records {
            match &record.value {
                Some(value) => drop(values.insert(&record.key, (*at, value))),
                None => drop(values.remove(&record.key)),
            }
        }
        values
    }
}

/// Where all copies have begun: each deletes its oldest segments for itself.
fn common_start(copies: &[Copy]) -> Offset {
    copies.iter().map(|copy| copy.start).max().unwrap_or(0)
}

/// The batches of a copy from `start` on, each with its base offset.
fn batches(copy: &Copy, start: Offset) -> Result<Vec<(Offset, Bytes)>, Violation> {
    let mut rest = copy.bytes.clone();
    let mut batches = Vec::new();
    while !rest.is_empty() {
        let Some(batch) = check_stored(&rest) else {
            let at = copy.bytes.len() - rest.len();
            return Err(Violation {
                property: "replicas-agree",
                what: format!("{} has no intact batch at byte {at}", copy.broker),
            });
        };
        let header = batch.header();
        let bytes = rest.split_to(header.len as usize);
        if header.base_offset >= start {
            batches.push((header.base_offset, bytes));
        }
    }
    Ok(batches)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::build::{NewRecord, Producer, batch, hole};

    fn reign(epoch: Epoch, leader: i32) -> Reign {
        Reign {
            topic: "events".into(),
            partition: 0,
            epoch,
            leader: BrokerId(leader),
        }
    }

    #[test]
    fn epochs_with_one_leader_pass() {
        let reigns = BTreeSet::from([reign(0, 1), reign(1, 2), reign(2, 1)]);
        assert_eq!(one_leader(&reigns), Ok(()));
    }

    #[test]
    fn an_epoch_with_two_leaders_is_flagged() {
        let reigns = BTreeSet::from([reign(0, 1), reign(1, 2), reign(1, 3)]);
        let flagged = one_leader(&reigns).expect_err("a planted fault is flagged");
        assert_eq!(flagged.property, "one-leader");
    }

    /// A copy with a batch for each of `values`.
    fn copy(broker: i32, values: &[&'static str]) -> Copy {
        let mut bytes = Vec::new();
        for value in values {
            let record = NewRecord {
                key: None,
                value: Some(Bytes::from_static(value.as_bytes())),
                timestamp: 0,
            };
            bytes.extend_from_slice(batch(&[record], Producer::NONE).bytes());
        }
        Copy {
            broker: BrokerId(broker),
            start: 0,
            bytes: bytes.into(),
        }
    }

    /// A copy of a compacted log: at each offset a key and its value, if something is left.
    fn compacted(broker: i32, records: &[Option<(&'static str, Option<&'static str>)>]) -> Copy {
        let mut bytes = Vec::new();
        for (offset, record) in (0..).zip(records) {
            let batch = match record {
                None => hole(offset, offset, 0),
                Some((key, value)) => batch(
                    &[NewRecord {
                        key: Some(Bytes::from_static(key.as_bytes())),
                        value: value.map(|value| Bytes::from_static(value.as_bytes())),
                        timestamp: 0,
                    }],
                    Producer::NONE,
                ),
            };
            bytes.extend_from_slice(&batch.placed(offset, 0));
        }
        Copy {
            broker: BrokerId(broker),
            start: 0,
            bytes: bytes.into(),
        }
    }

    #[test]
    fn compacted_copies_may_differ_in_what_is_superseded() {
        let (old, new, gone) = (("a", Some("1")), ("a", Some("2")), ("b", None));
        let full = compacted(1, &[Some(old), Some(gone), Some(new)]);
        let bare = compacted(2, &[None, None, Some(new)]);
        assert_eq!(compacted_copies_agree(&[full.clone(), bare]), Ok(()));
        let flagged = |other: Copy| {
            let judged = compacted_copies_agree(&[full.clone(), other]);
            judged.expect_err("a planted fault is flagged").property
        };
        let lacks_latest = compacted(2, &[Some(old), None, None]);
        assert_eq!(flagged(lacks_latest), "replicas-agree");
        let differs = compacted(2, &[Some(new), None, Some(new)]);
        assert_eq!(flagged(differs), "replicas-agree");
        let shorter = compacted(2, &[None, None]);
        assert_eq!(flagged(shorter), "replicas-converge");
        let lives_on = compacted(2, &[Some(("b", Some("0"))), None, Some(new)]);
        assert_eq!(flagged(lives_on), "replicas-agree");
        let mut gap = compacted(2, &[None, None, Some(new)]);
        gap.bytes = gap.bytes.slice(61..);
        assert_eq!(flagged(gap), "replicas-agree");
    }

    #[test]
    fn equal_copies_pass() {
        let copies = [copy(1, &["a", "b"]), copy(2, &["a", "b"])];
        assert_eq!(copies_agree(&copies), Ok(()));
        assert_eq!(copies_are_whole(&copies), Ok(()));
        let behind = [copy(1, &["a", "b"]), copy(2, &["a"]), copy(3, &[])];
        assert_eq!(copies_agree(&behind), Ok(()));
    }

    #[test]
    fn copies_that_part_are_flagged() {
        let flagged = |copies: &[Copy]| {
            let judged = copies_agree(copies).and_then(|()| copies_are_whole(copies));
            judged.expect_err("a planted fault is flagged").property
        };
        assert_eq!(
            flagged(&[copy(1, &["a", "b"]), copy(2, &["a", "c"])]),
            "replicas-agree"
        );
        assert_eq!(
            flagged(&[copy(1, &["a", "b"]), copy(2, &["a"])]),
            "replicas-converge"
        );
        let mut torn = copy(2, &["a", "b"]);
        torn.bytes.truncate(torn.bytes.len() - 1);
        assert_eq!(flagged(&[copy(1, &["a", "b"]), torn]), "replicas-agree");
    }
}
