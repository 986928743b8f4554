//! Leaves out rows that joins above the fragment would leave out. That costs less than to filter them, to send
//! them and to look for their partners.

use super::key_filter::KeyFilter;

use functions::vector::Vector;
use std::sync::Arc;
use types::SqlResult;

/// Rows after which it is known whether joins leave out enough of them to ask for their keys.
const TRIED: usize = 4 << 10;

/// The keys for which joins want rows.
pub(super) struct RuntimeFilters(Vec<RuntimeFilter>);

/// The keys that one join wants in a slot.
struct RuntimeFilter {
    slot: usize,
    keys: Arc<KeyFilter>,
    /// Rows that were looked at, and those of them with such a key.
    seen: usize,
    kept: usize,
}

impl RuntimeFilters {
    /// For slots with the keys that are wanted there.
    pub(super) fn new(wanted: Vec<(usize, Arc<KeyFilter>)>) -> RuntimeFilters {
        let wanted = wanted.into_iter();
        RuntimeFilters(
            wanted.map(|(slot, keys)| RuntimeFilter { slot, keys, seen: 0, kept: 0 }).collect(),
        )
    }

    /// Keeps the places of rows that may have partners. `read` gives a slot of the rows at some places.
    pub(super) fn keep(
        &mut self,
        read: impl Fn(usize, &[u32]) -> SqlResult<Vector>,
        at: &mut Vec<u32>,
    ) -> SqlResult<()> {
        for wanted in self.0.iter_mut().filter(|wanted| wanted.is_useful()) {
            let column = read(wanted.slot, at)?;
            wanted.seen += at.len();
            wanted.keys.keep(&column, at);
            wanted.kept += at.len();
        }
        Ok(())
    }
}

impl RuntimeFilter {
    /// False once it has shown that nearly all rows have partners.
    fn is_useful(&self) -> bool {
        self.seen < TRIED || self.kept < self.seen / 8 * 7
    }
}
