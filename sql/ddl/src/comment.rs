//! COMMENT ON.

use super::Ddl;
use super::alter::missing_column;
use super::data_type::TypeLookup;
use super::drop::plain_name;
use super::messages::{no_database, no_part_of_table, not_of_kind, unsupported_for, with_article};
use super::names::exact_name;
use super::schema::existing_schema;
use super::table_facts::is_materialized_view;
use catalog::{Descriptor, Oid, PartComment, Relation, Role, Table, TypeBody, View};
use grammar::ast::{Ident, ObjectName, ObjectType};
use grammar::utility::Commented;
use sql::access::refused;
use sql::common::missing::no_object;
use sql::common::names::{fold, parts};
use std::sync::Arc;
use types::{Severity, SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    async fn comment(
        &mut self,
        kind: ObjectType,
        name: &ObjectName,
        text: Option<String>,
    ) -> SqlResult<()> {
        match kind {
            ObjectType::Table
            | ObjectType::View
            | ObjectType::MaterializedView
            | ObjectType::ForeignTable
            | ObjectType::Sequence
            | ObjectType::Index => self.comment_on(kind, name, text).await,
            ObjectType::Schema => {
                let schema = existing_schema(&self.view(), &plain_name(name))?;
                self.set_comment(schema.oid, text).await
            }
            ObjectType::Database => self.comment_on_database(&plain_name(name), text).await,

            ObjectType::Type => match self.find_type(name)? {
                TypeLookup::Type(ty) => self.set_comment(ty.oid, text).await,
                // Only a type with a descriptor of its own can keep a comment.
                TypeLookup::Other(_) => Err(refused(format!("must be owner of type {name}"))),
            },
            // It is built in: there is nothing to keep a comment with.
            ObjectType::Extension if plain_name(name) == "plpgsql" => {
                match self.view().is_superuser {
                    true => Ok(()),
                    false => Err(refused("must be owner of extension plpgsql")),
                }
            }
            ObjectType::Extension => self.comment_on_extension(&plain_name(name), text).await,
        }
    }

    /// COMMENT ON.
    pub(super) async fn comment_on_object(
        &mut self,
        object: &Commented,
        text: Option<&str>,
    ) -> SqlResult<()> {
        // PostgreSQL removes the comment when the new text is empty.
        let text = text.filter(|text| !text.is_empty()).map(str::to_owned);

        match object {
            Commented::Object(kind, name) => self.comment(*kind, name, text).await,
            Commented::Column(name) => self.comment_on_column(name, text).await,
            // Roles have no owner: PostgreSQL asks for CREATEROLE instead.
            Commented::Role(name) => {
                let (view, name) = (self.view(), fold(name));
                let role =
                    view.catalog.role_named(&name).ok_or_else(|| no_object("role", &name))?;
                self.comment_on_role(role, text).await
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

    /// A relation that is of exactly this kind.
    pub(super) fn find_of_kind(
        &mut self,
        kind: ObjectType,
        name: &ObjectName,
    ) -> SqlResult<Relation> {
        let found = self.find(name)?;
        let actual = match &found {
            Relation::Table(_) if is_materialized_view(&found) => ObjectType::MaterializedView,
            Relation::Table(table) if table.is_foreign() => ObjectType::ForeignTable,
            Relation::Table(_) => ObjectType::Table,
            Relation::View(_) => ObjectType::View,
            Relation::Sequence(_) => ObjectType::Sequence,
            Relation::Index(..) => ObjectType::Index,
        };

        // `COMMENT ON TABLE v` is an error for a view, though `ALTER TABLE v RENAME` is none.
        if actual != kind {
            return Err(not_of_kind(found.name(), &with_article(kind.word())));
        }
        Ok(found)
    }

    async fn comment_on(
        &mut self,
        kind: ObjectType,
        name: &ObjectName,
        text: Option<String>,
    ) -> SqlResult<()> {
        match &self.find_of_kind(kind, name)? {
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

// COMMENT ON COLUMN.

impl Ddl<'_> {
    async fn comment_on_column(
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
        let Ok(TypeLookup::Type(found)) = self.find_type(name) else { return Err(missing) };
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

// COMMENT ON CONSTRAINT.

impl Ddl<'_> {
    async fn comment_on_domain_constraint(
        &mut self,
        constraint: &Ident,
        domain: &ObjectName,
        text: Option<String>,
    ) -> SqlResult<()> {
        let name = fold(constraint);
        let found = match self.find_type(domain)? {
            TypeLookup::Type(ty) if matches!(ty.body, TypeBody::Domain(_)) => ty.oid,
            _ => return Err(not_of_kind(&domain.to_string(), "a domain")),
        };
        self.view().need_owner(found)?;

        // The checks of a domain are parts of its type.
        let mut new = self.lock(found).await?;
        let old = new.clone();
        if let Descriptor::Type(ty) = &mut new
            && let TypeBody::Domain(body) = &mut Arc::make_mut(ty).body
        {
            if self.is_domain_not_null(old.name(), body, &name, false) {
                body.not_null.comment = text;
            } else if let Some(check) = body.checks.iter_mut().find(|check| check.name == name) {
                check.comment = text;
            } else {
                let message = format!("constraint \"{name}\" for domain {domain} does not exist");
                return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
            }
        }
        self.replace(&old, new).await
    }

    /// COMMENT ON CONSTRAINT.
    pub(super) async fn comment_on_constraint(
        &mut self,
        constraint: &Ident,
        table: &ObjectName,
        text: Option<String>,
    ) -> SqlResult<()> {
        let name = fold(constraint);
        let found = self.find(table)?;
        let missing = no_part_of_table("constraint", &name, found.name());

        // Constraints of domains have a command of their own.
        let Relation::Table(table) = &found else { return Err(missing) };
        self.view().need_owner(table.oid)?;
        let old = self.lock_table(table.oid).await?;

        let text = text.filter(|text| !text.is_empty());
        if let Some(position) = self.find_not_null(&old, &name, false) {
            return self
                .change_column(&old, position, |column| column.not_null.comment = text)
                .await;
        }

        // The other kinds keep their comments in one list, by OID.
        let Some(oid) = constraint_oid(&old, &name) else { return Err(missing) };
        let mut new = (*old).clone();
        PartComment::set(&mut new.constraint_comments, oid, text);
        self.replace_table(&old, new).await.map(|_| ())
    }
}

fn constraint_oid(table: &Table, name: &str) -> Option<u32> {
    table.constraints().find(|(known, _)| *known == name).map(|(_, oid)| oid)
}

// COMMENT ON SCHEMA, DATABASE, ROLE and EXTENSION.

impl Ddl<'_> {
    async fn comment_on_extension(&mut self, name: &str, text: Option<String>) -> SqlResult<()> {
        let found = self.installed_extension(name).ok_or_else(|| no_object("extension", name))?;
        self.set_comment(found.oid, text).await
    }

    /// COMMENT ON DATABASE.
    async fn comment_on_database(&mut self, name: &str, text: Option<String>) -> SqlResult<()> {
        match self.view().catalog.database_named(name) {
            Some(database) => self.set_comment(database.oid, text).await,
            // A dump may name the database by its old name. A warning lets the restore go on, as in PostgreSQL.
            None => {
                self.tell(Severity::Warning, no_database(name));
                Ok(())
            }
        }
    }

    async fn comment_on_role(&mut self, role: &Role, text: Option<String>) -> SqlResult<()> {
        self.check_may_comment_on_role(role)?;
        self.write_comment(role.oid, text).await
    }
}
