//! `highwater mirror check`: what in a cluster would not work in Highwater, or is not copied.

mod destination;

use highwater_client::backup::access;
use highwater_client::mirror::{Cluster, Edge, Mirror, share_warnings};
use highwater_client::{Whom, mirror_retry};
use highwater_core::metadata::is_valid_topic_config;
use highwater_core::wire::generated::DescribeUserScramCredentialsRequest;
use serde_json::{Value, json};

use super::selection::Selection;
use crate::ops::configs::{self, Kind, Setting};
use crate::out::{Failure, Out};

/// Broker settings that name Java classes.
const PLUGINS: [&str; 6] = [
    "alter.config.policy.class.name",
    "authorizer.class.name",
    "client.quota.callback.class",
    "create.topic.policy.class.name",
    "principal.builder.class",
    "sasl.server.callback.handler.class",
];

/// The position of the format version in a batch.
const MAGIC_AT: usize = 16;

#[derive(Default)]
struct Findings(Vec<Value>);

impl Findings {
    fn add(&mut self, level: &str, subject: impl ToString, finding: impl ToString) {
        self.0.push(
            json!({"level": level, "subject": subject.to_string(), "finding": finding.to_string()}),
        );
    }

    /// Returns what was read, or notes that it is unknown.
    fn known<T>(
        &mut self,
        level: &str,
        subject: &str,
        read: Result<T, impl Into<Failure>>,
    ) -> Option<T> {
        let read = read.map_err(Into::into);
        if let Err(Failure::Said(why)) = &read {
            self.add(level, subject, format!("cannot be checked: {why}"));
        }
        read.ok()
    }
}

pub(super) async fn check(
    mut mirror: Mirror,
    selection: &Selection,
    out: &mut Out,
) -> Result<(), Failure> {
    let (source, found) = (&mut mirror.source, &mut Findings::default());
    mirror_retry!(source.retry_timeout(), source.refresh().await)?;
    let topics = check_topics(source, selection, found).await;
    found.known("error", "topics", topics);
    let (filter, mut copied) = (selection.groups(), Vec::new());
    let groups = mirror_retry!(source.retry_timeout(), {
        source.refresh().await?;
        let (offsets, shares) = source
            .offsets_and_shares(filter.as_ref(), &selection.topics())
            .await?;
        copied = offsets.into_keys().collect();
        Ok(share_warnings(&shares, &*selection.topics()))
    });
    for warning in found.known("error", "groups", groups).unwrap_or_default() {
        found.add("warning", "groups", warning);
    }
    found.known("error", "transactions", source.open_transactions().await);
    let settings = found
        .known("warning", "brokers", broker_settings(source).await)
        .unwrap_or_default();
    check_security(source, &settings, found).await;
    let topics = source.selected(&selection.topics());
    let checked = destination::check(&mut mirror, &topics, &copied, &settings, found).await;
    found.known("error", "destination", checked);
    match found.0.is_empty() && !out.is_json() {
        true => out.text("found nothing that prevents a move")?,
        false => out.rows(&["level", "subject", "finding"], &found.0)?,
    }
    match found.0.iter().any(|row| row["level"] == "error") {
        true => Err(Failure::Told),
        false => Ok(()),
    }
}

async fn check_topics(
    source: &mut Cluster,
    selection: &Selection,
    found: &mut Findings,
) -> Result<(), Failure> {
    let topics = source.selected(&selection.topics());
    if topics.is_empty() {
        found.add("error", "topics", "no topic matches");
    }
    let omissions = selection.omissions(source).await;
    for warning in found
        .known("error", "topics", omissions)
        .unwrap_or_default()
    {
        found.add("warning", "topics", warning);
    }
    for (topic, configs) in source.configs(&topics).await? {
        for (name, value) in configs.left_out() {
            let why = if is_valid_topic_config(&name, &value) {
                "is not copied; set it on the mirror if you need it"
            } else {
                "is not supported, and is left out"
            };
            found.add("warning", &topic, format!("{name}={value} {why}"));
        }
        if configs.get("message.timestamp.type") == Some("LogAppendTime") {
            found.add(
                "warning",
                &topic,
                "with LogAppendTime, records get new timestamps on the way back",
            );
        }
        if configs.get("unclean.leader.election.enable") == Some("true") {
            found.add(
                "warning",
                &topic,
                "an unclean election that loses copied records stops the mirror",
            );
        }
    }
    let starts = source.offsets(&source.places(&topics), Edge::Start).await?;
    for (place, magic) in source
        .peek(starts, |_, bytes| bytes.get(MAGIC_AT).copied())
        .await
    {
        if let Some(Some(magic @ 0..2)) = found.known("error", &place.to_string(), magic) {
            found.add(
                "error",
                place,
                format!(
                    "the oldest records have message format v{magic}, which Highwater cannot store"
                ),
            );
        }
    }
    Ok(())
}

async fn broker_settings(cluster: &mut Cluster) -> Result<Vec<Setting>, Failure> {
    let client = &mut cluster.client;
    let broker = client.brokers().await?.first().copied().unwrap_or_default();
    configs::read(client, Kind::Broker, &broker.to_string(), true).await
}

async fn check_security(source: &mut Cluster, settings: &[Setting], found: &mut Findings) {
    let client = &mut source.client;
    let request = DescribeUserScramCredentialsRequest { users: None };
    let users = client
        .ask(Whom::Anyone, "list users", &request, |response| {
            (response.error_code, None)
        })
        .await;
    for user in found
        .known("warning", "users", users)
        .iter()
        .flat_map(|response| &response.results)
    {
        found.add(
            "warning",
            format!("user {}", user.user),
            "SCRAM credentials cannot be read; create the user with `highwater users`",
        );
    }
    let acls = found
        .known("warning", "acls", access::read_acls(client).await)
        .map(|all| all.len());
    let quotas = found
        .known("warning", "quotas", access::read_quotas(client).await)
        .map(|all| all.len());
    for (subject, count) in [("acls", acls), ("quotas", quotas)] {
        if let Some(count @ 1..) = count {
            found.add(
                "note",
                subject,
                format!("the source has {count}; copy them with `highwater mirror copy-{subject}`"),
            );
        }
    }
    for setting in settings.iter().filter(|one| one.source != "default") {
        let (name, value) = (
            setting.name.as_str(),
            setting.value.as_deref().unwrap_or_default(),
        );
        if PLUGINS.iter().any(|plugin| name.ends_with(plugin))
            && !(value.is_empty()
                || value.starts_with("org.apache.kafka.")
                || value.starts_with("kafka."))
        {
            found.add(
                "warning",
                "brokers",
                format!("{name}={value}: Highwater cannot load Java plugins"),
            );
        } else if name.ends_with("sasl.enabled.mechanisms") && value.contains("GSSAPI") {
            found.add(
                "warning",
                "brokers",
                "Highwater does not support Kerberos (GSSAPI)",
            );
        } else if name == "delegation.token.secret.key" {
            found.add(
                "warning",
                "brokers",
                "Highwater does not support delegation tokens",
            );
        }
    }
}
