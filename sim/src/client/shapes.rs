//! Varies what the protocol leaves free in a request, below all workloads.
//!
//! A varied request has another version, rows for other topics, partitions or groups, repeats, another order, or lower size limits. This
//! layer checks the added rows and takes them out of the response, so a workload sees the response to the request that it wrote.
//!
//! | Property | What must hold |
//! | --- | --- |
//! | `request-rows` | A response has a row for each partition, topic or key of its request, and no other row. |

mod coordinators;
mod partitions;
mod rows;
mod versions;

use std::any::Any;
use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use highwater_core::wire::Request;
use highwater_core::wire::generated::{
    AddPartitionsToTxnRequest, DeleteRecordsRequest, FetchRequest, FindCoordinatorRequest,
    ListOffsetsRequest, MetadataRequest, OffsetCommitRequest, OffsetFetchRequest, ProduceRequest,
    ShareFetchRequest, TxnOffsetCommitRequest,
};

use super::Client;
use crate::events;
use crate::library::draw;
use crate::plan::Feature;
use crate::world::World;

/// Turns the response to a varied request into the response to the original one. Fails if its rows are not those of the request.
type Restore<R> = Box<dyn FnOnce(&mut <R as Request>::Response) -> Result<(), String> + Send>;

/// Any request that the layer can take.
pub(crate) trait Variable: Request + Clone + PartialEq + 'static {}

impl<R: Request + Clone + PartialEq + 'static> Variable for R {}

/// A request whose rows can be varied.
trait Shape: Request {
    fn vary(&mut self, to: Destination<'_>) -> Restore<Self>;
}

struct Destination<'a> {
    client: &'a mut Client,
    address: &'a str,
    version: &'a mut i16,
}

/// The state of one client.
#[derive(Debug, Default)]
pub(super) struct Shapes {
    /// The share of its requests that are varied.
    percent: u64,
    /// By address: the added partitions that a fetch session still has.
    in_session: BTreeMap<String, Vec<rows::Place>>,
}

impl Shapes {
    pub(super) fn draw(world: &World) -> Self {
        let is_on = world.features.has(Feature::Shapes);
        Self {
            percent: if is_on { draw::pick(&[5, 20, 60]) } else { 0 },
            ..Self::default()
        }
    }
}

/// A request that was sent.
pub(crate) struct Pending<R: Request> {
    sent: highwater_client::Pending<R>,
    restore: Option<(World, Restore<R>)>,
}

impl<R: Request> Pending<R> {
    pub(crate) async fn answer(self, limit: Duration) -> io::Result<R::Response> {
        let mut response = self.sent.answer(limit).await?;
        if let Some((world, restore)) = self.restore {
            if let Err(what) = restore(&mut response) {
                world.violate("request-rows", format!("{}: {what}", R::NAME));
                return Err(io::Error::other(what));
            }
            events::effect(Feature::Shapes);
        }
        Ok(response)
    }
}

impl Client {
    /// Sends a request in this version, or in another shape that means the same.
    pub(crate) async fn send_as<R: Variable>(
        &mut self,
        address: &str,
        request: &R,
        mut version: i16,
    ) -> io::Result<Pending<R>> {
        let Shapes {
            percent,
            in_session,
        } = &self.shapes;
        let (mut varied, mut restore) = (None, None);
        if *percent > 0 && (draw::percent(*percent) || in_session.contains_key(address)) {
            let request = varied.insert(request.clone());
            let to = Destination {
                client: self,
                address,
                version: &mut version,
            };
            restore = vary(request, to).map(|restore| (self.world.clone(), restore));
            version = versions::draw(request, version);
        }
        let Some(connection) = self.connections.get_mut(address) else {
            return Err(io::ErrorKind::NotConnected.into());
        };
        let request = varied.as_ref().unwrap_or(request);
        let sent = connection.send(request, version, self.limit).await;
        let sent = self.answered(address, sent)?;
        Ok(Pending { sent, restore })
    }
}

/// Varies the rows of a request, if its type has a [`Shape`].
fn vary<R: Request + 'static>(request: &mut R, to: Destination<'_>) -> Option<Restore<R>> {
    let restore = vary_any(request, to)?.downcast();
    Some(*restore.expect("the request has this type"))
}

/// Not generic, so that it is compiled once.
fn vary_any(request: &mut dyn Any, to: Destination<'_>) -> Option<Box<dyn Any>> {
    macro_rules! try_each {
        ($($shape:ty),+) => {$(
            if let Some(request) = request.downcast_mut::<$shape>() {
                return Some(Box::new(request.vary(to)));
            }
        )+};
    }
    try_each!(
        AddPartitionsToTxnRequest,
        DeleteRecordsRequest,
        FetchRequest,
        FindCoordinatorRequest,
        ListOffsetsRequest,
        MetadataRequest,
        OffsetCommitRequest,
        OffsetFetchRequest,
        ProduceRequest,
        ShareFetchRequest,
        TxnOffsetCommitRequest
    );
    None
}
