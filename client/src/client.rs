//! Who is asked, in which version, and how often.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use highwater_core::wire::{Request, Str, Uuid};
use highwater_security::ClientSecurity;

use crate::codes::about;
use crate::connection::Pending;
use crate::error::Error;
use crate::io::clock;
use crate::known_brokers::KnownBrokers;
use crate::link::{Link, request_error};
use crate::routing::{CoordinatorKind, Route};

/// A rest between attempts.
pub(crate) const REST: Duration = Duration::from_millis(100);

/// Added to a rejection that an earlier attempt of the same request may have caused.
pub(crate) const RETRIED: &str =
    " (retried after an attempt with an unknown outcome, so the operation may be done already)";

pub(crate) const UNKNOWN_TOPIC: i16 = 3;
const NOT_CONTROLLER: i16 = 41;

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
///
/// Its timeouts run inside its calls. A caller that keeps cancelling them never notices a dead broker, unlike with a
/// [`KafkaProducer`](crate::KafkaProducer) or a [`KafkaConsumer`](crate::KafkaConsumer).
#[derive(Debug)]
pub struct Client {
    pub(crate) name: String,
    pub(crate) bootstrap: Vec<String>,
    pub(crate) security: ClientSecurity,
    /// How long it waits for one response.
    pub(crate) patience: Duration,
    /// How long it retries after the first retriable error.
    pub(crate) retry_timeout: Duration,
    /// The number of requests that got no response. A broker may still receive such a request.
    pub(crate) unanswered: u64,
    /// Somebody has answered once, or it insists: otherwise there is nothing to wait for.
    expects_somebody: bool,
    /// By address.
    pub(crate) links: BTreeMap<String, Link>,
    /// The address of each broker, as the cluster last said.
    pub(crate) brokers: BTreeMap<i32, String>,
    /// The same addresses, as any client that shares them has last seen them.
    pub(crate) known: KnownBrokers,
    /// Who leads which partition.
    pub(crate) leaders: BTreeMap<String, BTreeMap<i32, i32>>,
    /// The ID of each topic, as of the last metadata that had one.
    pub(crate) topic_ids: BTreeMap<String, Uuid>,
    /// The highest leader epoch seen, by topic id and partition.
    pub(crate) leader_epochs: BTreeMap<(Uuid, i32), i32>,
    /// The address of each coordinator.
    pub(crate) coordinators: BTreeMap<(CoordinatorKind, String), String>,
    /// The broker to try first for requests that any broker should accept. Set after NOT_CONTROLLER.
    pub(crate) preferred: Option<String>,
    /// Who could not do last what any broker can: it may be cut off from the others, and is asked again only if nobody else is there.
    pub(crate) shunned: Option<String>,
    /// By address: the last partition of which that leader has sent records.
    pub(crate) served: BTreeMap<String, i32>,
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
                "invalid broker address '{wrong}': write HOST:PORT, such as 127.0.0.1:9092"
            )));
        }
        if addresses.is_empty() {
            return Err(Error::Missing(
                "no broker address given: write HOST:PORT, such as 127.0.0.1:9092".to_owned(),
            ));
        }
        Ok(Self {
            name: name.to_owned(),
            bootstrap: addresses.into_iter().map(str::to_owned).collect(),
            security: ClientSecurity::default(),
            patience,
            retry_timeout: patience,
            unanswered: 0,
            expects_somebody: false,
            links: BTreeMap::new(),
            brokers: BTreeMap::new(),
            known: KnownBrokers::default(),
            leaders: BTreeMap::new(),
            topic_ids: BTreeMap::new(),
            leader_epochs: BTreeMap::new(),
            coordinators: BTreeMap::new(),
            preferred: None,
            shunned: None,
            served: BTreeMap::new(),
        })
    }

    /// Makes new connections use TLS, SASL or both.
    pub fn set_security(&mut self, security: ClientSecurity) {
        self.security = security;
    }

    /// Shares the brokers' addresses with other clients.
    pub fn set_known_brokers(&mut self, known: KnownBrokers) {
        self.known = known;
    }

    /// From now on it goes on trying although nobody ever answered: somebody may be about to start.
    pub fn insist(&mut self) {
        self.expects_somebody = true;
    }

    /// Sets how long the client waits for a connection, and for one response.
    pub fn set_timeout(&mut self, timeout: Duration) {
        self.patience = timeout;
    }

    /// Sets how long a call retries after its first retriable error. By default that is the timeout of a response.
    pub fn set_retry_timeout(&mut self, timeout: Duration) {
        self.retry_timeout = timeout;
    }

    /// Drops the connections that brokers have closed, so that the next request of an idle client does not fail on one.
    pub fn drop_closed_connections(&mut self) {
        self.links.retain(|_, link| !link.connection.is_closed());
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
        self.ask_via(Route::To(whom), what, request, verdict).await
    }

    pub(crate) async fn ask_via<R: Request>(
        &mut self,
        route: Route<'_>,
        what: &str,
        request: &R,
        verdict: impl Fn(&R::Response) -> Verdict,
    ) -> Result<R::Response, Error> {
        let whom = route.whom();
        let mut end = None;
        let mut lost = None;
        let mut is_open = false;
        loop {
            let failed = match self.exchange(route, request, Duration::ZERO).await {
                Ok(response) => {
                    let (code, said) = verdict(&response);
                    if code == 0 {
                        return Ok(response);
                    }
                    let what = format!("{what}{}", if is_open { RETRIED } else { "" });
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
                let controller = self.shun(address.clone()).await;
                // A ZooKeeper-mode broker does not forward requests to the controller. Its Metadata response names it.
                self.preferred = controller.filter(|controller| {
                    failed.code() == Some(NOT_CONTROLLER) && *controller != address
                });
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
        self.exchange(Route::To(whom), request, more).await
    }

    async fn exchange<R: Request>(
        &mut self,
        route: Route<'_>,
        request: &R,
        more: Duration,
    ) -> Result<R::Response, Error> {
        let address = self.find(route).await?;
        let pending = self.send(&address, request).await?;
        self.answer(&address, pending, self.patience.saturating_add(more))
            .await
    }

    /// Sends a request to whoever is at `address`, whose answer may be waited for later.
    pub(crate) async fn send<R: Request>(
        &mut self,
        address: &str,
        request: &R,
    ) -> Result<Pending<R>, Error> {
        self.send_in(address, request, None).await
    }

    /// As [`Client::send`], in `version` if one is given.
    pub(crate) async fn send_in<R: Request>(
        &mut self,
        address: &str,
        request: &R,
        version: Option<i16>,
    ) -> Result<Pending<R>, Error> {
        let negotiated = self.prepare::<R>(address).await?;
        let version = version.unwrap_or(negotiated);
        let link = self.links.get_mut(address).expect("it was reached");
        let sent = link.connection.send(request, version, self.patience).await;
        self.heard(address, sent)
    }

    /// Sends a request that has no response: a Produce with acks=0.
    pub(crate) async fn post<R: Request>(
        &mut self,
        address: &str,
        request: &R,
    ) -> Result<(), Error> {
        // The caller does not retry, and the broker may have closed an idle connection.
        self.drop_closed_connections();
        let version = self.prepare::<R>(address).await?;
        let link = self.links.get_mut(address).expect("it was reached");
        let sent = link.connection.post(request, version, self.patience).await;
        self.heard(address, sent)
    }

    /// Connects if need be, and returns the version to send. A connection whose re-authentication failed is dropped.
    async fn prepare<R: Request>(&mut self, address: &str) -> Result<i16, Error> {
        self.reach(address).await?;
        let version = self
            .links
            .get_mut(address)
            .expect("it was reached")
            .ready::<R>()
            .await;
        if !matches!(version, Ok(_) | Err(Error::Versions { .. })) {
            self.links.remove(address);
        }
        version
    }

    /// Delays the next request to `address` by a response's `throttle_time_ms`.
    pub(crate) fn throttle(&mut self, address: &str, throttle_time_ms: i32) {
        if let Some(link) = self.links.get_mut(address) {
            link.throttle(throttle_time_ms);
        }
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
            self.unanswered += 1;
            self.links.remove(address);
            self.shunned = Some(address.to_owned());
            request_error(address, why)
        })
    }

    /// Connects, if need be, and learns what is spoken there.
    pub(crate) async fn reach(&mut self, address: &str) -> Result<(), Error> {
        if self.links.contains_key(address) {
            return Ok(());
        }
        let link = Link::open(address, &self.name, self.patience, &self.security).await?;
        self.add_link(address.to_owned(), link);
        Ok(())
    }

    pub(crate) fn add_link(&mut self, address: String, link: Link) {
        self.links.insert(address, link);
        self.expects_somebody = true;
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
        let end = *end.get_or_insert_with(|| clock::mono().saturating_add(self.retry_timeout));
        self.expects_somebody && clock::mono() < end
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
