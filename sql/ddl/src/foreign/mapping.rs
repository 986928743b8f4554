//! CREATE, ALTER and DROP USER MAPPING.

use crate::{Ddl, is_missing};
use catalog::acl::{EVERYBODY, right};
use catalog::{Descriptor, ForeignOptions, ForeignServer, Header, Oid, UserMapping};
use grammar::utility::foreign::{MappingAction, ServerClause};
use grammar::utility::role::RoleName;
use sql::depend::{Address, USER_MAPPING};
use sql::foreign::options::Holder;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn change_mapping(
        &mut self,
        action: &MappingAction,
        role: &RoleName,
        on: &ServerClause,
    ) -> SqlResult<()> {
        let if_exists = matches!(action, MappingAction::Drop { if_exists: true });
        let (role, server) = match self.ends_of_mapping(role, on) {
            Ok(found) => found,
            Err(error) => {
                return self.skip_if_exists(error.clone(), if_exists && is_missing(&error));
            }
        };

        // A role that may use a server says itself how it logs in there.
        let view = self.view();
        if let Err(error) = view.need_owner(server.oid) {
            if role != view.role {
                return Err(error);
            }
            view.need_of(server.oid, right::USAGE)?;
        }

        let name = if role == EVERYBODY { "public".to_owned() } else { view.role_name(role) };
        let failure = |code, what| {
            let server = &server.name;
            SqlError::new(
                code,
                format!("user mapping for \"{name}\" {what} for server \"{server}\""),
            )
        };
        match (action, view.catalog.user_mapping(server.oid, role)) {
            (MappingAction::Create { .. }, None) => self.create_mapping(&server, role, on).await,
            (MappingAction::Create { if_not_exists }, Some(_)) => {
                let taken = failure(sqlstate::DUPLICATE_OBJECT, "already exists");
                self.skip_if_not_exists(taken, *if_not_exists)
            }
            (_, None) => self
                .skip_if_exists(failure(sqlstate::UNDEFINED_OBJECT, "does not exist"), if_exists),
            (MappingAction::Alter, Some(found)) => self.alter_mapping(&server, found.oid, on).await,
            (MappingAction::Drop { .. }, Some(found)) => {
                self.drop_with_dependents(&[Address::new(USER_MAPPING, found.oid)], false).await
            }
        }
    }

    fn ends_of_mapping(
        &mut self,
        role: &RoleName,
        on: &ServerClause,
    ) -> SqlResult<(Oid, Arc<ForeignServer>)> {
        let role = match role {
            RoleName::Public(_) => EVERYBODY,
            role => self.role_named(role)?.oid,
        };
        Ok((role, self.server_named(&on.server)?))
    }

    async fn create_mapping(
        &mut self,
        server: &ForeignServer,
        role: Oid,
        on: &ServerClause,
    ) -> SqlResult<()> {
        let none = ForeignOptions::default();
        let mapping = UserMapping {
            options: self.checked_options(server.wrapper, Holder::Mapping, &none, &on.options)?,
            header: Header::new(self.new_oid().await?, 0, "").owned_by(role),
            database: server.database,
            server: server.oid,
            ..UserMapping::default()
        };
        self.create_owned(mapping.into()).await
    }

    async fn alter_mapping(
        &mut self,
        server: &ForeignServer,
        oid: Oid,
        on: &ServerClause,
    ) -> SqlResult<()> {
        let old = self.lock(oid).await?;
        let mut new = old.clone();
        if let Descriptor::UserMapping(own) = &mut new {
            Arc::make_mut(own).options =
                self.checked_options(server.wrapper, Holder::Mapping, &own.options, &on.options)?;
        }
        self.replace(&old, new).await
    }
}
