//! A group that configures nothing skips no record and drops none.

use highwater_core::Notice;
use highwater_core::finding::Kind;
use highwater_core::records::check_stored;
use highwater_core::records::read::Records;
use highwater_core::wire::generated::DeleteShareGroupOffsetsRequest;
use highwater_core::wire::generated::delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic;

use super::*;
use crate::alone::{delete, delete_below};

const LATEST: [(&str, &str); 1] = [("share.auto.offset.reset", "latest")];

fn node(configs: &[(&str, &str)]) -> Alone {
    let mut alone = configured_node(configs, |config| {
        config.share_groups.keeps_dead_letters = true;
        config.share_groups.starts_at_subscription = true;
    });
    alone.pass_until(1_000_000);
    alone
}

/// Rejects a record, and leaves at once. Returns the topics that have a dead letter afterwards.
fn reject_one(alone: &mut Alone) -> Vec<String> {
    produce(alone, &[("secret", &[("trace", "7".into())])]);
    let mut a = Member::join(alone, "a");
    a.fetch(alone);
    assert_eq!(a.ack(alone, 0, AckType::Reject), ErrorCode::None);
    a.epoch = -1;
    a.send_ack(alone, 0, AckType::Release);
    (0..4).for_each(|_| wait(alone, 250));
    assert_eq!(described(alone).start_offset, 1);
    let is_failure = |note: &Notice| matches!(note, Notice::DeadLettersFailed { .. });
    assert!(!alone.noted.iter().any(is_failure));
    let topics = alone.node.image().topics.keys().map(Str::to_string);
    Vec::from_iter(topics.filter(|it| it.starts_with("dlq") && !alone.batches(it, 0).is_empty()))
}

#[test]
fn a_rejected_record_gets_a_dead_letter_without_its_contents() {
    let alone = &mut node(&[("errors.deadletterqueue.copy.record.enable", "true")]);
    assert_eq!(reject_one(alone), ["dlq.g"]);
    let batch = check_stored(&alone.batches("dlq.g", 0)[0]).unwrap();
    let (record, headers) = Records::of(&batch).with_headers().next().unwrap().unwrap();
    assert_eq!(
        (record.key, record.value, headers.last("trace")),
        (None, None, None)
    );
    assert_eq!(headers.last("__dlq.errors.offset"), Some("0".into()));
}

#[test]
fn an_applications_own_topic_gets_no_dead_letters() {
    for own in ["dlq.g", "dlq_g"] {
        let alone = &mut node(&[]);
        alone.create_topic(own, 1, 1);
        // The name is stored, so it must not change.
        assert_eq!(reject_one(alone), ["dlq.g-cd0aa9856147b6c5"]);
    }
}

#[test]
fn an_empty_topic_name_turns_dead_letters_off() {
    let alone = &mut node(&[("errors.deadletterqueue.topic.name", "")]);
    assert!(reject_one(alone).is_empty());
}

#[test]
fn latest_is_the_log_end_at_the_subscription_whatever_the_timestamps_say() {
    let alone = &mut node(&LATEST);
    produce_plain(alone, 2);
    let mut a = Member::join(alone, "a");
    alone.now.wall.0 -= 500_000;
    produce_plain(alone, 1);
    fail_over(alone);
    assert_eq!(a.fetch(alone), [(2, 1)]);
}

#[test]
fn latest_goes_by_time_if_the_partition_had_no_leader() {
    let alone = &mut node(&LATEST);
    produce_plain(alone, 2);
    alone.elect("t", -1);
    wait(alone, 10);
    let mut a = Member::join(alone, "a");
    alone.elect("t", 1);
    produce_plain(alone, 1);
    assert_eq!(a.fetch(alone), [(2, 1)]);
}

#[test]
fn a_config_that_is_set_before_the_first_fetch_still_applies() {
    let alone = &mut node(&LATEST);
    produce_plain(alone, 1);
    let mut a = Member::join(alone, "a");
    configure(alone, "share.auto.offset.reset", "earliest");
    assert_eq!(a.fetch(alone), [(0, 1)]);
}

#[test]
fn a_later_topic_starts_at_its_first_offset_although_the_member_has_left() {
    for has_coordinator in [true, false] {
        let alone = &mut node(&LATEST);
        alone.ask(5, delete("t"));
        Member::join(alone, "a");
        if !has_coordinator {
            alone.elect("__consumer_offsets", -1);
        }
        alone.create_topic("t", 1, 1);
        alone.elect("__consumer_offsets", 1);
        heartbeat(alone, "a", -1);
        produce_plain(alone, 1);
        assert_eq!(Member::join(alone, "b").fetch(alone), [(0, 1)]);
    }
}

#[test]
fn a_topic_that_is_created_while_the_group_is_empty_starts_at_its_first_offset() {
    for is_deleted_first in [true, false] {
        let alone = &mut node(&LATEST);
        if is_deleted_first {
            alone.ask(5, delete("t"));
        }
        Member::join(alone, "a");
        heartbeat(alone, "a", -1);
        alone.ask(5, delete("t"));
        alone.elect("__consumer_offsets", -1);
        alone.elect("__consumer_offsets", 1);
        alone.create_topic("t", 1, 1);
        produce_plain(alone, 1);
        assert_eq!(Member::join(alone, "b").fetch(alone), [(0, 1)]);
    }
}

#[test]
fn deleting_a_groups_offsets_ends_its_subscription() {
    let alone = &mut node(&LATEST);
    produce_plain(alone, 1);
    Member::join(alone, "a");
    heartbeat(alone, "a", -1);
    let request = DeleteShareGroupOffsetsRequest {
        group_id: GROUP,
        topics: vec![DeleteShareGroupOffsetsRequestTopic {
            topic_name: "t".into(),
        }],
    };
    call!(alone, DeleteShareGroupOffsets, 0, request);
    alone.create_topic("other", 1, 1);
    let mut b = Member::join(alone, "b");
    produce_plain(alone, 1);
    assert_eq!(b.fetch(alone), [(1, 1)]);
}

#[test]
fn a_group_is_paused_for_a_week_after_its_last_member() {
    let alone = &mut node(&LATEST);
    let mut a = Member::join(alone, "a");
    produce_plain(alone, 1);
    a.fetch(alone);
    assert!(!described(alone).is_paused);
    heartbeat(alone, "a", -1);
    assert!(described(alone).is_paused);
    alone.now.wall.0 += 8 * 86_400_000;
    assert!(!described(alone).is_paused);
}

#[test]
fn deleted_unfinished_records_are_a_finding() {
    let alone = &mut node(&LATEST);
    let mut a = Member::join(alone, "a");
    produce_plain(alone, 2);
    produce_plain(alone, 1);
    alone.ask(2, delete_below("t", 0, 2));
    assert_eq!(a.fetch(alone), [(2, 1)]);
    let (counts, _) = alone.node.finding_counts();
    assert!(counts.contains(&(Kind::SkippedRecords, 1)));
}
