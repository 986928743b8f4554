//! What a node needs from the process in which it runs, besides a clock and a disk.

use crate::control::{ControlRequest, ControlResponse};
use base::api::local::LocalCall;
use base::api::{RangeRequest, RangeResponse};
use base::meta_api::{MetaRequest, MetaResponse};
use base::{BoxFuture, KvResult, NodeDescriptor, NodeId, RemovedNode, Transport, Version};
use meta::{MetaService, Roster, Standing};
use shard::Store;
use shard::raft::Outbox;
use sql::monitor::{ProcessReport, Sample};
use std::sync::Arc;
use std::time::Duration;
use storage::DiskUsage;

/// The processor time that the process has used, and that it may use.
#[derive(Clone, Copy, Debug)]
pub struct ProcessorUse {
    /// Since the start of the process.
    pub time: Duration,
    /// The present limit, in thousandths of a core.
    pub millicores: u32,
}

/// The server or the simulator. It carries, stores and measures; every decision is the node's.
pub trait Host: Outbox + Send + Sync + 'static {
    /// Has another node call [`crate::Node::serve_range`].
    fn call_range(
        &self,
        node: NodeId,
        request: RangeRequest,
    ) -> BoxFuture<'static, KvResult<RangeResponse>>;

    /// Has another node call [`crate::Node::serve_meta`].
    fn call_meta(
        &self,
        node: NodeId,
        request: MetaRequest,
    ) -> BoxFuture<'static, KvResult<MetaResponse>>;

    /// Has another node call [`crate::Node::serve_control`]. The error is ambiguous if the request may have arrived.
    fn call_control(
        &self,
        node: NodeId,
        request: &ControlRequest,
        timeout: Duration,
    ) -> BoxFuture<'static, KvResult<ControlResponse>>;

    /// The nodes to which the last attempt to connect has failed.
    fn unreached(&self) -> Vec<NodeId>;

    /// Nodes that may hold meta replicas, best guess first.
    fn meta_nodes(&self) -> Vec<NodeId>;

    /// Meta has named the cluster's members with their addresses, and nodes that must be refused.
    fn see_members(&self, members: &[NodeDescriptor], removed: &[RemovedNode]);

    /// The node has read the roster.
    fn see_roster(&self, roster: &Roster);

    /// The versions and the certificate of the process, for the start with this number.
    fn standing(&self, life: u64) -> Standing;

    /// Bars programs below a version, durably.
    fn raise_min(&self, version: Version) -> KvResult<()>;

    /// The used and the free space of the disk.
    fn disk_usage(&self) -> DiskUsage;

    /// For `sharddb.processes`.
    fn process(&self) -> ProcessReport;

    /// The recent load of the process.
    fn samples(&self) -> Vec<Sample>;

    fn processor_use(&self) -> ProcessorUse;

    /// Runs SQL for the command line, as a superuser and within the memory budget.
    fn run_sql(
        &self,
        engine: Arc<sql::Engine>,
        sql: String,
    ) -> BoxFuture<'static, Result<(), String>>;

    /// Wraps the transport through which the node sends, to inject faults. The node keeps the given one alive.
    fn intercept(&self, transport: Arc<dyn Transport>) -> Arc<dyn Transport>;

    /// [`Store::execute`], which the host may measure.
    fn execute_range(
        &self,
        store: &Arc<Store>,
        request: RangeRequest,
    ) -> BoxFuture<'static, KvResult<RangeResponse>> {
        store.execute(request)
    }

    /// [`Store::call_local`], likewise.
    fn call_local(&self, store: &Store, call: &mut LocalCall<'_>) -> Option<base::Timestamp> {
        store.call_local(call)
    }

    /// [`MetaService::try_timestamps`], likewise.
    fn draw_now(&self, meta: &MetaService) -> Option<base::Timestamp> {
        meta.try_timestamps(1)
    }

    /// [`MetaService::execute`], likewise.
    fn execute_meta(
        &self,
        meta: Arc<MetaService>,
        request: MetaRequest,
    ) -> BoxFuture<'static, KvResult<MetaResponse>> {
        Box::pin(async move { meta.execute(request).await })
    }
}
