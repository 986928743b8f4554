//! Queries in the code that are read row by row.

use super::Interpreter;
use super::context::{in_prepared, in_sql};
use super::program::Prepared;
use super::run::{columns_of, kind_of, statement_line};
use crate::execute::job::{self, Reading};
use crate::execute::query;
use crate::portal::current_row::{CursorRow, with_row_keys};
use crate::portal::suspended::Advances;
use crate::prepare::planning::{CachedPlan, plan_in_code, plan_single};
use crate::prepare::text::parse_dynamic;
use crate::routine::language::NestedReader;
use crate::routine::language::columns::Columns;
use crate::state::errors;
use grammar::Parsed;
use grammar::plpgsql::Sql;
use sqlparser::ast;
use std::collections::VecDeque;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, sqlstate};

/// Rows that a query may give before it is read piece by piece.
const ROWS_AT_ONCE: usize = 1000;

/// Who takes the rows of a query.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Consumer {
    Loop,
    /// It may fetch any number of them, also none.
    Cursor,
}

/// The rows of a query, some of which may not have been read yet.
pub(super) struct Rows {
    pub columns: Columns,
    pub(super) waiting: VecDeque<Vec<Datum>>,
    pub(super) reading: Option<Box<Reading>>,
    /// Behind the columns the rows have keys, by which WHERE CURRENT OF knows where the cursor stands.
    pub(super) current: Option<Arc<CursorRow>>,
    /// The statement does more than read.
    pub(super) writes: bool,
}

impl Rows {
    /// Rows that are there.
    pub(super) fn known(columns: Columns, rows: Vec<Vec<Datum>>) -> Rows {
        Rows { columns, waiting: rows.into(), reading: None, current: None, writes: false }
    }
}

impl Interpreter<'_> {
    /// The rows of a query in the code.
    pub(super) async fn start_rows(&mut self, sql: &Sql, consumer: Consumer) -> SqlResult<Rows> {
        if let Parsed::Utility(..) = &*sql.parsed {
            return Err(not_a_query(sql));
        }
        if let Some(ast::Statement::ShowVariable { .. }) = sql.parsed.node() {
            let answer = self.run_sql(sql, usize::MAX).await?;
            let rows = Rows::known(answer.columns.unwrap_or_default(), answer.rows);
            return Ok(Rows { writes: true, ..rows });
        }

        loop {
            let (prepared, params, planned) = self.prepared(sql)?;
            if planned.fields.is_none() {
                return Err(not_a_query(sql));
            }
            self.note_place(prepared.context.clone());
            let rows = Box::pin(self.start(&planned, params, consumer)).await;
            if !self.is_outdated(&planned, &rows) {
                return rows.map_err(|error| in_prepared(error, &prepared));
            }
        }
    }

    /// The rows of a query whose text the code has made.
    pub(super) async fn start_dynamic_rows(
        &mut self,
        text: &Sql,
        using: &[Sql],
    ) -> SqlResult<Rows> {
        let (text, types, params) = self.dynamic(text, using).await?;
        let line = statement_line(&text);
        self.note_place(Some(line.as_str().into()));

        let rows = async {
            loop {
                let (_, planned) = self.planned_text(&text, &types).await?;
                let rows = Box::pin(self.start(&planned, params.clone(), Consumer::Loop)).await;
                if !self.is_outdated(&planned, &rows) {
                    return rows;
                }
            }
        };
        rows.await.map_err(|error| in_sql(error, &text, &line))
    }

    pub(super) async fn planned_text(
        &mut self,
        text: &str,
        types: &[types::Oid],
    ) -> SqlResult<(Parsed, Arc<CachedPlan>)> {
        let mut parsed = parse_dynamic(self.shared, text).await?;
        let (Some(parsed), None) = (parsed.pop(), parsed.pop()) else {
            let message = "cannot open multi-query plan as cursor";
            return Err(SqlError::new(sqlstate::INVALID_CURSOR_DEFINITION, message));
        };
        let Parsed::Statement(statement) = &parsed else {
            let message = "cannot open a cursor for a command without rows";
            return Err(SqlError::new(sqlstate::INVALID_CURSOR_DEFINITION, message));
        };

        // The code may have made the tables of the query just before.
        let view = super::current_view(self.shared, self.transaction);
        let planned = plan_single(&view, &statement.ast, text, types, &self.settings)?;
        Ok((parsed, Arc::new(planned)))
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

        // Functions with effects are called as the rows are fetched.
        if consumer == Consumer::Cursor
            && self.is_fresh
            && planned.is_plain_query()
            && !planned.plan.pace.is_empty()
        {
            self.transaction.txn.next_in_function(true);
            let reading =
                Some(job::open(self.shared, self.transaction, planned, &params.into()).await?);
            return Ok(Rows { reading, ..Rows::known(columns, Vec::new()) });
        }

        // Writes and locks have to happen now, not when the code asks for the rows.
        if !planned.only_reads() {
            let answer = self.run_plan(planned, params.into(), usize::MAX).await?;
            let rows = Rows::known(columns, answer.rows);
            return Ok(Rows { writes: planned.is_write(), ..rows });
        }

        // Each query of a VOLATILE function has a snapshot of its own.
        self.transaction.txn.next_in_function(self.is_fresh);
        let mut run = planned.start(params.into(), self.settings.clone())?;
        run.may_read_ahead = self.is_fresh;
        let mut waiting = VecDeque::new();

        while let Some(rows) = query::next_rows(self.shared, self.transaction, &mut run).await? {
            waiting.extend(rows);
            if waiting.len() >= ROWS_AT_ONCE && !self.transaction.txn.hides_some() {
                // The code goes on with other statements in the transaction, so the rest has a
                // reader of its own.
                let reader = self.transaction.txn.reader().await;
                let reader = reader.map_err(|e| errors::from_kv(e, &planned.view.catalog))?;
                let reading = Some(Box::new(Reading { run, reader }));
                return Ok(Rows { columns, waiting, reading, current: None, writes: false });
            }
        }
        Ok(Rows { columns, waiting, reading: None, current: None, writes: false })
    }

    /// Reads on in cursors.
    pub(super) fn in_code(&mut self) -> NestedReader<'_> {
        NestedReader { shared: self.shared, transaction: self.transaction }
    }

    pub(super) async fn next_of(&mut self, rows: &mut Rows) -> SqlResult<Option<Vec<Datum>>> {
        // A piece of the result can be empty though more rows follow.
        while rows.waiting.is_empty()
            && let Some(reading) = rows.reading.take()
        {
            if let Some((reading, more)) = self.in_code().read(reading).await? {
                rows.reading = Some(reading);
                rows.waiting = more;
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
        match self.with_keys(sql) {
            Some((prepared, planned, params, current)) => {
                self.note_place(prepared.context.clone());
                let rows = Box::pin(self.start(&planned, params, consumer)).await;
                if self.is_outdated(&planned, &rows) {
                    return Box::pin(self.start_cursor(sql, consumer)).await;
                }
                let mut rows = rows.map_err(|error| in_prepared(error, &prepared))?;

                // The code does not see the columns with the keys.
                let shown = rows.columns.len() - current.hidden_columns();
                rows.columns.truncate(shown);
                rows.current = Some(Arc::new(current));
                Ok(rows)
            }
            None => self.start_rows(sql, consumer).await,
        }
    }

    /// `None` for a query that has to be planned as it is written.
    fn with_keys(
        &mut self,
        sql: &Sql,
    ) -> Option<(Prepared, Arc<CachedPlan>, Vec<Datum>, CursorRow)> {
        let Parsed::Statement(statement) = &*sql.parsed else { return None };
        let ast::Statement::Query(query) = &statement.ast else { return None };
        let view = super::current_view(self.shared, self.transaction);
        let (query, current) = with_row_keys(query, &view, &self.shared.database_name)?;

        let in_sight = self.in_sight(sql);
        let statement = ast::Statement::Query(Box::new(query));

        // If this fails, the query is planned as it is written, and reports its errors then.
        let planned =
            plan_in_code(&view, &statement, &sql.query(), &in_sight, &self.settings).ok()?;

        let prepared = Prepared {
            planned: planned.statement().clone(),
            variables: in_sight.used(),
            context: Some(kind_of(sql).into()),
            is_simple: false,
            array_change: None,
        };

        let params = self.parameters(&prepared)?;
        Some((prepared, Arc::new(planned), params, current))
    }
}

fn not_a_query(sql: &Sql) -> SqlError {
    let command = sql.text.split_whitespace().next().unwrap_or_default().to_uppercase();
    let message = format!("cannot open {command} query as cursor");
    SqlError::new(sqlstate::INVALID_CURSOR_DEFINITION, message)
}
