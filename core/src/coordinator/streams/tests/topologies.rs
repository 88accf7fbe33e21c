use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use super::{image, subtopology};
use crate::coordinator::streams::layout::{Layout, Problem};
use crate::coordinator::streams::topology::Topology;
use crate::error::ErrorCode;
use crate::wire::generated::streams_group_heartbeat_request as request;
use crate::wire::generated::streams_group_heartbeat_request::{CopartitionGroup, Subtopology};

fn parse(subtopologies: &[Subtopology]) -> Result<Topology, ErrorCode> {
    let topology = request::Topology {
        epoch: 0,
        subtopologies: subtopologies.into(),
    };
    Topology::parse(&topology).map_err(|reject| reject.code)
}

/// Returns the internal topics to create with their partition counts, or else the problem.
fn outcome(subtopologies: &[Subtopology], topics: &[(&str, usize)]) -> String {
    let topology = parse(subtopologies).expect("a valid topology");
    match Layout::of(&topology, &image(topics)).problem {
        None => "ready".into(),
        Some(Problem::MissingSourceTopics(names)) => format!("{} missing", names.len()),
        Some(Problem::IncorrectlyPartitioned(why)) => why,
        Some(Problem::MissingInternalTopics(topics)) => {
            let topics = topics.iter();
            let topics = topics.map(|one| format!("{}={}", one.name, one.num_partitions));
            Vec::from_iter(topics).join(" ")
        }
    }
}

/// Puts all inputs of a subtopology into one co-partition group.
fn joined(mut one: Subtopology) -> Subtopology {
    one.copartition_groups.push(CopartitionGroup {
        source_topics: (0..one.source_topics.len() as i16).collect(),
        repartition_source_topics: (0..one.repartition_source_topics.len() as i16).collect(),
        ..CopartitionGroup::default()
    });
    one
}

#[test]
fn internal_topics_are_as_wide_as_the_widest_input() {
    // The ids run against the flow, so the counts cannot be derived in one pass.
    let chain = [
        subtopology("0", &["r2", "c"], &[]),
        subtopology("1", &["r1"], &["r2"]),
        subtopology("2", &["a", "b"], &["r1"]),
    ];
    let mut topics = vec![("a", 2)];
    assert_eq!(outcome(&chain, &topics), "1 missing");
    topics.push(("b", 3));
    assert_eq!(outcome(&chain, &topics), "c=3 r1=3 r2=3");
    topics.extend([("r1", 3), ("r2", 3), ("c", 3)]);
    assert_eq!(outcome(&chain, &topics), "ready");
    topics.push(("b", 4));
    assert!(outcome(&chain, &topics).contains("c has 3 partitions, but the topology needs 4"));
}

#[test]
fn a_foreign_key_join_is_a_cycle_that_has_a_layout() {
    let cycle = [
        joined(subtopology("0", &["a", "r-response", "c0"], &["r-request"])),
        joined(subtopology("1", &["b", "r-request", "c1"], &["r-response"])),
    ];
    assert_eq!(
        outcome(&cycle, &[("a", 2), ("b", 5)]),
        "c0=2 c1=5 r-request=5 r-response=2"
    );
}

#[test]
fn joined_topics_get_or_need_the_same_count() {
    let topics = [("a", 2), ("b", 5)];
    let sources = [joined(subtopology("0", &["a", "b"], &[]))];
    assert!(outcome(&sources, &topics).contains("a=2, b=5"));
    let mut parts = [
        subtopology("0", &["a"], &["r1"]),
        subtopology("1", &["b"], &["r2"]),
        joined(subtopology("2", &["r1", "r2"], &[])),
    ];
    assert_eq!(outcome(&parts, &topics), "r1=5 r2=5");
    parts[2].repartition_source_topics[0].partitions = 3;
    assert_eq!(outcome(&parts, &topics), "r1=3 r2=3");
    parts[2].repartition_source_topics[1].partitions = 4;
    assert!(outcome(&parts, &topics).contains("r1=3, r2=4"));
}

#[test]
fn a_source_topic_that_is_a_changelog_keeps_its_count() {
    let mut table = subtopology("0", &["a", "b", "c"], &[]);
    table.state_changelog_topics[0].name = "a".into();
    assert_eq!(outcome(&[table], &[("a", 2), ("b", 5)]), "ready");
}

#[test]
fn the_number_of_tasks_is_bounded() {
    let mut wide = subtopology("0", &["r"], &[]);
    wide.repartition_source_topics[0].partitions = i32::MAX;
    assert!(outcome(&[wide], &[]).contains("the limit is 65536"));
}

#[test]
fn a_topology_that_can_never_run_is_rejected() {
    let changed = |change: fn(&mut Subtopology)| {
        let mut one = joined(subtopology("0", &["a", "r", "c"], &["r"]));
        change(&mut one);
        parse(&[one]).err()
    };
    assert_eq!(changed(|_| {}), None);
    let faults: [fn(&mut Subtopology); 10] = [
        |one| one.subtopology_id = "0".repeat(250).into(),
        |one| one.source_topics[0] = "__consumer_offsets".into(),
        |one| one.source_topics[0] = "a b".into(),
        |one| one.source_topics = vec!["a".into(); 65_536],
        |one| one.state_changelog_topics[0].partitions = 1,
        |one| one.repartition_source_topics[0].partitions = -1,
        |one| one.repartition_sink_topics.clear(),
        |one| one.copartition_groups[0].source_topics[0] = 1,
        |one| one.copartition_groups[0].repartition_source_topics[0] = -1,
        |one| *one = subtopology("0", &["c"], &[]),
    ];
    let invalid = Some(ErrorCode::StreamsInvalidTopology);
    assert_eq!(faults.map(changed), [invalid; 10]);
    let twice = ["a", "b"].map(|topic| subtopology("0", &[topic], &[]));
    assert_eq!(parse(&twice).err(), invalid);
    assert_eq!(
        changed(|one| one.source_topic_regex.push("a.*".into())),
        Some(ErrorCode::InvalidRequest)
    );
}
