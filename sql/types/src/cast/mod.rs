//! Casts between types: which of them exist, when they apply without being written, and how values
//! are converted.

mod convert;
mod further;
mod integer_bytes;
mod moment;
mod number;
mod row;
mod same_bytes;
mod table;
mod text;

pub use convert::cast;
pub use integer_bytes::{has_integer_bytes, is_integer_bytes};
pub use same_bytes::has_same_bytes;

use crate::oid::{self, Oid};
use crate::{SqlType, code_of, element_of, is_row_type, plain_type, type_by_oid};

/// The places in which a cast applies without being written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CastContext {
    /// In any expression.
    Implicit,
    /// When storing into a column.
    Assignment,
    /// Only when written as a cast.
    Explicit,
}

/// The context of the cast from one type to another. `None` if there is no such cast. It knows
/// `pg_cast`, the casts through text that all types have, and casts of arrays by their elements.
pub fn context(from: Oid, to: Oid) -> Option<CastContext> {
    // A domain is what it is declared over. A base type of a user is like no other type.
    let own = |ty: Oid| code_of(plain_type(SqlType::new(ty)).oid);
    let (from, to) = (own(from), own(to));

    // A literal without a type takes the one that is wanted.
    if from == to || from == oid::UNKNOWN {
        return Some(CastContext::Implicit);
    }

    // `ROW(1, 2)` has no declared type and may become any row type.
    if is_row_type(from) && is_row_type(to) && (from == oid::RECORD || to == oid::RECORD) {
        return Some(CastContext::Implicit);
    }

    if let Some(found) = in_catalog(from, to) {
        return Some(found);
    }
    if crate::multirange_of(from) == Some(to) {
        return Some(CastContext::Explicit);
    }

    if let (Some(from), Some(to)) = (element_of(from), element_of(to)) {
        // `int2vector` and `oidvector` are arrays in all but name.
        return context(from, to);
    }

    // The rule of PostgreSQL for types without an entry: every type becomes text in an assignment,
    // but text becomes another type only by a written cast.
    let is_string = |oid| type_by_oid(oid).is_some_and(|info| info.category == 'S');
    if is_string(to) && type_by_oid(from).is_some() {
        return Some(CastContext::Assignment);
    }
    if is_string(from) && type_by_oid(to).is_some() {
        return Some(CastContext::Explicit);
    }
    None
}

/// The entry of `pg_cast`, without the other casts. The choice between overloaded functions
/// considers only these.
pub fn in_catalog(from: Oid, to: Oid) -> Option<CastContext> {
    // `citext` goes without saying where text is wanted.
    if oid::is_citext(from) && matches!(to, oid::TEXT | oid::VARCHAR) {
        return Some(CastContext::Implicit);
    }
    let at = table::CASTS.binary_search_by_key(&(from, to), |row| (row.0, row.1)).ok()?;
    Some(table::CASTS[at].2)
}

/// All rows of `pg_cast`: source, target, context.
pub fn all() -> &'static [(Oid, Oid, CastContext)] {
    table::CASTS
}
