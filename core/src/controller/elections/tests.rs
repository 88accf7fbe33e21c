extern crate std;

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;

use super::*;
use crate::command::Command;
use crate::ids::{MetaIndex, ProposalId};
use crate::image::{Registration, Topic};
use crate::wire::generated::broker_heartbeat_request::LeaderlessLog;

const TOPIC: Uuid = Uuid([7; 16]);
const ALL: [BrokerId; 3] = [BrokerId(1), BrokerId(2), BrokerId(3)];
/// To whom something happens.
const HE: BrokerId = BrokerId(2);

/// Three brokers, of which some are alive, and a partition that these have.
fn image(
    replicas: &[BrokerId],
    (alive, isr, leader): (&[BrokerId], &[BrokerId], Option<BrokerId>),
) -> Image {
    let broker = |id: BrokerId| {
        let broker = Registration {
            incarnation: Uuid::ZERO,
            directory: Uuid::ZERO,
            epoch: 0,
            endpoints: BTreeMap::new(),
            rack: None,
            fenced: !alive.contains(&id),
        };
        (id, broker)
    };
    let partition = PartitionImage {
        replicas: replicas.into(),
        isr: isr.into(),
        leader,
        leader_epoch: 0,
        partition_epoch: 0,
        unclean_epoch: 0,
        last_in_sync: None,
    };
    let topic = Topic {
        id: TOPIC,
        next_producer_id: 0,
        partitions: [partition].into(),
        configs: BTreeMap::new(),
    };
    let mut image = Image::default();
    image.brokers.extend(ALL.map(broker));
    image.topics.insert("t".into(), topic.into());
    image.names.insert(TOPIC, "t".into());
    image
}

fn shown(ids: &[BrokerId]) -> String {
    let mut text = String::new();
    ids.iter().for_each(|id| text += &format!("{id}"));
    if text.is_empty() {
        "nobody".into()
    } else {
        text
    }
}

/// Who is in sync, and who leads.
fn state(image: &Image) -> String {
    let one = &image.topics["t"].partitions[0];
    let leader: Vec<BrokerId> = one.leader.into_iter().collect();
    format!("{} in sync, {} leads", shown(&one.isr), shown(&leader))
}

/// What these records make of the partition, if that is another.
fn after(before: &Image, records: Vec<Record>) -> String {
    let mut image = before.clone();
    let id = ProposalId {
        broker: HE,
        boot: 1,
        seq: 1,
    };
    let command = Command {
        id,
        term: 0,
        base: None,
        records,
    };
    image.apply_command(MetaIndex(1), &command);
    let epochs = |image: &Image| image.topics["t"].partitions[0].leader_epoch;
    let (then, now) = (state(before), state(&image));
    if epochs(before) != epochs(&image) {
        format!("{now} anew")
    } else if then == now {
        "nothing".into()
    } else {
        now
    }
}

fn elect_unclean(image: &Image, failed: &[BrokerId]) -> Result<Record, ErrorCode> {
    let mut controller = crate::controller::Controller::default();
    // The logs that work are equal.
    let log = LeaderlessLog {
        topic_id: TOPIC,
        ..LeaderlessLog::default()
    };
    for id in ALL.into_iter().filter(|id| !failed.contains(id)) {
        controller.note_log_ends(id, core::slice::from_ref(&log));
    }
    let failed = failed.iter().map(|id| (*id, [(TOPIC, 0)].into()));
    controller.offline.extend(failed);
    let planned = controller.plan_unclean(image, (TOPIC, 0), false);
    planned
        .map(|(mut records, _)| records.remove(0))
        .map_err(|why| why.code)
}

/// Every subset, in order.
fn some_of(ids: &[BrokerId]) -> Vec<Vec<BrokerId>> {
    let chosen = |bits: usize| {
        let all = ids.iter().enumerate();
        let some = all.filter(|(at, _)| bits >> at & 1 == 1);
        some.map(|(_, id)| *id).collect()
    };
    (0..1 << ids.len()).map(chosen).collect()
}

/// Whoever is in sync lives, unless it is the last.
fn states(replicas: &[BrokerId]) -> Vec<Image> {
    let mut states = Vec::new();
    for alive in some_of(&ALL) {
        for isr in some_of(replicas).into_iter().filter(|isr| !isr.is_empty()) {
            if isr.iter().all(|id| alive.contains(id)) {
                let led = isr.iter().map(|id| (&alive[..], &isr[..], Some(*id)));
                states.extend(led.map(|state| image(replicas, state)));
            } else if isr.len() == 1 {
                states.push(image(replicas, (&alive, &isr, None)));
            }
        }
    }
    states
}

/// What becomes of a partition when something happens to broker 2. To accept a changed table, run with `UPDATE=1` and read the difference.
#[test]
fn partitions_are_led_as_written() {
    let mut table = String::new();
    for image in states(&ALL).into_iter().chain(states(&[HE])) {
        let alive: Vec<BrokerId> = image.alive().map(|(id, _)| id).collect();
        let replicas = shown(&image.topics["t"].partitions[0].replicas);
        let state = state(&image);
        table += &format!("# {state}; replicas {replicas}, {} alive\n", shown(&alive));
        let mut note = |what: &str, records: Result<Vec<Record>, ErrorCode>| {
            let told = match records {
                Ok(records) => after(&image, records),
                Err(code) => format!("{code:?}"),
            };
            table += &format!("{what}: {told}\n");
        };
        if alive.contains(&HE) {
            note("2 is not heard of", Ok(without(&image, HE)));
            note("2 wants to stop", Ok(handed_over(&image, HE)));
            let lost = [(TOPIC, 0)].into_iter();
            note("2 cannot use its log", Ok(offline(&image, HE, lost)));
        } else {
            let mut back = image.clone();
            let he = back.brokers.get_mut(&HE).expect("it is registered");
            he.fenced = false;
            note("2 is heard of again", Ok(unfenced(&back, HE)));
        }
        for (what, ended) in [
            ("2 had stopped", Ended::Stopped),
            ("2 was killed", Ended::Killed),
            ("2 has an empty disk", Ended::Replaced),
        ] {
            let directory = Uuid([u8::from(ended == Ended::Replaced); 16]);
            note(what, Ok(restarted(&image, (HE, &[directory]), ended).0));
        }
        for (what, elected) in [
            ("the first is to lead", elect_preferred(&image, TOPIC, 0)),
            ("anybody is to lead", elect_unclean(&image, &[])),
            (
                "anybody is to lead, and 2 cannot use its log",
                elect_unclean(&image, &[HE]),
            ),
        ] {
            note(what, elected.map(|record| [record].into()));
        }
        table += "\n";
    }
    let file = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/src/controller/elections/table.txt"
    );
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(file, &table).expect("a file");
    }
    let written = std::fs::read_to_string(file).expect("it is written down");
    assert_eq!(table, written);
}
