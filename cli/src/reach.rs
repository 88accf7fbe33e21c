//! The connection options that all client commands share.

use std::collections::BTreeMap;
use std::env;
use std::ffi::OsString;
use std::future::Future;
use std::net::Ipv6Addr;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;

use clap::Args;
use highwater::Properties;
use highwater_client::{Client, ClientSecurity, Config, KnownBrokers};
use highwater_security::Protocol;

use crate::out::{Failure, Format, Out};
use crate::{text, time};

/// The default address of a node, for listening and for connecting.
pub(crate) const BOOTSTRAP: &str = "127.0.0.1:9092";

const DEFAULT_PORT: u16 = 9092;
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);

/// The options of [`Reach`]. Each takes one value.
const OPTIONS: [&str; 10] = [
    "-b",
    "--bootstrap",
    "--bootstrap-server",
    "--brokers",
    "--command-config",
    "--profile",
    "--patience",
    "--timeout",
    "-o",
    "--output",
];

#[derive(Args, Debug)]
pub(crate) struct Reach {
    /// Bootstrap brokers. The default port is 9092 [default: $HIGHWATER_BOOTSTRAP, or 127.0.0.1:9092].
    #[arg(long, short, visible_aliases = ["bootstrap-server", "brokers"], global = true, value_name = "HOST:PORT,...", help_heading = "Common options")]
    bootstrap: Option<String>,
    /// Take the bootstrap brokers from the line NAME=HOST:PORT,... in ~/.config/highwater/profiles [default: $HIGHWATER_PROFILE].
    #[arg(
        long,
        global = true,
        value_name = "NAME",
        help_heading = "Common options"
    )]
    profile: Option<String>,
    /// A properties file with the Java client's security.protocol, ssl.* and sasl.* keys.
    #[arg(
        long,
        env = "HIGHWATER_COMMAND_CONFIG",
        hide_env_values = true,
        global = true,
        value_name = "FILE",
        help_heading = "Common options"
    )]
    command_config: Option<PathBuf>,
    /// How long to wait for a response, and to retry after retriable errors [default: 10]. If given, the first connection is retried too.
    #[arg(long = "timeout", visible_alias = "patience", global = true, value_name = "SECONDS", value_parser = timeout, help_heading = "Common options")]
    patience: Option<Duration>,
    /// Output format.
    #[arg(
        long,
        short,
        global = true,
        value_enum,
        default_value_t,
        value_name = "FORMAT",
        help_heading = "Common options"
    )]
    output: Format,
    /// The file is read once, because it may be a pipe.
    #[arg(skip)]
    config_file: OnceLock<Result<ConfigFile, String>>,
    #[arg(skip)]
    known_brokers: KnownBrokers,
}

impl Reach {
    /// Returns the options for a second cluster. It shares the timeout, and no credentials.
    pub(crate) fn other_cluster(&self, bootstrap: &str, command_config: Option<PathBuf>) -> Self {
        Self {
            bootstrap: Some(bootstrap.to_owned()),
            profile: None,
            command_config,
            patience: self.patience,
            output: self.output,
            config_file: OnceLock::new(),
            known_brokers: KnownBrokers::default(),
        }
    }

    pub(crate) fn out(&self) -> Out {
        Out::new(self.output)
    }

    pub(crate) fn timeout(&self) -> Duration {
        self.timeout_or(DEFAULT_TIMEOUT)
    }

    pub(crate) fn timeout_or(&self, default: Duration) -> Duration {
        self.patience.unwrap_or(default)
    }

    /// Returns the settings for the library's producer and consumer.
    pub(crate) fn config(&self) -> Result<Config, Failure> {
        let file = self.command_config().map_err(Failure::Said)?;
        let security = file.security().map_err(Failure::Said)?;
        let mut config = Config::new(&self.bootstrap(&file).map_err(Failure::Said)?);
        config.client_id = file.get("client.id").unwrap_or("highwater").to_owned();
        config.security = security;
        config.known_brokers = self.known_brokers.clone();
        (config.request_timeout, config.retry_timeout) = (self.timeout(), self.timeout());
        Ok(config)
    }

    pub(crate) fn client(&self) -> Result<Client, Failure> {
        self.client_with(&self.config()?)
    }

    /// Returns a client for the result of [`Self::config`].
    pub(crate) fn client_with(&self, config: &Config) -> Result<Client, Failure> {
        let mut client = Client::new(&config.bootstrap_servers, &config.client_id, self.timeout())?;
        client.set_security(config.security.clone());
        client.set_known_brokers(config.known_brokers.clone());
        if self.patience.is_some() {
            client.insist();
        }
        Ok(client)
    }

    pub(crate) fn command_config(&self) -> Result<ConfigFile, String> {
        self.config_file
            .get_or_init(|| ConfigFile::read(self.command_config.as_deref()))
            .clone()
    }

    /// Uses these settings in place of the file.
    pub(crate) fn set_command_config(&mut self, config: ConfigFile) {
        self.config_file = OnceLock::from(Ok(config));
    }

    /// Returns the bootstrap brokers as `HOST:PORT,...`.
    pub(crate) fn bootstrap(&self, config: &ConfigFile) -> Result<String, String> {
        let list = self.addresses(config.get("bootstrap.servers"))?;
        normalize(&list, config.protocol())
    }

    /// Returns the bootstrap list. Either option overrides both environment variables, and those override `configured`.
    fn addresses(&self, configured: Option<&str>) -> Result<String, String> {
        let variable = |name| env::var_os(name).map(|value| value.to_string_lossy().into_owned());
        let (bootstrap, profile) = match (self.bootstrap.clone(), self.profile.clone()) {
            (None, None) => (
                variable("HIGHWATER_BOOTSTRAP"),
                variable("HIGHWATER_PROFILE").filter(|name| !name.is_empty()),
            ),
            options => options,
        };
        match (bootstrap, profile) {
            (Some(list), _) => Ok(list),
            (None, Some(name)) => {
                let path = profiles_path().ok_or(
                    "cannot find the profiles file: neither XDG_CONFIG_HOME nor HOME is set",
                )?;
                let file = text::read(&path)?;
                find_profile(&file, &name).map_err(|why| format!("{}: {why}", path.display()))
            }
            (None, None) => Ok(configured.unwrap_or(BOOTSTRAP).to_owned()),
        }
    }
}

/// A properties file with the Java client's keys. Without a file it is empty.
#[derive(Clone, Default)]
pub(crate) struct ConfigFile {
    pub(crate) name: String,
    pub(crate) pairs: BTreeMap<String, String>,
}

/// Shows only the name, because the file has passwords.
impl std::fmt::Debug for ConfigFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.name)
    }
}

impl ConfigFile {
    pub(crate) fn read(path: Option<&Path>) -> Result<Self, String> {
        let Some(path) = path else {
            return Ok(Self::default());
        };
        let (name, mut config) = (path.display().to_string(), Properties::default());
        let bytes = std::fs::read(path).map_err(|error| format!("{name}: {error}"))?;
        config.read_file(&name, &bytes).map_err(|error| error.0)?;
        let pairs = config.client_pairs().map_err(|error| error.0)?;
        Ok(Self { name, pairs })
    }

    pub(crate) fn get(&self, key: &str) -> Option<&str> {
        self.pairs.get(key).map(|value| value.trim())
    }

    /// An invalid name counts as PLAINTEXT here, and [`ConfigFile::security`] reports it.
    pub(crate) fn protocol(&self) -> Protocol {
        let protocol = self.get("security.protocol").and_then(Protocol::parse);
        protocol.unwrap_or_default()
    }

    pub(crate) fn security(&self) -> Result<ClientSecurity, String> {
        let security = ClientSecurity::from_properties(&self.pairs)
            .map_err(|error| format!("{}: {error}", self.name))?;
        for warning in security.warnings(&self.pairs) {
            crate::out::warn(&format!("{}: {warning}", self.name));
        }
        Ok(security)
    }
}

fn timeout(text: &str) -> Result<Duration, String> {
    // The limit keeps deadlines from overflowing.
    text.parse::<u64>()
        .map(|seconds| Duration::from_secs(seconds.min(u32::MAX.into())))
        .or_else(|_| time::duration(text))
}

fn profiles_path() -> Option<PathBuf> {
    let configured = env::var_os("XDG_CONFIG_HOME")
        .filter(|path| !path.is_empty())
        .map(PathBuf::from);
    Some(
        configured
            .or_else(|| Some(env::home_dir()?.join(".config")))?
            .join("highwater/profiles"),
    )
}

fn find_profile(file: &str, wanted: &str) -> Result<String, String> {
    let (mut names, mut found) = (Vec::new(), None);
    for (number, line) in text::content_lines(file) {
        let (name, list) = line
            .split_once('=')
            .ok_or_else(|| format!("line {number}: expected NAME=HOST:PORT,..."))?;
        names.push(name.trim());
        let list = list
            .split('#')
            .next()
            .unwrap_or_default()
            .trim()
            .trim_matches(['"', '\'']);
        if name.trim() == wanted && found.replace(list).is_some() {
            return Err(format!(
                "line {number}: profile '{wanted}' is defined twice"
            ));
        }
    }
    found
        .map(str::to_owned)
        .ok_or_else(|| format!("no profile '{wanted}'{}", text::suggest(wanted, names)))
}

/// Rewrites a bootstrap list as `HOST:PORT,...`: removes listener names and adds the default port.
fn normalize(list: &str, protocol: Protocol) -> Result<String, String> {
    let entries = list
        .split(|c: char| c == ',' || c.is_whitespace())
        .filter(|entry| !entry.is_empty());
    Ok(entries
        .map(|entry| address(entry, protocol))
        .collect::<Result<Vec<_>, _>>()?
        .join(","))
}

fn address(entry: &str, protocol: Protocol) -> Result<String, String> {
    let (scheme, rest) = entry.split_once("://").unwrap_or(("", entry));
    let scheme = scheme.to_ascii_uppercase();
    if scheme.contains("HTTP") {
        return Err(format!(
            "cannot connect to '{entry}': the address must be a Kafka listener, not {scheme}"
        ));
    }
    let needs_tls = scheme.contains("SSL") || scheme.contains("TLS");
    if needs_tls && !protocol.has_tls || scheme.contains("SASL") && !protocol.has_sasl {
        return Err(format!(
            "cannot connect to '{entry}': {scheme} needs a --command-config file with that security.protocol"
        ));
    }
    let rest = rest.trim_end_matches('/');
    // A bare number is a port with a missing host, which the resolver would take for an IPv4 address.
    if rest.bytes().all(|byte| byte.is_ascii_digit()) || rest.contains([';', '/', '@', '=', '"']) {
        return Err(format!(
            "invalid broker address '{entry}': write HOST:PORT, such as {BOOTSTRAP}, with commas between addresses"
        ));
    }
    Ok(if rest.parse::<Ipv6Addr>().is_ok() {
        format!("[{rest}]:{DEFAULT_PORT}")
    } else if rest.ends_with(']') || !rest.contains(':') {
        format!("{rest}:{DEFAULT_PORT}")
    } else {
        rest.to_owned()
    })
}

/// Turns `highwater -b HOST topics list` into `highwater topics -b HOST list`.
///
/// The top level of the parser holds the options of `start`, which conflict with every command, so these options cannot be global.
pub(crate) fn move_options_after_command(mut words: Vec<OsString>) -> Vec<OsString> {
    let mut at = 1;
    while let Some(word) = words.get(at).and_then(|word| word.to_str()) {
        let name = match word.starts_with("--") {
            true => word.split('=').next(),
            false => word.get(..2),
        };
        if OPTIONS.contains(&word) {
            at += 2;
        } else if name.is_some_and(|name| OPTIONS.contains(&name)) {
            at += 1;
        } else {
            if !word.starts_with('-') {
                words[1..=at].rotate_right(1);
            }
            break;
        }
    }
    words
}

/// Runs an asynchronous command to completion.
pub(crate) fn run(command: impl Future<Output = Result<(), Failure>>) -> Result<(), Failure> {
    // With the type erased, the runtime is compiled once for all commands.
    let command: std::pin::Pin<Box<dyn Future<Output = _>>> = Box::pin(command);
    highwater_io_real::process::run(command)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_normalized() {
        let list = normalize(
            "a, PLAINTEXT://b:1 internal://c/,::1,[::2],[::3]:4",
            Protocol::default(),
        );
        assert_eq!(
            list.unwrap(),
            "a:9092,b:1,c:9092,[::1]:9092,[::2]:9092,[::3]:4"
        );
        for wrong in [
            "SSL://a:1",
            "sasl_plaintext://a",
            "http://a",
            "9092",
            "a:1;b:2",
            "PLAINTEXT://",
        ] {
            assert!(normalize(wrong, Protocol::default()).is_err(), "{wrong}");
        }
    }

    #[test]
    fn leading_options_move_behind_the_command() {
        let moved = |line: &str| {
            move_options_after_command(line.split(' ').map(OsString::from).collect())
                .join(" ".as_ref())
        };
        assert_eq!(
            moved("hw -b topics topics list"),
            "hw topics -b topics list"
        );
        assert_eq!(
            moved("hw --brokers=a -ojson cluster"),
            "hw cluster --brokers=a -ojson"
        );
        for unchanged in [
            "hw",
            "hw -b",
            "hw -b a",
            "hw --data x topics",
            "hw topics list -b a",
        ] {
            assert_eq!(moved(unchanged), unchanged);
        }
    }

    #[test]
    fn profiles_are_found_by_name() {
        let file = "# clusters\r\nprod = a:1,b:2 # main\r\n\r\ntest=\"c\"\r\n";
        assert_eq!(find_profile(file, "prod").unwrap(), "a:1,b:2");
        assert_eq!(find_profile(file, "test").unwrap(), "c");
        assert!(
            find_profile(file, "prd")
                .unwrap_err()
                .contains("did you mean 'prod'")
        );
        assert!(
            find_profile("a=1\na=2", "a")
                .unwrap_err()
                .contains("line 2")
        );
    }
}
