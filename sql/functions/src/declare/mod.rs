//! How functions, operators and aggregates are declared.

mod aggregate;
mod call;
mod function;
mod operator;

pub use crate::aggregate::{AggStates, Begin};
pub use aggregate::{AggState, Aggregate};
pub(crate) use call::Args;
pub use call::{Borrowing, Call, Calls, Code, Value};
pub use function::Function;
pub use operator::Operator;

use super::EvalContext;
use types::{Datum, SqlResult};

/// Computes a scalar result.
pub type Eval = fn(&[Datum], &EvalContext<'_>) -> SqlResult<Datum>;

/// Rows of a set-returning function.
pub type SetRows = Box<dyn Iterator<Item = SqlResult<Vec<Datum>>> + Send>;

/// Starts a set-returning function.
pub type SetEval = fn(&[Datum], &EvalContext<'_>) -> SqlResult<SetRows>;

/// How far a result may be remembered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Volatility {
    /// Same arguments, same result, for ever: folded at plan time, pushed to shards.
    Immutable,
    /// Same within a statement.
    Stable,
    /// Different every time, or with effects.
    Volatile,
}

/// Where the code of a function is.
#[derive(Clone, Copy)]
pub enum Body {
    /// Here; one value.
    Scalar(Code),
    /// Here; rows.
    Set(SetEval),
    /// In the session or the executor, which must wait for something (sequences, sleeping) or
    /// change it: they know the function by name.
    Session,
    /// In SQL: the text of its body.
    Sql(&'static str),
    /// In PL/pgSQL: the text of its body.
    Script(&'static str),
    /// Another function's, which takes the elements of the last argument one by one: the call says
    /// VARIADIC.
    Elements(&'static Function),
    /// Nowhere yet.
    Missing,
}
