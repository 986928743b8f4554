//! GRANT and REVOKE of privileges.
//!
//! A statement names objects ([`target`]) and privileges ([`wanted`]); each object's list is then changed by
//! itself ([`change`]), as the role with the best right to do so.

mod change;
mod columns;
mod defaults;
mod large_object;
mod row_type;
mod target;
mod wanted;

pub(crate) use change::dependent_privileges;
pub(crate) use defaults::is_usual;

use super::Ddl;
use catalog::Oid;
use catalog::acl::EVERYBODY;
use change::Change;
use grammar::utility::grant::{Grant, GrantKind, GrantTarget};
use grammar::utility::role::RoleName;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// Carries out GRANT, REVOKE or ALTER DEFAULT PRIVILEGES.
    pub(super) async fn grant(&mut self, grant: &Grant) -> SqlResult<()> {
        // PostgreSQL accepts GRANTED BY for the current role only.
        if let Some(by) = &grant.by
            && self.role_named(by)?.oid != self.view().role
        {
            return Err(SqlError::not_supported("grantor must be current user"));
        }

        let grantees = self.grantees(&grant.roles)?;
        if let GrantTarget::Future { kind, owners, schemas } = &grant.on {
            return self.change_defaults(grant, *kind, &grantees, owners, schemas).await;
        }

        if let GrantTarget::Objects(GrantKind::Tablespace, names) = &grant.on {
            for name in names {
                self.prepare_grant(&crate::drop::plain_name(name)).await?;
            }
        }

        let targets = self.grant_targets(&grant.on)?;
        let wanted = wanted::of(grant, &self.view)?;
        let change = Change::of(grant, grantees, self.view.version);

        // Large objects are not in the catalog, so `targets` has none of them.
        if let GrantTarget::LargeObjects(oids) = &grant.on {
            for oid in oids {
                self.grant_on_large_object(*oid, &wanted, &change).await?;
            }
        }
        for target in targets {
            self.grant_on(target, &wanted, &change).await?;
        }
        Ok(())
    }

    /// The roles of TO and FROM, PUBLIC among them.
    fn grantees(&mut self, names: &[RoleName]) -> SqlResult<Vec<Oid>> {
        let grantee = |name: &RoleName| match name {
            RoleName::Public(_) => Ok(EVERYBODY),
            name => self.role_named(name).map(|role| role.oid),
        };
        names.iter().map(grantee).collect()
    }
}

/// What has no such privileges: 0LP01.
fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_GRANT_OPERATION, message)
}
