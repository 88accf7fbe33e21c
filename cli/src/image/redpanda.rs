//! Translates Redpanda's command line into the variables to use instead. It is not run, because its other options and its
//! configuration file would be ignored.

use std::ffi::OsString;
use std::path::Path;

/// Options by which `start` alone is known as Redpanda's.
const OPTIONS: [&str; 4] = [
    "--advertise-kafka-addr",
    "--kafka-addr",
    "--overprovisioned",
    "--smp",
];

/// Returns the error for a command line of `redpanda` or `rpk`.
pub(crate) fn refusal(words: &[OsString]) -> Option<String> {
    let is_program = |word: &OsString| {
        let name = Path::new(word).file_name();
        name.is_some_and(|name| name == "redpanda" || name == "rpk")
    };
    // Compose files put an option and its value into one word.
    let line = Vec::from_iter(words.iter().map(|word| word.to_string_lossy())).join(" ");
    let parts = Vec::from_iter(line.split([' ', '\n', '=']).filter(|part| !part.is_empty()));
    let is_start = words.get(1).is_some_and(|word| word == "start")
        && parts.iter().any(|part| OPTIONS.contains(part));
    if !is_start && !words.iter().take(2).any(is_program) {
        return None;
    }
    if !parts.contains(&"start") {
        return Some(
            "this is not Redpanda's rpk: use `highwater cluster health`, `highwater topics` or another command of `highwater --help`; \
             see docs/containers.md#commands"
                .to_owned(),
        );
    }
    Some(format!(
        "this is not Redpanda: remove the container's command, and set {}; see docs/containers.md#redpanda",
        variables(&parts).join(" ")
    ))
}

fn variables(parts: &[&str]) -> Vec<String> {
    let values = |option: &'static str| {
        parts
            .windows(2)
            .filter(move |pair| pair[0] == option)
            .map(|pair| pair[1])
    };
    let listeners = |option| {
        let addresses = values(option).flat_map(|list| list.split(','));
        Vec::from_iter(addresses.map(|address| {
            let (name, address) = address.split_once("://").unwrap_or(("PLAINTEXT", address));
            (name.to_uppercase(), address)
        }))
    };
    let (bound, advertised) = (
        listeners("--kafka-addr"),
        listeners("--advertise-kafka-addr"),
    );
    let show = |listeners: &[(String, &str)]| {
        Vec::from_iter(
            listeners
                .iter()
                .map(|(name, address)| format!("{name}://{address}")),
        )
        .join(",")
    };
    let names = if bound.is_empty() {
        &advertised
    } else {
        &bound
    }
    .iter()
    .map(|(name, _)| name);
    let told = match (show(&advertised), show(&bound)) {
        (told, _) if !told.is_empty() => told,
        (_, bound) if !bound.is_empty() => bound.replace("0.0.0.0", "HOST"),
        _ => "PLAINTEXT://HOST:9092".to_owned(),
    };
    let mut variables = vec![format!("KAFKA_ADVERTISED_LISTENERS={told}")];
    if !bound.is_empty() {
        variables.push(format!("KAFKA_LISTENERS={}", show(&bound)));
    }
    if names.clone().any(|name| name != "PLAINTEXT") {
        let map = Vec::from_iter(names.map(|name| format!("{name}:PLAINTEXT"))).join(",");
        variables.push(format!("KAFKA_LISTENER_SECURITY_PROTOCOL_MAP={map}"));
    }
    variables.extend(values("--node-id").map(|id| format!("KAFKA_NODE_ID={id}")));
    if parts.contains(&"--seeds") {
        variables.push(
            "and, on every node, KAFKA_CONTROLLER_QUORUM_VOTERS and a controller listener"
                .to_owned(),
        );
    }
    variables
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refuse(line: &str) -> Option<String> {
        refusal(&Vec::from_iter(line.split('|').map(OsString::from)))
    }

    #[test]
    fn the_addresses_become_variables() {
        for (line, expected) in [
            (
                "highwater|redpanda|start|--advertise-kafka-addr a:1|--smp 1",
                "set KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://a:1;",
            ),
            (
                "/bin/rpk|redpanda|start|--kafka-addr=in://0.0.0.0:1,out://0.0.0.0:2|--advertise-kafka-addr|in://a:1,out://b:2",
                "set KAFKA_ADVERTISED_LISTENERS=IN://a:1,OUT://b:2 KAFKA_LISTENERS=IN://0.0.0.0:1,OUT://0.0.0.0:2 \
                 KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=IN:PLAINTEXT,OUT:PLAINTEXT;",
            ),
            (
                "highwater|start|--smp|1|--node-id|0",
                "PLAINTEXT://HOST:9092 KAFKA_NODE_ID=0;",
            ),
            ("rpk|cluster|health", "highwater cluster health"),
        ] {
            let why = refuse(line).expect(line);
            assert!(why.contains(expected), "{why}");
        }
        assert_eq!(refuse("highwater|start|--data|redpanda"), None);
        assert_eq!(refuse("highwater|consume|redpanda"), None);
    }
}
