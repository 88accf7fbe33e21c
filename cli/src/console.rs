//! `highwater console`: a web console that is an ordinary client of the cluster. docs/console.md describes it.
//!
//! `server` takes requests, `guard` checks where they come from, and `routes` runs their handlers as the user's session.
//! All of it runs on one thread.

mod acls;
mod actions;
mod api;
mod assets;
mod broker;
mod cache;
mod configs;
mod connect;
mod cursor;
mod groups;
mod guard;
mod history;
mod mirror;
mod overview;
mod queues;
mod records;
mod routes;
mod scan;
mod schemas;
mod search;
mod server;
mod sessions;
mod survey;
mod topics;

use std::net::ToSocketAddrs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use highwater_io_real::{net, process};
use highwater_security::tls::{Role, Tls};
use highwater_security::{Keys, Protocol};
use serde_json::json;

use crate::out::Failure;
use crate::reach::{ConfigFile, Reach};
use crate::schema::Registry;
use connect::Connector;
use guard::Guard;
use schemas::{SchemaOptions, Schemas};

/// The `--timeout` of a console inside a node or a sandbox, whose brokers are near.
const EMBEDDED_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Args, Debug)]
pub(crate) struct Options {
    #[command(flatten)]
    reach: Reach,
    /// Address to serve the console on. An address other than loopback needs a login or --no-login.
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:8080")]
    listen: String,
    /// The name that the pages show for the cluster, such as production [default: the first bootstrap broker].
    #[arg(long, value_name = "NAME")]
    cluster_name: Option<String>,
    /// Reject every action that would change the cluster.
    #[arg(long)]
    read_only: bool,
    /// Let everyone who can reach the console act with the credentials in --command-config, or anonymously. By default each user logs
    /// in if its security.protocol is SASL_PLAINTEXT or SASL_SSL.
    #[arg(long)]
    no_login: bool,
    /// Also accept this host name in the console's URL, such as that of a reverse proxy. Can be repeated.
    #[arg(long, value_name = "NAME")]
    allow_host: Vec<String>,
    /// Serve HTTPS with the ssl.keystore.* keys in this properties file.
    #[arg(long, value_name = "FILE")]
    tls_config: Option<PathBuf>,
    /// Take passwords without --tls-config on an address other than loopback, such as behind a proxy that terminates TLS.
    #[arg(long, conflicts_with = "tls_config")]
    allow_plain_http: bool,
    #[command(flatten)]
    schemas: SchemaOptions,
}

/// The options of a console inside a node or a sandbox.
#[derive(Args, Debug)]
pub(crate) struct Embedded {
    /// Serve the web console at this address, such as 127.0.0.1:8080. See docs/console.md.
    #[arg(long, value_name = "HOST:PORT")]
    console: Option<String>,
    /// The console's --command-config, which it needs if the first listener has TLS or SASL.
    #[arg(long, value_name = "FILE", requires = "console")]
    console_config: Option<PathBuf>,
    /// The console's --read-only.
    #[arg(long, requires = "console")]
    console_read_only: bool,
    /// The console's --no-login.
    #[arg(long, requires = "console")]
    console_no_login: bool,
    /// The console's --allow-plain-http.
    #[arg(long, requires = "console")]
    console_allow_plain_http: bool,
}

/// A console whose options are valid and whose address is bound.
pub(crate) struct Console {
    pub(crate) url: String,
    bound: net::Bound,
    tls: Option<Arc<Tls>>,
    guard: Guard,
    connector: Connector,
    is_read_only: bool,
}

struct Settings<'a> {
    listen: &'a str,
    config: ConfigFile,
    timeout: Duration,
    is_read_only: bool,
    skips_login: bool,
    /// The name of the flag for `skips_login`.
    no_login_flag: &'static str,
    allows_plain_http: bool,
    /// The flags that the refusal of plain HTTP names.
    plain_http_cure: &'static str,
    allowed_hosts: &'a [String],
    tls: Option<Arc<Tls>>,
}

impl Settings<'_> {
    /// Fails if the console would be open to others, or expose passwords, without the operator's consent.
    fn connector(&self, is_loopback: bool) -> Result<Connector, String> {
        let Self {
            listen,
            no_login_flag,
            ..
        } = self;
        let connector = Connector::new(&self.config, self.skips_login, self.timeout)?;
        let is_open = !connector.has_login() && !self.skips_login;
        if is_open && connect::has_certificate(&self.config) {
            return Err(format!(
                "every user of the console would act as the client certificate in {}: use a SASL listener, where each user logs in, \
                 or accept that with {no_login_flag}",
                self.config.name
            ));
        }
        if is_open && !is_loopback {
            return Err(format!(
                "everyone who can reach {listen} could use the console without a login: listen on 127.0.0.1, use a SASL listener, \
                 or accept that with {no_login_flag}"
            ));
        }
        if connector.has_login() && !is_loopback && self.tls.is_none() && !self.allows_plain_http {
            return Err(format!(
                "passwords would reach the console at {listen} as plain text: listen on 127.0.0.1, {}; see docs/console.md#access",
                self.plain_http_cure
            ));
        }
        Ok(connector)
    }
}

impl Console {
    /// Decodes records with a registry that needs no login.
    pub(crate) fn use_registry(&mut self, url: &str) -> Result<(), String> {
        self.connector.schemas.registry = Some(Registry::new(
            url,
            &ConfigFile::default(),
            EMBEDDED_TIMEOUT,
        )?);
        Ok(())
    }

    async fn bind(settings: Settings<'_>) -> Result<Self, String> {
        let listen = settings.listen;
        let failed = |error| format!("cannot serve the console: {error}");
        let bound = net::bind(listen).await.map_err(failed)?;
        let address = bound.local_addr().map_err(failed)?;
        let is_loopback = address.ip().is_loopback();
        let connector = settings.connector(is_loopback)?;
        let scheme = if settings.tls.is_some() {
            "https"
        } else {
            "http"
        };
        let mut hosts = settings.allowed_hosts.to_vec();
        hosts.push(listen.to_owned());
        Ok(Self {
            url: format!("{scheme}://{address}"),
            bound,
            tls: settings.tls,
            guard: Guard::new(&hosts, is_loopback),
            connector,
            is_read_only: settings.is_read_only,
        })
    }
}

impl Embedded {
    pub(crate) fn is_enabled(&self) -> bool {
        self.console.is_some()
    }

    /// Checks the options of a node's console, whose first listener has this protocol. It binds no address.
    pub(crate) fn check(&self, listener: Protocol) -> Result<(), String> {
        let settings = self.settings(self.console.as_deref().unwrap_or_default())?;
        if settings.config.protocol() != listener {
            return Err("the console connects to the node's first listener, so it needs a --console-config with that listener's \
                 security.protocol; see docs/console.md#access".to_owned());
        }
        // An address that does not resolve is left for `bind` to report.
        let mut addresses = settings.listen.to_socket_addrs().into_iter().flatten();
        settings
            .connector(addresses.all(|address| address.ip().is_loopback()))
            .map(drop)
    }

    /// Returns `None` if no console was asked for.
    pub(crate) async fn bind(&self) -> Result<Option<Console>, String> {
        let Some(listen) = &self.console else {
            return Ok(None);
        };
        Console::bind(self.settings(listen)?).await.map(Some)
    }

    fn settings<'a>(&self, listen: &'a str) -> Result<Settings<'a>, String> {
        Ok(Settings {
            listen,
            config: ConfigFile::read(self.console_config.as_deref())?,
            timeout: EMBEDDED_TIMEOUT,
            is_read_only: self.console_read_only,
            skips_login: self.console_no_login,
            no_login_flag: "--console-no-login",
            allows_plain_http: self.console_allow_plain_http,
            plain_http_cure: "run `highwater console` with --tls-config, or accept that with --console-allow-plain-http",
            allowed_hosts: &[],
            tls: None,
        })
    }
}

fn server_tls(path: &Path) -> Result<Arc<Tls>, String> {
    let config = ConfigFile::read(Some(path))?;
    let role = Role::Server {
        ignores_shared_client_auth: false,
        connects: false,
    };
    let tls = Tls::load(&Keys::new(&config.pairs), role);
    tls.map(Arc::new)
        .map_err(|error| format!("{}: {error}", config.name))
}

async fn start(options: &Options) -> Result<server::Listening, String> {
    let config = options.reach.command_config()?;
    let bootstrap = options.reach.bootstrap(&config)?;
    let settings = Settings {
        listen: &options.listen,
        config,
        timeout: options.reach.timeout(),
        is_read_only: options.read_only,
        skips_login: options.no_login,
        no_login_flag: "--no-login",
        allows_plain_http: options.allow_plain_http,
        plain_http_cure: "serve HTTPS with --tls-config, or accept that with --allow-plain-http",
        allowed_hosts: &options.allow_host,
        tls: options.tls_config.as_deref().map(server_tls).transpose()?,
    };
    let mut console = Console::bind(settings).await?;
    console
        .connector
        .cluster_name
        .clone_from(&options.cluster_name);
    console.connector.schemas = Schemas::new(&options.schemas, &options.reach)?;
    console.listen(&bootstrap, None)
}

/// Serves the console until the process gets SIGINT, SIGTERM or SIGHUP.
pub(crate) async fn console(options: Options) -> Result<(), Failure> {
    let serve = async {
        let console = start(&options).await.map_err(Failure::Said)?;
        let (url, mut out) = (&console.url, options.reach.out());
        out.say(&format!("console {url}"), &json!({"console": url}))?;
        out.flush()?;
        Err(Failure::Said(console.serve().await))
    };
    let stopped = async {
        process::terminated().await;
        actions::wait_for_redrive().await;
    };
    // `stopped` comes first, so that its handlers are installed before the address is printed.
    tokio::select! {
        biased;
        () = stopped => Ok(()),
        failed = serve => failed,
    }
}
