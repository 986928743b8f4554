//! A catalog and a session without a server.

use crate::spill::ResourceLimits;
use crate::{ExecResult, Host, TxnOwner};
use base::{BoxFuture, Key, NodeId, RangeId, Span};
use functions::FunctionEnv;
use plan::{CatalogView, HostFunction, Plan, Relation};
use schema::Statistics;
use schema::descriptor::{Column, Index, IndexColumn, Table, TableKind};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use types::{Datum, Oid, SqlError, SqlResult, SqlType, oid};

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
        _txn: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, ExecResult<Datum>> {
        Box::pin(async move { Err(SqlError::internal(function.name.clone()).into()) })
    }

    fn call_rows<'a>(
        &'a self,
        function: &'a HostFunction,
        _args: Vec<Datum>,
        _txn: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, ExecResult<crate::spill::ResultRows>> {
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

    fn plan_exclusion(&self, _table: &Table, index: &Index) -> SqlResult<Arc<Plan>> {
        Err(SqlError::internal(index.name.clone()))
    }

    fn table_of_key(&self, _key: &Key) -> Option<Arc<Table>> {
        None
    }
}
