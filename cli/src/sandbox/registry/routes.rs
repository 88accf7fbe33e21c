//! The routes of Confluent's REST API that registry clients use.

use std::collections::BTreeSet;

use highwater::http::StatusCode;
use serde_json::{Value, json};

use super::store::{NO_SCHEMA, Store};
use super::{Outcome, Rejection};
use crate::web;

const NO_ROUTE: Rejection<'_> = Rejection(
    StatusCode::NOT_FOUND,
    404,
    "the sandbox's registry has no such route",
);
const NO_CONFIG: Rejection<'_> = Rejection(
    StatusCode::NOT_FOUND,
    40408,
    "the subject has no config of its own",
);
const UNCHECKED: &str = "the sandbox's registry does not check compatibility";

const LEVEL: &str = "compatibilityLevel";
const LEVELS: [&str; 7] = [
    "NONE",
    "BACKWARD",
    "BACKWARD_TRANSITIVE",
    "FORWARD",
    "FORWARD_TRANSITIVE",
    "FULL",
    "FULL_TRANSITIVE",
];

pub(super) fn respond(
    store: &mut Store,
    method: &str,
    path: &str,
    query: &str,
    body: &[u8],
) -> Outcome {
    let segments = path.trim_matches('/').split('/').map(web::percent_decode);
    let segments: Vec<String> = segments.collect::<Option<_>>().ok_or(NO_ROUTE)?;
    let query = web::query(Some(query)).map_err(|_| NO_ROUTE)?;
    let parameter = |name: &str| {
        let pair = query.iter().find(|(key, _)| key == name);
        pair.map(|(_, value)| value.clone())
    };
    let flag = |name| parameter(name).is_some_and(|value| value.eq_ignore_ascii_case("true"));
    let (body, deleted): (Value, _) = (
        serde_json::from_slice(body).unwrap_or_default(),
        flag("deleted"),
    );
    let formatted = |store: &Store, found| match parameter("format").as_deref() {
        Some("serialized") => store.serialize(found),
        _ => Ok(found),
    };
    let listed = |store: &Store| {
        let prefix = parameter("subjectPrefix").unwrap_or_default();
        let has_prefix = |one: &Value| {
            one["subject"]
                .as_str()
                .is_some_and(|subject| subject.starts_with(&prefix))
        };
        Vec::from_iter(store.all(deleted).into_iter().filter(has_prefix))
    };
    match (
        method,
        &Vec::from_iter(segments.iter().map(String::as_str))[..],
    ) {
        ("GET", [""]) => Ok(json!({})),
        ("GET", ["contexts"]) => Ok(json!(["."])),
        ("GET", ["mode"] | ["mode", _]) => Ok(json!({"mode": "READWRITE"})),
        ("GET", ["schemas"]) => {
            let is_latest = |one: &Value| {
                store
                    .version(
                        one["subject"].as_str().unwrap_or_default(),
                        "latest",
                        deleted,
                    )
                    .as_ref()
                    == Ok(one)
            };
            Ok(listed(store)
                .into_iter()
                .filter(|one| !flag("latestOnly") || is_latest(one))
                .collect())
        }
        ("GET", ["schemas", "types"]) => Ok(json!(["JSON", "PROTOBUF", "AVRO"])),
        ("GET", ["schemas", "guids", guid]) => {
            formatted(store, store.schema("guid", &json!(guid))?)
        }
        ("GET", ["schemas", "ids", id, rest @ ..]) => {
            let id = id.parse::<u32>().map_err(|_| NO_SCHEMA)?.into();
            let found = formatted(store, store.schema("id", &id)?)?;
            let uses = || store.all(deleted).into_iter().filter(|one| one["id"] == id);
            match rest {
                [] => Ok(found),
                ["schema"] => Ok(only_text(found)),
                ["subjects"] => Ok(subjects(uses())),
                ["versions"] => Ok(uses()
                    .map(|one| json!({"subject": one["subject"], "version": one["version"]}))
                    .collect()),
                _ => Err(NO_ROUTE),
            }
        }
        ("GET", ["subjects"]) => Ok(subjects(listed(store))),
        ("GET", ["subjects", subject, "versions"]) => Ok(store
            .versions(subject, deleted)?
            .into_iter()
            .map(|mut one| one["version"].take())
            .collect()),
        ("GET", ["subjects", subject, "versions", version, rest @ ..]) => {
            let found = formatted(store, store.version(subject, version, deleted)?)?;
            match rest {
                [] => Ok(found),
                ["schema"] => Ok(only_text(found)),
                ["referencedby"] => Ok(store.referrers(subject, &found["version"]).into()),
                _ => Err(NO_ROUTE),
            }
        }
        ("POST", ["subjects", subject]) => {
            formatted(store, store.look_up(subject, &body, deleted)?)
        }
        ("POST", ["subjects", subject, "versions"]) => {
            let found = store.register(subject, &body)?;
            formatted(store, found)
        }
        ("DELETE", ["subjects", subject]) => {
            Ok(store.delete(subject, None, flag("permanent"))?.into())
        }
        ("DELETE", ["subjects", subject, "versions", version]) => {
            Ok(store.delete(subject, Some(version), flag("permanent"))?[0].into())
        }
        (
            "POST",
            [
                "compatibility",
                "subjects",
                subject,
                "versions",
                version @ ..,
            ],
        ) if version.len() < 2 => check(store, subject, &body),
        (_, ["config"]) => configure(store, method, "", true, body),
        (_, ["config", subject]) => {
            configure(store, method, subject, flag("defaultToGlobal"), body)
        }
        _ => Err(NO_ROUTE),
    }
}

fn subjects(versions: impl IntoIterator<Item = Value>) -> Value {
    let names = versions
        .into_iter()
        .filter_map(|one| one["subject"].as_str().map(str::to_owned));
    BTreeSet::from_iter(names).into_iter().collect()
}

/// A string is sent as it is, and not as JSON.
fn only_text(mut found: Value) -> Value {
    found["schema"].take()
}

fn effective_config(store: &Store, subject: &str) -> Value {
    let config = store.configs.get(subject).or_else(|| store.configs.get(""));
    config.cloned().unwrap_or_else(|| json!({LEVEL: "NONE"}))
}

fn configure(
    store: &mut Store,
    method: &str,
    subject: &str,
    defaults_to_global: bool,
    body: Value,
) -> Outcome {
    let mut config = effective_config(store, subject);
    match method {
        "GET" | "DELETE" if !defaults_to_global && !store.configs.contains_key(subject) => {
            return Err(NO_CONFIG);
        }
        "GET" => {}
        "DELETE" => _ = store.configs.remove(subject),
        "PUT" => {
            let invalid = || {
                Rejection(
                    StatusCode::UNPROCESSABLE_ENTITY,
                    42203,
                    "invalid compatibility level",
                )
            };
            for (key, value) in body
                .as_object()
                .ok_or_else(invalid)?
                .iter()
                .filter(|(_, value)| !value.is_null())
            {
                if key == "compatibility" {
                    let is_it = |level: &&str| {
                        value
                            .as_str()
                            .is_some_and(|value| value.eq_ignore_ascii_case(level))
                    };
                    config[LEVEL] = LEVELS.into_iter().find(is_it).ok_or_else(invalid)?.into();
                } else {
                    config[key] = value.clone();
                }
            }
            store.configs.insert(subject.to_owned(), config);
            return Ok(body);
        }
        _ => return Err(NO_ROUTE),
    }
    Ok(config)
}

/// Calls a schema compatible only where no check is needed, so that no test passes by a check that was not made.
fn check(store: &Store, subject: &str, body: &Value) -> Outcome {
    let is_certain = effective_config(store, subject)[LEVEL] == "NONE"
        || store.versions(subject, false).map_or(true, |all| {
            all.len() == 1 && store.look_up(subject, body, false).is_ok()
        });
    match is_certain {
        true => Ok(json!({"is_compatible": true, "messages": []})),
        false => Err(Rejection(
            StatusCode::UNPROCESSABLE_ENTITY,
            42203,
            UNCHECKED,
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the response, or the error code.
    fn request(store: &mut Store, line: &str, body: Value) -> Value {
        let (method, target) = line.split_once(' ').unwrap();
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        respond(store, method, path, query, body.to_string().as_bytes())
            .unwrap_or_else(|rejection| rejection.1.into())
    }

    /// Returns the id and the version, or the error code.
    fn post(store: &mut Store, path: &str, body: Value) -> Value {
        let found = request(store, &format!("POST /subjects/{path}"), body);
        if found.is_object() {
            json!([found["id"], found["version"]])
        } else {
            found
        }
    }

    #[test]
    fn a_schema_has_one_id_and_a_version_in_each_subject() {
        let store = &mut Store::default();
        for (path, schema, expected) in [
            ("a", "[]", json!(40401)),
            ("a/versions", "[]", json!([1, 1])),
            ("a", "\"int\"", json!(40403)),
            ("a/versions", "\"int\"", json!([2, 2])),
            ("a", r#"{"type":"int"}"#, json!([2, 2])),
            ("a/versions", "[ ]", json!([1, 1])),
            ("b%2Fc+/versions", "\"int\"", json!([2, 1])),
            ("d/versions", "{", json!(42201)),
        ] {
            assert_eq!(
                post(store, path, json!({"schema": schema})),
                expected,
                "{path} {schema}"
            );
        }
        let mut get = |path| request(store, &format!("GET {path}"), Value::Null);
        assert_eq!(get("/subjects"), json!(["a", "b/c+"]));
        assert_eq!(get("/subjects/a/versions/latest")["id"], 2);
        assert_eq!(get("/subjects/a/versions/0"), 40402);
        assert_eq!(
            get("/schemas/ids/1/versions"),
            json!([{"subject": "a", "version": 1}])
        );
        assert_eq!(
            get("/schemas?latestOnly=true&subjectPrefix=a")[0]["version"],
            2
        );
    }

    #[test]
    fn schemas_are_compared_when_parsed() {
        let store = &mut Store::default();
        let avro = |inner: &str| json!({"schema": format!(r#"{{"type":"record","name":"s.A","fields":[{{"name":"e","type":{{"type":"enum","symbols":[],{inner}}}}}]}}"#)});
        assert_eq!(
            post(store, "a/versions", avro(r#""name":"E","namespace":"s""#)),
            json!([1, 1])
        );
        assert_eq!(post(store, "a", avro(r#""name":"E""#)), json!([1, 1]));
        assert_eq!(
            post(store, "a", avro(r#""name":"E","doc":"Another""#)),
            40403
        );

        let text = "syntax = 'proto3'; message A { map<string, B> m = 1; message B {} }";
        assert_eq!(
            post(
                store,
                "p/versions",
                json!({"schemaType": "PROTOBUF", "schema": text})
            ),
            json!([2, 1])
        );
        let descriptor = request(store, "GET /schemas/ids/2?format=serialized", Value::Null);
        assert_eq!(post(store, "p", descriptor.clone()), json!([2, 1]));
        assert_eq!(post(store, "p/versions", descriptor.clone()), json!([3, 2]));
        assert_eq!(post(store, "p", descriptor), json!([3, 2]));
    }

    #[test]
    fn a_deleted_schema_still_decodes_its_records() {
        let store = &mut Store::default();
        let references = json!([{"name": "A", "subject": "a", "version": 1}]);
        post(store, "a/versions", json!({"schema": "[]"}));
        post(
            store,
            "b/versions",
            json!({"schema": "\"A\"", "references": references}),
        );
        for (line, expected) in [
            ("DELETE /subjects/a", json!(42206)),
            ("DELETE /subjects/b/versions/1", json!(1)),
            ("DELETE /subjects/a", json!([1])),
            ("GET /subjects", json!([])),
            (
                "GET /subjects/a/versions/1/schema?deleted=True",
                json!("[]"),
            ),
            ("DELETE /subjects/b?permanent=true", json!([1])),
            ("GET /subjects?deleted=true", json!(["a"])),
            ("GET /schemas/ids/2/schema", json!("\"A\"")),
        ] {
            assert_eq!(request(store, line, Value::Null), expected, "{line}");
        }
        assert_eq!(
            post(store, "a/versions", json!({"schema": "[]"})),
            json!([1, 2])
        );
    }

    #[test]
    fn a_compatibility_level_is_kept_but_no_check_is_claimed() {
        let store = &mut Store::default();
        post(store, "a/versions", json!({"schema": "[]"}));
        let check = |store: &mut Store| {
            request(
                store,
                "POST /compatibility/subjects/a/versions/latest",
                json!({"schema": "\"int\""}),
            )
        };
        assert_eq!(check(store)["is_compatible"], true);
        assert_eq!(request(store, "GET /config/a", Value::Null), 40408);
        assert_eq!(
            request(store, "PUT /config/a", json!({"compatibility": "sideways"})),
            42203
        );
        request(store, "PUT /config/a", json!({"compatibility": "full"}));
        assert_eq!(request(store, "GET /config/a", Value::Null)[LEVEL], "FULL");
        assert_eq!(check(store), 42203);
    }
}
