//! The tables of `kafka-consumer-groups`.

use crate::out::{Failure, Out, escape};

pub(super) struct Table {
    widths: Vec<usize>,
    rows: Vec<Vec<String>>,
}

impl Table {
    /// Takes each column's heading and least width.
    pub(super) fn new(columns: &[(&str, usize)]) -> Self {
        let mut table = Self {
            widths: columns.iter().map(|column| column.1).collect(),
            rows: Vec::new(),
        };
        table.push(columns.iter().map(|column| column.0.to_owned()));
        table
    }

    /// An empty cell is shown as `-`, because scripts split the lines at spaces.
    pub(super) fn push(&mut self, cells: impl IntoIterator<Item = String>) {
        let shown = |text: String| escape(if text.is_empty() { "-" } else { &text }).into_owned();
        let row = Vec::from_iter(cells.into_iter().map(shown));
        for (width, text) in self
            .widths
            .iter_mut()
            .zip(&row)
            .filter(|(width, _)| **width > 0)
        {
            *width = text.chars().count().max(*width);
        }
        self.rows.push(row);
    }

    pub(super) fn print(&self, out: &mut Out) -> Result<(), Failure> {
        self.rows.iter().try_for_each(|row| {
            let cells = row
                .iter()
                .zip(&self.widths)
                .map(|(text, width)| format!("{text:width$}"));
            out.line(Vec::from_iter(cells).join(" "))
        })
    }
}

/// Spells a group's state or type as Kafka does.
pub(super) fn camel_case(name: &str) -> String {
    let mut text = name.replace("rebalance", "Rebalance");
    if let Some(first) = text.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    text
}
