//! What the binary does only in the container image, so that the image can replace one of Kafka's. See docs/containers.md.

mod subdirectory;
mod volumes;

use std::ffi::OsString;
use std::io::{self, ErrorKind};
use std::os::unix::process::CommandExt;
use std::path::Path;

use highwater::{Properties, SettingsError};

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

pub(crate) fn is_inside() -> bool {
    Path::new(MARKER).exists()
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
    tracing::info!(
        event = "container_ready",
        "for tools that wait for Kafka's log: Transitioning from RECOVERY to RUNNING; [KafkaServer id={node_id}] started \
         (kafka.server.KafkaServer); Kafka Server started (kafka.server.KafkaRaftServer)"
    );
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

/// Returns a warning if the user has mounted a volume, and `data` is not on it.
pub(crate) fn check_data_directory(data: &Path) -> Option<String> {
    let data = data
        .canonicalize()
        .or_else(|_| std::path::absolute(data))
        .ok()?;
    Volumes::read().warning(&data)
}

/// Advertises localhost, for clients on the host. A node of a cluster, or one with Bitnami's variables, advertises its listeners as Kafka does.
fn advertise(properties: &mut Properties) {
    let value = |key| properties.get(key).unwrap_or_default();
    let is_cluster =
        value("controller.quorum.voters").contains(',') || value("process.roles") == "controller";
    let is_bitnamis = std::env::var_os("KAFKA_CFG_LISTENERS").is_some();
    if (is_cluster || is_bitnamis) && !value("listeners").contains("0.0.0.0") {
        return;
    }
    if !value("listeners").is_empty() || !value("zookeeper.connect").is_empty() {
        tracing::warn!(
            event = "config_warning",
            "advertising localhost:9092, which other containers cannot reach: for them, set KAFKA_ADVERTISED_LISTENERS"
        );
    }
    properties.set(ADVERTISED, LOCALHOST, DEFAULTS);
}
