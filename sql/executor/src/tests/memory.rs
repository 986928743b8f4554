//! A transaction over a map, and a session without a server.

use crate::pushdown::FragmentHost;
use crate::spill::ResourceLimits;
use crate::{Action, ExecResult, Host, Kv};
use base::api::lock::{LockStrength, LockWait};
use base::{BoxFuture, Key, KvError, KvResult, NodeId, RangeId, RowFlow, Span};
use bytes::Bytes;
use functions::FunctionEnv;
use plan::{CatalogView, HostFunction, Plan, Relation};
use schema::Statistics;
use schema::descriptor::{Column, Index, IndexColumn, Table, TableKind};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use types::{Datum, Oid, SqlError, SqlResult, SqlType, oid};

/// Rows by key; inserts are checked at once.
#[derive(Default)]
pub(super) struct MemoryTxn {
    /// What fragments have answered to `few_rows` before each row.
    pub(super) few_rows: parking_lot::Mutex<Vec<Option<usize>>>,
    /// The last fragment that has run, and its output.
    pub(super) fragment: parking_lot::Mutex<Option<(Bytes, Bytes)>>,
    pub(super) rows: BTreeMap<Key, Bytes>,
    /// The rows as they were when writes were hidden.
    before: Option<BTreeMap<Key, Bytes>>,
    reads_newest: bool,
    pub(super) conflict: Option<Key>,
    /// A page of a scan holds all its rows, instead of a few.
    pub(super) has_long_pages: bool,
    /// Number of rows that were locked.
    pub(super) locked: Arc<AtomicUsize>,
}

impl Kv for MemoryTxn {
    fn get<'a>(&'a mut self, keys: &'a [Key]) -> BoxFuture<'a, KvResult<Vec<Option<Bytes>>>> {
        let found = keys.iter().map(|k| self.seen().get(k).cloned()).collect();
        Box::pin(async move { Ok(found) })
    }

    fn scan(&mut self, request: txn::TxnScan) -> BoxFuture<'_, KvResult<txn::TxnScanPage>> {
        let result = self.page(request);
        Box::pin(async move { result })
    }

    fn probe(&mut self, spans: Vec<Span>) -> BoxFuture<'_, KvResult<Vec<(Key, Bytes)>>> {
        let rows =
            spans.iter().flat_map(|span| self.seen().range(span.start.clone()..span.end.clone()));
        let rows = rows.map(|(key, value)| (key.clone(), value.clone())).collect();
        Box::pin(async move { Ok(rows) })
    }

    fn lock(
        &mut self,
        keys: Vec<Key>,
        _strength: LockStrength,
        _wait: LockWait,
    ) -> BoxFuture<'_, KvResult<Vec<txn::TxnLocked>>> {
        self.locked.fetch_add(keys.len(), Ordering::Relaxed);
        let held =
            |k: &Key| txn::TxnLocked::Held { value: self.rows.get(k).cloned(), changed: false };
        let found = keys.iter().map(held).collect();
        Box::pin(async move { Ok(found) })
    }

    fn hold(&mut self, _keys: Vec<Key>) -> BoxFuture<'_, KvResult<()>> {
        Box::pin(async { Ok(()) })
    }

    fn read_newest(&mut self) -> BoxFuture<'_, KvResult<()>> {
        self.reads_newest = true;
        Box::pin(async { Ok(()) })
    }

    fn read_snapshot(&mut self) {
        self.reads_newest = false;
    }

    fn hide_writes(&mut self, on: bool) {
        self.before = on.then(|| self.rows.clone());
    }

    fn is_hidden(&self, key: &Key) -> bool {
        self.before.as_ref().is_some_and(|before| before.get(key) != self.rows.get(key))
    }

    fn is_changed_by_function(&self, _: &Key) -> bool {
        false
    }

    fn put(&mut self, key: Key, value: Bytes) {
        self.rows.insert(key, value);
    }

    fn delete(&mut self, key: Key) {
        self.rows.remove(&key);
    }

    fn insert(&mut self, key: Key, value: Bytes) {
        if self.rows.contains_key(&key) {
            self.conflict = Some(key);
            return;
        }
        self.rows.insert(key, value);
    }

    fn insert_numbered(&mut self, key: Key, value: Bytes) {
        self.insert(key, value);
    }

    fn put_unconditional(&mut self, key: Key, value: Bytes) {
        self.rows.insert(key, value);
    }

    fn delete_unconditional(&mut self, key: Key) {
        self.rows.remove(&key);
    }

    fn touched(&self) -> Vec<(RangeId, NodeId)> {
        Vec::new()
    }
}

/// Small pages, so that scans have to go on.
const PAGE_ROWS: usize = 3;

impl MemoryTxn {
    fn seen(&self) -> &BTreeMap<Key, Bytes> {
        self.before.as_ref().filter(|_| !self.reads_newest).unwrap_or(&self.rows)
    }

    fn page(&self, request: txn::TxnScan) -> KvResult<txn::TxnScanPage> {
        let Span { start, end } = request.span.clone();
        let mut rows: Vec<(Key, Bytes)> =
            self.seen().range(start..end).map(|(k, v)| (k.clone(), v.clone())).collect();
        if request.reverse {
            rows.reverse();
        }
        let mut page = txn::TxnScanPage { more: request.also, ..Default::default() };
        if rows.len() > PAGE_ROWS && !self.has_long_pages {
            let next = rows[PAGE_ROWS].0.clone();
            rows.truncate(PAGE_ROWS);
            page.resume = Some(match request.reverse {
                false => Span::new(next, request.span.end.clone()),
                true => Span::new(request.span.start.clone(), next.after()),
            });
        }
        match request.fragment {
            None => page.rows = rows,
            Some(fragment) => {
                let mut run = FragmentHost::start_at(base::Version::LATEST, &fragment)?;
                for (key, value) in &rows {
                    self.few_rows.lock().push(run.few_rows());
                    if run.push(key, value)? == RowFlow::Done {
                        page.resume = None;
                        break;
                    }
                }
                page.starts.push(request.span.start.clone());
                let output = run.finish()?;
                page.outputs.push(output.clone());
                *self.fragment.lock() = Some((fragment, output));
            }
        }
        Ok(page)
    }

    /// The key of an insert that found its place taken.
    pub(super) fn check(&mut self) -> KvResult<()> {
        match self.conflict.take() {
            None => Ok(()),
            Some(key) => Err(KvError::KeyExists { key }),
        }
    }
}

/// Some tables and nothing else.
#[derive(Clone, Default)]
pub(super) struct MemoryCatalog {
    pub(super) tables: Vec<Arc<Table>>,
    /// What is known of them, by their OIDs.
    pub(super) statistics: BTreeMap<Oid, Arc<Statistics>>,
}

/// `(name, type, not null)`.
type ColumnSpec<'a> = (&'a str, SqlType, bool);

/// A table whose first `keys` columns are the primary key.
pub(super) fn table(oid: Oid, name: &str, keys: usize, columns: &[ColumnSpec<'_>]) -> Table {
    let columns: Vec<Column> = columns
        .iter()
        .enumerate()
        .map(|(i, (name, ty, not_null))| {
            let mut column = Column::new(i as u32 + 1, i as i16 + 1, name, *ty);
            column.is_not_null = *not_null || i < keys;
            column
        })
        .collect();
    let asc = |id: u32| IndexColumn::new(id, types::Direction::Asc);
    let key: Vec<IndexColumn> = (1..=keys as u32).map(asc).collect();
    let header = schema::Header::new(oid, 2200, name);
    let mut table = Table {
        next_column: columns.len() as u32 + 1,
        columns,
        key: key.clone(),
        ..Table::new(header, TableKind::Ordinary)
    };
    table.indexes.push(index(1, &format!("{name}_pkey"), key, true));
    table
}

pub(super) fn index(id: u16, name: &str, columns: Vec<IndexColumn>, unique: bool) -> Index {
    Index {
        id,
        oid: 50_000 + u32::from(id),
        name: name.to_owned(),
        columns,
        is_unique: unique,
        is_primary: id == 1,
        is_constraint: unique,
        ..Index::default()
    }
}

impl CatalogView for MemoryCatalog {
    fn relation(&self, _schema: Option<&str>, name: &str) -> Option<Relation> {
        self.tables.iter().find(|t| t.name == name).cloned().map(Relation::Table)
    }

    fn relation_by_oid(&self, oid: Oid) -> Option<Relation> {
        self.tables.iter().find(|t| t.oid == oid).cloned().map(Relation::Table)
    }

    fn schema_name(&self, _oid: Oid) -> Option<String> {
        Some("public".to_owned())
    }

    fn schema_exists(&self, name: &str) -> bool {
        name == "public"
    }

    fn referencing(&self, table: Oid) -> Vec<Arc<Table>> {
        let points = |t: &&Arc<Table>| t.foreign_keys.iter().any(|k| k.references == table);
        self.tables.iter().filter(points).cloned().collect()
    }

    fn reg_oid(&self, reg_type: Oid, text: &str) -> Option<Oid> {
        (reg_type == oid::REGCLASS)
            .then(|| self.tables.iter().find(|t| t.name == text).map(|t| t.oid))
            .flatten()
    }

    fn host_functions(&self, _schema: Option<&str>, _name: &str) -> Vec<Arc<HostFunction>> {
        Vec::new()
    }

    fn with_search_path(&self, _search_path: &[String]) -> Arc<dyn CatalogView> {
        Arc::new(self.clone())
    }

    fn statistics(&self, table: &Table) -> Option<Arc<Statistics>> {
        self.statistics.get(&table.oid).cloned()
    }
}

/// A session that knows nothing.
pub(super) struct MemoryHost {
    pub(super) limits: ResourceLimits,
    /// The session is cancelled when this number is above 0.
    pub(super) cancelled_by: Arc<AtomicUsize>,
}

impl FunctionEnv for MemoryHost {
    fn interrupted(&self) -> Option<SqlError> {
        (self.cancelled_by.load(Ordering::Relaxed) > 0).then(|| SqlError::internal("cancelled"))
    }
}

impl Host for MemoryHost {
    fn call<'a>(
        &'a self,
        function: &'a HostFunction,
        _args: Vec<Datum>,
        _txn: &'a mut dyn Kv,
    ) -> BoxFuture<'a, ExecResult<Datum>> {
        Box::pin(async move { Err(SqlError::internal(function.name.clone()).into()) })
    }

    fn call_rows<'a>(
        &'a self,
        function: &'a HostFunction,
        _args: Vec<Datum>,
        _txn: &'a mut dyn Kv,
    ) -> BoxFuture<'a, ExecResult<Vec<Vec<Datum>>>> {
        Box::pin(async move { Err(SqlError::internal(function.name.clone()).into()) })
    }

    fn rows<'a>(
        &'a self,
        _wanted: &'a crate::WantedRows<'a>,
    ) -> BoxFuture<'a, SqlResult<Vec<Vec<Datum>>>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    fn ranges<'a>(&'a self, _span: &'a Span) -> BoxFuture<'a, Vec<(RangeId, NodeId)>> {
        Box::pin(async { vec![(RangeId(1), NodeId(1))] })
    }

    fn limits(&self) -> ResourceLimits {
        self.limits.clone()
    }

    fn row_ids<'a>(&'a self, _table: &'a Table, _count: u64) -> BoxFuture<'a, SqlResult<i64>> {
        Box::pin(async { Ok(1) })
    }

    fn plan_action(&self, action: &Action<'_>) -> SqlResult<Arc<Plan>> {
        Err(SqlError::internal(action.key.name.clone()))
    }

    fn plan_exclusion(&self, _table: &Table, index: &Index) -> SqlResult<Arc<Plan>> {
        Err(SqlError::internal(index.name.clone()))
    }

    fn table_of_key(&self, _key: &Key) -> Option<Arc<Table>> {
        None
    }
}
