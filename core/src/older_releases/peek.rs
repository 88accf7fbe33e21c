//! `highwater queues peek` had no API. It asked DescribeShareGroupOffsets for partition `!index`, and got the list as the error message:
//! `OFFSET:STATE:DELIVERIES:NOT_BEFORE` for each record, and then `OFFSET:unread` unless the list was incomplete.

use alloc::format;
use alloc::vec::Vec;

use crate::wire::generated::describe_share_group_offsets_response::DescribeShareGroupOffsetsResponsePartition as Row;
use crate::wire::generated::list_share_records_response::{ListedPartition, ListedRecord};

/// Returns the partition whose records the old command line asks for, if it does.
pub(crate) fn peeked_partition(index: i32) -> Option<i32> {
    (index < 0).then_some(!index)
}

/// Returns the row that answers the old command line.
pub(crate) fn peek_row(index: i32, listed: Option<ListedPartition>) -> Row {
    let text = |listed: ListedPartition| {
        let records = listed.records.iter().map(|record| {
            let state = match record {
                ListedRecord { acquired: true, .. } => "acquired",
                ListedRecord { dead: true, .. } => "dead",
                _ => "waiting",
            };
            format!(
                "{}:{state}:{}:{}",
                record.offset, record.delivery_count, record.not_before
            )
        });
        let unread =
            (listed.unread_offset >= 0).then(|| format!("{}:unread", listed.unread_offset));
        Vec::from_iter(records.chain(unread)).join(" ").into()
    };
    Row {
        partition_index: !index,
        start_offset: -1,
        error_message: listed.map(text),
        ..Row::default()
    }
}

/// Reads the list that a broker of release 0.3.0 gives for `partition`. Returns `None` if the text is no such list.
pub fn parse_listed_records(partition: i32, text: &str) -> Option<ListedPartition> {
    let mut listed = ListedPartition {
        partition,
        ..ListedPartition::default()
    };
    for item in text.split(' ') {
        match Vec::from_iter(item.split(':'))[..] {
            [offset, "unread"] => listed.unread_offset = offset.parse().ok()?,
            [offset, state, deliveries, not_before] => listed.records.push(ListedRecord {
                offset: offset.parse().ok()?,
                acquired: state == "acquired",
                dead: state == "dead",
                delivery_count: deliveries.parse().ok()?,
                not_before: not_before.parse().ok()?,
                ..ListedRecord::default()
            }),
            _ => return None,
        }
    }
    Some(listed)
}
