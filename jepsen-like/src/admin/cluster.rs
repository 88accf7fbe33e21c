//! The requests that change the voters and move replicas. They have only flexible versions, so each body starts with the header's tags.

use super::{Response, call};
use crate::Result;

const DUPLICATE_VOTER: i16 = 126;
const VOTER_NOT_FOUND: i16 = 127;

/// Encodes the length of a compact string or array.
pub(super) fn length(count: usize) -> Vec<u8> {
    let (mut rest, mut bytes) = (count + 1, Vec::new());
    while rest >= 0x80 {
        bytes.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    bytes.push(rest as u8);
    bytes
}

pub(super) fn compact(text: &str) -> Vec<u8> {
    [&length(text.len()), text.as_bytes()].concat()
}

impl Response {
    /// Reads the length of a compact string or array. Null counts as empty.
    pub(super) fn length(&mut self) -> Result<usize> {
        let mut value = 0;
        for shift in [0, 7, 14, 21] {
            let byte = self.bytes(1)?[0];
            value |= usize::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                break;
            }
        }
        Ok(value.saturating_sub(1))
    }

    fn compact(&mut self) -> Result<String> {
        let length = self.length()?;
        Ok(String::from_utf8_lossy(&self.bytes(length)?).into_owned())
    }

    /// Reads an error code and its message. `harmless` counts as success.
    fn outcome(&mut self, harmless: i16) -> Result<()> {
        match (self.i16()?, self.compact()?) {
            (code, _) if code == 0 || code == harmless => Ok(()),
            (code, message) => Err(format!("error code {code}: {message}"))?,
        }
    }
}

/// DescribeQuorum v2. Returns the directory id of a voter or an observer.
fn directory(address: &str, node: i32) -> Result<Vec<u8>> {
    let body = [
        &[0, 2][..],
        &compact("__cluster_metadata"),
        &[2, 0, 0, 0, 0, 0, 0, 0],
    ]
    .concat();
    let mut response = call(address, 55, 2, &body, 2)?;
    let _tags = response.bytes(1)?;
    response.outcome(0)?;
    let _up_to_the_partition_index = (
        response.length()?,
        response.compact()?,
        response.length()?,
        response.i32()?,
    );
    response.outcome(0)?;
    let _leader_epoch_high_watermark = response.bytes(16)?;
    for _voters_then_observers in 0..2 {
        for _ in 0..response.length()? {
            let (id, directory, _offset_times_tags) =
                (response.i32()?, response.bytes(16)?, response.bytes(25)?);
            if id == node {
                return Ok(directory);
            }
        }
    }
    Err(format!("node {node} is not in the quorum"))?
}

/// RemoveRaftVoter v0.
pub(crate) fn remove_voter(address: &str, node: i32) -> Result<()> {
    let body = [
        &[0, 0][..],
        &node.to_be_bytes(),
        &directory(address, node)?,
        &[0],
    ]
    .concat();
    let mut response = call(address, 81, 0, &body, 15)?;
    let _tags_throttle = response.bytes(5)?;
    response.outcome(VOTER_NOT_FOUND)
}

/// AddRaftVoter v0.
pub(crate) fn add_voter(address: &str, node: i32, host: &str) -> Result<()> {
    let listener = [
        &[2][..],
        &compact("CONTROLLER"),
        &compact(host),
        &9093_u16.to_be_bytes(),
        &[0],
    ]
    .concat();
    let body = [
        &[0, 0][..],
        &5_000_i32.to_be_bytes(),
        &node.to_be_bytes(),
        &directory(address, node)?,
        &listener,
        &[0],
    ]
    .concat();
    let mut response = call(address, 80, 0, &body, 15)?;
    let _tags_throttle = response.bytes(5)?;
    response.outcome(DUPLICATE_VOTER)
}

/// AlterPartitionReassignments v0, with the target of each partition in order.
pub(crate) fn reassign(address: &str, topic: &str, targets: &[Vec<i32>]) -> Result<()> {
    let mut body = [
        &[0][..],
        &5_000_i32.to_be_bytes(),
        &[2],
        &compact(topic),
        &length(targets.len()),
    ]
    .concat();
    for (partition, target) in (0_i32..).zip(targets) {
        body.extend(partition.to_be_bytes());
        body.extend(length(target.len()));
        body.extend(target.iter().flat_map(|id| id.to_be_bytes()));
        body.push(0);
    }
    body.extend([0, 0]);
    let mut response = call(address, 45, 0, &body, 15)?;
    let _tags_throttle = response.bytes(5)?;
    response.outcome(0)?;
    let _count_name = (response.length()?, response.compact()?);
    for _ in 0..response.length()? {
        let _partition = response.i32()?;
        response.outcome(0)?;
        let _tags = response.bytes(1)?;
    }
    Ok(())
}
