//! Statements of SQL, in the transaction of the statement that calls the code.

use super::context::{in_prepared, in_sql};
use super::in_sight::VariableScope;
use super::program::Prepared;
use super::{Interpreter, current_view, settings_of};
use crate::portal::cursors::Fetched;
use crate::prepare::classify::{Class, classify};
use crate::prepare::planning::CachedPlan;
use crate::routine::language::columns::{self, Columns};
use crate::routine::language::cursors::is_about_cursor;
use crate::routine::language::prepared::is_about_prepared;
use crate::routine::language::retry::{NestedRun, with_current_plan};
use crate::state::inputs::Inputs;
use crate::utility::show::show_in_code;
use crate::utility::{Code, Command, Language};
use executor::simple_row;
use executor::spill::ResultRows;
use grammar::ParsedStatement;
use grammar::Utility;
use grammar::ast::{SessionCommand, Statement};
use grammar::plpgsql::{Names, Sql, SqlKind};
use std::sync::Arc;
use types::{Datum, Oid, SqlResult, SqlType};

/// What a statement has given.
#[derive(Default)]
pub(super) struct StatementResult {
    /// Names and types of its columns; `None` for a statement without rows.
    pub columns: Option<Columns>,
    pub rows: Vec<Vec<Datum>>,
    /// Those behind them, for [`Interpreter::may_spill`].
    pub later: ResultRows,
    /// How many rows it has read or written; `None` if that is not its work.
    pub count: Option<u64>,
    pub is_select: bool,
}

impl Interpreter<'_> {
    /// Runs a statement of the code. `limit`: of a query only so many rows are wanted.
    pub(super) async fn run_sql(&mut self, sql: &Sql, limit: usize) -> SqlResult<StatementResult> {
        match &*sql.parsed {
            statement if classify(&statement.ast) == Class::Plan => {
                with_current_plan!(self, {
                    let (prepared, params, planned) = self.prepared(sql)?;
                    let answer = self.run_prepared(&prepared, &planned, params, limit).await;
                    (planned, answer)
                })
            }
            parsed => {
                let context = kind_of(sql);

                // Notices and errors from inside the command name it in their CONTEXT.
                self.note_place(Some(context.as_str().into()));
                let notices = self.shared.notices.lock().len();
                let params: Arc<[Datum]> = Arc::new([]);
                let done =
                    Box::pin(self.command(parsed, &sql.text, Some(&sql.names), &[], &params)).await;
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
        params: Arc<[Datum]>,
        limit: usize,
    ) -> SqlResult<StatementResult> {
        // `SELECT a + 1` has a value without a run of its plan.
        if self.is_simple(prepared, planned) {
            let row = simple_row(&planned.plan, &params, &self.settings, &*planned.view);
            let row = row.map_err(|error| in_prepared(error, prepared))?;
            return Ok(StatementResult::of_query(prepared.columns.clone(), vec![row]));
        }
        self.run_planned(prepared, planned, params, limit).await
    }

    /// Runs a plan of a piece of SQL.
    pub(super) async fn run_planned(
        &mut self,
        prepared: &Prepared,
        planned: &Arc<CachedPlan>,
        params: Arc<[Datum]>,
        limit: usize,
    ) -> SqlResult<StatementResult> {
        self.note_place(prepared.context.clone());
        let answer = self.run_nested(planned, prepared.columns.clone(), params, limit).await;
        answer.map_err(|error| in_prepared(error, prepared))
    }

    /// Runs a plan, of a query up to `limit` rows.
    pub(super) async fn run_plan(
        &mut self,
        planned: &Arc<CachedPlan>,
        params: Arc<[Datum]>,
        limit: usize,
    ) -> SqlResult<StatementResult> {
        self.run_nested(planned, columns_of(planned), params, limit).await
    }

    async fn run_nested(
        &mut self,
        planned: &Arc<CachedPlan>,
        columns: Option<Columns>,
        params: Arc<[Datum]>,
        limit: usize,
    ) -> SqlResult<StatementResult> {
        let mut frame = self.transaction.functions.take_frame();
        let before_error = self.before_error.as_mut().map(|kept| {
            kept.columns.clone_from(&columns);
            &mut kept.later
        });
        let run = NestedRun {
            shared: self.shared,
            transaction: &mut *self.transaction,
            settings: &self.settings,
            params,
            is_volatile: self.is_fresh,
            limit,
            may_spill: self.may_spill,
            before_error,
        };
        let result = run.run(&mut frame, planned).await;
        self.transaction.functions.keep_frame(frame);

        // The statement may have changed the settings.
        self.settings = settings_of(self.shared, self.transaction);
        let (mut later, count) = result?;
        Ok(StatementResult {
            columns,
            rows: std::mem::take(&mut later.first),
            later,
            count,
            is_select: planned.command == plan::Command::Select,
        })
    }

    /// Runs a statement that has no plan. `names`: the variables in sight, unless the code has made its text.
    pub(super) async fn command(
        &mut self,
        parsed: &ParsedStatement,
        text: &str,
        names: Option<&Names>,
        types: &[Oid],
        params: &Arc<[Datum]>,
    ) -> SqlResult<StatementResult> {
        self.check_interrupted()?;
        self.transaction.txn.next_in_function(self.is_fresh);
        let code = Code { language: Language::PlPgSql, is_volatile: self.is_fresh };
        if let Statement::Session(SessionCommand::Show(name)) = &parsed.ast {
            Command(&parsed.ast).check_allowed(code)?;
            let view = current_view(self.shared, self.transaction);
            let (names, rows) = show_in_code(&view, name.as_deref())?;
            let columns = names.into_iter().map(|name| (name, SqlType::TEXT)).collect();
            let shown = StatementResult::of_query(Some(columns), rows);
            return Ok(StatementResult { is_select: false, ..shown });
        }
        if is_about_prepared(parsed) {
            Command(&parsed.ast).check_allowed(code)?;
            let result = self.in_code().run_prepared(parsed, text).await?;
            self.settings = settings_of(self.shared, self.transaction);
            return Ok(result.map_or_else(StatementResult::default, |(columns, rows)| {
                StatementResult::of_query(Some(columns), rows)
            }));
        }
        if is_about_cursor(parsed) {
            Command(&parsed.ast).check_allowed(code)?;
            let fetched = self.in_code().run(parsed, text, types, params).await?;
            return Ok(fetched.map_or_else(StatementResult::default, StatementResult::of_cursor));
        }

        let on_conflict = self.on_conflict();
        let variables = names.map(|names| VariableScope::new(names, &self.frame, on_conflict));
        let inputs = match &variables {
            Some(variables) => Inputs::Variables(variables),
            None => Inputs::Parameters(types, params),
        };
        let (shared, transaction) = (self.shared, &mut *self.transaction);
        let tag =
            Command(&parsed.ast).run_in_function(shared, transaction, text, inputs, code).await?;
        self.settings = settings_of(self.shared, self.transaction);
        Ok(StatementResult { count: written_rows(parsed, &tag), ..StatementResult::default() })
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
        StatementResult { columns, rows, count: Some(moved.count), ..StatementResult::default() }
    }

    fn of_query(columns: Option<Columns>, rows: Vec<Vec<Datum>>) -> StatementResult {
        let count = Some(rows.len() as u64);
        StatementResult { columns, count, rows, later: ResultRows::default(), is_select: true }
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

/// How many rows CREATE TABLE … AS, or an UPDATE of the catalog, has written.
fn written_rows(parsed: &ParsedStatement, tag: &str) -> Option<u64> {
    let is_write = matches!(parsed.ast, Statement::Dml(_))
        || matches!(parsed.ast.utility(), Some(Utility::CreateTableAs(_)));
    count_in(tag).filter(|_| is_write)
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
