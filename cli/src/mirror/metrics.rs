//! The copier's `/metrics`.

use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use highwater::http::{self, Limits, Service, StatusCode};
use highwater_client::mirror::{Cause, State, TopicStatus};
use highwater_io_real::{net, task};

use crate::out::{Failure, warn};

const LIMITS: Limits = Limits {
    max_connections: 8,
    is_evicting: true,
    max_head_bytes: 8 << 10,
    max_body_bytes: 0,
    read_timeout: Duration::from_secs(5),
    max_duration: Duration::from_secs(30),
};

const TEXT: &str = "text/plain; version=0.0.4; charset=utf-8";

/// A name, its help, and its value for a topic. An unknown value has no sample.
type Gauge = (&'static str, &'static str, fn(&TopicStatus) -> Option<f64>);

const GAUGES: [Gauge; 5] = [
    ("lag_records", "Offsets that are not copied yet.", |topic| {
        Some(topic.lag().records? as f64)
    }),
    (
        "lag_seconds",
        "The age of the oldest batch that is not copied yet.",
        |topic| Some(topic.lag().ms? as f64 / 1000.0),
    ),
    (
        "stopped",
        "1 if the topic should be mirrored and is not.",
        |topic| Some((topic.state == State::Independent || topic.state.problem().is_some()).into()),
    ),
    (
        "stalled_partitions",
        "Partitions that lag and make no progress.",
        |topic| (topic.state == State::Mirroring).then_some(topic.stalled as f64),
    ),
    (
        "group_offsets_age_seconds",
        "The age of the copied group offsets.",
        TopicStatus::offsets_age_seconds,
    ),
];

#[derive(Default)]
pub(super) struct Page(Mutex<Option<Vec<TopicStatus>>>);

impl Page {
    pub(super) fn update(&self, status: Option<Vec<TopicStatus>>) {
        *self.0.lock().expect("rendering does not panic") = status;
    }

    fn render(&self) -> String {
        let head = |name, help| {
            format!("# HELP highwater_mirror_{name} {help}\n# TYPE highwater_mirror_{name} gauge\n")
        };
        let status = self.0.lock().expect("rendering does not panic");
        let mut page = head("up", "1 if the copier last reached both clusters.");
        page += &format!("highwater_mirror_up {}\n", u8::from(status.is_some()));
        for (name, help, value) in GAUGES {
            page += &head(name, help);
            // Kafka allows no character in a topic's name that a label would have to escape, but the source is not trusted.
            let sample = |one: &TopicStatus| {
                Some(format!(
                    "highwater_mirror_{name}{{topic=\"{}\"}} {}\n",
                    one.topic.replace(['"', '\\', '\n'], "_"),
                    value(one)?
                ))
            };
            page.extend(status.iter().flatten().filter_map(sample));
        }
        page += &head(
            "group_offsets_held",
            "1 if this holds group offsets back. `highwater mirror status` names the topic or group, for --exclude-topics or --exclude-groups.",
        );
        let held = status
            .iter()
            .flatten()
            .find_map(|one| Some(one.offsets_problem.as_ref()?.cause));
        for cause in Cause::ALL.into_iter().filter(|_| status.is_some()) {
            let (reason, value) = (cause.name(), u8::from(held == Some(cause)));
            page +=
                &format!("highwater_mirror_group_offsets_held{{reason=\"{reason}\"}} {value}\n");
        }
        page
    }
}

impl Service for Page {
    fn respond(
        &self,
        request: http::Request,
    ) -> Pin<Box<dyn Future<Output = http::Response> + Send + '_>> {
        Box::pin(std::future::ready(match request.uri().path() {
            "/metrics" => http::response(StatusCode::OK, TEXT, self.render()),
            _ => self.reject(StatusCode::NOT_FOUND, "the only page is /metrics"),
        }))
    }

    fn reject(&self, status: StatusCode, reason: &str) -> http::Response {
        http::response(status, TEXT, format!("{reason}\n"))
    }
}

/// Returns the page, and serves it in the background if there is an address.
pub(super) async fn serve(address: Option<&str>) -> Result<Arc<Page>, Failure> {
    let page = Arc::new(Page::default());
    if let Some(address) = address {
        let listener = net::bind(address).await.and_then(net::Bound::listen);
        let listener = listener
            .map_err(|error| Failure::Said(format!("cannot listen on {address}: {error}")))?;
        let server = http::serve(listener, None, LIMITS, page.clone());
        task::spawn(async move {
            let error = server.await;
            warn(&format!("the metrics listener has failed: {error}"));
        });
    }
    Ok(page)
}
