//! CREATE VIEW and ALTER VIEW.

use super::collation::BYTEWISE;
use super::messages::{column_named_twice, not_of_kind};
use super::stored::relation_constant;
use super::type_kinds::column_type_for;
use super::{Ddl, alter, rename, view_options};
use binder::notes::{Meaning, spliced};
use binder::{BindContext, BoundView, Stored};
use catalog::{Descriptor, Header, NameKind, Oid, View, ViewColumn};
use grammar::ast::{CreateView, Expr, Query, Statement};
use plan::{CatalogView, Command};
use sql::common::missing::missing_relation;
use sql::common::names::fold;
use sql::common::place::unplaced;
use sql::common::quote;
use sql::copy::creates_table;
use sql::depend::{Address, Graph, RELATION};
use sql::state::errors::name_taken;
use std::ops::Range;
use std::sync::Arc;
use types::collation::DEFAULT;
use types::{Settings, SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn create_view(&mut self, create: &CreateView) -> SqlResult<()> {
        let (query, bound) = self.bind_view(&create.query)?;
        let columns = columns_of(create, &bound)?;

        // What reads a temporary relation goes with it.
        let is_temporary = create.temporary || self.reads_temporary(&bound);
        let (schema, name) = self.schema_for(&create.name, is_temporary).await?;
        if is_temporary && !create.temporary {
            let message = format!("view \"{name}\" will be a temporary view");
            self.notice(sqlstate::SUCCESSFUL_COMPLETION, message);
        }

        let existing = self.view().catalog.relation(schema.oid, &name).cloned();
        let mut view = View {
            header: Header::new(0, schema.oid, name.clone()),
            query,
            search_path: self.view().stored_path(),
            columns,
            sources: bound.sources,
            operators: bound.operators,
            keys: bound.keys,
            ..View::default()
        };

        view_options::set(&mut view, &create.options)?;

        let check_option = view.check_option;
        self.put_view(create, existing, view).await?;

        // The view has to be there before its columns can be looked at.
        if check_option.is_some() && !self.view().is_updatable(&schema.name, &name) {
            return Err(SqlError::not_supported(
                "WITH CHECK OPTION is supported only on automatically updatable views",
            ));
        }
        Ok(())
    }

    /// Writes a new view, or one in place of another.
    async fn put_view(
        &mut self,
        create: &CreateView,
        existing: Option<catalog::Relation>,
        mut view: View,
    ) -> SqlResult<()> {
        let name = view.name.clone();

        match existing {
            Some(catalog::Relation::View(found)) if create.or_replace => {
                self.replace_view(&found, view).await
            }
            Some(_) if create.or_replace => Err(not_of_kind(&name, "a view")),
            Some(_) => Err(name_taken(NameKind::Relation, &name)),
            None => {
                view.oid = self.new_oid_in(view.schema).await?;
                self.create(Descriptor::View(Arc::new(view))).await
            }
        }
    }

    pub(super) fn reads_temporary(&mut self, bound: &BoundView) -> bool {
        let view = self.view();
        let Some(temporary) = view.schema_named("pg_temp") else { return false };
        let schema_of = |oid| view.catalog.relation_by_oid(oid).map(|found| found.schema());
        bound.sources.iter().any(|source| schema_of(source.oid) == Some(temporary.oid))
    }
}

/// The columns of a new view: those of its query, under the names that CREATE VIEW gives them.
pub(super) fn columns_of(create: &CreateView, bound: &BoundView) -> SqlResult<Vec<ViewColumn>> {
    let outputs = bound.output.iter();
    let mut columns: Vec<ViewColumn> =
        outputs.map(|output| ViewColumn::new(&*output.name, column_type_for(output.ty))).collect();
    if create.columns.len() > columns.len() {
        return Err(SqlError::new(
            sqlstate::SYNTAX_ERROR,
            "CREATE VIEW specifies more column names than columns",
        ));
    }

    // With fewer names than columns, the other columns keep the names of the query.
    for (column, named) in columns.iter_mut().zip(&create.columns) {
        column.name = fold(named);
    }

    check_names_differ(&columns)?;
    Ok(columns)
}

/// Two columns of a query may have the same name, but not two of a view.
fn check_names_differ(columns: &[ViewColumn]) -> SqlResult<()> {
    for (at, column) in columns.iter().enumerate() {
        if columns[at + 1..].iter().any(|other| other.name == column.name) {
            return Err(column_named_twice(&column.name));
        }
    }
    Ok(())
}

// ALTER VIEW.

impl Ddl<'_> {
    /// The default that INSERT through a view gives a column.
    pub(super) async fn set_view_default(
        &mut self,
        view: &View,
        name: &str,
        value: Option<&Expr>,
    ) -> SqlResult<()> {
        let Some(at) = view.columns.iter().position(|column| column.name == name) else {
            return Err(alter::missing_column(name, &view.name));
        };

        let default = match value {
            Some(value) => {
                let ty = view.columns[at].ty;
                self.check_expression(value, None, Stored::Default, ty).map_err(unplaced)?;
                self.default_text(value, ty)?
            }
            None => None,
        };

        let set = |new: &mut View| {
            if let Some(column) = new.columns.get_mut(at) {
                column.default = default;
            }
            Ok(())
        };
        self.change_options(view, set).await
    }

    /// Changes the descriptor of a view.
    pub(super) async fn change_options(
        &mut self,
        view: &View,
        change: impl FnOnce(&mut View) -> SqlResult<()>,
    ) -> SqlResult<()> {
        let old = self.lock(view.oid).await?;
        let Descriptor::View(locked) = &old else {
            return Err(missing_relation(None, &view.name));
        };
        let mut new = (**locked).clone();
        change(&mut new)?;
        self.replace(&old, new.into()).await
    }

    /// Gives a column of a view another name. Views over it know the column by its place.
    pub(super) async fn rename_view_column(
        &mut self,
        view: &View,
        from: &str,
        to: String,
    ) -> SqlResult<()> {
        let old = self.lock(view.oid).await?;
        let Descriptor::View(locked) = &old else {
            return Err(missing_relation(None, &view.name));
        };
        let mut new = (**locked).clone();
        if new.columns.iter().any(|column| column.name == to) {
            return Err(rename::column_exists(&to, &view.name));
        }

        match new.columns.iter_mut().find(|column| column.name == from) {
            Some(column) => column.name = to,
            None => return Err(rename::missing_column(from)),
        }
        self.replace(&old, Descriptor::View(Arc::new(new))).await
    }
}

// CREATE OR REPLACE VIEW for a view that is there.

impl Ddl<'_> {
    /// CREATE OR REPLACE VIEW for a view that is there.
    async fn replace_view(&mut self, found: &View, mut view: View) -> SqlResult<()> {
        self.view().need_owner(found.oid)?;
        self.fence_shared(found.oid, catalog::TableLock::AccessExclusive).await?;
        check_replacement(found, &view)?;
        self.check_same_collations(found, &view)?;
        self.check_no_circle(found, &view)?;
        let old = self.lock(found.oid).await?;
        self.keep_membership(&old, &mut view.header)?;

        // PostgreSQL replaces the query alone: the owner, rights and comments stay.
        view.header.oid = found.oid;
        view.header.owner = found.owner;
        view.header.comment.clone_from(&found.comment);
        view.header.acl.clone_from(&found.acl);
        view.header.row_type_acl.clone_from(&found.row_type_acl);
        view.column_comments.clone_from(&found.column_comments);

        // Other objects may use the type of the view's rows.
        (view.row_type, view.array_type) = (found.row_type, found.array_type);
        view.rule_oid = found.rule_oid;
        view.triggers.clone_from(&found.triggers);
        view.rules.clone_from(&found.rules);

        // The columns keep their defaults for INSERT and their privileges.
        for (column, known) in view.columns.iter_mut().zip(&found.columns) {
            column.default.clone_from(&known.default);
            column.default_oid = known.default_oid;
            column.acl.clone_from(&known.acl);
        }
        self.replace(&old, Descriptor::View(Arc::new(view))).await
    }

    /// The collation of each column, 0 for a type without one. They are not stored, so the query is bound;
    /// `None` if it means nothing any more.
    pub(super) fn view_collations(&mut self, of: &View) -> Option<Vec<Oid>> {
        let view = self.view();
        if of.columns.iter().all(|column| view.effective_collation(0, column.ty.oid) == 0) {
            return Some(vec![0; of.columns.len()]);
        }

        let Statement::Query(query) = grammar::parse_statement(&of.query).ok()? else {
            return None;
        };
        let (catalog, settings) = (view.with_search_path(&of.search_path), Settings::default());
        let context = BindContext::new(&of.query, &*catalog, &settings);
        let bound = binder::bind_view(&query, &of.sources, &context).ok()?;

        let effective = |(column, found): (&ViewColumn, Option<Oid>)| match view
            .effective_collation(0, column.ty.oid)
        {
            0 => 0,
            own => found.filter(|found| *found != 0).unwrap_or(own),
        };
        Some(of.columns.iter().zip(bound.collations).map(effective).collect())
    }

    /// Views over this one compare and sort by the collations of its columns.
    fn check_same_collations(&mut self, old: &View, new: &View) -> SqlResult<()> {
        let before = self.view_collations(old).unwrap_or_default();
        let after = self.view_collations(new).unwrap_or_default();

        // In PostgreSQL a text that is made of a `name` has "C", and here the default. Its dumps have to load.
        let is_changed = |(old, new): (&Oid, &Oid)| {
            old != new && ![old, new].iter().all(|own| [BYTEWISE, DEFAULT].contains(own))
        };
        let Some(at) = before.iter().zip(&after).position(is_changed) else {
            return Ok(());
        };

        let view = self.view();
        let name = |oid| view.collation_by_oid(oid).map(|own| own.name.clone()).unwrap_or_default();
        let message = format!(
            "cannot change collation of view column \"{}\" from \"{}\" to \"{}\"",
            old.columns[at].name,
            name(before[at]),
            name(after[at])
        );
        Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message))
    }

    /// A view must not read itself.
    fn check_no_circle(&mut self, old: &View, new: &View) -> SqlResult<()> {
        // What a DROP of the view would take along is what reads it.
        let graph = Graph::new(&self.view().catalog);
        let readers = graph.dropped_with(&[Address::new(RELATION, old.oid)]).unwrap_or_default();
        let reads = |oid: Oid| new.sources.iter().any(|source| source.oid == oid);
        let is_circle = readers
            .iter()
            .any(|reader| reader.address.class == RELATION && reads(reader.address.oid));
        if is_circle {
            return Err(SqlError::new(
                sqlstate::INVALID_OBJECT_DEFINITION,
                format!("infinite recursion detected in rules for relation \"{}\"", old.name),
            ));
        }
        Ok(())
    }
}

/// CREATE OR REPLACE VIEW may only add columns at the end.
fn check_replacement(old: &View, new: &View) -> SqlResult<()> {
    let wrong = |message: String| Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
    if new.columns.len() < old.columns.len() {
        return wrong("cannot drop columns from view".to_owned());
    }

    // Views over this one rely on the place and the type of each column.
    for (old, new) in old.columns.iter().zip(&new.columns) {
        if old.name != new.name {
            return Err(column_renamed(&old.name, &new.name));
        }
        if old.ty != new.ty {
            return wrong(format!(
                "cannot change data type of view column \"{}\" from {} to {}",
                old.name, old.ty, new.ty
            ));
        }
    }
    Ok(())
}

fn column_renamed(old: &str, new: &str) -> SqlError {
    let message = format!("cannot change name of view column \"{old}\" to \"{new}\"");
    SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message)
        .with_hint("Use ALTER VIEW ... RENAME COLUMN ... to change name of view column instead.")
}

// The query of a view as it is kept.

impl Ddl<'_> {
    /// Binds the query of a new view: its text as it is kept, and what its names stand for.
    pub(super) fn bind_view(&mut self, query: &Query) -> SqlResult<(String, BoundView)> {
        if creates_table(&query.body) {
            return Err(SqlError::not_supported("views must not contain SELECT INTO"));
        }
        let view = self.view();
        let settings = self.shared.settings();

        // As the user wrote it, so that errors have their place.
        let context = BindContext::new(self.sql, &*view, &settings);
        let statement = Statement::Query(Box::new(query.clone()));
        let bound = binder::bind_definition(&statement, &context)?;

        if bound.command != Command::Select || bound.rel.writes() {
            return Err(SqlError::not_supported(
                "views must not contain data-modifying statements in WITH",
            ));
        }

        // As it is kept.
        let text = query.to_string();
        let Statement::Query(query) = grammar::parse_statement(&text).map_err(unplaced)? else {
            return Err(SqlError::internal("a query is printed as another statement"));
        };
        let context = BindContext::new(&text, &*view, &settings);
        let bound = binder::bind_view(&query, &[], &context).map_err(unplaced)?;
        let edits: Vec<_> =
            bound.places.iter().filter_map(|(place, what)| kept_as(&text, place, what)).collect();
        let kept = grammar::with_operators(spliced(&text, &edits), &bound.operators);
        Ok((grammar::with_bindings(kept, Some(&bound.bindings)), bound))
    }
}

/// How a place of a view's query is kept, if not as it was written.
pub(super) fn kept_as(
    text: &str,
    place: &Range<usize>,
    what: &Meaning,
) -> Option<(Range<usize>, String)> {
    let kept = match what {
        Meaning::Column(_) | Meaning::Columns(_) | Meaning::Source(_) | Meaning::Field(..) => {
            return None;
        }
        Meaning::Literal(value) => sql::common::quote::literal(value),
        // An OID stays the same when the function or type gets another name.
        Meaning::Function(oid, name) => grammar::function_reference(*oid, name),
        Meaning::BuiltIn(name) => format!("pg_catalog.\"{name}\""),
        Meaning::Unquoted(name) => (*name).to_owned(),
        Meaning::Type(oid, name) => grammar::type_reference(*oid, name),
        Meaning::Relation(oid) => {
            return Some(relation_constant(text, place, *oid));
        }
        // Columns that a table gets later must not become columns of the view.
        Meaning::Star(columns) => columns.iter().map(column_text).collect::<Vec<_>>().join(", "),
    };
    Some((place.clone(), kept))
}

/// A column as a query names it: behind its table, if that has a name.
fn column_text((table, column): &(String, String)) -> String {
    match table.as_str() {
        "" => quote::identifier(column),
        table => format!("{}.{}", quote::identifier(table), quote::identifier(column)),
    }
}
