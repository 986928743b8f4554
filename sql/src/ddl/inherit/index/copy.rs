//! Makes an index of a partition after that of the table above.

use super::counterpart::Counterpart;
use crate::ddl::Ddl;
use crate::ddl::constraints::{IndexPlan, column_names};
use catalog::{Index, Table};
use std::collections::BTreeSet;
use std::sync::Arc;
use types::SqlResult;

impl Ddl<'_> {
    /// Gives a partition the primary key of its parent.
    pub(super) async fn copy_primary_key(
        &mut self,
        old: &Arc<Table>,
        mut table: Table,
        index: &Index,
        wanted: Counterpart,
    ) -> SqlResult<()> {
        let name = self.index_name(&table, None, &[], "pkey", &mut BTreeSet::new())?;
        self.add_primary_key(&mut table, name, wanted.columns, wanted.include).await?;
        table.indexes[0].parent = index.oid;

        // Rows are stored by their primary key, so they move.
        self.move_storage(&mut table).await?;
        let new = self.replace_table(old, table).await?;
        self.rewrite(old, &new, &mut crate::ddl::rewrite::Same).await
    }

    /// Gives a partition an index like that of its parent, and fills it.
    pub(super) async fn copy_partition_index(
        &mut self,
        old: &Arc<Table>,
        mut table: Table,
        index: &Index,
        wanted: Counterpart,
    ) -> SqlResult<()> {
        // The name is made as PostgreSQL makes it: `t_pkey`, `t_a_key` or `t_a_idx`.
        let names = column_names(&table, &wanted.columns, &wanted.include);
        let (label, names) = match (index.is_primary, index.is_constraint) {
            (true, _) => ("pkey", Vec::new()),
            (_, true) => ("key", names),
            _ => ("idx", names),
        };
        let name = self.index_name(&table, None, &names, label, &mut BTreeSet::new())?;
        let plan = plan_like(index, wanted, name);
        let id = self.add_index(&mut table, plan).await?;
        table.indexes.iter_mut().filter(|own| own.id == id).for_each(|own| own.parent = index.oid);

        // The values of an expression get a column, which all rows need before the index is built.
        if table.columns.len() > old.columns.len() {
            return self.compute_columns(old, table).await;
        }

        // The index of a deferrable key lets duplicates in, so a query looks for them.
        if let Some(own) = table.index(id).filter(|own| own.is_deferrable).cloned() {
            return self.add_deferrable(old, table, &own).await;
        }

        let table = self.replace_table(old, table).await?;
        match table.index(id).is_some_and(Index::is_stored) {
            true => self.build_index(&table, id).await,
            false => Ok(()),
        }
    }
}

/// An index like that of a parent, over the columns of a partition.
fn plan_like(index: &Index, wanted: Counterpart, name: String) -> IndexPlan {
    let Counterpart { columns, include, predicate, .. } = wanted;
    IndexPlan {
        name,
        columns,
        include,
        is_unique: index.is_unique,
        is_primary: index.is_primary,
        is_constraint: index.is_constraint,
        nulls_not_distinct: index.nulls_not_distinct,
        predicate,
        method: index.method,
        classes: index.classes.clone(),
        options: index.options.clone(),
        is_deferrable: index.is_deferrable,
        initially_deferred: index.initially_deferred,
        ..IndexPlan::default()
    }
}
