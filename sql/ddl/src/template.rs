//! CREATE DATABASE … TEMPLATE: every object gets a twin with new OIDs, and its keys are copied.
//!
//! Sessions may enter the template meanwhile. Its rows are read from one snapshot, and the copy fails if a descriptor has
//! changed, so it is of one moment.

use super::Ddl;
use super::copied_rows::RowSource;
use backup::{abandon_needed_schemas, copied_objects, displaced_oids};
use base::Key;
use base::api::increment::{Counter, IncrementOp};
use base::layout::{CHUNK_INDEX, PRIMARY_INDEX, index_span};
use catalog::layout::{row_id_key, sequence_key};
use catalog::{
    CatalogSnapshot, Database, DbRoleSetting, Descriptor, Header, Oid, Table, TableKind,
    large_objects,
};
use sql::state::errors::catalog_changed;
use std::collections::{BTreeMap, BTreeSet};
use txn::{Isolation, Txn, TxnScan};
use types::{BUILT_IN_MAX, PostgresVersion, SqlError, SqlResult};

/// Bytes that are read at once.
const PAGE_BYTES: u64 = 4 << 20;

/// The new OID for each old one.
struct Numbers(BTreeMap<Oid, Oid>);

impl Numbers {
    fn of(&self, old: Oid) -> Oid {
        self.0.get(&old).copied().unwrap_or(old)
    }
}

impl Ddl<'_> {
    pub(super) async fn copy_database(
        &mut self,
        template: &Database,
        database: Oid,
    ) -> SqlResult<()> {
        let catalog = self.view().catalog.clone();
        let objects = contents(&catalog, template.oid)?;
        self.tx.changes.is_copy = true;

        // Roles and tablespaces belong to the cluster.
        let mut oids = BTreeSet::new();
        for object in &objects {
            object.clone().renumber(&mut |oid| {
                oids.insert(oid);
                oid
            });
        }
        oids.retain(|oid| {
            (*oid > BUILT_IN_MAX || objects.iter().any(|own| own.oid() == *oid))
                && *oid != template.oid
                && catalog.role(*oid).is_none()
                && catalog.tablespace(*oid).is_none()
        });
        let mut numbers = Numbers(BTreeMap::from([(template.oid, database)]));
        for old in oids {
            numbers.0.insert(old, self.new_oid().await?);
        }
        let displaced = displaced_oids(&numbers.0);
        numbers.0.extend(displaced);

        let mut source = self.shared.engine.client().begin(Isolation::RepeatableRead, true);
        let (mut counters, mut storages) = (Vec::new(), BTreeMap::new());
        for old in &objects {
            let active = self.shared.engine.client().active_version();
            let mut new = catalog.renumbered(old.clone(), &|oid| numbers.of(oid), active)?;
            new.header_mut().version = 1;
            match (old, &new) {
                (Descriptor::Table(old), Descriptor::Table(new)) => {
                    self.note_storage(new.storage_id);
                    self.place_storage_in(new, database).await?;
                    if old.kind == TableKind::Temporary {
                        // It is dropped soon, so it stays empty.
                    } else if catalog.needs_rebuild(old) {
                        storages.insert(new.oid, old.storage_id);
                    } else {
                        self.copy_template_rows(&mut source, (old, new), &numbers, &catalog)
                            .await?;
                    }
                    counters.extend(
                        old.row_id()
                            .map(|_| (row_id_key(old.storage_id), row_id_key(new.storage_id))),
                    );
                }
                (Descriptor::Sequence(old), Descriptor::Sequence(new)) => {
                    self.shared.engine.counters().give_back(self.shared.engine.client(), old).await;
                    counters.push((sequence_key(old), sequence_key(new)));
                }
                _ => {}
            }
            let created = catalog::store::create(&mut self.tx.txn, &mut self.tx.changes, new).await;
            self.tx.changed();
            created.map_err(|error| self.catalog_error(error))?;
        }

        let rows = RowSource { txn: &mut source, storages, numbers: &numbers.0 };
        self.rebuild_copies(rows, Some(template.oid)).await?;

        self.copy_defaults(template.oid, &|oid| numbers.of(oid)).await?;
        self.copy_reported_version(template.oid, database).await?;
        self.copy_counters(counters).await?;
        self.copy_large_objects(&mut source, template.oid, database).await?;
        self.check_unchanged(&objects, template.oid).await
    }

    /// PostgreSQL copies no settings. But a copy runs on the same server there, so it answers as its template does.
    async fn copy_reported_version(&mut self, template: Oid, database: Oid) -> SqlResult<()> {
        let preset = self.view().catalog.db_role_setting(template, 0).cloned();
        let mut settings = preset.map(|preset| preset.settings.clone()).unwrap_or_default();
        settings.retain(|own| own.name == PostgresVersion::PARAMETER);
        if settings.is_empty() {
            return Ok(());
        }
        let header = Header::new(self.new_oid().await?, 0, "");
        self.create(DbRoleSetting { header, database, settings, ..Default::default() }.into()).await
    }

    /// Rows were read under these descriptors.
    async fn check_unchanged(&mut self, objects: &[Descriptor], template: Oid) -> SqlResult<()> {
        self.catch_up().await?;
        let now = contents(&self.shared.engine.catalog().current(), template)?;
        let versions = |all: &[Descriptor]| {
            all.iter().map(|own| (own.oid(), own.header().version)).collect::<Vec<_>>()
        };
        if versions(&now) == versions(objects) { Ok(()) } else { Err(catalog_changed()) }
    }

    async fn copy_template_rows(
        &mut self,
        source: &mut Txn,
        (old, new): (&Table, &Table),
        numbers: &Numbers,
        catalog: &CatalogSnapshot,
    ) -> SqlResult<()> {
        // Values name their types, and some name other objects.
        let references = catalog.columns_naming_objects(old);
        let is_rewritten = !references.is_empty()
            || old.stored_columns().any(|column| column.ty.oid > BUILT_IN_MAX);

        let mut load = self.sorted_load();
        for index in [PRIMARY_INDEX, CHUNK_INDEX]
            .into_iter()
            .chain(old.secondary_indexes().map(|index| index.id))
        {
            let mut next = Some(index_span(old.storage_id, index));
            while let Some(span) = next {
                let page = source
                    .scan(TxnScan { limit_bytes: PAGE_BYTES, ..TxnScan::forward(span) })
                    .await
                    .map_err(|error| self.kv(error))?;
                for (key, value) in page.rows {
                    let mut key = key.to_vec();
                    key[1..5].copy_from_slice(&new.storage_id.to_be_bytes());
                    let value = match is_rewritten && index != CHUNK_INDEX && !value.is_empty() {
                        true => {
                            types::tuple::renumber(&value, &references, &|oid| numbers.of(oid))?
                                .into()
                        }
                        false => value,
                    };
                    load.put((&key, &value), false, &mut self.tx.txn);
                }
                self.send_sorted(&mut load, new, None).await?;
                next = page.resume;
            }
        }
        self.finish_sorted(load, new, None).await
    }

    /// After the rows, so that no counter is behind them.
    async fn copy_counters(&mut self, counters: Vec<(Key, Key)>) -> SqlResult<()> {
        let (client, (old, new)) =
            (self.shared.engine.client(), counters.into_iter().unzip::<_, _, Vec<Key>, Vec<Key>>());
        let values = client
            .begin(Isolation::ReadCommitted, true)
            .get(&old)
            .await
            .map_err(|error| self.kv(error))?;
        let mut sets = Vec::new();
        for (key, value) in new.into_iter().zip(values) {
            if let Some(Counter { value, is_called }) =
                value.map(|value| Counter::decode(&value)).transpose()?
            {
                sets.push(client.increment(key, IncrementOp::Set { value, is_called }));
            }
        }
        futures::future::try_join_all(sets).await.map(|_| ()).map_err(|error| self.kv(error))
    }

    async fn copy_large_objects(
        &mut self,
        source: &mut Txn,
        template: Oid,
        database: Oid,
    ) -> SqlResult<()> {
        let copied = async {
            for (oid, old) in large_objects::all(source, template).await? {
                let (from, to) = (
                    large_objects::Address { database: template, oid },
                    large_objects::Address { database, oid },
                );

                let mut new = large_objects::LargeObject { size: 0, ..old.clone() };
                while new.size < old.size {
                    let (at, bytes) = (
                        new.size,
                        large_objects::read(source, from, &old, new.size, PAGE_BYTES).await?,
                    );

                    // Gaps stay gaps.
                    if bytes.iter().all(|byte| *byte == 0) {
                        new.size += bytes.len() as u64;
                        continue;
                    }
                    large_objects::write(&mut self.tx.txn, to, &mut new, at, &bytes).await?;
                    sql::load::spill_large_objects(self.tx).await?;
                }
                large_objects::save(&mut self.tx.txn, to, &new);
            }
            Ok(())
        };
        let copied = copied.await;
        copied.map_err(|error| self.catalog_error(error))
    }
}

/// What a copy gets: as in PostgreSQL no settings and no subscriptions, and of temporary objects only those that others need.
fn contents(catalog: &CatalogSnapshot, database: Oid) -> SqlResult<Vec<Descriptor>> {
    let (catalog, mut all) = (abandon_needed_schemas(catalog), Vec::new());
    for object in copied_objects(&catalog, &[database]) {
        match object {
            Descriptor::Database(_)
            | Descriptor::DbRoleSetting(_)
            | Descriptor::Subscription(_) => {}
            Descriptor::Table(table) if table.kind == TableKind::Virtual => {}
            Descriptor::Unknown(_) => {
                return Err(SqlError::not_supported(format!(
                    "\"{}\" needs a later release",
                    object.name()
                )));
            }
            _ => all.push(object.clone()),
        }
    }
    Ok(all)
}
