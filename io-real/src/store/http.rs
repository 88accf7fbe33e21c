//! Builds a store's HTTP clients, because object_store has no option for a certificate verifier.

use std::any::Any;
use std::io;

use object_store::client::{HttpClient, HttpConnector, ReqwestConnector};
use object_store::{ClientConfigKey as Key, ClientOptions};
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::{ClientBuilder, NoProxy, Proxy};

use super::connect::invalid;

type Error = Box<dyn std::error::Error + Send + Sync>;

/// The options that only object_store's own client applies. A variable such as `AWS_HTTP2_ONLY` selects that client.
const LIBRARY_OPTIONS: [Key; 7] = [
    Key::AllowInvalidCertificates,
    Key::Http1Only,
    Key::Http2Only,
    Key::NoSystemCertificates,
    Key::PoolMaxIdlePerHost,
    Key::ProxyCaCertificate,
    Key::RandomizeAddresses,
];

#[derive(Clone, Debug, Default)]
pub(super) struct Connector {
    tls: Option<Box<rustls::ClientConfig>>,
    /// `tls` has the operator's trust store, which must not be ignored.
    is_required: bool,
}

impl Connector {
    pub(super) fn new(tls: Option<Box<dyn Any>>, is_required: bool) -> io::Result<Self> {
        let tls = tls.map(|config| config.downcast()).transpose();
        let tls =
            tls.map_err(|_| invalid("the TLS configuration is not of this version of rustls"))?;
        Ok(Self { tls, is_required })
    }
}

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let is_set = |key: &&Key| {
            options.get_config_value(key) != ClientOptions::new().get_config_value(key)
        };
        let client = match (&self.tls, LIBRARY_OPTIONS.iter().find(is_set)) {
            (Some(tls), None) => build(tls, options),
            (_, Some(key)) if self.is_required => {
                let name = key.as_ref().to_ascii_uppercase();
                Err(format!("the variable *_{name} cannot be combined with a trust store").into())
            }
            _ => return ReqwestConnector::default().connect(options),
        };
        client.map_err(|source| object_store::Error::Generic {
            store: "HTTP client",
            source,
        })
    }
}

fn build(tls: &rustls::ClientConfig, options: &ClientOptions) -> Result<HttpClient, Error> {
    const USER_AGENT: &str = concat!("highwater/", env!("CARGO_PKG_VERSION"));
    let option = |key| options.get_config_value(&key);
    let allow_http = option(Key::AllowHttp)
        .unwrap_or_default()
        .to_ascii_lowercase();
    // Decompression, which another crate's features can enable, would change the lengths of objects.
    let mut builder = (ClientBuilder::new()
        .no_brotli()
        .no_deflate()
        .no_gzip()
        .no_zstd())
    .tls_backend_preconfigured(tls.clone())
    .https_only(!["true", "1", "on", "y", "yes"].contains(&&*allow_http))
    .http1_only()
    .dns_resolver(Resolver)
    .user_agent(option(Key::UserAgent).as_deref().unwrap_or(USER_AGENT));
    for (key, set) in [
        (Key::Timeout, ClientBuilder::timeout as fn(_, _) -> _),
        (Key::ConnectTimeout, ClientBuilder::connect_timeout),
        (Key::ReadTimeout, ClientBuilder::read_timeout),
        (Key::PoolIdleTimeout, ClientBuilder::pool_idle_timeout),
    ] {
        if let Some(text) = option(key) {
            let time = humantime::parse_duration(&text);
            builder = set(
                builder,
                time.map_err(|error| format!("{}: {error}", key.as_ref()))?,
            );
        }
    }
    if let Some(url) = option(Key::ProxyUrl) {
        let excluded = option(Key::ProxyExcludes).and_then(|list| NoProxy::from_string(&list));
        builder = builder.proxy(Proxy::all(url)?.no_proxy(excluded));
    }
    Ok(HttpClient::new(builder.build()?))
}

/// Spreads the connections over a store's addresses.
struct Resolver;

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move {
            let mut addresses = crate::net::resolve(&format!("{}:0", name.as_str())).await?;
            addresses.sort_by_cached_key(|_| crate::entropy::u64());
            Ok(Box::new(addresses.into_iter()) as Addrs)
        })
    }
}
