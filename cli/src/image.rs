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

/// Where Apache's and Bitnami's images look for a mounted file.
const KAFKA_FILES: [&str; 3] = [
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

/// Returns the settings files that the user has mounted for Kafka.
pub(crate) fn mounted_files() -> impl Iterator<Item = &'static Path> {
    KAFKA_FILES
        .into_iter()
        .map(Path::new)
        .filter(|file| file.exists())
}

/// Adds the defaults that depend on the user's settings and volumes. An empty `log.dirs` stands for none.
pub(crate) fn complete(properties: &mut Properties) -> Result<(), SettingsError> {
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

/// Returns a warning for a file in Bitnami's style that relies on that image's default, which is the container's host name.
pub(crate) fn check_advertised(properties: &Properties) -> Option<String> {
    let is_set = |name| std::env::var_os(name).is_some();
    let is_default = properties.get("advertised.listeners") == Some("PLAINTEXT://localhost:9092")
        && !is_set("KAFKA_ADVERTISED_LISTENERS")
        && !is_set("KAFKA_CFG_ADVERTISED_LISTENERS");
    (is_default && is_set("KAFKA_CFG_LISTENERS") && properties.get("process.roles") != Some("controller")).then(|| {
        "advertising localhost:9092, which other containers cannot reach: for them, set KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://:9092"
            .to_owned()
    })
}
