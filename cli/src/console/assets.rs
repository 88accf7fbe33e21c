//! The files of the web application, which are part of the binary.

use highwater::http::header::{ALLOW, HeaderValue};
use highwater::http::{self, Method, Request, Response, StatusCode};

const HTML: &str = "text/html; charset=utf-8";
const SCRIPT: &str = "text/javascript; charset=utf-8";

/// The paths that `app.js` has a view for.
const PAGES: &[&str] = &[
    "/", "/topics", "/topic", "/groups", "/group", "/queues", "/queue", "/broker", "/acls",
    "/faults", "/manual",
];

macro_rules! assets {
    ($($name:literal: $media_type:expr,)*) => {
        &[$((concat!("/assets/", $name), $media_type, include_str!(concat!("assets/", $name)))),*]
    };
}

const ASSETS: &[(&str, &str, &str)] = assets![
    "acls.js": SCRIPT,
    "actions.js": SCRIPT,
    "api.js": SCRIPT,
    "app.js": SCRIPT,
    "broker.js": SCRIPT,
    "chart.js": SCRIPT,
    "configs.js": SCRIPT,
    "dom.js": SCRIPT,
    "faults.js": SCRIPT,
    "fields.js": SCRIPT,
    "format.js": SCRIPT,
    "groups.js": SCRIPT,
    "icon.svg": "image/svg+xml",
    "json.js": SCRIPT,
    "manual.js": SCRIPT,
    "overview.js": SCRIPT,
    "records.js": SCRIPT,
    "style.css": "text/css; charset=utf-8",
    "topics.js": SCRIPT,
    // A symbolic link to the manual's page, because `cargo package` takes no file from outside the package.
    "troubleshooting.txt": "text/plain; charset=utf-8",
];

pub(super) fn respond(request: &Request) -> Response {
    if ![Method::GET, Method::HEAD].contains(request.method()) {
        let mut response = http::response(
            StatusCode::METHOD_NOT_ALLOWED,
            "text/plain",
            "a page needs GET\n".to_owned(),
        );
        response
            .headers_mut()
            .insert(ALLOW, HeaderValue::from_static("GET, HEAD"));
        return response;
    }
    let (path, page) = (request.uri().path(), include_str!("assets/index.html"));
    let (status, media_type, body) = match ASSETS.iter().find(|asset| asset.0 == path) {
        Some(&(_, media_type, body)) => (StatusCode::OK, media_type, body),
        None if PAGES.contains(&path) => (StatusCode::OK, HTML, page),
        None => (StatusCode::NOT_FOUND, HTML, page),
    };
    http::response(status, media_type, body.to_owned())
}
