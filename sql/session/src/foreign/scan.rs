//! Reads a foreign table through a cursor of the other server.

use super::clauses::{Clauses, RemoteColumn};
use super::connection::value_of;
use super::mapped::{Cursor, Mapped};
use super::quoted;
use crate::resolve::statement_context::StatementContext;
use base::BoxFuture;
use catalog::{Column, ForeignServer, ForeignSource, Table};
use executor::host::{ForeignCursor, RemoteValues};
use plan::physical::ForeignScan;
use replication::remote::Row;
use std::sync::Arc;
use types::{Datum, Settings, SqlError, SqlResult, SqlType, sqlstate};

/// Without `fetch_size`, so many rows come first. Then the fetches grow, up to so many rows or about so many bytes.
const FIRST_ROWS: usize = 100;
const FETCH_ROWS_MAX: usize = 10_000;
const FETCH_BYTES: usize = 1 << 20;

/// Rows that the executor gets at a time.
const BATCH_ROWS: usize = 1024;

struct Scan {
    table: Arc<Table>,
    columns: Vec<usize>,
    query: String,
    /// `None` behind the last fetch.
    cursor: Option<Cursor>,
    fetched: std::vec::IntoIter<Row>,
    fetch_size: usize,
    is_size_fixed: bool,
}

/// So many rows without columns, which the other server has counted.
struct Counted(usize);

pub(crate) async fn open(
    view: &StatementContext,
    scan: &ForeignScan,
    values: &RemoteValues,
) -> SqlResult<Box<dyn ForeignCursor>> {
    check_allowed(view)?;
    let table = &scan.table;
    let source = table.foreign.as_ref();
    let server = source.and_then(|own| view.catalog.get::<ForeignServer>(own.server));
    let Some((source, server)) = source.zip(server) else {
        return Err(SqlError::internal(format!("table \"{}\" has no server", table.name)));
    };

    let mapped = Mapped::of(view, server, scan.acts_for.unwrap_or(view.role)).await?;
    let name = remote_table(view, table, source);
    if scan.is_counted {
        return Ok(Box::new(count(&mapped, &name).await?));
    }

    let size = source.options.get("fetch_size").or(server.options.get("fetch_size"));
    let size = size.and_then(|size| size.trim().parse().ok()).filter(|size| *size > 0);
    Ok(Box::new(Scan {
        table: table.clone(),
        columns: scan.columns.clone(),
        query: query(&mapped, &name, scan, values).await?,
        cursor: Some(mapped.cursor()),
        fetched: Default::default(),
        fetch_size: size.unwrap_or(FIRST_ROWS),
        is_size_fixed: size.is_some(),
    }))
}

fn check_allowed(view: &StatementContext) -> SqlResult<()> {
    if view.shared.is_in_past() {
        return Err(SqlError::not_supported("cannot read a foreign table at sharddb.read_at"));
    }
    let guc = view.shared.guc.lock();
    let kinds = guc.get("restrict_nonsystem_relation_kind").unwrap_or_default();
    if kinds.split(',').any(|kind| kind.trim() == "foreign-table") {
        let message = "access to non-system foreign table is restricted";
        return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
    }
    Ok(())
}

fn remote_name(column: &Column) -> String {
    match column.is_hidden || column.is_dropped {
        true => "NULL".to_owned(),
        false => quoted(column.foreign_options.get("column_name").unwrap_or(&column.name)),
    }
}

fn remote_table(view: &StatementContext, table: &Table, source: &ForeignSource) -> String {
    let own_schema = view.catalog.schema(table.schema).map_or("", |schema| &schema.name);
    let schema = quoted(source.options.get("schema_name").unwrap_or(own_schema));
    format!("{schema}.{}", quoted(source.options.get("table_name").unwrap_or(&table.name)))
}

async fn query(
    mapped: &Mapped,
    table: &str,
    scan: &ForeignScan,
    values: &RemoteValues,
) -> SqlResult<String> {
    let columns = || scan.columns.iter().map(|at| &scan.table.columns[*at]);
    let names: Vec<String> = columns().map(remote_name).collect();
    let list = if names.is_empty() { "NULL".to_owned() } else { names.join(", ") };
    let select = format!("SELECT {list} FROM {table}");

    // The types cost a round trip in each transaction.
    let is_sorted = scan.first.as_ref().is_some_and(|(keys, _)| !keys.is_empty());
    let remote = match is_sorted || !scan.tests.is_empty() || !values.keys.is_empty() {
        true => mapped.types_of(&select).await.map_err(|error| in_command(error, &select))?,
        false => Vec::new(),
    };

    let column = |((name, own), remote): ((String, &Column), SqlType)| RemoteColumn {
        name,
        local: types::base_type(own.ty),
        remote,
    };
    let columns = names.into_iter().zip(columns()).zip(remote).map(column).collect();
    Ok(select + &Clauses { scan, values, columns, has_utf8: mapped.has_utf8 }.text())
}

async fn count(mapped: &Mapped, table: &str) -> SqlResult<Counted> {
    let query = format!("SELECT count(*) FROM {table}");
    let rows = mapped.request(&query).await.map_err(|error| in_command(error, &query))?.rows;
    let text = rows.first().and_then(|row| row.first()?.as_deref());
    let count = text.and_then(|text| std::str::from_utf8(text).ok()?.parse().ok());
    count.map(Counted).ok_or_else(mismatch)
}

fn in_command(error: SqlError, query: &str) -> SqlError {
    error.with_context(format!("remote SQL command: {query}"))
}

fn mismatch() -> SqlError {
    let message = "remote query result does not match the foreign table";
    SqlError::new(sqlstate::PROTOCOL_VIOLATION, message)
}

impl Scan {
    async fn fetch_more(&mut self) -> SqlResult<()> {
        let Some(cursor) = &mut self.cursor else { return Ok(()) };
        let outcome = cursor.fetch(&self.query, self.fetch_size).await;
        let rows = outcome.map_err(|error| in_command(error, &self.query))?.rows;

        if rows.len() < self.fetch_size {
            self.cursor = None;
        } else if !self.is_size_fixed {
            let bytes: usize = rows.iter().flatten().flatten().map(|value| value.len()).sum();
            let fitting = FETCH_BYTES * rows.len() / bytes.max(1);
            self.fetch_size = fitting.clamp(1, FETCH_ROWS_MAX.min(4 * rows.len()));
        }
        self.fetched = rows.into_iter();
        Ok(())
    }

    fn values(&self, row: &Row, settings: &Settings) -> SqlResult<Vec<Datum>> {
        if row.len() != self.columns.len().max(1) {
            return Err(mismatch());
        }
        let value = |(at, bytes): (&usize, &Option<bytes::Bytes>)| {
            let (column, table) = (&self.table.columns[*at], &self.table.name);
            value_of(bytes.as_deref(), column.ty, settings).map_err(|error| {
                error.with_context(format!(
                    "column \"{}\" of foreign table \"{table}\"",
                    column.name
                ))
            })
        };
        self.columns.iter().zip(row).map(value).collect()
    }
}

impl ForeignCursor for Scan {
    fn fetch<'a>(
        &'a mut self,
        settings: &'a Settings,
    ) -> BoxFuture<'a, SqlResult<Vec<Vec<Datum>>>> {
        Box::pin(async move {
            if self.fetched.as_slice().is_empty() {
                self.fetch_more().await?;
            }

            // Under `sql_standard` the sign of the first field would count for all.
            let interval_style = types::IntervalStyle::Postgres;
            let settings = Settings { interval_style, ..settings.clone() };
            let rows: Vec<Row> = self.fetched.by_ref().take(BATCH_ROWS).collect();
            rows.iter().map(|row| self.values(row, &settings)).collect()
        })
    }
}

impl ForeignCursor for Counted {
    fn fetch<'a>(&'a mut self, _: &'a Settings) -> BoxFuture<'a, SqlResult<Vec<Vec<Datum>>>> {
        let rows = self.0.min(BATCH_ROWS);
        self.0 -= rows;
        Box::pin(std::future::ready(Ok(vec![Vec::new(); rows])))
    }
}
