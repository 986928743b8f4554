//! What a running fragment makes of the rows that pass its filter.

use super::fragment::Output;
use super::partial::PartialState;
use super::top::TopState;
use super::wire::encode_batch;
use crate::exec::Batch;
use crate::exec::eval::Env;
use functions::vector::Vector;
use types::{SqlResult, SqlType};

/// The output so far.
pub(super) enum Sink {
    Rows { emit: Vec<usize>, out: Vec<Vector>, rows: u64 },
    Groups(PartialState),
    Top(TopState),
}

impl Sink {
    /// `types`: those of the slots.
    pub(super) fn new(output: Output, types: &[SqlType], limit: u64) -> Sink {
        match output {
            Output::Emit(emit) => {
                let out = emit.iter().map(|&s| Vector::for_type(types[s].oid, 0)).collect();
                Sink::Rows { emit, out, rows: 0 }
            }
            Output::Partial { groups, calls } => Sink::Groups(PartialState::new(groups, calls)),
            Output::Top { emit, keys } => {
                Sink::Top(TopState::new(emit, keys, types, limit as usize))
            }
        }
    }

    /// Takes rows; `bytes` becomes what the output holds.
    pub(super) fn push(
        &mut self,
        batch: &Batch,
        env: &Env<'_>,
        bytes: &mut usize,
    ) -> SqlResult<()> {
        match self {
            Sink::Rows { emit, out, rows } => {
                for (column, &slot) in out.iter_mut().zip(emit.iter()) {
                    *bytes += batch.columns[slot].memory();
                    column.extend(&batch.columns[slot]);
                }
                *rows += batch.rows as u64;
            }

            // These keep less than they are given.
            Sink::Groups(state) => {
                state.push(batch, env)?;
                *bytes = state.memory();
            }
            Sink::Top(state) => {
                state.push(batch, env)?;
                *bytes = state.memory();
            }
        }
        Ok(())
    }

    /// The output, encoded.
    pub(super) fn finish(self) -> SqlResult<Vec<u8>> {
        Ok(match self {
            Sink::Rows { out, rows, emit } => {
                debug_assert_eq!(out.len(), emit.len());
                encode_batch(&out, rows as usize)
            }
            Sink::Groups(state) => state.finish(),
            Sink::Top(state) => state.finish()?,
        })
    }
}
