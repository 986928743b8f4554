//! After a function or a dictionary has changed, the partial indexes whose predicates rest on it are rebuilt
//! (`docs/design/catalog.md#partial-indexes`). Writers would otherwise miss the entries that only the old definition has made.

use super::function_purity::{Body, is_of_extension};
use super::redefinition::{definitions_in, has_other_meaning, stale_entries};
use super::trial::Trial;
use crate::Ddl;
use base::BoxFuture;
use catalog::{CatalogSnapshot, Descriptor, Oid, TableKind};
use sql::execute::pins::is_own_temporary;
use sql::utility::check::is_about_data;
use std::collections::{BTreeMap, BTreeSet};
use types::{Severity, SqlError, SqlResult, sqlstate};

/// The objects that can give a predicate another meaning.
fn predicate_definitions(
    catalog: &CatalogSnapshot,
    database: Oid,
    predicate: &str,
) -> SqlResult<BTreeSet<Oid>> {
    let definitions = definitions_in(catalog, predicate, |object| {
        let mut needed = object.references();
        if let Descriptor::Function(function) = object
            && let Some(body) = Body::new(catalog, database, function).filter(Body::is_quoted)
        {
            needed.extend(body.callees());
        }
        needed
    });

    // A body that was not read for lack of memory has hidden its callees.
    types::memory::check()?;
    Ok(definitions)
}

/// The indexes with entries whose predicates rest on an object, each after its table.
fn dependent_indexes(
    catalog: &CatalogSnapshot,
    database: Oid,
    object: Oid,
) -> SqlResult<Vec<(Oid, Oid)>> {
    // Quoted bodies record no dependencies, so the search begins at the indexes. Partitions share their verdicts.
    let (mut verdicts, mut found) = (BTreeMap::new(), Vec::new());
    for table in catalog.tables().filter(|table| table.has_rows()) {
        for index in table.indexes.iter().filter(|index| index.is_stored()) {
            let Some(predicate) = index.predicate.as_deref() else { continue };
            if catalog.schema(table.schema).is_none_or(|schema| schema.database != database) {
                continue;
            }
            let depends = match verdicts.get(predicate) {
                Some(known) => *known,
                None => predicate_definitions(catalog, database, predicate)?.contains(&object),
            };
            verdicts.insert(predicate, depends);
            found.extend(depends.then_some((table.oid, index.oid)));
        }
    }
    Ok(found)
}

/// True if predicates may get other answers from an object that keeps its name.
fn has_other_answers(old: &Descriptor, new: &Descriptor) -> bool {
    let has_other_settings = matches!((old, new),
        (Descriptor::Function(old), Descriptor::Function(new)) if old.settings != new.settings);
    has_other_settings || has_other_meaning(old, new)
}

/// True if a rebuild has failed since a definition does not run. One under which rows violate the index is refused.
fn does_not_run(error: &SqlError) -> bool {
    let is_refusal =
        [sqlstate::UNIQUE_VIOLATION, sqlstate::EXCLUSION_VIOLATION, sqlstate::OBJECT_IN_USE]
            .contains(&error.code);
    is_about_data(error) && (error.is_raised || !is_refusal)
}

impl Ddl<'_> {
    /// Who changes a definition has to find the new index. One that changes during the wait may name others.
    pub(crate) async fn lock_predicate(&mut self, predicate: &str) -> SqlResult<()> {
        let mut locked = BTreeSet::new();
        loop {
            let needed =
                predicate_definitions(&self.view().catalog, self.shared.database, predicate)?;
            let Some(&oid) = needed.difference(&locked).next() else { return Ok(()) };
            self.lock(oid).await?;
            locked.insert(oid);
        }
    }

    /// Replaces a descriptor other than a table. If the new definition does not run, rows first store the old one's answers
    /// to predicates: only then can an index keep its entries.
    #[inline(never)]
    pub(super) fn write_definition<'f>(
        &'f mut self,
        old: &'f Descriptor,
        new: Descriptor,
    ) -> BoxFuture<'f, SqlResult<Descriptor>> {
        Box::pin(async move {
            let mut unstored = Vec::new();
            if has_other_answers(old, &new) && !is_of_extension(new.header()) {
                for (table, index) in self.indexes_resting_on(old.oid()).await? {
                    self.fence(table).await?;
                    let locked = self.lock_table(table).await?;
                    if locked
                        .index_by_oid(index)
                        .is_some_and(|own| own.membership == 0 && own.is_valid())
                    {
                        unstored.push((table, index));
                    }
                }
            }
            if unstored.is_empty() {
                return self.write_over(old, new).await;
            }

            let trial = Trial::begin(self);
            let written = self.write_over(old, new.clone()).await;
            let error = match trial.end(self, written, does_not_run).await? {
                Ok(written) => return Ok(written),
                Err(error) => error,
            };

            for (table, index) in unstored {
                let stored = self.store_predicate(table, index).await;
                stored.map_err(|own| if is_about_data(&own) { error.clone() } else { own })?;
            }
            self.write_over(old, new).await
        })
    }

    /// Runs after a descriptor was replaced.
    pub(crate) async fn after_redefinition(
        &mut self,
        old: &Descriptor,
        new: &Descriptor,
    ) -> SqlResult<()> {
        let has_other_name = matches!(new, Descriptor::Function(_))
            && (old.name(), old.header().schema) != (new.name(), new.header().schema);

        if is_of_extension(new.header()) {
            Ok(())
        } else if has_other_answers(old, new) {
            self.rebuild_partial_indexes(new.oid(), Vec::new()).await
        } else if has_other_name {
            // Only a quoted body that finds it under the new name changes its meaning.
            let before = self.view().catalog.with_changes([(&old.oid(), &Some(old.clone()))]);
            let unchanged = dependent_indexes(&before, self.shared.database, old.oid())?;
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
            let mut failure = None;
            for (table, index) in self.indexes_resting_on(object).await? {
                if !unchanged.contains(&(table, index)) {
                    failure = failure.or(self.rebuild_partial_index(table, index).await?);
                }
            }
            if let Some((cause, object)) = failure.zip(self.view().catalog.object(object)) {
                self.tell(Severity::Warning, stale_entries(object.name(), &cause));
            }
            Ok(())
        })
    }

    async fn indexes_resting_on(&mut self, object: Oid) -> SqlResult<Vec<(Oid, Oid)>> {
        // CREATE INDEX may have committed a moment ago.
        if !self.is_own(object) {
            self.catch_up().await?;
            self.view_version = u64::MAX;
        }
        dependent_indexes(&self.view().catalog, self.shared.database, object)
    }

    /// Rebuilds an index whose rows say which of them have entries; the error for which it keeps those instead.
    async fn try_rebuild(&mut self, table: Oid, index: Oid) -> SqlResult<Option<SqlError>> {
        let trial = Trial::begin(self);
        let rebuilt = self.rebuild_index(table, index).await;
        Ok(trial.end(self, rebuilt, does_not_run).await?.err())
    }

    /// The error for which the index keeps its entries, if it does.
    async fn rebuild_partial_index(
        &mut self,
        table: Oid,
        index: Oid,
    ) -> SqlResult<Option<SqlError>> {
        self.fence(table).await?;
        let (table, view) = (self.lock_table(table).await?, self.view());
        let Some(index) = table.index_by_oid(index).filter(|own| own.is_stored()) else {
            return Ok(None);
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
            let rebuilt = match index.membership {
                0 => self.rebuild_index(table.oid, index.oid).await.map(|()| None),
                _ => self.try_rebuild(table.oid, index.oid).await,
            };
            return rebuilt.map_err(|error| error.with_context(context));
        };
        let message = format!(
            "cannot change the predicate of index \"{}\" because it {obstacle}",
            index.name
        );
        Err(SqlError::new(sqlstate::OBJECT_IN_USE, message))
    }
}
