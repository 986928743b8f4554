//! Rebuilds the tables of a restored or copied database whose keys, computed values or partitions depend on OIDs.
//!
//! **It happens in the transaction that creates the tables, and leaves its source alone.** So no session sees a stale
//! key, and a restore that is interrupted can do it again.

use super::Ddl;
use super::load::fill_writer;
use super::rewrite::{CHUNK_BYTES, check_not_null};
use base::BoxFuture;
use base::layout::{PRIMARY_INDEX, index_span};
use catalog::layout::RowReader;
use catalog::{Index, Oid, Table};
use executor::{FillWriter, RowExpr, RowOrigin};
use plan::partition::Partitions;
use sql::common::quote::identifier;
use sql::load::Sink;
use sql::resolve::statement_context::{StatementContext, make_view};
use sql::resolve::stored::inherited_text;
use sql::state::errors::{catalog_changed, is_retryable};
use sql::state::session_state::SessionState;
use sql::transaction::Transaction;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;
use txn::{Isolation, Txn, TxnScan};
use types::{Datum, SqlError, SqlResult, sqlstate};

/// Where the rows come from. Their keys are not looked at.
pub(super) struct RowSource<'a> {
    pub(super) txn: &'a mut Txn,
    /// The storage that has the rows for each new table.
    pub(super) storages: BTreeMap<Oid, u32>,
    /// The new OID for each old one; empty if the values have the new ones already.
    pub(super) numbers: &'a BTreeMap<Oid, Oid>,
}

/// A table on its own, or the partitions between which rows may move.
struct Family {
    root: Oid,
    /// The table in whose name the load is sent.
    first: Arc<Table>,
    targets: BTreeMap<Oid, Target>,
    /// By partitioned table.
    bounds: BTreeMap<Oid, (Partitions, Vec<Arc<Table>>)>,
    /// One for all, so that memory does not grow with the number of partitions.
    load: Sink,
}

/// A table that is being filled.
struct Target {
    table: Arc<Table>,
    schema: String,
    writer: FillWriter,
    /// By position. Generated columns come before the expressions of indexes, which may read them.
    computed: Vec<(usize, RowExpr)>,
}

/// Moves tables that a restore has loaded and this transaction has created to new storage.
#[inline(never)]
pub(crate) fn rebuild_restored<'a>(
    shared: &'a Arc<SessionState>,
    tx: &'a mut Transaction,
    tables: &'a [Oid],
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        let (mut ddl, mut storages) = (Ddl::new(shared, tx, ""), BTreeMap::new());
        for oid in tables {
            let old = ddl.copied_table(*oid)?;
            let mut new = (*old).clone();
            ddl.move_storage(&mut new).await?;

            // The old rows are read by the new descriptor.
            for (column, before) in new.columns.iter_mut().zip(&old.columns) {
                column.is_retagged = before.is_retagged;
            }
            ddl.replace_table(&old, new).await?;
            storages.insert(*oid, old.storage_id);
        }

        let mut txn = shared.engine.client().begin(Isolation::RepeatableRead, true);
        let numbers = BTreeMap::new();
        ddl.rebuild_copies(RowSource { txn: &mut txn, storages, numbers: &numbers }, None).await
    })
}

impl Ddl<'_> {
    /// Fills the empty storage of the source's tables, which may be in other databases than the session.
    #[inline(never)]
    pub(super) fn rebuild_copies<'f>(
        &'f mut self,
        mut source: RowSource<'f>,
        template: Option<Oid>,
    ) -> BoxFuture<'f, SqlResult<()>> {
        Box::pin(async move {
            let catalog = self.view().catalog.clone();
            let mut families: BTreeMap<Oid, Vec<Arc<Table>>> = BTreeMap::new();
            for oid in source.storages.keys() {
                let table = self.copied_table(*oid)?;
                let root = catalog.ancestor_partitioned_by_oids(&table).map_or(*oid, |own| own.oid);
                families.entry(root).or_default().push(table);
            }

            for (root, tables) in families {
                let root = self.copied_table(root)?;
                let database = catalog
                    .schema(root.schema)
                    .and_then(|schema| catalog.database(schema.database))
                    .ok_or_else(catalog_changed)?;
                let settings_of = template.unwrap_or(database.oid);
                let shared = self.shared.in_database(&catalog, database, settings_of)?;

                let mut inner = Ddl::new(&shared, self.tx, "");
                if let Err(mut error) = inner.rebuild_family(root.oid, &tables, &mut source).await {
                    let prefix = format!("could not rebuild \"{}\" under new OIDs: ", root.name);
                    if !is_retryable(&error) {
                        error.message.insert_str(0, &prefix);
                    }
                    return Err(error);
                }
            }
            Ok(())
        })
    }

    fn copied_table(&mut self, oid: Oid) -> SqlResult<Arc<Table>> {
        self.view().catalog.table(oid).cloned().ok_or_else(catalog_changed)
    }

    async fn rebuild_family(
        &mut self,
        root: Oid,
        tables: &[Arc<Table>],
        source: &mut RowSource<'_>,
    ) -> SqlResult<()> {
        let [first, others @ ..] = tables else { return Ok(()) };
        let mut targets = BTreeMap::new();
        for table in tables {
            targets.insert(table.oid, self.copy_target(table)?);
        }
        for table in others {
            self.answer_for(table, None).await?;
        }

        let (bounds, load) = (BTreeMap::new(), self.sorted_load());
        let mut family = Family { root, first: first.clone(), targets, bounds, load };
        for table in tables {
            self.rebuild_rows(table, &mut family, source).await?;
        }
        self.finish_sorted(family.load, first, None).await?;

        for table in tables {
            let before = self.shared.guc.lock().mark();
            self.shared.guc.lock().lend_to(table.owner);
            self.tx.changed();
            for index in &table.indexes {
                if index.is_valid() {
                    self.validate_index(table.oid, index.oid).await?;
                }
            }
            self.take_back(&before);
        }
        Ok(())
    }

    /// Functions act for the table's owner. Partitions may have different ones, so each has a session state of its own.
    fn owner_view(&mut self, table: &Table) -> SqlResult<Arc<StatementContext>> {
        let (view, mut guc) = (self.view(), self.shared.guc.lock().clone());
        guc.lend_to(table.owner);
        let database = view.catalog.database(self.shared.database).ok_or_else(catalog_changed)?;
        let shared = self.shared.in_database(&view.catalog, database, database.oid)?;
        *shared.guc.lock() = guc;
        Ok(Arc::new(make_view(&shared, Some(self.tx))))
    }

    fn copy_target(&mut self, table: &Arc<Table>) -> SqlResult<Target> {
        let (view, mut computed) = (self.owner_view(table)?, Vec::new());
        let generated = table.visible_columns().filter(|column| {
            !column.is_virtual
                && column
                    .generated
                    .as_ref()
                    .is_some_and(|text| view.catalog.reads_oids(table, text))
        });
        for column in generated.chain(table.filled_columns()) {
            let position = table.position(column.id).ok_or_else(catalog_changed)?;
            computed.push((position, view.computed_expression(table, column)?));
        }

        Ok(Target {
            table: table.clone(),
            schema: self.schema_name(table),
            writer: fill_writer(&view, table, RowOrigin::Stored, Index::is_valid)?,
            computed,
        })
    }

    /// Writes the rows that were in one table of the original.
    async fn rebuild_rows(
        &mut self,
        table: &Arc<Table>,
        family: &mut Family,
        source: &mut RowSource<'_>,
    ) -> SqlResult<()> {
        let references = self.view().catalog.columns_naming_objects(table);
        let (reader, numbers) = (RowReader::new(table)?, source.numbers);
        let number = |old: Oid| numbers.get(&old).copied().unwrap_or(old);
        let mut keys = BTreeMap::new();

        let mut next = Some(index_span(source.storages[&table.oid], PRIMARY_INDEX));
        while let Some(span) = next {
            let request = TxnScan { limit_bytes: CHUNK_BYTES, ..TxnScan::forward(span) };
            let page = executor::large_values::scan(request, reader.columns(), source.txn).await;
            let page = page.map_err(|error| self.failed(error))?;
            for (_, value) in &page.rows {
                let value = types::tuple::renumber(value, &references, &number)?;
                let mut row = reader.read(&value)?;
                let leaf = self.route_copy(table, &row, family, &mut keys).await?;
                let target = family.targets.get_mut(&leaf).ok_or_else(catalog_changed)?;
                if leaf != table.oid {
                    row = moved_row(&row, table, &target.table);
                }
                self.put_copy(target, row, &mut family.load).await?;
            }
            self.send_sorted(&mut family.load, &family.first, None).await?;
            self.breathe().await?;
            next = page.resume;
        }
        Ok(())
    }

    /// The table that gets a row of `origin`. `keys` keeps the partition keys over the columns of `origin`.
    async fn route_copy(
        &mut self,
        origin: &Table,
        row: &[Datum],
        family: &mut Family,
        keys: &mut BTreeMap<Oid, Vec<RowExpr>>,
    ) -> SqlResult<Oid> {
        let mut oid = family.root;
        while !family.targets.contains_key(&oid) {
            let table = self.copied_table(oid)?;
            if let Entry::Vacant(entry) = family.bounds.entry(oid) {
                let children: Vec<_> = self.view().catalog.children(&table).cloned().collect();
                let bounds = Partitions::of(&table, &children)?.ok_or_else(catalog_changed)?;
                entry.insert((bounds, children));
            }
            let parts = match keys.entry(oid) {
                Entry::Occupied(entry) => entry.into_mut(),
                Entry::Vacant(entry) => entry.insert(self.routing_key(&table, origin)?),
            };

            let mut key = Vec::with_capacity(parts.len());
            for part in parts {
                key.push(self.copied_value(part, row).await?);
            }
            let (bounds, children) = &family.bounds[&oid];
            let Some(place) = bounds.find(&key)? else {
                let message = format!("no partition of relation \"{}\" found for row", table.name);
                return Err(SqlError::new(sqlstate::CHECK_VIOLATION, message));
            };
            oid = children[place].oid;
        }
        Ok(oid)
    }

    /// The partition key of `table`, for rows of `origin`.
    fn routing_key(&mut self, table: &Table, origin: &Table) -> SqlResult<Vec<RowExpr>> {
        let (view, mut exprs) = (self.owner_view(table)?, Vec::new());
        for part in table.partition_key.iter().flat_map(|key| &key.parts) {
            let mut text = match &part.expression {
                Some(stored) => inherited_text(stored, table, origin)?,
                None => identifier(&table.column(part.column).ok_or_else(catalog_changed)?.name),
            };
            if part.hash != 0 {
                let hash = grammar::function_reference(part.hash, "hash");
                let seed = functions::PARTITION_SEED;
                text =
                    format!("CASE WHEN ({text}) IS NULL THEN NULL ELSE {hash}({text}, {seed}) END");
            }
            exprs.push(view.row_expression(origin, &text)?);
        }
        Ok(exprs)
    }

    async fn put_copy(
        &mut self,
        target: &mut Target,
        mut row: Vec<Datum>,
        load: &mut Sink,
    ) -> SqlResult<()> {
        let table = &target.table;
        for (at, expr) in &mut target.computed {
            row[*at] = self.copied_value(expr, &row).await?;
        }
        check_not_null(&target.schema, table, &row)?;
        self.put_row(&mut target.writer, &mut row, load).await
    }

    async fn copied_value(&mut self, expr: &mut RowExpr, row: &[Datum]) -> SqlResult<Datum> {
        expr.value(row, &mut *self.tx).await.map_err(|error| self.failed(error))
    }
}

/// Partitions may have their columns in different orders. Hidden ones are filled afterwards.
fn moved_row(row: &[Datum], from: &Table, to: &Table) -> Vec<Datum> {
    let value = |column: &catalog::Column| {
        let same =
            from.column_named(&column.name).filter(|_| !column.is_hidden && !column.is_dropped)?;
        row.get(from.position(same.id)?).cloned()
    };
    to.columns.iter().map(|column| value(column).unwrap_or(Datum::Null)).collect()
}
