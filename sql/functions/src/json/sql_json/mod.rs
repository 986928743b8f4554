//! The functions that the binder makes of SQL/JSON. Their clauses are constant arguments, so shards can evaluate them.

mod coerce;
mod construct;
mod mutability;
mod query;
mod table;

pub use mutability::{PathFacts, is_datetime};
pub use query::Options;

use crate::{EvalContext, Function, Volatility};
use types::oid::{ANY, BOOL, INTERNAL, JSON, Oid, RECORD};
use types::{Datum, SqlError, SqlResult};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// No statement has a value of this type, so none can call these functions by name.
const HIDDEN: &[Oid] = &[INTERNAL];

pub const IS_JSON: Function = Function::new("json.is", HIDDEN, BOOL, construct::is_json);
pub const UNIQUE: Function = Function::new("json.unique", HIDDEN, JSON, construct::unique);
pub const SCALAR: Function =
    Function::borrowing("json.scalar", HIDDEN, JSON, super::build::to_json);
pub const OBJECT: Function =
    Function::new("json.object", HIDDEN, ANY, construct::object).null_aware();
pub const ARRAY: Function = Function::new("json.array", HIDDEN, ANY, construct::array).null_aware();
pub const QUERY: Function = Function::new("json.query", HIDDEN, ANY, query::query).null_aware();
pub const BEHAVIOR: Function =
    Function::new("json.behavior", HIDDEN, ANY, query::behavior).null_aware();
pub const TABLE: Function = Function::set("json.table", HIDDEN, RECORD, table::table).null_aware();

pub(super) const FUNCTIONS: &[Function] = &[
    IS_JSON,
    UNIQUE,
    SCALAR,
    SCALAR.stable(),
    OBJECT,
    OBJECT.stable(),
    ARRAY,
    ARRAY.stable(),
    QUERY,
    QUERY.stable(),
    BEHAVIOR.stable(),
    TABLE.stable(),
];

/// The registered form of one of these. Whether a call is immutable or stable depends on its types and its path.
pub fn variant(function: &Function, is_immutable: bool) -> SqlResult<&'static Function> {
    let mut all = crate::lookup(function.name).iter().copied();
    all.find(|own| (own.volatility == Volatility::Immutable) == is_immutable).ok_or_else(malformed)
}

/// True for these functions. Their results have the collations of their types, not those of the arguments.
pub fn is_construct(name: &str) -> bool {
    name.starts_with("json.")
}

fn malformed() -> SqlError {
    SqlError::internal("malformed call of an SQL/JSON function")
}
