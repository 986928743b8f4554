//! After a function or a dictionary has changed, the partial indexes whose predicates rest on it are rebuilt
//! (`docs/design/catalog.md#partial-indexes`). Writers would otherwise miss the entries that only the old definition has made.

use super::function_purity::{Body, is_of_extension};
use super::redefinition::{definitions_in, has_other_meaning};
use crate::Ddl;
use base::BoxFuture;
use catalog::{CatalogSnapshot, Descriptor, Oid, TableKind};
use sql::execute::pins::is_own_temporary;
use std::collections::{BTreeMap, BTreeSet};
use types::{SqlError, SqlResult, sqlstate};

/// The objects that can give a predicate another meaning.
fn predicate_definitions(
    catalog: &CatalogSnapshot,
    database: Oid,
    predicate: &str,
) -> BTreeSet<Oid> {
    definitions_in(catalog, predicate, |object| {
        let mut needed = object.references();
        if let Descriptor::Function(function) = object
            && let Some(body) = Body::new(catalog, database, function).filter(Body::is_quoted)
        {
            needed.extend(body.callees());
        }
        needed
    })
}

/// The indexes with entries whose predicates rest on an object, each after its table.
fn dependent_indexes(catalog: &CatalogSnapshot, database: Oid, object: Oid) -> Vec<(Oid, Oid)> {
    // Quoted bodies record no dependencies, so the search begins at the indexes. Partitions share their verdicts.
    let (mut verdicts, mut found) = (BTreeMap::new(), Vec::new());
    for table in catalog.tables().filter(|table| table.has_rows()) {
        for index in table.indexes.iter().filter(|index| index.is_stored()) {
            let Some(predicate) = index.predicate.as_deref() else { continue };
            let depends = || predicate_definitions(catalog, database, predicate).contains(&object);
            if catalog.schema(table.schema).is_some_and(|schema| schema.database == database)
                && *verdicts.entry(predicate).or_insert_with(depends)
            {
                found.push((table.oid, index.oid));
            }
        }
    }
    found
}

impl Ddl<'_> {
    /// Who changes a definition has to find the new index. One that changes during the wait may name others.
    pub(crate) async fn lock_predicate(&mut self, predicate: &str) -> SqlResult<()> {
        let mut locked = BTreeSet::new();
        loop {
            let needed =
                predicate_definitions(&self.view().catalog, self.shared.database, predicate);
            let Some(&oid) = needed.difference(&locked).next() else { return Ok(()) };
            self.lock(oid).await?;
            locked.insert(oid);
        }
    }

    /// Runs after a descriptor was replaced.
    pub(crate) async fn after_redefinition(
        &mut self,
        old: &Descriptor,
        new: &Descriptor,
    ) -> SqlResult<()> {
        let has_other_settings = matches!((old, new),
            (Descriptor::Function(old), Descriptor::Function(new)) if old.settings != new.settings);
        let has_other_name = matches!(new, Descriptor::Function(_))
            && (old.name(), old.header().schema) != (new.name(), new.header().schema);

        if is_of_extension(new.header()) {
            Ok(())
        } else if has_other_settings || has_other_meaning(old, new) {
            self.rebuild_partial_indexes(new.oid(), Vec::new()).await
        } else if has_other_name {
            // Only a quoted body that finds it under the new name changes its meaning.
            let before = self.view().catalog.with_changes([(&old.oid(), &Some(old.clone()))]);
            let unchanged = dependent_indexes(&before, self.shared.database, old.oid());
            self.rebuild_partial_indexes(new.oid(), unchanged).await
        } else {
            Ok(())
        }
    }

    /// Rebuilds the [`dependent_indexes`] of an object, except those that are `unchanged`.
    #[inline(never)]
    pub(crate) fn rebuild_partial_indexes(
        &mut self,
        object: Oid,
        unchanged: Vec<(Oid, Oid)>,
    ) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(async move {
            // CREATE INDEX may have committed a moment ago.
            if !self.is_own(object) {
                self.catch_up().await?;
                self.view_version = u64::MAX;
            }
            for (table, index) in
                dependent_indexes(&self.view().catalog, self.shared.database, object)
            {
                if !unchanged.contains(&(table, index)) {
                    self.rebuild_partial_index(table, index).await?;
                }
            }
            Ok(())
        })
    }

    async fn rebuild_partial_index(&mut self, table: Oid, index: Oid) -> SqlResult<()> {
        self.fence(table).await?;
        let (table, view) = (self.lock_table(table).await?, self.view());
        let Some(index) = table.index_by_oid(index).filter(|own| own.is_stored()) else {
            return Ok(());
        };
        self.check_settled("REINDEX", &table)?;

        let obstacle = if !index.is_valid() {
            "is being built or dropped concurrently"
        } else if table.kind == TableKind::Temporary
            && !is_own_temporary(self.shared, &view.catalog, &table)
        {
            "belongs to a temporary table of another session"
        } else {
            let context = format!("rebuilding partial index \"{}\"", index.name);
            let rebuilt = self.rebuild_index(table.oid, index.oid).await;
            return rebuilt.map_err(|error| error.with_context(context));
        };
        let message = format!(
            "cannot change the predicate of index \"{}\" because it {obstacle}",
            index.name
        );
        Err(SqlError::new(sqlstate::OBJECT_IN_USE, message))
    }
}
