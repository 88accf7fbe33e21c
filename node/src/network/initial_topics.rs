//! Creates the topics of `KAFKA_CREATE_TOPICS`, as a client inside the node. So it needs no listener and no login.

use std::io;
use std::time::Duration;

use highwater_core::api::{Body, Client, Control, Origin, Request, Response};
use highwater_core::wire::Request as _;
use highwater_core::wire::generated::CreateTopicsRequest;
use highwater_core::wire::generated::create_topics_request::CreatableTopic;
use highwater_core::{ConnId, ErrorCode, ReqId};

use super::response::{Answer, Asked};
use super::{Event, Holds};
use crate::config::settings::Settings;
use crate::io::clock;
use crate::runtime::Sender;

/// The listeners count their connections from 1.
const CONNECTION: ConnId = ConnId(0);

const VERSION: i16 = 7;
const REQUEST_TIMEOUT_MS: i32 = 10_000;
const BACKOFF: Duration = Duration::from_millis(250);

/// How long a topic may wait for the brokers that its replicas need.
const TIMEOUT: Duration = Duration::from_secs(120);

/// Returns once all topics exist. It changes no existing topic.
///
/// # Errors
/// If the controller rejects a topic for good, or until [`TIMEOUT`].
pub(crate) async fn create(
    settings: &Settings,
    events: &Sender<Event>,
    mut topics: Vec<CreatableTopic>,
) -> io::Result<()> {
    if topics.is_empty() {
        return Ok(());
    }
    let mut client = Client {
        id: "KAFKA_CREATE_TOPICS".into(),
        host: "/127.0.0.1".into(),
        ..Client::default()
    };
    // The operator, who has written both settings, may do what a super user may.
    if let Some(user) = (settings.config.authorizer.as_ref()).and_then(|it| it.super_users.first())
    {
        client.identity.principal = user.clone();
    }
    let (sender, mut answers) = futures_channel::mpsc::unbounded();
    // The node's shard reports why it has stopped.
    _ = events.send(Event::Connected(CONNECTION, Origin::Client, sender));
    let deadline = clock::mono() + TIMEOUT;
    for seq in 0.. {
        _ = events.send(request(seq, &client, &topics));
        let answer = answers.recv().await.map(|(_, answer)| *answer);
        let Ok(Answer::Body(Response::CreateTopics(response))) = answer else {
            return Err(io::Error::other(
                "KAFKA_CREATE_TOPICS: the node has not responded",
            ));
        };
        for row in response.topics {
            let cure = match ErrorCode::from_code(row.error_code) {
                Some(ErrorCode::None | ErrorCode::TopicAlreadyExists) => {
                    topics.retain(|topic| topic.name != row.name);
                    continue;
                }
                Some(ErrorCode::TopicAuthorizationFailed) => "name a user in super.users",
                Some(
                    ErrorCode::InvalidTopic
                    | ErrorCode::InvalidConfig
                    | ErrorCode::InvalidPartitions
                    | ErrorCode::PolicyViolation,
                ) => "correct its entry",
                _ if clock::mono() < deadline => continue,
                _ => "start the other nodes, or ask for fewer replicas",
            };
            let why = row.error_message.as_deref().unwrap_or_default();
            return Err(io::Error::other(format!(
                "KAFKA_CREATE_TOPICS: cannot create {}: error {}: {why}. To create it, {cure}",
                row.name, row.error_code
            )));
        }
        if topics.is_empty() {
            break;
        }
        if seq % 40 == 4 {
            tracing::warn!(
                event = "awaiting_topics",
                topic = topics[0].name.as_str(),
                replicas = topics[0].replication_factor,
                "waiting for the brokers that a topic of KAFKA_CREATE_TOPICS needs"
            );
        }
        clock::sleep(BACKOFF).await;
    }
    _ = events.send(Event::Closed(CONNECTION));
    Ok(())
}

fn request(seq: u64, client: &Client, topics: &[CreatableTopic]) -> Event {
    let asked = Asked {
        key: CreateTopicsRequest::API_KEY,
        version: VERSION,
        correlation_id: 0,
        throttle_time_ms: 0,
    };
    let request = Request {
        version: VERSION,
        client: client.clone(),
        body: Body::Control(Control::CreateTopics(CreateTopicsRequest {
            topics: topics.to_vec(),
            timeout_ms: REQUEST_TIMEOUT_MS,
            ..CreateTopicsRequest::default()
        })),
    };
    let id = ReqId {
        conn: CONNECTION,
        seq,
    };
    Event::Request(id, asked, request, Holds::default())
}
