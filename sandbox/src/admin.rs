//! Requests that the sandbox itself sends to the controller. They bypass the proxies.

use std::net::SocketAddr;
use std::time::Duration;

use highwater_client::{Connection, about};
use highwater_core::ErrorCode;
use highwater_core::coordinator::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC, partition_of};
use highwater_core::wire::generated::create_topics_request::CreatableTopic;
use highwater_core::wire::generated::{CreateTopicsRequest, FindCoordinatorRequest};
use highwater_core::wire::{Request, Str};

use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::view::{Check, View};

/// The limit for one attempt. A controller that is deposed meanwhile may never respond.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// FindCoordinator's `key_type`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Coordinator {
    Group = 0,
    Transaction = 1,
}

impl Coordinator {
    /// Returns the internal topic whose partition leaders are the coordinators of this kind.
    pub(crate) fn topic(self) -> Str {
        match self {
            Self::Group => OFFSETS_TOPIC,
            Self::Transaction => TRANSACTIONS_TOPIC,
        }
    }
}

impl Cluster {
    /// Sends one request on a new connection.
    pub(crate) fn request<R>(
        &self,
        to: Option<SocketAddr>,
        request: R,
        version: i16,
    ) -> Check<R::Response>
    where
        R: Request<Response: Send> + Send + Sync + 'static,
    {
        let address = to.ok_or("the controller is still starting")?.to_string();
        let response = self.network.run(async move {
            let mut connection =
                Connection::open(&address, "highwater-sandbox", REQUEST_TIMEOUT).await?;
            let pending = connection.send(&request, version, REQUEST_TIMEOUT).await?;
            pending.answer(REQUEST_TIMEOUT).await
        });
        response.map_err(|error| format!("{} failed: {error}", R::NAME))
    }

    pub(crate) fn create_topic(&self, name: &str, partitions: i32) -> Result<()> {
        let invalid =
            |why: &str| Error::InvalidArgument(format!("cannot create topic '{name}': {why}"));
        if partitions < 1 {
            return Err(invalid("it needs at least one partition"));
        }
        if self.view()?.topic(name).is_ok() {
            return Err(invalid("it already exists"));
        }
        let request = CreateTopicsRequest {
            topics: vec![CreatableTopic {
                name: name.into(),
                num_partitions: partitions,
                replication_factor: -1,
                ..CreatableTopic::default()
            }],
            ..CreateTopicsRequest::default()
        };
        self.wait_for(&format!("the creation of topic '{name}'"), |view| {
            view.require_quorum()?;
            if view.topic(name).is_ok() {
                return Ok(view.check_metadata_replicated());
            }
            let response = match self.request_controller(view, request.clone(), 7) {
                Ok(response) => response,
                Err(why) => return Ok(Err(why)),
            };
            for topic in &response.topics {
                let error = about(topic.error_code);
                // The topic exists already if an earlier attempt succeeded without a response.
                let exists = [0, ErrorCode::TopicAlreadyExists.code()].contains(&topic.error_code);
                if !exists && !error.passes {
                    return Err(invalid(
                        topic.error_message.as_deref().unwrap_or(error.means),
                    ));
                }
            }
            Ok(Err("the topic is not in the metadata".to_owned()))
        })
    }

    /// Returns the internal partition whose leader coordinates `key`. Creates the internal topic if no client has needed it yet.
    pub(crate) fn coordinator_partition(&self, kind: Coordinator, key: &str) -> Result<i32> {
        let name = kind.topic();
        let request = FindCoordinatorRequest {
            key: "highwater-sandbox".into(),
            key_type: kind as i8,
            ..FindCoordinatorRequest::default()
        };
        self.wait_for(&format!("the creation of {name}"), |view| {
            if let Ok(topic) = view.topic(&name) {
                let partition = partition_of(key, topic.partitions.len());
                return Ok(view.check_metadata_replicated().map(|()| partition));
            }
            view.require_quorum()?;
            let response = self.request_controller(view, request.clone(), 3);
            Ok(response.and_then(|response| {
                Err(format!(
                    "FindCoordinator returned {}",
                    about(response.error_code).name
                ))
            }))
        })
    }

    fn request_controller<R>(&self, view: &View, request: R, version: i16) -> Check<R::Response>
    where
        R: Request<Response: Send> + Send + Sync + 'static,
    {
        self.request(view.controller()?.1.clients_address, request, version)
    }
}
