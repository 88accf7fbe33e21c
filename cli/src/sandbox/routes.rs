//! The endpoints of the sandbox's HTTP API. docs/sandbox.md describes them.

use std::str::FromStr;
use std::time::Duration;

use highwater::http::StatusCode;
use highwater_sandbox::{Error, Fault, NodeId, PartitionStatus, Sandbox, Status};
use serde_json::{Map, Value, json};

use super::schedule::{self, Faults};
use crate::sandbox_api::{Request, Response};

type Handler = fn(&Sandbox, &Query<'_>) -> Result<Value, Error>;

/// The method, the path, the names of the parameters, and the handler.
const ROUTES: &[(&str, &str, &[&str], Handler)] = &[
    ("GET", "/status", &[], |sandbox, _| {
        Ok(status(&sandbox.status()?))
    }),
    (
        "GET",
        "/leader",
        &["topic", "partition"],
        |sandbox, query| node(sandbox.leader(query.text("topic")?, query.number("partition")?)),
    ),
    (
        "GET",
        "/coordinator",
        &["group", "transactional-id"],
        |sandbox, query| {
            query.coordinator(
                sandbox,
                Sandbox::group_coordinator,
                Sandbox::transaction_coordinator,
            )
        },
    ),
    (
        "POST",
        "/create-topic",
        &["topic", "partitions"],
        |sandbox, query| {
            done(sandbox.create_topic(query.text("topic")?, query.number("partitions")?))
        },
    ),
    ("POST", "/wait-until-stable", &[], |sandbox, _| {
        done(sandbox.wait_until_stable())
    }),
    ("POST", "/kill", &["node"], |sandbox, query| {
        done(sandbox.kill(query.number("node")?))
    }),
    ("POST", "/restart", &["node"], |sandbox, query| {
        done(sandbox.restart(query.number("node")?))
    }),
    ("POST", "/partition", &["nodes"], |sandbox, query| {
        let nodes = query
            .text("nodes")?
            .split(',')
            .map(|node| number("nodes", node));
        done(sandbox.partition(&nodes.collect::<Result<Vec<_>, _>>()?))
    }),
    ("POST", "/isolate", &["node"], |sandbox, query| {
        done(sandbox.isolate(query.number("node")?))
    }),
    ("POST", "/delay", &["node", "ms"], |sandbox, query| {
        done(sandbox.delay(
            query.number("node")?,
            Duration::from_millis(query.number("ms")?),
        ))
    }),
    ("POST", "/heal", &[], |sandbox, _| {
        done(sandbox.inject(&Fault::Heal))
    }),
    (
        "POST",
        "/move-leader",
        &["topic", "partition"],
        |sandbox, query| {
            node(sandbox.move_leader(query.text("topic")?, query.number("partition")?))
        },
    ),
    (
        "POST",
        "/move-coordinator",
        &["group", "transactional-id"],
        |sandbox, query| {
            query.coordinator(
                sandbox,
                Sandbox::move_group_coordinator,
                Sandbox::move_transaction_coordinator,
            )
        },
    ),
    ("POST", "/drop-response", &["api"], |sandbox, query| {
        done(sandbox.inject(&Fault::DropNextResponse(query.text("api")?.parse()?)))
    }),
    (
        "POST",
        "/start-schedule",
        &["faults", "seed", "interval-ms"],
        |sandbox, query| {
            let interval = query
                .optional_number("interval-ms")?
                .map(Duration::from_millis);
            let (seed, schedule) = schedule::parse(
                query.text("faults").ok(),
                query.optional_number("seed")?,
                interval,
            )?;
            query
                .faults
                .start(sandbox, &schedule)
                .map(|()| json!({"seed": seed}))
        },
    ),
    ("POST", "/stop-schedule", &[], |_, query| {
        Ok(json!({"steps": query.faults.stop()?}))
    }),
];

pub(super) fn respond(sandbox: &Sandbox, faults: &Faults, request: &Request) -> Response {
    let Some(&(method, path, parameters, handler)) =
        ROUTES.iter().find(|route| route.1 == request.path)
    else {
        let known = Vec::from_iter(
            ROUTES
                .iter()
                .map(|(method, path, ..)| format!("{method} {path}")),
        );
        return Response::error(
            StatusCode::NOT_FOUND,
            &format!("unknown path: use one of {}", known.join(", ")),
        );
    };
    if request.method != method {
        return Response {
            allow: Some(method),
            ..Response::error(
                StatusCode::METHOD_NOT_ALLOWED,
                &format!("{path} needs {method}"),
            )
        };
    }
    for (index, (name, _)) in request.query.iter().enumerate() {
        let is_repeated = request.query[..index]
            .iter()
            .any(|(earlier, _)| earlier == name);
        if is_repeated || !parameters.contains(&name.as_str()) {
            let message =
                format!("unknown or repeated parameter '{name}': {path} takes {parameters:?}");
            return Response::error(StatusCode::BAD_REQUEST, &message);
        }
    }
    match handler(
        sandbox,
        &Query {
            parameters: &request.query,
            faults,
        },
    ) {
        Ok(body) => Response::new(StatusCode::OK, body),
        Err(error) => {
            let status = match error {
                Error::InvalidArgument(_) => StatusCode::BAD_REQUEST,
                Error::InvalidState(_) => StatusCode::CONFLICT,
                Error::Timeout(_) => StatusCode::GATEWAY_TIMEOUT,
                _ => StatusCode::INTERNAL_SERVER_ERROR,
            };
            Response::error(status, &error.to_string())
        }
    }
}

struct Query<'a> {
    parameters: &'a [(String, String)],
    faults: &'a Faults,
}

type CoordinatorCall = fn(&Sandbox, &str) -> Result<NodeId, Error>;

impl Query<'_> {
    fn text(&self, name: &str) -> Result<&str, Error> {
        let found = self.parameters.iter().find(|(key, _)| key == name);
        let found = found.map(|(_, value)| value.as_str());
        found.ok_or_else(|| Error::InvalidArgument(format!("the parameter '{name}' is missing")))
    }

    fn number<T: FromStr>(&self, name: &str) -> Result<T, Error> {
        number(name, self.text(name)?)
    }

    fn optional_number<T: FromStr>(&self, name: &str) -> Result<Option<T>, Error> {
        self.text(name)
            .ok()
            .map(|text| number(name, text))
            .transpose()
    }

    /// Makes the call for a group or the call for a transactional id, whichever the query names.
    fn coordinator(
        &self,
        sandbox: &Sandbox,
        for_group: CoordinatorCall,
        for_transaction: CoordinatorCall,
    ) -> Result<Value, Error> {
        match (self.text("group"), self.text("transactional-id")) {
            (Ok(group), Err(_)) => node(for_group(sandbox, group)),
            (Err(_), Ok(id)) => node(for_transaction(sandbox, id)),
            _ => Err(Error::InvalidArgument(
                "give either 'group' or 'transactional-id'".to_owned(),
            )),
        }
    }
}

fn number<T: FromStr>(name: &str, text: &str) -> Result<T, Error> {
    let invalid =
        |_| Error::InvalidArgument(format!("'{text}' is not a valid number for '{name}'"));
    text.parse().map_err(invalid)
}

fn done(result: Result<(), Error>) -> Result<Value, Error> {
    result.map(|()| json!({}))
}

fn node(result: Result<NodeId, Error>) -> Result<Value, Error> {
    result.map(|node| json!({"node": node}))
}

fn status(status: &Status) -> Value {
    let nodes = status.nodes.iter().map(|node| {
        json!({
            "id": node.id,
            "address": node.address.to_string(),
            "running": node.is_running,
            "isolated": node.is_isolated,
            "delay_ms": node.delay.as_millis(),
        })
    });
    let partition = |one: &PartitionStatus| json!({"leader": one.leader, "replicas": one.replicas, "isr": one.isr});
    let topics = status.topics.iter();
    let topics =
        topics.map(|(name, partitions)| (name.clone(), partitions.iter().map(partition).collect()));
    json!({
        "nodes": Value::from_iter(nodes),
        "controller": status.controller,
        "topics": Map::from_iter(topics),
        "network_partitions": status.network_partitions,
        "pending_drops": Value::from_iter(status.pending_drops.iter().map(|api| api.name())),
        "dropped_responses": status.dropped_responses,
    })
}
