//! CREATE, ALTER and DROP DATABASE.
//!
//! * `options`: what CREATE and ALTER DATABASE may say.
//! * `remove`: DROP DATABASE.

mod options;
mod remove;

use super::Ddl;
use super::drop::plain_name;
use super::messages::no_database;
use crate::access::refused;
use crate::session::errors::name_taken;
use catalog::{Database, Descriptor, Header, NameKind, public_schema};
use grammar::utility::DatabaseOption;
use options::{set_option, with_options};
use sqlparser::ast::ObjectName;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn create_database(
        &mut self,
        name: &ObjectName,
        if_not_exists: bool,
        options: &[DatabaseOption],
    ) -> SqlResult<()> {
        let name = plain_name(name);
        let owner = self.check_options(options)?;
        self.check_may_create_databases("permission denied to create database")?;

        // A role can make a database only for roles that it is a member of.
        self.view().need_membership(owner)?;

        if self.view().catalog.database_named(&name).is_some() {
            return self.skip_if_not_exists(name_taken(NameKind::Database, &name), if_not_exists);
        }

        let header = Header::new(self.new_oid().await?, 0, name).owned_by(owner);
        let mut database = Database { header, ..Database::default() };

        // The other options can only ask for what each database has, so they are not kept.
        for (name, value) in options {
            set_option(&mut database, name, value.as_deref())?;
        }

        // Each database begins with this schema, as in PostgreSQL.
        let public = public_schema(self.new_oid().await?, database.oid);
        self.create_owned(Descriptor::Database(Arc::new(database))).await?;
        self.create_owned(Descriptor::Schema(Arc::new(public))).await
    }

    pub(super) async fn rename_database(
        &mut self,
        name: &ObjectName,
        to: &ObjectName,
    ) -> SqlResult<()> {
        let database = self.existing_database(&plain_name(name))?;
        self.view().need_owner(database.oid)?;

        // PostgreSQL asks the owner for CREATEDB, too.
        self.check_may_create_databases("permission denied to rename database")?;

        if database.oid == self.shared.database {
            return Err(SqlError::not_supported("current database cannot be renamed"));
        }

        // Sessions remember the name of their database, so one in use cannot have another.
        self.check_not_in_use(&database, false).await?;

        let mut new = self.lock(database.oid).await?;
        let old = new.clone();
        if let Descriptor::Database(database) = &mut new {
            Arc::make_mut(database).name = plain_name(to);
        }
        self.replace(&old, new).await
    }

    /// ALTER DATABASE with options.
    pub(super) async fn alter_database(
        &mut self,
        name: &ObjectName,
        options: &[DatabaseOption],
    ) -> SqlResult<()> {
        let database = self.existing_database(&plain_name(name))?;
        self.view().need_owner(database.oid)?;

        // All options are checked on a copy before anything is locked.
        let changed = with_options(&database, options)?;
        if changed.is_closed && database.oid == self.shared.database {
            let message = "cannot disallow connections for current database";
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }

        let old = self.lock(database.oid).await?;
        let mut new = old.clone();
        if let Descriptor::Database(database) = &mut new {
            // Another session may have changed the rest of the descriptor since then.
            let database = Arc::make_mut(database);
            database.connection_limit = changed.connection_limit;
            database.is_closed = changed.is_closed;
            database.is_template = changed.is_template;
        }
        if new == old { Ok(()) } else { self.replace(&old, new).await }
    }

    pub(super) fn existing_database(&mut self, name: &str) -> SqlResult<Arc<Database>> {
        self.view().catalog.database_named(name).cloned().ok_or_else(|| no_database(name))
    }

    fn check_may_create_databases(&mut self, refusal: &str) -> SqlResult<()> {
        let view = self.view();
        let role = view.catalog.role(view.role);
        match role.is_some_and(|role| role.is_superuser || role.can_create_db) {
            true => Ok(()),
            false => Err(refused(refusal)),
        }
    }
}
