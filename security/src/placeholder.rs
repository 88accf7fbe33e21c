//! Finds the `${...}` that Java would expand: in a setting, in a JAAS file, and in a mapping rule.
//!
//! ```
//! let text = highwater_security::placeholder::expand("a${env:B}c", |found| {
//!     Ok::<_, ()>(found.reference().map(|reference| reference.key.to_lowercase()))
//! });
//! assert_eq!(text.as_deref(), Ok("abc"));
//! ```

/// The text between `${` and the next `}`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Placeholder<'a> {
    /// The text.
    pub name: &'a str,
}

/// A placeholder for a config provider: `${PROVIDER:KEY}` or `${PROVIDER:PATH:KEY}` (KIP-297).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Reference<'a> {
    /// A name in `config.providers`.
    pub provider: &'a str,
    /// The file or the directory. Empty if the placeholder has none.
    pub path: &'a str,
    /// The property, the file's name or the variable.
    pub key: &'a str,
}

impl<'a> Placeholder<'a> {
    /// Returns its parts, if it has a provider's form.
    pub fn reference(self) -> Option<Reference<'a>> {
        let (provider, rest) = self.name.split_once(':')?;
        let (path, key) = rest.split_once(':').unwrap_or(("", rest));
        Some(Reference {
            provider,
            path,
            key,
        })
    }
}

/// Replaces each placeholder by what `resolve` returns, or keeps it for `None`. A replacement is not expanded again.
///
/// # Errors
/// The first error of `resolve`.
pub fn expand<E>(
    text: &str,
    mut resolve: impl FnMut(Placeholder<'_>) -> Result<Option<String>, E>,
) -> Result<String, E> {
    let (mut expanded, mut rest) = (String::new(), text);
    while let Some((before, after)) = rest.split_once("${")
        && let Some((name, after)) = after.split_once('}')
    {
        expanded.push_str(before);
        match resolve(Placeholder { name })? {
            Some(value) => expanded.push_str(&value),
            None => expanded.extend(["${", name, "}"]),
        }
        rest = after;
    }
    Ok(expanded + rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_placeholder_is_replaced_once() {
        let parts = |found: Placeholder<'_>| {
            let reference = found.reference();
            Ok::<_, ()>(
                reference.map(|one| format!("<{}|{}|{}>${{a:b}}", one.provider, one.path, one.key)),
            )
        };
        for (text, expected) in [
            ("${env:A}", "<env||A>${a:b}"),
            ("x${f:/p:k:l}y${plain}", "x<f|/p|k:l>${a:b}y${plain}"),
            ("$ {a:b} ${a:b", "$ {a:b} ${a:b"),
        ] {
            assert_eq!(expand(text, parts).as_deref(), Ok(expected));
        }
    }
}
