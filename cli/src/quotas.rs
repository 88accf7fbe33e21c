//! `highwater quotas` (KIP-546).

use clap::{Args, Subcommand};
use highwater_client::{Client, Whom};
use highwater_core::security::QuotaKind;
use highwater_core::wire::generated::alter_client_quotas_request::{EntityData, EntryData, OpData};
use highwater_core::wire::generated::{AlterClientQuotasRequest, DescribeClientQuotasRequest};
use serde_json::{Value, json};

use crate::acls::first_error;
use crate::out::{Failure, Out};
use crate::reach::Reach;

/// Stands for the default entity, as in Kafka's tools.
const DEFAULT: &str = "<default>";

#[derive(Args, Debug)]
pub(crate) struct Quotas {
    #[command(flatten)]
    reach: Reach,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// List all quotas.
    List,
    /// Set quotas. Each broker enforces them separately.
    Set {
        #[command(flatten)]
        entity: Entity,
        /// producer_byte_rate, consumer_byte_rate, request_percentage, controller_mutation_rate or connection_creation_rate, with a number.
        #[arg(required = true, value_name = "QUOTA=VALUE", value_parser = quota)]
        quotas: Vec<(QuotaKind, f64)>,
    },
    /// Remove quotas.
    Unset {
        #[command(flatten)]
        entity: Entity,
        /// The quotas to remove.
        #[arg(required = true, value_name = "QUOTA", value_parser = kind)]
        quotas: Vec<QuotaKind>,
    },
}

#[derive(Args, Debug)]
#[group(required = true, multiple = true)]
struct Entity {
    /// A user name.
    #[arg(long, value_name = "NAME", conflicts_with = "default_user")]
    user: Option<String>,
    /// A client ID.
    #[arg(long, value_name = "ID", conflicts_with = "default_client_id")]
    client_id: Option<String>,
    /// An IP address, for connection_creation_rate.
    #[arg(long, value_name = "ADDRESS", conflicts_with = "default_ip")]
    ip: Option<String>,
    /// Each user that has no quota of its own.
    #[arg(long)]
    default_user: bool,
    /// Each client ID that has no quota of its own.
    #[arg(long)]
    default_client_id: bool,
    /// Each IP address that has no quota of its own.
    #[arg(long)]
    default_ip: bool,
}

fn kind(text: &str) -> Result<QuotaKind, String> {
    let found = QuotaKind::ALL.into_iter().find(|kind| kind.key() == text);
    found.ok_or_else(|| {
        format!(
            "expected one of {}",
            QuotaKind::ALL.map(QuotaKind::key).join(", ")
        )
    })
}

fn quota(text: &str) -> Result<(QuotaKind, f64), String> {
    let (name, value) = text.split_once('=').ok_or("expected QUOTA=VALUE")?;
    Ok((
        kind(name)?,
        value
            .parse()
            .map_err(|_| format!("'{value}' is not a number"))?,
    ))
}

pub(crate) async fn quotas(command: Quotas) -> Result<(), Failure> {
    let client = &mut command.reach.client()?;
    let out = &mut command.reach.out();
    match command.command {
        Command::List => list(client, out).await?,
        Command::Set { entity, quotas } => {
            alter(
                client,
                out,
                entity,
                quotas
                    .into_iter()
                    .map(|(kind, value)| (kind, Some(value)))
                    .collect(),
            )
            .await?
        }
        Command::Unset { entity, quotas } => {
            alter(
                client,
                out,
                entity,
                quotas.into_iter().map(|kind| (kind, None)).collect(),
            )
            .await?
        }
    }
    out.flush()
}

const COLUMNS: [&str; 5] = ["user", "client_id", "ip", "quota", "value"];

fn row<'a>(
    entity: impl Iterator<Item = (&'a str, Option<&'a str>)>,
    quota: &str,
    value: Option<f64>,
) -> Value {
    let value = value.map(|value| {
        if value.fract() == 0.0 {
            json!(value as i64)
        } else {
            json!(value)
        }
    });
    let mut row =
        json!({"user": null, "client_id": null, "ip": null, "quota": quota, "value": value});
    for (entity_type, name) in entity {
        row[entity_type.replace('-', "_")] = name.unwrap_or(DEFAULT).into();
    }
    row
}

async fn list(client: &mut Client, out: &mut Out) -> Result<(), Failure> {
    let request = DescribeClientQuotasRequest::default();
    let response = client
        .ask(Whom::Anyone, "list quotas", &request, |response| {
            (response.error_code, response.error_message.clone())
        })
        .await?;
    let mut rows = Vec::new();
    for entry in response.entries.iter().flatten() {
        let entity = || {
            entry
                .entity
                .iter()
                .map(|part| (&*part.entity_type, part.entity_name.as_deref()))
        };
        rows.extend(
            entry
                .values
                .iter()
                .map(|quota| row(entity(), &quota.key, Some(quota.value.value()))),
        );
    }
    rows.sort_by_cached_key(|row| COLUMNS.map(|column| row[column].to_string()));
    out.rows(&COLUMNS, &rows)
}

async fn alter(
    client: &mut Client,
    out: &mut Out,
    entity: Entity,
    quotas: Vec<(QuotaKind, Option<f64>)>,
) -> Result<(), Failure> {
    let parts = [
        ("user", &entity.user, entity.default_user),
        ("client-id", &entity.client_id, entity.default_client_id),
        ("ip", &entity.ip, entity.default_ip),
    ];
    let parts = parts
        .into_iter()
        .filter(|(_, name, is_default)| name.is_some() || *is_default)
        .map(|(entity_type, name, _)| (entity_type, name.as_deref()));
    let entry = EntryData {
        entity: parts
            .clone()
            .map(|(entity_type, name)| EntityData {
                entity_type: entity_type.into(),
                entity_name: name.map(Into::into),
                ..Default::default()
            })
            .collect(),
        ops: quotas
            .iter()
            .map(|(kind, value)| OpData {
                key: kind.key().into(),
                value: value.unwrap_or_default().into(),
                remove: value.is_none(),
                ..Default::default()
            })
            .collect(),
        ..Default::default()
    };
    let request = AlterClientQuotasRequest {
        entries: vec![entry],
        ..Default::default()
    };
    client
        .ask(Whom::Anyone, "change quotas", &request, |response| {
            first_error(
                response
                    .entries
                    .iter()
                    .map(|row| (row.error_code, &row.error_message)),
            )
        })
        .await?;
    out.rows(
        &COLUMNS,
        &Vec::from_iter(
            quotas
                .iter()
                .map(|(kind, value)| row(parts.clone(), kind.key(), *value)),
        ),
    )
}
