//! One object's list after GRANT or REVOKE.

mod built_in;
mod grantor;
mod object;

use super::invalid;
use catalog::acl::{self, AclChange, AclError, EVERYBODY};
use catalog::{AclItem, Oid};
use grammar::utility::grant::Grant;
use types::{SqlError, SqlResult, sqlstate};

/// What a statement does to every list.
#[derive(Clone, Debug)]
pub(super) struct Change {
    pub(super) is_grant: bool,
    /// WITH GRANT OPTION, GRANT OPTION FOR.
    pub(super) grant_option: bool,
    pub(super) cascade: bool,
    pub(super) grantees: Vec<Oid>,
}

impl Change {
    pub(super) fn of(grant: &Grant, grantees: Vec<Oid>) -> Change {
        let &Grant { is_grant, grant_option, cascade, .. } = grant;
        Change { is_grant, grant_option, cascade, grantees }
    }

    /// A list after the change of these privileges.
    pub(super) fn applied(
        &self,
        acl: &[AclItem],
        owner: Oid,
        grantor: Oid,
        privileges: u32,
    ) -> SqlResult<Vec<AclItem>> {
        let mut acl = acl.to_vec();
        for grantee in &self.grantees {
            if self.is_grant && self.grant_option && *grantee == EVERYBODY {
                return Err(invalid("grant options can only be granted to roles"));
            }

            // REVOKE takes the grant option along with the privilege; GRANT OPTION FOR takes the
            // option alone.
            let item = AclItem {
                grantee: *grantee,
                grantor,
                privileges: if self.is_grant || !self.grant_option { privileges } else { 0 },
                grant_options: if !self.is_grant || self.grant_option { privileges } else { 0 },
            };
            let change = AclChange { is_grant: self.is_grant, item, cascade: self.cascade };
            acl = acl::changed(&acl, owner, &change).map_err(refused_change)?;
        }

        Ok(acl)
    }
}

fn refused_change(error: AclError) -> SqlError {
    match error {
        AclError::Dependent => {
            let message = "dependent privileges exist";
            SqlError::new(sqlstate::DEPENDENT_OBJECTS_STILL_EXIST, message)
                .with_hint("Use CASCADE to revoke them too.")
        }
        AclError::Circular => invalid("grant options cannot be granted back to your own grantor"),
    }
}
