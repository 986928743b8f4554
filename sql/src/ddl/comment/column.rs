//! COMMENT ON COLUMN.

use crate::ddl::Ddl;
use crate::ddl::alter::missing_column;
use crate::ddl::data_type::Found;
use crate::ddl::messages::unsupported_for;
use crate::ddl::names::exact_name;
use crate::session::names::parts;
use catalog::{Descriptor, PartComment, Relation, Table, TypeBody, View};
use sqlparser::ast::ObjectName;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn comment_on_column(
        &mut self,
        name: &ObjectName,
        text: Option<String>,
    ) -> SqlResult<()> {
        let mut names = parts(name);
        let column = names.pop().unwrap_or_default();

        // `COMMENT ON COLUMN a` does not say of which table.
        if names.is_empty() {
            return Err(SqlError::new(sqlstate::SYNTAX_ERROR, "column name must be qualified"));
        }

        // `COMMENT ON COLUMN s.t.a`: the last name is the column's, the others are the table's.
        let name = exact_name(&names);
        let found = match self.find(&name) {
            Err(error) if error.code == sqlstate::UNDEFINED_TABLE => {
                return self.comment_on_field(&name, &column, text, error).await;
            }
            found => found?,
        };
        self.view().need_owner_as("relation", found.oid())?;

        match found {
            Relation::Table(table) => self.comment_on_table_column(&table, &column, text).await,
            Relation::View(view) => self.comment_on_view_column(&view, &column, text).await,
            other => {
                let message = format!("cannot set comment on relation \"{}\"", other.name());
                let kind = match other {
                    Relation::Index(..) => "indexes",
                    _ => "sequences",
                };
                Err(unsupported_for(kind, message))
            }
        }
    }

    async fn comment_on_table_column(
        &mut self,
        table: &Table,
        column: &str,
        text: Option<String>,
    ) -> SqlResult<()> {
        let old = self.lock_table(table.oid).await?;
        let mut new = (*old).clone();
        match new.columns.iter_mut().find(|c| c.is_visible() && c.name == column) {
            Some(found) => found.comment = text,
            None => return Err(missing_column(column, &table.name)),
        }
        self.replace_table(&old, new).await.map(|_| ())
    }

    async fn comment_on_view_column(
        &mut self,
        view: &View,
        column: &str,
        text: Option<String>,
    ) -> SqlResult<()> {
        let place = view.columns.iter().position(|c| c.name == column);
        let place = place.ok_or_else(|| missing_column(column, &view.name))?;
        let mut new = self.lock(view.oid).await?;
        let old = new.clone();
        if let Descriptor::View(view) = &mut new {
            // The comments of a view's columns are kept by their numbers.
            let comments = &mut Arc::make_mut(view).column_comments;
            PartComment::set(comments, place as u32 + 1, text);
        }
        self.replace(&old, new).await
    }

    /// COMMENT ON COLUMN of a composite type. `missing`: there is no relation of this name.
    async fn comment_on_field(
        &mut self,
        name: &ObjectName,
        field: &str,
        text: Option<String>,
        missing: SqlError,
    ) -> SqlResult<()> {
        let Ok(Found::Type(found)) = self.find_type(name) else { return Err(missing) };
        if !matches!(found.body, TypeBody::Composite(_)) {
            return Err(missing);
        }
        self.view().need_owner_as("relation", found.oid)?;

        let old = self.lock(found.oid).await?;
        let mut new = old.clone();
        if let Descriptor::Type(ty) = &mut new
            && let TypeBody::Composite(body) = &mut Arc::make_mut(ty).body
        {
            match body.attributes.iter_mut().find(|known| known.name == field) {
                Some(known) => known.comment = text,
                None => return Err(missing_column(field, &found.name)),
            }
        }
        self.replace(&old, new).await
    }
}
