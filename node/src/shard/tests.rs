//! A shard whose connections are the test.

use std::collections::VecDeque;
use std::time::Duration;

use highwater_core::api::{Body, Client, Origin, Request};
use highwater_core::wire::generated::ListGroupsRequest;
use highwater_core::{Boot, ReqId};

use super::*;
use crate::io::{process, task};
use crate::network::response::{Answer, Asked};
use crate::network::{self};
use crate::peers::Addresses;
use crate::runtime::Sender;
use crate::runtime::time::within;
use crate::storage::tests::rig::options;
use crate::transport::budget::{Budget, Hold};

const A_WHILE: Duration = Duration::from_secs(1);

type Answers = futures_channel::mpsc::UnboundedReceiver<(u64, Box<Answer>)>;

/// Starts a shard that hears of no metadata, and has room for one answer.
fn shard() -> Sender<network::Event> {
    let mut settings = Settings::new("/nowhere".into(), "127.0.0.1:0");
    settings.in_flight_bytes = 1;
    let (events, inbox) = mpsc::unbounded_channel();
    let boot = Boot {
        incarnation: [1; 16],
        new_cluster_id: [2; 16],
        directory: [3; 16],
        stopped_epoch: None,
    };
    let node = Node::start(settings.config.clone(), boot, Vec::new(), None);
    let logs = Storage::new(
        options(&settings.data),
        Sender::new(&events, Event::Storage),
    );
    let nobody = Addresses::new(1, &BTreeMap::new());
    let peers = Peers::new(nobody, 1, A_WHILE, Sender::new(&events, Event::Peers));
    let own = Own {
        incarnations: crate::storage::incarnations::Incarnations::default(),
        bookmark: crate::storage::bookmark::Bookmark::default(),
        events: Sender::channel().0,
        remote: Remote::new(None, &Default::default(), 0, Sender::channel().0),
        guests: ConnectionLimits::new(settings.max_connections.clone(), 1),
        descriptors: Descriptors::share(1_000, 1),
        settings,
    };
    let (quorum, serving) = (mpsc::unbounded_channel().0, oneshot::channel().0);
    let shell = Shard::new(node, inbox, logs, peers, quorum, serving, own);
    task::spawn(async move { drop(shell.run().await) });
    Sender::new(&events, Event::Network)
}

/// A client connects, and asks for all groups.
fn asks(shard: &Sender<network::Event>, conn: u64, hold: Option<Hold>) -> Answers {
    let (conn, (answers_in, answers)) = (ConnId(conn), futures_channel::mpsc::unbounded());
    let request = Request {
        version: 0,
        client: Client::default(),
        body: Body::ListGroups(ListGroupsRequest::default()),
    };
    let asked = Asked {
        key: request.key(),
        version: 0,
        correlation_id: 0,
        throttle_time_ms: 0,
    };
    for event in [
        network::Event::Connected(conn, Origin::Client, answers_in),
        network::Event::Request(
            ReqId { conn, seq: 0 },
            asked,
            request,
            network::Holds {
                _memory: hold,
                unwritten: None,
            },
        ),
    ] {
        shard.send(event).expect("it runs");
    }
    answers
}

/// The next answer, if one comes.
async fn answer(answers: &mut Answers) -> Option<(u64, Answer)> {
    let next = within(A_WHILE, async { Ok(answers.recv().await.ok()) });
    next.await
        .ok()
        .flatten()
        .map(|(seq, answer)| (seq, *answer))
}

#[test]
fn large_answers_are_made_as_there_is_room_also_if_all_ask_at_once_and_nobody_is_overtaken() {
    process::run(async {
        let shard = shard();
        let mut waiting: VecDeque<_> = (0..3).map(|conn| asks(&shard, conn, None)).collect();
        for conn in 3..8 {
            let mut first = waiting.pop_front().expect("somebody waits");
            let unsent = answer(&mut first).await.expect("it is its turn");
            for other in &mut waiting {
                assert!(answer(other).await.is_none());
            }
            drop(unsent);
            waiting.push_back(asks(&shard, conn, None));
        }
    });
}

#[test]
fn nothing_is_kept_of_a_connection_that_has_ended() {
    process::run(async {
        let shard = shard();
        let _unsent = asks(&shard, 0, None);
        let budget = Budget::new(1);
        let [mut waits, mut next] = [(); 2].map(|()| budget.enter(2));
        waits.finish(2).await;
        let mut answers = asks(&shard, 1, Some(waits));
        shard
            .send(network::Event::Closed(ConnId(1)))
            .expect("it runs");
        let room = async {
            next.finish(2).await;
            Ok(())
        };
        within(A_WHILE, room).await.expect("its request is gone");
        assert!(answers.try_recv().is_err_and(|error| error.is_closed()));
    });
}
