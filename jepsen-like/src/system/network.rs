//! One network namespace per node, joined by a bridge on which the harness and the clients live.

use std::io::Read;
use std::process::{Child, Command, Stdio};

use super::sandbox::Sandbox;
use super::{command, output};
use crate::Result;

pub(crate) const HARNESS_HOST: &str = "10.77.0.254";

pub(crate) fn host(node: usize) -> String {
    format!("10.77.0.{node}")
}

pub(crate) fn create_bridge(_: &Sandbox) -> Result<()> {
    output(&mut command("ip link set lo up"))?;
    output(&mut command("ip link add jepsen up type bridge"))?;
    output(&mut command(&format!(
        "ip address add {HARNESS_HOST}/24 dev jepsen"
    )))
    .map(drop)
}

pub(crate) struct Namespace {
    /// Keeps the namespace alive while the broker is down.
    holder: Child,
}

impl Namespace {
    pub(crate) fn create(_: &Sandbox, node: usize) -> Result<Self> {
        let mut holder = command("unshare --net sh -c")
            .arg("echo; exec sleep infinity")
            .stdout(Stdio::piped())
            .spawn()?;
        // The holder prints its line only once it is in the new namespace.
        holder
            .stdout
            .take()
            .ok_or("no pipe")?
            .read_exact(&mut [0])
            .map_err(|_| "cannot create a network namespace")?;
        let pid = holder.id();
        let namespace = Self { holder };
        output(&mut command(&format!(
            "ip link add node{node} type veth peer name eth0 netns {pid}"
        )))?;
        output(&mut command(&format!(
            "ip link set node{node} master jepsen up"
        )))?;
        let address = format!("ip address add {}/24 dev eth0", host(node));
        for line in ["ip link set lo up", &address, "ip link set eth0 up"] {
            output(namespace.enter().args(line.split(' ')))?;
        }
        Ok(namespace)
    }

    /// Returns a command that runs its arguments in this namespace.
    pub(crate) fn enter(&self) -> Command {
        command(&format!(
            "nsenter --net=/proc/{}/ns/net --",
            self.holder.id()
        ))
    }

    /// Drops the incoming packets that match an nftables expression.
    pub(crate) fn drop_packets(&self, matching: &str) -> Result<()> {
        self.add_drop_rule("input", &format!("iifname eth0 {matching}"))
    }

    /// Drops the outgoing packets that match an nftables expression.
    pub(crate) fn drop_outgoing_packets(&self, matching: &str) -> Result<()> {
        self.add_drop_rule("output", &format!("oifname eth0 {matching}"))
    }

    fn add_drop_rule(&self, hook: &str, matching: &str) -> Result<()> {
        let rules = format!(
            "add table ip jepsen; add chain ip jepsen {hook} {{ type filter hook {hook} priority 0; }}; \
             add rule ip jepsen {hook} {matching} drop"
        );
        output(self.enter().arg("nft").arg(rules)).map(drop)
    }

    pub(crate) fn heal(&self) -> Result<()> {
        output(
            self.enter()
                .args(["nft", "add table ip jepsen; delete table ip jepsen"]),
        )
        .map(drop)
    }
}
