//! Generates the reference in docs/reference/cli.md from the clap definitions, and tests that the page is current.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs;

use clap::builder::StyledStr;
use clap::{Arg, Command, CommandFactory};

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/cli.md");

/// Everything after this line is generated.
const MARKER: &str = "<!-- Generated from the clap definitions. To update: UPDATE=1 cargo test -p highwater --bin highwater reference -->\n";

/// Turns help text into Markdown for one table cell or paragraph.
fn prose(text: Option<&StyledStr>) -> String {
    let text = text.map(ToString::to_string).unwrap_or_default();
    let escape = |(index, part): (usize, &str)| match index % 2 {
        0 => part
            .replace('\\', r"\\")
            .replace("__", r"\_\_")
            .replace('<', "&lt;")
            .replace('$', r"\$"),
        _ => part.to_owned(),
    };
    let text = text
        .split('`')
        .enumerate()
        .map(escape)
        .collect::<Vec<_>>()
        .join("`");
    format!("{}.", text.replace("\n\n", " ").trim_end_matches('.'))
}

fn value_name(arg: &Arg) -> String {
    arg.get_value_names().map_or_else(
        || arg.get_id().as_str().to_uppercase(),
        |names| names[0].to_string(),
    )
}

fn row(arg: &Arg) -> String {
    let value = value_name(arg);
    let takes_value = arg.get_action().takes_values();
    let short = arg
        .get_short()
        .map(|short| format!("-{short}, "))
        .unwrap_or_default();
    let name = match arg.get_long() {
        Some(long) if takes_value => format!("{short}--{long} {value}"),
        Some(long) => format!("{short}--{long}"),
        None => value,
    };
    let mut text = prose(arg.get_long_help().or_else(|| arg.get_help()));
    if takes_value && !arg.is_hide_possible_values_set() {
        let values = arg
            .get_possible_values()
            .into_iter()
            .filter(|value| !value.is_hide_set());
        for (index, value) in values.enumerate() {
            let help = value
                .get_help()
                .map(|help| format!(": {}", prose(Some(help))))
                .unwrap_or_default();
            let start = if index == 0 || !help.is_empty() {
                "<br>"
            } else {
                ", "
            };
            write!(text, "{start}`{}`{help}", value.get_name()).unwrap();
        }
    }
    for default in arg.get_default_values().iter().filter(|_| takes_value) {
        write!(text, "<br>Default: `{}`.", default.display()).unwrap();
    }
    if let Some(aliases) = arg
        .get_visible_aliases()
        .filter(|aliases| !aliases.is_empty())
    {
        write!(text, "<br>Also `--{}`.", aliases.join("`, `--")).unwrap();
    }
    format!(
        "| `{}` | {} |\n",
        name.replace('|', r"\|"),
        text.replace('|', r"\|")
    )
}

/// The command under which each row first appears.
type Described = BTreeMap<String, String>;

/// A shorter row is easier to read again than to look up.
const MAX_REPEATED_ROW: usize = 60;

/// Writes the arguments of the command `path`, and refers to an earlier command for those that are the same there.
fn table<'a>(
    page: &mut String,
    described: &mut Described,
    path: &str,
    args: impl Iterator<Item = &'a Arg>,
) {
    let (mut rows, mut repeated) = (String::new(), BTreeMap::<_, Vec<_>>::new());
    for arg in args.filter(|arg| !arg.is_hide_set() && arg.get_id() != "help") {
        let row = row(arg);
        match described.get(&row) {
            Some(first) if row.len() > MAX_REPEATED_ROW => {
                let name =
                    (arg.get_long()).map_or_else(|| value_name(arg), |long| format!("--{long}"));
                repeated.entry(first.clone()).or_default().push(name);
            }
            _ => {
                rows += &row;
                described.insert(row, path.to_owned());
            }
        }
    }
    if !rows.is_empty() {
        write!(page, "\n| Argument | Description |\n| --- | --- |\n{rows}").unwrap();
    }
    let mut start = "\nAlso";
    for (first, names) in &repeated {
        let (label, anchor) = (
            first.trim_start_matches("highwater "),
            first.replace(' ', "-"),
        );
        let (names, anchor) = (names.join("`, `"), anchor.to_lowercase());
        write!(page, "{start} `{names}`, as in [{label}](#{anchor})").unwrap();
        start = ";";
    }
    if !repeated.is_empty() {
        page.push_str(".\n");
    }
}

fn sections(page: &mut String, described: &mut Described, parent: &mut Command, path: &str) {
    for command in parent
        .get_subcommands_mut()
        .filter(|command| !command.is_hide_set() && command.get_name() != "help")
    {
        let path = format!("{path} {}", command.get_name());
        write!(
            page,
            "\n### {path}\n\n{}",
            prose(command.get_long_about().or_else(|| command.get_about()))
        )
        .unwrap();
        for alias in command.get_visible_aliases() {
            write!(page, " Alias: `{alias}`.").unwrap();
        }
        page.push('\n');
        let usage = command.render_usage().to_string();
        let usage = usage.trim_start_matches("Usage: ");
        if !command.has_subcommands() && !usage.ends_with("[OPTIONS]") {
            writeln!(page, "\n```text\n{usage}\n```").unwrap();
        }
        let own = command.get_arguments().filter(|arg| !arg.is_global_set());
        table(page, described, &path, own);
        sections(page, described, command, &path);
    }
}

#[test]
fn the_reference_is_current() {
    let mut root = crate::Cli::command();
    root.build();
    let current = fs::read_to_string(PAGE).unwrap();
    let (introduction, _) = current
        .split_once(MARKER)
        .expect("docs/reference/cli.md has the marker line");
    let mut page = format!(
        "{introduction}{MARKER}\n### Common options\n\nEvery command that connects to a cluster accepts these.\n"
    );
    let mut described = Described::new();
    table(
        &mut page,
        &mut described,
        "Common options",
        root.find_subcommand("topics")
            .unwrap()
            .get_arguments()
            .filter(|arg| arg.is_global_set()),
    );
    sections(&mut page, &mut described, &mut root, "highwater");
    assert!(
        !page.contains("mutant"),
        "a hidden option is in the reference"
    );
    if std::env::var_os("UPDATE").is_some() {
        fs::write(PAGE, page).unwrap();
    } else {
        assert!(
            page == current,
            "docs/reference/cli.md is stale; run: UPDATE=1 cargo test -p highwater --bin highwater reference"
        );
    }
}
