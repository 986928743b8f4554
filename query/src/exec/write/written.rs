//! Rows that were written, in the forms in which constraints and triggers take them.

use super::triggers::Written;
use types::Datum;

/// A row before and after.
pub(super) type Changed = (Vec<Datum>, Vec<Datum>);

/// Updated rows, for triggers.
pub(super) fn written(changed: Vec<Changed>) -> Vec<Written> {
    changed.into_iter().map(|(old, new)| (Some(old), Some(new))).collect()
}

/// Deleted rows, for triggers.
pub(super) fn deleted(gone: Vec<Vec<Datum>>) -> Vec<Written> {
    gone.into_iter().map(|old| (Some(old), None)).collect()
}

/// Updated rows, for constraints: the row that was replaced, and the new one.
pub(super) fn replacements(
    changed: &[Changed],
) -> impl Iterator<Item = (Option<&[Datum]>, &[Datum])> + Clone {
    changed.iter().map(|(old, new)| (Some(old.as_slice()), new.as_slice()))
}

/// Written rows, for a reader that keeps none of them.
pub(super) fn borrowed(
    rows: &[Written],
) -> impl Iterator<Item = (Option<&[Datum]>, Option<&[Datum]>)> {
    rows.iter().map(|(old, new)| (old.as_deref(), new.as_deref()))
}
