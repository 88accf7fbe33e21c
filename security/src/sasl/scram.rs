//! SCRAM's key derivation, and the users that a new cluster starts with.

use std::num::NonZeroU32;

use highwater_core::security::{SCRAM_ITERATIONS, ScramCredential, ScramMechanism};
use ring::pbkdf2;

use super::messages::base64;

/// Returns RFC 5802's SaltedPassword. As in Kafka, the password is not normalized.
pub fn salted_password(
    mechanism: ScramMechanism,
    password: &str,
    salt: &[u8],
    iterations: i32,
) -> Vec<u8> {
    let algorithm = match mechanism {
        ScramMechanism::Sha256 => pbkdf2::PBKDF2_HMAC_SHA256,
        ScramMechanism::Sha512 => pbkdf2::PBKDF2_HMAC_SHA512,
    };
    let iterations = NonZeroU32::new(iterations.unsigned_abs()).unwrap_or(NonZeroU32::MIN);
    let mut salted = vec![0; mechanism.key_len()];
    pbkdf2::derive(
        algorithm,
        iterations,
        salt,
        password.as_bytes(),
        &mut salted,
    );
    salted
}

pub(super) fn credential(
    mechanism: ScramMechanism,
    password: &str,
    salt: &[u8],
    iterations: i32,
) -> ScramCredential {
    ScramCredential::derive(
        mechanism,
        &salted_password(mechanism, password, salt, iterations),
        salt,
        iterations,
    )
}

pub(super) fn xor(a: &[u8], b: &[u8]) -> Vec<u8> {
    a.iter().zip(b).map(|(a, b)| a ^ b).collect()
}

/// Parses a comma-separated list in the syntax of `kafka-storage format --add-scram`:
/// `SCRAM-SHA-512=[name=admin,password=secret]`.
///
/// # Errors
/// Says what is wrong without quoting the text.
pub fn initial_users(
    text: &str,
    mut new_salt: impl FnMut() -> [u8; 16],
) -> Result<Vec<(String, ScramMechanism, ScramCredential)>, &'static str> {
    const SYNTAX: &str = "expected SCRAM-SHA-256 or SCRAM-SHA-512, then =[name=NAME,password=PASSWORD]. A password cannot contain ',' or ']'";
    let mut users = Vec::new();
    for item in text.trim().strip_suffix(']').ok_or(SYNTAX)?.split(']') {
        let (name, options) = item
            .trim_start_matches([',', ' '])
            .split_once("=[")
            .ok_or(SYNTAX)?;
        let mechanism = ScramMechanism::ALL
            .into_iter()
            .find(|one| one.name() == name)
            .ok_or(SYNTAX)?;
        let (mut user, mut password, mut salt, mut salted, mut iterations) =
            (None, None, None, None, *SCRAM_ITERATIONS.start());
        for option in options.split(',') {
            let (key, value) = option.split_once('=').ok_or(SYNTAX)?;
            let value = value
                .strip_prefix('"')
                .and_then(|value| value.strip_suffix('"'))
                .unwrap_or(value);
            match key.trim() {
                _ if value.is_empty() => return Err(SYNTAX),
                "name" => user = Some(value),
                "password" => password = Some(value),
                "salt" => salt = Some(base64(value)?),
                "saltedpassword" => salted = Some(base64(value)?),
                "iterations" => {
                    let count = value
                        .parse()
                        .ok()
                        .filter(|count| SCRAM_ITERATIONS.contains(count));
                    iterations = count.ok_or("iterations must be from 4096 to 16384")?;
                }
                _ => return Err(SYNTAX),
            }
        }
        let credential = match (password, salted, salt) {
            (Some(password), None, salt) => credential(
                mechanism,
                password,
                &salt.unwrap_or_else(|| new_salt().into()),
                iterations,
            ),
            (None, Some(salted), Some(salt)) => {
                ScramCredential::derive(mechanism, &salted, &salt, iterations)
            }
            _ => return Err("a user needs either password, or saltedpassword and salt"),
        };
        users.push((user.ok_or(SYNTAX)?.to_owned(), mechanism, credential));
    }
    Ok(users)
}
