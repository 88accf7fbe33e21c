//! DescribeUserScramCredentials and AlterUserScramCredentials (KIP-554), and SASL requests on a listener without SASL.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::vec::Vec;

use crate::command::Record;
use crate::controller::{Changes, Controller, Ruling};
use crate::error::{ErrorCode, Reject};
use crate::handlers::once::{once, repeated};
use crate::protocol::{Decided, Response};
use crate::security::{
    MAX_ENTRIES, MAX_NAME_BYTES, SCRAM_ITERATIONS, ScramCredential, ScramCredentials,
    ScramMechanism,
};
use crate::turn::Turn;
use crate::wire::Str;
use crate::wire::generated::alter_user_scram_credentials_request::ScramCredentialUpsertion;
use crate::wire::generated::alter_user_scram_credentials_response::AlterUserScramCredentialsResult;
use crate::wire::generated::describe_user_scram_credentials_response::{
    CredentialInfo, DescribeUserScramCredentialsResult,
};
use crate::wire::generated::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
    DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
    SaslAuthenticateResponse, SaslHandshakeResponse, ScramCredentialRecord,
};

const REPEATED: &str = "the user appears more than once in the request";

/// A listener with SASL handles its SASL requests in the driver.
pub(crate) fn unexpected_sasl_handshake() -> Response {
    Response::SaslHandshake(SaslHandshakeResponse {
        error_code: ErrorCode::IllegalSaslState.code(),
        ..Default::default()
    })
}

pub(crate) fn unexpected_sasl_authenticate() -> Response {
    Response::SaslAuthenticate(SaslAuthenticateResponse {
        error_code: ErrorCode::IllegalSaslState.code(),
        error_message: Some(Str::from_static("no SASL exchange is in progress")),
        ..Default::default()
    })
}

pub(crate) fn describe_user_scram_credentials(
    turn: &Turn<'_>,
    request: &DescribeUserScramCredentialsRequest,
) -> Response {
    let users = &turn.image.security.credentials.users;
    let mut names = Vec::from_iter(request.users.iter().flatten().map(|user| &user.name));
    if names.is_empty() {
        names.extend(users.keys());
    }
    let duplicates = repeated(names.iter().copied());
    let rows = once(&names, |name| **name).map(|&name| {
        let row = DescribeUserScramCredentialsResult {
            user: name.detach(),
            error_message: None,
            ..Default::default()
        };
        let (code, why) = match users.get(name) {
            _ if duplicates.contains(name) => (ErrorCode::DuplicateResource, REPEATED),
            None => (
                ErrorCode::ResourceNotFound,
                "the user has no SCRAM credential",
            ),
            Some(credentials) => {
                let infos = credentials
                    .iter()
                    .map(|(mechanism, credential)| CredentialInfo {
                        mechanism: *mechanism as i8,
                        iterations: credential.iterations,
                        ..Default::default()
                    });
                return DescribeUserScramCredentialsResult {
                    credential_infos: infos.collect(),
                    ..row
                };
            }
        };
        DescribeUserScramCredentialsResult {
            error_code: code.code(),
            error_message: Some(Str::from_static(why)),
            ..row
        }
    });
    Response::DescribeUserScramCredentials(DescribeUserScramCredentialsResponse {
        results: rows.collect(),
        error_message: None,
        ..Default::default()
    })
}

/// A user's change: the mechanism's number, and the new credential unless it is a deletion.
type Change<'a> = (i8, Option<&'a ScramCredentialUpsertion>);

fn by_user(request: &AlterUserScramCredentialsRequest) -> BTreeMap<&Str, Vec<Change<'_>>> {
    let deletions = request
        .deletions
        .iter()
        .map(|one| (&one.name, (one.mechanism, None)));
    let upsertions = request
        .upsertions
        .iter()
        .map(|one| (&one.name, (one.mechanism, Some(one))));
    let mut users: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (user, change) in deletions.chain(upsertions) {
        users.entry(user).or_default().push(change);
    }
    users
}

pub(crate) fn alter_user_scram_credentials(
    controller: &mut Controller,
    turn: &mut Turn<'_>,
    request: &AlterUserScramCredentialsRequest,
) -> Ruling<AlterUserScramCredentialsResponse> {
    let mut response = request.unanswered(0);
    let mut changes = Changes::new(false);
    let existing = &controller.planned(turn.image).security.credentials;
    let mut count = existing.users.len();
    for ((user, wanted), row) in by_user(request).into_iter().zip(&mut response.results) {
        (row.error_code, row.error_message) = changes.plan(|| {
            let [change] = wanted[..] else {
                return Err(Reject::new(ErrorCode::DuplicateResource, REPEATED));
            };
            let record = plan(existing, user, change)?;
            if !existing.users.contains_key(user) {
                count += 1;
                if count > MAX_ENTRIES {
                    return Err(Reject::new(
                        ErrorCode::PolicyViolation,
                        format!("a cluster can have at most {MAX_ENTRIES} SCRAM users"),
                    ));
                }
            }
            Ok(Vec::from([record]))
        });
    }
    (response, controller.maybe_propose(turn, changes.records()))
}

fn plan(
    existing: &ScramCredentials,
    user: &Str,
    (mechanism, new): Change<'_>,
) -> Result<Record, Reject> {
    let unacceptable = |why: &str| Err(Reject::new(ErrorCode::UnacceptableCredential, why));
    if user.is_empty() || user.len() > MAX_NAME_BYTES {
        return unacceptable("a user name must have 1 to 1024 bytes");
    }
    let mechanism = ScramMechanism::from_code(mechanism).ok_or_else(|| {
        Reject::new(
            ErrorCode::UnsupportedSaslMechanism,
            "unknown SCRAM mechanism",
        )
    })?;
    match new {
        None if existing.get(user, mechanism).is_none() => Err(Reject::new(
            ErrorCode::ResourceNotFound,
            format!("the user has no {} credential", mechanism.name()),
        )),
        None => Ok(Record::ScramCredential(ScramCredentialRecord {
            user: user.detach(),
            mechanism: mechanism as i8,
            removed: true,
            ..Default::default()
        })),
        Some(new) if !SCRAM_ITERATIONS.contains(&new.iterations) => {
            unacceptable("iterations must be from 4096 to 16384")
        }
        Some(new) if new.salt.len() > MAX_NAME_BYTES => {
            unacceptable("the salt is longer than 1024 bytes")
        }
        Some(new) if new.salted_password.is_empty() => unacceptable("the salted password is empty"),
        Some(new) => {
            Ok(
                ScramCredential::derive(mechanism, &new.salted_password, &new.salt, new.iterations)
                    .to_record(user, mechanism),
            )
        }
    }
}

impl Decided for AlterUserScramCredentialsRequest {
    fn unanswered(&self, _: i16) -> AlterUserScramCredentialsResponse {
        let rows = by_user(self)
            .into_keys()
            .map(|user| AlterUserScramCredentialsResult {
                user: user.detach(),
                error_message: None,
                ..Default::default()
            });
        AlterUserScramCredentialsResponse {
            results: rows.collect(),
            ..Default::default()
        }
    }
}
