//! COMMENT ON.
//!
//! * `column`: columns of tables, views and composite types.
//! * `constraint`: constraints of tables and domains.
//! * `space`: schemas, databases, roles and extensions.

mod column;
mod constraint;
mod space;

use super::data_type::Found;
use super::drop::plain_name;
use super::messages::{not_of_kind, with_article};
use super::table_facts::is_materialized_view;
use super::{Ddl, object_word};
use crate::access::refused;
use catalog::{Oid, Relation};
use grammar::utility::Commented;
use sqlparser::ast::{CommentObject, ObjectName, ObjectType};
use types::{SqlError, SqlResult};

impl Ddl<'_> {
    pub(super) async fn comment(
        &mut self,
        kind: &CommentObject,
        name: &ObjectName,
        text: Option<&str>,
    ) -> SqlResult<()> {
        // PostgreSQL removes the comment when the new text is empty.
        let text = text.filter(|text| !text.is_empty()).map(str::to_owned);
        match kind {
            CommentObject::Table => self.comment_on(ObjectType::Table, name, text).await,
            CommentObject::View => self.comment_on(ObjectType::View, name, text).await,
            CommentObject::Sequence => self.comment_on(ObjectType::Sequence, name, text).await,
            CommentObject::Index => self.comment_on(ObjectType::Index, name, text).await,
            CommentObject::Column => self.comment_on_column(name, text).await,
            CommentObject::Schema
            | CommentObject::Database
            | CommentObject::Role
            | CommentObject::User => self.comment_on_space(kind, &plain_name(name), text).await,
            CommentObject::Type | CommentObject::Domain => match self.find_type(name)? {
                Found::Type(ty) => self.set_comment(ty.oid, text).await,
                // Only a type with a descriptor of its own can keep a comment.
                Found::Other(_) => Err(refused(format!("must be owner of type {name}"))),
            },
            // It is built in: there is nothing to keep a comment with.
            CommentObject::Extension if plain_name(name) == "plpgsql" => {
                match self.view().is_superuser {
                    true => Ok(()),
                    false => Err(refused("must be owner of extension plpgsql")),
                }
            }
            CommentObject::Extension => self.comment_on_extension(&plain_name(name), text).await,
            other => Err(SqlError::not_supported(format!("COMMENT ON {other} is not supported"))),
        }
    }

    /// COMMENT ON for what is found by more than a name.
    pub(super) async fn comment_on_object(
        &mut self,
        object: &Commented,
        text: Option<&str>,
    ) -> SqlResult<()> {
        // PostgreSQL removes the comment when the new text is empty.
        let text = text.filter(|text| !text.is_empty()).map(str::to_owned);

        match object {
            Commented::MaterializedView(name) => {
                let found = self.find(name)?;

                if !is_materialized_view(&found) {
                    return Err(not_of_kind(found.name(), "a materialized view"));
                }
                self.set_comment(found.oid(), text).await
            }
            Commented::Statistics(name) => self.comment_on_statistics(name, text).await,
            Commented::LargeObject(oid) => self.comment_on_large_object(*oid, text).await,
            Commented::Cast(types) => {
                let found = self.cast_of(types)?;
                self.set_comment(found.oid, text).await
            }
            Commented::Operator(name, left, right) => {
                let operands = (self.operand(left.as_ref())?, self.operand(Some(right))?);
                let found = self.operator_named(name, operands)?;
                self.set_comment(found.oid, text).await
            }
            Commented::DomainConstraint(constraint, domain) => {
                self.comment_on_domain_constraint(constraint, domain, text).await
            }
        }
    }

    async fn comment_on(
        &mut self,
        kind: ObjectType,
        name: &ObjectName,
        text: Option<String>,
    ) -> SqlResult<()> {
        let found = self.find(name)?;
        let actual = match &found {
            Relation::Table(_) if is_materialized_view(&found) => ObjectType::MaterializedView,
            Relation::Table(_) => ObjectType::Table,
            Relation::View(_) => ObjectType::View,
            Relation::Sequence(_) => ObjectType::Sequence,
            Relation::Index(..) => ObjectType::Index,
        };

        // `COMMENT ON TABLE v` is an error for a view, though `ALTER TABLE v RENAME` is none.
        if actual != kind {
            return Err(not_of_kind(found.name(), &with_article(object_word(kind))));
        }

        match &found {
            Relation::Index(table, index) => self.comment_on_index(table.oid, *index, text).await,
            other => self.set_comment(other.oid(), text).await,
        }
    }

    async fn comment_on_index(
        &mut self,
        table: Oid,
        index: Oid,
        text: Option<String>,
    ) -> SqlResult<()> {
        // An index is a part of its table's descriptor.
        self.view().need_owner(index)?;
        let old = self.lock_table(table).await?;
        let mut new = (*old).clone();
        if let Some(index) = new.all_indexes_mut().find(|i| i.oid == index) {
            index.comment = text;
        }
        self.replace_table(&old, new).await.map(|_| ())
    }

    pub(super) async fn set_comment(&mut self, oid: u32, text: Option<String>) -> SqlResult<()> {
        self.view().need_owner(oid)?;
        self.write_comment(oid, text).await
    }

    async fn write_comment(&mut self, oid: u32, text: Option<String>) -> SqlResult<()> {
        let mut new = self.lock(oid).await?;
        let old = new.clone();
        // An empty comment is none.
        new.header_mut().comment = text.filter(|text| !text.is_empty());
        self.replace(&old, new).await
    }
}
