//! Asks other nodes for their feature levels (KIP-584), before this node has joined them.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use highwater_core::wire::Str;
use highwater_core::wire::generated::{ApiVersionsRequest, ApiVersionsResponse};
use tokio::sync::mpsc;

use super::{Addresses, Target};
use crate::io::task;
use crate::runtime::time::within;

/// The first version whose response has the features.
const VERSION: i16 = 3;

/// A node that takes longer counts as down. A start waits this long for a node that neither responds nor refuses the connection.
const TIMEOUT: Duration = Duration::from_secs(2);

impl Addresses {
    /// Sends ApiVersions to these controller listeners at once. Returns the responses, in the order of the addresses.
    pub(crate) async fn api_versions(
        &self,
        addresses: BTreeSet<String>,
    ) -> Vec<(String, ApiVersionsResponse)> {
        let (sender, mut receiver) = mpsc::unbounded_channel();
        for address in addresses {
            let (mut dial, sender) = (self.dial(Target::new(&address)), sender.clone());
            task::spawn(async move {
                let request = ApiVersionsRequest {
                    client_software_name: Str::from_static("highwater"),
                    client_software_version: Str::from_static(env!("CARGO_PKG_VERSION")),
                    ..Default::default()
                };
                let exchange = async { dial.connect().await?.call(request, VERSION).await };
                let response: io::Result<_> = within(TIMEOUT, exchange).await;
                if let Ok(response @ ApiVersionsResponse { error_code: 0, .. }) = response {
                    let _ = sender.send((address, response));
                }
            });
        }
        drop(sender);
        let mut responses = Vec::new();
        while let Some(response) = receiver.recv().await {
            responses.push(response);
        }
        responses.sort_by(|one, other| one.0.cmp(&other.0));
        responses
    }
}
