//! What the binary does only in the container image, so that the image can replace one of Kafka's. See docs/containers.md.

pub(crate) mod redpanda;
mod subdirectory;
mod volumes;

use std::ffi::OsString;
use std::io::{self, ErrorKind, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;

use highwater::{Properties, Settings, SettingsError};

use volumes::Volumes;

/// `deploy/image-files` creates it. It is not in /etc/highwater, because a volume may hide that directory.
const MARKER: &str = "/etc/highwater-image";

/// The image's defaults, unless the user has mounted another file there.
const DEFAULTS: &str = "/etc/highwater/server.properties";

const ADVERTISED: &str = "advertised.listeners";
const LOCALHOST: &str = "PLAINTEXT://localhost:9092";

/// Where Apache's and Bitnami's images look for a mounted file.
const KAFKA_FILES: [&str; 4] = [
    "/opt/kafka/config/server.properties",
    "/mnt/shared/config/server.properties",
    "/opt/bitnami/kafka/config/server.properties",
    "/bitnami/kafka/config/server.properties",
];

/// Bitnami's image runs the scripts in this directory at its first start.
const INIT_SCRIPTS: &str = "/docker-entrypoint-initdb.d";

/// Where Debezium's image looks for a mounted file.
const DEBEZIUMS_FILE: &str = "/kafka/config/server.properties";

pub(crate) fn is_inside() -> bool {
    Path::new(MARKER).exists()
}

/// Completes `start` alone, which is the command of Debezium's image, unless it has been used to start a node without settings.
pub(crate) fn with_default_arguments(mut words: Vec<OsString>) -> Vec<OsString> {
    if matches!(&words[..], [_, word] if word == "start")
        && is_inside()
        && !Path::new("highwater-data").exists()
    {
        words.extend([DEFAULTS, "--environment"].map(OsString::from));
    }
    words
}

/// Replaces this process by a program of the image, because Kafka's images take any program as their command.
/// Returns `Ok` if `program` is a plain name that no program has.
pub(crate) fn exec(program: &str, arguments: &[OsString]) -> io::Result<()> {
    match std::process::Command::new(program).args(arguments).exec() {
        error if error.kind() == ErrorKind::NotFound && !program.contains('/') => Ok(()),
        error => Err(error),
    }
}

/// Logs the phrases of Kafka's log that Testcontainers and start scripts wait for.
pub(crate) fn announce_start(node_id: i32) {
    let line = format!(
        "for tools that wait for Kafka's log: Transitioning from RECOVERY to RUNNING; [KafkaServer id={node_id}] started \
         (kafka.server.KafkaServer); Kafka Server started (kafka.server.KafkaRaftServer)"
    );
    tracing::info!(event = "container_ready", "{line}");
    // Kafka logs to stdout, and some tools read only that.
    _ = writeln!(io::stdout(), "{line}");
}

/// Returns true if the node starts from the image's defaults, which `properties` holds.
pub(crate) fn has_defaults(file: &Path, properties: &Properties) -> bool {
    is_inside() && file == Path::new(DEFAULTS) && properties.get("log.dirs") == Some(volumes::OWN)
}

/// Prepares the defaults for the user's variables, and reads the files that are mounted for Kafka. An empty value stands for a default
/// that [`complete`] chooses.
pub(crate) fn prepare(
    properties: &mut Properties,
    read: impl Fn(&mut Properties, &Path) -> Result<(), SettingsError>,
) -> Result<(), SettingsError> {
    if properties.get(ADVERTISED) == Some(LOCALHOST) {
        properties.set(ADVERTISED, "", DEFAULTS);
    }
    for file in KAFKA_FILES.iter().filter(|file| Path::new(file).exists()) {
        read(properties, Path::new(file))?;
        // Only a candidate, because earlier images ignored the file, and so kept their data elsewhere.
        if let Some(directory) = properties
            .get("log.dirs")
            .filter(|directory| *directory != volumes::OWN)
            .map(str::to_owned)
        {
            properties.set("log.dir", &directory, file);
        }
    }
    properties.set("log.dirs", "", DEFAULTS);
    Ok(())
}

/// Adds the defaults that depend on the user's settings and volumes.
pub(crate) fn complete(properties: &mut Properties) -> Result<(), SettingsError> {
    if properties.get(ADVERTISED) == Some("") {
        advertise(properties);
    }
    let directory = match properties.get("log.dirs").unwrap_or_default() {
        "" => {
            let has_data = |directory: &str| subdirectory::has_data(Path::new(directory));
            Volumes::read()
                .choose(properties.get("log.dir"), has_data)
                .map_err(SettingsError)?
        }
        given => given.to_owned(),
    };
    let directory = subdirectory::resolve(Path::new(&directory))
        .display()
        .to_string();
    if properties.get("log.dirs") != Some(&directory) {
        properties.set("log.dirs", &directory, "the image");
    }
    // An image that is derived from Kafka's has this key built in, so its Compose file omits it.
    let names = "controller.listener.names";
    let mut listeners = properties.get("listeners").unwrap_or_default().split(',');
    if listeners.any(|listener| listener.trim().starts_with("CONTROLLER://"))
        && properties
            .get(names)
            .or_else(|| properties.get("listener.security.protocol.map"))
            .is_none()
    {
        properties.set(names, "CONTROLLER", "the image");
    }
    Ok(())
}

/// The image opens the metrics port for its health check, so an open port does not show that the operator wants the metrics there.
pub(crate) fn protect_metrics(properties: &mut Properties) {
    let key = "metrics.allow.unprotected";
    if properties.get(key).is_none() {
        properties.set(key, "false", "the image");
    }
}

/// Keeps the node from founding a data directory if the user has mounted something that would stay unused.
pub(crate) fn check_mounts(settings: &mut Settings) {
    let data = &settings.data;
    let data = (data.canonicalize().or_else(|_| std::path::absolute(data)))
        .unwrap_or_else(|_| data.clone());
    let mut volumes = Volumes::read();
    volumes.forget_store(&settings.remote.location.url);
    let refusals = &mut settings.founding_refusals;
    match (
        volumes.refusal(&data, volumes::content),
        volumes.warning(&data),
    ) {
        (Some(refusal), _) => refusals.push(refusal),
        (None, Some(warning)) => tracing::warn!(event = "config_warning", "{warning}"),
        (None, None) => {}
    }
    let has_scripts = match std::fs::read_dir(INIT_SCRIPTS) {
        Ok(entries) => entries
            .flatten()
            .any(|entry| !volumes::is_placeholder(&entry.file_name())),
        Err(error) => error.kind() != ErrorKind::NotFound,
    };
    let has_command =
        std::env::var_os("CUSTOM_INIT_SCRIPT").is_some_and(|script| !script.is_empty());
    for (is_given, what) in [
        (has_scripts, INIT_SCRIPTS),
        (has_command, "CUSTOM_INIT_SCRIPT"),
    ] {
        refusals.extend(is_given.then(|| {
            format!(
                "the image runs no init scripts: remove {what}, and run its commands in a set-up service, or create topics with \
                 KAFKA_CREATE_TOPICS; see docs/containers.md#compose"
            )
        }));
    }
    if Path::new(DEBEZIUMS_FILE).exists() && !std::env::args_os().any(|word| word == DEBEZIUMS_FILE)
    {
        refusals.push(format!(
            "the image does not read {DEBEZIUMS_FILE}: mount it at {} instead",
            KAFKA_FILES[0]
        ));
    }
}

/// Advertises localhost, for clients on the host. A node advertises its listeners as Kafka does if it is one of a cluster, if they name
/// their hosts, or if it has the variables of an image that does so.
fn advertise(properties: &mut Properties) {
    let value = |key| properties.get(key).unwrap_or_default();
    let is_cluster =
        value("controller.quorum.voters").contains(',') || value("process.roles") == "controller";
    let is_bitnamis = std::env::var_os("KAFKA_CFG_LISTENERS").is_some();
    let listeners = value("listeners");
    let are_named =
        !listeners.is_empty() && !listeners.contains("://:") && !listeners.contains("[::]");
    if (is_cluster || is_bitnamis || are_named) && !listeners.contains("0.0.0.0") {
        return;
    }
    let is_debeziums = ["BROKER_ID", "NODE_ID", "NODE_ROLE"]
        .iter()
        .any(|name| std::env::var_os(name).is_some());
    if is_debeziums || !value("zookeeper.connect").is_empty() {
        // Without a host, the container's name is advertised.
        let own = if listeners.is_empty() {
            "PLAINTEXT://:9092"
        } else {
            listeners
        };
        let own = own
            .replace("://0.0.0.0:", "://:")
            .replace("://[::]:", "://:");
        return properties.set(ADVERTISED, &own, "the image");
    }
    if !listeners.is_empty() {
        tracing::warn!(
            event = "config_warning",
            "advertising localhost:9092, which other containers cannot reach: for them, set KAFKA_ADVERTISED_LISTENERS"
        );
    }
    properties.set(ADVERTISED, LOCALHOST, DEFAULTS);
}
