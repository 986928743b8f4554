//! The process around a [`node::Node`]: its data directory, connections and threads.
//!
//! ```text
//!   Foundation::open ─► data directory, clock, server for other processes
//!   identify         ─► which cluster and which node is this?  (discovery, at the first start)
//!   assemble         ─► peers, the node, its Raft threads
//! ```

mod access;
mod admit;
mod assemble;
mod clock;
mod discovery;
mod donors;
pub(crate) mod failpoint;
mod found;
mod handler;
mod host;
mod identify;
mod local_state;
pub(crate) mod lone_commits;
mod old_databases;
mod old_peers;
pub(crate) mod own_session;
mod peer_watch;
mod peers;
mod reclaim;
pub(crate) mod recovery;
mod reopening;
mod replication;
pub(crate) mod saved_statistics;
mod secret_agreement;
mod sizing;
mod statistics;
mod temp;
mod threads;

use crate::cli::Role;
use crate::exit::Failure;
use crate::memory::Caches;
use crate::observe::Observed;
use crate::open_files::OpenFiles;
use crate::settings::Settings;
pub(crate) use access::Access;
use admit::Admission;
use base::{Clock, NodeDescriptor};
pub(crate) use clock::RealClock;
use handler::NodeHandler;
use local_state::LocalState;
use node::recovery::{Record, Stage};
use node::{Node, Supervisor};
pub(crate) use peers::Peers;
use recovery::survivor::RecoveryService;
use rpc::{Credentials, LocalIdentity, Policy, RpcConfig};
use sizing::Sizing;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use storage::{Engine, EngineOptions};
use temp::TempFolder;
use threads::Poller;
pub(crate) use threads::{EndsProcess, accepting};
use tokio::net::TcpListener;

/// Pause between attempts to reach the cluster while it starts.
const RETRY: Duration = Duration::from_millis(100);

/// Time limit for a stopping node to transfer its leaders.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// The same for storing its counts of changed rows.
const SAVE_TIMEOUT: Duration = Duration::from_secs(1);

/// A running node with its replication threads.
pub(crate) struct Process {
    pub(crate) node: Arc<Node>,
    /// Its versions and its certificate.
    pub(crate) access: Arc<Access>,
    threads: Vec<Poller>,
}

/// The parts of a node that exist before it knows its id.
struct Foundation {
    settings: Settings,
    clock: Arc<dyn Clock>,
    disk: Engine,
    local: LocalState,
    /// As of the start.
    recovery: Record,
    access: Arc<Access>,
    /// For questions to nodes of any version.
    asking: Arc<Policy>,
    rpc_identity: Arc<LocalIdentity>,
    admission: Arc<Admission>,
    handler: Arc<NodeHandler>,
    observed: Arc<Observed>,
    supervisor: Arc<Supervisor>,
    temp: Arc<TempFolder>,
}

impl Process {
    /// Starts everything except the SQL listener. Returns when SQL statements can run.
    pub(crate) async fn start(
        settings: Settings,
        files: OpenFiles,
        rpc: TcpListener,
        credentials: Option<Arc<dyn Credentials>>,
        observed: Arc<Observed>,
        supervisor: Arc<Supervisor>,
        sessions: tokio::runtime::Handle,
    ) -> Result<Process, Failure> {
        let address = rpc.local_addr().map_err(|e| Failure::new(format!("cannot listen: {e}")))?;
        let foundation =
            Foundation::open(settings, files, address, credentials, observed, supervisor).await?;
        foundation.handler.sessions.get_or_init(|| sessions);
        foundation.supervisor.spawn("reclaim", foundation.disk.clone(), reclaim::run);
        foundation.supervisor.spawn(
            "caches",
            foundation.disk.clone(),
            crate::memory::balance_caches,
        );
        let input = (foundation.handler.clone(), std::env::current_exe().unwrap_or_default());
        foundation.supervisor.spawn("reopening", input, reopening::run);
        let recovery = RecoveryService::of(&foundation)?;
        foundation.handler.recovery.get_or_init(|| recovery);

        // Serve other processes before this one has an identity: the first nodes of a new cluster
        // have to find each other.
        foundation.serve(rpc, files.rpc);
        let started = async { foundation.assemble(foundation.identify().await?).await }.await;

        // An old program that refuses this node does not say what to do.
        if started.is_err() {
            old_peers::check(&foundation.settings, &foundation.local, &foundation.asking).await?;
        }
        started
    }

    /// Gives the read leases back, and transfers the leadership of all ranges to other nodes.
    pub(crate) async fn drain(&self) {
        if let Some(engine) = &self.node.engine {
            let _ = tokio::time::timeout(SAVE_TIMEOUT, engine.save_changed_rows()).await;
        }
        let _ = tokio::time::timeout(DRAIN_TIMEOUT, self.node.client.close_table_cache()).await;

        // Without other running nodes there is no successor: stop after the time limit.
        let _ = tokio::time::timeout(DRAIN_TIMEOUT, self.node.store.hand_over_all()).await;

        // Meta, and what is left or is won later, goes without row locks.
        let _ = tokio::time::timeout(DRAIN_TIMEOUT, self.node.raft.drain()).await;
    }

    /// Stops the replication threads.
    pub(crate) fn stop(mut self) {
        self.threads.iter_mut().for_each(Poller::stop);
    }
}

impl Foundation {
    /// Opens the data directory and creates the parts that need no identity.
    async fn open(
        settings: Settings,
        files: OpenFiles,
        rpc_address: SocketAddr,
        credentials: Option<Arc<dyn Credentials>>,
        observed: Arc<Observed>,
        supervisor: Arc<Supervisor>,
    ) -> Result<Foundation, Failure> {
        // A wrong setting leaves the directory untouched.
        Access::version_max(&settings)?;
        let asking = Arc::new(Policy::for_asking(credentials.clone(), Access::secrets(&settings)?));

        let (defaults, caches) =
            (Sizing::of(&settings).engine(files.tables), Caches::of(&settings));
        let options = EngineOptions {
            cache_bytes: caches.block_bytes,
            lent_cache_bytes: caches.lent_bytes,
            scan_cache_bytes: caches.scan_bytes,
            row_cache_bytes: caches.row_bytes,
            reserve_bytes: settings.reserve_bytes,
            ..defaults
        };
        old_peers::check_before_opening(&settings, &options, &asking).await?;
        let disk = donors::open_store(&settings, options, asking.clone()).await?;
        let local = LocalState::new(disk.clone());
        let access = Arc::new(Access::open(&settings, local.clone(), credentials, rpc_address)?);

        // Only now is it known that no other process uses the directory.
        let runtime = tokio::runtime::Handle::current();
        let store = disk.clone();
        let temp = TempFolder::open(
            &settings.data_dir,
            Arc::new(move || store.low_space_bytes()),
            files.temp,
            runtime.clone(),
        );
        let temp = Arc::new(temp.map_err(|error| {
            Failure::new(format!("cannot create the folder for temporary files: {error}"))
        })?);

        let admission = Arc::new(Admission::new(local.clone()));
        let handler =
            Arc::new(NodeHandler::new(admission.clone(), access.clone(), observed.clone()));
        let clock = Arc::new(RealClock::new(runtime));

        // Set when the process has found its cluster. Until then other nodes answer only few requests.
        let rpc_identity = Arc::new(LocalIdentity::unknown(access.policy().clone()));
        Ok(Foundation {
            recovery: Record::load(&disk).map_err(Failure::new)?,
            settings,
            clock,
            disk,
            local,
            access,
            asking,
            rpc_identity,
            admission,
            handler,
            observed,
            supervisor,
            temp,
        })
    }

    /// True if other nodes may rightly have another cluster id: survivors change it one by one, and lost nodes never.
    fn knows_recovery(&self) -> bool {
        self.recovery.stage != Stage::Serving || !self.recovery.history.is_empty()
    }

    /// Starts to serve other processes.
    fn serve(&self, listener: TcpListener, connections_max: usize) {
        let (local, handler) = (self.rpc_identity.clone(), self.handler.clone());
        let config = RpcConfig { connections_max, ..RpcConfig::default() };
        tokio::spawn(accepting(rpc::serve(listener, local, handler, config)));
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
