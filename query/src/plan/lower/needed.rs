//! Which columns an operator asks of its input.

use super::Needed;
use crate::plan::expr::{ColId, Expr};
use crate::plan::parts::read_by;

/// The columns that are needed above an operator, and those that its own expressions read.
pub(super) fn with_read<'e>(needed: &Needed, exprs: impl IntoIterator<Item = &'e Expr>) -> Needed {
    let mut columns = read_by(exprs);
    columns.extend(needed);
    columns
}

/// Of columns with their places in a source, those that are needed: the columns, and the places.
pub(super) fn only_needed(
    columns: Vec<(ColId, usize)>,
    needed: &Needed,
) -> (Vec<ColId>, Vec<usize>) {
    columns.into_iter().filter(|(column, _)| needed.contains(column)).unzip()
}
