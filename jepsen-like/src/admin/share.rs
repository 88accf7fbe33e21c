//! Group configs, and a minimal share consumer (KIP-932) whose fetches, unlike a library's, begin at a known time.

use std::net::TcpStream;

use super::cluster::{compact, length};
use super::{Response, call, connect, exchange, string};
use crate::Result;

const GROUP_RESOURCE: u8 = 32;
const INVALID_RECORD_STATE: i16 = 121;
const NO_TAGS: u8 = 0;
const ACCEPT: u8 = 1;

/// IncrementalAlterConfigs v0.
pub(crate) fn set_group_configs(
    address: &str,
    group: &str,
    configs: &[(&str, &str)],
) -> Result<()> {
    let mut body = [&1_i32.to_be_bytes()[..], &[GROUP_RESOURCE], &string(group)].concat();
    body.extend((configs.len() as i32).to_be_bytes());
    for (key, value) in configs {
        body.extend([string(key), vec![0], string(value)].concat());
    }
    body.push(0);
    let mut response = call(address, 44, 0, &body, 15)?;
    let _throttle_count = (response.i32()?, response.i32()?);
    match response.i16()? {
        0 => Ok(()),
        code => Err(format!("error code {code}: {}", response.string()?))?,
    }
}

/// DescribeConfigs v1, for one config of a group.
pub(crate) fn group_config(address: &str, group: &str, key: &str) -> Result<String> {
    let one = 1_i32.to_be_bytes();
    let resource = [&one[..], &[GROUP_RESOURCE], &string(group)].concat();
    let body = [&resource[..], &one, &string(key), &[0]].concat();
    let mut response = call(address, 32, 1, &body, 2)?;
    let _throttle_count = (response.i32()?, response.i32()?);
    response.no_error()?;
    let _message_type_name = (response.string()?, response.bytes(1)?, response.string()?);
    let _count_key = (response.i32()?, response.string()?);
    response.string()
}

/// The encodings of flexible versions (KIP-482).
impl Response {
    fn varint(&mut self) -> Result<usize> {
        let mut value = 0;
        for shift in (0..35).step_by(7) {
            let byte = self.bytes(1)?[0];
            value |= usize::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok(value);
            }
        }
        Err("a varint is too long")?
    }

    fn compact_bytes(&mut self) -> Result<Vec<u8>> {
        let length = self.length()?;
        self.bytes(length)
    }

    fn i64(&mut self) -> Result<i64> {
        Ok(i64::from_be_bytes(self.bytes(8)?[..].try_into()?))
    }

    fn skip_tags(&mut self) -> Result<()> {
        for _ in 0..self.varint()? {
            let (_tag, length) = (self.varint()?, self.varint()?);
            self.bytes(length)?;
        }
        Ok(())
    }

    /// Reads a ShareFetch or ShareAcknowledge v2 response up to its first partition's error code. Returns false if it has none.
    fn seek_partition(&mut self) -> Result<bool> {
        self.skip_tags()?;
        let _throttle = self.i32()?;
        self.no_error()?;
        let _message_lock_timeout = (self.compact_bytes()?, self.i32()?);
        if self.length()? == 0 {
            return Ok(false);
        }
        let _topic_id = self.bytes(16)?;
        Ok(self.length()? > 0 && self.i32().is_ok())
    }
}

/// Metadata v10. Returns the topic's id and the address of a partition's leader.
fn find_leader(address: &str, topic: &str, partition: i32) -> Result<(Vec<u8>, String)> {
    // After the name come the topic's tags, three flags that are false, and the request's tags.
    let body = [&[NO_TAGS, 2][..], &[0; 16], &compact(topic), &[0; 5]].concat();
    let mut response = call(address, 3, 10, &body, 2)?;
    response.skip_tags()?;
    let _throttle = response.i32()?;
    let mut brokers = Vec::new();
    for _ in 0..response.length()? {
        let (id, host, port) = (response.i32()?, response.compact_bytes()?, response.i32()?);
        let _rack_tags = (response.compact_bytes()?, response.skip_tags()?);
        brokers.push((id, format!("{}:{port}", String::from_utf8(host)?)));
    }
    let _cluster_controller = (response.compact_bytes()?, response.i32()?);
    let _topics = response.length()?;
    response.no_error()?;
    let _name = response.compact_bytes()?;
    let (topic_id, _is_internal) = (response.bytes(16)?, response.bytes(1)?);
    for _ in 0..response.length()? {
        let (_error, index, leader) = (response.i16()?, response.i32()?, response.i32()?);
        let _leader_epoch = response.i32()?;
        for _replicas_isr_offline in 0..3 {
            let count = response.length()?;
            response.bytes(4 * count)?;
        }
        response.skip_tags()?;
        let found = brokers.iter().find(|broker| broker.0 == leader);
        if let Some((_, address)) = found.filter(|_| index == partition) {
            return Ok((topic_id, address.clone()));
        }
    }
    Err("the partition has no leader")?
}

/// A share session for one partition, with one fetch and then one acknowledgement. Dropping it ends its locks.
pub(crate) struct ShareSession {
    stream: TcpStream,
    /// The request header's tags, the group id and the member id.
    prefix: Vec<u8>,
    /// An array of one topic with one partition, up to its acknowledgement batches.
    partition: Vec<u8>,
}

impl ShareSession {
    /// Connects to the partition's leader. `member` must not have been used before.
    pub(crate) fn open(
        address: &str,
        group: &str,
        member: u32,
        (topic, partition): (&str, i32),
    ) -> Result<Self> {
        let (topic_id, leader) = find_leader(address, topic, partition)?;
        // Kafka expects 16 bytes in base64.
        let member = format!("direct{member:015}A");
        Ok(Self {
            stream: connect(&leader, 10)?,
            prefix: [vec![NO_TAGS], compact(group), compact(&member)].concat(),
            partition: [&[2][..], &topic_id, &[2], &partition.to_be_bytes()].concat(),
        })
    }

    /// ShareFetch v2. Returns the acquired offsets.
    pub(crate) fn fetch(&mut self) -> Result<Vec<i64>> {
        let (epoch, wait_ms, min_bytes, max_bytes, max_records) = (0, 100, 1, 1 << 20, 5);
        let numbers = [
            epoch,
            wait_ms,
            min_bytes,
            max_bytes,
            max_records,
            max_records,
        ];
        let numbers = numbers.map(i32::to_be_bytes).concat();
        let (record_limit, is_renewal, empty) = (1, 0, 1);
        let body = [
            &self.prefix[..],
            &numbers,
            &[record_limit, is_renewal],
            &self.partition,
            &[empty, NO_TAGS, NO_TAGS, empty, NO_TAGS],
        ];
        let mut response = exchange(&mut self.stream, 78, 2, &body.concat())?;
        let mut offsets = Vec::new();
        if response.seek_partition()? {
            response.no_error()?;
            let _message = response.compact_bytes()?;
            let _acknowledge_error = (response.i16()?, response.compact_bytes()?);
            let _current_leader = (response.bytes(8)?, response.skip_tags()?);
            let _records = response.compact_bytes()?;
            for _ in 0..response.length()? {
                let (first, last) = (response.i64()?, response.i64()?);
                let _delivery_count = (response.i16()?, response.skip_tags()?);
                offsets.extend((first..=last).take(1000));
            }
        }
        Ok(offsets)
    }

    /// ShareAcknowledge v2. Returns false if the member does not hold the records.
    pub(crate) fn accept(&mut self, offsets: &[i64]) -> Result<bool> {
        let (epoch, is_renewal) = (1_i32, 0);
        let mut body = [
            &self.prefix[..],
            &epoch.to_be_bytes(),
            &[is_renewal],
            &self.partition,
            &length(offsets.len()),
        ]
        .concat();
        for offset in offsets.iter().map(|offset| offset.to_be_bytes()) {
            body.extend([&offset[..], &offset, &[2, ACCEPT, NO_TAGS]].concat());
        }
        body.extend([NO_TAGS; 3]);
        let mut response = exchange(&mut self.stream, 79, 2, &body)?;
        if !response.seek_partition()? {
            Err("the response lacks the partition")?;
        }
        match response.i16()? {
            0 => Ok(true),
            INVALID_RECORD_STATE => Ok(false),
            code => Err(format!("error code {code}"))?,
        }
    }
}
