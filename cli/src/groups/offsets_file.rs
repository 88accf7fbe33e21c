//! The file of `groups reset --from-file`: Kafka's CSV export, rpk's columns, or the output of `groups lag`.

use highwater_client::Committed;
use serde_json::Value;
use unicode_width::UnicodeWidthStr;

use crate::out::{cell, escape, warn};

/// The names of the offset column in a header. The first that is present is used.
const OFFSET_COLUMNS: [&str; 6] = [
    "offset",
    "newoffset",
    "now",
    "committed",
    "committedoffset",
    "currentoffset",
];

/// Column indexes.
#[derive(Clone, Copy)]
struct Layout {
    group: Option<usize>,
    topic: usize,
    partition: usize,
    offset: usize,
    /// The number of columns in the header, if there is one.
    width: usize,
}

impl Layout {
    fn from_header(fields: &[String]) -> Option<Self> {
        let names: Vec<String> = fields
            .iter()
            .map(|name| name.to_lowercase().replace(['-', '_', ' '], ""))
            .collect();
        let find = |wanted: &str| names.iter().position(|name| name == wanted);
        Some(Self {
            group: find("group"),
            topic: find("topic")?,
            partition: find("partition")?,
            offset: OFFSET_COLUMNS.into_iter().find_map(find)?,
            width: fields.len(),
        })
    }

    /// Returns the layout of Kafka's export, which has a group column if it covers several groups.
    fn without_header(row: &[String]) -> Option<Self> {
        let width = row.len();
        let used = row.iter().skip_while(|field| field.is_empty()).count();
        let fits = (3..=4).contains(&used) && row[width - 2].parse::<i32>().is_ok();
        fits.then(|| Self {
            group: (used == 4).then(|| width - 4),
            topic: width - 3,
            partition: width - 2,
            offset: width - 1,
            width,
        })
    }

    /// Returns the last column that is needed.
    fn last(&self) -> usize {
        let last = self.topic.max(self.partition).max(self.offset);
        last.max(self.group.unwrap_or(0))
    }

    fn fits(&self, row: &[String]) -> bool {
        (self.last() + 1..=self.width).contains(&row.len())
    }
}

/// Returns the offsets in `file`. If it has a group column, only the rows of `group` count.
pub(super) fn parse(file: &str, group: &str) -> Result<Committed, String> {
    let rows = match file.trim_start().starts_with(['[', '{']) {
        true => json_rows(file)?,
        false => text_rows(file, group),
    };
    let (mut offsets, mut layout, mut other_group) = (Committed::new(), None, None);
    for (place, row) in rows {
        if let Some(header) = Layout::from_header(&row) {
            layout = Some(header);
            continue;
        }
        layout = layout.or_else(|| Layout::without_header(&row));
        let at = layout.filter(|layout| layout.fits(&row)).ok_or_else(|| format!("{place}: expected TOPIC,PARTITION,OFFSET or the columns of the header, but found '{}'", row.join(",")))?;
        if let Some(other) = at
            .group
            .map(|column| &row[column])
            // A table has the name escaped and padded.
            .filter(|name| *name != group && *name != escape(group).trim())
        {
            other_group = Some(other.clone());
            continue;
        }
        let (topic, partition, offset) = (&row[at.topic], &row[at.partition], &row[at.offset]);
        if topic.is_empty()
            || !topic
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || "._-".contains(c))
        {
            return Err(format!("{place}: invalid topic name '{topic}'"));
        }
        // `groups lag` shows this for a partition without a committed offset.
        if offset == "-" {
            warn(&format!(
                "{place}: no offset for {topic}-{partition}; it is not changed"
            ));
            continue;
        }
        let partition = partition.parse::<i32>().map_err(|_| {
            format!("{place}: invalid partition '{partition}': write a whole number")
        })?;
        let parsed = offset.parse::<i64>().ok().filter(|offset| *offset >= 0);
        let offset = parsed.ok_or_else(|| {
            format!("{place}: invalid offset '{offset}': write a whole number with digits only")
        })?;
        if offsets
            .entry(topic.clone())
            .or_default()
            .insert(partition, offset)
            .is_some_and(|earlier| earlier != offset)
        {
            return Err(format!(
                "{place}: {topic}-{partition} already has another offset in this file"
            ));
        }
    }
    match (offsets.is_empty(), other_group) {
        (false, _) => Ok(offsets),
        (true, Some(other)) => Err(format!(
            "no offsets for group {group}; to use those of group {other}, remove the group column"
        )),
        (true, None) => {
            Err("no offsets found; write one TOPIC,PARTITION,OFFSET per line".to_owned())
        }
    }
}

/// How the lines of a text file are divided. The first line decides, because users' names can contain any separator.
#[derive(Clone, Copy)]
enum Division {
    /// A field may be quoted.
    At(char),
    Spaces {
        /// The width of a first column of group names, if the header is aligned as that of `groups lag`.
        group_width: Option<usize>,
        /// The columns to keep, if the header has further ones that are not needed.
        columns: Option<usize>,
    },
}

impl Division {
    const SPACES: Self = Self::Spaces {
        group_width: None,
        columns: None,
    };

    /// Returns the first division with which `fits` accepts the line.
    fn find(line: &str, fits: fn(&[String]) -> Option<Layout>) -> Option<(Self, Layout)> {
        let mut all = ['\t', ';', ',', '|']
            .map(Self::At)
            .into_iter()
            .chain([Self::SPACES]);
        all.find_map(|division| Some((division, fits(&division.fields(line))?)))
    }

    fn of_header(line: &str) -> Option<Self> {
        let (division, layout) = Self::find(line, Layout::from_header)?;
        let Self::Spaces { .. } = division else {
            return Some(division);
        };
        let begins_with_group = (layout.group, layout.topic) == (Some(0), 1);
        let topic_at = line.to_ascii_lowercase().find("  topic");
        Some(Self::Spaces {
            group_width: topic_at.filter(|_| begins_with_group).map(|at| at + 2),
            columns: Some(layout.last() + 1).filter(|needed| *needed < layout.width),
        })
    }

    fn fields(self, line: &str) -> Vec<String> {
        let mut fields = match self {
            Self::At(separator) => {
                let mut is_quoted = false;
                let fields = line.trim().split(|c| {
                    is_quoted ^= c == '"';
                    c == separator && !is_quoted
                });
                Vec::from_iter(fields.map(|field| field.trim().trim_matches(['"', '\'']).trim()))
            }
            Self::Spaces {
                group_width,
                columns,
            } => {
                let mut starts = line
                    .match_indices("  ")
                    .flat_map(|(at, _)| [at + 2, at + 3]);
                let is_topic = |at: &usize| line.get(..*at).map(str::width) == group_width;
                let topic_at = group_width.and_then(|_| starts.find(is_topic));
                let (group, rest) = line.split_at(topic_at.unwrap_or(0));
                let fields = topic_at.map(|_| group.trim()).into_iter();
                let fields = fields.chain(rest.split_whitespace());
                Vec::from_iter(fields.take(columns.unwrap_or(usize::MAX)))
            }
        };
        // Spreadsheets add empty columns.
        while fields.pop_if(|field| field.is_empty()).is_some() {}
        fields.into_iter().map(str::to_owned).collect()
    }
}

/// Returns the fields of each line. It skips comments, and the empty rows and the `sep=` line that spreadsheets add.
fn text_rows(file: &str, group: &str) -> Vec<(String, Vec<String>)> {
    let (mut rows, mut division) = (Vec::new(), None);
    for (number, line) in (1..).zip(file.lines().flat_map(|line| line.split('\r'))) {
        let text = line.trim();
        let is_comment =
            text.starts_with('#') && !(group.starts_with('#') && text.starts_with(group));
        let is_empty = text
            .chars()
            .all(|c| c.is_whitespace() || ",;|\"".contains(c));
        if is_comment || is_empty || rows.is_empty() && text.trim_matches('"').starts_with("sep=") {
            continue;
        }
        let header = Division::of_header(line);
        let of_first_row = || Some(Division::find(line, Layout::without_header)?.0);
        division = header.or(division).or_else(of_first_row);
        let fields = division.map_or_else(|| vec![text.to_owned()], |it| it.fields(line));
        rows.push((format!("line {number}"), fields));
    }
    rows
}

/// Turns each object of a JSON array into a header and a row.
fn json_rows(file: &str) -> Result<Vec<(String, Vec<String>)>, String> {
    let expected = "expected an array of objects with topic, partition and offset, as `groups lag --output json` prints it";
    let json: Value =
        serde_json::from_str(file).map_err(|error| format!("invalid JSON: {error}"))?;
    let mut rows = Vec::new();
    for (number, element) in (1..).zip(json.as_array().ok_or(expected)?) {
        let place = format!("array element {number}");
        let object = element
            .as_object()
            .ok_or_else(|| format!("{place}: {expected}"))?;
        let header: Vec<String> = object.keys().cloned().collect();
        Layout::from_header(&header).ok_or_else(|| format!("{place}: {expected}"))?;
        let values = object
            .values()
            .map(|value| value.as_str().map_or_else(|| cell(value), str::to_owned));
        rows.extend([(place.clone(), header), (place, values.collect())]);
    }
    Ok(rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_layouts_give_the_same_offsets() {
        let expected = Committed::from([("t".to_owned(), [(0, 5), (1, 7)].into())]);
        for file in [
            "t,0,5\nt,1,7\n",
            ",t,0,5\n,t,1,7\n",
            "# backup\r\nt 0 5\r\n\r\nt\t1\t7",
            "sep=;\n\"Offset\";\"Topic\";\"Partition\";\n5;\"t\";0;\n;;;\n7; t ;1;\n",
            "g,t,0,5\n\"a,b\",t,0,9\ng,t,1,7\n",
            "GROUP TOPIC PARTITION COMMITTED END LAG CLIENT\ng t 0 5 9 4 -\ng t 1 7 9 2 -\ng t 2 - 9 - x\n",
            r#"[{"group":"g","topic":"t","partition":0,"committed":5,"end":9},{"topic":"t","partition":1,"offset":7}]"#,
        ] {
            assert_eq!(parse(file, "g").as_ref(), Ok(&expected), "{file}");
        }
    }

    #[test]
    fn the_table_of_groups_lag_is_read_whatever_its_names() {
        let groups = [
            "Audit Service",
            "Audit",
            "a,b",
            "a;b|c",
            "#1",
            "日本  語",
            "a\tb",
            "\"q",
            " g t 0 1",
            "sep=,",
        ];
        let rows = (0..).zip(groups).map(|(offset, group)| {
            serde_json::json!({"group": group, "topic": "t", "partition": 0, "committed": offset, "client": "x, y; z|1 2"})
        });
        let table = crate::out::table(&crate::groups::lag::COLUMNS, &Vec::from_iter(rows));
        for (offset, group) in (0..).zip(groups) {
            let expected = Committed::from([("t".to_owned(), [(0, offset)].into())]);
            assert_eq!(parse(&table.join("\n"), group), Ok(expected), "{group}");
        }
        let export = parse("a;b;c d,t,0,5\na|b,t,0,6", "a;b;c d").unwrap();
        assert_eq!(export["t"][&0], 5);
    }

    #[test]
    fn errors_name_the_line() {
        for second in [
            "t,1",
            "t,1,1,000",
            "t,1,1.0E+3",
            "t,1,-1",
            "t,x,1",
            "t t,1,1",
            "t,0,6",
            "t;1;1,000",
        ] {
            let error = parse(&format!("t,0,5\n{second}\n"), "g").unwrap_err();
            assert!(error.starts_with("line 2"), "{second}: {error}");
        }
        assert!(parse("", "g").is_err());
        assert!(
            parse("other,t,0,1", "g")
                .unwrap_err()
                .contains("group other")
        );
    }
}
