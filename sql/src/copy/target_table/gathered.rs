//! Rows of COPY that one INSERT writes at the end: its triggers and its WHERE see them as one statement's.

use crate::session::pins::too_large;
use crate::session::shared::Shared;
use functions::vector::datum_memory;
use types::{Datum, SqlResult};

/// The rows so far.
#[derive(Default)]
pub(super) struct Gathered {
    pub(super) rows: Vec<Vec<Datum>>,
    bytes: usize,
}

impl Gathered {
    /// Adds a row. They stay in memory until the end, so they may take no more than what a transaction writes.
    pub(super) fn push(&mut self, shared: &Shared, row: Vec<Datum>) -> SqlResult<()> {
        self.bytes += size_of::<Vec<Datum>>() + row.iter().map(datum_memory).sum::<usize>();
        if self.bytes > shared.guc.lock().derived().transaction_bytes_max {
            return Err(too_large(self.bytes));
        }
        self.rows.push(row);
        Ok(())
    }
}
