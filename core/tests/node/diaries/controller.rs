//! The active controller, and what becomes of the brokers that it decides for.

use highwater_core::api::Body;
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::broker_heartbeat_request::OfflineTopic;
use highwater_core::wire::generated::{
    AllocateProducerIdsRequest, BrokerHeartbeatRequest, BrokerRegistrationRequest,
    ElectLeadersRequest,
};
use highwater_core::{BrokerId, Event, Lost, MetaEvent, QuorumRole, TimerId};

use super::{Diary, OTHER};
use crate::alone::{Alone, create};

const THIRD: BrokerId = BrokerId(3);

/// A broker says that it is alive, and more.
fn beat(alone: &mut Alone, id: BrokerId, change: impl FnOnce(&mut BrokerHeartbeatRequest)) {
    let request = alone.heartbeat_of(id, change);
    alone.send_as_broker(2, request);
}

/// The next run of a broker.
fn restart(
    alone: &mut Alone,
    (id, run): (BrokerId, u8),
    change: impl FnOnce(&mut BrokerRegistrationRequest),
) {
    alone.register_as(id, |request| {
        request.incarnation_id = Uuid([run; 16]);
        change(request);
    });
}

/// A partition whose leader is not alive is led by another that is in sync, or by nobody.
fn elect_unclean(alone: &mut Alone) {
    let request = ElectLeadersRequest {
        election_type: 1,
        topic_partitions: None,
        timeout_ms: 1000,
        ..ElectLeadersRequest::default()
    };
    alone.send(2, Body::from(request));
}

#[test]
fn a_controller_and_its_brokers() {
    let mut diary = Diary::of(Alone::new());
    diary.page("a broker without listeners", |alone| {
        restart(alone, (OTHER, 7), |request| request.listeners.clear());
    });
    diary.page("a broker", |alone| alone.register(OTHER));
    diary.page("it did not hear the answer", |alone| alone.register(OTHER));
    diary.page("a third", |alone| alone.register(THIRD));
    diary.page("a topic", |alone| alone.create_topic("two", 3, 2));
    diary.page("one is heard of", |alone| beat(alone, OTHER, |_| {}));
    diary.page("it cannot use a log", |alone| {
        let topic_id = alone.node.image().topics["two"].id;
        beat(alone, OTHER, |request| {
            let partitions = vec![0, 1, 7];
            request.offline_logs = vec![OfflineTopic {
                topic_id,
                partitions,
                ..OfflineTopic::default()
            }];
        });
    });
    diary.page("it wants producer ids", |alone| {
        let epoch = alone.node.image().broker_epoch(OTHER);
        let request = AllocateProducerIdsRequest {
            broker_id: OTHER.0,
            broker_epoch: epoch.expect("it is registered"),
            ..AllocateProducerIdsRequest::default()
        };
        alone.send_as_broker(0, Body::from(request));
    });
    diary.page("its listener is gone", |alone| {
        alone.take(Event::Lost(Lost::Listener(OTHER)));
    });
    diary.page("it is not heard of", |alone| {
        alone.fire(TimerId::BrokerSession(OTHER));
    });
    diary.page("nor is the third", |alone| {
        alone.fire(TimerId::BrokerSession(THIRD));
    });
    diary.page("it is there again", |alone| beat(alone, OTHER, |_| {}));
    diary.page("the third begins anew, with another disk", |alone| {
        restart(alone, (THIRD, 8), |request| {
            request.log_dirs = vec![Uuid([9; 16])];
        });
    });
    diary.page("it has its disk again", |alone| {
        alone.fire(TimerId::BrokerSession(THIRD));
        restart(alone, (THIRD, 9), |_| {});
    });
    diary.page("it is lost for good", |alone| {
        alone.fire(TimerId::BrokerSession(THIRD));
        restart(alone, (THIRD, 10), |request| {
            request.log_dirs = vec![Uuid([9; 16])];
        });
    });
    diary.page("what is left will do", elect_unclean);
    diary.page("one was killed, and is back at once", |alone| {
        restart(alone, (OTHER, 8), |_| {});
    });
    diary.page("it wants to stop", |alone| {
        beat(alone, OTHER, |request| request.want_shut_down = true);
    });
    diary.page("it may", |alone| {
        beat(alone, OTHER, |request| request.want_shut_down = true);
    });
    diary.page("it had stopped in order", |alone| {
        let epoch = alone.node.image().broker_epoch(OTHER);
        restart(alone, (OTHER, 9), |request| {
            request.previous_broker_epoch = epoch.expect("it is registered");
        });
    });
    diary.page("a topic that all have", |alone| {
        alone.create_topic("all", 1, 3);
    });
    diary.page(
        "something is to be decided, and another is the controller",
        |alone| {
            alone.propose(7, create("lost", 1, 1));
            let controller = THIRD;
            alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Follows {
                controller,
            })));
        },
    );
    diary.page("and this one again", |alone| {
        alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Active { term: 2 })));
    });
    diary.page("it decides on what there is", |alone| {
        alone.create_topic("found", 1, 1);
    });
    diary.page("one was killed, and who is alive is not known", |alone| {
        restart(alone, (OTHER, 10), |_| {});
    });
    diary.page("the third is", |alone| beat(alone, THIRD, |_| {}));
    diary.page("now it can register", |alone| {
        restart(alone, (OTHER, 10), |_| {});
    });
    diary.end("controller");
}
