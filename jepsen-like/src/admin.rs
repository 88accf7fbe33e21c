//! The few Kafka requests that the harness sends itself, to create topics and to aim faults.

mod cluster;
mod share;

use std::io::{Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::Duration;

pub(crate) use self::cluster::{add_voter, reassign, remove_voter};
pub(crate) use self::share::{ShareSession, group_config, set_group_configs};
use crate::Result;

const TOPIC_ALREADY_EXISTS: i16 = 36;
const MAX_FRAME: usize = 100 << 20;

/// Reads one request or response, without its length.
pub(crate) fn read_frame(stream: &mut impl Read) -> Result<Vec<u8>> {
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let length = u32::from_be_bytes(length) as usize;
    if length > MAX_FRAME {
        Err("the peer does not speak the plaintext Kafka protocol")?;
    }
    let mut frame = vec![0; length];
    stream.read_exact(&mut frame)?;
    Ok(frame)
}

pub(crate) fn write_frame(stream: &mut impl Write, frame: &[u8]) -> std::io::Result<()> {
    stream.write_all(&[&(frame.len() as u32).to_be_bytes(), frame].concat())
}

fn string(text: &str) -> Vec<u8> {
    [&(text.len() as i16).to_be_bytes(), text.as_bytes()].concat()
}

struct Response(std::vec::IntoIter<u8>);

impl Response {
    fn bytes(&mut self, count: usize) -> Result<Vec<u8>> {
        if self.0.len() < count {
            Err("the response is too short")?;
        }
        Ok(self.0.by_ref().take(count).collect())
    }

    fn i16(&mut self) -> Result<i16> {
        Ok(i16::from_be_bytes(self.bytes(2)?[..].try_into()?))
    }

    fn i32(&mut self) -> Result<i32> {
        Ok(i32::from_be_bytes(self.bytes(4)?[..].try_into()?))
    }

    fn string(&mut self) -> Result<String> {
        let length = self.i16()?.max(0) as usize;
        Ok(String::from_utf8_lossy(&self.bytes(length)?).into_owned())
    }

    fn no_error(&mut self) -> Result<()> {
        match self.i16()? {
            0 => Ok(()),
            code => Err(format!("error code {code}"))?,
        }
    }

    /// Skips an array of broker ids, and returns its length.
    fn count_ids(&mut self) -> Result<usize> {
        let count = self.i32()?.max(0) as usize;
        self.bytes(count * 4)?;
        Ok(count)
    }
}

fn call(address: &str, api: i16, version: i16, body: &[u8], seconds: u64) -> Result<Response> {
    exchange(&mut connect(address, seconds)?, api, version, body)
}

fn connect(address: &str, seconds: u64) -> Result<TcpStream> {
    let timeout = Duration::from_secs(seconds);
    let address = address
        .to_socket_addrs()?
        .next()
        .ok_or("the host has no address")?;
    let stream = TcpStream::connect_timeout(&address, timeout)?;
    stream.set_read_timeout(Some(timeout))?;
    Ok(stream)
}

fn exchange(stream: &mut TcpStream, api: i16, version: i16, body: &[u8]) -> Result<Response> {
    let header = [
        &api.to_be_bytes()[..],
        &version.to_be_bytes(),
        &[0; 4],
        &string("jepsen"),
    ];
    write_frame(stream, &[&header.concat(), body].concat())?;
    let mut response = Response(read_frame(stream)?.into_iter());
    let _correlation_id = response.i32()?;
    Ok(response)
}

pub(crate) struct Metadata {
    pub brokers: usize,
    /// The leader of each partition, or -1.
    pub leaders: Vec<i32>,
    /// Describes a partition that has no leader or an incomplete ISR.
    pub degraded: Option<String>,
}

#[derive(Clone, Copy)]
pub(crate) enum Topics<'a> {
    None,
    One(&'a str),
    /// The internal topics, too.
    All,
}

/// Metadata v4.
pub(crate) fn metadata(address: &str, topics: Topics) -> Result<Metadata> {
    let (count, name) = match topics {
        Topics::None => (0_i32, Vec::new()),
        Topics::One(topic) => (1, string(topic)),
        Topics::All => (-1, Vec::new()),
    };
    let body = [&count.to_be_bytes()[..], &name, &[0]].concat();
    let mut response = call(address, 3, 4, &body, 2)?;
    let _throttle = response.i32()?;
    let brokers = response.i32()?.max(0) as usize;
    for _ in 0..brokers {
        let _id_host_port_rack = (
            response.i32()?,
            response.string()?,
            response.i32()?,
            response.string()?,
        );
    }
    let _cluster_controller = (response.string()?, response.i32()?);
    let mut found = Metadata {
        brokers,
        leaders: Vec::new(),
        degraded: None,
    };
    for _ in 0..response.i32()? {
        response.no_error()?;
        let (topic, _is_internal) = (response.string()?, response.bytes(1)?);
        for _ in 0..response.i32()? {
            let (_error, index, leader) = (response.i16()?, response.i32()?, response.i32()?);
            let (replicas, isr) = (response.count_ids()?, response.count_ids()?);
            found.leaders.push(leader);
            if leader == -1 || isr != replicas {
                found.degraded = Some(format!(
                    "{topic}-{index} has leader {leader} and {isr} of {replicas} replicas in the ISR"
                ));
            }
        }
    }
    Ok(found)
}

/// CreateTopics v2. An existing topic counts as created, because an earlier attempt may have timed out.
pub(crate) fn create_topic(
    address: &str,
    topic: &str,
    partitions: u32,
    replicas: usize,
    configs: &[(&str, &str)],
) -> Result<()> {
    let mut body = [
        &1_i32.to_be_bytes()[..],
        &string(topic),
        &partitions.to_be_bytes(),
    ]
    .concat();
    body.extend((replicas as i16).to_be_bytes());
    body.extend(0_i32.to_be_bytes());
    body.extend((configs.len() as i32).to_be_bytes());
    body.extend(
        configs
            .iter()
            .flat_map(|(key, value)| [string(key), string(value)].concat()),
    );
    body.extend(10_000_i32.to_be_bytes());
    body.push(0);
    let mut response = call(address, 19, 2, &body, 15)?;
    let _throttle_count_name = (response.i32()?, response.i32()?, response.string()?);
    match response.i16()? {
        0 | TOPIC_ALREADY_EXISTS => Ok(()),
        code => Err(format!(
            "CreateTopics failed with error code {code}: {}",
            response.string()?
        ))?,
    }
}

/// FindCoordinator v1, for a group or a transactional id.
pub(crate) fn coordinator(address: &str, key: &str, is_transaction: bool) -> Result<i32> {
    let body = [string(key), vec![u8::from(is_transaction)]].concat();
    let mut response = call(address, 10, 1, &body, 2)?;
    let _throttle = response.i32()?;
    response.no_error()?;
    let _message = response.string()?;
    response.i32()
}

/// DescribeQuorum v0. Metadata cannot be used, because Kafka names a random broker as controller.
pub(crate) fn controller(address: &str) -> Result<i32> {
    const TOPIC: &[u8] = b"__cluster_metadata";
    // The header's tagged fields, one topic with partition 0, and three more empty sets of tags.
    let body = [
        &[0, 2, TOPIC.len() as u8 + 1],
        TOPIC,
        &[2, 0, 0, 0, 0, 0, 0, 0],
    ]
    .concat();
    let mut response = call(address, 55, 0, &body, 2)?;
    let _tags = response.bytes(1)?;
    response.no_error()?;
    let _up_to_the_partition_index = response.bytes(2 + TOPIC.len() + 1 + 4)?;
    response.no_error()?;
    response.i32()
}
