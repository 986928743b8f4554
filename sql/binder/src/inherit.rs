//! Tables whose rows lie in several tables: those that others inherit from, and partitioned ones.
//!
//! A reference to such a table becomes a UNION ALL of the tables that hold its rows; for partitions only after pruning:
//!
//! ```text
//! SELECT a FROM m      m ─┬─ m_old (a, b)       UNION ALL   Get m_old (a, b)
//!                         └─ m_new (b, a, c)                Get m_new (a, b)
//! ```

use crate::Binder;
use crate::columns::{column_ids, visible_position};
use crate::make::oid_constant;
use crate::query::{BoundQuery, with_columns};
use crate::scope::Item;
use plan::expr::ColId;
use plan::logical::{Branch, Get, LogicalPlan, append};
use rustc_hash::FxHashSet;
use schema::descriptor::Table;
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType};

/// A table reference whose rows come from several tables.
#[derive(Clone, Debug)]
pub(crate) struct InheritanceSet {
    pub table: Arc<Table>,
    pub alias: String,
    /// Its first column; `table_oid` if it has none.
    pub first: ColId,
    /// The table that a row lies in.
    pub table_oid: ColId,
    /// The row's full key.
    pub row_key: ColId,
}

impl Binder<'_> {
    /// As [`schema::CatalogSnapshot::children`], by way of the view that notes what a plan rests on.
    fn children(&self, table: &Table) -> impl Iterator<Item = Arc<Table>> {
        table.children_by(|oid| self.context.catalog.table_by_oid(oid))
    }

    pub(crate) fn has_children(&self, table: &Table) -> bool {
        self.children(table).next().is_some()
    }

    /// The tables that hold the rows that a table stands for, itself first. A partitioned table has none.
    pub(crate) fn holders(&self, table: &Arc<Table>) -> Vec<Arc<Table>> {
        let mut waiting = vec![table.clone()];
        let mut found: Vec<Arc<Table>> = Vec::new();
        let (mut at, mut seen) = (0, FxHashSet::default());

        // A table may be reached by way of several parents.
        while let Some(next) = waiting.get(at).cloned() {
            at += 1;
            for child in self.children(&next) {
                if seen.insert(child.oid) && !self.context.catalog.is_anothers(&child) {
                    waiting.push(child);
                }
            }
            if !next.is_partitioned() {
                found.push(next);
            }
        }
        found
    }

    /// The rows of a table reference and of all tables below it.
    pub(crate) fn with_children(&mut self, get: Get, item: &Item) -> SqlResult<LogicalPlan> {
        // Each row tells which table it lies in, and its key there.
        let table_oid = self.new_column("tableoid", SqlType::OID);
        let row_key = self.new_row_key();

        // A parent without columns has rows all the same.
        let first = item.columns.first().map_or(table_oid, |column| column.id);
        let inherited = InheritanceSet {
            table: get.table.clone(),
            alias: get.alias.clone(),
            first,
            table_oid,
            row_key,
        };
        self.note_inherited(inherited);

        // Hidden columns belong to the indexes of one table, so they are not inherited.
        let is_visible = |(_, at): &&(ColId, usize)| get.table.columns[*at].is_visible();
        let shown: Vec<(ColId, usize)> = get.columns.iter().filter(is_visible).copied().collect();
        let mut branches = Vec::new();
        let tables = if get.table.is_partitioned() {
            vec![get.table.clone()]
        } else {
            self.holders(&get.table)
        };
        for table in tables {
            branches.push(self.branch(&get, &shown, table)?);
        }
        let columns = shown.iter().map(|(column, _)| *column);
        Ok(append(branches, columns.chain([table_oid, row_key]).collect(), &mut self.columns))
    }

    /// The rows of one table as another one shows them.
    fn branch(
        &mut self,
        get: &Get,
        shown: &[(ColId, usize)],
        table: Arc<Table>,
    ) -> SqlResult<Branch> {
        let columns = self.branch_columns(get, shown, &table)?;

        let oid = self.new_column("tableoid", SqlType::OID);
        let key = self.new_row_key();
        let ids =
            columns[..shown.len()].iter().map(|(column, _)| *column).chain([oid, key]).collect();
        let mut scan = Get { row_key: Some(key), ..self.table_scan(&table, &table.name, columns)? };
        scan.parent_alias = Some(get.alias.clone());
        if table.is_partitioned() {
            self.leave_unexpanded(&mut scan, false)?;
        }

        let value = oid_constant(table.oid);
        Ok((with_columns(LogicalPlan::Get(scan), vec![(oid, value)]), ids))
    }

    /// The columns of a table with their places: first those that another one shows, then the rest, which indexes may need.
    pub(crate) fn branch_columns(
        &mut self,
        get: &Get,
        shown: &[(ColId, usize)],
        table: &Table,
    ) -> SqlResult<Vec<(ColId, usize)>> {
        let mut columns = Vec::with_capacity(shown.len());
        // Columns are found by name: a child may have them in another order, and others between
        // them.
        for (_, position) in shown {
            let wanted = &get.table.columns[*position];
            let here = visible_position(table, &wanted.name);
            let here = here.ok_or_else(|| lacks_column(table, &wanted.name))?;
            let column = self.new_column_of(&table.name, &wanted.name, wanted.ty);
            // Conditions of partial indexes know columns by their numbers.
            self.meta_mut(column).origin = Some((table.oid, table.columns[here].attnum));
            self.meta_mut(column).collation = self.declared_collation(wanted.collation, wanted.ty);
            columns.push((column, here));
        }

        for (here, own) in table.columns.iter().enumerate() {
            if !own.is_dropped && columns.iter().all(|(_, at)| *at != here) {
                columns.push((self.table_column(table, own, &own.name, &table.name), here));
            }
        }
        Ok(columns)
    }

    /// The partitioned table that a partition belongs to.
    pub(crate) fn parent_of(&self, partition: &Table) -> Option<Arc<Table>> {
        self.context.catalog.table_by_oid(*partition.parents.first()?)
    }

    /// One statement for each table that holds rows, as one: the rows that all of them return.
    pub(crate) fn together(&mut self, mut parts: Vec<BoundQuery>) -> BoundQuery {
        if parts.len() == 1 {
            return parts.remove(0);
        }

        // Like any UNION ALL, the result has columns of its own.
        let mut output = parts.first().map(|part| part.output.clone()).unwrap_or_default();
        for (id, column) in &mut output {
            *id = self.new_column(&column.name, column.ty);
        }

        let branch = |part: BoundQuery| (part.rel, column_ids(&part.output));
        let branches = parts.into_iter().map(branch).collect();
        let columns = column_ids(&output);
        BoundQuery { rel: append(branches, columns, &mut self.columns), output }
    }
}

fn lacks_column(table: &Table, column: &str) -> SqlError {
    SqlError::internal(format!("\"{}\" lacks the inherited column \"{column}\"", table.name))
}
