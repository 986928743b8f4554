//! The service of the meta group: answers requests on the leader, and tells other callers who
//! leads.
//!
//! Only the leader's memory knows which nodes are alive and which transactions wait. A leader
//! therefore checks with every request that its term is the one for which this memory was prepared.

mod balancer;
mod clock_samples;
mod cluster;
mod colocation;
mod counts;
mod events;
mod layout;
mod leases;
mod listing;
mod quorums;
mod reach;
mod regions;
mod removal;
mod retention;
mod term;
mod timestamps;
mod transaction_ids;

pub use counts::MetaCounts;
pub(crate) use layout::drain_setting;

use crate::command::{Applied, Command};
use crate::config::MetaConfig;
use crate::deadlock::Detector;
use crate::leases::Leases;
use crate::liveness::Liveness;
use crate::machine::MetaView;
use crate::oracle::Oracle;
use crate::roster::{self, HIDDEN};
use crate::service::term::Leading;
use base::codec::{Blob, from_message, message_version, to_message};
use base::meta_api::{IdKind, MetaRequest, MetaResponse, WaitEdge};
use base::oracle_time::CLOCK_SAMPLES;
use base::{BoxFuture, Clock, ClusterId, KvError, KvResult};
use consensus::MetaGroup;
use futures::future::Shared;
use parking_lot::Mutex;
use std::sync::{Arc, Weak};

/// Work that several callers await together.
type Joint = Shared<BoxFuture<'static, KvResult<()>>>;

/// The service of the meta group in one process.
pub struct MetaService {
    group: Arc<dyn MetaGroup>,
    view: MetaView,
    clock: Arc<dyn Clock>,
    config: MetaConfig,
    oracle: Oracle,
    leading: Mutex<Leading>,
    colocation: Mutex<colocation::ColocationTerm>,
    /// The running reservation of a timestamp window, with its term.
    reserving: Mutex<Option<(u64, Joint)>>,
    /// Held while transaction ids are reserved.
    reserving_ids: futures::lock::Mutex<()>,
    /// Held while an event gets its id and is stored.
    recording: futures::lock::Mutex<()>,
    this: Weak<MetaService>,
}

impl MetaService {
    /// A service on a replica of the meta group and the view of that replica's machine.
    pub fn new(
        group: Arc<dyn MetaGroup>,
        view: MetaView,
        clock: Arc<dyn Clock>,
        config: MetaConfig,
    ) -> Arc<MetaService> {
        let detector = Detector::new(config.wait_expiry);
        let leading = Leading {
            term: 0,
            liveness: Liveness::default(),
            leases: Leases::default(),
            usage: Default::default(),
            detector,
            first_sample: None,
            ids: Default::default(),
        };

        Arc::new_cyclic(|this| MetaService {
            group,
            view,
            clock,
            config,
            oracle: Oracle::default(),
            leading: Mutex::new(leading),
            colocation: Mutex::default(),
            reserving: Mutex::new(None),
            reserving_ids: Default::default(),
            recording: Default::default(),
            this: this.clone(),
        })
    }

    /// Answers a request, or says who leads.
    pub async fn execute(&self, request: MetaRequest) -> KvResult<MetaResponse> {
        match request {
            MetaRequest::Leader => Ok(MetaResponse::Leader { leader: self.group.leader() }),
            MetaRequest::Timestamps { count } => {
                let first = self.timestamps(count).await?;
                Ok(MetaResponse::Timestamps { first, count: count.max(1) })
            }
            request => {
                let term = self.lead().await?;
                self.execute_leading(term, request).await
            }
        }
    }

    /// The cluster's id, once the cluster has one.
    pub fn cluster(&self) -> Option<ClusterId> {
        self.view.read(|state| state.cluster)
    }

    /// The settings as last applied here, which may lag behind the leader.
    pub fn setting(&self, name: &str) -> Option<Blob> {
        self.view.read(|state| state.settings.get(name).cloned())
    }

    /// Answers a request as the leader of `term`.
    async fn execute_leading(&self, term: u64, request: MetaRequest) -> KvResult<MetaResponse> {
        match request {
            MetaRequest::AllocateIds { kind, count } => self.allocate(kind, count).await,
            MetaRequest::Join { node, cluster } => self.join(node, cluster).await,
            MetaRequest::Heartbeat(heartbeat) => self.heartbeat(term, heartbeat).await,
            MetaRequest::Lookup { key } => self.lookup(&key),
            MetaRequest::Ranges { from, limit } => Ok(self.ranges(&from, limit)),
            MetaRequest::RangePage { from, limit, detail, .. } => {
                Ok(self.range_page(from, limit, detail))
            }
            MetaRequest::SpanPage { within, is_one_per_table, .. } => {
                Ok(self.span_page(&within, is_one_per_table))
            }
            MetaRequest::Nodes => Ok(MetaResponse::Nodes(self.nodes(self.clock.now()))),
            MetaRequest::Quorums => Ok(MetaResponse::Quorums(self.quorums()?.into_nodes())),
            MetaRequest::Bottleneck => {
                Ok(MetaResponse::Bottleneck(Box::new(self.bottleneck(term)?)))
            }
            MetaRequest::ReportRange(report) => {
                self.report(vec![report]).await?;
                Ok(MetaResponse::Done)
            }
            MetaRequest::ReportSplit { left, right } => {
                self.report_split(left, right).await?;
                Ok(MetaResponse::Done)
            }
            MetaRequest::GetSettings { prefix } => {
                // The reader translates times up to now by them.
                if prefix == CLOCK_SAMPLES {
                    self.record_clocks(term).await?;
                }
                Ok(self.settings(&prefix))
            }
            MetaRequest::SetSetting { name, value } => {
                self.propose(Command::SetSetting { name, value }).await?;
                Ok(MetaResponse::Done)
            }
            MetaRequest::SafePoint => {
                Ok(MetaResponse::SafePoint(self.safe_points(self.clock.now()).lowest()))
            }
            MetaRequest::SafePoints(needs) => {
                Ok(MetaResponse::SafePoints(self.safe_points(self.clock.now()), needs))
            }
            MetaRequest::Wait(edge) => self.wait(term, edge),
            MetaRequest::WaitDone(end) => {
                self.leading.lock().detector.done(&end);
                Ok(MetaResponse::Done)
            }
            MetaRequest::RenewLease { node } => self.renew_lease(term, node).await,
            MetaRequest::RevokeLease { node } => self.revoke_lease(term, node).await,
            MetaRequest::ReturnLease { node, life, .. } => self.return_lease(term, node, life),
            MetaRequest::RemoveNode { node, .. } => self.remove(node).await,
            MetaRequest::DrainNode { node, is_draining, .. } => self.drain(node, is_draining).await,
            MetaRequest::ReportColocation(report) => Ok(self.hear_colocation(term, report)),
            MetaRequest::PlaceIndex(index) => Ok(self.place_index(term, index)),
            MetaRequest::PlaceStorage(new) => Box::pin(self.place_storage(term, *new)).await,
            MetaRequest::MayVote { range, node, .. } => self.may_vote(range, node),
            MetaRequest::SkipOracle { past, .. } => {
                self.skip_past(past).await?;
                self.skip_ids(term, past).await.map(|()| MetaResponse::Done)
            }
            MetaRequest::TransactionId { is_asked, .. } => self.draw_id(term, is_asked).await,
            MetaRequest::TransactionIdAfter { at, .. } => self.id_after(term, at).await,
            MetaRequest::Memberships(tables) => Ok(self.memberships(&tables)),
            MetaRequest::RecordEvent(event) => {
                self.record_event(*event).await.map(|()| MetaResponse::Done)
            }
            // `execute` answers these two itself.
            MetaRequest::Timestamps { .. } | MetaRequest::Leader => {
                Err(KvError::Fatal("answered before".into()))
            }
        }
    }

    /// Records that a transaction waits. Answers with the deadlock, if there is one.
    fn wait(&self, term: u64, edge: WaitEdge) -> KvResult<MetaResponse> {
        let cycle = self.in_term(term, |leading| leading.detector.wait(edge, self.clock.now()))?;
        Ok(MetaResponse::Deadlock { cycle })
    }

    /// Replicates a command and returns the answer of applying it.
    async fn propose(&self, command: Command) -> KvResult<Applied> {
        let command = to_message(&command);

        // Every replica applies it, so the version in the log decides, not that of this program.
        let active = self.view.read(|state| roster::active_version(&state.settings));
        let allowed = active.max(base::Version::FLOOR);
        if let Some(needed) = message_version(&command).filter(|needed| *needed > allowed) {
            return Err(KvError::Fatal(format!(
                "this needs cluster version {needed}, and the cluster is at {active}: \
                 see `sharddb cluster upgrade`"
            )));
        }

        let answer = self.group.propose(command.into()).await?;
        let applied = from_message(&answer)
            .map_err(|error| KvError::Fatal(format!("answer of the meta machine: {error}")))?;
        match applied {
            Applied::Refused(reason) => Err(KvError::Fatal(reason)),
            applied => Ok(applied),
        }
    }

    /// Takes ids from the replicated counters.
    async fn allocate(&self, kind: IdKind, count: u64) -> KvResult<MetaResponse> {
        match self.propose(Command::AllocateIds { kind, count: count.max(1) }).await? {
            Applied::Ids(first) => Ok(MetaResponse::Ids { first }),
            other => Err(unexpected(&other)),
        }
    }

    /// All settings whose name starts with the prefix.
    fn settings(&self, prefix: &str) -> MetaResponse {
        MetaResponse::Settings(self.view.read(|state| {
            let settings = state.settings.range(prefix.to_string()..);
            settings
                .take_while(|(name, _)| name.starts_with(prefix))
                .filter(|(name, _)| name.starts_with(HIDDEN) == prefix.starts_with(HIDDEN))
                .map(|(name, value)| (name.clone(), value.clone()))
                .collect()
        }))
    }
}

/// The error for an answer that does not belong to the command.
fn unexpected(applied: &Applied) -> KvError {
    KvError::Fatal(format!("unexpected answer of the meta machine: {applied:?}"))
}
