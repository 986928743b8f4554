//! What PostgreSQL 15 itself has in its catalog: the recorded rows of `pg_proc`, `pg_operator`,
//! `pg_cast` and others, with PostgreSQL's OIDs. Names resolve by these rows, and the relations of
//! `pg_catalog` show them.

mod leakproof;
mod proc;
mod properties;
mod relation;

pub use leakproof::{is_leakproof, is_leakproof_operator};
pub use proc::{Declared, Proc, ProcKind, newer_procs, proc_by_oid, proc_in, procs, procs_in};
pub use properties::{
    cast_calls, cast_function, is_hashable_operator, is_immutable_cast, is_immutable_function,
    is_immutable_operator, operator_function, window_function,
};
pub use relation::{Recorded, Value, has_cast, recorded};
