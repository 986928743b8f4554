//! The simulated process around a node.

use super::Site;
use super::transport::TrappedTransport;
use crate::placement;
use crate::theme::Theme;
use base::api::{RangeRequest, RangeResponse};
use base::meta_api::{MetaRequest, MetaResponse};
use base::peer_api::PeerMessage;
use base::{BoxFuture, KvResult, NodeDescriptor, NodeId, RemovedNode, Transport, Version};
use meta::{Roster, Standing};
use node::control::{ControlRequest, ControlResponse};
use node::{Host, ProcessorUse};
use shard::raft::Outbox;
use sql::monitor::{ProcessReport, Sample};
use std::sync::Arc;
use std::time::Duration;
use storage::DiskUsage;

pub(super) struct SimHost {
    pub(super) id: NodeId,
    pub(super) site: Site,
}

impl Outbox for SimHost {
    fn send(&self, to: NodeId, messages: Vec<PeerMessage>) -> Result<(), Vec<PeerMessage>> {
        if self.site.network.send_peer(self.id, to, messages.clone()) {
            Ok(())
        } else {
            Err(messages)
        }
    }
}

impl Host for SimHost {
    fn call_range(
        &self,
        node: NodeId,
        request: RangeRequest,
    ) -> BoxFuture<'static, KvResult<RangeResponse>> {
        self.site.network.call_range(self.id, node, request)
    }

    fn call_meta(
        &self,
        node: NodeId,
        request: MetaRequest,
    ) -> BoxFuture<'static, KvResult<MetaResponse>> {
        self.site.network.call_meta(self.id, node, request)
    }

    fn call_control(
        &self,
        node: NodeId,
        request: &ControlRequest,
        timeout: Duration,
    ) -> BoxFuture<'static, KvResult<ControlResponse>> {
        self.site.network.call((self.id, node), request.clone(), timeout, |endpoint, request| {
            let answer = endpoint.node.clone().serve_control(request);
            Box::pin(async move { Ok(answer.await) })
        })
    }

    fn unreached(&self) -> Vec<NodeId> {
        self.site.network.unreached(self.id)
    }

    fn meta_nodes(&self) -> Vec<NodeId> {
        match self.site.themes.first_of(&[Theme::Placement, Theme::Recovery]) {
            Theme::Placement => (1..=placement::NODES).map(NodeId).collect(),
            Theme::Recovery => self.site.installed.lock().keys().copied().collect(),
            _ => self.site.members.clone(),
        }
    }

    /// The simulated network finds nodes by their ids.
    fn see_members(&self, _: &[NodeDescriptor], _: &[RemovedNode]) {}

    fn see_roster(&self, roster: &Roster) {
        if !self.site.themes.has(Theme::Upgrade) {
            return;
        }
        for (id, versions) in self.site.installed.lock().iter() {
            assert!(
                roster.active <= versions.min,
                "the new version is active, and {id} can run the old program"
            );
        }
    }

    fn standing(&self, life: u64) -> Standing {
        let versions = self.site.installed.lock()[&self.id];
        Standing { life, versions, certificate: None, is_exposed: false }
    }

    fn raise_min(&self, version: Version) -> KvResult<()> {
        self.site.installed.lock().entry(self.id).and_modify(|own| own.min = version);
        Ok(())
    }

    /// All nodes report the same, so meta places replicas by their number alone.
    fn disk_usage(&self) -> DiskUsage {
        DiskUsage { used_bytes: 0, free_bytes: 1 << 40 }
    }

    fn process(&self) -> ProcessReport {
        ProcessReport { free_bytes: self.disk_usage().free_bytes, ..ProcessReport::default() }
    }

    fn samples(&self) -> Vec<Sample> {
        Vec::new()
    }

    fn processor_use(&self) -> ProcessorUse {
        ProcessorUse { time: Duration::ZERO, millicores: 1000 }
    }

    fn run_sql(&self, _: Arc<sql::Engine>, _: String) -> BoxFuture<'static, Result<(), String>> {
        Box::pin(async { Err("the simulation has no command line".to_owned()) })
    }

    fn intercept(&self, transport: Arc<dyn Transport>) -> Arc<dyn Transport> {
        Arc::new(TrappedTransport {
            node: self.id,
            network: self.site.network.clone(),
            inner: Arc::downgrade(&transport),
        })
    }
}
