//! The file of `groups reset --from-file`: Kafka's CSV export, rpk's columns, or the output of `groups lag`.

use highwater_client::Committed;
use serde_json::Value;

use crate::out::{cell, warn};
use crate::text::content_lines;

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
        (3..=4).contains(&used).then(|| Self {
            group: (used == 4).then(|| width - 4),
            topic: width - 3,
            partition: width - 2,
            offset: width - 1,
            width,
        })
    }

    fn fits(&self, row: &[String]) -> bool {
        let last = self.topic.max(self.partition).max(self.offset);
        (last.max(self.group.unwrap_or(0)) + 1..=self.width).contains(&row.len())
    }
}

/// Returns the offsets in `file`. If it has a group column, only the rows of `group` count.
pub(super) fn parse(file: &str, group: &str) -> Result<Committed, String> {
    let rows = match file.trim_start().starts_with(['[', '{']) {
        true => json_rows(file)?,
        false => content_lines(file)
            .map(|(number, line)| (format!("line {number}"), fields(line)))
            .collect(),
    };
    let (mut offsets, mut layout, mut other_group) = (Committed::new(), None, None);
    for (place, mut row) in rows {
        // Spreadsheets add empty rows and columns, and Excel's `sep=` line.
        while row.pop_if(|field| field.is_empty()).is_some() {}
        if row.is_empty() || row[0].starts_with("sep=") {
            continue;
        }
        if let Some(header) = Layout::from_header(&row) {
            layout = Some(header);
            continue;
        }
        layout = layout.or_else(|| Layout::without_header(&row));
        let at = layout.filter(|layout| layout.fits(&row)).ok_or_else(|| format!("{place}: expected TOPIC,PARTITION,OFFSET or the columns of the header, but found '{}'", row.join(",")))?;
        if let Some(other) = at
            .group
            .map(|column| &row[column])
            .filter(|name| *name != group)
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

/// Splits a line at commas, semicolons or tabs, or else at spaces. A field may be quoted.
fn fields(line: &str) -> Vec<String> {
    let Some(separator) = ['\t', ';', ',', '|']
        .into_iter()
        .find(|separator| line.contains(*separator))
    else {
        return line.split_whitespace().map(str::to_owned).collect();
    };
    let mut is_quoted = false;
    let fields = line.split(|c| {
        is_quoted ^= c == '"';
        c == separator && !is_quoted
    });
    fields
        .map(|field| field.trim().trim_matches(['"', '\'']).trim().to_owned())
        .collect()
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
