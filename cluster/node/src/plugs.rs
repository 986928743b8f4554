//! Connects `shard` with `txn`, which do not know each other: `shard` asks for timestamps and
//! routes, and the coordinator's client answers.

use base::api::lock::{LocksInRequest, ReportedLock};
use base::{BoxFuture, Key, KvError, KvResult, NodeId, Timestamp, TxnId};
use shard::{Coordinator, Lookup, Oracle, Route};
use txn::TxnClient;

/// Gives the coordinator's client the interfaces that `shard` requires.
pub(crate) struct FromTxn(pub(crate) TxnClient);

impl Oracle for FromTxn {
    fn now(&self) -> BoxFuture<'static, KvResult<Timestamp>> {
        let client = self.0.clone();
        Box::pin(async move { client.now().await })
    }
}

impl Coordinator for FromTxn {
    fn is_running(&self, txn: TxnId) -> bool {
        self.0.is_running(txn)
    }

    fn commit_of(&self, txn: TxnId) -> Option<Timestamp> {
        self.0.commit_of(txn)
    }

    fn locks_in(&self, request: &LocksInRequest) -> Vec<ReportedLock> {
        self.0.locks_in(request)
    }
}

impl Lookup for FromTxn {
    fn lookup(&self, key: Key) -> BoxFuture<'static, KvResult<Route>> {
        let client = self.0.clone();
        Box::pin(async move {
            let route = client.router().lookup(&key).await?;
            let leader = route.first_target(client.node()).unwrap_or(NodeId(0));
            Ok(Route { descriptor: route.descriptor.clone(), leader })
        })
    }

    fn refused(&self, key: &Key, error: &KvError) {
        let (client, key) = (self.0.clone(), key.clone());
        match (error, client.router().cached(&key)) {
            (KvError::StaleEpoch { current }, _) => {
                client.router().insert((**current).clone(), None)
            }
            // Meta hears of a new leader only with its next heartbeat.
            (KvError::NotLeader { range, leader: Some(leader) }, Some(known))
                if known.descriptor.range == *range && known.leader != Some(leader.node) =>
            {
                client.router().insert(known.descriptor.clone(), Some(leader.node))
            }
            // If meta cannot be reached, the router keeps the old route. The next request will
            // be refused again and come back here.
            _ => self
                .0
                .clock()
                .spawn(Box::pin(async move { drop(client.router().refresh(&key).await) })),
        }
    }
}
