//! TRUNCATE: the tables get new, empty storage.

use super::Ddl;
use super::table_facts::refers_to;
use catalog::acl::right;
use catalog::{Descriptor, Oid, Statistics, Table, TableLock, TriggerTiming, statistics};
use grammar::ast::Truncate;
use plan::CatalogView;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn truncate(&mut self, truncate: &Truncate) -> SqlResult<()> {
        let mut tables = self.named_tables(truncate)?;
        let mut seen = BTreeSet::new();
        tables.retain(|table| seen.insert(table.oid));
        self.fence_truncated(&tables).await?;

        // `TRUNCATE a, b` may name a table and what refers to it, so this waits for the whole list.
        let (cascade, count) = (truncate.cascade, tables.len());
        self.add_referencing(&mut tables, cascade)?;
        self.fence_truncated(&tables[count..]).await?;
        let named: Vec<Oid> = tables.iter().map(|table| table.oid).collect();

        // All BEFORE triggers run while the tables still have their rows.
        self.fire_truncate(&tables, TriggerTiming::Before).await?;
        let restart = truncate.restart_identity;
        for table in &tables {
            self.truncate_table(table.oid, restart).await?;
        }
        self.log_truncation(named, cascade, restart);
        self.fire_truncate(&tables, TriggerTiming::After).await
    }

    /// In the order of the statement, which is the application's way to avoid a deadlock.
    async fn fence_truncated(&mut self, tables: &[Arc<Table>]) -> SqlResult<()> {
        for table in tables {
            // A trigger that still writes to the table, or a deferred check, would lose its rows.
            self.check_unused("TRUNCATE", table)?;
        }
        let oids: Vec<Oid> = tables.iter().map(|table| table.oid).collect();
        self.fence_together(&oids, TableLock::AccessExclusive, false).await?;
        for oid in oids {
            self.fence_as(oid, TableLock::AccessExclusive).await?;
        }
        Ok(())
    }

    fn log_truncation(&mut self, all: Vec<Oid>, cascades: bool, restarts_identity: bool) {
        let view = self.view();
        let is_published = |oid: &Oid| {
            view.catalog
                .table(*oid)
                .and_then(|own| replication::publication::published_in(&view.catalog, own))
                .is_some()
        };
        let (tables, others): (Vec<Oid>, Vec<Oid>) = all.into_iter().partition(is_published);

        others.into_iter().for_each(|table| self.tx.txn.note_unlogged(table, 1));
        if !tables.is_empty() {
            self.tx.txn.log_truncation(self.shared.database, tables, cascades, restarts_identity);
        }
    }

    /// The tables that the statement names, with those below them.
    fn named_tables(&mut self, truncate: &Truncate) -> SqlResult<Vec<Arc<Table>>> {
        let mut tables: Vec<Arc<Table>> = Vec::new();
        for target in &truncate.tables {
            let table = self.find_table(&target.name)?;
            self.view().need_of(table.oid, right::TRUNCATE)?;
            if table.is_foreign() {
                return Err(binder::foreign_write(&table));
            }
            // A partitioned table has no rows of its own.
            if target.only && table.is_partitioned() {
                return Err(only_partitioned());
            }
            tables.push(table.clone());
            if !target.only {
                self.add_children(&table, &mut tables);
            }
        }
        Ok(tables)
    }

    /// The tables below a table, except temporary ones of other sessions.
    fn add_children(&mut self, table: &Table, tables: &mut Vec<Arc<Table>>) {
        let view = self.view();
        for child in view.catalog.children(table).filter(|child| !view.is_anothers(child)) {
            tables.push(child.clone());
            self.add_children(child, tables);
        }
    }

    pub(super) async fn truncate_table(&mut self, oid: Oid, restart: bool) -> SqlResult<()> {
        let old = self.lock_table(oid).await?;
        let mut new = Table { truncations: old.truncations + 1, ..(*old).clone() };

        // The old rows stay in their storage until the commit, so that a rollback finds them.
        self.move_storage(&mut new).await?;
        self.replace_table(&old, new).await?;
        self.rebuild_invalid_indexes(oid, false).await?;

        // Statistics of the old rows would mislead the planner.
        let empty = Statistics::of_rows(0);
        statistics::put(&mut self.tx.txn, &mut self.tx.changes, oid, empty);

        match restart {
            true => self.restart_sequences(oid).await,
            false => Ok(()),
        }
    }

    /// RESTART IDENTITY: the sequences of a table begin anew.
    async fn restart_sequences(&mut self, oid: Oid) -> SqlResult<()> {
        for sequence in self.sequences_of(oid) {
            // The right to TRUNCATE is not enough for the sequences.
            self.view().need_owner(sequence)?;
            self.fence_sequence(sequence).await?;
            let old = self.lock(sequence).await?;
            if let Descriptor::Sequence(locked) = &old {
                let mut new = (**locked).clone();
                self.restart(&mut new, None).await?;
                self.replace(&old, Descriptor::Sequence(Arc::new(new))).await?;
            }
        }
        Ok(())
    }

    /// Tables whose foreign keys point to one of these have to be truncated with them.
    fn add_referencing(&mut self, tables: &mut Vec<Arc<Table>>, cascade: bool) -> SqlResult<()> {
        let view = self.view();
        let mut at = 0;

        // The list grows while it is read: what refers to an added table has to be added too.
        while let Some(table) = tables.get(at).cloned() {
            at += 1;
            let refers = |other: &&Arc<Table>| refers_to(other, table.oid);
            let referring = view.catalog.referencing(table.oid).filter_map(|object| match object {
                Descriptor::Table(other) => Some(other),
                _ => None,
            });
            for other in referring.filter(refers) {
                if tables.iter().any(|t| t.oid == other.oid) {
                    continue;
                }

                // The rows of that table would refer to rows that are gone.
                if !cascade {
                    if other.enforced_keys().all(|key| key.references != table.oid) {
                        continue;
                    }

                    // A partition is referenced by way of the whole table.
                    let is_whole =
                        |known: &&Arc<Table>| !known.is_partition() && refers_to(other, known.oid);
                    let referenced = tables.iter().find(is_whole).unwrap_or(&table);
                    return Err(still_referenced(referenced, other));
                }

                self.add_by_cascade(other, tables)?;
            }
        }

        Ok(())
    }

    /// Adds a table that CASCADE takes along.
    fn add_by_cascade(
        &mut self,
        other: &Arc<Table>,
        tables: &mut Vec<Arc<Table>>,
    ) -> SqlResult<()> {
        // The rows of a partitioned table are in its partitions.
        let mut added = vec![other.clone()];
        if other.is_partitioned() {
            self.add_children(other, &mut added);
        }
        for table in added {
            if tables.iter().any(|known| known.oid == table.oid) {
                continue;
            }
            let message = format!("truncate cascades to table \"{}\"", table.name);
            self.notice(sqlstate::SUCCESSFUL_COMPLETION, message);

            // CASCADE does not save the role the rights on the tables that it adds.
            self.view().need_of(table.oid, right::TRUNCATE)?;
            tables.push(table);
        }
        Ok(())
    }
}

/// The error of a TRUNCATE without CASCADE. `other` has a foreign key to the table.
fn still_referenced(table: &Table, other: &Table) -> SqlError {
    let (table, other) = (&table.name, &other.name);
    let hint = format!("Truncate table \"{other}\" at the same time, or use TRUNCATE ... CASCADE.");
    SqlError::not_supported("cannot truncate a table referenced in a foreign key constraint")
        .with_detail(format!("Table \"{other}\" references \"{table}\"."))
        .with_hint(hint)
}

fn only_partitioned() -> SqlError {
    let message = "cannot truncate only a partitioned table";
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message).with_hint(
        "Do not specify the ONLY keyword, or use TRUNCATE ONLY on the partitions directly.",
    )
}
