//! Fetches the large values that a scan has deferred, for the rows that have got this far.

use super::{Operator, Step, mismatch};
use crate::errors::ExecResult;
use crate::large_values::PORTION_BYTES;
use crate::state::Cx;
use base::chunks::Chunk;
use functions::vector::Vector;
use plan::batch::Batch;
use plan::physical::{Op, PhysicalPlan};
use schema::large_values::DeferredValue;
use std::collections::BTreeMap;
use std::sync::Arc;
use types::{Datum, SqlError};

pub(super) struct FetchOp {
    input: Box<dyn Operator>,
    /// Rows whose values did not fit into the last portion.
    rest: Option<Batch>,
}

impl FetchOp {
    pub(super) fn new(input: Box<dyn Operator>) -> FetchOp {
        FetchOp { input, rest: None }
    }
}

impl Step for FetchOp {
    fn reset(&mut self) -> bool {
        self.rest = None;
        self.input.reset()
    }

    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Fetch { input, slots, digests } = &node.op else { return mismatch() };
        let batch = match self.rest.take() {
            Some(rest) => Some(rest),
            None => self.input.next(input, cx).await?,
        };
        let Some(batch) = batch else { return Ok(None) };

        let bytes_max = if *digests { functions::UNDIGESTED_BYTES_MAX } else { usize::MAX };
        let (values, rows) = first_portion(&batch, slots, bytes_max);
        if values.is_empty() {
            return Ok(Some(batch));
        }
        self.rest = (rows < batch.rows).then(|| batch.slice_from(rows));

        // A join repeats values.
        let deferred =
            values.iter().filter_map(DeferredValue::of).filter(|own| own.bytes() <= bytes_max);
        let distinct: BTreeMap<_, _> = deferred.map(|own| (own.identity(), own)).collect();
        let chunks: Vec<Chunk> = distinct.values().flat_map(DeferredValue::chunks).collect();
        types::memory::need(base::chunks::total_bytes(&chunks)).map_err(SqlError::from)?;
        let stored =
            if chunks.is_empty() { Vec::new() } else { cx.txn.get_chunks(&chunks).await? };

        let (mut stored, mut fetched) = (stored.iter(), BTreeMap::new());
        for (identity, own) in &distinct {
            fetched.insert(*identity, own.read(&mut stored)?);
        }

        let mut out = batch.slice(0, rows);
        for slot in slots {
            let mut column = Vector::for_type(node.types[*slot].oid, rows);
            for value in (0..rows).map(|row| batch.get(*slot, row)) {
                let found = DeferredValue::of(&value).map(|own| {
                    fetched.get(&own.identity()).cloned().unwrap_or_else(|| own.digest_value())
                });
                column.push(found.unwrap_or(value));
            }
            out.columns[*slot] = Arc::new(column);
        }
        Ok(Some(out))
    }
}

/// The deferred values of as many rows as may be fetched together, and the number of those.
fn first_portion(batch: &Batch, slots: &[usize], bytes_max: usize) -> (Vec<Datum>, usize) {
    let may_defer =
        |slot: &&usize| matches!(*batch.columns[**slot], Vector::Any(_) | Vector::Const(..));
    let slots: Vec<usize> = slots.iter().filter(may_defer).copied().collect();

    let (mut values, mut bytes) = (Vec::new(), 0);
    for row in 0..batch.rows {
        for value in slots.iter().map(|slot| batch.get(*slot, row)) {
            if let Some(length) = DeferredValue::of(&value).map(|own| own.bytes()) {
                bytes += if length <= bytes_max { length } else { 0 };
                values.push(value);
            }
        }
        if bytes >= PORTION_BYTES {
            return (values, row + 1);
        }
    }
    (values, batch.rows)
}
