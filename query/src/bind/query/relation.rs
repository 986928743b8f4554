//! Tables, views and sequences by name.

use crate::bind::Binder;
use crate::bind::access::is_on;
use crate::bind::catalog_view::Relation;
use crate::bind::scope::{Item, ScopeColumn, fold};
use crate::bind::syntax::alias_columns;
use crate::plan::expr::ColId;
use crate::plan::rel::{Get, HostRows, Rel};
use catalog::{Sequence, Table, TableKind, View, ViewSource};
use sqlparser::ast;
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType, sqlstate};

/// What a query says of a relation that it names.
struct Reference<'r> {
    name: &'r ast::ObjectName,
    /// The name in its parts.
    named: (Option<String>, String),
    alias: Option<&'r ast::TableAlias>,
    /// The name that its columns have in front.
    shown: String,
    /// What the query of a view knows of it.
    known: Option<&'r ViewSource>,
}

impl Binder<'_> {
    /// A table, view, sequence or WITH query by name. `is_only`: without the rows of tables that inherit
    /// from it.
    pub(super) fn named_relation(
        &mut self,
        name: &ast::ObjectName,
        alias: Option<&ast::TableAlias>,
        is_only: bool,
    ) -> SqlResult<(Rel, Item)> {
        let (schema, table, span) = self.relation_name(name)?;
        let shown = alias.map_or_else(|| table.clone(), |a| fold(&a.name));

        // A WITH query hides a relation of the same name.
        if schema.is_none()
            && let Some(found) = self.cte_reference(&table, &shown, alias, span)?
        {
            return Ok(found);
        }

        // The query of a view knows its relations by OID, so they may have other names by now.
        let known = self.source(schema.as_deref(), &table);
        let relation = match known {
            Some(known) => self.context.catalog.relation_by_oid(known.oid).ok_or_else(|| {
                SqlError::internal(format!("relation \"{table}\" is missing from its view"))
            })?,
            None => self.find_relation(schema.as_deref(), &table, span)?,
        };

        let reference = Reference { name, named: (schema, table), alias, shown, known };
        match relation {
            Relation::Table(table) => self.table(table, reference, is_only),
            Relation::View(view) => self.view_reference(&view, reference),
            Relation::Sequence(sequence) => Ok(self.sequence(sequence, reference)),
        }
    }

    fn table(
        &mut self,
        table: Arc<Table>,
        reference: Reference<'_>,
        is_only: bool,
    ) -> SqlResult<(Rel, Item)> {
        // A definition reads nothing yet.
        if !self.is_kept() {
            check_populated(&table)?;
        }
        let aliases = alias_columns(reference.alias);
        let (mut item, columns) =
            self.table_item(&table, &reference.shown, aliases, reference.known)?;
        let has_children = !is_only && !table.children.is_empty();

        // Indexed expressions are kept as text with the table's own column names.
        if reference.known.is_none() && aliases.is_empty() && !has_children {
            self.note_computed(&table, &item, &columns)?;
        }

        // Without an alias, the schema may stand in front: `s.t.a`.
        let Reference { name, named, alias, shown, known } = reference;
        item.schema = self.shown_schema(alias, known, table.schema);
        self.note_table(named, &table, &item);
        self.note_use(name, alias, table.oid, &item);
        self.record_table(&table, alias, &item, &columns);
        if is_only {
            self.record_only();
        }
        self.note_access(table.oid, columns.iter().copied());
        self.guard_read(&table, &columns, has_children)?;

        let rel = self.table_rows(table, shown, columns, &item, has_children)?;
        Ok((rel, item))
    }

    /// The rows of a table: made up by the session, or stored.
    fn table_rows(
        &mut self,
        table: Arc<Table>,
        alias: String,
        columns: Vec<(ColId, usize)>,
        item: &Item,
        has_children: bool,
    ) -> SqlResult<Rel> {
        if table.kind == TableKind::Virtual {
            let rows = self.context.catalog.virtual_rows(&table);
            let relation = Relation::Table(table);
            return Ok(Rel::Rows(HostRows { relation, alias, columns, rows }));
        }

        let get = Get {
            statistics: self.context.catalog.statistics(&table),
            expressions: self.analysed_expressions(&table, item),
            predicates: self.index_predicates(&table, &columns)?,
            table,
            alias,
            columns,
            row_key: None,
            lock: None,
        };
        if has_children { self.with_children(get, item) } else { Ok(Rel::Get(get)) }
    }

    fn view_reference(&mut self, view: &View, reference: Reference<'_>) -> SqlResult<(Rel, Item)> {
        self.check_unrestricted(view)?;
        let aliases = alias_columns(reference.alias);
        let (mut rel, mut item) = self.view(view, &reference.shown, aliases, reference.known)?;
        // Conditions from outside must not see rows that the view hides.
        if is_on(view, "security_barrier") {
            rel = Rel::Barrier { input: Box::new(rel) };
        }

        let Reference { name, named, alias, known, .. } = reference;
        item.schema = self.shown_schema(alias, known, view.schema);
        self.note_view(named, view, &item);
        self.note_use(name, alias, view.oid, &item);
        self.record_view(view, alias, &item);
        let columns = item.columns.iter().enumerate();
        self.note_access(view.oid, columns.map(|(place, column)| (column.id, place)));
        Ok((rel, item))
    }

    fn sequence(&mut self, sequence: Arc<Sequence>, reference: Reference<'_>) -> (Rel, Item) {
        let Reference { name, named, alias, shown, known } = reference;
        self.note_access(sequence.oid, std::iter::empty());
        let (rel, mut item) = self.sequence_row(Relation::Sequence(sequence.clone()), &shown);
        item.schema = self.shown_schema(alias, known, sequence.schema);
        self.note_sequence(named, &sequence, &item);
        self.note_use(name, alias, sequence.oid, &item);
        self.record_sequence(&sequence, alias, &item);
        (rel, item)
    }

    fn sequence_row(&mut self, relation: Relation, alias: &str) -> (Rel, Item) {
        // PostgreSQL lets a sequence be read like a table with one row.
        let shape = [
            ("last_value", SqlType::INT8),
            ("log_cnt", SqlType::INT8),
            ("is_called", SqlType::BOOL),
        ];

        let mut columns = Vec::new();
        let mut visible = Vec::new();
        for (position, (name, ty)) in shape.into_iter().enumerate() {
            let id = self.new_column_of(alias, name, ty);
            columns.push((id, position));
            visible.push(ScopeColumn::new(name.to_owned(), id, ty));
        }

        let item = Item::new(alias.to_owned(), visible);

        // The session makes up this row when the statement runs.
        (Rel::Rows(HostRows { relation, alias: alias.to_owned(), columns, rows: 1 }), item)
    }
}

/// A materialised view WITH NO DATA cannot be read.
fn check_populated(table: &Table) -> SqlResult<()> {
    if table.materialized.as_ref().is_none_or(|materialized| materialized.is_populated) {
        return Ok(());
    }
    let message = format!("materialized view \"{}\" has not been populated", table.name);
    Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .with_hint("Use the REFRESH MATERIALIZED VIEW command."))
}
