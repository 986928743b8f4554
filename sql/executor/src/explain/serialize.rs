//! EXPLAIN (SERIALIZE): the cost of converting the result for a client.

use crate::state::State;
use plan::Batch;
use types::{Datum, SqlResult};

pub(super) struct Serialization {
    is_binary: bool,
    /// Those of the DataRow messages, without their headers.
    bytes: u64,
    pub(super) micros: i64,
}

impl Serialization {
    pub(super) fn new(is_binary: bool) -> Serialization {
        Serialization { is_binary, bytes: 0, micros: 0 }
    }

    pub(super) fn add(&mut self, batch: &Batch, state: &State) -> SqlResult<()> {
        let before = state.host.functions().clock_timestamp();
        let (mut text, mut binary) = (String::new(), Vec::new());
        for at in 0..batch.rows {
            state.env().go_on(at)?;
            let row = batch.row(at);
            let _reserved = types::memory::reserve_output(&row)?;
            for (value, column) in row.iter().zip(&state.plan.output[..]) {
                match value {
                    Datum::Null => {}
                    _ if self.is_binary => types::binary::encode(value, column.ty, &mut binary),
                    _ => types::text::format(value, column.ty, &state.settings, &mut text),
                }
            }

            // The number of columns, and the length of each.
            self.bytes += (2 + 4 * state.plan.output.len() + text.len() + binary.len()) as u64;
            text.clear();
            binary.clear();
        }
        self.micros += state.host.functions().clock_timestamp() - before;
        Ok(())
    }

    pub(super) fn kilobytes(&self) -> u64 {
        self.bytes.div_ceil(1024)
    }

    pub(super) fn format(&self) -> &'static str {
        if self.is_binary { "binary" } else { "text" }
    }
}
