//! The rows that an undo cannot put back, because a later commit has changed them.

use catalog::{CatalogSnapshot, Oid, Table};
use executor::errors::shown;
use std::collections::BTreeSet;
use txn::ChangedRow;
use types::{Datum, Settings, SqlError, SqlResult, sqlstate};

/// So many are named in the error.
const NAMED_MAX: usize = 20;

/// Most bytes with which a value is shown.
const SHOWN_BYTES_MAX: usize = 200;

#[derive(Default)]
pub(super) struct Conflicts {
    count: u64,
    named: Vec<String>,
    /// Partitioned tables in which the commit has moved rows between partitions, and those in which a conflict may be one end of
    /// such a move. Nothing tells which deletion belongs to which insertion.
    with_moves: BTreeSet<Oid>,
    with_ends: BTreeSet<Oid>,
}

impl Conflicts {
    pub(super) fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Must be told of each changed row, with its table as it was then.
    pub(super) fn note_row(
        &mut self,
        (catalog, table): (&CatalogSnapshot, &Table),
        row: &ChangedRow,
        is_conflict: bool,
    ) {
        let top = || catalog.partition_ancestors(table).last().map(|top| top.oid);
        if row.has_left {
            self.with_moves.extend(top());
        }

        // A row that has moved onto the key of a deleted one looks like an update.
        if is_conflict {
            self.with_ends.extend(top());
        }
    }

    /// Counts a conflict. Answers its primary key, or else the whole row.
    pub(super) fn add(&mut self, table: &Table, row: &[Datum], settings: &Settings) -> String {
        let columns: Vec<_> = match table.indexes.iter().find(|index| index.is_primary) {
            Some(key) => key.columns.iter().filter_map(|own| table.column(own.column)).collect(),
            None => table.visible_columns().collect(),
        };
        let names: Vec<&str> = columns.iter().map(|column| column.name.as_str()).collect();
        let values = columns.iter().filter_map(|column| {
            let text = shown(&row[table.position(column.id)?], column.ty, settings);
            let end = text.floor_char_boundary(SHOWN_BYTES_MAX);
            Some(if end < text.len() { format!("{}...", &text[..end]) } else { text })
        });
        let key = format!("({})=({})", names.join(", "), values.collect::<Vec<_>>().join(", "));

        self.count += 1;
        if self.named.len() < NAMED_MAX {
            self.named.push(format!("{} {key}", table.name));
        }
        key
    }

    /// Fails if there is any.
    pub(super) fn refuse(&self, commit: i64) -> SqlResult<()> {
        let rows = match self.count {
            0 => return Ok(()),
            1 => "1 of its rows has".to_owned(),
            count => format!("{count} of its rows have"),
        };
        let message = format!("cannot undo commit {commit}: {rows} changed since");
        Err(self.error(message).with_hint(
            "dry_run => true lists all of them, and skip_conflicts => true leaves them as they are.",
        ))
    }

    /// Fails if leaving them out might put a row back while it stays in its new partition, or lose it.
    pub(super) fn check_skipped(&self, commit: i64, catalog: &CatalogSnapshot) -> SqlResult<()> {
        let both = self.with_moves.intersection(&self.with_ends).next();
        let Some(table) = both.and_then(|table| catalog.table(*table)) else { return Ok(()) };
        Err(self.error(format!(
            "cannot skip the conflicts of commit {commit}: it has moved rows between the partitions of \"{}\"",
            table.name
        )))
    }

    fn error(&self, message: String) -> SqlError {
        let mut detail = self.named.join("\n");
        if self.count > self.named.len() as u64 {
            detail += &format!("\nand {} more", self.count - self.named.len() as u64);
        }
        SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message).with_detail(detail)
    }
}
