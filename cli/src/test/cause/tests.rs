use super::*;
use crate::test::file::tests::arguments;

/// Explains a history of one record, in which each step is an event and a topic. A fault precedes it.
fn explain(kind: Kind, story: &str) -> Cause {
    let step = |(second, text): (u64, &str)| {
        let (event, topic) = text.split_once(' ').unwrap();
        let event = match event {
            "get" => Event::Delivered(0, 0),
            "get-copy" => Event::Delivered(0, 1),
            "send" | "send-plain" => Event::Sent {
                digest: 0,
                is_idempotent: event == "send",
                is_replicated: event == "send",
            },
            "ack" => Event::Written,
            "error" => Event::Rejected("E".to_owned()),
            "discard" => Event::Discarded,
            "abort" => Event::TransactionAborted,
            "end" => Event::TransactionCommitted,
            "commit" => Event::Committed,
            _ => panic!("{event}"),
        };
        Step {
            time: Duration::from_secs(second),
            instance: 0,
            topic: topic.to_owned(),
            event,
        }
    };
    let options = arguments("--reads in --writes out -- program")
        .resolve()
        .unwrap();
    let steps = (1..).zip(story.split_terminator(", ")).map(step).collect();
    let case = Case {
        options: &options,
        history: &History {
            steps: [("r".into(), steps)].into(),
            ..History::default()
        },
        finding: &Finding {
            topics: options.writes.clone(),
            ..Finding::new(Problem::Delivery(kind), String::new(), Some("r".into()))
        },
        faults: &[Default::default()],
        aborted: &BTreeSet::new(),
        check_passed_at: None,
    };
    case.explain()
}

#[test]
fn a_loss_is_explained_by_the_last_stage_and_the_last_write() {
    for (story, code) in [
        ("", "never-delivered"),
        ("get in, send out, commit in", "commit-before-write"),
        (
            "get in, commit in, send out, error out",
            "commit-before-write",
        ),
        (
            "get in, send out, error out, send audit, ack audit, commit in",
            "ignored-send-error",
        ),
        (
            "get in, send link, error link, send link, ack link, commit in, get link, commit link",
            "commit-before-write",
        ),
        (
            "get in, send out, discard out, commit in",
            "reused-sequence",
        ),
        (
            "get in, send-plain out, ack out, commit in",
            "unreplicated-write",
        ),
        (
            "get in, send out, ack out, abort out, commit in",
            "no-rewind",
        ),
        ("get in, send out, ack out, commit in", "unexplained"),
    ] {
        assert_eq!(explain(Kind::Lost, story).code, code, "{story}");
    }
}

#[test]
fn a_duplicate_is_explained_by_the_first_stage_that_has_it() {
    for (story, code) in [
        ("get in, send out, get in, send out", "write-before-commit"),
        (
            "get in, send out, end out, get in, send out, end out",
            "two-transactions",
        ),
        (
            "get in, send-plain out, send-plain out",
            "retry-without-idempotence",
        ),
        (
            "get in, send link, send link, get link, send out, get-copy link, send out",
            "resent",
        ),
    ] {
        assert_eq!(explain(Kind::Duplicated, story).code, code, "{story}");
    }
}
