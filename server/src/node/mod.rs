//! One process of a cluster, put together.
//!
//! ```text
//!   Foundation::open ─► data directory, clock, server for other processes
//!   identify         ─► which cluster and which node is this?  (discovery, at the first start)
//!   assemble         ─► peers, coordinator (txn), ranges (shard), Raft threads, meta, SQL engine
//!   register         ─► meta knows the node's addresses
//! ```
//!
//! The crates below do not know each other. This module connects them, and no other one does.

mod access;
mod admit;
mod applier;
mod assemble;
mod broadcast;
mod clock;
pub(crate) mod control;
mod discovery;
pub(crate) mod failpoint;
mod found;
mod gc;
mod handler;
mod heartbeat;
mod identify;
mod local_state;
mod monitor;
mod outbox;
pub(crate) mod own_session;
mod peers;
mod plugs;
pub(crate) mod recover;
mod register;
mod replication;
mod roster;
mod statistics;
mod temp;
mod threads;
mod transport;

use crate::cli::Role;
use crate::exit::Failure;
use crate::memory::Caches;
use crate::metrics::Metrics;
use crate::open_files::OpenFiles;
use crate::settings::Settings;
pub(crate) use access::Access;
use admit::Admission;
use base::{Clock, NodeDescriptor, NodeId};
use clock::RealClock;
use handler::NodeHandler;
pub(crate) use heartbeat::MetaContact;
use local_state::{LocalState, failure};
use rpc::{Credentials, LocalIdentity, RpcConfig};
use shard::Store;
use sql::Engine as SqlEngine;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use storage::{Engine, EngineOptions};
use temp::TempFolder;
use tokio::net::TcpListener;
use txn::TxnClient;

/// Pause between attempts to reach the cluster while it starts.
const RETRY: Duration = Duration::from_millis(20);

/// A running node.
pub(crate) struct Node {
    /// Its id.
    pub(crate) id: NodeId,
    /// The SQL engine, if the node has the role proxy.
    pub(crate) engine: Option<Arc<SqlEngine>>,
    /// The client for meta and the ranges of the whole cluster.
    pub(crate) client: TxnClient,
    /// The ranges that this node holds.
    pub(crate) store: Arc<Store>,
    /// The storage engine on the node's disk.
    pub(crate) disk: Engine,
    /// The real clock.
    pub(crate) clock: Arc<dyn Clock>,
    /// The replication threads.
    pub(crate) replication: replication::Replication,
    /// The time of the last contact with meta.
    pub(crate) meta_contact: Arc<MetaContact>,
    /// Its versions and its certificate.
    pub(crate) access: Arc<Access>,
}

/// The parts of a node that exist before it knows its id.
struct Foundation {
    settings: Settings,
    clock: Arc<dyn Clock>,
    disk: Engine,
    local: LocalState,
    access: Arc<Access>,
    rpc_identity: Arc<LocalIdentity>,
    admission: Arc<Admission>,
    handler: Arc<NodeHandler>,
    metrics: Arc<Metrics>,
    temp: Arc<TempFolder>,
}

impl Node {
    /// Starts everything except the SQL listener. Returns when SQL statements can run.
    pub(crate) async fn start(
        settings: Settings,
        files: OpenFiles,
        rpc: TcpListener,
        credentials: Option<Arc<dyn Credentials>>,
        metrics: Arc<Metrics>,
    ) -> Result<Node, Failure> {
        let address = rpc.local_addr().map_err(|e| Failure::new(format!("cannot listen: {e}")))?;
        let foundation = Foundation::open(settings, files, address, credentials, metrics)?;

        // Serve other processes before this one has an identity: the first nodes of a new cluster
        // have to find each other.
        foundation.serve(rpc, files.rpc);
        let identity = foundation.identify().await?;
        foundation.assemble(identity).await
    }

    /// Transfers the leadership of all ranges to other nodes.
    pub(crate) async fn drain(&self) {
        self.replication.drain(&self.store).await;
    }

    /// Stops the replication threads.
    pub(crate) fn stop(mut self) {
        self.replication.stop();
    }
}

impl Foundation {
    /// Opens the data directory and creates the parts that need no identity.
    fn open(
        settings: Settings,
        files: OpenFiles,
        rpc_address: SocketAddr,
        credentials: Option<Arc<dyn Credentials>>,
        metrics: Arc<Metrics>,
    ) -> Result<Foundation, Failure> {
        // A wrong setting leaves the directory untouched.
        Access::version_max(&settings)?;

        let (defaults, caches) = (EngineOptions::default(), Caches::of(&settings));
        let options = EngineOptions {
            cache_bytes: caches.block_bytes,
            scan_cache_bytes: caches.scan_bytes,
            reserve_bytes: settings.reserve_bytes,
            may_begin_own_log: true,
            open_files_max: files.tables.min(defaults.open_files_max as usize) as i32,
            ..defaults
        };
        let disk = Engine::open(&settings.data_dir, &options).map_err(failure)?;
        let local = LocalState::new(disk.clone());
        let access = Arc::new(Access::open(&settings, local.clone(), credentials, rpc_address)?);

        // Only now is it known that no other process uses the directory.
        let runtime = tokio::runtime::Handle::current();
        let temp = TempFolder::open(
            &settings.data_dir,
            settings.reserve_bytes,
            files.temp,
            runtime.clone(),
        );
        let temp = Arc::new(temp.map_err(|error| {
            Failure::new(format!("cannot create the folder for temporary files: {error}"))
        })?);

        let admission = Arc::new(Admission::new(local.clone()));
        let handler = Arc::new(NodeHandler::new(admission.clone()));
        let clock = Arc::new(RealClock::new(runtime));

        // Set when the process has found its cluster. Until then other nodes answer only few requests.
        let rpc_identity = Arc::new(LocalIdentity::unknown(access.policy().clone()));
        Ok(Foundation {
            settings,
            clock,
            disk,
            local,
            access,
            rpc_identity,
            admission,
            handler,
            metrics,
            temp,
        })
    }

    /// Starts to serve other processes.
    fn serve(&self, listener: TcpListener, connections_max: usize) {
        let (local, handler) = (self.rpc_identity.clone(), self.handler.clone());
        let config = RpcConfig { connections_max, ..RpcConfig::default() };
        tokio::spawn(rpc::serve(listener, local, handler, config));
    }

    /// The node's description of itself, without an id.
    fn descriptor(&self) -> Result<NodeDescriptor, Failure> {
        let settings = &self.settings;
        let is_proxy = settings.has(Role::Proxy);
        let sql = if is_proxy { settings.advertised(&settings.sql_listen) } else { String::new() };

        Ok(NodeDescriptor {
            instance: self.local.instance(rand::random)?,
            rpc_addr: settings.advertise_rpc.clone(),
            sql_addr: sql,
            http_addr: settings.advertised(&settings.http_listen),
            is_shard: settings.has(Role::Shard),
            is_meta: settings.has(Role::Meta),
            is_proxy,
            // The id and the number of this start are added when the node registers.
            ..NodeDescriptor::default()
        })
    }
}
