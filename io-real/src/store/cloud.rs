//! Builds the client for a cloud location. Without credentials object_store asks the machine's metadata service, so that needs a setting here.

use std::ffi::OsString;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as S3Key};
use object_store::azure::{AzureConfigKey, MicrosoftAzureBuilder};
use object_store::gcp::{GoogleCloudStorageBuilder, GoogleConfigKey};
use object_store::{BackoffConfig, ClientConfigKey, ObjectStore, RetryConfig};

use super::Location;
use super::connect::{Clients, Connection, invalid};
use super::credentials::LastGood;
use super::http::Connector;

type Variables = Vec<(String, String)>;
type Build =
    fn(&Location, &str, Variables, RetryConfig, Connector) -> io::Result<Arc<dyn ObjectStore>>;

/// Ten concurrent parts of 8 MiB fit into this at 140 kB/s.
const REQUEST_TIMEOUT: &str = "10m";

pub(super) fn connect(
    location: &Location,
    http: &Connector,
    environment: impl Iterator<Item = (OsString, OsString)>,
) -> io::Result<Connection> {
    let (scheme, rest) = location.url.split_once("://").unwrap_or_default();
    let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
    let prefix = object_store::path::Path::parse(prefix)
        .map_err(invalid)?
        .to_string();
    let (build, variable_prefix): (Build, _) = match scheme {
        _ if bucket.is_empty()
            || !bucket
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || "-._".contains(c)) =>
        {
            return Err(malformed());
        }
        "s3" => (s3, "AWS_"),
        "gs" => (google, "GOOGLE_"),
        "az" => (azure, "AZURE_"),
        _ => return Err(malformed()),
    };
    location
        .endpoint
        .as_deref()
        .map_or(Ok(()), check_endpoint)?;
    let environment = environment
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    let variables = environment
        .filter(|(name, value)| name.starts_with(variable_prefix) && !value.is_empty())
        .map(|(name, value)| (name.to_ascii_lowercase(), value));
    // reqwest takes the process's default. An application that embeds a node may have set another.
    #[allow(
        deprecated,
        reason = "ring has no post-quantum key exchange, and is the library that the listeners use"
    )]
    let _ = rustls::crypto::ring::default_provider().install_default();
    let variables = Vec::from_iter(variables);
    // The user's variables come last, and override these.
    let client = |options: &[(&str, &str)], retry| {
        let options = options
            .iter()
            .map(|&(key, value)| (key.into(), value.into()));
        build(
            location,
            bucket,
            options.chain(variables.clone()).collect(),
            retry,
            http.clone(),
        )
    };
    // The client's read timeout also runs while it sends a body, so an upload can only have a limit for the whole request.
    let uploads = client(&[("timeout", REQUEST_TIMEOUT)], upload_retry())?;
    let timeouts = [("timeout", REQUEST_TIMEOUT), ("read_timeout", "30s")];
    let without_bulk = [&timeouts[..], &[("disable_bulk_delete", "true")]].concat();
    let clients = Clients {
        uploads,
        others: client(&timeouts, retry())?,
        single_deletions: (scheme == "s3")
            .then(|| client(&without_bulk, retry()))
            .transpose()?,
    };
    Ok((
        clients,
        if prefix.is_empty() {
            prefix
        } else {
            prefix + "/"
        },
        None,
    ))
}

fn s3(
    location: &Location,
    bucket: &str,
    variables: Variables,
    retry: RetryConfig,
    http: Connector,
) -> io::Result<Arc<dyn ObjectStore>> {
    let mut builder = AmazonS3Builder::new();
    for (key, value) in
        parsed(variables).filter(|(key, _)| location.keys.is_none() || *key != S3Key::Token)
    {
        builder = builder.with_config(key, value);
    }
    let (id, secret) = location.keys.clone().unzip();
    let (endpoint, region) = (&location.endpoint, &location.region);
    for (key, value) in [
        (S3Key::Endpoint, endpoint),
        (S3Key::S3Endpoint, endpoint),
        (S3Key::Region, region),
        (S3Key::AccessKeyId, &id),
        (S3Key::SecretAccessKey, &secret),
    ] {
        if let Some(value) = value {
            builder = builder.with_config(key, value);
        }
    }
    let has = |key| builder.get_config_value(&key).is_some();
    require_credentials(
        location,
        has(S3Key::AccessKeyId) && has(S3Key::SecretAccessKey),
        "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
    )?;
    // object_store panics if it cannot put these into a request.
    for key in [
        S3Key::AccessKeyId,
        S3Key::SecretAccessKey,
        S3Key::Token,
        S3Key::Region,
        S3Key::DefaultRegion,
    ] {
        let is_region = matches!(key, S3Key::Region | S3Key::DefaultRegion);
        let is_valid = |c: char| {
            if is_region {
                c.is_ascii_alphanumeric() || "-._".contains(c)
            } else {
                !c.is_control()
            }
        };
        if builder
            .get_config_value(&key)
            .is_some_and(|value| !value.chars().all(is_valid))
        {
            return Err(invalid(format!(
                "{} has an invalid character, such as a newline",
                key.as_ref().to_ascii_uppercase()
            )));
        }
    }
    let endpoints = [S3Key::Endpoint, S3Key::S3Endpoint].map(|key| builder.get_config_value(&key));
    endpoints
        .iter()
        .flatten()
        .try_for_each(|endpoint| check_endpoint(endpoint))?;
    let is_http = endpoints.iter().any(|endpoint| is_http(endpoint.as_ref()));
    let builder = builder.with_config(
        S3Key::Client(ClientConfigKey::AllowHttp),
        is_http.to_string(),
    );
    let builder = builder
        .with_bucket_name(bucket)
        .with_retry(retry)
        .with_http_connector(http);
    let source = LastGood::wrap(builder.clone().build().map_err(invalid)?.credentials());
    let store = builder.with_credentials(source).build();
    Ok(Arc::new(store.map_err(invalid)?))
}

fn google(
    location: &Location,
    bucket: &str,
    variables: Variables,
    retry: RetryConfig,
    http: Connector,
) -> io::Result<Arc<dyn ObjectStore>> {
    // Bulk deletion needs the JSON API. All other requests use the XML API, which may be all that an endpoint has.
    let builder = GoogleCloudStorageBuilder::new().with_disable_bulk_delete(true);
    let mut builder = parsed(variables).fold(builder, |builder, (key, value)| {
        builder.with_config(key, value)
    });
    let keys = [
        GoogleConfigKey::ServiceAccount,
        GoogleConfigKey::ServiceAccountKey,
        GoogleConfigKey::ApplicationCredentials,
    ];
    require_credentials(
        location,
        keys.iter()
            .any(|key| builder.get_config_value(key).is_some()),
        "GOOGLE_APPLICATION_CREDENTIALS",
    )?;
    if let Some(endpoint) = &location.endpoint {
        builder = builder.with_base_url(endpoint);
    }
    let builder = builder.with_config(
        GoogleConfigKey::Client(ClientConfigKey::AllowHttp),
        is_http(location.endpoint.as_ref()).to_string(),
    );
    let builder = builder
        .with_bucket_name(bucket)
        .with_retry(retry)
        .with_http_connector(http);
    let source = LastGood::wrap(builder.clone().build().map_err(invalid)?.credentials());
    let store = builder.with_credentials(source).build();
    Ok(Arc::new(store.map_err(invalid)?))
}

fn azure(
    location: &Location,
    container: &str,
    variables: Variables,
    retry: RetryConfig,
    http: Connector,
) -> io::Result<Arc<dyn ObjectStore>> {
    // AZURE_CREDENTIAL_TYPE can select the metadata service although there is a key.
    let mut builder = parsed(variables)
        .filter(|(key, _)| {
            location.allows_instance_credentials || *key != AzureConfigKey::CredentialType
        })
        .fold(MicrosoftAzureBuilder::new(), |builder, (key, value)| {
            builder.with_config(key, value)
        });
    if let Some((account, key)) = &location.keys {
        builder = builder.with_account(account).with_access_key(key);
    }
    let keys = [AzureConfigKey::AccessKey, AzureConfigKey::SasKey];
    require_credentials(
        location,
        keys.iter()
            .any(|key| builder.get_config_value(key).is_some()),
        "AZURE_STORAGE_ACCOUNT_NAME and AZURE_STORAGE_ACCOUNT_KEY",
    )?;
    if let Some(endpoint) = &location.endpoint {
        builder = builder
            .with_endpoint(endpoint.clone())
            .with_allow_http(is_http(Some(endpoint)));
    }
    let builder = builder
        .with_container_name(container)
        .with_retry(retry)
        .with_http_connector(http);
    let source = LastGood::wrap(builder.clone().build().map_err(invalid)?.credentials());
    let store = builder.with_credentials(source).build();
    Ok(Arc::new(store.map_err(invalid)?))
}

fn parsed<K: std::str::FromStr>(variables: Variables) -> impl Iterator<Item = (K, String)> {
    variables
        .into_iter()
        .filter_map(|(name, value)| Some((name.parse().ok()?, value)))
}

fn require_credentials(
    location: &Location,
    has_credentials: bool,
    variables: &str,
) -> io::Result<()> {
    if has_credentials || location.allows_instance_credentials {
        return Ok(());
    }
    Err(invalid(format!(
        "there are no credentials: set {variables}, or remote.log.storage.instance.credentials=true"
    )))
}

/// DescribeConfigs shows the endpoint, so it must not have a password.
fn check_endpoint(endpoint: &str) -> io::Result<()> {
    let is_plain = endpoint
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || "-._:/[]".contains(c));
    if is_plain
        && reqwest::Url::parse(endpoint).is_ok_and(|url| ["http", "https"].contains(&url.scheme()))
    {
        return Ok(());
    }
    Err(invalid(
        "the endpoint must be a URL such as https://host:port, without a user or password",
    ))
}

fn is_http(endpoint: Option<&String>) -> bool {
    endpoint.is_some_and(|endpoint| endpoint.starts_with("http://"))
}

/// One failed part must not fail a whole upload, so the retries outlast a burst of errors.
fn upload_retry() -> RetryConfig {
    RetryConfig {
        max_retries: 8,
        retry_timeout: Duration::from_secs(20 * 60),
        backoff: BackoffConfig {
            init_backoff: Duration::from_millis(500),
            max_backoff: Duration::from_secs(5),
            ..BackoffConfig::default()
        },
    }
}

/// The core retries after longer failures.
fn retry() -> RetryConfig {
    RetryConfig {
        max_retries: 2,
        retry_timeout: Duration::from_secs(10),
        ..RetryConfig::default()
    }
}

fn malformed() -> io::Error {
    invalid(
        "expected s3://bucket/prefix, gs://bucket/prefix, az://container/prefix or file:///directory",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a store whose server maps each request line to a status and a body.
    fn mock(url: &str, respond: impl Fn(&str) -> (u16, String) + Send + 'static) -> Location {
        use std::io::{BufRead, BufReader, Read, Write};

        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let endpoint = Some(format!("http://{}", listener.local_addr().unwrap()));
        std::thread::spawn(move || {
            for mut socket in listener.incoming().flatten() {
                let mut reader = BufReader::new(&socket);
                let lines = (&mut reader).lines().map(Result::unwrap);
                let head = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
                let len = head
                    .iter()
                    .find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
                reader.read_exact(&mut vec![0; len.unwrap_or(0)]).unwrap();
                let (status, body) = respond(&head[0]);
                let headers = format!(
                    "connection: close\r\netag: 1\r\ncontent-length: {}",
                    body.len()
                );
                write!(socket, "HTTP/1.1 {status} -\r\n{headers}\r\n\r\n{body}").unwrap();
            }
        });
        Location {
            url: url.into(),
            endpoint,
            keys: Some(("id".into(), "c2VjcmV0".into())),
            ..Location::default()
        }
    }

    #[test]
    fn an_archived_object_is_told_from_a_denied_one() {
        for (url, status, code, kind) in [
            (
                "s3://b",
                403,
                "InvalidObjectState",
                io::ErrorKind::ResourceBusy,
            ),
            (
                "s3://b",
                403,
                "AccessDenied",
                io::ErrorKind::PermissionDenied,
            ),
            ("az://b", 409, "BlobArchived", io::ErrorKind::ResourceBusy),
        ] {
            let location = mock(url, move |_| {
                (status, format!("<Error><Code>{code}</Code></Error>"))
            });
            let store = crate::store::Store::open(&location).unwrap();
            let error =
                crate::process::run(store.download("InvalidObjectState", 0..1)).unwrap_err();
            assert_eq!(error.kind(), kind, "{error}");
        }
    }

    #[test]
    fn a_key_that_looks_like_an_error_code_is_uploaded() {
        const KEY: &str = "InternalError.SlowDown";
        let body = format!("<Result><Key>{KEY}</Key><UploadId>1</UploadId><ETag>1</ETag></Result>");
        let location = mock("s3://b", move |_| (200, body.clone()));
        crate::process::run(async move {
            let mut upload = crate::store::Store::open(&location).unwrap().upload(KEY);
            upload
                .write(&vec![0; crate::store::PART_BYTES + 1])
                .await
                .unwrap();
            upload.finish().await.unwrap();
        });
    }

    #[test]
    fn a_store_without_bulk_deletion_gets_single_requests() {
        let (deletions, deleted) = std::sync::mpsc::channel();
        let location = mock("s3://b", move |request| {
            let status = match request.strip_prefix("DELETE ") {
                Some(path) => deletions.send(path.to_owned()).map_or(500, |()| 204),
                None => 400,
            };
            (status, String::new())
        });
        crate::process::run(async move {
            let store = crate::store::Store::open(&location).unwrap();
            store.delete(&["one".into(), "two".into()]).await.unwrap();
        });
        let mut deleted = Vec::from_iter(deleted.try_iter());
        deleted.sort();
        assert_eq!(deleted, ["/b/one HTTP/1.1", "/b/two HTTP/1.1"]);
    }

    /// Building a client sends no request.
    #[test]
    fn a_location_needs_a_valid_url_and_credentials() {
        let connect = |url: &str, variables: &[(&str, &str)]| {
            let location = Location {
                url: url.into(),
                endpoint: Some("http://127.0.0.1:1".into()),
                ..Location::default()
            };
            let result = connect(
                &location,
                &Connector::default(),
                variables
                    .iter()
                    .map(|(name, value)| (name.into(), value.into())),
            );
            result
                .map(|(_, prefix, _)| prefix)
                .map_err(|error| error.to_string())
        };
        for url in ["s3://b/p", "gs://b/p", "az://b/p"] {
            assert!(
                connect(url, &[("AWS_ACCESS_KEY_ID", "half")])
                    .unwrap_err()
                    .contains("no credentials")
            );
        }
        let keys = [
            ("AWS_ACCESS_KEY_ID", "id"),
            ("AWS_SECRET_ACCESS_KEY", "secret"),
        ];
        assert_eq!(connect("s3://b/p/q/", &keys), Ok("p/q/".into()));
        assert_eq!(connect("s3://b", &keys), Ok(String::new()));
        for bad in [("AWS_SESSION_TOKEN", "token\n"), ("AWS_REGION", "eu west")] {
            assert!(
                connect("s3://b", &[keys[0], keys[1], bad])
                    .unwrap_err()
                    .contains(bad.0)
            );
        }
        for bad in [
            "127.0.0.1:1",
            "http://127.0.0.1:1\n",
            "http://user:secret@127.0.0.1:1",
        ] {
            assert!(check_endpoint(bad).is_err(), "{bad}");
        }
        for url in [
            "b/p",
            "s3://",
            "s4://b",
            "file://relative",
            "s3://user:secret@b",
        ] {
            assert!(
                connect(url, &keys).unwrap_err().contains("expected s3://"),
                "{url}"
            );
        }
    }
}
