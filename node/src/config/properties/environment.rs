//! Maps environment variables to keys, as the Apache, Confluent and Bitnami images of Kafka do.

use highwater_security::jaas::{self, SYSTEM_PROPERTY};

use super::{Pairs, community_images, text};

/// `KAFKA_*` variables that configure those images or the JVM.
const NOT_SETTINGS: [&str; 13] = [
    "ENABLE_KRAFT",
    "GC_LOG_OPTS",
    "HEAP_OPTS",
    "JMX_HOSTNAME",
    "JMX_OPTS",
    "JMX_PORT",
    "JVM_PERFORMANCE_OPTS",
    "LOG4J_LOGGERS",
    "LOG4J_OPTS",
    "LOG4J_ROOT_LOGLEVEL",
    "OPTS",
    "TOOLS_LOG4J_LOGLEVEL",
    "VERSION",
];

/// Prefixes of the variables that Kubernetes sets for a Service named `kafka`.
const SERVICE_LINKS: [&str; 2] = ["PORT", "SERVICE_"];

/// Variables with which those images format their storage.
const CLUSTER_IDS: [&str; 3] = ["CLUSTER_ID", "KAFKA_CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID"];

/// Returns the key that a variable sets, if any. One underscore is a dot, two are an underscore, and three a dash.
pub(super) fn key(variable: &str) -> Option<String> {
    if CLUSTER_IDS.contains(&variable) {
        return Some("cluster.id".to_owned());
    }
    let name = variable.strip_prefix("KAFKA_")?;
    if NOT_SETTINGS.contains(&name) || SERVICE_LINKS.iter().any(|link| name.starts_with(link)) {
        return None;
    }
    let name = name.strip_prefix("CFG_").unwrap_or(name);
    if community_images::NAMES.contains(&name) {
        return None;
    }
    let name = name.to_lowercase().replace("___", "-");
    let parts = Vec::from_iter(name.split("__").map(|part| part.replace('_', ".")));
    (!name.is_empty()).then(|| parts.join("_"))
}

/// Returns true for a variable that Kubernetes sets for a Service such as `kafka-ui`.
pub(super) fn is_service_link(variable: &str, value: &str) -> bool {
    let port = variable.split_once("_PORT_").map(|(_, rest)| rest);
    variable.ends_with("_SERVICE_HOST")
        || variable.contains("_SERVICE_PORT")
        || port.is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()))
        || variable.ends_with("_PORT") && value.contains("://")
}

/// Bitnami's variables whose value may be in the file that `NAME_FILE` names, without `KAFKA_`.
const FILE_FORMS: &str = "CERTIFICATE_PASSWORD CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS CFG_SASL_ENABLED_MECHANISMS CLIENT_LISTENER_NAME \
    CLIENT_PASSWORDS CLIENT_USERS CLUSTER_ID CONTROLLER_PASSWORD CONTROLLER_USER INITIAL_CONTROLLERS INTER_BROKER_PASSWORD \
    INTER_BROKER_USER KRAFT_CLUSTER_ID OPTS TLS_CLIENT_AUTH TLS_TRUSTSTORE_FILE TLS_TYPE";

/// Returns `NAME` for such a `NAME_FILE`.
pub(super) fn of_file_form(variable: &str) -> Option<&str> {
    let name = variable.strip_suffix("_FILE")?;
    let short = name.strip_prefix("KAFKA_")?;
    FILE_FORMS
        .split_whitespace()
        .any(|one| one == short)
        .then_some(name)
}

/// Returns true if the variables with these names are written for Bitnami's image.
pub(super) fn are_bitnamis(names: &[&str]) -> bool {
    let has = |prefix| names.iter().any(|name| name.starts_with(prefix));
    // That image ignores these, so its variables beside them are leftovers.
    if has("KAFKA_SSL_KEYSTORE_") {
        return has("KAFKA_CFG_LISTENERS");
    }
    [
        "KAFKA_CFG_",
        "ALLOW_PLAINTEXT_LISTENER",
        "BITNAMI_DEBUG",
        "KAFKA_ENABLE_KRAFT",
        "KAFKA_KRAFT_CLUSTER_ID",
    ]
    .into_iter()
    .any(has)
}

/// Returns the value that a variable gives its key.
///
/// Kafka's images copy variables into a properties file, where Java interprets backslashes. Here a value is literal, because a password
/// may have a backslash. The exceptions are continued lines, and JAAS and PEM text that is invalid as it is.
pub(super) fn value(key: &str, value: &str) -> String {
    let is_pem = [
        "ssl.keystore.key",
        "ssl.keystore.certificate.chain",
        "ssl.truststore.certificates",
    ]
    .iter()
    .any(|pem| key.ends_with(pem));
    let is_escaped = value.contains('\\')
        && (is_pem || key.ends_with("sasl.jaas.config") && jaas::parse(value).is_err());
    let value = value.replace("\\\r\n", "\\\n");
    let mut lines = value.split("\\\n");
    let first = lines.next().unwrap_or_default();
    // A PEM text needs its line ends.
    let separator = if is_pem { "\n" } else { "" };
    let joined = Vec::from_iter(
        [first]
            .into_iter()
            .chain(lines.map(|line| line.trim_start_matches([' ', '\t']))),
    )
    .join(separator);
    if !is_escaped {
        return joined;
    }
    let line = format!("key={}", joined.replace('\r', "").replace('\n', "\\n"));
    let entry = text::parse(&line)
        .ok()
        .and_then(|mut entries| entries.pop());
    entry.map_or(joined, |entry| entry.value)
}

/// The one system property of the JVM that is a setting here.
pub(super) const JAAS_FILE: &str = "java.security.auth.login.config";

/// Returns the system properties in the JVM's options, by keys of the form `-DNAME`. As in Java, the last value counts.
pub(super) fn system_properties(options: &str) -> Pairs {
    let properties = options
        .split_whitespace()
        .filter(|option| option.starts_with(SYSTEM_PROPERTY));
    let pairs = properties.map(|option| option.split_once('=').unwrap_or((option, "")));
    pairs
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}

/// Returns the JAAS file that the JVM's options name.
pub(super) fn jaas_file(options: &str) -> Option<String> {
    system_properties(options).remove(&format!("{SYSTEM_PROPERTY}{JAAS_FILE}"))
}

/// Returns `listeners` with the names and ports of `advertised`, on all interfaces.
pub(super) fn derive_listeners(advertised: &str) -> Option<String> {
    let derive = |listener: &str| {
        let (name, address) = listener.trim().split_once("://")?;
        Some(format!("{name}://:{}", address.rsplit_once(':')?.1))
    };
    let listeners = advertised
        .split_terminator(',')
        .map(derive)
        .collect::<Option<Vec<_>>>()?;
    (!listeners.is_empty()).then(|| listeners.join(","))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backslashes_are_interpreted_only_where_they_cannot_be_meant_literally() {
        let jaas = "listener.name.a.plain.sasl.jaas.config";
        for (key, given, expected) in [
            (
                jaas,
                "M required \\\n  a=\"b\" \\\r\n  c=\"d\";",
                r#"M required a="b" c="d";"#,
            ),
            (
                jaas,
                r#"M required \ a=\"b\\\\c\"\n;"#,
                "M required  a=\"b\\\\c\"\n;",
            ),
            (jaas, r#"M required a="b\\n";"#, r#"M required a="b\\n";"#),
            (
                "ssl.keystore.key",
                r"-----BEGIN\nAB\n-----END",
                "-----BEGIN\nAB\n-----END",
            ),
            ("ssl.keystore.key", "-----BEGIN\\\n AB", "-----BEGIN\nAB"),
            ("listeners", "A://:1,\\\n  B://:2", "A://:1,B://:2"),
            ("ssl.key.password", r"a\nb\\", r"a\nb\\"),
        ] {
            assert_eq!(value(key, given), expected);
        }
    }

    #[test]
    fn a_leftover_variable_does_not_select_bitnamis_defaults() {
        let (stray, store) = ("KAFKA_KRAFT_CLUSTER_ID", "KAFKA_SSL_KEYSTORE_LOCATION");
        assert!(are_bitnamis(&[stray]) && are_bitnamis(&["KAFKA_CFG_LISTENERS", store]));
        assert!(!are_bitnamis(&[stray, "KAFKA_CFG_NODE_ID", store]));
    }

    #[test]
    fn variables_are_named_as_in_kafkas_images() {
        for (variable, expected) in [
            ("KAFKA_LOG_RETENTION_HOURS", Some("log.retention.hours")),
            ("KAFKA_CFG_NODE_ID", Some("node.id")),
            ("KAFKA_A__B___C_D", Some("a_b-c.d")),
            ("KAFKA_HEAP_OPTS", None),
            ("KAFKA_PORT_9092_TCP", None),
            ("KAFKA_", None),
            ("HOME", None),
        ] {
            assert_eq!(key(variable).as_deref(), expected, "{variable}");
        }
    }
}
