//! Replays a cut into mirror topics, and promotes them once all are complete.

use std::collections::BTreeMap;

use highwater_core::ErrorCode;
use highwater_core::mirror::{BACKUP_SOURCE, SOURCE};
use highwater_core::wire::Str;

use super::archive::{Archive, CutName};
use super::manifest::Manifest;
use super::replay::replay;
use super::{access, advise, index};
use crate::io::clock;
use crate::mirror::{
    Cluster, Error, Filter, Overrides, Result, Shares, reconcile_compaction_lags, share_warnings,
};
use crate::mirror_retry;

const MIN_ISR: &str = "min.insync.replicas";

/// The configs about replicas that any cluster can have.
const RESTORED_TOO: [&str; 2] = [MIN_ISR, "unclean.leader.election.enable"];

type Pair = (String, String);

pub struct RestoreOptions {
    pub topics: Filter,
    /// `None` restores no group offsets.
    pub groups: Option<Filter>,
    /// The [`Cluster`] puts a prefix before the names of topics and groups.
    pub has_prefix: bool,
    /// The old and the new name of each topic that is renamed.
    pub rename: Vec<Pair>,
    pub durability: Overrides,
    /// Topic configs that replace the backup's.
    pub config: Vec<Pair>,
    pub acls: bool,
    pub quotas: bool,
}

/// A restore that has not contacted the cluster yet.
pub struct Restoration<'a> {
    archive: &'a Archive,
    manifest: Manifest,
    options: RestoreOptions,
}

impl<'a> Restoration<'a> {
    /// Checks the options against a cut, and reads its indexes.
    pub async fn prepare(
        archive: &'a Archive,
        (cut, mut manifest): (&CutName, Manifest),
        options: RestoreOptions,
    ) -> Result<Self> {
        select(&options, &mut manifest, archive.console.warn)?;
        index::load(archive, &mut manifest, None).await?;
        name_mirrors(&options.rename, &cut.text, &mut manifest)?;
        Ok(Self {
            archive,
            manifest,
            options,
        })
    }

    /// Restores the cut, or continues an interrupted restore of it. Returns the manifest of what was restored.
    pub async fn run(self, cluster: &mut Cluster) -> Result<Manifest> {
        let Self {
            archive,
            mut manifest,
            options,
        } = self;
        let timeout = cluster.retry_timeout();
        let mut overrides = options.durability;
        if let Some((_, value)) = options.config.iter().rfind(|(name, _)| name == MIN_ISR) {
            overrides.min_isr = value.parse().ok();
        }
        let reductions =
            mirror_retry!(timeout, create_mirrors(cluster, &manifest, overrides).await)?;
        reductions
            .iter()
            .for_each(|text| (archive.console.warn)(text));
        manifest.warnings.extend(reductions);
        // An interrupted restore may have created the topics without these.
        let configs = Vec::from_iter(
            options
                .config
                .iter()
                .cloned()
                .map(|(name, value)| (name, Some(value))),
        );
        let topics = manifest.topics.keys().filter(|_| !configs.is_empty());
        let changes =
            Vec::from_iter(topics.map(|topic| (Str::from(topic.as_str()), configs.clone())));
        mirror_retry!(timeout, cluster.alter(&changes).await)?;
        // Before the records, so that no topic is readable without its ACLs.
        if let Some(acls) = manifest.acls.as_ref().filter(|_| options.acls) {
            access::write_acls(&mut cluster.client, acls).await?;
        }
        let logs = BTreeMap::from_iter(manifest.logs());
        replay(cluster, archive, &logs).await.map_err(|error| {
            advise(
                &error,
                "the topics stay read-only, and the same command continues the restore",
            )
        })?;
        mirror_retry!(timeout, {
            cluster.refresh().await?;
            cluster
                .trim(
                    &logs
                        .iter()
                        .map(|(place, log)| (place.clone(), (log.start, log.end)))
                        .collect(),
                )
                .await?;
            commit_groups(cluster, &manifest).await
        })?;
        if let Some(quotas) = manifest.quotas.as_ref().filter(|_| options.quotas) {
            access::write_quotas(&mut cluster.client, quotas).await?;
        }
        cluster
            .promote(
                &manifest
                    .topics
                    .keys()
                    .map(|topic| (topic.as_str().into(), None))
                    .collect(),
            )
            .await?;
        Ok(manifest)
    }
}

/// Reduces the manifest to what is to be restored, and warns of what is left out.
fn select(options: &RestoreOptions, manifest: &mut Manifest, warn: fn(&str)) -> Result<()> {
    let (topics, groups) = (&options.topics, &options.groups);
    manifest.topics.retain(|name, _| topics(name));
    for (what, is_wanted, count) in [
        (
            "acls",
            options.acls,
            manifest.acls.as_ref().map(|all| all.len()),
        ),
        (
            "quotas",
            options.quotas,
            manifest.quotas.as_ref().map(Vec::len),
        ),
    ] {
        match count {
            None if is_wanted => {
                return Err(Error::fatal(format!(
                    "--{what}: this cut was created with --no-access"
                )));
            }
            Some(1..) if what == "acls" && options.has_prefix => warn(
                "the original topics' ACLs do not cover the prefixed names, which need their own",
            ),
            Some(1..) if what == "acls" && !options.rename.is_empty() => {
                warn("the original topics' ACLs do not cover the new names, which need their own")
            }
            Some(1..) if !is_wanted => warn(&format!(
                "the backup has {what}, which are restored only with --{what}"
            )),
            _ => {}
        }
    }
    for (name, topic) in &mut manifest.topics {
        topic.configs.extend(
            topic
                .other_configs
                .extract_if(.., |key, _| RESTORED_TOO.contains(&key.as_str())),
        );
        // A backup of release 0.4.0 has them as the topic inherited them.
        for (key, value) in &mut topic.configs {
            *value = highwater_core::metadata::normalize_topic_config(key, value);
        }
        reconcile_compaction_lags(&mut topic.configs);
        topic.configs.extend(options.config.iter().cloned());
        for (key, value) in topic
            .other_configs
            .iter()
            .filter(|(key, _)| !topic.configs.contains_key(*key))
        {
            warn(&format!(
                "{name} had {key}={value}, which is restored only with --config"
            ));
        }
        let retention = topic
            .configs
            .get("retention.ms")
            .and_then(|ms| ms.parse::<i64>().ok());
        if topic.has_policy("delete")
            && retention.is_some_and(|ms| {
                (0..clock::wall_ms().saturating_sub(manifest.time_ms)).contains(&ms)
            })
        {
            warn(&format!(
                "the cut is older than the retention.ms of {name}, so its records will be deleted at most that long after the restore; --config retention.ms=-1 keeps them"
            ));
        }
        for log in &mut topic.partitions {
            log.groups
                .retain(|group, _| groups.as_ref().is_some_and(|filter| filter(group)));
        }
    }
    let restored = manifest.groups();
    manifest
        .share_groups
        .retain(|name, _| restored.contains_key(name.as_str()));
    let shares = manifest.share_groups.iter();
    let shares =
        Shares::from_iter(shares.map(|(name, configs)| (name.as_str().into(), configs.clone())));
    let warnings = share_warnings(&shares, |topic| manifest.topics.contains_key(topic));
    manifest.warnings.extend(warnings);
    if options.has_prefix && !shares.is_empty() {
        warn(
            "a share group with a prefix gets a new dead-letter topic, and cannot redrive the restored dead letters",
        );
    }
    if !manifest.has_decided_commits && manifest.logs().any(|(_, log)| !log.open.is_empty()) {
        warn(
            "a release before 0.6.0 made this cut while a transaction was open, so it may have a part of that transaction",
        );
    }
    manifest.warnings.iter().for_each(|text| warn(text));
    Ok(())
}

/// Gives the topics their new names, and the `mirror.source` by which an interrupted restore recognises them.
fn name_mirrors(renames: &[Pair], cut: &str, manifest: &mut Manifest) -> Result<()> {
    let mut named = Vec::new();
    for (old, new) in renames {
        let topic = manifest.topics.remove(old).ok_or_else(|| {
            Error::fatal(format!(
                "--rename: {old} is not among the selected topics of this cut, or is renamed twice"
            ))
        })?;
        named.push((new.clone(), format!("{cut}/{old}"), topic));
    }
    let others = std::mem::take(&mut manifest.topics).into_iter();
    named.extend(others.map(|(name, topic)| (name, cut.to_owned(), topic)));
    for (name, source, mut topic) in named {
        topic
            .configs
            .insert(SOURCE.to_owned(), format!("{BACKUP_SOURCE}{source}"));
        if manifest.topics.insert(name.clone(), topic).is_some() {
            return Err(Error::fatal(format!(
                "--rename: two topics would have the name {name}"
            )));
        }
    }
    Ok(())
}

/// Succeeds once every topic exists as a mirror of this cut. Returns warnings about those that may be less durable than their originals.
async fn create_mirrors(
    cluster: &mut Cluster,
    manifest: &Manifest,
    overrides: Overrides,
) -> Result<Vec<String>> {
    cluster.refresh().await?;
    let names = manifest.topics.keys().map(|name| Str::from(name.as_str()));
    let (present, missing): (Vec<_>, Vec<_>) =
        names.partition(|name| cluster.topics.contains_key(name));
    let mut warnings = Vec::new();
    for (name, configs) in cluster.configs(&present).await? {
        let topic = &manifest.topics[name.as_str()];
        match configs.get(SOURCE) {
            Some(source) if source == topic.configs[SOURCE] => {}
            Some(source) if source.starts_with(BACKUP_SOURCE) => {
                return Err(Error::fatal(format!(
                    "the topic for {name} exists already, from an unfinished restore of {source}: continue that with its --cut, or use another name"
                )));
            }
            _ => {
                return Err(Error::fatal(format!(
                    "the topic for {name} exists already: leave it out with --exclude-topics, or restore beside it with --rename or --prefix"
                )));
            }
        }
        let restored = cluster.durability(&name, &configs);
        let reduction = match topic.durability() {
            Some(original) => restored.reduction_from(original),
            None => overrides.replicas.is_none().then(|| {
                format!(
                    "{restored}, because this cut has no replica counts and --replicas is not given"
                )
            }),
        };
        warnings.extend(reduction.map(|text| format!("{name} is restored with {text}")));
    }
    let Some(first) = missing.first() else {
        return Ok(warnings);
    };
    let (capacity, mut by_replicas) =
        (cluster.capacity(first).await?, BTreeMap::<_, Vec<_>>::new());
    for name in &missing {
        let topic = &manifest.topics[name.as_str()];
        let (mut configs, mut chosen) = (
            topic.configs.clone(),
            capacity.choose(topic.durability(), overrides),
        );
        if let Some(own) = configs.get_mut(MIN_ISR) {
            // Format 1 has only this config, which is then restored as it is.
            if topic.durability().is_none() && overrides.min_isr.is_none() {
                chosen.min_isr = own.parse().unwrap_or(chosen.min_isr);
            }
            *own = chosen.min_isr.to_string();
        }
        capacity.configure(chosen, &mut configs);
        by_replicas
            .entry(capacity.factor(chosen, overrides))
            .or_default()
            .push((name.clone(), topic.partitions.len(), configs));
    }
    for (replicas, topics) in by_replicas {
        cluster
            .create(&topics, replicas)
            .await
            .map_err(explain_kafka)?;
    }
    Err(Error::retriable(format!(
        "the cluster does not list {first} yet"
    )))
}

fn explain_kafka(error: Error) -> Error {
    match error.is(ErrorCode::InvalidConfig)
        && error
            .to_string()
            .contains(&format!("config name: {SOURCE}"))
    {
        true => Error::fatal(format!(
            "only a Highwater cluster can be the target of a restore: {error}"
        )),
        false => error,
    }
}

async fn commit_groups(cluster: &mut Cluster, manifest: &Manifest) -> Result<()> {
    for (group, offsets) in &manifest.groups() {
        let is_restored = match manifest.share_groups.get(group.as_str()) {
            None => cluster
                .commit_copied(group, offsets, &|_| 0)
                .await?
                .is_empty(),
            Some(configs) => {
                if let Some(configs) = configs {
                    cluster.copy_share_configs(group, configs, false).await?;
                }
                cluster.copy_share_offsets(group, offsets).await?
            }
        };
        if !is_restored {
            return Err(Error::fatal(format!(
                "group {group} is in use: stop its consumers, or leave it out with --exclude-groups, and run the command again"
            )));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::manifest::Topic;
    use super::*;

    #[test]
    fn a_restored_topic_gets_no_maximum_compaction_lag_below_its_minimum() {
        let lags = [
            ("min.compaction.lag.ms", "1000"),
            ("max.compaction.lag.ms", "100"),
        ];
        let topic = Topic {
            configs: lags.map(|(key, value)| (key.into(), value.into())).into(),
            ..Topic::default()
        };
        let mut manifest = Manifest {
            topics: [("orders".to_owned(), topic)].into(),
            ..Manifest::default()
        };
        let options = RestoreOptions {
            topics: std::sync::Arc::new(|_| true),
            groups: None,
            has_prefix: false,
            rename: Vec::new(),
            durability: Overrides::default(),
            config: Vec::new(),
            acls: false,
            quotas: false,
        };
        select(&options, &mut manifest, |_| ()).unwrap();
        assert_eq!(
            manifest.topics["orders"].configs["max.compaction.lag.ms"],
            "1000"
        );
    }
}
