//! An in-memory schema registry, with the routes that clients need. It does not check compatibility.

mod routes;
mod store;

use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use highwater::http::{self, Limits, Service, StatusCode};
use highwater_io_real::net;
use serde_json::{Value, json};

use crate::sandbox_api::{LIMITS, check_origin};
use crate::schema::{MAX_SCHEMA_BYTES, SchemaId};
use store::Store;

const CONTENT_TYPE: &str = "application/vnd.schemaregistry.v1+json";

/// The status, the API's error code, and a message.
#[derive(PartialEq, Eq, Debug)]
struct Rejection<'a>(StatusCode, u16, &'a str);

type Outcome<T = Value> = Result<T, Rejection<'static>>;

fn invalid(why: &str) -> Rejection<'_> {
    Rejection(StatusCode::UNPROCESSABLE_ENTITY, 42201, why)
}

#[derive(Default)]
pub(crate) struct Registry(Mutex<Store>);

impl Registry {
    fn store(&self) -> MutexGuard<'_, Store> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn register(
        &self,
        subject: &str,
        format: &str,
        schema: &str,
    ) -> Result<(), &'static str> {
        let body = json!({"schemaType": format, "schema": schema});
        self.store()
            .register(subject, &body)
            .map(drop)
            .map_err(|Rejection(.., why)| why)
    }

    pub(crate) fn contains(&self, id: SchemaId) -> bool {
        let found = match id {
            SchemaId::Number(id) => self.store().schema("id", &id.into()),
            SchemaId::Guid(id) => self.store().schema("guid", &id.to_string().into()),
        };
        found.is_ok()
    }

    fn handle(&self, request: &http::Request) -> Outcome {
        check_origin(request).map_err(|why| Rejection(StatusCode::FORBIDDEN, 403, why))?;
        let too_large = Rejection(
            StatusCode::PAYLOAD_TOO_LARGE,
            413,
            "the schema is too large",
        );
        let body = request.body().as_ref().ok_or(too_large)?;
        let (method, uri) = (request.method().as_str(), request.uri());
        routes::respond(
            &mut self.store(),
            method,
            uri.path(),
            uri.query().unwrap_or_default(),
            body,
        )
    }
}

impl Service for Registry {
    fn respond(
        &self,
        request: http::Request,
    ) -> Pin<Box<dyn Future<Output = http::Response> + Send + '_>> {
        Box::pin(async move { encode(self.handle(&request)) })
    }

    fn reject(&self, status: StatusCode, reason: &str) -> http::Response {
        encode(Err(Rejection(status, status.as_u16(), reason)))
    }
}

fn encode(outcome: Result<Value, Rejection<'_>>) -> http::Response {
    let (status, body) = match outcome {
        Ok(Value::String(schema)) => return http::response(StatusCode::OK, CONTENT_TYPE, schema),
        Ok(body) => (StatusCode::OK, body),
        Err(Rejection(status, code, message)) => {
            (status, json!({"error_code": code, "message": message}))
        }
    };
    http::response(status, CONTENT_TYPE, format!("{body}\n"))
}

/// Serves connections until the listener breaks, and returns that error.
pub(crate) async fn serve(listener: net::Listener, registry: Arc<Registry>) -> io::Error {
    let limits = Limits {
        max_body_bytes: MAX_SCHEMA_BYTES,
        ..LIMITS
    };
    http::serve(listener, None, limits, registry).await
}
