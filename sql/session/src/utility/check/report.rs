//! The rows that a check returns.

use super::is_about_data;
use crate::common::quote;
use crate::resolve::statement_context::StatementContext;
use catalog::{Column, Descriptor, Relation, Table};
use std::collections::{BTreeMap, BTreeSet};
use types::{Datum, Settings, SqlResult};

pub(super) const COLUMNS: [&str; 4] = ["table_name", "object_name", "problem", "detail"];

/// Most problems that are listed of one kind and object, and in all. Further ones are only counted.
const LISTED_MAX: u64 = 1000;
const ROWS_MAX: usize = 50_000;

/// Longer values are cut.
const VALUE_CHARS_MAX: usize = 64;
const DETAIL_CHARS_MAX: usize = 500;

/// `docs/failures.md` says what each means.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Problem {
    MissingEntry,
    DanglingEntry,
    WrongEntry,
    StaleExpression,
    OutdatedIndex,
    DuplicateKey,
    CaseVariant,
    ExclusionViolation,
    OrphanRow,
    NullValue,
    CheckViolation,
    DomainViolation,
    WrongPartition,
    WrongRowKey,
    UnreadableRow,
    DanglingChunk,
    DanglingDependency,
    MismatchedIndex,
    InvalidDefinition,
    UnreadableFunction,
    RefusedSetting,
    ReplicaMismatch,
    ReplicaUnavailable,
    UnlistedTransaction,
    CheckFailed,
}

impl Problem {
    fn name(self) -> &'static str {
        match self {
            Problem::MissingEntry => "missing_index_entry",
            Problem::DanglingEntry => "dangling_index_entry",
            Problem::WrongEntry => "wrong_index_entry",
            Problem::StaleExpression => "stale_expression",
            Problem::OutdatedIndex => "outdated_index",
            Problem::DuplicateKey => "duplicate_key",
            Problem::CaseVariant => "case_variant_key",
            Problem::ExclusionViolation => "exclusion_violation",
            Problem::OrphanRow => "orphan_row",
            Problem::NullValue => "null_value",
            Problem::CheckViolation => "check_violation",
            Problem::DomainViolation => "domain_violation",
            Problem::WrongPartition => "wrong_partition",
            Problem::WrongRowKey => "wrong_row_key",
            Problem::UnreadableRow => "unreadable_row",
            Problem::DanglingChunk => "dangling_chunk",

            Problem::DanglingDependency => "dangling_dependency",
            Problem::MismatchedIndex => "mismatched_index",
            Problem::InvalidDefinition => "invalid_definition",
            Problem::UnreadableFunction => "unreadable_function",
            Problem::RefusedSetting => "refused_setting",
            Problem::ReplicaMismatch => "replica_mismatch",
            Problem::ReplicaUnavailable => "replica_unavailable",
            Problem::UnlistedTransaction => "unlisted_transaction",
            Problem::CheckFailed => "check_failed",
        }
    }
}

#[derive(Default)]
pub(super) struct Report {
    rows: Vec<Vec<Datum>>,
    /// The relation that is being checked; `None` for anything else.
    table: Option<String>,
    /// Its problems by object: how many are listed, and how many are not.
    counts: BTreeMap<(Option<String>, Problem), (u64, u64)>,
    /// The errors that are listed for it, by object.
    failures: BTreeSet<(Option<String>, String)>,
}

impl Report {
    /// The following problems are those of this object.
    pub(super) fn begin(&mut self, view: &StatementContext, object: &Descriptor) {
        self.sum_up();
        self.table = Relation::of(object).map(|own| match view.catalog.schema(own.schema()) {
            Some(schema) => quote::qualified(&schema.name, own.name()),
            None => quote::identifier(own.name()),
        });
    }

    /// `object`: an index, a constraint or a column.
    pub(super) fn add(
        &mut self,
        problem: Problem,
        object: Option<&str>,
        detail: impl FnOnce() -> String,
    ) {
        let (listed, unlisted) =
            self.counts.entry((object.map(str::to_owned), problem)).or_default();
        if *listed >= LISTED_MAX || self.rows.len() >= ROWS_MAX {
            *unlisted += 1;
        } else {
            *listed += 1;
            self.push(problem, object, &cut(detail(), DETAIL_CHARS_MAX));
        }
    }

    /// The result of one part of a check; `None` if it has failed, which must not hide the problems of other parts.
    pub(super) fn unless_failed<T>(
        &mut self,
        object: Option<&str>,
        result: SqlResult<T>,
    ) -> SqlResult<Option<T>> {
        match result {
            Err(error) if is_about_data(&error) => {
                if self.failures.insert((object.map(str::to_owned), error.message.clone())) {
                    self.add(Problem::CheckFailed, object, || error.message.clone());
                }
                Ok(None)
            }
            other => other.map(Some),
        }
    }

    pub(super) fn into_rows(mut self) -> Vec<Vec<Datum>> {
        self.sum_up();
        self.rows
    }

    fn sum_up(&mut self) {
        self.failures.clear();
        for ((object, problem), (_, unlisted)) in std::mem::take(&mut self.counts) {
            if unlisted > 0 {
                self.push(problem, object.as_deref(), &format!("{unlisted} more"));
            }
        }
    }

    fn push(&mut self, problem: Problem, object: Option<&str>, detail: &str) {
        let texts = [self.table.as_deref(), object, Some(problem.name()), Some(detail)];
        self.rows.push(
            texts.map(|text| text.map_or(Datum::Null, |text| Datum::Text(text.into()))).to_vec(),
        );
    }
}

fn cut(text: String, chars: usize) -> String {
    match text.char_indices().nth(chars) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text,
    }
}

/// `(a, b)=(1, x)`.
pub(super) fn key_text<'a>(values: impl Iterator<Item = (&'a Column, &'a Datum)>) -> String {
    let settings = Settings::default();
    let text = |(column, value): (&'a Column, &Datum)| match value {
        Datum::Null => (column.name.as_str(), "null".to_owned()),
        _ => (
            column.name.as_str(),
            cut(types::text::to_string(value, column.ty, &settings), VALUE_CHARS_MAX),
        ),
    };
    let (names, values): (Vec<&str>, Vec<String>) = values.map(text).unzip();
    format!("({})=({})", names.join(", "), values.join(", "))
}

/// Names a row by its primary key, or by all its values.
pub(super) fn row_text(table: &Table, row: &[Datum]) -> String {
    let key = table.primary_key();
    let is_shown =
        |column: &Column| column.is_visible() && key.is_none_or(|key| key.has_column(column.id));
    format!(
        "row {}",
        key_text(table.columns.iter().zip(row).filter(|(column, _)| is_shown(column)))
    )
}
