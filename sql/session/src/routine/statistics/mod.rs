//! `pg_restore_relation_stats`, `pg_restore_attribute_stats` and the functions that clear statistics.
//!
//! The planner takes the number of rows, NULLs, distinct and common values, and the histogram. `pg_class` and `pg_stats`
//! show all that was given, until the next ANALYZE.

mod arguments;
mod column;

use super::functions::void;
use crate::common::missing::{missing_column, missing_relation};
use crate::locks::fence_wait;
use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use crate::transaction::Transaction;
use crate::transaction::misplaced::read_only;
use arguments::{Arguments, Signature, invalid, type_of};
use catalog::acl::right;
use catalog::statistics::RestoredValue;
use catalog::{
    Column, ColumnStatistics, Index, Relation, Statistics, Table, TableKind, TableLock, statistics,
};
use executor::{ExecError, TxnOwner};
use std::sync::Arc;
use types::{Datum, Settings, SqlError, SqlResult, SqlType, oid, sqlstate};

const RESTORE_RELATION: &str = "pg_restore_relation_stats";
const RESTORE_ATTRIBUTE: &str = "pg_restore_attribute_stats";
const CLEAR_RELATION: &str = "pg_clear_relation_stats";
const CLEAR_ATTRIBUTE: &str = "pg_clear_attribute_stats";

const OF_RELATION: Signature = &[
    ("schemaname", oid::TEXT),
    ("relname", oid::TEXT),
    ("relpages", oid::INT4),
    ("reltuples", oid::FLOAT4),
    ("relallvisible", oid::INT4),
    ("relallfrozen", oid::INT4),
];

const OF_ATTRIBUTE: Signature = &[
    ("schemaname", oid::TEXT),
    ("relname", oid::TEXT),
    ("attname", oid::TEXT),
    ("inherited", oid::BOOL),
    ("attnum", oid::INT2),
    ("null_frac", oid::FLOAT4),
    ("avg_width", oid::INT4),
    ("n_distinct", oid::FLOAT4),
    ("most_common_vals", oid::TEXT),
    ("most_common_freqs", oid::FLOAT4_ARRAY),
    ("histogram_bounds", oid::TEXT),
    ("correlation", oid::FLOAT4),
    ("most_common_elems", oid::TEXT),
    ("most_common_elem_freqs", oid::FLOAT4_ARRAY),
    ("elem_count_histogram", oid::FLOAT4_ARRAY),
    ("range_length_histogram", oid::TEXT),
    ("range_empty_frac", oid::FLOAT4),
    ("range_bounds_histogram", oid::TEXT),
];

/// The values for [`OF_RELATION`] of a relation that was never analysed.
static CLEARED: [Datum; 4] = [Datum::Int4(0), Datum::Float4(-1.0), Datum::Int4(0), Datum::Int4(0)];

/// True for the functions of this module.
pub(super) fn has(name: &str) -> bool {
    [RESTORE_RELATION, RESTORE_ATTRIBUTE, CLEAR_RELATION, CLEAR_ATTRIBUTE].contains(&name)
}

pub(super) async fn call(
    view: &StatementContext,
    name: &str,
    args: &[Datum],
    txn: &mut dyn TxnOwner,
) -> Result<Datum, ExecError> {
    let Some(tx) = Transaction::behind(txn) else { return Err(errors::not_callable(name).into()) };
    if tx.refuses_writes(&view.shared) {
        return Err(read_only(&format!("{name}()")).into());
    }
    let mut given = match name {
        RESTORE_RELATION => Arguments::paired(view, OF_RELATION, args)?,
        RESTORE_ATTRIBUTE => Arguments::paired(view, OF_ATTRIBUTE, args)?,
        _ => Arguments::positional(view, OF_ATTRIBUTE, args),
    };

    let (table, index) = find_relation(view, &mut given)?;
    fence_wait::wait(&view.shared, tx, table.oid, TableLock::ShareUpdateExclusive).await?;
    let locked = statistics::lock(&mut tx.txn, &tx.changes, table.oid).await;
    let locked = locked.map_err(|error| errors::from_catalog(error, &view.catalog))?;
    let mut known =
        locked.unwrap_or_else(|| Statistics { lacks_rows: true, ..Statistics::default() });

    if name == CLEAR_RELATION {
        given.values.extend(OF_RELATION[2..].iter().map(|(name, _)| *name).zip(&CLEARED));
    }
    if let RESTORE_RELATION | CLEAR_RELATION = name {
        restore_relation(&mut known, index, &mut given);
    } else if let Some(column) = find_column(table, index, &mut given)? {
        match name {
            RESTORE_ATTRIBUTE => restore_column(view, &mut known, column, &mut given),
            _ => clear_column(&mut known, column),
        }
    }

    count_distinct(&mut known);
    if view.catalog.has_confined_rows(table) {
        known.forget_values();
    }
    statistics::put(&mut tx.txn, &mut tx.changes, table.oid, known);
    tx.changed();
    Ok(if let CLEAR_RELATION | CLEAR_ATTRIBUTE = name {
        void()
    } else {
        Datum::Bool(given.are_valid)
    })
}

/// The table that the arguments name, or an index with its table, if the role may maintain it.
fn find_relation<'v>(
    view: &'v StatementContext,
    given: &mut Arguments<'_>,
) -> SqlResult<(&'v Table, Option<&'v Index>)> {
    let (schema, name) = (given.required_text("schemaname")?, given.required_text("relname")?);
    let missing =
        || SqlError::new(sqlstate::UNDEFINED_SCHEMA, format!("schema \"{schema}\" does not exist"));
    view.need_of(view.schema_named(schema).ok_or_else(missing)?.oid, right::USAGE)?;

    let message = format!("cannot modify statistics for relation \"{name}\"");
    let (table, index) =
        match view.find(Some(schema), name).ok_or_else(|| missing_relation(Some(schema), name))? {
            Relation::Table(table) => (&**table, None),
            Relation::Index(table, oid) => (&**table, table.index_by_oid(*oid)),
            _ => return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)),
        };
    if table.kind == TableKind::Virtual {
        return Err(SqlError::not_supported(message));
    }
    if !view.owns_database() {
        view.need_maintain(table.oid)?;
    }
    Ok((table, index))
}

/// The column that the arguments name: for an expression of an index, the hidden one. `None` where no statistics are
/// kept, as for a table together with those that inherit from it.
fn find_column<'t>(
    table: &'t Table,
    index: Option<&Index>,
    given: &mut Arguments<'_>,
) -> SqlResult<Option<&'t Column>> {
    let relation = index.map_or(&table.name, |index| &index.name);
    let keys = || {
        index
            .into_iter()
            .flat_map(|index| &index.columns)
            .filter_map(|key| table.column(key.column))
    };
    let found = match (given.values.remove("attname"), given.values.remove("attnum")) {
        (Some(Datum::Text(name)), None) => {
            if ["ctid", "xmin", "xmax", "cmin", "cmax", "tableoid"].contains(&&**name) {
                return Err(SqlError::not_supported(format!(
                    "cannot modify statistics on system column \"{name}\""
                )));
            }
            if index.is_some() {
                return Err(SqlError::not_supported(
                    "a column of an index must be specified by \"attnum\"",
                ));
            }
            table.column_named(name).ok_or_else(|| missing_column(name, relation))?
        }
        (None, Some(Datum::Int2(number))) => {
            let found = match index {
                Some(_) => {
                    keys().zip(1_i16..).find(|(_, own)| own == number).map(|(column, _)| column)
                }
                None => table.visible_columns().find(|column| column.attnum == *number),
            };
            let message = format!("column {number} of relation \"{relation}\" does not exist");
            found.ok_or_else(|| SqlError::new(sqlstate::UNDEFINED_COLUMN, message))?
        }
        (None, _) => return Err(invalid("must specify either \"attname\" or \"attnum\"")),
        _ => return Err(invalid("cannot specify both \"attname\" and \"attnum\"")),
    };

    let is_inherited = matches!(given.required("inherited")?, Datum::Bool(true));
    Ok(Some(found).filter(|column| {
        column.is_hidden == index.is_some() && (!is_inherited || table.is_partitioned())
    }))
}

fn restore_relation(known: &mut Statistics, index: Option<&Index>, given: &mut Arguments<'_>) {
    match given.number("reltuples") {
        Some(rows) if !rows.is_finite() => {
            given.reject(&["reltuples"], "argument \"reltuples\" must be a finite value".into())
        }
        Some(rows) if rows < -1.0 => {
            given.reject(&["reltuples"], "argument \"reltuples\" must not be less than -1.0".into())
        }
        // More rows than any table has would overflow computations.
        Some(rows) if index.is_none() => {
            (known.rows, known.lacks_rows) = (rows.min(1e15).round() as u64, rows < 0.0)
        }
        _ => {}
    }
    keep(known, index.map(|index| index.id), None, given);
}

fn restore_column(
    view: &StatementContext,
    known: &mut Statistics,
    column: &Column,
    given: &mut Arguments<'_>,
) {
    let at = known.columns.iter().position(|own| own.column == column.id).unwrap_or_else(|| {
        static UNKNOWN_WIDTH: Datum = Datum::Int4(0);
        given.values.entry("avg_width").or_insert(&UNKNOWN_WIDTH);
        known.columns.push(ColumnStatistics::of_distinct(column.id, 0));
        known.columns.len() - 1
    });

    column::restore(
        &mut known.columns[at],
        column,
        given,
        &Arc::new(view.without_notes()).cast_settings(),
    );
    keep(known, None, Some(column.id), given);
}

fn clear_column(known: &mut Statistics, column: &Column) {
    known.columns.retain(|own| own.column != column.id);
    known.restored.retain(|own| own.column != Some(column.id));
}

/// Keeps the arguments as texts.
fn keep(known: &mut Statistics, index: Option<u16>, column: Option<u32>, given: &Arguments<'_>) {
    known.restored.retain(|own| {
        (own.index, own.column) != (index, column) || !given.values.contains_key(own.name.as_str())
    });
    for (name, value) in &given.values {
        let text =
            types::text::to_string(value, SqlType::new(type_of(value)), &Settings::default());
        known.restored.push(RestoredValue {
            index,
            column,
            name: (*name).to_owned(),
            text,
            ..RestoredValue::default()
        });
    }
}

/// A negative `n_distinct` is a share of the rows, whose number may come later.
fn count_distinct(known: &mut Statistics) {
    for given in known.restored.iter().filter(|own| own.name == "n_distinct") {
        let (number, rows) = (given.text.parse::<f64>().unwrap_or(0.0), known.rows as f64);
        if let Some(column) = known.columns.iter_mut().find(|own| Some(own.column) == given.column)
        {
            let count = if number < 0.0 { -number * rows } else { number };
            column.distinct = count.min(rows).round() as u64;
        }
    }
}
