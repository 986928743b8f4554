//! CREATE, ALTER and DROP TABLESPACE.

mod options;
mod tables;

use super::Ddl;
use catalog::{Descriptor, Header, NameKind, Oid, PG_DEFAULT, PG_GLOBAL, Tablespace};
use grammar::ast::StorageParameter;
use grammar::utility::role::RoleName;
use grammar::utility::tablespace::{TablespaceAction as Action, TablespaceCommand};
use sql::access::refused;
use sql::common::missing::no_object;
use sql::common::names::fold;
use sql::state::errors::name_taken;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn tablespace_command(
        &mut self,
        command: &TablespaceCommand,
    ) -> SqlResult<()> {
        let name = fold(&command.name);
        match &command.action {
            Action::Create { owner, location, options } => {
                self.create_tablespace(name, owner.as_ref(), location, options).await
            }
            Action::Drop { if_exists } => self.drop_tablespace(&name, *if_exists).await,
            Action::Set(given) => {
                self.change_tablespace(&name, |own| options::set(own, given)).await
            }
            Action::Reset(given) => {
                self.change_tablespace(&name, |own| options::reset(own, given)).await
            }

            Action::Rename(to) => {
                let (oid, to) = (self.owned_tablespace(&name).await?, fold(to));
                self.check_tablespace_name(&to)?;
                if oid == PG_DEFAULT {
                    return Err(SqlError::not_supported(
                        "tablespace \"pg_default\" cannot be renamed",
                    ));
                }
                let rename = |own: &mut Tablespace| {
                    own.header.name = to;
                    Ok(())
                };
                self.change_tablespace(&name, rename).await
            }

            Action::Give(to) => {
                let (oid, to) = (self.owned_tablespace(&name).await?, self.role_named(to)?);
                self.check_may_own(oid, &to)?;
                self.give(oid, to.oid).await
            }
            Action::Comment(text) => {
                let oid = self.owned_tablespace(&name).await?;
                self.set_comment(oid, text.clone()).await
            }
        }
    }

    async fn create_tablespace(
        &mut self,
        name: String,
        owner: Option<&RoleName>,
        location: &str,
        given: &[StorageParameter],
    ) -> SqlResult<()> {
        if !self.view().is_superuser {
            let error = refused(format!("permission denied to create tablespace \"{name}\""));
            return Err(error.with_hint("Must be superuser to create a tablespace."));
        }
        let owner = match owner {
            Some(owner) => self.role_named(owner)?.oid,
            None => self.view().role,
        };
        if location.contains('\'') {
            let message = "tablespace location cannot contain single quotes";
            return Err(SqlError::new(sqlstate::INVALID_NAME, message));
        }
        if !location.is_empty() && !location.starts_with('/') {
            let message = "tablespace location must be an absolute path";
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }
        self.check_tablespace_name(&name)?;

        let header = Header::new(self.new_oid().await?, 0, name).owned_by(owner);
        let mut new = Tablespace { header, location: location.to_owned(), ..Tablespace::default() };
        options::set(&mut new, given)?;
        self.check_rule(&new).await?;
        if !location.is_empty() {
            // Dumps of all databases name PostgreSQL's directories, and have to load.
            let message =
                "the location is only recorded: each node keeps all rows in its data directory";
            self.tell(
                types::Severity::Notice,
                SqlError::new(sqlstate::SUCCESSFUL_COMPLETION, message),
            );
        }
        self.create_owned(new.into()).await
    }

    fn check_tablespace_name(&mut self, name: &str) -> SqlResult<()> {
        if name.starts_with("pg_") {
            let error = SqlError::new(
                sqlstate::RESERVED_NAME,
                format!("unacceptable tablespace name \"{name}\""),
            );
            return Err(error.with_detail("The prefix \"pg_\" is reserved for system tablespaces."));
        }
        match self.view().catalog.tablespace_named(name) {
            Some(_) => Err(name_taken(NameKind::Tablespace, name)),
            None => Ok(()),
        }
    }

    pub(super) fn existing_tablespace(&mut self, name: &str) -> SqlResult<Arc<Tablespace>> {
        self.view().catalog.tablespace_named(name).ok_or_else(|| no_object("tablespace", name))
    }

    /// One that the role may change. It has a descriptor afterwards.
    async fn owned_tablespace(&mut self, name: &str) -> SqlResult<Oid> {
        let (found, view) = (self.existing_tablespace(name)?, self.view());
        if !view.is_superuser && !view.current().has(found.owner) {
            return Err(refused(format!("must be owner of tablespace {name}")));
        }
        if found.oid == PG_GLOBAL {
            let error = SqlError::not_supported("tablespace \"pg_global\" cannot be changed");
            return Err(error.with_hint("The system tables follow pg_default."));
        }
        self.store_default_tablespace(found.oid).await?;
        Ok(found.oid)
    }

    /// Gives `pg_default` its descriptor, if that is meant and has none.
    pub(super) async fn store_default_tablespace(&mut self, oid: Oid) -> SqlResult<()> {
        match oid == PG_DEFAULT && self.view().catalog.object(oid).is_none() {
            true => match self.create_owned(Tablespace::built_in(oid).into()).await {
                // Another session was first.
                Err(error) if error.code == sqlstate::DUPLICATE_OBJECT => {
                    self.catch_up().await?;
                    Err(self.outdated())
                }
                other => other,
            },
            false => Ok(()),
        }
    }

    async fn change_tablespace(
        &mut self,
        name: &str,
        change: impl FnOnce(&mut Tablespace) -> SqlResult<()>,
    ) -> SqlResult<()> {
        let oid = self.owned_tablespace(name).await?;
        let old = self.lock(oid).await?;
        let Descriptor::Tablespace(known) = &old else { return Err(no_object("tablespace", name)) };

        let mut new = Tablespace::clone(known);
        change(&mut new)?;
        if new.rule() != known.rule() {
            self.check_rule(&new).await?;
        }
        if new == **known {
            return Ok(());
        }
        let before = self.view().catalog.clone();
        self.replace(&old, new.into()).await?;
        self.fence_newly_confined(&before).await
    }

    async fn drop_tablespace(&mut self, name: &str, if_exists: bool) -> SqlResult<()> {
        let found = match self.existing_tablespace(name) {
            Ok(found) => found,
            Err(missing) => return self.skip_if_exists(missing, if_exists),
        };
        let view = self.view();
        if !view.is_superuser && !view.current().has(found.owner) {
            return Err(refused(format!("must be owner of tablespace {name}")));
        }
        if [PG_DEFAULT, PG_GLOBAL].contains(&found.oid) {
            return Err(refused(format!("permission denied for tablespace {name}")));
        }

        // Who puts something into it pins it, and may have committed meanwhile.
        self.fence_dropped(&[found.oid]).await?;
        let old = self.lock(found.oid).await?;
        let engine = &self.shared.engine;
        engine.catalog().catch_up().await.map_err(|error| self.catalog_error(error))?;
        let (committed, own) = (engine.catalog().current(), self.view().catalog.clone());
        let is_kept = |user: &&Descriptor| !self.tx.changes.has_changed(user.oid());
        if committed
            .referencing(found.oid)
            .filter(is_kept)
            .chain(own.referencing(found.oid))
            .next()
            .is_some()
        {
            let message = format!("tablespace \"{name}\" is not empty");
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        }
        self.remove(&old);
        Ok(())
    }

    /// Refuses regions in which the cluster cannot keep its voters.
    async fn check_rule(&mut self, tablespace: &Tablespace) -> SqlResult<()> {
        if tablespace.regions.is_empty() {
            return Ok(());
        }
        let obstacle = self.shared.engine.client().obstacle_to(&tablespace.rule()).await;
        let Some(obstacle) = obstacle.map_err(|error| self.kv(error))? else { return Ok(()) };
        let message = format!("tablespace \"{}\" cannot have these regions", tablespace.name);
        Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
            .with_detail(format!("The cluster cannot follow the rule: {obstacle}."))
            .with_hint("Start nodes with --region, or name regions that sharddb.nodes shows."))
    }
}
