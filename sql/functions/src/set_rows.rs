//! Usual results of functions that return sets.

use crate::SetRows;
use types::{Datum, SqlResult};

/// A set without rows.
pub(crate) fn no_rows() -> SqlResult<SetRows> {
    Ok(Box::new(std::iter::empty()))
}

/// A set of one column, with a row for each value.
pub(crate) fn one_column(
    values: impl Iterator<Item = Datum> + Send + 'static,
) -> SqlResult<SetRows> {
    Ok(Box::new(values.map(|value| Ok(vec![value]))))
}
