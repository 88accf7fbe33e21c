//! What a command prints, for people or for programs, and how it fails.

use std::borrow::Cow;
use std::cell::RefCell;
use std::fmt::Write as _;
use std::io::{self, BufWriter, ErrorKind, Stdout, Write};

use clap::ValueEnum;
use highwater_client::shell::is_unprintable;
use serde_json::Value;
use unicode_width::UnicodeWidthStr;

/// The output format.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
pub(crate) enum Format {
    /// Text, with aligned columns.
    #[default]
    Text,
    /// One JSON document, or one per line for a stream of records.
    Json,
}

/// Why a command ends early.
#[derive(Debug)]
pub(crate) enum Failure {
    /// The text says what is wrong, and what to do next.
    Said(String),
    /// Something is wrong, and was said already.
    Told,
    /// A test has no verdict, and has said why.
    Unknown,
    /// Nobody reads the output any more, as after `| head`: that is no error.
    Closed,
}

impl Failure {
    /// Escapes the control characters in the message, which may quote a broker or the user.
    pub(crate) fn escaped(self) -> Self {
        match self {
            Self::Said(why) => Self::Said(escape(&why).into_owned()),
            other => other,
        }
    }
}

impl From<highwater_client::Error> for Failure {
    fn from(error: highwater_client::Error) -> Self {
        Self::Said(error.to_string())
    }
}

/// Errors of standard output.
impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            ErrorKind::BrokenPipe => Self::Closed,
            _ => Self::Said(format!("cannot write to standard output: {error}")),
        }
    }
}

/// Standard output.
#[derive(Debug)]
pub(crate) struct Out {
    pub(crate) format: Format,
    to: BufWriter<Stdout>,
}

impl Out {
    pub(crate) fn new(format: Format) -> Self {
        Self {
            format,
            to: BufWriter::new(io::stdout()),
        }
    }

    pub(crate) fn is_json(&self) -> bool {
        self.format == Format::Json
    }

    /// Bytes as they are, and the end of a line.
    pub(crate) fn line(&mut self, bytes: impl AsRef<[u8]>) -> Result<(), Failure> {
        self.to.write_all(bytes.as_ref())?;
        Ok(self.to.write_all(b"\n")?)
    }

    /// A document for programs, in one line.
    pub(crate) fn json(&mut self, value: &Value) -> Result<(), Failure> {
        self.line(&*escape_json(&value.to_string()))
    }

    /// Prints a line of text that may contain names, with control characters escaped.
    pub(crate) fn text(&mut self, text: &str) -> Result<(), Failure> {
        self.line(&*escape(text))
    }

    /// What was done: a sentence for people, a document for programs.
    pub(crate) fn say(&mut self, text: &str, value: &Value) -> Result<(), Failure> {
        match self.format {
            Format::Text => self.text(text),
            Format::Json => self.json(value),
        }
    }

    /// Rows of the same kind: for people in columns, each headed by the name that it has for programs.
    pub(crate) fn rows(&mut self, columns: &[&str], rows: &[Value]) -> Result<(), Failure> {
        if self.is_json() {
            return self.json(&Value::from(rows));
        }
        for line in table(columns, rows) {
            self.line(line)?;
        }
        Ok(())
    }

    /// Everything printed so far is on its way.
    pub(crate) fn flush(&mut self) -> Result<(), Failure> {
        Ok(self.to.flush()?)
    }
}

/// Lines of aligned columns; numbers stand at the right.
pub(crate) fn table(columns: &[&str], rows: &[Value]) -> Vec<String> {
    let heads = columns
        .iter()
        .map(|name| name.replace('_', "-").to_uppercase());
    let mut lines: Vec<Vec<String>> = vec![heads.collect()];
    lines.extend(
        rows.iter()
            .map(|row| columns.iter().map(|name| cell(&row[*name])).collect()),
    );
    let width = |at: usize| lines.iter().map(|line| line[at].width()).max().unwrap_or(0);
    let widths: Vec<usize> = (0..columns.len()).map(width).collect();
    let right: Vec<bool> = columns
        .iter()
        .map(|name| rows.iter().any(|row| row[*name].is_number()))
        .collect();
    let aligned = lines.iter().map(|line| {
        let cells = line.iter().enumerate().map(|(at, text)| {
            // `format!` would pad by characters, but a CJK character takes two columns.
            let padding = " ".repeat(widths[at] - text.width());
            match right[at] {
                true => format!("{padding}{text}"),
                false => format!("{text}{padding}"),
            }
        });
        cells.collect::<Vec<_>>().join("  ").trim_end().to_owned()
    });
    aligned.collect()
}

pub(crate) fn to_rows(items: &[impl serde::Serialize]) -> Vec<Value> {
    items.iter().map(|item| serde_json::json!(item)).collect()
}

/// What people see of a value.
pub(crate) fn cell(value: &Value) -> String {
    match value {
        Value::Null => "-".to_owned(),
        Value::String(text) => escape(text).into_owned(),
        Value::Bool(true) => "yes".to_owned(),
        Value::Bool(false) => "no".to_owned(),
        Value::Array(items) if items.is_empty() => "-".to_owned(),
        Value::Array(items) => items.iter().map(cell).collect::<Vec<_>>().join(","),
        other => escape(&other.to_string()).into_owned(),
    }
}

/// Escapes what serde_json leaves, which escapes only the C0 controls. The others can occur only in strings, where an escape has the
/// same value.
pub(crate) fn escape_json(json: &str) -> Cow<'_, str> {
    if json.is_ascii() && !json.contains('\x7f') {
        return json.into();
    }
    let mut safe = String::with_capacity(json.len());
    for c in json.chars() {
        match c != '\n' && is_unprintable(c) {
            true => write!(safe, "\\u{:04x}", u32::from(c)).expect("a String accepts writes"),
            false => safe.push(c),
        }
    }
    safe.into()
}

/// Escapes control characters. Names come from other users, and must not control the terminal or forge a line.
pub(crate) fn escape(text: &str) -> Cow<'_, str> {
    if !text.contains(is_unprintable) {
        return text.into();
    }
    let mut escaped = String::new();
    for c in text.chars() {
        match c {
            '\0' => escaped.push_str("\\0"),
            _ if is_unprintable(c) => escaped.extend(c.escape_default()),
            _ => escaped.push(c),
        }
    }
    escaped.into()
}

tokio::task_local! {
    static WARNINGS: RefCell<Vec<String>>;
}

/// The most warnings that [`collect_warnings`] keeps. An operation can have one for each partition.
const MAX_COLLECTED: usize = 10;

/// Prints a warning to stderr, unless [`collect_warnings`] takes it. The command continues.
pub(crate) fn warn(text: &str) {
    let collected = WARNINGS.try_with(|warnings| {
        let mut warnings = warnings.borrow_mut();
        if warnings.len() < MAX_COLLECTED && !warnings.iter().any(|one| one == text) {
            warnings.push(text.to_owned());
        }
    });
    if collected.is_err() {
        // A closed stderr must not stop the command.
        let _ = writeln!(io::stderr(), "warning: {}", escape(text));
    }
}

/// Runs an operation for a user who does not see stderr, and returns its first warnings with its result.
pub(crate) async fn collect_warnings<T>(operation: impl Future<Output = T>) -> (T, Vec<String>) {
    let collecting = async { (operation.await, WARNINGS.with(RefCell::take)) };
    WARNINGS.scope(RefCell::default(), collecting).await
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn control_characters_are_escaped() {
        assert_eq!(
            escape("a\x1b[31m\n\u{9b}\u{202e}\u{2066}é日"),
            r"a\u{1b}[31m\n\u{9b}\u{202e}\u{2066}é日"
        );
    }

    #[test]
    fn wide_characters_keep_columns_aligned() {
        let rows = [
            json!({"a": "日本", "b": "x"}),
            json!({"a": "abc", "b": "y"}),
        ];
        assert_eq!(table(&["a", "b"], &rows), ["A     B", "日本  x", "abc   y"]);
    }

    #[test]
    fn columns_are_aligned() {
        let rows = [
            json!({"name": "a", "in_sync": [1, 2], "lag": 5}),
            json!({"name": "longer", "in_sync": [], "lag": null}),
        ];
        let lines = table(&["name", "in_sync", "lag"], &rows);
        assert_eq!(
            lines,
            [
                "NAME    IN-SYNC  LAG",
                "a       1,2        5",
                "longer  -          -"
            ]
        );
    }
}
