//! The work of fragments at the coordinator: for few rows that are at hand, or because they hold a huge value.
//!
//! A fragment travels with the request for each page, and a shard decodes it each time. For
//! `id = ANY ($1)` with a million elements that takes far longer than reading the page. So the rows
//! come to the fragment, and its arrays are hashed once.

use super::fragment::{Fragment, PartialCall};
use super::partial::PartialState;
use super::run::{Run, sql};
use base::{FragmentRun, Key, KvResult, RowFlow};
use bytes::Bytes;
use plan::Batch;
use plan::eval::{Env, SearchedArrays};
use plan::physical::{AggregateSlot, PartialAggregate};
use std::sync::Arc;
use types::SqlResult;

/// A fragment that runs over pages of plain rows.
pub(crate) struct LocalFragment {
    fragment: Fragment,
    searched: Arc<SearchedArrays>,
}

impl LocalFragment {
    pub(crate) fn new(fragment: Fragment) -> LocalFragment {
        LocalFragment { fragment, searched: Arc::default() }
    }

    /// The output that a shard would have sent for these rows.
    pub(crate) fn run(&self, rows: &[(Key, Bytes)]) -> KvResult<Bytes> {
        let mut run = Run::new(self.fragment.clone(), self.searched.clone());
        for (key, value) in rows {
            if run.push(key, value)? == RowFlow::Done {
                break;
            }

            // A filter may take long for each row.
            if run.is_between_batches()
                && let Some(error) = functions::waiter_interrupted()
            {
                return Err(sql(error));
            }
        }
        Box::new(run).finish()
    }
}

/// The groups and states that a shard would have sent for these rows.
pub(crate) fn aggregate_rows(
    partial: &PartialAggregate,
    rows: &Batch,
    env: &Env<'_>,
) -> SqlResult<Batch> {
    let call = |call: &AggregateSlot| PartialCall {
        function: call.function,
        args: call.args.clone(),
        filter: call.filter.clone(),
        ty: call.ty,
    };
    let mut state =
        PartialState::new(partial.groups.clone(), partial.calls.iter().map(call).collect());
    state.push(rows, env)?;
    let (columns, count) = state.into_columns();
    Ok(Batch::of_vectors(columns, count))
}
