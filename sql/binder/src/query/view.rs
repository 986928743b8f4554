//! Views in FROM. The names in a view's query stand for the relations and columns that they stood
//! for when the view was made: [`ViewSource`].

use super::BoundQuery;
use crate::columns::{numbered_in_table, numbered_in_view, source_columns};
use crate::notes::{Meaning, SourceUse};
use crate::scope::{Item, Scope, ScopeColumn};
use crate::stored::view_query;
use crate::syntax::aliased;
use crate::{BindContext, Binder, TEXT_WEIGHT, VIEW_DEPTH_MAX, access};
use grammar::ast::{self, Spanned};
use plan::OutputColumn;
use plan::catalog_view::Relation;
use plan::expr::ColId;
use plan::logical::LogicalPlan;
use schema::{Oid, Sequence, Table, TableKind, View, ViewSource};
use types::{SqlError, SqlResult, sqlstate};

impl<'a> Binder<'a> {
    /// A view in FROM: its query is bound in place of the name.
    pub(crate) fn view(
        &mut self,
        view: &View,
        alias: &str,
        aliases: &[ast::TableAliasColumnDef],
        known: Option<&ViewSource>,
    ) -> SqlResult<(LogicalPlan, Item)> {
        let query = view_query(view)?;
        let bound = self.inside_view(view, |inner| inner.query(&query, &Scope::default()))?;
        let BoundQuery { rel, output } = bound;

        // To the client a column comes from the view, whatever the view makes it of.
        for ((id, _), attnum) in output.iter().zip(1..) {
            self.meta_mut(*id).origin = Some((view.oid, attnum));
        }

        // If another view names this one, that view sees the columns that existed when it was made,
        // by the names of that time.
        let seen = known.map_or(output.len(), |known| known.columns.len());
        let columns = view_columns(view, (known, seen), aliases, &output);
        let (columns, added) = columns.split_at(seen.min(columns.len()));

        // These columns are seen only in the whole row, as in `SELECT v FROM v`.
        if let Some(first) = columns.first() {
            self.facts.added.extend(added.iter().map(|column| (first.id, column.clone())));
        }

        let item = Item { row_of: Some(view.oid), ..Item::new(alias.to_owned(), columns.to_vec()) };
        Ok((rel, item))
    }

    /// Fails for views that the session may not use. Definitions may name them.
    pub(crate) fn check_unrestricted(&self, view: &View) -> SqlResult<()> {
        if self.is_kept() || !self.context.catalog.is_restricted(view.oid) {
            return Ok(());
        }
        let message = format!("access to non-system view \"{}\" is restricted", view.name);
        Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message))
    }

    /// Binds something of a view's query: its names are the view's, and errors have no place.
    pub fn inside_view<T>(
        &mut self,
        view: &View,
        bind: impl FnOnce(&mut Binder<'_>) -> SqlResult<T>,
    ) -> SqlResult<T> {
        // Names in the query mean what they meant when the view was made.
        let catalog = self.context.catalog.with_search_path(&view.search_path);
        let context = self.context.for_text(&view.query, catalog.as_ref());
        self.inside(&context, |inner| {
            inner.sources = &view.sources;
            inner.accesses.get_mut().acts_for = access::role_of(view);
            bind(inner)
        })
    }

    /// Binds a part of the statement whose text is kept elsewhere: errors in it have no place.
    pub(crate) fn inside<'c, T>(
        &mut self,
        context: &'c BindContext<'c>,
        bind: impl FnOnce(&mut Binder<'c>) -> SqlResult<T>,
    ) -> SqlResult<T> {
        if self.view_depth >= VIEW_DEPTH_MAX {
            return Err(grammar::too_deep());
        }
        self.go_on()?;
        let mut inner = Binder::new(context);
        // Column ids continue where the outer statement's end.
        inner.columns = std::mem::take(&mut self.columns);
        inner.row_types = std::mem::take(&mut self.row_types);
        inner.marks = std::mem::take(&mut self.marks);
        inner.virtual_columns = std::mem::take(&mut self.virtual_columns);
        inner.next_cte = self.next_cte;
        inner.view_depth = self.view_depth + 1;
        (inner.bound, inner.bound_max) = (self.bound + TEXT_WEIGHT, self.bound_max);

        // Policies and rules that lead back to themselves are found across texts, too.
        inner.guarded.clone_from(&self.guarded);
        inner.followed.clone_from(&self.followed);
        inner.outer_follows_zone = Some(self.follows_session_zone());
        inner.is_definition = self.is_kept();
        inner.locks_rows = self.locks_rows;
        inner.ignores_rights = self.ignores_rights || self.is_stored;
        inner.checks_immutability = self.checks_immutability;
        inner.has_collations.set(self.has_collations.get());

        let bound = bind(&mut inner);
        self.accesses.get_mut().extend(inner.accesses.take());
        self.columns = std::mem::take(&mut inner.columns);
        self.row_types = std::mem::take(&mut inner.row_types);
        self.marks = std::mem::take(&mut inner.marks);
        self.virtual_columns = std::mem::take(&mut inner.virtual_columns);
        self.facts.inherited.append(&mut inner.facts.inherited);
        self.facts.sample_ranks.append(&mut inner.facts.sample_ranks);
        self.next_cte = inner.next_cte;
        self.bound = inner.bound;
        self.reads_xmin |= inner.reads_xmin;
        self.has_collations.set(self.has_collations.get() || inner.has_collations.get());
        self.has_user_ordering.set(self.has_user_ordering.get() || inner.has_user_ordering.get());
        bound
    }

    /// What a name stands for in the query of the view that is being bound.
    pub fn source(&self, schema: Option<&str>, name: &str) -> Option<&'a ViewSource> {
        self.sources.iter().find(|s| s.name == name && s.qualifier.as_deref() == schema)
    }

    /// The schema that may stand in front of a relation's columns; none in front of an alias.
    pub(super) fn shown_schema(
        &self,
        alias: Option<&ast::TableAlias>,
        known: Option<&ViewSource>,
        schema: Oid,
    ) -> Option<String> {
        match (alias, known) {
            (Some(_), _) => None,
            (None, Some(known)) => Some(known.schema.clone()),
            (None, None) => self.context.catalog.schema_name(schema),
        }
    }

    /// Notes a table that a new view names. Virtual tables never change their names.
    pub(super) fn note_table(
        &mut self,
        name: (Option<String>, String),
        table: &Table,
        item: &Item,
    ) {
        if self.notes.is_some() && table.kind != TableKind::Virtual {
            self.note_source(name, (table.oid, table.schema), numbered_in_table(table), item);
        }
    }

    /// Notes a view that a new view names.
    pub(super) fn note_view(&mut self, name: (Option<String>, String), view: &View, item: &Item) {
        if self.notes.is_some() {
            self.note_source(name, (view.oid, view.schema), numbered_in_view(view), item);
        }
    }

    /// Notes the relation whose row type a function in FROM of a new view returns: no column that the view reads
    /// may be dropped.
    pub(super) fn note_rows_of(&mut self, row_type: Oid, ids: &[ColId]) {
        self.note_fields(row_type, |_| false);
        let Some(notes) = &mut self.notes else { return };
        let (oid, columns) = match self.context.catalog.relation_of_rows(row_type) {
            Some(Relation::Table(table)) => (table.oid, numbered_in_table(&table)),
            Some(Relation::View(view)) => (view.oid, numbered_in_view(&view)),
            _ => return notes.function_fields.push((row_type, ids.to_vec())),
        };

        let columns = source_columns(columns);
        notes.add_source(ViewSource { oid, columns, ..ViewSource::default() }, ids.to_vec());
    }

    /// Notes a sequence that a new view reads.
    pub(super) fn note_sequence(
        &mut self,
        name: (Option<String>, String),
        sequence: &Sequence,
        item: &Item,
    ) {
        let columns = (1..).zip(item.columns.iter().map(|column| column.name.clone()));
        self.note_source(name, (sequence.oid, sequence.schema), columns.collect(), item);
    }

    /// Notes the relation that a statement of a rule writes to.
    pub(crate) fn note_target_name(&mut self, name: (Option<String>, String), found: &Relation) {
        // Views write nothing: only texts of rules note their targets.
        if !self.notes.as_ref().is_some_and(|notes| notes.has_targets()) {
            return;
        }
        let (named, columns) = match found {
            Relation::Table(table) => ((table.oid, table.schema), numbered_in_table(table)),
            Relation::View(view) => ((view.oid, view.schema), numbered_in_view(view)),
            // No statement can write to a sequence like to a table.
            Relation::Sequence(_) => return,
        };

        let item = Item::new(name.1.clone(), Vec::new());
        self.note_source(name, named, columns, &item);
    }

    /// Notes how the query names a relation.
    pub(super) fn note_use(
        &self,
        name: &ast::ObjectName,
        alias: Option<&ast::TableAlias>,
        oid: Oid,
        item: &Item,
    ) {
        // The noted text ends with the alias, unless this also names columns.
        let from = name.span();
        let (to, has_columns) = match alias {
            Some(alias) if alias.columns.is_empty() => (alias.name.span, false),
            Some(_) => (from, true),
            None => (from, false),
        };
        self.note(from, to, || {
            let names = item.own_columns().map(|c| c.name.clone());
            let columns = (!has_columns).then(|| names.collect());
            Meaning::Source(SourceUse { oid, name: item.name.clone(), columns })
        });
    }

    fn note_source(
        &mut self,
        (qualifier, name): (Option<String>, String),
        (oid, schema): (Oid, Oid),
        columns: Vec<(u32, String)>,
        item: &Item,
    ) {
        let schema = self.schema_name(schema);
        let Some(notes) = &mut self.notes else { return };
        let columns = source_columns(columns);
        let ids = item.own_columns().map(|c| c.id).collect();
        let unknown = schema::UnknownFields::default();
        notes.add_source(ViewSource { qualifier, name, oid, schema, columns, unknown }, ids);
    }
}

/// The columns of a view in a query. `known`: what another view knows of it, which sees the first `seen` ones.
fn view_columns(
    view: &View,
    (known, seen): (Option<&ViewSource>, usize),
    aliases: &[ast::TableAliasColumnDef],
    output: &[(ColId, OutputColumn)],
) -> Vec<ScopeColumn> {
    output
        .iter()
        .enumerate()
        .map(|(i, (id, column))| {
            let declared = match known {
                Some(known) if i < seen => &known.columns[i].name,
                _ => view.columns.get(i).map_or(&column.name, |c| &c.name),
            };
            ScopeColumn::new(aliased(aliases, i, declared), *id, column.ty)
        })
        .collect()
}
