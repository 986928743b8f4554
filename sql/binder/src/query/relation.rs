//! Tables, views and sequences by name.

use crate::Binder;
use crate::access::is_on;
use crate::errors::{qualified_name, too_many_dots};
use crate::scope::{Item, ScopeColumn, fold, key_column};
use crate::syntax::alias_columns;
use grammar::ast::{self, Span};
use plan::catalog_view::Relation;
use plan::expr::ColId;
use plan::logical::{Get, HostRows, LogicalPlan};
use schema::{Column, Sequence, Table, TableKind, View, ViewSource};
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType, sqlstate};

/// How many rows a foreign table is taken to have.
const FOREIGN_ROWS: u64 = 2500;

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
    ) -> SqlResult<(LogicalPlan, Item)> {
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
    ) -> SqlResult<(LogicalPlan, Item)> {
        // A definition reads nothing yet.
        if !self.is_kept() && self.context.catalog.is_anothers(&table) {
            return Err(SqlError::not_supported(
                "cannot access temporary tables of other sessions",
            ));
        }
        let aliases = alias_columns(reference.alias);
        let (mut item, columns) =
            self.table_item(&table, &reference.shown, aliases, reference.known)?;
        let has_children = !is_only && self.has_children(&table);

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
    ) -> SqlResult<LogicalPlan> {
        if table.kind == TableKind::Virtual || table.is_foreign() {
            let rows = match table.is_foreign() {
                true => FOREIGN_ROWS,
                false => self.context.catalog.virtual_rows(&table),
            };
            let (relation, acts_for) = (Relation::Table(table), self.accesses.get_mut().acts_for);
            return Ok(LogicalPlan::Rows(HostRows { relation, alias, columns, rows, acts_for }));
        }

        self.note_stamp(item, crate::stamps::Stamp::Stored);
        let expressions = self.analysed_expressions(&table, item);
        let get = Get { expressions, ..self.table_scan(&table, &alias, columns.clone())? };
        let rel = if has_children { self.with_children(get, item)? } else { LogicalPlan::Get(get) };

        // As in PostgreSQL, the expressions of the named table count for the rows of its children too.
        self.note_virtual_columns(&table, columns.into_iter())?;
        Ok(rel)
    }

    fn view_reference(
        &mut self,
        view: &View,
        reference: Reference<'_>,
    ) -> SqlResult<(LogicalPlan, Item)> {
        self.check_unrestricted(view)?;
        let aliases = alias_columns(reference.alias);
        let (mut rel, mut item) = self.view(view, &reference.shown, aliases, reference.known)?;
        // Conditions from outside must not see rows that the view hides.
        if is_on(view, "security_barrier") {
            rel = LogicalPlan::Barrier { input: Box::new(rel) };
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

    fn sequence(
        &mut self,
        sequence: Arc<Sequence>,
        reference: Reference<'_>,
    ) -> (LogicalPlan, Item) {
        let Reference { name, named, alias, shown, known } = reference;
        self.note_access(sequence.oid, std::iter::empty());
        let (rel, mut item) = self.sequence_row(Relation::Sequence(sequence.clone()), &shown);
        item.schema = self.shown_schema(alias, known, sequence.schema);
        self.note_sequence(named, &sequence, &item);
        self.note_use(name, alias, sequence.oid, &item);
        self.record_sequence(&sequence, alias, &item);
        (rel, item)
    }

    fn sequence_row(&mut self, relation: Relation, alias: &str) -> (LogicalPlan, Item) {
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
        let rows = HostRows { relation, alias: alias.to_owned(), columns, rows: 1, acts_for: None };
        (LogicalPlan::Rows(rows), item)
    }
}

// Finds a relation by the name that a statement has for it.

impl Binder<'_> {
    /// Schema and name of a relation.
    pub fn relation_name(
        &self,
        name: &ast::ObjectName,
    ) -> SqlResult<(Option<String>, String, Span)> {
        match name.0.as_slice() {
            [table] => Ok((None, fold(table), table.span)),
            [schema, table] => Ok((Some(fold(schema)), fold(table), schema.span)),
            // The name of a database may stand in front if it is the session's own.
            [database, schema, table] => {
                if !self.context.catalog.is_own_database(&fold(database)) {
                    let names = [database, schema, table].map(fold).join(".");
                    return Err(self.error_at(
                        database.span,
                        sqlstate::FEATURE_NOT_SUPPORTED,
                        format!("cross-database references are not implemented: \"{names}\""),
                    ));
                }
                Ok((Some(fold(schema)), fold(table), schema.span))
            }
            _ => Err(too_many_dots(name)),
        }
    }

    /// Finds a relation or says that it does not exist.
    pub fn find_relation(
        &self,
        schema: Option<&str>,
        name: &str,
        span: Span,
    ) -> SqlResult<Relation> {
        // A missing privilege for the schema is told before a missing relation.
        if let Some(schema) = schema {
            let usable = self.context.catalog.check_schema(schema);
            usable.map_err(|error| self.place(error, span))?;
        }

        // A stored query knows all other relations by OID, so no later table may hide one of the system.
        let is_system = schema.is_none() && self.bindings.is_some() && !self.is_stored;
        let system =
            is_system.then(|| self.context.catalog.relation(Some("pg_catalog"), name)).flatten();
        if let Some(found) = system.or_else(|| self.context.catalog.relation(schema, name)) {
            return Ok(found);
        }

        let shown = qualified_name(schema, name);
        Err(self.error_at(
            span,
            sqlstate::UNDEFINED_TABLE,
            format!("relation \"{shown}\" does not exist"),
        ))
    }

    /// In a text that the catalog keeps: the relation that a name stood for when it was written.
    pub fn known_relation(&self, schema: Option<&str>, name: &str) -> Option<Relation> {
        self.context.catalog.relation_by_oid(self.source(schema, name)?.oid)
    }
}

// The columns of a table that a query names.

impl Binder<'_> {
    /// A table's columns under fresh ids: what names see, and the positions they come from. `known`:
    /// names see the columns that there were when a view was made, under their names of that time.
    #[allow(clippy::type_complexity)]
    pub fn table_item(
        &mut self,
        table: &Table,
        alias: &str,
        aliases: &[ast::TableAliasColumnDef],
        known: Option<&ViewSource>,
    ) -> SqlResult<(Item, Vec<(ColId, usize)>)> {
        let mut columns = Vec::with_capacity(table.columns.len());
        let mut visible: Vec<ScopeColumn> = Vec::with_capacity(table.columns.len());

        // Columns that were dropped since keep their aliases.
        let former =
            known.filter(|_| self.bindings.is_some()).map_or(&[][..], |known| &known.columns[..]);
        let is_dropped = |id| table.column(id).is_none_or(|column| column.is_dropped);
        let aliases = aliases
            .iter()
            .enumerate()
            .filter(|(at, _)| !former.get(*at).is_some_and(|own| is_dropped(own.id)));
        let mut aliases = aliases.map(|(_, alias)| alias).peekable();
        for (position, column) in table.columns.iter().enumerate() {
            if column.is_dropped {
                continue;
            }

            // A view knows the columns by number, and by the names that they had.
            let own_name = name_then(column, known);
            let is_seen = own_name.is_some() && !column.is_hidden;

            // Aliases are given only to columns that the query can name.
            let name = match aliases.next_if(|_| is_seen) {
                Some(alias) => fold(&alias.name),
                None => own_name.unwrap_or(&column.name).clone(),
            };

            let id = self.table_column(table, column, &name, alias);
            columns.push((id, position));

            let shown = ScopeColumn::new(name, id, column.ty);
            match visible.first() {
                _ if is_seen => visible.push(shown),
                // Columns that are newer than the view belong to its whole rows alone.
                Some(first) if !column.is_hidden => self.facts.added.push((first.id, shown)),
                _ => {}
            }
        }

        if former.len() > visible.len() {
            let bound = |id| {
                columns.iter().find(|(_, at)| table.columns[*at].id == id).map(|(own, _)| *own)
            };
            self.note_dropped(former.iter().map(|own| bound(own.id)));
        }

        // The query of a view was checked when the view was made.
        if aliases.next().is_some_and(|_| known.is_none()) {
            let (has, wanted) = (visible.len(), visible.len() + 1 + aliases.count());
            return Err(too_many_names(alias, has, wanted));
        }

        if visible.is_empty() {
            visible.extend(columns.first().map(|(id, at)| key_column(*id, table.columns[*at].ty)));
        }
        let item = Item { table: Some(table.oid), ..Item::new(alias.to_owned(), visible) };
        Ok((item, columns))
    }

    /// A column for one of a table, under the name that the query has for it.
    pub(crate) fn table_column(
        &mut self,
        table: &Table,
        column: &Column,
        name: &str,
        alias: &str,
    ) -> ColId {
        let id = self.new_column_of(alias, name, column.ty);
        self.meta_mut(id).origin = (!column.is_hidden).then_some((table.oid, column.attnum));
        self.meta_mut(id).collation = self.declared_collation(column.collation, column.ty);
        id
    }
}

pub(super) fn too_many_names(alias: &str, has: usize, wanted: usize) -> SqlError {
    let message =
        format!("table \"{alias}\" has {has} columns available but {wanted} columns specified");
    SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, message)
}

/// The name of a column when a view was made that knows the table; `None` if it is newer.
fn name_then<'n>(column: &'n Column, known: Option<&'n ViewSource>) -> Option<&'n String> {
    match known {
        Some(known) => known.columns.iter().find(|c| c.id == column.id).map(|c| &c.name),
        None => Some(&column.name),
    }
}
