//! Who is asked, in which version, and how often.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::time::Duration;

use highwater_core::wire::generated::{
    ApiVersionsRequest, FindCoordinatorRequest, MetadataRequest, MetadataResponse,
    metadata_request::MetadataRequestTopic,
};
use highwater_core::wire::{Request, Str};

use crate::codes::about;
use crate::connection::{Connection, Pending};
use crate::error::Error;
use crate::io::clock;
use crate::versions::version;

/// A rest between attempts.
pub(crate) const REST: Duration = Duration::from_millis(100);

/// The first version of ApiVersions that says who asks, and the one that every broker understands.
const NAMED: i16 = 3;
const OLDEST: i16 = 0;

/// What brokers say of a partition that is not there, and of one that nobody leads.
const UNKNOWN_TOPIC: i16 = 3;
const LEADERLESS: i16 = 5;

/// Who is to answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Whom<'a> {
    /// Any broker: it knows, or passes on what is for the controller.
    Anyone,
    /// The broker with this id.
    Broker(i32),
    /// Who leads this partition.
    Leader(&'a str, i32),
    /// The coordinator of this group.
    Coordinator(&'a str),
}

/// What an answer says of the request: an error code, or 0, and words.
pub type Verdict = (i16, Option<Str>);

/// A client with at most one connection to each broker.
#[derive(Debug)]
pub struct Client {
    name: String,
    bootstrap: Vec<String>,
    /// How long it goes on trying, and waits for one answer.
    pub(crate) patience: Duration,
    /// Somebody has answered once, or it insists: otherwise there is nothing to wait for.
    expects_somebody: bool,
    /// By address.
    links: BTreeMap<String, Link>,
    /// The address of each broker, as the cluster last said.
    brokers: BTreeMap<i32, String>,
    /// Who leads which partition.
    leaders: BTreeMap<String, BTreeMap<i32, i32>>,
    /// The address of each group's coordinator.
    coordinators: BTreeMap<String, String>,
    /// Who could not do last what any broker can: it may be cut off from the others, and is asked again only if nobody else is there.
    shunned: Option<String>,
    /// By address: the last partition of which that leader has sent records.
    pub(crate) served: BTreeMap<String, i32>,
}

#[derive(Debug)]
struct Link {
    connection: Connection,
    /// By API: the versions that the broker speaks.
    speaks: BTreeMap<i16, (i16, i16)>,
}

impl Client {
    /// A client that calls itself `name` and first asks at `bootstrap`: `HOST:PORT`, several with commas between them.
    /// It goes on trying for `patience`. Nothing is sent yet.
    ///
    /// # Errors
    /// If `bootstrap` is not of that form.
    pub fn new(bootstrap: &str, name: &str, patience: Duration) -> Result<Self, Error> {
        let addresses = bootstrap.split(',').map(str::trim);
        let addresses: Vec<_> = addresses.filter(|one| !one.is_empty()).collect();
        let port = |at: &str| {
            at.rsplit_once(':')
                .is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok())
        };
        if let Some(wrong) = addresses.iter().find(|at| !port(at)) {
            return Err(Error::Missing(format!(
                "'{wrong}' is no address: write HOST:PORT, such as 127.0.0.1:9092"
            )));
        }
        if addresses.is_empty() {
            return Err(Error::Missing(
                "no broker is named: write HOST:PORT, such as 127.0.0.1:9092".to_owned(),
            ));
        }
        Ok(Self {
            name: name.to_owned(),
            bootstrap: addresses.into_iter().map(str::to_owned).collect(),
            patience,
            expects_somebody: false,
            links: BTreeMap::new(),
            brokers: BTreeMap::new(),
            leaders: BTreeMap::new(),
            coordinators: BTreeMap::new(),
            shunned: None,
            served: BTreeMap::new(),
        })
    }

    /// From now on it goes on trying although nobody ever answered: somebody may be about to start.
    pub fn insist(&mut self) {
        self.expects_somebody = true;
    }

    /// Drops all connections. What was asked on them stays unanswered.
    pub fn disconnect(&mut self) {
        self.links.clear();
    }

    /// Asks until there is an answer that `verdict` finds no fault with, or a fault that does not pass, or patience ends.
    /// `what` names the wish in errors.
    ///
    /// A request may be carried out more than once, if an answer was lost on its way.
    ///
    /// # Errors
    /// If nobody answers, or whoever does refuses.
    pub async fn ask<R: Request>(
        &mut self,
        whom: Whom<'_>,
        what: &str,
        request: &R,
        verdict: impl Fn(&R::Response) -> Verdict,
    ) -> Result<R::Response, Error> {
        let mut end = None;
        let mut lost = None;
        let mut is_open = false;
        loop {
            let failed = match self.once(whom, request).await {
                Ok(response) => {
                    let (code, said) = verdict(&response);
                    if code == 0 {
                        return Ok(response);
                    }
                    let again = " (asked again, for the outcome was not known: it may be done)";
                    let what = format!("{what}{}", if is_open { again } else { "" });
                    Error::refused(what, code, said.as_deref())
                }
                Err(error) => error,
            };
            if !passes(whom, &failed) || !self.tries_again(&mut end) {
                // That nobody is there now would pass for nothing having been done.
                let is_gone = matches!(failed, Error::Unreachable { .. });
                return Err(lost.filter(|_| is_gone).unwrap_or(failed));
            }
            is_open |= failed.leaves_open();
            if whom == Whom::Anyone
                && matches!(failed, Error::Refused { .. })
                && let Ok(address) = self.anyone().await
            {
                self.shun(address).await;
            }
            if matches!(failed, Error::Unanswered { .. }) {
                lost = Some(failed);
            }
            clock::sleep(REST).await;
        }
    }

    /// Asks once. What refuses the request in the answer is for the caller to find.
    ///
    /// # Errors
    /// If there is no answer.
    pub async fn once<R: Request>(
        &mut self,
        whom: Whom<'_>,
        request: &R,
    ) -> Result<R::Response, Error> {
        self.patiently(whom, request, Duration::ZERO).await
    }

    /// Asks once, and gives the answer `more` time than others take.
    pub(crate) async fn patiently<R: Request>(
        &mut self,
        whom: Whom<'_>,
        request: &R,
        more: Duration,
    ) -> Result<R::Response, Error> {
        let address = self.find(whom).await?;
        let pending = self.send(&address, request).await?;
        self.answer(&address, pending, self.patience + more).await
    }

    /// Sends a request to whoever is at `address`, whose answer may be waited for later.
    pub(crate) async fn send<R: Request>(
        &mut self,
        address: &str,
        request: &R,
    ) -> Result<Pending<R>, Error> {
        self.reach(address).await?;
        let link = self.links.get_mut(address).expect("it was reached");
        let version = version::<R>(link.speaks.get(&R::API_KEY).copied())?;
        let sent = link.connection.send(request, version, self.patience).await;
        self.heard(address, sent)
    }

    /// Waits for an answer, at most for `limit`.
    pub(crate) async fn answer<R: Request>(
        &mut self,
        address: &str,
        pending: Pending<R>,
        limit: Duration,
    ) -> Result<R::Response, Error> {
        let answer = pending.answer(limit).await;
        self.heard(address, answer)
    }

    /// A connection on which something failed is of no more use. Its broker may have ended it so that others are asked.
    fn heard<T>(&mut self, address: &str, outcome: io::Result<T>) -> Result<T, Error> {
        outcome.map_err(|why| {
            self.links.remove(address);
            self.shunned = Some(address.to_owned());
            match why.kind() {
                ErrorKind::InvalidData | ErrorKind::InvalidInput => Error::Protocol(why),
                _ => Error::Unanswered {
                    address: address.to_owned(),
                    why,
                },
            }
        })
    }

    /// Connects, if need be, and learns what is spoken there.
    async fn reach(&mut self, address: &str) -> Result<(), Error> {
        if self.links.contains_key(address) {
            return Ok(());
        }
        let link = match self.open(address, NAMED).await {
            // Old brokers answer a version that they do not know in a form that is not its own.
            Err(error) if error.kind() == ErrorKind::InvalidData => self
                .open(address, OLDEST)
                .await
                .map_err(|_| Error::Protocol(error)),
            other => other.map_err(|why| unreachable_at(address, why)),
        };
        self.links.insert(address.to_owned(), link?);
        self.expects_somebody = true;
        Ok(())
    }

    async fn open(&self, address: &str, version: i16) -> io::Result<Link> {
        let request = match version {
            OLDEST => ApiVersionsRequest::default(),
            _ => ApiVersionsRequest {
                client_software_name: self.name.as_str().into(),
                client_software_version: env!("CARGO_PKG_VERSION").into(),
                ..ApiVersionsRequest::default()
            },
        };
        let mut connection = Connection::open(address, &self.name, self.patience).await?;
        let pending = connection.send(&request, version, self.patience).await?;
        let answer = pending.answer(self.patience).await?;
        let apis = answer.api_keys.iter();
        Ok(Link {
            connection,
            speaks: apis
                .map(|api| (api.api_key, (api.min_version, api.max_version)))
                .collect(),
        })
    }

    /// The address of who is to answer.
    pub(crate) async fn find(&mut self, whom: Whom<'_>) -> Result<String, Error> {
        match whom {
            Whom::Anyone => self.anyone().await,
            Whom::Broker(id) => {
                if !self.brokers.contains_key(&id) {
                    self.metadata(&[], false).await?;
                }
                self.brokers.get(&id).cloned().ok_or_else(|| {
                    Error::Missing(format!("broker {id} is not up, or does not exist"))
                })
            }
            Whom::Leader(topic, partition) => {
                let (led, failed) = self.by_leader(topic, &[partition]).await;
                let address = led.into_keys().next();
                address.ok_or_else(|| failed.expect("why nobody leads"))
            }
            Whom::Coordinator(group) => self.coordinator(group).await,
        }
    }

    /// Which of these partitions each broker leads, by its address, and what went wrong where that is not known.
    pub(crate) async fn by_leader(
        &mut self,
        topic: &str,
        partitions: &[i32],
    ) -> (BTreeMap<String, Vec<i32>>, Option<Error>) {
        let (mut led, mut failed) = (BTreeMap::<_, Vec<_>>::new(), None);
        let mut there = BTreeSet::new();
        if partitions
            .iter()
            .any(|at| self.leader(topic, *at).is_none())
        {
            match self.metadata(&[topic], false).await {
                Ok(found) => {
                    let all = found.topics.iter().flat_map(|one| &one.partitions);
                    there.extend(all.map(|one| one.partition_index));
                }
                Err(error) => failed = Some(error),
            }
        }
        for partition in partitions {
            if let Some(address) = self.leader(topic, *partition) {
                led.entry(address.clone()).or_default().push(*partition);
            } else if failed.is_none() {
                // As a broker would put it.
                let code = if there.contains(partition) {
                    LEADERLESS
                } else {
                    UNKNOWN_TOPIC
                };
                failed = Some(Error::refused(format!("{topic}-{partition}"), code, None));
            }
        }
        (led, failed)
    }

    /// The address of who leads a partition, as far as it is known.
    fn leader(&self, topic: &str, partition: i32) -> Option<&String> {
        self.brokers.get(self.leaders.get(topic)?.get(&partition)?)
    }

    /// Somebody who can be reached: who is connected already, else the first that answers.
    async fn anyone(&mut self) -> Result<String, Error> {
        let is_shunned = |address: &String| self.shunned.as_ref() == Some(address);
        if let Some(address) = self.links.keys().find(|address| !is_shunned(address)) {
            return Ok(address.clone());
        }
        let told = self
            .brokers
            .values()
            .filter(|address| !self.bootstrap.contains(address));
        let mut known: Vec<String> = self.bootstrap.iter().chain(told).cloned().collect();
        known.sort_by_key(is_shunned);
        let mut last = None;
        for address in known {
            match self.reach(&address).await {
                Ok(()) => {
                    // If nobody else is there, they are not waited for again with each request.
                    self.shunned.take_if(|shunned| *shunned == address);
                    return Ok(address);
                }
                Err(error @ Error::Unreachable { .. }) => last = Some(error),
                Err(other) => return Err(other),
            }
        }
        let Some(Error::Unreachable { why, .. }) = last else {
            unreachable!("there is at least one address, and none of them answered");
        };
        Err(unreachable_at(&self.bootstrap.join(","), why))
    }

    async fn coordinator(&mut self, group: &str) -> Result<String, Error> {
        if let Some(address) = self.coordinators.get(group) {
            return Ok(address.clone());
        }
        let request = FindCoordinatorRequest {
            key: group.into(),
            ..FindCoordinatorRequest::default()
        };
        let address = self.anyone().await?;
        let pending = self.send(&address, &request).await?;
        let found = self.answer(&address, pending, self.patience).await?;
        if found.error_code != 0 {
            if about(found.error_code).passes {
                // A broker that may have been deposed ends the connection with this answer.
                self.links.remove(&address);
                self.shun(address).await;
            }
            let said = found.error_message.as_deref();
            return Err(Error::refused(
                format!("group {group}"),
                found.error_code,
                said,
            ));
        }
        let address = format!("{}:{}", found.host, found.port);
        self.coordinators.insert(group.to_owned(), address.clone());
        Ok(address)
    }

    /// Asks anybody for the brokers and for some topics, and remembers who leads. `create`: topics that are missing are
    /// created, if the cluster does that.
    pub(crate) async fn metadata(
        &mut self,
        topics: &[&str],
        create: bool,
    ) -> Result<MetadataResponse, Error> {
        let topics = topics.iter().map(|topic| MetadataRequestTopic {
            name: Some((*topic).into()),
            ..MetadataRequestTopic::default()
        });
        let request = MetadataRequest {
            topics: Some(topics.collect()),
            allow_auto_topic_creation: create,
            ..MetadataRequest::default()
        };
        let address = self.anyone().await?;
        let pending = self.send(&address, &request).await?;
        let response = self.answer(&address, pending, self.patience).await?;
        self.note(&response);
        Ok(response)
    }

    /// Remembers who is where, and who leads what.
    pub(crate) fn note(&mut self, response: &MetadataResponse) {
        let brokers = response.brokers.iter();
        self.brokers = brokers
            .map(|one| (one.node_id, format!("{}:{}", one.host, one.port)))
            .collect();
        for topic in &response.topics {
            let led = topic.partitions.iter().filter(|one| one.leader_id >= 0);
            let led = led
                .map(|one| (one.partition_index, one.leader_id))
                .collect();
            let name = topic.name.as_deref().unwrap_or_default();
            self.leaders.insert(name.to_owned(), led);
        }
    }

    /// Forgets who leads and who coordinates: it may be others by now.
    pub(crate) fn doubt(&mut self) {
        self.leaders.clear();
        self.coordinators.clear();
    }

    /// After a failure that may pass: whether there is patience for another attempt, which asks anew who is to answer. It lasts until
    /// `end`, which the first failure sets: whoever hangs may use up all of it at once, and others may have taken its place by then.
    pub(crate) fn tries_again(&mut self, end: &mut Option<Duration>) -> bool {
        self.doubt();
        let end = *end.get_or_insert_with(|| clock::mono() + self.patience);
        self.expects_somebody && clock::mono() < end
    }

    /// Turns to others than this one from now on.
    async fn shun(&mut self, address: String) {
        // There may be others than those that it was told of.
        let _ = self.metadata(&[], false).await;
        self.shunned = Some(address);
    }
}

/// Whether it is worth trying again.
pub(crate) fn passes(whom: Whom<'_>, error: &Error) -> bool {
    match error {
        // A leader that was named a moment ago may not know of its topic yet.
        Error::Refused {
            code: UNKNOWN_TOPIC,
            ..
        } => matches!(whom, Whom::Leader(..)),
        Error::Refused { code, .. } => about(*code).passes,
        Error::Unreachable { .. } | Error::Unanswered { .. } => true,
        Error::Versions { .. } | Error::Protocol(_) | Error::Missing(_) => false,
    }
}

fn unreachable_at(addresses: &str, why: io::Error) -> Error {
    Error::Unreachable {
        addresses: addresses.to_owned(),
        why,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_checked() {
        let made = |text| Client::new(text, "test", REST).map(|client| client.bootstrap);
        assert_eq!(
            made("a:1, [::1]:2,").expect("addresses"),
            ["a:1", "[::1]:2"]
        );
        for wrong in ["", ",", "a", "a:b", ":9092", "a:1,b"] {
            assert!(made(wrong).is_err(), "{wrong}");
        }
    }
}
