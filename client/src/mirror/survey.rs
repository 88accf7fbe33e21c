//! Pairs the topics of the two clusters, and keeps the mirrors' partitions and configs like their sources'.

use std::collections::BTreeMap;

use highwater_core::mirror::{EPOCH, GAP, SOURCE, STOPPED, VERIFIED, WAY_BACK};
use highwater_core::wire::Str;

use super::Mirror;
use super::configs::{Changes, TOPICS_PER_REQUEST, TopicConfigs};
use super::error::{Error, Kind, Result};

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum State {
    /// Only the source has the topic.
    Missing,
    Mirroring,
    /// The mirror cannot be continued, for this reason.
    Stopped(String),
    /// The source no longer lists the topic.
    Orphaned,
    /// The topic is promoted, and its way back is open.
    Promoted,
    /// The destination's topic is not a mirror of this source.
    Independent,
}

impl State {
    pub fn name(&self) -> &'static str {
        match self {
            Self::Missing => "missing",
            Self::Mirroring => "mirroring",
            Self::Stopped(_) => "stopped",
            Self::Orphaned => "orphaned",
            Self::Promoted => "promoted",
            Self::Independent => "independent",
        }
    }

    /// Returns why a topic that should be mirrored is not.
    pub fn problem(&self) -> Option<&str> {
        match self {
            Self::Missing => Some("it has no mirror yet"),
            Self::Stopped(why) => Some(why),
            Self::Orphaned => {
                Some("the source does not list the topic, and the mirror keeps its records")
            }
            Self::Mirroring | Self::Promoted | Self::Independent => None,
        }
    }
}

/// What the destination's configs say about a topic.
#[derive(Clone, Debug)]
pub struct Pair {
    pub state: State,
    /// The source's identity.
    pub(super) source: String,
    pub(super) epoch: i32,
    pub is_compacted: bool,
    /// The value of `mirror.gap`, if no comparison has followed it.
    pub(super) unverified: Option<String>,
}

impl Pair {
    pub(super) fn new(configs: &TopicConfigs, state: State) -> Self {
        Self {
            state,
            source: configs
                .get(SOURCE)
                .or_else(|| configs.get(WAY_BACK))
                .unwrap_or_default()
                .to_owned(),
            epoch: configs
                .get(EPOCH)
                .and_then(|epoch| epoch.parse().ok())
                .unwrap_or(0),
            is_compacted: configs.has_policy("compact"),
            unverified: configs
                .get(GAP)
                .filter(|gap| configs.get(VERIFIED) != Some(gap))
                .map(str::to_owned),
        }
    }

    /// Returns changes that fail once the topic is promoted, because they set `mirror.source` too.
    fn guarded(&self, mut changes: Changes) -> Changes {
        changes.push((SOURCE.to_owned(), Some(self.source.clone())));
        changes
    }

    pub(super) fn set(&self, name: &str, value: String) -> Changes {
        self.guarded(vec![(name.to_owned(), Some(value))])
    }
}

/// The selected topics of both clusters.
#[derive(Clone, Default, Debug)]
pub struct Survey(pub BTreeMap<Str, Pair>);

impl Survey {
    pub fn topics(&self, state: &State) -> Vec<Str> {
        self.0
            .iter()
            .filter(|(_, pair)| pair.state == *state)
            .map(|(name, _)| name.clone())
            .collect()
    }
}

impl Mirror {
    /// Refreshes the metadata of both clusters, and returns the state of each selected topic.
    pub async fn survey(&mut self) -> Result<Survey> {
        self.source.refresh().await?;
        self.survey_destination().await
    }

    /// As [`Self::survey`], with the source's metadata as it is.
    pub(super) async fn survey_destination(&mut self) -> Result<Survey> {
        self.destination.refresh().await?;
        let is_one_cluster = self.source.id == self.destination.id;
        if is_one_cluster && self.options.prefix.is_empty() {
            return Err(Error::fatal(
                "the source and the destination are the same cluster".to_owned(),
            ));
        }
        let mut survey = Survey::default();
        for (name, topic) in &self.source.topics {
            let is_copy = is_one_cluster && name.starts_with(&self.options.prefix);
            if !topic.is_internal && !is_copy && (self.options.topics)(name) {
                survey.0.insert(
                    name.clone(),
                    Pair::new(&TopicConfigs::default(), State::Missing),
                );
            }
        }
        for topics in self.selected_in_destination().chunks(TOPICS_PER_REQUEST) {
            for (name, configs) in self.destination.configs(topics).await? {
                let state = self.state_of(&name, &configs);
                if state != State::Independent || survey.0.contains_key(&name) {
                    survey.0.insert(name, Pair::new(&configs, state));
                }
            }
        }
        Ok(survey)
    }

    pub(super) fn selected_in_destination(&self) -> Vec<Str> {
        self.destination.selected(&self.options.topics)
    }

    fn state_of(&self, topic: &str, configs: &TopicConfigs) -> State {
        let is_of_source = |identity: &str| {
            identity
                .rsplit_once('/')
                .is_some_and(|(cluster, _)| cluster == self.source.id)
        };
        match (configs.get(SOURCE), self.source.identity(topic)) {
            (None, _) if configs.get(WAY_BACK).is_some_and(is_of_source) => State::Promoted,
            (None, _) => State::Independent,
            (Some(mirrored), None) if is_of_source(mirrored) => State::Orphaned,
            (Some(_), None) => State::Independent,
            (Some(mirrored), Some(found)) if mirrored != found => State::Stopped(format!(
                "the source topic was created again, or is in another cluster: it is {found}, and the mirror is of {mirrored}"
            )),
            _ => configs
                .get(STOPPED)
                .map_or(State::Mirroring, |why| State::Stopped(why.to_owned())),
        }
    }

    /// Creates the missing mirrors.
    pub(super) async fn create_mirrors(&mut self, survey: &Survey) -> Result<()> {
        let (mut result, mut capacity) = (Ok(()), None);
        for topics in survey.topics(&State::Missing).chunks(TOPICS_PER_REQUEST) {
            let mut by_replicas = BTreeMap::<_, Vec<_>>::new();
            for (name, configs) in self.source.configs(topics).await? {
                if capacity.is_none() {
                    match self.destination.capacity(&name).await {
                        Ok(found) => capacity = Some(found),
                        Err(error) if error.kind == Kind::Retriable => return Err(error),
                        // An ACL may deny only this topic.
                        Err(error) => result = Err(error),
                    }
                }
                let Some(capacity) = &capacity else { continue };
                let source = self.source.durability(&name, &configs);
                let chosen = capacity.choose(Some(source), self.options.durability);
                if let Some(reduction) = chosen.reduction_from(source) {
                    self.report(format!("{name} gets {reduction}"));
                }
                let mut configs = configs.copied();
                capacity.configure(chosen, &mut configs);
                configs.extend(
                    self.source
                        .identity(&name)
                        .map(|identity| (SOURCE.to_owned(), identity)),
                );
                let partitions = self.source.partition_count(&name);
                by_replicas
                    .entry(capacity.factor(chosen, self.options.durability))
                    .or_default()
                    .push((name, partitions, configs));
            }
            for (replicas, new) in by_replicas {
                result = result.and(self.destination.create(&new, replicas).await);
            }
        }
        result
    }

    /// Returns a sentence for each of these topics that is less durable in the destination than in the source.
    pub async fn reductions(&mut self, topics: &[Str]) -> Result<Vec<String>> {
        let (copies, mut found) = (self.destination.configs(topics).await?, Vec::new());
        for (name, configs) in self.source.configs(topics).await? {
            let copy = self.destination.durability(&name, &copies[&name]);
            let reduction = copy.reduction_from(self.source.durability(&name, &configs));
            found.extend(reduction.map(|reduction| format!("{name} has {reduction}")));
        }
        Ok(found)
    }

    /// Gives each mirror its source's number of partitions and configs.
    pub(super) async fn update_mirrors(&mut self, survey: &Survey) -> Result<()> {
        let mut result = Ok(());
        for topics in survey.topics(&State::Mirroring).chunks(TOPICS_PER_REQUEST) {
            let (current, mut changed) = (self.destination.configs(topics).await?, Vec::new());
            for (name, configs) in self.source.configs(topics).await? {
                result = result.and(
                    self.destination
                        .grow(&name, self.source.partition_count(&name))
                        .await,
                );
                let changes = current[&name].changes_to(configs.copied());
                if !changes.is_empty() {
                    changed.push((name.clone(), survey.0[&name].guarded(changes)));
                }
            }
            result = result.and(self.destination.alter(&changed).await);
        }
        result
    }

    /// Stops a mirror for all copiers, because the evidence in the source can disappear.
    pub(super) async fn stop(&mut self, topic: &Str, pair: &Pair, why: &Error) -> Result<()> {
        self.report(format!("{topic} is not copied: {why}"));
        self.destination
            .alter(&[(topic.clone(), pair.set(STOPPED, why.to_string()))])
            .await
    }
}
