//! Takes rights from working clients, and gives them back. [`audit`](crate::audit) checks the brokers' responses.

use std::net::IpAddr;

use highwater_core::security::{Acl, Operation, Pattern, Permission, Resource};
use highwater_io_sim::clock;
use madsim::task::NodeId;

use super::{Signal, access};
use crate::audit::Right;
use crate::client::Client;
use crate::events::{self, Kind};
use crate::library::draw;

/// A client's machine, and a right that the client needs.
#[derive(Clone, Debug)]
pub(crate) struct Target {
    pub(crate) machine: NodeId,
    pub(crate) host: IpAddr,
    pub(crate) right: Right,
}

pub(crate) async fn run(mut client: Client, targets: Vec<Target>, drain: Signal) {
    // The first ACL of a resource denies it to everyone whom no ACL allows it.
    for resource in [Resource::Topic, Resource::Group] {
        let everyone = Acl {
            resource,
            operation: Operation::All,
            permission: Permission::Allow,
            ..access::denial(("*", Pattern::Literal), "*")
        };
        while !access::create(&mut client, everyone.clone()).await {
            client.back_off().await;
        }
    }
    let mut may_come_late = false;
    while !client.world.is_eased() && !targets.is_empty() {
        clock::sleep(draw::ms(1..1_500)).await;
        // Readers lose their topics together, because faults leave few of them working. The writers go on meanwhile.
        let is_reader = |target: &&Target| {
            (target.right.resource, target.right.operation) == (Resource::Topic, Operation::Read)
        };
        let chosen = match draw::percent(50) {
            true => Vec::from_iter(targets.iter().filter(is_reader).cloned()),
            false => vec![draw::pick(&targets)],
        };
        for Target {
            machine,
            host,
            right,
        } in chosen
        {
            client.world.on_revocation(machine);
            client.world.note(format_args!("{host} loses {right:?}"));
            match access::create(&mut client, right.revocation(host.to_string().into())).await {
                true => events::cover(Kind::RightRevoked),
                false => may_come_late = true,
            }
        }
        clock::sleep(draw::ms(1..1_500)).await;
        restore_all(&mut client).await;
    }
    while may_come_late && !drain.is_told() {
        clock::sleep(draw::ms(500..1_000)).await;
        restore_all(&mut client).await;
    }
}

async fn restore_all(client: &mut Client) {
    while !access::delete(client, None, Some(Right::PRINCIPAL)).await {
        client.back_off().await;
    }
}
