//! LIKE in CREATE TABLE: the columns of another table, and on request what belongs to them.
//!
//! * `check`, `index`, `statistics`: INCLUDING CONSTRAINTS, INDEXES and STATISTICS.

mod check;
mod index;
mod statistics;

use super::Ddl;
use super::columns::ColumnPlan;
use super::data_type::Found;
use super::inherit::in_child;
use crate::session::stored::expression_text;
use catalog::acl::right;
use catalog::{Column, Relation, Sequence, Table};
use sqlparser::ast::ObjectName;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType, sqlstate};

impl Ddl<'_> {
    /// The table that LIKE names. A view or a composite type is like a table without anything but columns.
    pub(super) fn like_source(&mut self, name: &ObjectName) -> SqlResult<Arc<Table>> {
        let columns: Vec<(String, SqlType)> = match self.find(name) {
            Ok(Relation::Table(source)) => {
                // PostgreSQL asks for SELECT, though LIKE reads no rows.
                self.view().need_of(source.oid, right::SELECT)?;
                return Ok(source);
            }
            Ok(Relation::View(view)) => {
                self.view().need_of(view.oid, right::SELECT)?;
                view.columns.iter().map(|column| (column.name.clone(), column.ty)).collect()
            }
            Ok(other) => {
                let message = format!("relation \"{}\" is invalid in LIKE clause", other.name());
                return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
            }
            // LIKE may name a composite type. If there is none, the error is about the relation.
            Err(missing) => {
                let found = match self.find_type(name) {
                    Ok(Found::Type(found)) => types::fields_of(found.oid),
                    _ => None,
                };
                let found = found.ok_or(missing)?;
                found.fields.iter().map(|field| (field.name.to_string(), field.ty)).collect()
            }
        };

        // This table is stored nowhere: the caller reads its columns.
        let mut table = Table::default();
        for (name, ty) in columns {
            self.place_column(&mut table, Column::new(0, 0, &name, ty))?;
        }
        Ok(Arc::new(table))
    }

    /// Names and types of its columns, and what of them is `included`.
    pub(super) fn copy_columns(
        &mut self,
        table: &mut Table,
        source: &Table,
        included: &[&str],
    ) -> SqlResult<()> {
        for column in source.visible_columns() {
            // The table may inherit a column of this name: then the two become one.
            let plan = ColumnPlan::of(column_like(column, included));
            self.merge_column(table, &plan, false)?;
        }

        if !included.contains(&"generated") {
            return Ok(());
        }

        // Expressions name other columns, so they come once all columns are there.
        for column in source.visible_columns() {
            let Some(stored) = &column.generated else { continue };
            let text = self.restated(stored, source, table, column.ty)?;
            if let Some(copy) = table.columns.iter_mut().find(|copy| copy.name == column.name) {
                copy.generated = Some(text);
            }
        }
        Ok(())
    }

    /// A stored expression of one table as another one keeps it, whose columns have other numbers.
    pub(super) fn restated(
        &mut self,
        stored: &str,
        source: &Table,
        table: &Table,
        target: SqlType,
    ) -> SqlResult<String> {
        // In the same words, so that a table which becomes a partition is known to have what the others have.
        if let Ok(text) = in_child(stored, source, table) {
            return Ok(text);
        }
        let text = expression_text(&self.view(), stored, Some(source), false)?;
        self.stored_text(&grammar::parse_expression(&text)?, Some(table), target)
    }

    /// Sequences of identity columns, constraints and indexes, as far as they are `included`. Answers
    /// the sequences, which are written behind the table.
    pub(super) async fn copy_parts(
        &mut self,
        table: &mut Table,
        source: &Table,
        included: &[&str],
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<Vec<Sequence>> {
        let sequences = match included.contains(&"identity") {
            true => self.copy_identities(table, source, taken).await?,
            false => Vec::new(),
        };

        if included.contains(&"constraints") {
            for check in &source.checks {
                self.copy_check(table, source, check, included.contains(&"comments")).await?;
            }
        }
        if included.contains(&"indexes") {
            let has_comments = included.contains(&"comments");
            self.copy_indexes(table, source, has_comments, taken).await?;
        }
        if included.contains(&"statistics") {
            let has_comments = included.contains(&"comments");
            self.copy_statistics(table, source, has_comments, taken).await?;
        }
        Ok(sequences)
    }

    /// The copy of an identity column counts with a sequence of its own.
    async fn copy_identities(
        &mut self,
        table: &mut Table,
        source: &Table,
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<Vec<Sequence>> {
        let mut sequences = Vec::new();
        for column in source.visible_columns().filter(|column| column.identity.is_some()) {
            let found = table.columns.iter().position(|copy| copy.name == column.name);
            let Some(position) = found else { continue };
            table.columns[position].identity = column.identity;
            let own = self.plan_sequence(table, position, &[], taken).await?;

            // It counts as that of the source does.
            let view = self.view();
            let known = column.sequence.and_then(|oid| view.catalog.sequence(oid));
            sequences.push(match known {
                Some(known) => counting_like(known, own),
                None => own,
            });
        }
        Ok(sequences)
    }
}

/// A sequence with the options of another one.
fn counting_like(known: &Sequence, own: Sequence) -> Sequence {
    Sequence {
        start: known.start,
        increment: known.increment,
        min: known.min,
        max: known.max,
        cache: known.cache,
        cycle: known.cycle,
        ..own
    }
}

/// A column with what LIKE takes over from another one.
fn column_like(column: &Column, included: &[&str]) -> Column {
    let mut copy = Column::new(0, 0, &column.name, column.ty);
    copy.is_not_null = column.is_not_null;
    copy.collation = column.collation;
    if included.contains(&"storage") {
        copy.storage = column.storage_letter();
    }
    if included.contains(&"compression") {
        copy.compression = column.compression;
    }

    // The default of a SERIAL column still takes its values from the sequence of the
    // source.
    if included.contains(&"defaults") {
        copy.default.clone_from(&column.default);
    }
    if included.contains(&"comments") {
        copy.comment.clone_from(&column.comment);
    }
    copy
}
