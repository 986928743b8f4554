//! The storage parameters by which the rows of a table expire (`docs/scheduling.md#row-expiry`).

use super::quote::{identifier, literal};
use catalog::{CatalogSnapshot, Table, TableKind};
use std::collections::BTreeSet;
use types::{Datum, Settings, Severity, SqlError, SqlResult, SqlType, oid, sqlstate};

const COLUMN: &str = "expire_column=";
const AFTER: &str = "expire_after=";
const EVERY: &str = "expire_every=";
const BATCH_ROWS: usize = 500;

/// The time to react to a change that shortens the life of rows, in microseconds.
const GRACE: u64 = 60_000_000;

/// What the parameters say.
pub struct Expiry {
    /// SQL that is true for expired rows, under any search path.
    pub(crate) condition: String,
    /// Microseconds from a row's time until it expires.
    after: u64,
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

    /// True if the table has parameters that wait for a column.
    fn lacks_column(table: &Table) -> bool {
        Expiry::column_name(table).is_none() && option(table, "expire_").is_some()
    }

    /// Fails if the parameters do not fit the table.
    pub fn of(table: &Table) -> SqlResult<Option<Expiry>> {
        if option(table, "expire_").is_none() {
            return Ok(None);
        }
        if table.kind != TableKind::Ordinary || table.materialized.is_some() {
            return Err(invalid("rows of temporary tables and materialized views cannot expire"));
        }

        let written = option(table, AFTER).unwrap_or("0 s");
        let after = micros("expire_after", written)?;
        let period = micros("expire_every", option(table, EVERY).unwrap_or("1 min"))?;
        let Some(name) = Expiry::column_name(table) else { return Ok(None) };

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

        let condition = format!(
            "{} OPERATOR(pg_catalog.<=) (pg_catalog.now() OPERATOR(pg_catalog.-) {}::pg_catalog.interval)::pg_catalog.{ty}",
            identifier(name),
            literal(written)
        );
        let batch_rows = option(table, "expire_batch_rows=").and_then(|rows| rows.parse().ok());
        Ok(Some(Expiry { condition, after, period, batch_rows: batch_rows.unwrap_or(BATCH_ROWS) }))
    }

    /// Leaves out the partitions and children with a longer `expire_after`, and all below them.
    pub(crate) fn sparing(mut self, catalog: &CatalogSnapshot, table: &Table) -> Expiry {
        let is_longer = |table: &Table| {
            let after = option(table, AFTER).and_then(|text| micros("expire_after", text).ok());
            after.is_some_and(|after| after > self.after)
        };
        let mut open: Vec<_> = catalog.children(table).map(|child| (child, false)).collect();
        let mut spared = BTreeSet::new();
        while let Some((child, is_below_spared)) = open.pop() {
            let is_spared = is_below_spared || is_longer(child);
            spared.extend(is_spared.then_some(child.oid));
            open.extend(catalog.children(child).map(|below| (below, is_spared)));
        }

        if !spared.is_empty() {
            let oids: Vec<String> = spared.iter().map(ToString::to_string).collect();
            self.condition += &format!(
                " AND tableoid OPERATOR(pg_catalog.<>) ALL ('{{{}}}'::pg_catalog.oid[])",
                oids.join(",")
            );
        }
        self
    }

    /// Puts expiry off after a change of the parameters by which more rows go, and answers what the client has to be told.
    pub fn follow_change(old: &Table, new: &mut Table, now: u64) -> SqlResult<Option<SqlError>> {
        let own = |table: &Table| {
            [COLUMN, AFTER, EVERY].map(|name| option(table, name).map(str::to_owned))
        };
        if own(old) == own(new) {
            return Ok(None);
        }
        let (Some(expiry), Some(column)) = (Expiry::of(new)?, Expiry::column_name(new)) else {
            new.expires_from = 0;
            let message =
                format!("rows of table \"{}\" do not expire without expire_column", new.name);
            let notice = SqlError::new(sqlstate::SUCCESSFUL_COMPLETION, message);
            return Ok(Expiry::lacks_column(new).then(|| notice.with_severity(Severity::Notice)));
        };

        // Without `expire_after` the statement may be the first of two. One that sets the pause has chosen it.
        let is_explicit = option(new, AFTER).is_some();
        let is_chosen = is_explicit || option(old, EVERY) != option(new, EVERY);
        let grace = if is_chosen { GRACE.min(expiry.period) } else { GRACE };

        let id = |table: &Table| Some(table.column_named(Expiry::column_name(table)?)?.id);
        let before = Expiry::of(old).ok().flatten().filter(|_| id(old) == id(new));
        if before.is_some_and(|before| before.after <= expiry.after) {
            // Only an `expire_after` answers the warning that all past rows will go.
            if is_explicit {
                new.expires_from = new.expires_from.min(now + grace);
            }
            return Ok(None);
        }

        let after =
            option(new, AFTER).map_or("in the past".to_owned(), |after| format!("{after} ago"));
        let message =
            format!("rows of table \"{}\" will be deleted if \"{column}\" is {after}", new.name);
        let report = match is_explicit {
            true => SqlError::new(sqlstate::SUCCESSFUL_COMPLETION, message)
                .with_severity(Severity::Notice),
            false => SqlError::new(sqlstate::WARNING, message).with_severity(Severity::Warning),
        };
        let seconds = grace.max(expiry.period) / 1_000_000;
        new.expires_from = now + grace;
        Ok(Some(
            report
                .with_detail(format!("The first pass begins in {seconds} s."))
                .with_hint("To keep the rows, set a longer expire_after, or reset expire_column."),
        ))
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
