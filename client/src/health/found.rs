//! A finding as the health check has it: with its broker, and with its names for people and for scripts.

use std::fmt;
use std::ops::Deref;

use highwater_core::finding::{Cause, Finding, Kind};
use highwater_core::health::{LATER_METADATA, ROLLED_BACK};
use highwater_core::wire::Str;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Found {
    pub finding: Finding,
    /// The broker that has the replica, the report or the directory.
    pub broker: Option<i32>,
    /// For a partition: the brokers whose replicas it lacks.
    pub missing: Vec<i32>,
}

impl Found {
    pub(super) fn new(kind: Kind, subject: impl Into<Str>) -> Self {
        Finding::new(kind, subject).into()
    }

    pub(super) fn reported(finding: Finding, broker: i32) -> Self {
        let is_of_cluster = matches!(
            finding.kind,
            Kind::ShortInternalTopic | Kind::UnrecoveredObjects | Kind::OtherHistory
        );
        let found = Self::from(finding);
        let broker = (!is_of_cluster && found.node().is_none()).then_some(broker);
        Self { broker, ..found }
    }

    /// Returns the subject, if that is a node.
    pub fn node(&self) -> Option<i32> {
        use Kind::{
            DeadBroker, DelayedRetention, FailingStore, ForeignNode, LaterHistory, LaterMetadata,
            SilentVoter, UnreachableBroker, WentBack, WrongClock, WrongStore,
        };
        let kinds = [
            WentBack,
            LaterMetadata,
            ForeignNode,
            WrongClock,
            DelayedRetention,
            LaterHistory,
            FailingStore,
            WrongStore,
            SilentVoter,
            DeadBroker,
            UnreachableBroker,
        ];
        self.subject
            .parse()
            .ok()
            .filter(|_| kinds.contains(&self.kind))
    }

    /// Returns true if this is a loss that may have taken records of `TOPIC-PARTITION`.
    pub(super) fn may_have_lost(&self, partition: &str) -> bool {
        let rest = self.subject.strip_prefix(partition);
        match self.kind {
            Kind::LaterMetadata => true,
            Kind::RolledBack | Kind::LostReplica => {
                let broker = self.subject.strip_prefix("broker.");
                rest == Some("") || broker.is_some_and(|id| id.parse::<u32>().is_ok())
            }
            // An operator's copy can have any name.
            Kind::UnrecoveredCopy => {
                self.cause == Some(Cause::OperatorCopy)
                    || rest.is_some_and(|it| it.starts_with(['.', '-']))
            }
            _ => false,
        }
    }

    /// Returns its entry in the lists of the JSON output, which is also the name that the commands take.
    pub fn label(&self) -> String {
        let subject = &self.subject;
        match (self.kind, self.broker) {
            (Kind::LaterMetadata, _) => format!("{LATER_METADATA}@{subject}"),
            (Kind::RolledBack, Some(broker)) => format!("{subject}{ROLLED_BACK}@{broker}"),
            (_, Some(broker)) => format!("{subject}@{broker}"),
            (_, None) => subject.to_string(),
        }
    }

    /// Returns the offsets at stake and the cause, as far as they are known.
    pub fn details(&self) -> String {
        let offsets =
            (self.offsets.as_ref()).map(|it| format!("offsets from {} up to {}", it.start, it.end));
        let cause = self.cause.map(|cause| cause.description().to_owned());
        Vec::from_iter(offsets.into_iter().chain(cause)).join("; ")
    }
}

impl From<Finding> for Found {
    fn from(finding: Finding) -> Self {
        Self {
            finding,
            broker: None,
            missing: Vec::new(),
        }
    }
}

impl Deref for Found {
    type Target = Finding;

    fn deref(&self) -> &Finding {
        &self.finding
    }
}

impl fmt::Display for Found {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.node() {
            // A bare id would read as a count.
            Some(id) => write!(f, "node {id}")?,
            None => f.write_str(&self.label())?,
        }
        match self.details() {
            details if details.is_empty() => Ok(()),
            details => write!(f, " ({details})"),
        }
    }
}
