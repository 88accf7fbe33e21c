//! What `cluster quarantine delete` and `cluster accept-loss` share: the choice of names, and the dry run.

use clap::Args;
use highwater_client::Client;
use highwater_client::health::{self, Health, ids};

use crate::out::{Failure, Out, warn};

#[derive(Args, Debug)]
pub(super) struct Selection {
    /// The names, as `highwater cluster health` shows them.
    #[arg(value_name = "NAME@BROKER", required_unless_present = "all")]
    names: Vec<String>,
    /// Choose all of them, on all running brokers.
    #[arg(long, conflicts_with = "names")]
    pub(super) all: bool,
    /// Only show the effect.
    #[arg(long)]
    pub(super) dry_run: bool,
}

impl Selection {
    /// Runs the health check, which finds what there is to choose from.
    pub(super) async fn check(client: &mut Client) -> Result<Health, Failure> {
        let health = health::check(client, &warn).await?;
        for id in ids(&health.seen.brokers.dead)
            .iter()
            .chain(&health.seen.unreachable)
        {
            warn(&format!("broker {id} is down, so what it has is not shown"));
        }
        Ok(health)
    }

    /// Keeps the chosen rows. Fails if a name has none.
    pub(super) fn retain<T>(
        &self,
        rows: &mut Vec<T>,
        name: impl Fn(&T) -> &String,
        hint: &str,
    ) -> Result<(), Failure> {
        if let Some(missing) = self
            .names
            .iter()
            .find(|it| !rows.iter().any(|row| name(row) == *it))
        {
            return Err(Failure::Said(format!("there is no {missing}: {hint}")));
        }
        rows.retain(|row| self.all || self.names.contains(name(row)));
        Ok(())
    }

    /// Says what was done, or what a dry run would do. With JSON output, the exit status says that.
    pub(super) fn conclude(
        &self,
        out: &mut Out,
        (done, planned): (&str, &str),
        what: &str,
    ) -> Result<(), Failure> {
        if !out.is_json() {
            out.text(&format!(
                "{} {what}",
                if self.dry_run { planned } else { done }
            ))?;
        }
        out.flush()
    }

    pub(super) fn require_complete(is_complete: bool) -> Result<(), Failure> {
        let incomplete = || {
            Failure::Said(
                "the list is incomplete, because not every broker has reported all that it has"
                    .into(),
            )
        };
        is_complete.then_some(()).ok_or_else(incomplete)
    }
}
