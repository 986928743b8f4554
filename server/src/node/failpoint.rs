//! Ends the process in the middle of a commit, for tests. The other nodes must then repair what the
//! coordinator has left behind. `SHARDDB_FAILPOINT` names the moment. Without it the transport in
//! this file is not used at all.

use base::api::end_txn::EndTxnAction;
use base::api::{RangeOp, RangeRequest, RangeResponse};
use base::meta_api::{MetaRequest, MetaResponse};
use base::{BoxFuture, KvResult, NodeId, Transport};
use std::sync::Arc;

/// With this value of the setting, each background loop panics once instead.
pub(crate) const PANIC_IN_LOOPS: &str = "panic-in-loops";

/// With this one, the node's requests for the repair of its store fail.
pub(crate) const NO_REPAIR: &str = "no-repair";

/// Moments in a commit that spans several ranges.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Failpoint {
    /// The STAGING record and the intents of its range exist; those of other ranges do not.
    StagingOnly,
    /// Intents exist in the other ranges; neither record nor intents exist in the record's range.
    IntentsOnly,
    /// All intents and the STAGING record exist, and the commit is about to be recorded.
    BeforeDecision,
}

impl Failpoint {
    /// Finds a moment by its name in the settings.
    pub(crate) fn named(name: &str) -> Option<Failpoint> {
        match name {
            "commit-staging-only" => Some(Failpoint::StagingOnly),
            "commit-intents-only" => Some(Failpoint::IntentsOnly),
            "commit-before-decision" => Some(Failpoint::BeforeDecision),
            _ => None,
        }
    }
}

/// The transport of a coordinator that will end its process.
pub(crate) struct FailingTransport {
    pub(crate) inner: Arc<dyn Transport>,
    pub(crate) at: Failpoint,
}

impl Transport for FailingTransport {
    fn local_node(&self) -> NodeId {
        self.inner.local_node()
    }

    fn send_range(
        &self,
        node: NodeId,
        request: RangeRequest,
    ) -> BoxFuture<'static, KvResult<RangeResponse>> {
        let is_staged = match &request.body {
            RangeOp::Prewrite(prewrite) => prewrite.staging.is_some(),
            RangeOp::Cleanup(batch)
                if self.at == Failpoint::BeforeDecision && batch.has_commit() =>
            {
                std::process::abort()
            }
            RangeOp::EndTxn(end) if self.at == Failpoint::BeforeDecision => match end.action {
                EndTxnAction::Commit { .. } => std::process::abort(),
                _ => return self.inner.send_range(node, request),
            },
            _ => return self.inner.send_range(node, request),
        };

        match (self.at, is_staged) {
            (Failpoint::BeforeDecision, _) => self.inner.send_range(node, request),
            // Wait until this prewrite has taken effect, then end the process.
            (Failpoint::StagingOnly, true) | (Failpoint::IntentsOnly, false) => {
                let answer = self.inner.send_range(node, request);
                Box::pin(async move {
                    let answer = answer.await;
                    if answer.is_ok() {
                        std::process::abort();
                    }
                    answer
                })
            }
            // Never send this one: the process ends while the caller waits for it.
            (Failpoint::StagingOnly, false) | (Failpoint::IntentsOnly, true) => {
                Box::pin(std::future::pending())
            }
        }
    }

    fn send_meta(
        &self,
        node: NodeId,
        request: MetaRequest,
    ) -> BoxFuture<'static, KvResult<MetaResponse>> {
        self.inner.send_meta(node, request)
    }

    fn active_version(&self) -> base::Version {
        self.inner.active_version()
    }

    fn meta_nodes(&self) -> Vec<NodeId> {
        self.inner.meta_nodes()
    }
}
