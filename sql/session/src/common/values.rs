//! Small questions about values and rows that several parts of the session ask.

use types::{Datum, SqlType};

/// The first value of the first row; NULL without one.
pub(crate) fn first_value(rows: impl IntoIterator<Item = Vec<Datum>>) -> Datum {
    rows.into_iter().next().and_then(|row| row.into_iter().next()).unwrap_or(Datum::Null)
}

pub(crate) fn has_null(values: &[Datum]) -> bool {
    values.iter().any(|value| matches!(value, Datum::Null))
}

/// True when values of one type are values of the other as they are.
pub(crate) fn needs_no_cast(from: SqlType, to: SqlType) -> bool {
    // A `varchar(5)` is no `varchar(3)`, so the lengths are compared, too.
    from.oid == to.oid && (to.typmod < 0 || from.typmod == to.typmod)
}
