//! `kafka-consumer-groups --describe`.

use std::io::Write;

use highwater_client::{Client, Whom};
use highwater_core::wire::generated::FindCoordinatorRequest;

use super::table::{Table, camel_case};
use super::{Options, print_error};
use crate::ops::groups::{GROUP_ID_NOT_FOUND, Member};
use crate::ops::lag::{self, GroupLag};
use crate::out::{Failure, Out, escape};

const GROUP: (&str, usize) = ("GROUP", 15);
const CONSUMER: (&str, usize) = ("CONSUMER-ID", 15);
const HOST: (&str, usize) = ("HOST", 15);

pub(super) async fn describe(
    client: &mut Client,
    out: &mut Out,
    names: &[String],
    options: &Options,
) -> Result<(), Failure> {
    for name in names {
        let group = match lag::read(client, name).await {
            // Scripts that wait for a group rely on Kafka's exit code.
            Err(error) if error.code() == Some(GROUP_ID_NOT_FOUND) => {
                print_error(out, &format!("Consumer group '{name}' does not exist."))?;
                continue;
            }
            group => group?,
        };
        let name = escape(name);
        if group.is_stopped() {
            let _ = writeln!(
                std::io::stderr(),
                "\nConsumer group '{name}' has no active members."
            );
        } else if group.described.is_rebalancing() {
            let _ = writeln!(
                std::io::stderr(),
                "\nWarning: Consumer group '{name}' is rebalancing."
            );
        }
        let table = match (options.members, &options.state) {
            (true, _) => members(&group, options.verbose),
            (_, Some(_)) => state(client, &group).await?,
            _ => offsets(&group),
        };
        out.line("")?;
        table.print(out)?;
        out.flush()?;
    }
    Ok(())
}

fn identity(member: &Member) -> [String; 3] {
    [&member.id, &member.host, &member.client].map(ToString::to_string)
}

fn offsets(group: &GroupLag) -> Table {
    let mut table = Table::new(&[
        GROUP,
        ("TOPIC", 15),
        ("PARTITION", 10),
        ("CURRENT-OFFSET", 15),
        ("LOG-END-OFFSET", 15),
        ("LAG", 15),
        CONSUMER,
        HOST,
        ("CLIENT-ID", 0),
    ]);
    for one in &group.partitions {
        let owns = |member: &&Member| {
            member
                .share
                .get(&one.topic)
                .is_some_and(|all| all.contains(&one.partition))
        };
        let owner = group.described.members.iter().find(owns).map(identity);
        let lag = one
            .committed
            .zip(one.end)
            .map(|(committed, end)| end.saturating_sub(committed));
        let numbers = [Some(one.partition.into()), one.committed, one.end, lag];
        let numbers =
            numbers.map(|number| number.map(|number| number.to_string()).unwrap_or_default());
        table.push(
            [group.name.clone(), one.topic.clone()]
                .into_iter()
                .chain(numbers)
                .chain(owner.unwrap_or_default()),
        );
    }
    table
}

fn members(group: &GroupLag, is_verbose: bool) -> Table {
    let mut columns = vec![
        GROUP,
        CONSUMER,
        HOST,
        ("CLIENT-ID", 15),
        ("#PARTITIONS", 15),
    ];
    if is_verbose {
        columns.extend([
            ("CURRENT-EPOCH", 15),
            ("CURRENT-ASSIGNMENT", 20),
            ("TARGET-EPOCH", 15),
            ("TARGET-ASSIGNMENT", 20),
        ]);
    }
    let mut table = Table::new(&columns);
    for member in &group.described.members {
        let mut row = vec![group.name.clone()];
        row.extend(identity(member));
        row.push(
            member
                .share
                .values()
                .map(Vec::len)
                .sum::<usize>()
                .to_string(),
        );
        if is_verbose {
            let topics = member.share.iter().map(|(topic, partitions)| {
                format!(
                    "{topic}:{}",
                    Vec::from_iter(partitions.iter().map(i32::to_string)).join(",")
                )
            });
            row.extend([
                String::new(),
                Vec::from_iter(topics).join(";"),
                String::new(),
                String::new(),
            ]);
        }
        table.push(row);
    }
    table
}

async fn state(client: &mut Client, group: &GroupLag) -> Result<Table, Failure> {
    let request = FindCoordinatorRequest {
        key: group.name.as_str().into(),
        ..FindCoordinatorRequest::default()
    };
    let what = format!("group {}", group.name);
    let found = client
        .ask(Whom::Anyone, &what, &request, |found| {
            (found.error_code, found.error_message.clone())
        })
        .await?;
    let mut table = Table::new(&[
        GROUP,
        ("COORDINATOR (ID)", 25),
        ("ASSIGNMENT-STRATEGY", 20),
        ("STATE", 20),
        ("#MEMBERS", 0),
    ]);
    table.push([
        group.name.clone(),
        format!("{}:{}  ({})", found.host, found.port, found.node_id),
        group.described.assignor.clone(),
        camel_case(&group.described.state),
        group.described.members.len().to_string(),
    ]);
    Ok(table)
}
