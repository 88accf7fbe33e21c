//! Builds blocking HTTP clients. They trust by the same rules as Kafka connections, which ureq's own TLS cannot be told to do.

use std::io::{self, Read as _, Write as _};
use std::time::Duration;

use rustls::{AlertDescription, ClientConnection, StreamOwned};
use ureq::http::Uri;
use ureq::unversioned::resolver::DefaultResolver;
use ureq::unversioned::transport::{
    Buffers, ConnectionDetails, Connector, LazyBuffers, NextTimeout, TcpConnector, Transport,
    TransportAdapter,
};

use super::verify::explain;
use super::{Role, Tls};
use crate::keys::{ConfigError, Keys};

/// Returns a client for `uri` with the `ssl.*` keys. Outside this crate, it is only for the `highwater` command.
pub fn http_agent(
    keys: &Keys<'_>,
    uri: &Uri,
    timeout: Duration,
) -> Result<ureq::Agent, ConfigError> {
    // A redirect could lead from HTTPS to HTTP. Java ignores the proxy variables too.
    let config = ureq::Agent::config_builder()
        .timeout_global(Some(timeout))
        .max_redirects(0)
        .proxy(None)
        .build();
    let (tcp, resolver) = (TcpConnector::default(), DefaultResolver::default());
    if uri.scheme_str() != Some("https") {
        return Ok(ureq::Agent::with_parts(config, tcp, resolver));
    }
    let tls = TlsConnector(Tls::load(keys, Role::Client)?);
    Ok(ureq::Agent::with_parts(
        config,
        ().chain(tcp).chain(tls),
        resolver,
    ))
}

#[derive(Debug)]
struct TlsConnector(Tls);

impl<Tcp: Transport> Connector<Tcp> for TlsConnector {
    type Out = TlsTransport;

    fn connect(
        &self,
        details: &ConnectionDetails<'_>,
        tcp: Option<Tcp>,
    ) -> Result<Option<TlsTransport>, ureq::Error> {
        let tcp = tcp.ok_or(ureq::Error::ConnectionFailed)?;
        let mut socket = TransportAdapter::new(tcp.boxed(), details.current_time.clone());
        socket.set_timeout(details.timeout);
        let mut session = self
            .0
            .connect_to_host(details.uri.host().unwrap_or_default())?;
        session.complete_io(&mut socket).map_err(|error| {
            // An explained error is not retried, and a proxy sends this alert while it has no certificate.
            let passing = rustls::Error::AlertReceived(AlertDescription::InternalError);
            explain_if(error, |it| *it != passing)
        })?;
        let config = details.config;
        Ok(Some(TlsTransport {
            stream: StreamOwned::new(session, socket),
            plaintext: LazyBuffers::new(config.input_buffer_size(), config.output_buffer_size()),
        }))
    }
}

fn explain_if(error: io::Error, is_lasting: impl Fn(&rustls::Error) -> bool) -> io::Error {
    let of_tls = error
        .get_ref()
        .and_then(|inner| inner.downcast_ref::<rustls::Error>());
    of_tls
        .filter(|it| is_lasting(it))
        .map(explain)
        .unwrap_or(error)
}

struct TlsTransport {
    stream: StreamOwned<ClientConnection, TransportAdapter>,
    plaintext: LazyBuffers,
}

/// Omits the buffers, which hold credentials.
impl std::fmt::Debug for TlsTransport {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("TlsTransport")
    }
}

impl Transport for TlsTransport {
    fn buffers(&mut self) -> &mut dyn Buffers {
        &mut self.plaintext
    }

    fn transmit_output(&mut self, len: usize, timeout: NextTimeout) -> Result<(), ureq::Error> {
        self.stream.sock.set_timeout(timeout);
        self.stream.write_all(&self.plaintext.output()[..len])?;
        Ok(self.stream.flush()?)
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, ureq::Error> {
        self.stream.sock.set_timeout(timeout);
        // In TLS 1.3, a server demands a certificate only after the client has finished its handshake.
        let demand = rustls::Error::AlertReceived(AlertDescription::CertificateRequired);
        let read = self.stream.read(self.plaintext.input_append_buf());
        let len = read.map_err(|error| explain_if(error, |it| *it == demand))?;
        self.plaintext.input_appended(len);
        Ok(len != 0)
    }

    fn is_open(&mut self) -> bool {
        self.stream.sock.get_mut().is_open()
    }

    fn is_tls(&self) -> bool {
        true
    }
}
