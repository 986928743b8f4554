//! PL/pgSQL: functions, procedures, triggers and DO.
//!
//! [`program`] holds code as [`instruction`]s, with the plans of its SQL, shared by all sessions. Variables lie in a
//! [`frame`], and are parameters of the SQL that names them. A [`machine`] runs the instructions that only compute. A call is
//! an [`Interpreter`], which runs the others in the transaction of the calling statement, on its node. Where there are no
//! others, a [`plain_call`] needs the machine alone.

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
mod formula;
mod frame;
mod handlers;
mod in_sight;
mod instruction;
mod into;
mod loop_query;
mod loops;
mod machine;
mod plain_call;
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
mod word;

pub(super) use check::{check, read_code};
pub use compile::type_of_column;
pub(crate) use context::CodeStack;
pub(super) use context::{added, place_in};
pub(crate) use loop_query::finish_loop_queries;
pub(crate) use plain_call::plain_calls;
pub(crate) use program::Programs;
pub(super) use session_program::{Resolved, SessionProgram};
pub(crate) use trigger::{run_event, run_trigger};

use super::Call;
use super::cache::current_view;
use crate::access::built_in as privileges;
use crate::state::offload::Trees;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use executor::spill::ResultRows;
use frame::Frame;
use program::Program;
use returns::ResultType;
use run::StatementResult;
use session_program::Scope;
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use types::{Settings, SqlError, SqlResult, oid, sqlstate};

/// A call while it runs.
pub(super) struct Interpreter<'a> {
    shared: &'a Arc<SessionState>,
    transaction: &'a mut Transaction,
    program: &'a Arc<Program>,
    own: &'a mut SessionProgram,
    frame: Frame<'a>,
    /// How many rounds may run before the next look whether others should.
    fuel: AtomicU32,
    /// What the function returns.
    wanted: ResultType<'a>,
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
    let (program, wanted) = (own.resolved.program.clone(), ResultType::of(call.function));
    let mut interpreter =
        Interpreter::new(call.shared, call.transaction, (&program, &mut own), wanted);

    // Only a volatile function sees what other transactions commit while it runs.
    interpreter.is_fresh = call.function.takes_snapshots();

    for (&variable, value) in interpreter.program.inputs.iter().zip(call.args.iter()) {
        interpreter.frame.values[variable] = value.clone();
    }
    let has_returned = interpreter.body().await?;
    let rows = match call.function.returns_set {
        // RETURN NEXT and RETURN QUERY have gathered these rows.
        true => {
            interpreter.add_rows(Vec::new()).await?;
            Ok(std::mem::take(&mut interpreter.rows))
        }
        false => interpreter.result(has_returned).map(|result| vec![result.into_row()].into()),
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
    let scope = Scope::new(&mut transaction.functions, view);
    let mut own = SessionProgram::new(Resolved::apart(Arc::clone(&program), scope));

    // As a function, it does not see the transition tables of a trigger that runs it.
    let outer = transaction.transition.take();
    let wanted = ResultType::only(oid::VOID);
    let done = Interpreter::new(shared, transaction, (&program, &mut own), wanted)
        .body()
        .await
        .map(|_| ());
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
    #[inline(always)]
    fn new(
        shared: &'a Arc<SessionState>,
        transaction: &'a mut Transaction,
        (program, own): (&'a Arc<Program>, &'a mut SessionProgram),
        wanted: ResultType<'a>,
    ) -> Interpreter<'a> {
        let settings = settings_of(shared, transaction);
        let outer_guards = transaction.guards;
        let is_atomic = !transaction.can_end || outer_guards > 0;

        Interpreter {
            shared,
            transaction,
            program,
            own,
            frame: Frame::new(&program.variables),
            fuel: AtomicU32::new(control::LOOK_EVERY),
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

    /// Runs the code from its first statement to its end. True if it came to a RETURN, whose value the frame has.
    async fn body(&mut self) -> SqlResult<bool> {
        // CONTEXT lists the calls that are running.
        self.transaction.calls.enter(self.program.clone());
        let next = self.run(&(0..self.program.instructions.list.len())).await;
        let next = next.map_err(|error| self.told(error));
        self.transaction.calls.leave();
        Ok(next? == instruction::RETURNED)
    }
}
