//! `kafka-consumer-groups`.

mod describe;
mod reset;
mod table;

use clap::{ArgGroup, Parser};
use highwater_client::{Client, Error};
use highwater_core::mirror::NOTES_GROUP;

use super::Connection;
use crate::ops::groups::{self, GROUP_ID_NOT_FOUND, GroupType, Listed};
use crate::ops::queues::PROGRESS_SUFFIX;
use crate::ops::reset::{Selection, selection};
use crate::out::{Failure, Out};
use table::{Table, camel_case};

/// List, describe or delete consumer groups, and reset or delete their offsets.
#[derive(Parser, Debug)]
#[command(group = ArgGroup::new("action").required(true), group = ArgGroup::new("groups"), group = ArgGroup::new("topics"))]
pub(super) struct Options {
    #[command(flatten)]
    connection: Connection,
    /// List the groups.
    #[arg(long, group = "action")]
    list: bool,
    /// Show the offsets and the lag of groups.
    #[arg(long, group = "action", requires = "groups")]
    describe: bool,
    /// Delete groups and their offsets.
    #[arg(long, group = "action", requires = "groups", conflicts_with_all = ["topics", "dry_run"])]
    delete: bool,
    /// Reset the offsets of groups that have no members. Needs --execute or --dry-run.
    #[arg(long, group = "action", requires_all = ["groups", "target"])]
    reset_offsets: bool,
    /// Delete a group's offsets in a topic.
    #[arg(long, group = "action", requires_all = ["group", "topic"], conflicts_with_all = ["all_groups", "all_topics", "dry_run"])]
    delete_offsets: bool,
    /// A group. Can be repeated.
    #[arg(long, group = "groups")]
    group: Vec<String>,
    /// All consumer groups.
    #[arg(long, group = "groups")]
    all_groups: bool,
    /// A topic, or some of its partitions as in orders:0,1. Can be repeated.
    #[arg(long, value_parser = selection, group = "topics")]
    topic: Vec<Selection>,
    /// All topics in which the group has offsets.
    #[arg(long, group = "topics")]
    all_topics: bool,
    /// Show the state. With --list, it can name the states to list.
    #[arg(long, value_name = "STATE,...", num_args = 0..=1, default_missing_value = "", conflicts_with_all = ["members", "offsets"])]
    state: Option<String>,
    /// With --list, show the type. It can name the types to list.
    #[arg(long = "type", value_name = "TYPE,...", num_args = 0..=1, default_missing_value = "")]
    kind: Option<String>,
    /// With --describe, show the members.
    #[arg(long, conflicts_with = "offsets")]
    members: bool,
    /// With --describe, show the offsets. This is the default.
    #[arg(long)]
    offsets: bool,
    /// With --members, show each member's partitions.
    #[arg(long)]
    verbose: bool,
    /// How long to wait for the brokers.
    #[arg(long, value_name = "MS", default_value_t = 30_000)]
    timeout: u32,
    #[command(flatten)]
    reset: reset::Options,
}

pub(super) async fn groups(options: Options, out: &mut Out) -> Result<(), Failure> {
    let client = &mut options.connection.client(options.timeout.div_ceil(1000))?;
    let done = match options.list {
        true => list(client, out, &options).await,
        false => for_each_group(client, out, &options).await,
    };
    // Kafka prints errors to stdout, where scripts search for them. It exits with 0, which would hide a reset that has failed.
    if let Err(Failure::Said(why)) = &done {
        print_error(out, why)?;
        return Err(Failure::Told);
    }
    done
}

fn print_error(out: &mut Out, why: &str) -> Result<(), Failure> {
    out.line("")?;
    out.text(&format!("Error: {why}"))
}

async fn consumer_groups(client: &mut Client) -> Result<Vec<Listed>, Error> {
    let mut all = groups::list(client).await?.groups;
    all.retain(|one| matches!(one.kind.as_deref(), None | Some("classic" | "consumer")));
    Ok(all)
}

async fn list(client: &mut Client, out: &mut Out, options: &Options) -> Result<(), Failure> {
    let is_wanted = |wanted: &Option<String>, value: &Option<String>| match wanted.as_deref() {
        None | Some("") => true,
        Some(list) => list
            .split(',')
            .any(|one| value.as_deref() == Some(&one.trim().to_lowercase())),
    };
    let mut all = consumer_groups(client).await?;
    all.retain(|one| is_wanted(&options.state, &one.state) && is_wanted(&options.kind, &one.kind));
    if options.state.is_none() && options.kind.is_none() {
        return all.iter().try_for_each(|one| out.text(&one.name));
    }
    let mut columns = vec![("GROUP", 25)];
    columns.extend(options.kind.as_ref().map(|_| ("TYPE", 20)));
    columns.extend(options.state.as_ref().map(|_| ("STATE", 20)));
    let mut table = Table::new(&columns);
    for one in all {
        let shown = [(&options.kind, one.kind), (&options.state, one.state)]
            .into_iter()
            .filter(|(asked, _)| asked.is_some());
        let cells = shown.map(|(_, value)| camel_case(value.as_deref().unwrap_or("unknown")));
        table.push([one.name].into_iter().chain(cells));
    }
    table.print(out)
}

async fn for_each_group(
    client: &mut Client,
    out: &mut Out,
    options: &Options,
) -> Result<(), Failure> {
    let mut names = options.group.clone();
    if options.all_groups {
        // These hold the progress of redrives and mirrors, and belong to no consumer.
        let is_ours =
            |name: &String| name.ends_with(PROGRESS_SUFFIX) || name.starts_with(NOTES_GROUP);
        let all = consumer_groups(client)
            .await?
            .into_iter()
            .map(|one| one.name);
        names.extend(all.filter(|name| !is_ours(name)));
    }
    for name in &names {
        let kind = groups::describe(client, name).await.map(|group| group.kind);
        if matches!(kind, Ok(GroupType::Share | GroupType::Streams)) {
            return Err(Failure::Said(format!(
                "Group {name} is not a consumer group. See `highwater groups --help`."
            )));
        }
    }
    if options.reset_offsets {
        reset::reset(client, out, &names, options).await
    } else if options.delete {
        delete(client, out, &names).await
    } else if options.delete_offsets {
        delete_offsets(client, out, &names, &options.topic).await
    } else {
        describe::describe(client, out, &names, options).await
    }
}

async fn delete(client: &mut Client, out: &mut Out, names: &[String]) -> Result<(), Failure> {
    let (mut deleted, mut failed) = (Vec::new(), Vec::new());
    for name in names {
        match groups::delete_group(client, name).await {
            Ok(()) => deleted.push(format!("'{name}'")),
            Err(error) => failed.push((name, error)),
        }
    }
    let deleted = deleted.join(", ");
    if failed.is_empty() {
        return out.text(&format!(
            "Deletion of requested consumer groups ({deleted}) was successful."
        ));
    }
    print_error(out, "Deletion of some consumer groups failed:")?;
    for (name, error) in &failed {
        out.text(&format!(
            "* Group '{name}' could not be deleted due to: {error}"
        ))?;
    }
    if !deleted.is_empty() {
        out.line("")?;
        out.text(&format!(
            "These consumer groups were deleted successfully: {deleted}"
        ))?;
    }
    // Clean-up scripts rely on Kafka's exit code for a group that does not exist.
    match failed
        .iter()
        .all(|(_, error)| error.code() == Some(GROUP_ID_NOT_FOUND))
    {
        true => Ok(()),
        false => Err(Failure::Told),
    }
}

async fn delete_offsets(
    client: &mut Client,
    out: &mut Out,
    names: &[String],
    topics: &[Selection],
) -> Result<(), Failure> {
    for group in names {
        let mut table = Table::new(&[("TOPIC", 15), ("PARTITION", 10), ("STATUS", 15)]);
        for (topic, chosen) in topics {
            for (partition, _) in
                crate::groups::delete_offsets(client, group, topic, chosen).await?
            {
                table.push([
                    topic.clone(),
                    partition.to_string(),
                    "Successful".to_owned(),
                ]);
            }
        }
        out.text(&format!(
            "Request succeeded for deleting offsets from group {group}."
        ))?;
        out.line("")?;
        table.print(out)?;
    }
    Ok(())
}
