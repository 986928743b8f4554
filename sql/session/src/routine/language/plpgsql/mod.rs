//! PL/pgSQL: functions, procedures, triggers and DO.
//!
//! [`program`] holds code with the plans of its SQL, shared by all sessions. A call is an [`Interpreter`]:
//! it walks through the statements of the code with a [`frame`] of variables. Variables are parameters of
//! the SQL that names them. All of it runs in the transaction of the calling statement, on its node.

mod array_change;
mod assigning;
pub(crate) mod built_in;
mod calls;
mod check;
mod compile;
mod context;
mod control;
mod cursors;
mod diagnostics;
mod dynamic;
mod elements;
mod ends;
mod frame;
mod handlers;
mod in_sight;
mod into;
mod loop_query;
mod loops;
mod program;
mod raise;
mod returns;
mod row_value;
mod rows;
mod run;
mod session_program;
mod statement_name;
mod trigger;
mod user_casts;
mod value;

pub(super) use check::{check, read_code};
pub use compile::type_of_column;
pub(crate) use context::CodeStack;
pub(super) use context::{added, place_in};
pub(crate) use loop_query::finish_loop_queries;
pub(crate) use program::Programs;
pub(super) use session_program::SessionProgram;
pub(crate) use trigger::{run_event, run_trigger};

use super::Call;
use super::cache::current_view;
use crate::access::built_in as privileges;
use crate::state::offload::Trees;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use control::Flow;
use executor::spill::ResultRows;
use frame::Frame;
use program::Program;
use returns::Returned;
use run::StatementResult;
use std::sync::Arc;
use types::{Datum, Settings, SqlError, SqlResult, SqlType, oid, sqlstate};

/// A call while it runs.
pub(super) struct Interpreter<'a> {
    shared: &'a Arc<SessionState>,
    transaction: &'a mut Transaction,
    program: Arc<Program>,
    own: &'a mut SessionProgram,
    frame: Frame,
    /// What the function returns.
    wanted: ResultType,
    /// Rows that RETURN NEXT and RETURN QUERY have given.
    rows: ResultRows,
    /// The statement that runs may leave rows in a file.
    may_spill: bool,
    /// While RETURN QUERY runs under a handler, what its query has given before an error.
    before_error: Option<Box<StatementResult>>,
    /// How many blocks with handlers enclose the call.
    outer_guards: u32,
    /// Errors that are being handled, the innermost last.
    handled: Vec<SqlError>,
    /// How many rows the last statement has read or written.
    row_count: u64,
    /// Its statements see what others have committed meanwhile.
    is_fresh: bool,
    /// It was called where the transaction cannot end.
    is_atomic: bool,
    /// The line and the kind of the statement that runs.
    line: u32,
    doing: &'static str,
    settings: Settings,
}

/// The type of the result, and for rows that of each column.
struct ResultType {
    ty: SqlType,
    columns: Vec<(String, SqlType)>,
}

/// Runs a function.
pub(super) async fn run(call: Call<'_>) -> SqlResult<ResultRows> {
    let view = current_view(call.shared, call.transaction);
    let known = view.catalog.function(call.function.oid).cloned();
    let Some(function) = known.or_else(|| built_in::function(call.function)) else {
        return Err(SqlError::internal("a function that is called is gone"));
    };

    if matches!(function.returns, oid::TRIGGER | oid::EVENT_TRIGGER) {
        let message = "trigger functions can only be called as triggers";
        let error = SqlError::not_supported(message);
        return Err(context::near_line(error, &function.name, 1));
    }
    let mut own =
        SessionProgram::take(&mut call.transaction.functions, &view, call.function, &function, 0)?;

    // Calls share the program, and each has variables of its own.
    let mut interpreter = Interpreter::new(call.shared, call.transaction, &mut own);

    // Only a volatile function sees what other transactions commit while it runs.
    interpreter.is_fresh = call.function.takes_snapshots();
    interpreter.wanted =
        ResultType { ty: call.function.returns, columns: call.function.columns.clone() };

    for (&variable, value) in interpreter.program.inputs.iter().zip(call.args.iter()) {
        interpreter.frame.slots[variable].value = value.clone();
    }
    let returned = interpreter.body().await?;
    let rows = match call.function.returns_set {
        // RETURN NEXT and RETURN QUERY have gathered these rows.
        true => Ok(std::mem::take(&mut interpreter.rows)),
        false => interpreter.result(returned, call.function).map(ResultRows::from),
    };
    drop(interpreter);
    own.give_back(&mut call.transaction.functions);
    rows
}

/// Runs the code of DO.
pub(crate) async fn run_block(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    code: &str,
    sql: &str,
) -> SqlResult<()> {
    let view = current_view(shared, transaction);

    // DO needs the right to use the language.
    if let Some(language) = privileges::language("plpgsql") {
        view.need_built_in(privileges::LANGUAGES, language)?;
    }

    // DO is a query: the isolation level of its transaction is settled.
    transaction.has_run = true;
    let program = compile::block(&view, code)
        .map_err(|error| context::transposed(error, code, sql, "inline_code_block"))?;
    let program = Trees::new(shared, code.len(), Arc::new(program));
    let mut own = SessionProgram::new(Arc::clone(&program));

    // As a function, it does not see the transition tables of a trigger that runs it.
    let outer = transaction.transition.take();
    let done = Interpreter::new(shared, transaction, &mut own).body().await.map(|_| ());
    transaction.transition = outer;
    done
}

/// The settings of the session, which name objects as its search path finds them.
fn settings_of(shared: &Arc<SessionState>, transaction: &mut Transaction) -> Settings {
    let names = Some(types::Names(current_view(shared, transaction)));
    Settings { names, ..shared.settings() }
}

fn null_not_allowed(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::NULL_VALUE_NOT_ALLOWED, message)
}

impl<'a> Interpreter<'a> {
    pub(super) fn new(
        shared: &'a Arc<SessionState>,
        transaction: &'a mut Transaction,
        own: &'a mut SessionProgram,
    ) -> Interpreter<'a> {
        let program = own.program.clone();
        let mut frame = Frame::new(&program.code);

        // FOUND is the first variable of every function.
        frame.slots[0].value = Datum::Bool(false);

        let wanted = ResultType { ty: SqlType::new(oid::VOID), columns: Vec::new() };
        let settings = settings_of(shared, transaction);
        let outer_guards = transaction.guards;
        let is_atomic = !transaction.can_end || outer_guards > 0;

        Interpreter {
            shared,
            transaction,
            program,
            own,
            frame,
            wanted,
            rows: ResultRows::default(),
            may_spill: false,
            before_error: None,
            outer_guards,
            handled: Vec::new(),
            row_count: 0,
            is_fresh: true,
            is_atomic,
            line: 0,
            doing: "",
            settings,
        }
    }

    /// Runs the code from its first statement to its end; the value of RETURN, if it came to one.
    async fn body(&mut self) -> SqlResult<Option<Returned>> {
        let program = self.program.clone();

        // CONTEXT lists the calls that are running.
        self.transaction.calls.enter(program.clone());
        let result = self.block(&program.code.body).await;
        let result = result.map_err(|error| self.told(error));
        self.transaction.calls.leave();
        result.map(|flow| match flow {
            Flow::Return(returned) => Some(returned),
            _ => None,
        })
    }
}
