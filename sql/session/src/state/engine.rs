//! The process's SQL engine: what all sessions share.

use super::changed_rows::ChangedRows;
use super::ddl_runner::{DdlRunner, SortPeers};
use super::errors;
use super::listed_session::SessionInfo;
use super::notify::Listeners;
use super::oid_pool::OidPool;
use super::session_state::EPOCH_MICROS;
use super::system_views::SystemViews;
use crate::audit::LogLosses;
use crate::common::api::{HbaRule, IdentMapping};
use crate::delegation::Delegation;
use crate::locks::advisory;
use crate::locks::fence::{self, FenceWaits};
use crate::monitor::ddl_log::DdlLog;
use crate::monitor::statements::StatementStatistics;
use crate::monitor::{Nodes, counters};
use crate::prepare::partition_cache::PartitionCache;
use crate::prepare::statement_cache::StatementCache;
use crate::routine::language::Programs;
use crate::transaction::id::TransactionIds;
use backup::Stores;
use base::meta_api::IdKind;
use base::{Clock, NodeId};
use catalog::{Catalog, CatalogBroadcast, CatalogSnapshot, Counters, OID_BLOCK, Oid};
use executor::spill::TempSpace;
use jobs::Runner;
use parking_lot::Mutex;
use replication::remote::Servers;
use replication::subscription::Publishers;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, AtomicUsize};
use std::sync::{Arc, OnceLock};
use txn::TxnClient;
use types::{SqlError, SqlResult, sqlstate};

/// What the engine needs from its process.
pub struct EngineEnv {
    /// The way to the data.
    pub client: TxnClient,
    /// Time.
    pub clock: Arc<dyn Clock>,
    /// This process.
    pub node: NodeId,
    /// Tells the other processes of catalog changes.
    pub broadcast: Arc<dyn CatalogBroadcast>,
    /// Where statements put rows for which there is no memory.
    pub temp: Arc<dyn TempSpace>,
    /// Runs the tasks of large joins.
    pub joins: Arc<executor::parallel::Worker>,
    /// Runs DDL.
    pub ddl: &'static dyn DdlRunner,
    /// `pg_catalog`, `information_schema` and `sharddb`.
    pub system_views: &'static dyn SystemViews,
}

/// One per process.
pub struct Engine {
    client: TxnClient,
    pub(crate) clock: Arc<dyn Clock>,
    node: NodeId,
    catalog: Arc<Catalog>,
    counters: Counters,
    /// Fetched and not used yet.
    oids: Mutex<Range<Oid>>,
    pub(crate) oid_pool: Mutex<OidPool>,
    statements: StatementCache,
    pub(crate) partitions: PartitionCache,
    programs: Programs,
    pub(crate) sessions: Mutex<BTreeMap<u64, Arc<SessionInfo>>>,
    fence_waits: FenceWaits,
    /// Sessions that are about to give up for a deadlock.
    pub(crate) deadlock_victims: Mutex<Vec<u64>>,
    pub(super) listeners: Listeners,
    changed_rows: ChangedRows,
    transaction_ids: TransactionIds,
    pub(super) next_session: AtomicU64,
    pub(crate) started_millis: u64,
    pub(crate) nodes: OnceLock<Arc<dyn Nodes>>,
    /// Those of the sessions that have ended.
    pub(crate) ended_counters: Mutex<counters::Counters>,
    /// The last known counters of other nodes.
    pub(crate) copied_counters: Mutex<BTreeMap<NodeId, Arc<[counters::Entry]>>>,
    pub(crate) statement_statistics: StatementStatistics,
    pub(crate) ddl_log: DdlLog,
    pub delegation: Delegation,
    pub joins: Arc<executor::parallel::Worker>,
    /// That of the first databases, if this process sets up the cluster.
    pub first_locale: OnceLock<catalog::Locale>,
    pub sort_peers: OnceLock<Arc<dyn SortPeers>>,
    /// Pauses after a step of cleanup that has begun at this time, while the node serves statements, or if the step ran on another.
    pub cleanup_pause: OnceLock<CleanupPause>,
    jobs: Arc<Runner>,
    pub(crate) stores: OnceLock<Arc<dyn Stores>>,
    publishers: OnceLock<Arc<dyn Publishers>>,
    pub servers: OnceLock<&'static dyn Servers>,
    /// How many connections its sessions have to them.
    pub(crate) remote_connections: Arc<AtomicUsize>,
    temp: Arc<dyn TempSpace>,
    pub(crate) ddl: &'static dyn DdlRunner,
    pub(crate) system_views: &'static dyn SystemViews,
    pub hba_rules: OnceLock<FileRows<HbaRule>>,
    pub ident_mappings: OnceLock<FileRows<IdentMapping>>,
    /// Reads the files of login rules and certificates again; answers why the old ones stay in force.
    pub reload_files: OnceLock<ReloadFiles>,
    /// How often `pg_reload_conf()` has reached this node.
    pub(crate) reloads: AtomicU64,
    pub search_files: OnceLock<SearchFiles>,
    pub memory_account: OnceLock<MemoryAccount>,
    pub log_losses: OnceLock<&'static LogLosses>,
    /// Set if statements are traced.
    pub spans: OnceLock<crate::monitor::traces::SpanSink>,
}

fn without_network() -> SqlError {
    SqlError::not_supported("this process cannot reach other servers")
}

/// Reads the entries of a file, or says what is wrong with it.
type FileRows<T> = Box<dyn Fn() -> Result<Vec<T>, String> + Send + Sync>;

type ReloadFiles = Box<dyn Fn() -> Result<(), String> + Send + Sync>;

type CleanupPause = Box<dyn Fn(base::MonoTime, bool) -> base::BoxFuture<'static, ()> + Send + Sync>;

impl Engine {
    /// Knows nothing of the cluster's catalog until [`Engine::open`].
    pub fn new(env: EngineEnv) -> Arc<Engine> {
        // The relations of `pg_catalog` are the same in every cluster, so they are not stored.
        let catalog = Catalog::new(
            env.client.clone(),
            env.clock.clone(),
            env.broadcast,
            env.system_views.objects(),
        );

        let started_millis = env.clock.wall_millis();
        Arc::new(Engine {
            jobs: Runner::new(env.client.clone()),
            delegation: Delegation::default(),
            joins: env.joins,
            stores: OnceLock::new(),
            first_locale: OnceLock::new(),
            sort_peers: OnceLock::new(),
            cleanup_pause: OnceLock::new(),
            nodes: OnceLock::new(),
            ended_counters: Mutex::new(counters::Counters::since(started_millis)),
            copied_counters: Mutex::default(),
            statement_statistics: StatementStatistics::default(),
            ddl_log: DdlLog::default(),
            publishers: OnceLock::new(),
            servers: OnceLock::new(),
            remote_connections: Arc::default(),
            log_losses: OnceLock::new(),
            spans: OnceLock::new(),
            client: env.client,
            clock: env.clock,
            node: env.node,
            catalog,
            counters: Counters::default(),
            oids: Mutex::new(0..0),
            oid_pool: Mutex::default(),
            statements: StatementCache::default(),
            partitions: PartitionCache::default(),
            programs: Programs::default(),
            sessions: Mutex::new(BTreeMap::new()),
            fence_waits: FenceWaits::default(),
            deadlock_victims: Mutex::default(),
            listeners: Listeners::default(),
            changed_rows: ChangedRows::default(),
            transaction_ids: TransactionIds::default(),
            next_session: AtomicU64::new(1),
            started_millis,
            temp: env.temp,
            ddl: env.ddl,
            system_views: env.system_views,
            hba_rules: OnceLock::new(),
            ident_mappings: OnceLock::new(),
            reload_files: OnceLock::new(),
            reloads: AtomicU64::new(0),
            search_files: OnceLock::new(),
            memory_account: OnceLock::new(),
        })
    }

    /// Sets the catalog up on the first start of a cluster, and loads it. What DDL of an earlier
    /// life of the process has left behind is cleared away.
    pub async fn open(self: &Arc<Self>) -> SqlResult<()> {
        let opened = self.catalog.open(self.first_locale.get_or_init(Default::default)).await;
        opened.map_err(|error| errors::from_catalog(error, &self.catalog.current()))?;
        fence::release_of_earlier_life(self).await?;
        advisory::release_of_earlier_life(self).await?;

        // That life may have ended between a commit and its announcement.
        let catalog = self.catalog.clone();
        self.clock.spawn(Box::pin(async move {
            if let Err(error) = catalog.publish_all().await {
                tracing::info!(%error, "changes of the catalog were not announced again");
            }
        }));
        Ok(())
    }

    /// Renews the lease of the process until that ends. Without one the engine serves no statement.
    pub async fn keep_lease(self: Arc<Self>, report: impl Fn(Result<(), catalog::CatalogError>)) {
        self.catalog.keep_lease(|| advisory::end_revoked_sessions(&self), report).await;
    }

    /// What is kept of a role's password, while it counts.
    pub fn password_of(&self, role: &str) -> Option<String> {
        let catalog = self.catalog.current();
        let role = catalog.role_named(role)?;
        let now = self.clock.wall_micros() as i64 - EPOCH_MICROS;
        let is_over = role.valid_until.is_some_and(|until| until <= now);
        role.password.clone().filter(|_| !is_over)
    }

    /// Names the source of `pg_hba_file_rules`. Only the first call counts.
    pub fn show_hba_rules(
        &self,
        list: impl Fn() -> Result<Vec<HbaRule>, String> + Send + Sync + 'static,
    ) {
        let _ = self.hba_rules.set(Box::new(list));
    }

    /// The same for `pg_ident_file_mappings`.
    pub fn show_ident_mappings(
        &self,
        list: impl Fn() -> Result<Vec<IdentMapping>, String> + Send + Sync + 'static,
    ) {
        let _ = self.ident_mappings.set(Box::new(list));
    }

    /// Names the reader of the files of text search. Only the first call counts.
    pub fn set_search_files(&self, read: SearchFiles) {
        let _ = self.search_files.set(read);
    }

    /// Lets its views ask the whole cluster. Only the first call counts.
    pub fn set_nodes(&self, nodes: Arc<dyn Nodes>) {
        let _ = self.nodes.set(nodes);
    }

    /// Lets it reach the publishers of subscriptions. Only the first call counts.
    pub fn set_publishers(&self, publishers: Arc<dyn Publishers>) {
        let _ = self.publishers.set(publishers);
    }

    pub(crate) fn stores(&self) -> SqlResult<&Arc<dyn Stores>> {
        self.stores
            .get()
            .ok_or_else(|| SqlError::not_supported("this process has no place for backups"))
    }

    /// The cluster's id, as a positive `bigint`.
    pub(crate) fn system_identifier(&self) -> SqlResult<i64> {
        Ok((self.stores()?.cluster().0 as u64 >> 1) as i64)
    }

    pub fn publishers(&self) -> SqlResult<&Arc<dyn Publishers>> {
        self.publishers.get().ok_or_else(without_network)
    }

    pub(crate) fn servers(&self) -> SqlResult<&'static dyn Servers> {
        self.servers.get().copied().ok_or_else(without_network)
    }

    /// Runs the jobs of this process.
    pub fn jobs(&self) -> &Arc<Runner> {
        &self.jobs
    }

    /// The process's copy of the catalog: the server calls [`Catalog::adopt`] and
    /// [`Catalog::is_claimed`] on it for other nodes.
    pub fn catalog(&self) -> &Arc<Catalog> {
        &self.catalog
    }

    /// The way to the data.
    pub fn client(&self) -> &TxnClient {
        &self.client
    }

    /// Time.
    pub fn clock(&self) -> &Arc<dyn Clock> {
        &self.clock
    }

    /// This process.
    pub fn node(&self) -> NodeId {
        self.node
    }

    /// Blocks of numbers in use.
    pub fn counters(&self) -> &Counters {
        &self.counters
    }

    /// Statements that sessions share.
    pub(crate) fn statements(&self) -> &StatementCache {
        &self.statements
    }

    /// Code in PL/pgSQL that sessions share.
    pub(crate) fn programs(&self) -> &Programs {
        &self.programs
    }

    /// When the process started, milliseconds since 1970.
    pub fn started_millis(&self) -> u64 {
        self.started_millis
    }

    /// Where statements put rows for which there is no memory.
    pub(crate) fn temp(&self) -> &Arc<dyn TempSpace> {
        &self.temp
    }

    /// Who waits for fences.
    pub(crate) fn fence_waits(&self) -> &FenceWaits {
        &self.fence_waits
    }

    /// Who listens for notifications.
    pub(super) fn listeners(&self) -> &Listeners {
        &self.listeners
    }

    /// The numbers that transactions of this process were given.
    pub(crate) fn transaction_ids(&self) -> &TransactionIds {
        &self.transaction_ids
    }

    /// Counts the rows that statements change.
    pub(crate) fn changed_rows(&self) -> &ChangedRows {
        &self.changed_rows
    }

    /// Fails for a feature whose cluster version is not active yet.
    pub fn require_version(&self, version: base::Version, feature: &str) -> SqlResult<()> {
        if self.client.active_version() >= version {
            return Ok(());
        }
        let message = format!("{feature} cannot be used before the cluster's upgrade is complete");
        Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message))
    }

    /// Fails on a standby.
    pub(crate) fn check_primary(&self, command: &str) -> SqlResult<()> {
        if !self.catalog.is_standby() {
            return Ok(());
        }
        let message = format!("cannot execute {command} during recovery");
        Err(SqlError::new(sqlstate::READ_ONLY_SQL_TRANSACTION, message))
    }

    /// A fresh OID. They are fetched in blocks: a table takes several.
    pub async fn new_oid(&self, catalog: &CatalogSnapshot) -> SqlResult<Oid> {
        self.new_oid_after(0, catalog).await
    }

    /// The same above an OID in use, which another node may have drawn from a later block.
    pub async fn new_oid_after(&self, used: Oid, catalog: &CatalogSnapshot) -> SqlResult<Oid> {
        if let Some(oid) = self.oids.lock().find(|oid| *oid > used) {
            return Ok(oid);
        }

        // One request to the cluster gives ids for many objects. Those that are left when the
        // process ends are lost.
        let first = self.client.next_ids(IdKind::Oid, OID_BLOCK).await;
        let first = first.map_err(|error| errors::from_kv(error, catalog))?;
        let block = Oid::try_from(first).ok().zip(Oid::try_from(first + OID_BLOCK).ok());
        let (first, end) = block.ok_or_else(|| {
            SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, "all object ids are used up")
                .with_detail("Only the OIDs of temporary objects are reused.")
                .with_hint(
                    "Copy the databases to a new cluster with \"sharddb import\" or pg_dump.",
                )
        })?;

        // The cluster may have become a standby since the statement began.
        self.check_primary("DDL")?;

        // A session whose answer has come late must not make the others' OIDs go back.
        let mut oids = self.oids.lock();
        if oids.end < end {
            *oids = first + 1..end;
        }
        Ok(first)
    }
}

/// Reads at most so many bytes of a file, by its name without a folder.
pub(crate) type SearchFiles = Box<dyn Fn(&str, u64) -> std::io::Result<Vec<u8>> + Send + Sync>;

/// Charges a statement that has no connection to the memory budget.
pub(crate) type MemoryAccount =
    for<'a> fn(base::BoxFuture<'a, SqlResult<()>>) -> base::BoxFuture<'a, SqlResult<()>>;
