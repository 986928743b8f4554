//! What the commands ask of a node. The messages themselves also carry types of the SQL engine, so the
//! binary encodes them.

use crate::exit::Failure;
use crate::report::NodeReport;
use base::api::RangeOp;
use base::meta_api::{MetaRequest, MetaResponse};
use base::{BoxFuture, Key, NodeId, RangeId};

/// A node's answer. A refusal is a failure.
pub type Reply<'a, T> = BoxFuture<'a, Result<T, Failure>>;

/// A connection to the RPC port of a node.
pub trait Control: Send + Sync {
    /// Sends a request to the leader of the meta group.
    fn meta(&self, request: MetaRequest) -> Reply<'_, MetaResponse>;
    /// The node's own view.
    fn inspect(&self, with_diagnostics: bool) -> Reply<'_, NodeReport>;
    /// The table and the values of each key, if the node knows them.
    fn describe_keys(&self, keys: Vec<Key>) -> Reply<'_, Vec<Option<String>>>;
    /// Sends a request to the leader of a range.
    fn admin(&self, range: RangeId, op: RangeOp) -> Reply<'_, ()>;
    /// Moves a replica, and returns the node that lost it.
    fn move_replica(&self, range: RangeId, to: NodeId, from: Option<NodeId>) -> Reply<'_, NodeId>;
    /// Returns the left and the right range; `None` if a range starts at the key already.
    fn split_key(&self, key: Key) -> Reply<'_, Option<(RangeId, RangeId)>>;
    /// Splits a table before the row with these primary key values.
    fn split_table(&self, table: String, at: Vec<String>) -> Reply<'_, ()>;
}

/// The failure for an answer that does not fit its request.
pub fn unexpected() -> Failure {
    Failure::new("the node gave an unexpected answer")
}
