//! Combines all findings into diagnoses, so that the consequences of one cause appear once, under that cause.

use std::collections::BTreeMap;

use highwater_core::finding::Kind;

use super::{Found, Problem, remedy};

/// A diagnosis has the commands for this many findings of each problem.
const MAX_REMEDIES: usize = 10;

/// Old metadata explains whatever is later than it.
const OLD_METADATA: [Kind; 3] = [Kind::WentBack, Kind::LaterHistory, Kind::LaterMetadata];

/// The state of clients, which stays wrong after a loss until an operator repairs it.
const CLIENT_STATE: [Kind; 3] = [
    Kind::GroupBeyondEnd,
    Kind::HangingTransaction,
    Kind::RolledBackProducer,
];

const LOSSES: [Kind; 3] = [Kind::RolledBack, Kind::UnrecoveredCopy, Kind::LostReplica];

const DOWN: [Kind; 2] = [Kind::DeadBroker, Kind::UnreachableBroker];

#[derive(Clone, Debug)]
pub struct Diagnosis {
    pub problem: Problem,
    pub findings: Vec<Found>,
    /// What follows from those, the worst first.
    pub consequences: BTreeMap<Problem, Vec<Found>>,
}

impl Diagnosis {
    /// Returns what to type, in order.
    ///
    /// Most consequences end with their cause, and the remedy of some would destroy what the cause's remedy needs. Only the state of
    /// clients is repaired beside a loss, and first, because the report of the loss is a part of its evidence.
    pub fn commands(&self) -> Vec<String> {
        let is_loss = self.findings.iter().any(|it| LOSSES.contains(&it.kind));
        let clients = (self.consequences.values())
            .filter(|all| is_loss && CLIENT_STATE.contains(&all[0].kind));
        let is_abridged = clients.clone().any(|all| all.len() > MAX_REMEDIES);
        let mut commands = Vec::new();
        for found in clients
            .chain((!is_abridged).then_some(&self.findings))
            .flat_map(|all| all.iter().take(MAX_REMEDIES))
        {
            for command in remedy::commands(found) {
                if !commands.contains(&command) {
                    commands.push(command);
                }
            }
        }
        commands.extend(
            is_abridged.then(|| "highwater cluster health    # has more to repair".to_owned()),
        );
        commands
    }

    fn worst(&self) -> Problem {
        self.consequences
            .keys()
            .fold(self.problem, |worst, it| worst.min(*it))
    }
}

/// Returns the diagnoses, the worst first. Each finding is in exactly one.
pub fn diagnose(findings: &[Found]) -> Vec<Diagnosis> {
    let (index, mut all) = (Index::of(findings), BTreeMap::new());
    // Lists are abridged, and the 50 partitions of an internal topic would hide the user's.
    let mut ordered = Vec::from_iter(findings);
    ordered.sort_by_key(|found| found.subject.starts_with("__"));
    for found in ordered {
        let root = std::iter::successors(Some(found), |it| index.cause_of(it)).last();
        let (problem, own) = (
            Problem::of(root.unwrap_or(found).kind),
            Problem::of(found.kind),
        );
        let diagnosis = all.entry(problem).or_insert_with(|| Diagnosis {
            problem,
            findings: Vec::new(),
            consequences: BTreeMap::new(),
        });
        match own == problem {
            true => diagnosis.findings.push(found.clone()),
            false => diagnosis
                .consequences
                .entry(own)
                .or_default()
                .push(found.clone()),
        }
    }
    let mut all = Vec::from_iter(all.into_values());
    all.sort_by_key(Diagnosis::worst);
    all
}

struct Index<'a>(BTreeMap<Kind, BTreeMap<&'a str, &'a Found>>);

impl<'a> Index<'a> {
    fn of(findings: &'a [Found]) -> Self {
        let mut index = BTreeMap::<_, BTreeMap<_, _>>::new();
        for found in findings {
            index
                .entry(found.kind)
                .or_default()
                .insert(&*found.subject, found);
        }
        Self(index)
    }

    fn any(&self, kinds: &[Kind]) -> Option<&'a Found> {
        kinds
            .iter()
            .find_map(|kind| self.0.get(kind)?.values().next().copied())
    }

    fn about(&self, subject: &str, kinds: &[Kind]) -> Option<&'a Found> {
        kinds
            .iter()
            .find_map(|kind| self.0.get(kind)?.get(subject).copied())
    }

    /// Returns the finding that explains another. No kind leads back to itself.
    fn cause_of(&self, found: &Found) -> Option<&'a Found> {
        let subject = &*found.subject;
        let down = |id: &i32| self.about(&id.to_string(), &DOWN);
        match found.kind {
            Kind::LaterHistory => self.any(&OLD_METADATA[..1]),
            Kind::LaterMetadata | Kind::OtherHistory => self.any(&OLD_METADATA[..2]),
            Kind::RolledBack | Kind::UnrecoveredCopy | Kind::UnrecoveredObjects => {
                self.any(&OLD_METADATA)
            }
            kind if CLIENT_STATE.contains(&kind) => {
                self.any(&LOSSES).or_else(|| self.any(&OLD_METADATA))
            }
            Kind::DeadBroker | Kind::UnreachableBroker => {
                self.about(subject, &[Kind::WentBack, Kind::ForeignNode])
            }
            Kind::SilentVoter => (self.about(subject, &DOWN))
                .or_else(|| self.about(subject, &[Kind::WentBack, Kind::ForeignNode])),
            Kind::DelayedRetention => self.any(&[Kind::WrongClock]),
            Kind::NoController => self.any(&[Kind::WentBack]).or_else(|| self.any(&DOWN)),
            Kind::OfflinePartition => (found.missing.iter().find_map(down))
                .or_else(|| self.about(subject, &[Kind::FailedReplica, Kind::SuspendedReplica]))
                // After a restore of the metadata, no ISR is trusted.
                .or_else(|| self.any(&[Kind::WentBack])),
            Kind::UnderReplicated => {
                let of_partition = self.about(
                    subject,
                    &[
                        Kind::OfflinePartition,
                        Kind::FailedReplica,
                        Kind::SuspendedReplica,
                        Kind::CorruptReplica,
                    ],
                );
                let are_all_down = found.missing.iter().all(|id| down(id).is_some());
                of_partition.or_else(|| {
                    found
                        .missing
                        .first()
                        .filter(|_| are_all_down)
                        .and_then(down)
                })
            }
            // Its log has epochs that the old metadata lacks.
            Kind::FailedReplica => self.any(&[Kind::WentBack]),
            Kind::FailingStore => self.about(subject, &[Kind::WrongStore]),
            Kind::UnreadableObject => {
                let (partition, broker) = (subject.split(':').next()?, found.broker?.to_string());
                (self.about(&broker, &[Kind::WrongStore, Kind::FailingStore]))
                    .or_else(|| self.about(partition, &[Kind::LostObject]))
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use highwater_core::finding::Finding;

    use super::*;

    fn partition(kind: Kind, name: &str, missing: &[i32]) -> Found {
        Found {
            missing: missing.into(),
            ..Found::new(kind, name)
        }
    }

    fn outline(findings: &[Found]) -> Vec<Vec<&'static str>> {
        let names = |it: &Diagnosis| {
            [&it.problem]
                .into_iter()
                .chain(it.consequences.keys())
                .map(|it| it.name)
                .collect()
        };
        diagnose(findings).iter().map(names).collect()
    }

    #[test]
    fn a_dead_broker_explains_only_the_partitions_that_lack_its_replicas() {
        let findings = [
            Found::new(Kind::Quarantined, "t-9-damaged"),
            Found::new(Kind::SilentVoter, "3"),
            Found::new(Kind::DeadBroker, "3"),
            Found::new(Kind::HangingTransaction, "t-0:5"),
            partition(Kind::OfflinePartition, "t-0", &[3]),
            partition(Kind::UnderReplicated, "t-1", &[3]),
            partition(Kind::UnderReplicated, "t-2", &[2, 3]),
        ];
        let dead = [
            "dead brokers",
            "offline partitions",
            "silent voters",
            "under-replicated partitions",
        ];
        assert_eq!(
            outline(&findings),
            [
                &["hanging transactions"][..],
                &dead,
                &["under-replicated partitions"],
                &["quarantined copies"]
            ]
        );
        assert_eq!(
            diagnose(&findings)[1].commands().len(),
            1,
            "an unclean election is not suggested"
        );
    }

    #[test]
    fn a_loss_is_accepted_after_the_clients_are_repaired_and_never_beside_old_metadata() {
        let mut findings = vec![
            Found::reported(Finding::new(Kind::RolledBack, "t-0"), 1),
            Found::new(Kind::RolledBackProducer, "app"),
        ];
        assert_eq!(
            diagnose(&findings)[0].commands(),
            [
                "highwater transactions fence app    # aborts its open transaction, so save those records first",
                "highwater cluster accept-loss t-0-rolled-back@1"
            ]
        );
        findings.extend([
            Found::new(Kind::LaterMetadata, "1"),
            Found::new(Kind::WentBack, "1"),
        ]);
        let [diagnosis] = &diagnose(&findings)[..] else {
            panic!("one mistake has one diagnosis");
        };
        assert_eq!(
            (diagnosis.consequences.len(), diagnosis.commands().len()),
            (3, 1)
        );
    }

    #[test]
    fn all_kinds_together_have_no_cycle_and_each_has_a_command() {
        let findings = Vec::from_iter(Kind::ALL.iter().map(|kind| Found {
            broker: Some(1),
            ..partition(*kind, "1", &[1])
        }));
        let all = diagnose(&findings);
        let count = |it: &Diagnosis| {
            it.findings.len() + it.consequences.values().map(Vec::len).sum::<usize>()
        };
        assert_eq!(all.iter().map(count).sum::<usize>(), findings.len());
        assert!(findings.iter().all(|it| !remedy::commands(it).is_empty()));
    }
}
