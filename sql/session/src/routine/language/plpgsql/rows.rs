//! Queries in the code that are read row by row.

use super::Interpreter;
use super::context::{in_prepared, in_sql};
use super::loop_query::LoopQuery;
use super::program::Prepared;
use super::run::{columns_of, kind_of, statement_line};
use crate::audit;
use crate::execute::query;
use crate::execute::reading::{Access, Reading};
use crate::portal::current_row::{CursorRow, with_row_keys};
use crate::prepare::executed::{as_execute, with_arguments};
use crate::prepare::planning::{CachedPlan, plan_in_code, plan_single};
use crate::prepare::text::parse_dynamic;
use crate::resolve::statement_context::StatementContext;
use crate::routine::language::NestedReader;
use crate::routine::language::columns::Columns;
use crate::routine::language::retry::with_current_plan;
use crate::state::errors;
use grammar::ParsedStatement;
use grammar::ast;
use grammar::plpgsql::Sql;
use std::collections::VecDeque;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, sqlstate};

/// Rows that a query may give before it is read piece by piece.
const ROWS_AT_ONCE: usize = 1000;

/// Who takes the rows of a query.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Consumer {
    Loop,
    /// A loop with EXIT or RETURN.
    ExitingLoop,
    /// A loop over a cursor, which stands on the row of each round.
    CursorLoop,
    /// It may fetch any number of them, also none.
    Cursor,
}

/// The rows of a query, some of which may not have been read yet.
pub(super) struct Rows {
    pub columns: Columns,
    pub(super) waiting: VecDeque<Vec<Datum>>,
    pub(super) reading: Option<Box<Reading>>,
    /// In its place, a query with effects, and whether its loop prefetches.
    query: Option<(Arc<LoopQuery>, bool)>,
    /// Behind the columns the rows have keys, by which WHERE CURRENT OF knows where the cursor stands.
    pub(super) current: Option<Arc<CursorRow>>,
    /// The statement does more than read.
    pub(super) writes: bool,
    /// For a cursor whose rows are all there, the tables that its query has read.
    pub(super) tables: Vec<types::Oid>,
}

impl Rows {
    /// Rows that are there.
    pub(super) fn known(columns: Columns, rows: Vec<Vec<Datum>>) -> Rows {
        Rows {
            columns,
            waiting: rows.into(),
            tables: Vec::new(),
            reading: None,
            query: None,
            current: None,
            writes: false,
        }
    }
}

impl Interpreter<'_> {
    /// The rows of a query in the code.
    pub(super) async fn start_rows(&mut self, sql: &Sql, consumer: Consumer) -> SqlResult<Rows> {
        if sql.parsed.ast.utility().is_some() {
            return Err(not_a_query(sql));
        }
        if let ast::Statement::Session(ast::SessionCommand::Show(_)) = sql.parsed.ast {
            let answer = self.run_sql(sql, usize::MAX).await?;
            let rows = Rows::known(answer.columns.unwrap_or_default(), answer.rows);
            return Ok(Rows { writes: true, ..rows });
        }

        with_current_plan!(self, {
            let (prepared, params, planned) = self.prepared(sql)?;
            if planned.fields.is_none() {
                return Err(not_a_query(sql));
            }
            self.note_place(prepared.context.clone());
            let rows = Box::pin(self.start(&planned, params.to_vec(), consumer)).await;
            (planned, rows.map_err(|error| in_prepared(error, &prepared)))
        })
    }

    /// The rows of a query whose text the code has made.
    pub(super) async fn start_dynamic_rows(
        &mut self,
        text: &Sql,
        using: &[Sql],
        consumer: Consumer,
    ) -> SqlResult<Rows> {
        let (text, types, params) = self.dynamic(text, using).await?;
        let line = statement_line(&text);
        self.note_place(Some(line.as_str().into()));

        let rows = self.start_text(&text, &types, params, consumer).await;
        rows.map(|(_, rows)| rows).map_err(|error| in_sql(error, &text, &line))
    }

    /// Begins to read the statement of a text.
    pub(super) async fn start_text(
        &mut self,
        text: &str,
        types: &[types::Oid],
        params: Vec<Datum>,
        consumer: Consumer,
    ) -> SqlResult<(ParsedStatement, Rows)> {
        self.shared.check_code_strings(text)?;
        let mut parsed = parse_dynamic(self.shared, text).await?;
        let (Some(parsed), None) = (parsed.pop(), parsed.pop()) else {
            let message = "cannot open multi-query plan as cursor";
            return Err(SqlError::new(sqlstate::INVALID_CURSOR_DEFINITION, message));
        };
        if parsed.ast.utility().is_some() {
            let message = "cannot open a cursor for a command without rows";
            return Err(SqlError::new(sqlstate::INVALID_CURSOR_DEFINITION, message));
        }

        // As in PostgreSQL, a prepared statement runs to its end.
        if let Some(execute) = as_execute(&parsed.ast) {
            let no_rows = || {
                SqlError::new(
                    sqlstate::INVALID_CURSOR_DEFINITION,
                    "cannot open EXECUTE query as cursor",
                )
            };
            let view = super::current_view(self.shared, self.transaction);
            let (prepared, ..) = with_arguments(&view, &execute.name, &execute.arguments)?;
            if prepared.plan(&view, &self.shared.settings())?.fields.is_none() {
                return Err(no_rows());
            }

            let answer = Box::pin(self.command(&parsed, text, None, types, &params.into())).await?;
            let columns = answer.columns.ok_or_else(no_rows)?;
            return Ok((parsed, Rows { writes: true, ..Rows::known(columns, answer.rows) }));
        }

        let rows = with_current_plan!(self, {
            // The code may have made the tables of the query just before.
            let view = self.view_for(consumer);
            let planned = plan_single(&view, &parsed.ast, text, types, &self.settings)?;
            let planned = Arc::new(planned.with_origin(audit::Origin::Statement(text.into())));
            let rows = Box::pin(self.start(&planned, params.clone(), consumer)).await;
            (planned, rows)
        })?;
        Ok((parsed, rows))
    }

    /// Begins to read a plan. A long result is read on beside the transaction, from the snapshot
    /// that the query has, whatever the code does meanwhile.
    pub(super) async fn start(
        &mut self,
        planned: &Arc<CachedPlan>,
        params: Vec<Datum>,
        consumer: Consumer,
    ) -> SqlResult<Rows> {
        let columns = columns_of(planned).unwrap_or_default();

        // Effects happen as the rows are fetched, and functions run for the role that does so.
        let is_cursor = consumer == Consumer::Cursor;
        let waits = planned.has_effects() || planned.view.has_other_readers;
        if planned.has_effects_by_row() || is_cursor && planned.is_query() && waits {
            self.transaction.txn.next_in_function(self.is_fresh);
            let reading =
                Reading::open(self.shared, self.transaction, planned, &params.into()).await?;
            let rows = Rows::known(columns, Vec::new());
            if is_cursor {
                return Ok(Rows { reading: Some(reading), ..rows });
            }

            let query = Arc::new(LoopQuery::new(reading));
            self.transaction.calls.add_query(&query);
            let prefetches = consumer != Consumer::CursorLoop && self.is_atomic;
            return Ok(Rows { query: Some((query, prefetches)), ..rows });
        }

        // Writes have to happen now, not when the code asks for the rows.
        if !planned.only_reads() {
            let answer = self.run_plan(planned, params.into(), usize::MAX).await?;
            let rows = Rows::known(columns, answer.rows);
            return Ok(Rows { writes: planned.is_write(), ..rows });
        }

        // Each query of a VOLATILE function has a snapshot of its own.
        self.transaction.txn.next_in_function(self.is_fresh);
        let may_stop =
            consumer == Consumer::ExitingLoop && planned.plan.root.rows > ROWS_AT_ONCE as f64;
        let (mut run, at_once) = match may_stop {
            true => (planned.start_limited(usize::MAX, params.into(), self.settings.clone())?, 1),
            false => (planned.start(params.into(), self.settings.clone())?, ROWS_AT_ONCE),
        };
        run.may_read_ahead = self.is_fresh && !may_stop;
        let mut waiting = VecDeque::new();

        while let Some(rows) = query::next_rows(self.shared, self.transaction, &mut run).await? {
            waiting.extend(rows);
            if waiting.len() >= at_once && !self.transaction.txn.hides_some() {
                // The code goes on with other statements in the transaction, so the rest has a
                // reader of its own.
                let reader = self.transaction.txn.reader().await;
                let reader = reader.map_err(|e| errors::from_kv(e, &planned.view.catalog))?;
                let reading = Reading::new(run, Access::Reader(Box::new(reader)), None);
                let rows = Rows::known(columns, waiting.into());
                let is_bound =
                    self.transaction.txn.has_spilled() || self.shared.remotes.is_in_transaction();
                if is_cursor || self.is_atomic || !is_bound {
                    return Ok(Rows { reading: Some(reading), ..rows });
                }

                // It reads intents or a remote cursor, so it has to end before a COMMIT in the loop.
                let query = Arc::new(LoopQuery::new(reading));
                self.transaction.calls.add_query(&query);
                return Ok(Rows { query: Some((query, true)), ..rows });
            }
        }

        let tables = if is_cursor { planned.read_tables() } else { Vec::new() };
        Ok(Rows { tables, ..Rows::known(columns, waiting.into()) })
    }

    /// Reads on in cursors.
    pub(super) fn in_code(&mut self) -> NestedReader<'_> {
        NestedReader { shared: self.shared, transaction: self.transaction }
    }

    pub(super) async fn next_of(&mut self, rows: &mut Rows) -> SqlResult<Option<Vec<Datum>>> {
        if rows.waiting.is_empty() {
            if let Some((query, prefetches)) = &rows.query {
                self.note_place(None);
                rows.waiting = query.fetch(self.transaction, *prefetches).await?;

                // Its functions may have changed the settings.
                self.settings = super::settings_of(self.shared, self.transaction);
            } else if let Some(reading) = &mut rows.reading {
                rows.waiting = reading.next(self.transaction, 1).await?;
            }
        }

        // Behind the columns stand the keys for WHERE CURRENT OF.
        let mut row = rows.waiting.pop_front();
        if let Some(current) = &rows.current {
            current.stands_on(row.as_mut().map(|row| row.split_off(rows.columns.len())));
        }
        Ok(row)
    }

    /// The rows of a cursor's query, with their keys if it can tell them.
    pub(super) async fn start_cursor(&mut self, sql: &Sql, consumer: Consumer) -> SqlResult<Rows> {
        let (mut rows, current) = with_current_plan!(self, {
            let Some((prepared, planned, params, current)) = self.with_keys(sql, consumer) else {
                return self.start_rows(sql, consumer).await;
            };
            self.note_place(prepared.context.clone());
            let rows = Box::pin(self.start(&planned, params, consumer)).await;
            (
                planned,
                rows.map(|rows| (rows, current)).map_err(|error| in_prepared(error, &prepared)),
            )
        })?;

        // The code does not see the columns with the keys.
        let shown = rows.columns.len() - current.hidden_columns();
        rows.columns.truncate(shown);
        current.watch(self.transaction.txn.watch_moves());
        rows.current = Some(Arc::new(current));
        Ok(rows)
    }

    fn view_for(&mut self, consumer: Consumer) -> Arc<StatementContext> {
        let view = super::current_view(self.shared, self.transaction);
        if consumer == Consumer::Cursor { view.for_cursor() } else { view }
    }

    /// `None` for a query that has to be planned as it is written.
    fn with_keys(
        &mut self,
        sql: &Sql,
        consumer: Consumer,
    ) -> Option<(Prepared, Arc<CachedPlan>, Vec<Datum>, CursorRow)> {
        let ast::Statement::Query(query) = &sql.parsed.ast else { return None };
        let view = self.view_for(consumer);

        // The cached plan of the text is one for its own role.
        let plain = || ((**query).clone(), CursorRow::without_tables());
        let (query, current) = with_row_keys(query, &view, &self.shared.database_name)
            .or_else(|| view.has_other_readers.then(plain))?;

        let in_sight = self.in_sight(sql);
        let statement = ast::Statement::Query(Box::new(query));

        // If this fails, the query is planned as it is written, and reports its errors then.
        let planned =
            plan_in_code(&view, &statement, &sql.query(), &in_sight, &self.settings).ok()?;
        let planned = planned.with_origin(audit::Origin::Statement((&*sql.text).into()));

        let prepared = Prepared {
            planned: planned.statement().clone(),
            columns: columns_of(&planned),
            variables: in_sight.used(),
            context: Some(kind_of(sql).into()),
            is_simple: false,
            array_change: None,
        };

        let params = self.parameters(&prepared)?.to_vec();
        Some((prepared, Arc::new(planned), params, current))
    }
}

fn not_a_query(sql: &Sql) -> SqlError {
    let command = sql.text.split_whitespace().next().unwrap_or_default().to_uppercase();
    let message = format!("cannot open {command} query as cursor");
    SqlError::new(sqlstate::INVALID_CURSOR_DEFINITION, message)
}
