//! The types of TLS and OAUTHBEARER in a build without the feature `tls`.
//!
//! Loading one is an error, so a connection never falls back to plaintext. The types have no values, and callers need no `cfg`.
#![allow(
    missing_docs,
    reason = "a build with the feature has the documentation"
)]

use std::convert::Infallible;
use std::io;
use std::time::Duration;

use bytes::BytesMut;
use rustls_pki_types::CertificateDer;

use crate::jaas::Entry;
use crate::keys::{ConfigError, Keys, Secret};
use crate::tls::Role;

fn unavailable(what: &str) -> ConfigError {
    ConfigError(format!(
        "this build does not support {what}: enable the Cargo feature `tls` of your Highwater dependency"
    ))
}

#[derive(Debug)]
pub struct Tls(Infallible);

impl Tls {
    pub fn load(_: &Keys<'_>, _: Role) -> Result<Self, ConfigError> {
        Err(unavailable("TLS"))
    }

    pub fn reload(&self) -> Result<bool, ConfigError> {
        match self.0 {}
    }

    pub fn requires_client_certificate(&self) -> bool {
        match self.0 {}
    }

    pub fn user(&self, _: &CertificateDer<'_>) -> io::Result<String> {
        match self.0 {}
    }

    pub fn client_config(&self) -> Option<Box<dyn std::any::Any>> {
        match self.0 {}
    }

    pub(crate) fn accept(&self) -> io::Result<Session> {
        match self.0 {}
    }

    pub(crate) fn connect(&self, _: &str) -> io::Result<Session> {
        match self.0 {}
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Session(Infallible);

impl Session {
    pub(crate) fn feed(&self, _: &mut BytesMut) -> io::Result<()> {
        match self.0 {}
    }

    pub(crate) fn output(&self, _: &[u8]) -> io::Result<Vec<u8>> {
        match self.0 {}
    }

    pub(crate) fn take_plaintext(&self, _: &mut BytesMut) -> io::Result<bool> {
        match self.0 {}
    }

    pub(crate) fn is_handshaking(&self) -> bool {
        match self.0 {}
    }

    pub(crate) fn peer_certificate(&self) -> Option<CertificateDer<'static>> {
        match self.0 {}
    }

    pub(crate) fn send_close_notify(&self) {
        match self.0 {}
    }
}

#[derive(Debug)]
pub struct Validator(Infallible);

impl Validator {
    pub(crate) fn load(_: &Keys<'_>) -> Result<Self, ConfigError> {
        Err(unavailable("OAUTHBEARER"))
    }

    pub fn is_refresh_due(&self, _: Duration) -> bool {
        match self.0 {}
    }

    pub fn refresh(&self) -> io::Result<()> {
        match self.0 {}
    }

    pub fn lacks_key_for(&self, _: &[u8]) -> bool {
        match self.0 {}
    }

    pub(crate) fn validate(&self, _: &str, _: i64) -> Result<(String, i64), &'static str> {
        match self.0 {}
    }
}

#[derive(Debug)]
pub(crate) struct TokenSource(Infallible);

impl TokenSource {
    pub(crate) fn load(_: &Keys<'_>, _: Option<&Entry>) -> Result<Self, ConfigError> {
        Err(unavailable("OAUTHBEARER"))
    }

    pub(crate) fn on_login_failed(&self, _: &Secret) {
        match self.0 {}
    }

    pub(crate) fn last_error(&self) -> Option<String> {
        match self.0 {}
    }

    pub(crate) fn token(&self) -> io::Result<Secret> {
        match self.0 {}
    }
}
