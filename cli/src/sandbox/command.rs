//! Runs a user's command with the addresses of a sandbox.

use std::ffi::OsString;
use std::io::{self, ErrorKind, Write};
use std::os::unix::process::ExitStatusExt;
use std::process::Command;
use std::time::Duration;

use highwater_io_real::{clock, process};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::out::escape;

/// The values that a command gets, each with its placeholder and its environment variable.
#[derive(Clone)]
pub(crate) struct Variables(Vec<(&'static str, &'static str, String)>);

impl Variables {
    pub(crate) fn new(bootstrap: &str, registry: &str) -> Self {
        Self(Vec::new())
            .with("{bootstrap}", "KAFKA_BOOTSTRAP_SERVERS", bootstrap)
            .with("{bootstrap}", "SPRING_KAFKA_BOOTSTRAP_SERVERS", bootstrap)
            .with("{registry}", "SCHEMA_REGISTRY_URL", registry)
    }

    pub(crate) fn with(
        mut self,
        placeholder: &'static str,
        name: &'static str,
        value: impl ToString,
    ) -> Self {
        self.0.push((placeholder, name, value.to_string()));
        self
    }

    pub(crate) fn expand(&self, text: &str) -> String {
        self.replace(text, str::to_owned)
    }

    fn replace(&self, text: &str, quote: fn(&str) -> String) -> String {
        self.0
            .iter()
            .fold(text.to_owned(), |text, (placeholder, _, value)| {
                text.replace(placeholder, &quote(value))
            })
    }

    /// Returns the command for a program and its arguments.
    pub(crate) fn command(&self, words: &[OsString]) -> Command {
        let mut words = words.iter().map(|word| {
            word.to_str()
                .map_or_else(|| word.clone(), |word| self.expand(word).into())
        });
        let mut command = Command::new(words.next().unwrap_or_default());
        command
            .args(words)
            .envs(self.0.iter().map(|(_, name, value)| (name, value)));
        command
    }

    /// Returns the command for a shell script.
    pub(crate) fn shell(&self, script: &str) -> Command {
        let mut command = self.command(&["/bin/sh".into(), "-c".into()]);
        // A list of addresses stays unquoted, because the script may have its own quotes around `{bootstrap}`.
        let quote = |list: &str| Vec::from_iter(list.split(',').map(shell_quoted)).join(",");
        command.arg(self.replace(script, quote));
        command
    }
}

/// Returns `word` as one word of a script. A word with a NUL becomes a NUL, so that starting the script fails.
pub(crate) fn shell_quoted(word: &str) -> String {
    shlex::try_quote(word).map_or_else(|_| "\0".to_owned(), Into::into)
}

/// Writes a line to stderr. `eprintln!` would panic if that is a closed pipe.
pub(crate) fn say(line: &str) {
    let _ = writeln!(io::stderr(), "{line}");
}

/// Runs the command to its end, and returns its exit code as a shell would. The first signal to this process sends it SIGTERM, and the
/// second SIGKILL.
pub(super) async fn run(mut command: Command) -> i32 {
    let pid = std::cell::Cell::new(None);
    let wait = async {
        let mut child = command.spawn()?;
        pid.set(Some(Pid::from_raw(child.id() as i32)));
        loop {
            match child.try_wait()? {
                Some(status) => return io::Result::Ok(status),
                None => clock::sleep(Duration::from_millis(20)).await,
            }
        }
    };
    let forward = async {
        process::terminated().await;
        let _ = pid.get().map(|pid| kill(pid, Signal::SIGTERM));
        process::terminated_again().await;
        let _ = pid.get().map(|pid| kill(pid, Signal::SIGKILL));
        std::future::pending().await
    };
    // `forward` comes first, so that its handlers are installed before the command starts.
    let ended = tokio::select! {
        biased;
        never = forward => never,
        ended = wait => ended,
    };
    match ended {
        Ok(status) => status
            .code()
            .unwrap_or_else(|| 128 + status.signal().unwrap_or(0)),
        Err(error) => {
            say(&escape(&format!(
                "highwater: cannot run {}: {error}",
                command.get_program().display()
            )));
            if error.kind() == ErrorKind::NotFound {
                127
            } else {
                126
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_reaches_a_script_unchanged() {
        let variables = Variables::new("a:1,b:2", "it's $a, \"b\"");
        let output = variables
            .shell(r#"printf '%s|' "{bootstrap}" {registry}"#)
            .output();
        assert_eq!(output.unwrap().stdout, b"a:1,b:2|it's $a, \"b\"|");
        assert!(
            Command::new("/bin/sh")
                .args(["-c", &shell_quoted("a\0b")])
                .output()
                .is_err()
        );
    }
}
