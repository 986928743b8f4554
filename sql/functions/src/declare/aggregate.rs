//! How aggregates are declared, and what their states can do.

use crate::EvalContext;
use crate::aggregate::{AggStates, Begin, Many};
use crate::postgres::Proc;
use crate::vector::Vector;
use std::ops::Range;
use std::sync::Arc;
use types::{Datum, Oid, SqlError, SqlResult};

/// An aggregate's declaration.
#[derive(Clone, Copy)]
pub struct Aggregate {
    pub name: &'static str,
    /// Declared argument types; empty for `count(*)`.
    pub args: &'static [Oid],
    pub returns: Oid,
    /// Rows with a NULL argument are skipped by the caller.
    pub strict: bool,
    /// Whether partial states may be computed apart (on shards), encoded and merged. When false,
    /// the order of rows matters or the state is as large as the input.
    pub splittable: bool,
    /// How its states begin; `None` while its code is missing.
    pub state: Option<fn() -> Begin>,
    /// What PostgreSQL's catalog says of it.
    pub proc: Option<&'static Proc>,
}

impl Aggregate {
    /// An empty state. The binder refuses aggregates without code.
    pub fn start(&self) -> Box<dyn AggState> {
        match self.state {
            Some(state) => (state().one)(),
            None => Box::new(NoCode),
        }
    }

    /// True if PostgreSQL 15 does not have it, but a later version.
    pub fn is_newer(&self) -> bool {
        self.proc.is_some_and(|proc| proc.is_newer)
    }

    /// Room for the states of many groups.
    pub fn start_many(&self) -> Box<dyn AggStates> {
        match self.state {
            Some(state) => (state().many)(),
            None => Box::new(Many::<NoCode>(Vec::new())),
        }
    }

    /// `function mode(anyelement) is not implemented yet`.
    pub fn missing(&self) -> SqlError {
        let args: Vec<String> = self.args.iter().map(|ty| types::sql_name(*ty)).collect();
        let shown = format!("{}({})", self.name, args.join(", "));
        SqlError::not_supported(format!("function {shown} is not implemented yet"))
    }
}

/// The state of an aggregate without code.
#[derive(Default)]
struct NoCode;

impl AggState for NoCode {
    fn update(&mut self, _: &[Datum], context: &EvalContext<'_>) -> SqlResult<()> {
        self.finish(context).map(drop)
    }

    fn merge(&mut self, _: &[u8]) -> SqlResult<()> {
        Err(SqlError::not_supported("the aggregate is not implemented yet"))
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        Err(SqlError::not_supported("the aggregate is not implemented yet"))
    }
}

/// The running state of an aggregate over one group.
pub trait AggState: Send {
    /// Takes one row's arguments.
    fn update(&mut self, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<()>;
    /// Takes these rows of the argument columns at once, rows with NULLs skipped, if the state knows
    /// a way faster than [`AggState::update`] for each; false: it has taken nothing.
    fn update_all(&mut self, _args: &[Arc<Vector>], _rows: Range<usize>) -> SqlResult<bool> {
        Ok(false)
    }
    /// Takes a state that was encoded elsewhere. Aggregates that are not splittable do without: the
    /// order of their input matters, so the planner never splits them.
    fn merge(&mut self, _encoded: &[u8]) -> SqlResult<()> {
        Err(SqlError::internal("an aggregate that keeps its input was split"))
    }
    /// Appends the state for [`AggState::merge`].
    fn encode(&self, _out: &mut Vec<u8>) {}
    /// The aggregate's value; the state may go on afterwards (window frames).
    fn finish(&self, context: &EvalContext<'_>) -> SqlResult<Datum>;
    /// Bytes held beyond a few machine words, for memory accounting.
    fn memory(&self) -> usize {
        0
    }
}

impl std::fmt::Debug for Aggregate {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}{:?}", self.name, self.args)
    }
}
