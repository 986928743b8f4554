//! What one node stores of a range.

use super::id_arg;
use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use base::api::stats::{StatsRequest, StoredCounts};
use base::{KvError, NodeId, RangeId};
use types::{Datum, SqlResult};

/// `sharddb.count_versions(range, node)`, `sharddb.count_intents(range, node)`: the node reads all
/// that it has of the range.
pub(super) async fn count(
    view: &StatementContext,
    args: &[Datum],
    which: impl Fn(&StoredCounts) -> u64,
) -> SqlResult<Datum> {
    let (range, node) = (RangeId(id_arg(args, 0)?), NodeId(id_arg(args, 1)?));

    // The node reads all data of the range for this, so it has to be asked for.
    let request = StatsRequest { count: true, ..StatsRequest::default() };
    let stats = view.shared.engine.client().stats(node, range, request).await;
    let counts = stats.and_then(|stats| {
        stats.counts.ok_or_else(|| KvError::Fatal("statistics without counts".into()))
    });
    let counts = counts.map_err(|error| errors::from_kv(error, &view.catalog))?;
    Ok(Datum::Int8(which(&counts) as i64))
}
