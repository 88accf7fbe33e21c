//! Dedicated connections, for callers that route and pipeline requests themselves.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_core::wire::Request;

use crate::client::Client;
use crate::connection::Pending;
use crate::error::Error;
use crate::link::{Link, request_error};

/// An authenticated connection to one broker, on which many requests may be in flight. It never retries or reconnects.
#[derive(Debug)]
pub struct Pipeline {
    link: Link,
    address: String,
    timeout: Duration,
}

impl Client {
    /// Opens a new connection to `address`, with this client's ID, timeout and security settings. The future does not borrow the
    /// client, so an unreachable broker need not delay other requests.
    ///
    /// # Errors
    /// If the broker is unreachable, or authentication fails.
    pub fn pipeline(&self, address: &str) -> impl Future<Output = Result<Pipeline, Error>> + use<> {
        let (address, timeout) = (address.to_owned(), self.patience);
        let (client_id, security) = (self.name.clone(), self.security.clone());
        async move {
            Ok(Pipeline {
                link: Link::open(&address, &client_id, timeout, &security).await?,
                address,
                timeout,
            })
        }
    }

    /// Refreshes a topic's metadata, and returns the address of each partition's leader. Omits partitions without a leader.
    ///
    /// # Errors
    /// If the topic does not exist, or no broker responds.
    pub async fn leader_addresses(&mut self, topic: &str) -> Result<BTreeMap<i32, String>, Error> {
        let partitions = self.partitions(topic, &[]).await?.into_iter();
        Ok(partitions
            .filter_map(|partition| Some((partition, self.leader(topic, partition)?.clone())))
            .collect())
    }
}

impl Pipeline {
    /// Writes a request, and returns without waiting for its response. Not safe to cancel.
    ///
    /// A `Records::External` in the request stands for `external[token]`. Those bytes go to the socket without being copied into
    /// the frame.
    ///
    /// # Errors
    /// If the broker does not support the request, `external` does not match it, or the write fails. Drop the pipeline then.
    pub async fn send<R: Request>(
        &mut self,
        request: &R,
        external: &[&[u8]],
    ) -> Result<Pending<R>, Error> {
        let version = self.link.ready::<R>().await?;
        let connection = &mut self.link.connection;
        connection
            .send_with(request, version, external, self.timeout)
            .await
            .map_err(|why| request_error(&self.address, why))
    }

    /// As [`Pipeline::send`], for a request that has no response: a Produce with acks=0.
    ///
    /// # Errors
    /// As [`Pipeline::send`].
    pub async fn post<R: Request>(&mut self, request: &R, external: &[&[u8]]) -> Result<(), Error> {
        let version = self.link.ready::<R>().await?;
        let connection = &mut self.link.connection;
        connection
            .post_with(request, version, external, self.timeout)
            .await
            .map_err(|why| request_error(&self.address, why))
    }
}
