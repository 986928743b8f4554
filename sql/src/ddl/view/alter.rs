//! ALTER VIEW.

use crate::ddl::messages::not_of_kind;
use crate::ddl::place::unplaced;
use crate::ddl::table_facts::is_materialized_view;
use crate::ddl::{Ddl, alter, missing_relation, rename, view_options};
use crate::session::names::{fold, simple};
use binder::Stored;
use catalog::{Descriptor, View};
use sqlparser::ast::{AlterColumnOperation, AlterView, AlterViewOperation};
use std::sync::Arc;
use types::{SqlError, SqlResult};

impl Ddl<'_> {
    pub(in crate::ddl) async fn alter_view(&mut self, alter: &AlterView) -> SqlResult<()> {
        if !self.is_there(&alter.name, alter.if_exists)? {
            return Ok(());
        }
        let found = self.find_owned(&alter.name)?;
        let is_materialized = is_materialized_view(&found);

        // PostgreSQL renames columns of views of the other kind, too.
        let is_any_kind = matches!(alter.operation, AlterViewOperation::RenameColumn { .. });
        let kind = if alter.materialized { "a materialized view" } else { "a view" };
        let wrong_kind = || not_of_kind(found.name(), kind);
        if is_materialized != alter.materialized && !is_any_kind {
            return Err(wrong_kind());
        }
        if is_materialized {
            return self.alter_materialized_view(&found, &alter.operation).await;
        }
        let catalog::Relation::View(view) = &found else { return Err(wrong_kind()) };

        self.change_view(&found, view, &alter.operation).await
    }

    /// Carries ALTER VIEW out. `relation` is the view.
    async fn change_view(
        &mut self,
        relation: &catalog::Relation,
        view: &View,
        operation: &AlterViewOperation,
    ) -> SqlResult<()> {
        match operation {
            AlterViewOperation::RenameTo { new_name } => {
                self.rename_relation(relation, simple(new_name)).await
            }
            AlterViewOperation::RenameColumn { old_column_name, new_column_name } => {
                let (from, to) = (fold(old_column_name), fold(new_column_name));
                self.rename_view_column(view, &from, to).await
            }
            AlterViewOperation::SetSchema { schema_name } => {
                self.move_to_schema(relation, &simple(schema_name)).await
            }
            AlterViewOperation::SetOptions { options } => {
                self.change_options(view, |new| view_options::set(new, options)).await
            }
            AlterViewOperation::ResetOptions { options } => {
                self.change_options(view, |new| view_options::reset(new, options)).await
            }
            AlterViewOperation::AlterColumn { column_name, op } => {
                self.alter_view_column(view, &fold(column_name), op).await
            }
            other => Err(SqlError::not_supported(format!("ALTER VIEW {other} is not supported"))),
        }
    }

    /// The default that INSERT through a view gives a column.
    pub(in crate::ddl) async fn alter_view_column(
        &mut self,
        view: &View,
        name: &str,
        operation: &AlterColumnOperation,
    ) -> SqlResult<()> {
        let Some(at) = view.columns.iter().position(|column| column.name == name) else {
            return Err(alter::missing_column(name, &view.name));
        };

        let default = match operation {
            AlterColumnOperation::SetDefault { value } => {
                let ty = view.columns[at].ty;
                self.check_expression(value, None, Stored::Default, ty).map_err(unplaced)?;
                self.default_text(value, ty)?
            }
            AlterColumnOperation::DropDefault => None,
            _ => return Err(not_of_kind(&view.name, "a table")),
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
    pub(in crate::ddl) async fn change_options(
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
    pub(in crate::ddl) async fn rename_view_column(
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
