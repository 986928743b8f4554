//! Statements of SQL, in the transaction of the statement that calls the code.

use super::context::{in_prepared, in_sql};
use super::program::Prepared;
use super::{Interpreter, current_view, settings_of};
use crate::common::names::fold;
use crate::execute::query::next_rows;
use crate::execute::retry::{finish_spills, may_pass, undo_attempt};
use crate::portal::cursors::Fetched;
use crate::prepare::classify::{Class, classify};
use crate::prepare::planning::CachedPlan;
use crate::routine::language::columns::{self, Columns};
use crate::routine::language::cursors::is_about_cursor;
use crate::state::errors;
use crate::utility::show::show_in_code;
use crate::utility::{Code, Command, Language};
use executor::simple_row;
use grammar::Parsed;
use grammar::plpgsql::{Sql, SqlKind};
use sqlparser::ast::Statement;
use std::sync::Arc;
use std::time::Duration;
use txn::Isolation;
use types::{Datum, Oid, SqlError, SqlResult, SqlType};

/// How often a statement is run again after a conflict.
const ATTEMPTS_MAX: u32 = 100;
/// First pause between attempts; doubles up to [`BACKOFF_MAX`].
const BACKOFF_MIN: Duration = Duration::from_millis(1);
const BACKOFF_MAX: Duration = Duration::from_millis(100);

/// What a statement has given.
#[derive(Default)]
pub(super) struct StatementResult {
    /// Names and types of its columns; `None` for a statement without rows.
    pub columns: Option<Columns>,
    pub rows: Vec<Vec<Datum>>,
    /// How many rows it has read or written; `None` if that is not its work.
    pub count: Option<u64>,
    pub is_select: bool,
}

impl Interpreter<'_> {
    /// Runs a statement of the code. `limit`: of a query only so many rows are wanted.
    pub(super) async fn run_sql(&mut self, sql: &Sql, limit: usize) -> SqlResult<StatementResult> {
        match &*sql.parsed {
            Parsed::Statement(statement) if classify(&statement.ast) == Class::Plan => {
                let (prepared, params, planned) = self.prepared(sql)?;
                self.run_prepared(&prepared, &planned, params, limit).await
            }
            parsed => {
                let context = kind_of(sql);

                // Notices and errors from inside the command name it in their CONTEXT.
                self.note_place(Some(context.as_str().into()));
                let notices = self.shared.notices.lock().len();
                let params: Arc<[Datum]> = Arc::new([]);
                let done = Box::pin(self.command(parsed, &sql.text, &[], &params)).await;
                self.place_notices(notices);
                done.map_err(|error| in_sql(error, &sql.text, &context))
            }
        }
    }

    /// The same for a statement that is planned.
    pub(super) async fn run_prepared(
        &mut self,
        prepared: &Prepared,
        planned: &Arc<CachedPlan>,
        params: Vec<Datum>,
        limit: usize,
    ) -> SqlResult<StatementResult> {
        // `SELECT a + 1` has a value without a run of its plan.
        if prepared.is_simple {
            let row = simple_row(&planned.plan, &params, &self.settings, &*planned.view);
            let row = row.map_err(|error| in_prepared(error, prepared))?;
            return Ok(StatementResult::of_query(columns_of(planned), vec![row]));
        }
        self.run_planned(prepared, planned, params, limit).await
    }

    /// Runs a plan of a piece of SQL.
    pub(super) async fn run_planned(
        &mut self,
        prepared: &Prepared,
        planned: &Arc<CachedPlan>,
        params: Vec<Datum>,
        limit: usize,
    ) -> SqlResult<StatementResult> {
        self.note_place(prepared.context.clone());
        let mut answer = Box::pin(self.run_plan(planned, params.into(), limit)).await;
        if answer.is_ok() && planned.is_write() && self.transaction.is_buffer_full() {
            answer = Box::pin(finish_spills(self.shared, self.transaction)).await.and(answer);
        }
        answer.map_err(|error| in_prepared(error, prepared))
    }

    /// Runs a plan to its end. Under READ COMMITTED it is run again after a conflict, as a client's
    /// statement is: each statement of a volatile function has a snapshot of its own.
    pub(super) async fn run_plan(
        &mut self,
        planned: &Arc<CachedPlan>,
        params: Arc<[Datum]>,
        limit: usize,
    ) -> SqlResult<StatementResult> {
        // Only writes and locks conflict with rows that others have changed.
        let may_conflict = planned.is_write() || planned.has_locks();
        let is_repeatable =
            may_conflict && self.is_fresh && self.transaction.isolation == Isolation::ReadCommitted;

        // All attempts have one savepoint: the locks of the first ones may have to go as well.
        let savepoint = is_repeatable.then(|| self.transaction.txn.savepoint());
        let deferred = self.transaction.deferred.len();
        let (mut backoff, mut has_kept, mut planned) = (BACKOFF_MIN, false, planned.clone());
        for attempt in 1.. {
            self.transaction.txn.next_in_function(self.is_fresh);

            let result = self.run_once(&planned, params.clone(), limit).await;

            // The statement may have changed the settings.
            self.settings = settings_of(self.shared, self.transaction);
            let Some(savepoint) = savepoint else { return result };
            match result {
                Err(error)
                    if may_pass(&error, has_kept)
                        && attempt < ATTEMPTS_MAX
                        && self.transaction.txn.has_savepoint(savepoint) =>
                {
                    let undone = undo_attempt(&mut self.transaction.txn, savepoint, &error).await;
                    has_kept = undone.map_err(|e| errors::from_kv(e, &planned.view.catalog))?;

                    // The attempt's rows are gone, and with them the foreign keys that were left for later.
                    self.transaction.deferred.truncate(deferred);
                    self.shared.engine.clock().sleep(backoff).await;
                    backoff = (backoff * 2).min(BACKOFF_MAX);

                    // The conflict may have been with a change of the catalog.
                    let view = current_view(self.shared, self.transaction);
                    let Some(fresh) = planned.statement().for_view(&view) else {
                        self.transaction.txn.release(savepoint);
                        return Err(error);
                    };
                    planned = Arc::new(fresh);
                }
                result => {
                    self.transaction.txn.release(savepoint);
                    return result;
                }
            }
        }
        Err(SqlError::internal("the statement was never run"))
    }

    async fn run_once(
        &mut self,
        planned: &Arc<CachedPlan>,
        params: Arc<[Datum]>,
        limit: usize,
    ) -> SqlResult<StatementResult> {
        // A loop over short statements has to end when the client cancels it.
        self.check_interrupted()?;
        let mut run = planned.start(params, self.settings.clone())?;
        let mut rows = Vec::new();
        while let Some(more) = next_rows(self.shared, self.transaction, &mut run).await? {
            rows.extend(more);

            // Only a query without side effects may stop before its end.
            if planned.only_reads() && rows.len() >= limit {
                rows.truncate(limit);
                return Ok(StatementResult::of_query(columns_of(planned), rows));
            }
        }

        let columns = columns_of(planned);
        let count = count_in(&run.tag());
        Ok(StatementResult {
            columns,
            rows,
            count,
            is_select: planned.command == plan::Command::Select,
        })
    }

    /// Runs a statement that has no plan.
    pub(super) async fn command(
        &mut self,
        parsed: &Parsed,
        text: &str,
        types: &[Oid],
        params: &Arc<[Datum]>,
    ) -> SqlResult<StatementResult> {
        self.check_interrupted()?;
        self.transaction.txn.next_in_function(self.is_fresh);
        let code = Code { language: Language::PlPgSql, is_volatile: self.is_fresh };
        if let Some(Statement::ShowVariable { variable }) = parsed.node() {
            Command::from(parsed).check_allowed(code)?;
            let words: Vec<_> = variable.iter().map(fold).collect();
            let view = current_view(self.shared, self.transaction);
            let (names, rows) = show_in_code(&view, &words)?;
            let columns = names.into_iter().map(|name| (name, SqlType::TEXT)).collect();
            let count = Some(rows.len() as u64);
            return Ok(StatementResult { columns: Some(columns), rows, count, is_select: false });
        }
        if is_about_cursor(parsed) {
            Command::from(parsed).check_allowed(code)?;
            let fetched = self.in_code().run(parsed, text, types, params).await?;
            return Ok(fetched.map_or_else(StatementResult::default, StatementResult::of_cursor));
        }

        let (shared, transaction) = (self.shared, &mut *self.transaction);
        let tag = Command::from(parsed).run_in_function(shared, transaction, text, code).await?;
        self.settings = settings_of(self.shared, self.transaction);
        Ok(StatementResult { count: created_rows(parsed, &tag), ..StatementResult::default() })
    }

    /// Fails once the statement should end.
    pub(super) fn check_interrupted(&self) -> SqlResult<()> {
        self.shared.interrupted().map_or(Ok(()), Err)
    }
}

impl StatementResult {
    /// What FETCH has given.
    fn of_cursor(fetched: Fetched) -> StatementResult {
        let Fetched { moved, fields, columns, .. } = fetched;
        let mut rows = moved.rows;
        rows.iter_mut().for_each(|row| row.truncate(columns));
        let columns = Some(columns::of_fields(fields.as_deref().unwrap_or_default()));
        StatementResult { columns, rows, count: Some(moved.count), is_select: false }
    }

    fn of_query(columns: Option<Columns>, rows: Vec<Vec<Datum>>) -> StatementResult {
        StatementResult { columns, count: Some(rows.len() as u64), rows, is_select: true }
    }

    /// The values of the first row, each with its type.
    pub(super) fn into_first_row(self) -> impl Iterator<Item = (Datum, SqlType)> {
        let types: Vec<SqlType> =
            self.columns.unwrap_or_default().iter().map(|(_, ty)| *ty).collect();
        self.rows.into_iter().next().unwrap_or_default().into_iter().zip(types)
    }
}

/// Names and types of the columns of a plan; `None` for a write without RETURNING.
pub(super) fn columns_of(planned: &CachedPlan) -> Option<Columns> {
    planned.fields.as_deref().map(columns::of_fields)
}

/// How many rows CREATE TABLE … AS has written.
fn created_rows(parsed: &Parsed, tag: &str) -> Option<u64> {
    match parsed.node()? {
        Statement::CreateTable(create) if create.query.is_some() => count_in(tag),
        _ => None,
    }
}

/// How many rows a command tag tells of.
fn count_in(tag: &str) -> Option<u64> {
    // The tag ends with the number of rows, as in `INSERT 0 5`.
    tag.rsplit(' ').next()?.parse().ok()
}

/// The line of CONTEXT that names a piece of SQL.
pub(super) fn kind_of(sql: &Sql) -> String {
    let kind = match sql.kind {
        SqlKind::Statement => "SQL statement",
        SqlKind::Expression => "SQL expression",
        SqlKind::Assignment(_) => "PL/pgSQL assignment",
    };
    format!("{kind} \"{}\"", sql.text)
}

/// The same for a statement whose text the code has made.
pub(super) fn statement_line(text: &str) -> String {
    format!("SQL statement \"{text}\"")
}
