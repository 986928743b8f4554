//! Chooses what a consumer gets of a transaction, and gives that its values and positions.

use super::catalogs::types_of;
use super::describe::table_info;
use super::large_values::resolve;
use super::route::Route;
use super::sink::Sink;
use super::{DecoderHost, Options};
use crate::Lsn;
use crate::pgoutput::{Message, OldRow, Value};
use crate::plugin::{Emitted, TextPlugin, TransactionInfo};
use crate::slot::SlotStatistics;
use base::change_log::{BLOCK_POSITIONS, EmittedMessage};
use base::chunks::has_references;
use base::{Span, Timestamp};
use bytes::Bytes;
use catalog::large_values::{DeferredValue, with_deferred_values};
use catalog::{Actions, CatalogSnapshot, Oid, Table};
use jobs::JobResult;
use std::collections::BTreeMap;
use std::sync::Arc;
use txn::TxnClient;
use types::{
    DateStyle, Datum, Drafts, Settings, Severity, Snapshot, SqlError, SqlResult, SqlType, oid,
    sqlstate,
};

pub(super) struct Output {
    client: TxnClient,
    /// The large values of this step.
    pub fetched_bytes: usize,
    pub options: Options,
    pub host: Box<dyn DecoderHost>,
    /// Of the change that is being sent, and what follows from it.
    pub catalog: Arc<CatalogSnapshot>,
    pub published: Option<Vec<Span>>,
    settings: Settings,
    types: Drafts,
    routes: BTreeMap<Oid, Option<Arc<Route>>>,
    commit: Timestamp,
    time: i64,
    has_id: bool,
    /// The id that the commit has while ids are ticks, unless it has one of its own.
    tick: u64,
    positions: Positions,
    /// A transaction without published changes is not sent.
    has_begun: bool,
    /// The consumer wants nothing of the transaction's origin.
    is_skipped: bool,
    pub sink: Sink,
    pub statistics: SlotStatistics,
}

/// Numbers the changes of a transaction.
#[derive(Default)]
struct Positions {
    /// Those that were drawn for its log. Without one its changes end just below the commit.
    blocks: Vec<Timestamp>,
    expected: u64,
    /// The changes so far, also those that this consumer does not get.
    count: u64,
}

impl Positions {
    /// That of the last change. Whoever confirms it, or the next number, has not confirmed the commit.
    fn last(&self, commit: Timestamp) -> Lsn {
        let number = self.count.saturating_sub(1);
        let block = (number / BLOCK_POSITIONS).min(self.blocks.len().saturating_sub(1) as u64);
        let first = self
            .blocks
            .get(block as usize)
            .map_or(commit.0.saturating_sub(self.expected), |first| first.0);
        Lsn((first + number - block * BLOCK_POSITIONS).min(commit.prev().0))
    }
}

impl Output {
    pub(super) fn new(
        client: TxnClient,
        catalog: Arc<CatalogSnapshot>,
        (options, plugin): (Options, Option<Box<dyn TextPlugin>>),
        mut host: Box<dyn DecoderHost>,
    ) -> Output {
        Output {
            client,
            fetched_bytes: 0,
            settings: host.enter(&catalog),
            types: types_of(&catalog),
            options,
            host,
            catalog,
            published: None,
            routes: BTreeMap::new(),

            commit: Timestamp::ZERO,
            time: 0,
            has_id: false,
            tick: 0,
            positions: Positions::default(),
            has_begun: false,
            is_skipped: false,
            sink: Sink::new(plugin),
            statistics: SlotStatistics::default(),
        }
    }

    /// Ends a transaction. What follows belongs to this commit.
    pub(super) fn next_transaction(&mut self, commit: Timestamp, time: i64) {
        if std::mem::take(&mut self.has_begun) {
            self.sink.commit(self.time);
        }
        (self.commit, self.time, self.positions) = (commit, time, Positions::default());
        (self.is_skipped, self.has_id) = (false, false);
        self.sink.transaction = TransactionInfo {
            commit: Lsn(commit.0),
            end: Lsn::behind(commit),
            ..TransactionInfo::default()
        };

        // Snapshots judge the commit's tick as an id. Further commits of a tick borrow the ids that snapshots leave spare.
        let tick = Snapshot::id_of(commit.0);
        self.tick = tick.max(self.tick + 1).min(tick + Timestamp::SPARE_TICKS);
    }

    /// Takes what the header of the transaction's log says.
    pub(super) fn identify(
        &mut self,
        blocks: Vec<Timestamp>,
        xid: Option<u64>,
        is_replicated: bool,
    ) {
        self.is_skipped = is_replicated && self.options.skips_replicated;
        self.positions.blocks = blocks;
        self.has_id = xid.is_some();
        self.sink.transaction.xid = xid.map_or(0, |xid| Snapshot::id_of(xid) as u32);
        self.sink.transaction.is_replicated = is_replicated;
    }

    /// Gives the transaction an id, unless it has one: that which its row has, or else a new one. No snapshot so far shows
    /// that, so no consumer skips the transaction wrongly.
    pub(super) async fn ensure_id(&mut self, in_row: Option<u32>) -> JobResult<()> {
        if self.has_id {
            return Ok(());
        }
        self.sink.transaction.xid = match in_row {
            Some(id) => id,
            None if self.client.counts_transactions() => {
                self.client.draw_transaction_id(false).await? as u32
            }
            // The numbers below 3 are special in PostgreSQL.
            None => (self.tick as u32).max(3),
        };
        self.has_id = true;
        Ok(())
    }

    /// The transaction has changed definitions. As in PostgreSQL, only `pgoutput` says nothing of it then.
    pub(super) fn note_ddl(&mut self) {
        if self.options.has_all_tables && !self.is_skipped {
            self.begin();
        }
    }

    /// Sends a message of `pg_logical_emit_message`.
    pub(super) fn message(&mut self, message: &EmittedMessage) -> SqlResult<()> {
        self.positions.count += 1;
        if self.is_skipped || !self.options.has_messages {
            return Ok(());
        }

        let EmittedMessage { position, prefix, content } = message;
        let (at, returned) = match position {
            Some(position) => (self.begin(), Lsn(position.0)),
            None => (Lsn::behind(self.commit), Lsn::behind(self.commit)),
        };
        self.statistics.total_bytes += content.len() as u64;
        let is_transactional = position.is_some();
        self.sink.message(
            at,
            returned,
            &Emitted { is_transactional, prefix, content: &content[..] },
        )
    }

    /// Makes room for changes that are in no log, before the first one.
    pub(super) fn expect_changes(&mut self, count: u64) {
        self.positions.expected += count;
    }

    /// The following changes were made under this catalog.
    pub(super) fn enter(&mut self, catalog: &Arc<CatalogSnapshot>) {
        if !Arc::ptr_eq(catalog, &self.catalog) {
            (self.settings, self.types) = (self.host.enter(catalog), types_of(catalog));
            (self.catalog, self.published) = (catalog.clone(), None);
            self.routes.clear();
            self.warn_of_missing();
        }
    }

    /// Not every change without a publication stops the stream, and none is to be passed by silently.
    pub(super) fn warn_of_missing(&mut self) {
        self.options.warnings(&self.catalog).into_iter().for_each(|own| self.host.warn(own));
    }

    pub(super) fn is_published(&self, table: &Arc<Table>) -> bool {
        super::route::is_watched((&self.catalog, self.commit), &self.options, table)
    }

    /// The same under another catalog of the transaction.
    pub(super) fn is_published_in(&self, catalog: &CatalogSnapshot, table: Oid) -> bool {
        let is_watched = |own| super::route::is_watched((catalog, self.commit), &self.options, own);
        catalog.table(table).is_some_and(is_watched)
    }

    /// Sends a TRUNCATE, as far as it is published.
    pub(super) fn truncate(
        &mut self,
        tables: &[Arc<Table>],
        cascades: bool,
        restarts_identity: bool,
    ) -> SqlResult<()> {
        self.positions.count += 1;

        // As in PostgreSQL, a partition that is sent as another table is truncated only with that one.
        let mut routes = Vec::new();
        for table in tables {
            let Some(route) = self.route(table)? else { continue };
            let is_named =
                !table.is_partitioned() || self.options.has_all_tables || self.is_via_root(table);
            if is_named
                && route.relation.oid == table.oid
                && route.memberships.iter().any(|own| own.actions.truncate)
            {
                routes.push(route);
            }
        }

        if !routes.is_empty() {
            let at = self.begin();
            self.sink.truncate(at, &routes, cascades, restarts_identity);
        }
        Ok(())
    }

    /// True if the changes of a partitioned table's partitions are sent as its own.
    fn is_via_root(&self, table: &Table) -> bool {
        let mut partitions = self.catalog.children(table);
        partitions.any(|below| {
            super::route::memberships(&self.catalog, &self.options, below)
                .iter()
                .any(|own| own.sent_as.oid == table.oid)
        })
    }

    pub(super) fn sends_insertions(&mut self, table: &Arc<Table>) -> SqlResult<bool> {
        // Only a row stops the stream.
        if self.options.missing((&self.catalog, self.commit), table).is_some() {
            return Ok(true);
        }
        Ok(self
            .route(table)?
            .is_some_and(|route| route.memberships.iter().any(|own| own.actions.insert)))
    }

    /// Sends the change from one stored row to another, as far as it is published.
    pub(super) async fn change(
        &mut self,
        table: &Arc<Table>,
        mut old: Option<Bytes>,
        mut new: Option<Bytes>,
    ) -> JobResult<()> {
        // This may fail and be repeated, so it comes before any effect.
        let route = self.route(table)?;
        let info = route.as_ref().and_then(|route| route.info.as_ref());
        if info.is_some_and(|info| !self.sink.wants(info)) {
            self.positions.count += 1;
            self.begin();
            return Ok(());
        }
        for (row, is_old) in [(&mut old, true), (&mut new, false)] {
            if let (Some(route), Some(row)) = (&route, row)
                && has_references(row)
            {
                let columns = route.needed_columns(table, is_old);
                self.fetched_bytes +=
                    resolve(&self.client, (table, self.commit), &columns, row).await?;
                if has_references(row) {
                    *row =
                        with_deferred_values(table.storage_id, row, |_| true)?.into_owned().into();
                }
            }
        }

        self.positions.count += 1;
        let Some(route) = route else { return Ok(()) };
        self.statistics.total_bytes +=
            old.iter().chain(&new).map(|row| row.len() as u64).sum::<u64>();

        let is_published: fn(Actions) -> bool = match (&old, &new) {
            (None, _) => |actions| actions.insert,
            (_, None) => |actions| actions.delete,
            _ => |actions| actions.update,
        };

        // An update that enters the filter is an insertion, and one that leaves it a deletion.
        let old = self.values(table, &route, is_published, old).await?;
        let new = self.values(table, &route, is_published, new).await?;
        let relation = route.relation.oid;
        let message = match (old, new) {
            (None, None) => return Ok(()),
            (None, Some(new)) => Message::Insert { relation, new },
            (Some(old), None) => Message::Delete { relation, old: old_row(&route, old) },
            (Some(old), Some(new)) => {
                let old = old_row(&route, old);
                let is_needed = old.is_whole || old != old_row(&route, new.clone());
                Message::Update { relation, old: is_needed.then_some(old), new }
            }
        };

        let at = self.begin();
        self.sink.change(at, &route, &message)?;
        for warning in self.sink.warnings.drain(..) {
            let warning = SqlError::new(sqlstate::WARNING, warning);
            self.host.warn(warning.with_severity(Severity::Warning));
        }
        Ok(())
    }

    /// What is sent of a row; `None` if no publication of this kind of change lets it pass.
    async fn values(
        &mut self,
        table: &Table,
        route: &Route,
        is_published: fn(Actions) -> bool,
        stored: Option<Bytes>,
    ) -> SqlResult<Option<Vec<Value>>> {
        let wanted: Vec<_> =
            route.memberships.iter().filter(|own| is_published(own.actions)).collect();
        let Some(stored) = stored.filter(|_| !wanted.is_empty()) else { return Ok(None) };
        let row = self.types.apply(|| route.reader.read(&stored))?;

        let deciding: Vec<_> =
            wanted.into_iter().filter(|own| own.sent_as.oid == route.relation.oid).collect();
        let mut passes = deciding.is_empty() || deciding.iter().any(|own| own.filter().is_none());
        for own in deciding {
            if let Some(filter) = own.filter().filter(|_| !passes) {
                passes = self.host.passes(table, (&own.sent_as, filter), &row).await?;
            }
        }

        let value = |(place, column): (&usize, &crate::pgoutput::Column)| {
            self.value(&row[*place], column.ty)
        };
        Ok(passes.then(|| {
            self.types
                .apply(|| route.places.iter().zip(&route.relation.columns).map(value).collect())
        }))
    }

    fn value(&self, datum: &Datum, ty: SqlType) -> Value {
        match datum {
            Datum::Null => Value::Null,
            // Only an old value outside of the replica identity is not fetched, and that is not sent.
            _ if DeferredValue::of(datum).is_some() => Value::Null,
            _ if self.options.is_binary => {
                let mut bytes = Vec::new();
                types::binary::encode(datum, ty, &mut bytes);
                Value::Binary(bytes.into())
            }
            _ => Value::Text(types::text::to_string(datum, ty, &self.settings).into()),
        }
    }

    fn route(&mut self, table: &Arc<Table>) -> SqlResult<Option<Arc<Route>>> {
        if self.is_skipped {
            return Ok(None);
        }
        if let Some(known) = self.routes.get(&table.oid) {
            return Ok(known.clone());
        }
        let route = self.types.apply(|| -> SqlResult<_> {
            let mut route = Route::of((&self.catalog, self.commit), &self.options, table)?;
            if let Some(route) = route.as_mut().filter(|_| self.options.has_all_tables) {
                route.info = Some(table_info(&*self.host, table, route)?);
            }
            Ok(route.map(Arc::new))
        })?;
        self.routes.insert(table.oid, route.clone());
        Ok(route)
    }

    /// Begins the transaction unless that is done. Answers the position of its last change.
    fn begin(&mut self) -> Lsn {
        let at = self.positions.last(self.commit);
        if std::mem::replace(&mut self.has_begun, true) {
            return at;
        }

        if self.options.has_all_tables {
            let settings = Settings { date_style: DateStyle::Iso, ..self.settings.clone() };
            let (time, ty) = (Datum::Timestamptz(self.time), SqlType::new(oid::TIMESTAMPTZ));
            self.sink.transaction.time = types::text::to_string(&time, ty, &settings);
        }
        self.statistics.total_txns += 1;
        self.sink.begin(at, self.time);
        at
    }
}

fn old_row(route: &Route, mut values: Vec<Value>) -> OldRow {
    let others = values
        .iter_mut()
        .zip(&route.relation.columns)
        .filter(|(_, column)| !route.is_full && !column.is_key);
    others.for_each(|(value, _)| *value = Value::Null);
    OldRow { is_whole: route.is_full, values }
}
