//! `highwater users`: SCRAM credentials (KIP-554).

use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use highwater_client::{Client, Whom};
use highwater_core::security::ScramMechanism;
use highwater_core::wire::generated::alter_user_scram_credentials_request::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use highwater_core::wire::generated::{
    AlterUserScramCredentialsRequest, DescribeUserScramCredentialsRequest,
};
use highwater_io_real::entropy;
use highwater_security::sasl::salted_password;
use serde_json::json;

use crate::acls::first_error;
use crate::out::Failure;
use crate::reach::Reach;
use crate::text;

#[derive(Args, Debug)]
pub(crate) struct Users {
    #[command(flatten)]
    reach: Reach,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// List the users, with their mechanisms.
    List,
    /// Create a user, or change a user's password.
    #[command(visible_alias = "create")]
    Set {
        /// The user's name.
        user: String,
        /// The file whose first line is the password, or - for standard input. There is no option for the password itself, because other users could see it.
        #[arg(long, value_name = "FILE", default_value = "-")]
        password_file: PathBuf,
        /// SCRAM-SHA-256 or SCRAM-SHA-512 [default: the mechanisms that the user has, or SCRAM-SHA-512].
        #[arg(long, value_parser = mechanism)]
        mechanism: Option<ScramMechanism>,
        /// The iterations of the password hash.
        #[arg(long, default_value_t = 4096, value_parser = clap::value_parser!(i32).range(4096..=16384))]
        iterations: i32,
    },
    /// Delete a user's credentials. The user's ACLs and quotas stay.
    Delete {
        /// The user's name.
        user: String,
        /// Delete only this mechanism's credential.
        #[arg(long, value_parser = mechanism)]
        mechanism: Option<ScramMechanism>,
    },
}

fn mechanism(text: &str) -> Result<ScramMechanism, &'static str> {
    ScramMechanism::ALL
        .into_iter()
        .find(|one| one.name().eq_ignore_ascii_case(text))
        .ok_or("expected SCRAM-SHA-256 or SCRAM-SHA-512")
}

pub(crate) async fn users(command: Users) -> Result<(), Failure> {
    let client = &mut command.reach.client()?;
    let mut out = command.reach.out();
    match command.command {
        Command::List => {
            let rows = credentials(client).await?.into_iter().map(|(user, mechanism, iterations)| json!({"user": user, "mechanism": mechanism.name(), "iterations": iterations}));
            out.rows(&["user", "mechanism", "iterations"], &Vec::from_iter(rows))?;
        }
        Command::Set {
            user,
            password_file,
            mechanism,
            iterations,
        } => {
            let password = read_password(&password_file).map_err(Failure::Said)?;
            let mut mechanisms = mechanisms(client, &user, mechanism).await?;
            if mechanisms.is_empty() {
                mechanisms.push(ScramMechanism::Sha512);
            }
            // A request may name a user only once.
            for &mechanism in &mechanisms {
                let salt = entropy::bytes16();
                let upsertion = ScramCredentialUpsertion {
                    name: user.as_str().into(),
                    mechanism: mechanism as i8,
                    iterations,
                    salted_password: salted_password(mechanism, &password, &salt, iterations)
                        .into(),
                    salt: salt.to_vec().into(),
                    ..Default::default()
                };
                alter(
                    client,
                    &format!("set user {user}"),
                    AlterUserScramCredentialsRequest {
                        upsertions: vec![upsertion],
                        ..Default::default()
                    },
                )
                .await?;
            }
            let names = Vec::from_iter(mechanisms.iter().map(|one| one.name()));
            out.say(
                &format!("set the password of {user} for {}", names.join(" and ")),
                &json!({"user": user, "mechanisms": names}),
            )?;
        }
        Command::Delete { user, mechanism } => {
            let mechanisms = mechanisms(client, &user, mechanism).await?;
            if mechanisms.is_empty() {
                return Err(Failure::Said(format!(
                    "no user '{user}': see `highwater users list`"
                )));
            }
            for &mechanism in &mechanisms {
                let deletion = ScramCredentialDeletion {
                    name: user.as_str().into(),
                    mechanism: mechanism as i8,
                    ..Default::default()
                };
                alter(
                    client,
                    &format!("delete user {user}"),
                    AlterUserScramCredentialsRequest {
                        deletions: vec![deletion],
                        ..Default::default()
                    },
                )
                .await?;
            }
            let names = Vec::from_iter(mechanisms.iter().map(|one| one.name()));
            out.say(
                &format!(
                    "deleted the credential of {user} for {}",
                    names.join(" and ")
                ),
                &json!({"user": user, "mechanisms": names}),
            )?;
        }
    }
    out.flush()
}

fn read_password(path: &Path) -> Result<String, String> {
    if path == Path::new("-") && std::io::stdin().is_terminal() {
        return Err(
            "a terminal would show the password: pipe it to standard input, or use --password-file"
                .to_owned(),
        );
    }
    let text = text::read(path)?;
    text.lines()
        .next()
        .filter(|line| !line.is_empty())
        .map(str::to_owned)
        .ok_or_else(|| "the password is empty".to_owned())
}

/// Returns each credential's user, mechanism and iterations.
async fn credentials(client: &mut Client) -> Result<Vec<(String, ScramMechanism, i32)>, Failure> {
    let request = DescribeUserScramCredentialsRequest {
        users: Some(Vec::new()),
        ..Default::default()
    };
    let response = client
        .ask(Whom::Anyone, "list users", &request, |response| {
            (response.error_code, response.error_message.clone())
        })
        .await?;
    let mut all = Vec::from_iter(response.results.iter().flat_map(|row| {
        row.credential_infos.iter().filter_map(|info| {
            Some((
                row.user.to_string(),
                ScramMechanism::from_code(info.mechanism)?,
                info.iterations,
            ))
        })
    }));
    all.sort();
    Ok(all)
}

/// Returns the chosen mechanism, or all that the user has, so that no old password stays valid.
async fn mechanisms(
    client: &mut Client,
    user: &str,
    chosen: Option<ScramMechanism>,
) -> Result<Vec<ScramMechanism>, Failure> {
    match chosen {
        Some(mechanism) => Ok(vec![mechanism]),
        None => Ok(credentials(client)
            .await?
            .into_iter()
            .filter(|(name, ..)| name == user)
            .map(|(_, mechanism, _)| mechanism)
            .collect()),
    }
}

async fn alter(
    client: &mut Client,
    what: &str,
    request: AlterUserScramCredentialsRequest,
) -> Result<(), Failure> {
    client
        .ask(Whom::Anyone, what, &request, |response| {
            first_error(
                response
                    .results
                    .iter()
                    .map(|row| (row.error_code, &row.error_message)),
            )
        })
        .await?;
    Ok(())
}
