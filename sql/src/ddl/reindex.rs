//! REINDEX. A valid index is always whole, so it is built anew only if it gains by that. Names are looked up and rights
//! checked, as PostgreSQL does it.

use super::messages::not_of_kind;
use super::schema::existing_schema;
use super::{Ddl, fence};
use crate::common::names::simple;
use catalog::{Index, Oid, Relation, Table, TableKind, TableLock};
use grammar::utility::{Reindex, ReindexOf};
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn reindex(&mut self, reindex: &Reindex) -> SqlResult<()> {
        self.check_reindex(reindex)?;

        // PostgreSQL locks the tables meanwhile, so the command ends after those that have locked them.
        let lock = match reindex.is_concurrent {
            true => TableLock::ShareUpdateExclusive,
            false => TableLock::Share,
        };
        for table in self.reindexed(reindex)? {
            fence::wait(self.shared, self.tx, table, lock).await?;
            self.rebuild_invalid(reindex, table).await?;
        }
        Ok(())
    }

    /// Builds those of a table's indexes anew that are meant and have work to do.
    async fn rebuild_invalid(&mut self, reindex: &Reindex, table: Oid) -> SqlResult<()> {
        let Some(table) = self.view().catalog.table(table).cloned() else { return Ok(()) };
        let named = match reindex.of {
            ReindexOf::Index => Some(self.find(&reindex.name)?.oid()),
            _ => None,
        };

        let is_meant = |index: &&Index| has_work(index) && named.is_none_or(|oid| oid == index.oid);
        for index in table.indexes.iter().filter(is_meant) {
            if reindex.is_concurrent && index.is_exclusion() {
                // The statement has told that it leaves these out.
            } else if reindex.is_concurrent && named.is_none() && !index.is_valid() {
                let name = format!("{}.{}", self.schema_name(&table), index.name);
                let message =
                    format!("cannot reindex invalid index \"{name}\" concurrently, skipping");
                self.warn(sqlstate::FEATURE_NOT_SUPPORTED, message);
            } else if reindex.is_concurrent && self.can_work_concurrently(&table) {
                Box::pin(self.reindex_concurrently(table.oid, index.oid)).await?;
            } else {
                Box::pin(self.rebuild_index(table.oid, index.oid)).await?;
            }
        }
        Ok(())
    }

    /// The tables whose indexes are meant.
    fn reindexed(&mut self, reindex: &Reindex) -> SqlResult<Vec<Oid>> {
        Ok(match reindex.of {
            ReindexOf::Index | ReindexOf::Table => match self.find(&reindex.name)? {
                Relation::Table(table) | Relation::Index(table, _) => vec![table.oid],
                _ => Vec::new(),
            },
            ReindexOf::Schema => {
                let (name, view) = (simple(&reindex.name), self.view());
                let schema = view.schema_named(&name).map_or(0, |schema| schema.oid);
                let tables = view.catalog.tables().filter(|table| table.schema == schema);
                tables.map(|table| table.oid).collect()
            }
            // Few tables have work to do.
            ReindexOf::Database => {
                let (view, database) = (self.view(), self.shared.database);
                let is_here = |table: &Table| {
                    view.catalog.schema(table.schema).is_some_and(|s| s.database == database)
                };
                let tables = view.catalog.tables().filter(|table| is_here(table));
                tables
                    .filter(|table| table.indexes.iter().any(has_work))
                    .map(|table| table.oid)
                    .collect()
            }
            ReindexOf::System => Vec::new(),
        })
    }

    fn check_reindex(&mut self, reindex: &Reindex) -> SqlResult<()> {
        if let Some(option) = &reindex.unknown {
            let message = format!("unrecognized REINDEX option \"{}\"", option.value);
            return Err(SqlError::new(sqlstate::SYNTAX_ERROR, message));
        }
        match reindex.of {
            ReindexOf::Index => self.reindex_index(reindex),
            ReindexOf::Table => self.reindex_table(reindex),
            ReindexOf::Schema => {
                let view = self.view();
                let found = existing_schema(&view, &simple(&reindex.name))?;
                view.need_owner(found.oid)
            }
            // REINDEX SYSTEM is about the tables of the catalog alone.
            ReindexOf::System if reindex.is_concurrent => Err(catalogs()),
            ReindexOf::Database | ReindexOf::System => {
                if simple(&reindex.name) != self.shared.database_name {
                    let message = "can only reindex the currently open database";
                    return Err(SqlError::not_supported(message));
                }
                self.view().need_owner(self.shared.database)
            }
        }
    }

    fn reindex_index(&mut self, reindex: &Reindex) -> SqlResult<()> {
        let found = self.find_any(reindex)?;
        let Relation::Index(table, oid) = &found else {
            return Err(not_of_kind(found.name(), "an index"));
        };
        self.view().need_owner(*oid)?;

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
        let Relation::Table(table) = &found else {
            return Err(not_of_kind(found.name(), "a table or materialized view"));
        };
        self.view().need_owner(table.oid)?;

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

fn has_work(index: &Index) -> bool {
    !index.is_valid() || index.gains_by_rebuild()
}

fn catalogs() -> SqlError {
    SqlError::not_supported("cannot reindex system catalogs concurrently")
}

/// True for a relation of `pg_catalog` and the other built-in schemas.
fn is_catalog(relation: &Relation) -> bool {
    match relation {
        Relation::Table(table) | Relation::Index(table, _) => table.kind == TableKind::Virtual,
        Relation::View(view) => view.oid <= types::BUILT_IN_MAX,
        Relation::Sequence(_) => false,
    }
}
