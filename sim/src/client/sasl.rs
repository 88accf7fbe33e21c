//! Logs a connection in with SASL/PLAIN.

use std::io;

use highwater_core::wire::generated::{SaslAuthenticateRequest, SaslHandshakeRequest};

use super::Client;
use crate::events;
use crate::plan::Feature;

impl Client {
    pub(super) async fn log_in(&mut self, address: &str) -> io::Result<()> {
        let handshake = SaslHandshakeRequest {
            mechanism: "PLAIN".into(),
        };
        self.send_as(address, &handshake, 1)
            .await?
            .answer(self.limit)
            .await?;
        let login = SaslAuthenticateRequest {
            auth_bytes: "\0client\0secret".into(),
        };
        let response = self
            .send_as(address, &login, 2)
            .await?
            .answer(self.limit)
            .await?;
        if response.error_code != 0 {
            self.world
                .violate("login-refused", format!("{}: {response:?}", self.name));
        }
        events::effect(Feature::Sasl);
        Ok(())
    }
}
