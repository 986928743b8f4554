//! The rows that a statement changes, and columns that stand for one.

use super::result_relation::ResultRelation;
use crate::Binder;
use crate::query::with_columns;
use crate::scope::{Item, ScopeColumn, key_column};
use plan::expr::{ColId, Expr};
use plan::logical::{Get, LogicalPlan};
use schema::descriptor::Table;
use std::sync::Arc;
use types::{SqlResult, SqlType};

impl Binder<'_> {
    /// A fresh column for every position of a table, dropped ones included.
    pub(crate) fn row_columns(
        &mut self,
        table: &Arc<Table>,
        alias: &str,
    ) -> SqlResult<(Item, Vec<ColId>)> {
        let mut ids = Vec::with_capacity(table.columns.len());
        let mut visible = Vec::with_capacity(table.columns.len());
        for column in &table.columns {
            // Stored rows keep a place for dropped columns, so these need an id too.
            let id = self.new_column_of(alias, &column.name, column.ty);
            self.meta_mut(id).origin = column.is_visible().then_some((table.oid, column.attnum));
            self.meta_mut(id).collation = self.declared_collation(column.collation, column.ty);
            ids.push(id);
            if column.is_visible() {
                visible.push(ScopeColumn::new(column.name.clone(), id, column.ty));
            }
        }

        if visible.is_empty() {
            let hidden = table.columns.iter().zip(&ids).find(|(column, _)| !column.is_dropped);
            visible.extend(hidden.map(|(column, id)| key_column(*id, column.ty)));
        }
        self.note_target_row(table, &ids);
        self.note_virtual_columns(table, ids.iter().copied().zip(0..))?;
        Ok((Item { table: Some(table.oid), ..Item::new(alias.to_owned(), visible) }, ids))
    }

    /// The scan that finds the rows to change: all columns, and the row's key.
    pub(crate) fn target_scan(
        &mut self,
        table: &Arc<Table>,
        alias: &str,
    ) -> SqlResult<(Get, Item, ColId)> {
        let (item, ids) = self.row_columns(table, alias)?;

        // By its key the write finds the stored row again.
        let key = self.new_row_key();
        let stored = table.columns.iter().zip(&ids).enumerate();
        let columns: Vec<(ColId, usize)> =
            stored.filter(|(_, (c, _))| table.has_values(c)).map(|(i, (_, id))| (*id, i)).collect();
        let mut get = Get { row_key: Some(key), ..self.table_scan(table, alias, columns)? };
        get.partition = self.partition_levels(&get)?;

        // Expressions may ask for `ctid`, which is this key.
        self.note_row_key(&get, key);
        self.note_stamp(&item, crate::stamps::Stamp::Stored);
        Ok((get, item, key))
    }

    /// The rows to change as the statement reads them: the rows, their names, the column with the key
    /// of each, and the columns by position.
    pub(crate) fn found_rows(
        &mut self,
        written: &ResultRelation,
        alias: &str,
    ) -> SqlResult<(LogicalPlan, Item, ColId, Vec<ColId>)> {
        let table = &written.table;
        let Some(view) = &written.instead else {
            let (mut get, item, key) = self.target_scan(table, alias)?;
            if written.is_part && table.is_partitioned() {
                self.leave_unexpanded(&mut get, true)?;
            }
            let old = self.old_columns(&get.columns, table.columns.len(), table);
            self.use_named_expressions(written, &old)?;
            return Ok((LogicalPlan::Get(get), item, key, old));
        };
        // Rows of a view have no keys.
        let (rel, item) = self.view(view, alias, &[], None)?;
        let key = self.new_row_key();
        let rel = with_columns(rel, vec![(key, Expr::null(SqlType::BYTEA))]);
        let old = item.columns.iter().map(|column| column.id).collect();
        self.note_target_item(written, &item);
        Ok((rel, item, key, old))
    }
}
