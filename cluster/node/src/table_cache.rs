//! Connects the cache of tables with the other nodes and with the catalog (`docs/design/placement.md#cached-tables`).

use crate::control::{ControlRequest, ControlResponse};
use crate::{Host, Node, Reporter};
use base::colocation::TableOption;
use base::{BoxFuture, KvError, KvResult, NodeId, layout};
use catalog::{CatalogSnapshot, Table, TableKind};
use sql::Engine;
use sql::state::guc::parse_bool;
use sql::transaction::prepared;
use std::sync::Arc;
use std::time::Duration;
use txn::{CacheCatalog, CacheManager, CacheProfile, LeasePeers, LeaseRequest};

/// Time between two rounds of the manager.
const ROUND: Duration = Duration::from_millis(500);

/// How long another node may take to answer. A writer then asks again.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// Sends requests about read leases as control requests.
pub(crate) struct ControlPeers(pub(crate) Arc<dyn Host>);

impl LeasePeers for ControlPeers {
    fn ask(&self, node: NodeId, request: LeaseRequest) -> BoxFuture<'static, bool> {
        let request = match request {
            LeaseRequest::Agree { table, quiet, is_binding } => {
                let quiet_ms = quiet.as_millis() as u64;
                ControlRequest::AgreeToReadLease { table, quiet_ms, is_binding }
            }
            LeaseRequest::Revoke { table, id } => ControlRequest::RevokeReadLease { table, id },
        };
        let call = self.0.call_control(node, &request, ANSWER_TIMEOUT);
        Box::pin(async move { matches!(call.await, Ok(ControlResponse::Done)) })
    }
}

impl Node {
    pub(crate) async fn serve_lease_request(
        &self,
        request: LeaseRequest,
    ) -> KvResult<ControlResponse> {
        Ok(match self.client.answer_lease_request(request).await? {
            true => ControlResponse::Done,
            false => ControlResponse::Failed("the table is being written".into()),
        })
    }
}

/// Takes and returns read leases until the process ends.
pub(crate) async fn run(engine: Arc<Engine>, reporter: Reporter) {
    let tables = Tables { engine: engine.clone(), catalog_id: None, forced: Vec::new() };
    let mut manager = CacheManager::new(engine.client().clone(), Box::new(tables));
    loop {
        engine.clock().sleep(ROUND).await;
        reporter.report(manager.round().await);
    }
}

struct Tables {
    engine: Arc<Engine>,
    /// The version of the catalog from which `forced` was collected.
    catalog_id: Option<u64>,
    forced: Vec<u32>,
}

/// The table option `cached`; `None` leaves it to the table's use. A partition without one has that of its parent.
fn option(catalog: &CatalogSnapshot, table: &Table) -> Option<bool> {
    match table.options.iter().find_map(|option| option.strip_prefix("cached=")) {
        Some(value) => parse_bool(value),
        None if table.bound.is_some() => option(catalog, catalog.table(*table.parents.first()?)?),
        None => None,
    }
}

fn has_shared_rows(table: &Table) -> bool {
    table.kind == TableKind::Ordinary && table.partition_key.is_none()
}

/// True if the schema says that its rows lie with those of another table.
fn is_colocated(catalog: &CatalogSnapshot, table: &Table) -> bool {
    let first = |table: &Table| table.key.first().map(|first| first.column);
    let shares_key = |child: &Table, parent: &Table| {
        let keys = child.foreign_keys.iter().filter(|key| key.references == parent.oid);
        let mut pairs = keys.flat_map(|key| key.columns.iter().zip(&key.referenced_columns));
        pairs.any(|(own, other)| Some(*own) == first(child) && Some(*other) == first(parent))
    };

    let mut parents = table.foreign_keys.iter().filter_map(|key| catalog.table(key.references));
    let mut children =
        catalog.referencing(table.oid).filter_map(|other| catalog.table(other.oid()));
    match catalog::colocation::option_of(catalog, table) {
        TableOption::Group(_) => true,
        TableOption::Off => false,
        TableOption::Auto => {
            parents.any(|parent| shares_key(table, parent))
                || children.any(|child| shares_key(child, table))
        }
    }
}

impl Tables {
    fn may_copy(&self, storage: u32) -> bool {
        self.engine.client().may_store(storage, self.engine.client().node())
    }
}

impl CacheCatalog for Tables {
    fn forced(&mut self) -> Vec<u32> {
        let catalog = self.engine.catalog().current();
        if self.catalog_id.replace(catalog.id()) != Some(catalog.id()) {
            let forced = catalog
                .tables()
                .filter(|table| has_shared_rows(table) && option(&catalog, table) == Some(true));
            self.forced = forced.map(|table| table.storage_id).collect();
        }
        self.forced.iter().copied().filter(|storage| self.may_copy(*storage)).collect()
    }

    fn profile(&self, storage: u32) -> Option<CacheProfile> {
        let catalog = self.engine.catalog().current();
        let table = catalog.table_by_storage(storage)?;
        if !has_shared_rows(table)
            || option(&catalog, table) == Some(false)
            || !self.may_copy(storage)
        {
            return None;
        }

        let statistics = self.engine.catalog().statistics(table.oid);
        Some(CacheProfile {
            is_forced: option(&catalog, table) == Some(true),
            is_colocated: is_colocated(&catalog, table),
            rows: statistics.map_or(0, |statistics| statistics.rows),
        })
    }

    fn has_prepared_writer(&self, storage: u32) -> BoxFuture<'_, KvResult<bool>> {
        Box::pin(async move {
            let found = prepared::has_intents_in(&self.engine, layout::table_span(storage)).await;
            found.map_err(|error| KvError::Unavailable(error.message.to_string()))
        })
    }
}
