//! CREATE VIEW and ALTER VIEW.
//!
//! * `text`: the query of a view as it is kept.
//! * `replace`: CREATE OR REPLACE VIEW.
//! * `alter`: ALTER VIEW.

mod alter;
mod replace;
mod text;

pub(super) use text::kept_as;

use super::messages::{column_named_twice, not_of_kind};
use super::type_kinds::column_type_for;
use super::{Ddl, view_options};
use crate::session::errors::name_taken;
use crate::session::names::fold;
use binder::BoundView;
use catalog::{Descriptor, Header, NameKind, View, ViewColumn};
use sqlparser::ast::{CreateTableOptions, CreateView};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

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
            search_path: self.view().path_names.clone(),
            columns,
            sources: bound.sources,
            operators: bound.operators,
            keys: bound.keys,
            ..View::default()
        };

        if let CreateTableOptions::With(options) = &create.options {
            view_options::set(&mut view, options)?;
        }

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
            Some(catalog::Relation::View(_)) if create.if_not_exists => {
                let message = format!("relation \"{name}\" already exists, skipping");
                self.notice(sqlstate::DUPLICATE_TABLE, message);
                Ok(())
            }
            Some(_) if create.or_replace => Err(not_of_kind(&name, "a view")),
            Some(_) => Err(name_taken(NameKind::Relation, &name)),
            None => {
                view.oid = self.new_oid().await?;
                self.create(Descriptor::View(Arc::new(view))).await
            }
        }
    }

    fn reads_temporary(&mut self, bound: &BoundView) -> bool {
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
        column.name = fold(&named.name);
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
