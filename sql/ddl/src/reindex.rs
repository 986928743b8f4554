//! REINDEX: which indexes are rebuilt, and in which transactions. Names are looked up and rights checked as in PostgreSQL.

use super::Ddl;
use super::messages::not_of_kind;
use super::schema::existing_schema;
use base::layout::PRIMARY_INDEX;
use catalog::{Index, Oid, Relation, Table, TableKind, TableLock};
use grammar::utility::{Reindex, ReindexOf};
use sql::common::names::simple;
use sql::execute::chain::next_transaction;
use sql::execute::pins::is_own_temporary;
use sql::locks::fence_wait;
use sql::state::errors;
use types::{SqlError, SqlResult, sqlstate};

/// A table, and one of its indexes or all.
type Target = (Oid, Option<Oid>);

/// How often a table is tried whose definition others change meanwhile.
const ATTEMPTS_MAX: u32 = 10;

impl Ddl<'_> {
    pub(super) async fn reindex(&mut self, reindex: &Reindex) -> SqlResult<()> {
        self.check_reindex(reindex)?;

        // As in PostgreSQL, each of several tables has a transaction: writers wait only for their own table.
        let targets = self.reindexed(reindex)?;
        let commits = targets.len() > 1 && self.tx.can_end;
        if let Some(citext) = self.view().outdated_citext()
            && (matches!(reindex.of, ReindexOf::Database)
                || targets.iter().any(|target| self.target_reads(*target, citext.oid)))
        {
            Box::pin(self.upgrade_citext(&citext, reindex.is_concurrent)).await?;
            if commits {
                next_transaction(self.shared, self.tx, true).await?;
            }
        }

        for &target in &targets {
            for attempt in 1.. {
                let mut ddl = Ddl::new(self.shared, self.tx, self.sql);
                match Box::pin(ddl.rebuild_target(target, reindex.is_concurrent)).await {
                    Ok(()) => break,
                    Err(error)
                        if commits && attempt < ATTEMPTS_MAX && errors::is_retryable(&error) =>
                    {
                        next_transaction(self.shared, self.tx, false).await?;
                    }
                    Err(error) => return Err(error),
                }
            }
            if commits {
                next_transaction(self.shared, self.tx, true).await?;
            }
        }

        // Event triggers are told of the indexes, whichever transaction has rebuilt them.
        let catalog = Ddl::new(self.shared, self.tx, self.sql).view.catalog.clone();
        self.tx.changed_apart.clear();
        for (table, named) in targets {
            let indexes = catalog
                .table(table)
                .into_iter()
                .flat_map(|table| &table.indexes)
                .map(|index| index.oid);
            self.tx
                .changed_apart
                .extend(indexes.filter(|oid| named.is_none_or(|named| named == *oid)));
        }
        Ok(())
    }

    fn target_reads(&self, (table, named): Target, ty: Oid) -> bool {
        let Some(table) = self.view.catalog.table(table) else { return false };
        let mut meant =
            table.indexes.iter().filter(|index| named.is_none_or(|oid| oid == index.oid));
        meant.any(|index| sql::resolve::case_folding::reads_type(table, index, ty))
    }

    async fn rebuild_target(
        &mut self,
        (table, named): Target,
        is_concurrent: bool,
    ) -> SqlResult<()> {
        let Some(table) = self.view().catalog.table(table).cloned() else { return Ok(()) };
        let is_meant = |index: &&Index| named.is_none_or(|oid| oid == index.oid);
        if table.indexes.iter().filter(is_meant).any(|index| index.id == PRIMARY_INDEX) {
            if is_concurrent {
                let lock = TableLock::ShareUpdateExclusive;
                fence_wait::wait(self.shared, self.tx, table.oid, lock).await?;
            } else {
                // PostgreSQL locks the index exclusively, and its planner opens every index of a table.
                self.fence_shared(table.oid, TableLock::AccessExclusive).await?;
            }
            Box::pin(self.rebuild_primary_key(&table)).await?;
        }

        for index in table.indexes_by_age().into_iter().filter(is_meant) {
            // The last step of the previous index was not that of the statement.
            self.tx.last_step = None;
            if index.id == PRIMARY_INDEX {
                if is_concurrent && table.indexes.len() > 1 && self.can_work_concurrently(&table) {
                    Box::pin(self.renew_primary_key(table.oid, index.oid)).await?;
                }
            } else if is_concurrent && index.is_exclusion() {
                // The statement has told that it leaves these out.
            } else if is_concurrent && named.is_none() && !index.is_valid() {
                let name = format!("{}.{}", self.schema_name(&table), index.name);
                let message =
                    format!("cannot reindex invalid index \"{name}\" concurrently, skipping");
                self.warn(sqlstate::FEATURE_NOT_SUPPORTED, message);
            } else if is_concurrent && self.can_work_concurrently(&table) {
                Box::pin(self.reindex_concurrently(table.oid, index.oid)).await?;
            } else {
                Box::pin(self.rebuild_index(table.oid, index.oid)).await?;
            }
        }

        // Last, since concurrent rebuilds need a transaction without changes.
        for index in table.indexes.iter().filter(is_meant) {
            if index.is_marked_invalid || index.is_marked_unready {
                self.tx.last_step = None;
                let clear = |own: &mut Index| {
                    (own.is_marked_invalid, own.is_marked_unready) = (false, false)
                };
                Box::pin(self.mark_index(table.oid, index.oid, clear)).await?;
            }
        }
        Ok(())
    }

    /// What the statement means of tables that have rows and indexes.
    fn reindexed(&mut self, reindex: &Reindex) -> SqlResult<Vec<Target>> {
        let (view, database) = (self.view(), self.shared.database);
        let in_schemas = |is_meant: &dyn Fn(Oid) -> bool| -> Vec<Target> {
            view.catalog
                .tables()
                .filter(|table| is_meant(table.schema))
                .map(|table| (table.oid, None))
                .collect()
        };
        let mut targets = match reindex.of {
            ReindexOf::Index | ReindexOf::Table => match self.find(&reindex.name)? {
                Relation::Table(table) => self.with_partitions_of((table.oid, None)),
                Relation::Index(table, index) => self.with_partitions_of((table.oid, Some(index))),
                _ => Vec::new(),
            },
            ReindexOf::Schema => {
                let named = existing_schema(&view, &simple(&reindex.name))?.oid;
                in_schemas(&|schema| schema == named)
            }
            ReindexOf::Database => in_schemas(&|schema| {
                view.catalog.schema(schema).is_some_and(|own| own.database == database)
            }),
            ReindexOf::System => Vec::new(),
        };

        let has_work = |table: &Table| {
            (table.kind == TableKind::Ordinary
                || is_own_temporary(self.shared, &view.catalog, table))
                && !table.is_partitioned()
                && !table.indexes.is_empty()
        };
        targets
            .retain(|(table, _)| view.catalog.table(*table).is_some_and(|table| has_work(table)));
        Ok(targets)
    }

    fn with_partitions_of(&self, target: Target) -> Vec<Target> {
        let catalog = &self.view.catalog;
        let (mut targets, mut next) = (vec![target], 0);
        while let Some((table, index)) = targets.get(next).copied() {
            next += 1;
            let Some(table) = catalog.table(table).filter(|table| table.is_partitioned()) else {
                continue;
            };
            for partition in catalog.children(table) {
                let own = partition.indexes.iter().find(|own| Some(own.parent) == index);
                if own.is_some() || index.is_none() {
                    targets.push((partition.oid, own.map(|own| own.oid)));
                }
            }
        }
        targets
    }

    fn check_reindex(&mut self, reindex: &Reindex) -> SqlResult<()> {
        if let Some(option) = &reindex.unknown {
            let message = format!("unrecognized REINDEX option \"{}\"", option.value);
            return Err(SqlError::new(sqlstate::SYNTAX_ERROR, message));
        }
        if reindex.tablespace.is_some() {
            for (oid, _) in self.reindexed(reindex)? {
                let Some(table) = self.view().catalog.table(oid).cloned() else { continue };
                self.check_index_tablespace(&table, reindex.tablespace.as_ref())?;
            }
        }
        match reindex.of {
            ReindexOf::Index => self.reindex_index(reindex),
            ReindexOf::Table => self.reindex_table(reindex),
            ReindexOf::Schema => {
                let view = self.view();
                let found = existing_schema(&view, &simple(&reindex.name))?;
                self.check_may_reindex_all_in(found.oid)
            }
            // REINDEX SYSTEM is about the tables of the catalog alone.
            ReindexOf::System if reindex.is_concurrent => Err(catalogs()),
            ReindexOf::Database | ReindexOf::System => {
                if !reindex.name.0.is_empty() && simple(&reindex.name) != self.shared.database_name
                {
                    let message = "can only reindex the currently open database";
                    return Err(SqlError::not_supported(message));
                }
                self.check_may_reindex_all_in(self.shared.database)
            }
        }
    }

    fn check_may_reindex_all_in(&mut self, place: Oid) -> SqlResult<()> {
        let view = self.view();
        if view.current().has(catalog::builtin_roles::PG_MAINTAIN) {
            Ok(())
        } else {
            view.need_owner(place)
        }
    }

    fn reindex_index(&mut self, reindex: &Reindex) -> SqlResult<()> {
        let found = self.find_any(reindex)?;
        let Relation::Index(table, oid) = &found else {
            return Err(not_of_kind(found.name(), "an index"));
        };
        self.view().need_maintain(*oid)?;

        let Some(index) = table.index_by_oid(*oid) else { return Ok(()) };

        // PostgreSQL commits after each partition, so the command cannot be a part of a
        // transaction.
        if table.is_partitioned() {
            return self.check_alone("REINDEX INDEX");
        }
        if reindex.is_concurrent && index.is_exclusion() {
            let message = "concurrent index creation for exclusion constraints is not supported";
            return Err(SqlError::not_supported(message));
        }
        Ok(())
    }

    fn reindex_table(&mut self, reindex: &Reindex) -> SqlResult<()> {
        let found = self.find_any(reindex)?;
        let table = match &found {
            Relation::Table(table) if !table.is_foreign() => table,
            _ => return Err(not_of_kind(found.name(), "a table or materialized view")),
        };
        self.view().need_maintain(table.oid)?;

        // PostgreSQL commits after each partition, so the command cannot be a part of a
        // transaction.
        if table.is_partitioned() {
            return self.check_alone("REINDEX TABLE");
        }
        self.warn_of_skipped(table, reindex.is_concurrent);
        Ok(())
    }

    /// The table or index that is named; those of `pg_catalog` are always made anew together.
    fn find_any(&mut self, reindex: &Reindex) -> SqlResult<Relation> {
        let found = self.find(&reindex.name)?;
        match is_catalog(&found) && reindex.is_concurrent {
            true => Err(catalogs()),
            false => Ok(found),
        }
    }

    /// Tells what PostgreSQL would leave as it is.
    fn warn_of_skipped(&mut self, table: &Table, is_concurrent: bool) {
        // PostgreSQL cannot build such an index beside the old one.
        let is_left = |index: &&Index| is_concurrent && index.is_exclusion();
        let schema = self.schema_name(table);
        for index in table.indexes.iter().filter(is_left) {
            let message = format!(
                "cannot reindex exclusion constraint index \"{schema}.{}\" concurrently, skipping",
                index.name
            );
            self.warn(sqlstate::FEATURE_NOT_SUPPORTED, message);
        }

        // This holds for a table without any index, too.
        if table.indexes.iter().all(|index| is_left(&index)) {
            let what = match is_concurrent {
                true => "has no indexes that can be reindexed concurrently",
                false => "has no indexes to reindex",
            };
            let message = format!("table \"{}\" {what}", table.name);
            self.notice(sqlstate::SUCCESSFUL_COMPLETION, message);
        }
    }

    /// Fails inside a transaction block and inside a function. Commands that depend on what they are about to be
    /// refused there ask here.
    pub(super) fn check_alone(&self, command: &str) -> SqlResult<()> {
        let place = if !self.tx.calls.is_empty() {
            "be executed from a function"
        } else if !self.tx.can_end {
            "run inside a transaction block"
        } else {
            return Ok(());
        };
        let message = format!("{command} cannot {place}");
        Err(SqlError::new(sqlstate::ACTIVE_SQL_TRANSACTION, message))
    }
}

fn catalogs() -> SqlError {
    SqlError::not_supported("cannot reindex system catalogs concurrently")
}

/// True for a relation of `pg_catalog` and the other built-in schemas.
fn is_catalog(relation: &Relation) -> bool {
    match relation {
        Relation::Table(table) | Relation::Index(table, _) => {
            table.kind == TableKind::Virtual && table.schema == catalog::PG_CATALOG
        }
        Relation::View(view) => view.oid <= types::BUILT_IN_MAX,
        Relation::Sequence(_) => false,
    }
}
