//! The judges of nodes, each shown something that is wrong.

use highwater_core::api::{Body, Client, Reply, Request};
use highwater_core::invariant::rest::{has_gone_on, images_agree};
use highwater_core::invariant::rising::Rising;
use highwater_core::invariant::watch::Watch;
use highwater_core::records::build::NewRecord;
use highwater_core::{ConnId, Effect, Event, Node, ReqId};

use crate::alone::{Alone, create, produce_of};
use crate::fetch::fetch;

/// A node before and after the sync of a record.
fn around_a_sync() -> (Node, Node) {
    let mut alone = Alone::new();
    alone.slow = true;
    alone.send(9, produce_of(NewRecord::default(), -1, 1000, &[("t", 0)]));
    let before = alone.node.clone();
    alone.flush();
    (before, alone.node)
}

#[track_caller]
pub(crate) fn says(judged: Result<(), String>, words: &str) {
    assert!(
        judged.as_ref().is_err_and(|what| what.contains(words)),
        "{judged:?}"
    );
}

#[test]
fn a_request_is_answered_neither_never_nor_twice() {
    let (node, mut watch) = (Alone::new().node, Watch::default());
    let id = ReqId {
        conn: ConnId(1),
        seq: 0,
    };
    let request = Request {
        version: 7,
        client: Client::default(),
        body: create("u", 1, 1),
    };
    watch.on_event(&Event::Request(id, request));
    says(watch.check(&node), "has no response");
    watch.on_effect(&Effect::Reply(id, Reply::Nothing));
    assert_eq!(watch.check(&node), Ok(()));
    watch.on_effect(&Effect::Reply(id, Reply::Nothing));
    says(watch.check(&node), "is not waiting for one");
}

#[test]
fn a_high_watermark_neither_falls_nor_stands_still() {
    let (before, after) = around_a_sync();
    assert_eq!(has_gone_on(&before, &after), Ok(()));
    says(has_gone_on(&before, &before), "stays at 0");
    let mut rising = Rising::default();
    assert_eq!(rising.check(&after), Ok(()));
    says(rising.check(&before), "t-0");
}

#[test]
fn nobody_waits_for_ever() {
    let mut alone = Alone::new();
    alone.send(11, Body::Fetch(fetch("t", 0, 0, 1)));
    says(has_gone_on(&alone.node, &alone.node), "is still pending");
    alone.unread = true;
    alone.send(7, create("late", 1, 1));
    says(has_gone_on(&alone.node, &alone.node), "has no open log");
}

#[test]
fn images_do_not_differ() {
    let mut alone = Alone::new();
    let before = alone.node.clone();
    assert_eq!(images_agree(&[before.clone(), before.clone()]), Ok(()));
    alone.create_topic("u", 1, 1);
    says(images_agree(&[before, alone.node]), "broker 1 has");
}
