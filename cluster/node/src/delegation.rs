//! Carries delegated transactions between nodes (`docs/design/placement.md#delegation`).

use crate::control::{ControlRequest, ControlResponse};
use crate::links::Links;
use crate::{Host, Node, Reporter};
use base::meta_api::NodeStatus;
use base::{BoxFuture, KvError, KvResult, NodeId};
use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::{Either, Shared, select};
use parking_lot::Mutex;
use sql::delegation::{Decline, Delegates, Request, RequestId, Response};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// As long as a lock is waited for. A silent node loses its connection within seconds.
const RUN_TIMEOUT: Duration = Duration::from_secs(24 * 3600);
const CANCEL_TIMEOUT: Duration = Duration::from_secs(1);

/// Time between two looks for idle shadow sessions.
const TRIM_EVERY: Duration = Duration::from_secs(10);

/// Time between two looks whether the last transaction has ended.
const DRAIN_POLL: Duration = Duration::from_millis(10);

/// Sends them as control requests.
pub(crate) struct OtherNodes {
    host: Arc<dyn Host>,
    links: Arc<Links>,
    /// For each node that runs transactions of this one: ends when meta no longer lists it as live.
    deaths: Mutex<BTreeMap<NodeId, (oneshot::Sender<()>, Death)>>,
}

type Death = Shared<oneshot::Receiver<()>>;

impl OtherNodes {
    pub(crate) fn new(host: Arc<dyn Host>, links: Arc<Links>) -> OtherNodes {
        OtherNodes { host, links, deaths: Mutex::default() }
    }

    fn death_of(&self, node: NodeId) -> Death {
        let new = || {
            let (life, death) = oneshot::channel();
            (life, death.shared())
        };
        self.deaths.lock().entry(node).or_insert_with(new).1.clone()
    }
}

impl Delegates for OtherNodes {
    fn run(&self, node: NodeId, request: Request) -> BoxFuture<'static, KvResult<Response>> {
        // The gateway runs it then, without first waiting for a connection.
        if self.links.relay_for(node).is_some() {
            return Box::pin(std::future::ready(Err(KvError::Unreachable {
                node,
                maybe_sent: false,
            })));
        }

        let call =
            self.host.call_control(node, &ControlRequest::Delegate(Box::new(request)), RUN_TIMEOUT);
        // One that reaches nobody keeps its connections, and would try for as long as in an outage.
        let death = self.death_of(node);
        Box::pin(async move {
            let Either::Left((answer, _)) = select(call, death).await else {
                return Ok(Response::Unknown);
            };
            match answer? {
                ControlResponse::Delegated(response) => Ok(response),
                // Its host has not passed the request on.
                ControlResponse::Failed(reason) => Err(KvError::Unavailable(reason)),
                _ => Ok(Response::Unknown),
            }
        })
    }

    fn cancel(&self, node: NodeId, id: RequestId) -> BoxFuture<'static, ()> {
        let call =
            self.host.call_control(node, &ControlRequest::CancelDelegated(id), CANCEL_TIMEOUT);
        Box::pin(async move { drop(call.await) })
    }
}

impl Node {
    /// Runs a transaction for another node's session.
    pub async fn serve_delegated(&self, request: Request) -> ControlResponse {
        let response = match &self.engine {
            Some(engine) => self.shadows.run(engine, request).await,
            None => Response::Declined(Decline::Unavailable),
        };
        ControlResponse::Delegated(response)
    }

    /// Declines further transactions of other nodes, and waits for those that run.
    pub async fn finish_delegated(&self) {
        self.shadows.set_open(false);
        while self.shadows.running() > 0 {
            self.clock.sleep(DRAIN_POLL).await;
        }
    }

    /// Meta has listed the nodes.
    pub(crate) fn see_delegates(&self, nodes: &[NodeStatus]) {
        let is_live =
            |node: &NodeId| nodes.iter().any(|own| own.descriptor.node == *node && own.is_live);
        self.delegates.deaths.lock().retain(|node, _| is_live(node));

        if let Some(engine) = &self.engine {
            let proxies = nodes.iter().filter(|node| node.is_live && node.descriptor.is_proxy);
            engine.delegation.set_peers(
                proxies.map(|node| node.descriptor.node).filter(|node| *node != self.id),
            );
        }
    }
}

/// Ends idle shadow sessions until the process ends.
pub(crate) async fn trim_shadows(node: Arc<Node>, reporter: Reporter) {
    loop {
        node.clock.sleep(TRIM_EVERY).await;
        node.shadows.trim();
        reporter.report(KvResult::Ok(()));
    }
}
