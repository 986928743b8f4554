//! Relations and functions in FROM as the printer wants to know them.

use crate::bind::Binder;
use crate::bind::scope::{Item, fold};
use crate::bind::syntax::alias_columns;
use crate::plan::expr::{ColId, Expr};
use crate::print::tree::{OwnColumn, Source};
use catalog::{Sequence, Table, View};
use sqlparser::ast;
use types::SqlResult;

impl Binder<'_> {
    /// A table in FROM, with the names that its columns have now.
    pub(super) fn record_table(
        &mut self,
        table: &Table,
        alias: Option<&ast::TableAlias>,
        item: &Item,
        columns: &[(ColId, usize)],
    ) {
        if !self.is_recording() {
            return;
        }
        // The query sees the columns that the table had when it was written. The others count for the names, too.
        let visible = columns.iter().filter(|(_, position)| !table.columns[*position].is_hidden);
        let own: Vec<OwnColumn> = visible
            .map(|(id, position)| OwnColumn {
                id: *id,
                name: table.columns[*position].name.clone(),
                is_new: !item.columns.iter().any(|column| column.id == *id),
            })
            .collect();

        let shown = item.own_columns();
        let name = |id: ColId| own.iter().find(|own| own.id == id).map(|own| own.name.clone());
        let names: Vec<String> = shown.filter_map(|column| name(column.id)).collect();
        let source = Source::Relation(table.oid, own);
        self.record_reference(|| source, alias, item, Some((&table.name, &names)));
    }

    /// A sequence by name.
    pub(super) fn record_sequence(
        &mut self,
        sequence: &Sequence,
        alias: Option<&ast::TableAlias>,
        item: &Item,
    ) {
        let own = item.columns.iter().map(|column| OwnColumn {
            id: column.id,
            name: column.name.clone(),
            is_new: false,
        });
        let source = Source::Relation(sequence.oid, own.collect());
        let names: Vec<String> = item.columns.iter().map(|column| column.name.clone()).collect();
        self.record_reference(|| source, alias, item, Some((&sequence.name, &names)));
    }

    /// A view by name.
    pub(super) fn record_view(
        &mut self,
        view: &View,
        alias: Option<&ast::TableAlias>,
        item: &Item,
    ) {
        if !self.is_recording() {
            return;
        }

        // The columns are printed by the names that they have in the view now.
        let own = || item.columns.iter().zip(&view.columns);
        let names: Vec<String> = own().map(|(_, column)| column.name.clone()).collect();
        let columns = own().map(|(shown, column)| OwnColumn {
            id: shown.id,
            name: column.name.clone(),
            is_new: false,
        });
        let source = Source::Relation(view.oid, columns.collect());
        self.record_reference(|| source, alias, item, Some((&view.name, &names)));
    }

    pub(super) fn record_function(
        &mut self,
        calls: Vec<Expr>,
        has_ordinality: bool,
        alias: Option<&ast::TableAlias>,
        item: &Item,
    ) -> SqlResult<()> {
        if !self.is_recording() {
            return Ok(());
        }

        // `AS t (a int, b text)` defines the columns of a function that returns records.
        let mut definitions = Vec::new();
        for column in alias_columns(alias) {
            if let Some(ty) = &column.data_type {
                definitions.push((fold(&column.name), self.data_type(ty)?));
            }
        }
        let source = Source::Function { calls, has_ordinality, definitions };
        self.record_reference(|| source, alias, item, None);
        Ok(())
    }
}
