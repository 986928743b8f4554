//! Roles by the names that statements give them.

use super::super::Ddl;
use super::reserved;
use catalog::Role;
use grammar::ast::Ident;
use grammar::utility::role::RoleName;
use sql::common::names::fold;
use sql::common::place::placed;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// An existing role.
    pub(crate) fn role_named(&mut self, name: &RoleName) -> SqlResult<Arc<Role>> {
        let view = self.view();
        let found = match name {
            // No role can have the name `public`, so this word finds none.
            RoleName::Named(name) | RoleName::Public(name) => {
                let name = fold(name);
                let found = view.catalog.role_named(&name).cloned();
                return found.ok_or_else(|| no_role(&name));
            }
            RoleName::Current => view.role,
            RoleName::Session => self.shared.guc.lock().derived().identity.session,
        };
        view.catalog.role(found).cloned().ok_or_else(|| no_role(&found.to_string()))
    }

    /// Several existing roles.
    pub(crate) fn roles_named(&mut self, names: &[RoleName]) -> SqlResult<Vec<Arc<Role>>> {
        names.iter().map(|name| self.role_named(name)).collect()
    }

    /// The name of a role that is still to be made.
    pub(super) fn new_role_name(&self, name: &RoleName) -> SqlResult<String> {
        let at = |error: SqlError, name: &Ident| placed(error, self.sql, |p| p.at(name.span));
        let word = match name {
            RoleName::Public(name) => return Err(at(reserved("public"), name)),
            // `SET ROLE none` has a meaning of its own.
            RoleName::Named(name) if fold(name) == "none" => {
                return Err(at(reserved("none"), name));
            }
            RoleName::Named(name) if fold(name).starts_with("pg_") => {
                return Err(reserved(&fold(name))
                    .with_detail("Role names starting with \"pg_\" are reserved."));
            }
            RoleName::Named(name) => return Ok(fold(name)),
            RoleName::Current => "CURRENT_USER",
            RoleName::Session => "SESSION_USER",
        };
        let message = format!("{word} cannot be used as a role name here");
        Err(SqlError::new(sqlstate::RESERVED_NAME, message))
    }
}

/// `role "r" does not exist`.
pub(super) fn no_role(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("role \"{name}\" does not exist"))
}
