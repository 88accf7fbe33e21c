//! What an operator types for each finding. A word in capitals is the operator's to fill in, and a comment says where or when.

use highwater_core::finding::{Cause, Kind};

use super::Found;
use crate::shell::{last_argument, word};

/// Returns the commands in order.
pub(super) fn commands(found: &Found) -> Vec<String> {
    let (subject, label) = (&*found.subject, word(&found.label()));
    let node = found.node().or(found.broker).unwrap_or(-1);
    // Users choose the names of groups and transactional IDs, but only the last field of a subject has no colon for certain.
    let (before_colon, after_colon) = subject.rsplit_once(':').unwrap_or((subject, subject));
    let (topic, partition) = match found.kind {
        Kind::GroupBeyondEnd
        | Kind::GroupBeforeStart
        | Kind::SkippedRecords
        | Kind::StaleGroupEpoch => after_colon,
        _ => before_colon,
    }
    .rsplit_once('-')
    .unwrap_or_default();
    let elect = format!("highwater topics elect {topic} --partition {partition} --unclean");
    match found.kind {
        Kind::WentBack | Kind::LaterHistory => vec!["highwater recover FILE --dry-run    # on each node, once all have stopped; keep every disk".into()],
        Kind::LaterMetadata => vec![
            format!("highwater cluster accept-loss {label} --dry-run    # shows the configs to check first"),
            format!("highwater cluster accept-loss {label}"),
        ],
        Kind::RolledBack => vec![format!("highwater cluster accept-loss {label}")],
        Kind::UnrecoveredCopy => {
            let path = word(&format!("DATA/{subject}"));
            let remove = match found.cause {
                Some(Cause::OperatorCopy) => format!("mv {path} SAFE_PLACE    # on node {node}"),
                _ => format!("highwater cluster quarantine delete {label} --force    # once you have saved the records"),
            };
            vec![format!("highwater log dump --records {path}    # on node {node}"), remove]
        }
        Kind::Quarantined => vec!["highwater cluster quarantine".into()],
        Kind::LostReplica => vec![format!("{elect}    # accepts the loss, unless you can put the old disk back")],
        Kind::LostObject => vec![format!("highwater consume {topic} --partition {partition}    # shows where the records end; put the object back, or skip it")],
        Kind::UnrecoveredObjects => vec![
            format!("highwater topics restore TOPIC --server-config FILE --from {} --as NEW --config retention.ms=-1", word(topic_directory(subject))),
            "highwater configs unset broker all remote.log.predecessors    # once that has succeeded for each topic that you need".into(),
        ],
        Kind::GroupBeyondEnd => {
            let (to, condition) = match found.cause {
 Some(Cause::OffsetBeyondEnd) => ("end", "stop its consumers first; if producers have written since the loss, use --to start"),
 _ => ("start", "stop its consumers first; they then repeat their input"),
};
            vec![format!("highwater groups reset --topic {topic}:{partition} --to {to} {}    # {condition}", last_argument(before_colon))]
        }
        Kind::GroupBeforeStart => vec![format!("highwater groups reset --topic {topic}:{partition} --to start {}    # stop its consumers first; or delete the group", last_argument(before_colon))],
        Kind::SkippedRecords => vec![
            format!("highwater configs show topic {topic} --all    # raise retention.ms or retention.bytes"),
            format!("highwater groups reset --topic {topic}:{partition} --to start {}    # if it has skipped the remaining records too; stop its consumers first", last_argument(before_colon)),
        ],
        Kind::StaleGroupEpoch => vec![format!("highwater groups lag {}", last_argument(before_colon))],
        Kind::RolledBackProducer => vec![format!("highwater transactions fence {}    # aborts its open transaction, so save those records first", last_argument(&found.label()))],
        Kind::HangingTransaction => vec![format!("highwater transactions abort --topic {topic} --partition {partition} --start-offset {after_colon}    # after a restore, save its records first")],
        Kind::NoController => vec!["highwater start FILE    # on each voter that is down".into()],
        Kind::DeadBroker | Kind::SilentVoter => vec![format!("highwater start FILE    # on node {node}; if it is running, read its log")],
        Kind::UnreachableBroker => vec![format!("highwater cluster    # shows the address at which node {node} does not respond")],
        Kind::ForeignNode if found.node().is_none() => {
            let address = word(subject.split(' ').next().unwrap_or_default());
            vec![format!("highwater topics list -b {address}    # shows what that cluster has; take it out of the bootstrap list, or join its node to this cluster")]
        }
        Kind::ForeignNode => vec![format!("cat DATA/__cluster_metadata-0/cluster.id    # compare node {node} with the others, and check its log.dirs")],
        Kind::WrongClock => vec![format!("timedatectl    # on node {node}; correct its clock")],
        Kind::DelayedRetention => vec![format!("timedatectl    # on node {node}; if its clock is right, start the other nodes, or restart a single node")],
        Kind::OfflinePartition => vec![format!("{elect} --dry-run    # only if no ISR member can return; shows what would be lost")],
        Kind::UnderReplicated => vec!["highwater topics describe --under-replicated    # shows which brokers have yet to catch up".into()],
        Kind::FailedReplica => vec![format!("dmesg    # on node {node}; the event in its log says whether a restart helps")],
        Kind::SuspendedReplica => vec![match found.cause {
            Some(Cause::NoDescriptors) => format!("systemctl edit highwater    # on node {node}; raise LimitNOFILE, and restart it"),
            Some(Cause::FsyncStalled) => format!("iostat -x 1    # on node {node}"),
            _ => format!("highwater cluster log-dirs --partitions    # shows what fills the disk of node {node}; never delete segment files"),
        }],
        Kind::CorruptReplica => vec![format!("highwater log dump DATA/{subject}    # on node {node}; names what is corrupt")],
        Kind::WrongStore | Kind::FailingStore | Kind::UnreadableObject => {
            vec![format!("highwater configs show broker {node} --all    # check remote.log.storage.url, and read the node's log")]
        }
        Kind::ShortInternalTopic => vec![format!("highwater topics set-replicas {subject} 3    # or the configured number")],
        Kind::OtherHistory => vec!["highwater cluster health -o json    # lists the keys to delete once that cluster is gone for good".into()],
        Kind::DifferingDefault => vec!["highwater configs show broker ID --all".into()],
    }
}

/// Takes a partition's directory in the object store, `CLUSTER/TOPIC.ID/PARTITION/`.
fn topic_directory(directory: &str) -> &str {
    let end = directory.match_indices('/').nth(1);
    end.map_or(directory, |(at, _)| &directory[..=at])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_users_text_stays_one_argument() {
        let found = Found::new(Kind::GroupBeyondEnd, "-a:b'; rm $x:my-topic-3");
        assert!(commands(&found)[0].starts_with(
            r#"highwater groups reset --topic my-topic:3 --to start -- "-a:b'; rm "'$x'  "#
        ));
        for subject in ["a\0b:t-0", "a\x03b\r:t-0"] {
            let found = Found::new(Kind::StaleGroupEpoch, subject);
            assert_eq!(commands(&found), ["highwater groups lag NAME"]);
        }
        let found = Found::new(Kind::UnrecoveredObjects, "c/t.id.2/0/");
        assert!(commands(&found)[0].contains(" --from c/t.id.2/ "));
        let found = Found::new(Kind::HangingTransaction, "my-topic-3:70");
        assert_eq!(
            commands(&found),
            [
                "highwater transactions abort --topic my-topic --partition 3 --start-offset 70    # after a restore, save its records first"
            ]
        );
    }
}
