//! REINDEX teaches the `citext` of an earlier release all letters.
//!
//! **Comparisons and keys never disagree**: the type and all indexes that read it change in one transaction.

use super::Ddl;
use super::columns::is_made_of;
use catalog::{Oid, Table, Type, TypeBody};
use plan::CatalogView;
use sql::resolve::case_folding::reads_type;
use std::sync::Arc;
use types::{SqlResult, oid, sqlstate};

impl Ddl<'_> {
    /// Changes the type and rewrites the tables with such indexes, or warns why it cannot.
    pub(super) async fn upgrade_citext(&mut self, ty: &Type, is_concurrent: bool) -> SqlResult<()> {
        let view = self.view();
        let has_keys =
            |table: &Table| table.indexes.iter().any(|index| reads_type(table, index, ty.oid));
        let is_user = |table: &&Arc<Table>| {
            has_keys(table)
                || is_partitioned_by(table, ty.oid)
                || table.stored_columns().any(|own| is_made_of(own.ty.oid, ty.oid))
        };
        let tables: Vec<Arc<Table>> = view.catalog.tables().filter(is_user).cloned().collect();
        if let Some(reason) = self.obstacle_to_citext(ty.oid, &tables, is_concurrent) {
            self.warn(
                sqlstate::WARNING,
                format!("citext still ignores the case of only ASCII letters: {reason}"),
            );
            return Ok(());
        }

        for table in &tables {
            self.fence(table.oid).await?;
        }
        self.change_citext_code(ty).await?;

        for table in &tables {
            let table = self.lock_table(table.oid).await?;
            let columns = table.stored_columns().filter(|own| is_made_of(own.ty.oid, ty.oid));
            let columns: Vec<_> = columns.map(|own| own.id).collect();
            self.forget_statistics(table.oid, &columns);
            if has_keys(&table) {
                self.rebuild_keys(&table).await?;
            }
        }
        Ok(())
    }

    fn obstacle_to_citext(
        &self,
        ty: Oid,
        tables: &[Arc<Table>],
        is_concurrent: bool,
    ) -> Option<String> {
        if is_concurrent {
            return Some("that needs REINDEX without CONCURRENTLY".to_owned());
        }

        tables.iter().find_map(|table| {
            let reason = match table {
                _ if is_partitioned_by(table, ty) => "is partitioned by it",
                _ if self.view.is_anothers(table) => "of another session uses it",
                _ if !self.view.owns_database() && self.view.need_maintain(table.oid).is_err() => {
                    "of another owner uses it"
                }
                _ => return None,
            };
            Some(format!("table \"{}\" {reason}", table.name))
        })
    }

    async fn change_citext_code(&mut self, ty: &Type) -> SqlResult<()> {
        self.change_type(ty, |ty| {
            if let TypeBody::Coded(body) = &mut ty.body {
                body.code = oid::UNICODE_CITEXT;
            }
            Ok(())
        })
        .await?;

        // Processes keep the bound checks of a domain until it has a new version.
        let is_over_it = |own: &Oid| types::domain_of(*own).is_some() && is_made_of(*own, ty.oid);
        let domains: Vec<Oid> =
            self.view().catalog.all::<Type>().map(|own| own.oid).filter(is_over_it).collect();
        for domain in domains {
            let old = self.lock(domain).await?;
            self.replace(&old, old.clone()).await?;
        }
        Ok(())
    }

    /// Fails if values have become equal that a constraint tells apart.
    async fn rebuild_keys(&mut self, table: &Arc<Table>) -> SqlResult<()> {
        if !table.has_rows() {
            let mut new = Table::clone(table);
            self.reorder_keys(&mut new)?;
            return self.replace_table(table, new).await.map(drop);
        }

        self.rewrite_keys(table.oid).await?;
        for index in &table.indexes {
            let before = self.lend_to(table.owner);
            let validated = self.validate_index(table.oid, index.oid).await;
            self.take_back(&before);
            validated?;
        }
        Ok(())
    }
}

/// Its rows may belong into other partitions afterwards.
fn is_partitioned_by(table: &Table, ty: Oid) -> bool {
    table.partition_key.iter().flat_map(|key| &key.parts).any(|part| is_made_of(part.ty.oid, ty))
}
