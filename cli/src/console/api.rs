//! What the handlers share: parameters, errors, pages and the JSON form of numbers.

use std::collections::BTreeMap;
use std::str::FromStr;

use highwater::http::{Method, Request, StatusCode};
use highwater_client::Error;
use highwater_core::ErrorCode;
use serde_json::{Value, json};

use crate::out::Failure;
use crate::position::Position;
use crate::web;

pub(super) const PAGE_ROWS: usize = 50;

pub(super) const MAX_BODY_BYTES: usize = 1 << 20;

pub(super) type Outcome = Result<Value, ApiError>;

#[derive(Clone, Debug)]
pub(super) struct ApiError {
    pub(super) status: StatusCode,
    pub(super) message: String,
}

impl ApiError {
    pub(super) fn new(status: StatusCode, message: impl Into<String>) -> Self {
        let message = message.into();
        Self { status, message }
    }

    pub(super) fn invalid(message: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, message)
    }

    pub(super) fn busy(with: &str) -> Self {
        let message = format!("the console has too many {with}: try again later");
        Self::new(StatusCode::TOO_MANY_REQUESTS, message)
    }

    pub(super) fn internal() -> Self {
        let message = "internal error: see the console's stderr";
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, message)
    }

    pub(super) fn timed_out() -> Self {
        let message = "the cluster has not responded in time";
        Self::new(StatusCode::SERVICE_UNAVAILABLE, message)
    }
}

/// Removes a last clause that recommends a command or an option, which the user of a page cannot type.
fn without_command_hint(message: &str) -> &str {
    match message.rsplit_once("; ") {
        Some((cause, hint)) if hint.contains("highwater ") || hint.contains(" --") => cause,
        _ => message,
    }
}

pub(super) fn position(text: &str) -> Result<Position, ApiError> {
    match text.trim().parse::<i64>() {
        Ok(..0) => Err(ApiError::invalid("an offset cannot be negative")),
        _ => crate::position::position(text).map_err(ApiError::invalid),
    }
}

impl From<Error> for ApiError {
    fn from(error: Error) -> Self {
        let status = match error {
            Error::Unreachable { .. } | Error::Unanswered { .. } => StatusCode::SERVICE_UNAVAILABLE,
            _ if error.code() == Some(ErrorCode::SaslAuthenticationFailed.code()) => {
                return Self::new(
                    StatusCode::UNAUTHORIZED,
                    "the user name, the password or the mechanism is wrong",
                );
            }
            _ => StatusCode::UNPROCESSABLE_ENTITY,
        };
        Self::new(status, error.to_string())
    }
}

impl From<Failure> for ApiError {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Said(why) => {
                Self::new(StatusCode::UNPROCESSABLE_ENTITY, without_command_hint(&why))
            }
            // The others concern standard output, which no handler uses.
            _ => Self::internal(),
        }
    }
}

/// A request's parameters: the query string of a GET, or the JSON object of a POST. All are strings, so that no number is rounded.
#[derive(Debug)]
pub(super) struct Params(pub(super) BTreeMap<String, String>);

impl Params {
    /// Rejects a parameter that is not `known`, because ignoring a misspelled one could widen an action.
    pub(super) fn of(request: &Request, known: &[&str]) -> Result<Self, ApiError> {
        let Some(body) = request.body() else {
            let message = format!("the request is larger than {} MiB", MAX_BODY_BYTES >> 20);
            return Err(ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, message));
        };
        let query = web::query(request.uri().query()).map_err(ApiError::invalid)?;
        let params = match *request.method() {
            Method::POST if !query.is_empty() => {
                return Err(ApiError::invalid("a POST takes its parameters in the body"));
            }
            Method::POST => serde_json::from_slice(body).map_err(|error| {
                ApiError::invalid(format!(
                    "the body must be a JSON object of strings: {error}"
                ))
            })?,
            _ => BTreeMap::from_iter(query),
        };
        match params.keys().find(|name| !known.contains(&name.as_str())) {
            Some(name) => Err(ApiError::invalid(format!(
                "unknown parameter '{name}': use {known:?}"
            ))),
            None => Ok(Self(params)),
        }
    }

    /// An empty field of a form counts as missing.
    pub(super) fn get(&self, name: &str) -> Option<&str> {
        let value = self.0.get(name).map(String::as_str);
        value.filter(|value| !value.is_empty())
    }

    pub(super) fn required(&self, name: &str) -> Result<&str, ApiError> {
        let missing = || ApiError::invalid(format!("the parameter '{name}' is missing"));
        self.get(name).ok_or_else(missing)
    }

    pub(super) fn parsed<T: FromStr>(&self, name: &str) -> Result<Option<T>, ApiError> {
        let parse = |text: &str| {
            let invalid =
                |_| ApiError::invalid(format!("'{text}' is not a valid value for '{name}'"));
            text.trim().parse().map_err(invalid)
        };
        self.get(name).map(parse).transpose()
    }

    pub(super) fn flag(&self, name: &str) -> Result<bool, ApiError> {
        Ok(self.parsed(name)?.unwrap_or(false))
    }

    /// Returns a test for names that contain the parameter `q`, in any case.
    pub(super) fn filter(&self) -> impl Fn(&str) -> bool {
        let wanted = self.get("q").unwrap_or_default().trim().to_lowercase();
        move |name| wanted.is_empty() || name.to_lowercase().contains(&wanted)
    }

    /// Returns the page of `items` that the parameter `name` selects, or the last one, with a document that lacks only its `rows`.
    pub(super) fn page<'a, T>(
        &self,
        name: &str,
        items: &'a [T],
    ) -> Result<(&'a [T], Value), ApiError> {
        let pages = items.len().div_ceil(PAGE_ROWS).max(1);
        let page = self.parsed(name)?.unwrap_or(1_usize).clamp(1, pages);
        let rows = items.chunks(PAGE_ROWS).nth(page - 1).unwrap_or_default();
        Ok((
            rows,
            json!({"total": items.len(), "page": page, "pages": pages}),
        ))
    }
}

/// Turns every integer into a string, because JavaScript rounds those above 2^53.
pub(super) fn quote_integers(value: &mut Value) {
    match value {
        Value::Number(number) if !number.is_f64() => *value = number.to_string().into(),
        Value::Array(items) => items.iter_mut().for_each(quote_integers),
        Value::Object(fields) => fields.values_mut().for_each(quote_integers),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_become_exact_strings() {
        let mut value = json!({"a": [73_314_510_714_175_488_i64, -1, 0.5, null]});
        quote_integers(&mut value);
        assert_eq!(value, json!({"a": ["73314510714175488", "-1", 0.5, null]}));
    }

    #[test]
    fn a_page_beyond_the_end_is_the_last() {
        let items = Vec::from_iter(0..=PAGE_ROWS);
        let params = |page: &str| Params([("page".to_owned(), page.to_owned())].into());
        assert_eq!(params("9").page("page", &items).unwrap().0, [PAGE_ROWS]);
        assert_eq!(params("0").page("page", &items).unwrap().0.len(), PAGE_ROWS);
        assert!(params("1").page("page", &items[..0]).unwrap().0.is_empty());
        assert!(params("-1").page("page", &items).is_err());
    }

    #[test]
    fn an_error_recommends_no_command() {
        let failure = Failure::Said("there is no queue q; see `highwater queues list`".into());
        assert_eq!(ApiError::from(failure).message, "there is no queue q");
        assert_eq!(
            without_command_hint("it has workers; stop them"),
            "it has workers; stop them"
        );
    }
}
