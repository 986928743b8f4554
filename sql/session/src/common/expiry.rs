//! The storage parameters by which the rows of a table expire (`docs/scheduling.md#row-expiry`).

use super::quote::{identifier, literal};
use catalog::{Table, TableKind};
use types::{Datum, Settings, SqlError, SqlResult, SqlType, oid, sqlstate};

const COLUMN: &str = "expire_column=";
const BATCH_ROWS: usize = 500;

/// What the parameters say.
pub struct Expiry {
    /// SQL that is true for expired rows, under any search path.
    pub(crate) condition: String,
    /// Microseconds between two passes.
    pub(crate) period: u64,
    pub(crate) batch_rows: usize,
}

fn option<'a>(table: &'a Table, prefix: &str) -> Option<&'a str> {
    table.options.iter().find_map(|option| option.strip_prefix(prefix))
}

fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

/// The microseconds of an interval. A bare number would be seconds, where its author may have meant days.
fn micros(name: &str, text: &str) -> SqlResult<u64> {
    let micros = match types::text::parse(SqlType::INTERVAL, text, &Settings::default()) {
        Ok(Datum::Interval(interval)) if text.trim().parse::<f64>().is_err() => {
            u64::try_from(interval.span_micros()).ok()
        }
        _ => None,
    };
    micros.ok_or_else(|| {
        invalid(format!("invalid value for interval option \"{name}\": {text}"))
            .with_detail("The interval needs a unit, and must not be negative.")
    })
}

impl Expiry {
    /// `None` if the table's rows do not expire.
    pub fn column_name(table: &Table) -> Option<&str> {
        option(table, COLUMN)
    }

    /// Fails if the parameters do not fit the table.
    pub fn of(table: &Table) -> SqlResult<Option<Expiry>> {
        let Some(name) = Expiry::column_name(table) else {
            let error = || invalid("the parameters of row expiry need \"expire_column\"");
            return option(table, "expire_").map_or(Ok(None), |_| Err(error()));
        };
        if table.kind != TableKind::Ordinary || table.materialized.is_some() {
            return Err(invalid("rows of temporary tables and materialized views cannot expire"));
        }

        let ty = match table.column_named(name).map(|column| types::base_oid(column.ty.oid)) {
            Some(oid::TIMESTAMPTZ) => "timestamptz",
            Some(oid::TIMESTAMP) => "timestamp",
            Some(oid::DATE) => "date",
            _ => {
                return Err(invalid(format!(
                    "expire_column of table \"{}\" needs a date or timestamp column \"{name}\"",
                    table.name
                )));
            }
        };

        let after = option(table, "expire_after=").unwrap_or("0 s");
        micros("expire_after", after)?;
        let condition = format!(
            "{} OPERATOR(pg_catalog.<=) (pg_catalog.now() OPERATOR(pg_catalog.-) {}::pg_catalog.interval)::pg_catalog.{ty}",
            identifier(name),
            literal(after)
        );
        let period = micros("expire_every", option(table, "expire_every=").unwrap_or("1 min"))?;
        let batch_rows = option(table, "expire_batch_rows=").and_then(|rows| rows.parse().ok());
        Ok(Some(Expiry { condition, period, batch_rows: batch_rows.unwrap_or(BATCH_ROWS) }))
    }

    /// Keeps the parameter with its column when that is renamed.
    pub fn follow_rename(old: &Table, new: &mut Table) {
        let name = Expiry::column_name(old).filter(|name| Expiry::column_name(new) == Some(name));
        let column = name.and_then(|name| new.column(old.column_named(name)?.id));
        let Some(column) = column.filter(|column| !column.is_dropped) else { return };

        let renamed = format!("{COLUMN}{}", column.name);
        if let Some(option) = new.options.iter_mut().find(|option| option.starts_with(COLUMN)) {
            *option = renamed;
        }
    }
}
