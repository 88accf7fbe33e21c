//! `highwater configs`.

use clap::{Args, Subcommand};
use highwater_client::Client;
use serde_json::{Value, json};

use crate::ops::configs::{
    self, APPEND, DELETE, Kind, Pair, SET, SUBTRACT, Setting, effects, read,
};
use crate::out::{Failure, Out, warn};
use crate::reach::Reach;

/// What is shown of a setting.
pub(crate) const COLUMNS: [&str; 3] = ["config", "source", "value"];

#[derive(Args, Debug)]
pub(crate) struct Configs {
    #[command(flatten)]
    reach: Reach,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Show the configs that differ from the defaults.
    #[command(visible_alias = "describe")]
    Show {
        #[command(flatten)]
        of: Of,
        /// Also show the configs that have their default value.
        #[arg(long)]
        all: bool,
    },
    /// Set configs.
    #[command(visible_alias = "alter")]
    Set(Change),
    /// Add values to list configs, such as cleanup.policy=compact.
    Append(Change),
    /// Remove values from list configs, such as cleanup.policy=delete.
    Subtract(Change),
    /// Remove config overrides, so that the broker's value or the default applies again.
    Unset {
        #[command(flatten)]
        of: Of,
        /// The configs to remove.
        #[arg(required = true, value_name = "NAME")]
        configs: Vec<String>,
        /// Also make a change that endangers the state in an internal topic.
        #[arg(long)]
        force: bool,
    },
}

#[derive(Args, Debug)]
struct Change {
    #[command(flatten)]
    of: Of,
    /// The configs and their values. Times and sizes can have a unit, as in retention.ms=3d or retention.bytes=10GiB.
    #[arg(required = true, value_name = "NAME=VALUE", value_parser = pair)]
    configs: Vec<Pair>,
    /// Also make a change that endangers the state in an internal topic.
    #[arg(long)]
    force: bool,
}

#[derive(Args, Debug)]
struct Of {
    /// The resource type.
    kind: Kind,
    /// The topic or group name, the broker ID, or `all` for all brokers.
    name: String,
}

/// Reads `NAME=VALUE`.
pub(crate) fn pair(text: &str) -> Result<Pair, String> {
    match text.split_once('=') {
        Some((name, value)) if !name.is_empty() => Ok((name.to_owned(), value.to_owned())),
        _ => Err("expected NAME=VALUE".to_owned()),
    }
}

pub(crate) async fn configs(command: Configs) -> Result<(), Failure> {
    let mut client = command.reach.client()?;
    let out = &mut command.reach.out();
    match command.command {
        Command::Show { of, all } => show(&mut client, out, &of, all).await?,
        Command::Set(change) => apply(&mut client, out, change, SET, "set").await?,
        Command::Append(change) => apply(&mut client, out, change, APPEND, "appended").await?,
        Command::Subtract(change) => {
            apply(&mut client, out, change, SUBTRACT, "subtracted").await?
        }
        Command::Unset { of, configs, force } => {
            unset(&mut client, out, &of, &configs, force).await?
        }
    }
    out.flush()
}

async fn apply(
    client: &mut Client,
    out: &mut Out,
    change: Change,
    operation: i8,
    verb: &str,
) -> Result<(), Failure> {
    let Change { of, configs, force } = change;
    let configs = configs::in_plain_units(&configs)?;
    let shown: Vec<_> = configs
        .iter()
        .map(|(name, value)| format!("{name}={value}"))
        .collect();
    let configs = configs
        .into_iter()
        .map(|(name, value)| (name, operation, Some(value)));
    alter(client, &of, configs.collect(), force).await?;
    done(out, &of, verb, &shown)
}

async fn show(client: &mut Client, out: &mut Out, of: &Of, all: bool) -> Result<(), Failure> {
    if let Some(settings) = configs::read_if_down(client, of.kind, &of.name).await? {
        warn(&format!(
            "broker {} is down, so only the configs that were set for it at run time are shown",
            of.name
        ));
        return out.rows(&COLUMNS, &Vec::from_iter(settings.iter().map(row)));
    }
    let settings = read(client, of.kind, &of.name, all).await?;
    if settings.is_empty() && !out.is_json() {
        return out.line("all configs have their default values; use --all to show them");
    }
    out.rows(&COLUMNS, &Vec::from_iter(settings.iter().map(row)))
}

fn done(out: &mut Out, of: &Of, what: &str, configs: &[String]) -> Result<(), Failure> {
    let text = format!("{what} for {}: {}", of.name, configs.join(", "));
    out.say(&text, &json!({"name": of.name, what: configs}))
}

pub(crate) fn row(setting: &Setting) -> Value {
    json!({"config": setting.name, "value": setting.value, "source": setting.source})
}

async fn alter(
    client: &mut Client,
    of: &Of,
    changes: Vec<(String, i8, Option<String>)>,
    force: bool,
) -> Result<(), Failure> {
    let resource = (of.kind, of.name.as_str());
    for (config, operation, value) in changes.iter().filter(|_| !force) {
        if let Some(harm) = effects::harm(resource, config, *operation, value.as_deref()) {
            return Err(Failure::Said(format!(
                "{harm}; --force makes the change even so"
            )));
        }
    }
    configs::alter(client, resource, changes, false).await
}

async fn unset(
    client: &mut Client,
    out: &mut Out,
    of: &Of,
    names: &[String],
    force: bool,
) -> Result<(), Failure> {
    // Read first, because a broker can apply the change later. A failure only leaves out the new values.
    let before = match configs::read_if_down(client, of.kind, &of.name).await {
        Ok(None) => (read(client, of.kind, &of.name, true).await).unwrap_or_default(),
        // The value that takes over may be in the broker's file.
        Ok(Some(_)) | Err(_) => Vec::new(),
    };
    let changes = names.iter().map(|name| (name.clone(), DELETE, None));
    alter(client, of, changes.collect(), force).await?;
    done(out, of, "unset", names)?;
    for setting in before.iter().filter(|one| names.contains(&one.name)) {
        if let Some(value) = setting.inherited.as_ref().filter(|_| !out.is_json()) {
            out.text(&format!("{} is now {value}", setting.name))?;
        }
    }
    Ok(())
}
