//! GRANT and REVOKE on an object of the catalog.

use super::Change;
use crate::access::{acl_kind, acl_of, denied, word};
use crate::ddl::Ddl;
use crate::ddl::grant::columns;
use crate::ddl::grant::target::Target;
use crate::ddl::grant::wanted::{Wanted, invalid_privilege};
use catalog::acl::{AclKind, RIGHTS};
use catalog::{AclItem, Descriptor, TableKind};
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(in crate::ddl::grant) async fn grant_on(
        &mut self,
        target: Target,
        wanted: &Wanted,
        change: &Change,
    ) -> SqlResult<()> {
        let unchangeable =
            || SqlError::not_supported("privileges of built-in objects cannot be changed");
        let oid = match target {
            Target::Object(oid) => oid,
            Target::BuiltIn(class, oid) => {
                return self.grant_on_built_in((class, oid), wanted, change).await;
            }
            // All roles have these privileges already.
            Target::Free => return if change.is_grant { Ok(()) } else { Err(unchangeable()) },
        };

        if let Some(Descriptor::Table(table)) = self.view().catalog.object(oid)
            && table.kind == TableKind::Virtual
        {
            return Err(unchangeable());
        }

        let mut new = self.lock(oid).await?;
        let old = new.clone();
        let Some(kind) = acl_kind(&old) else {
            return Err(SqlError::internal(format!("a {} has no privileges", word(&old))));
        };
        let whole = self.possible(&old, kind.all(), wanted)?;

        if whole != 0 {
            let acl = self.changed_acl(&old, (kind, whole), wanted.is_all, change)?;
            new.header_mut().acl = Some(acl);
        }

        // What is taken for all columns is taken for each.
        let columns = columns::concerned(&old, wanted, whole, change.is_grant)?;
        for (at, privileges, is_named) in columns {
            self.grant_on_column(&mut new, at, privileges, is_named, change)?;
        }

        // A GRANT of what the role has already changes nothing.
        if new == old { Ok(()) } else { self.replace(&old, new).await }
    }

    /// The privileges for an object as a whole after a change of those that `whole` names.
    fn changed_acl(
        &mut self,
        object: &Descriptor,
        (kind, whole): (AclKind, u32),
        is_all: bool,
        change: &Change,
    ) -> SqlResult<Vec<AclItem>> {
        let (acl, owner) = (acl_of(object), object.header().owner);
        let grantor = self.best_grantor(&acl, owner, whole);
        let holds_any = self.holds_any(object, &acl, kind);
        let name = object.name().to_owned();
        let allowed = self.allowed(change, is_all, whole, &grantor, holds_any, &name);
        let allowed = allowed.ok_or_else(|| denied(word(object), &name))?;
        change.applied(&acl, owner, grantor.role, allowed)
    }

    /// The privileges for the object as a whole, as far as it has them. `all`: those that its kind has.
    fn possible(&self, object: &Descriptor, all: u32, wanted: &Wanted) -> SqlResult<u32> {
        if wanted.is_all {
            return Ok(all);
        }
        let beyond = wanted.whole & !all;
        if beyond == 0 {
            return Ok(wanted.whole);
        }
        if let Descriptor::Sequence(sequence) = object {
            // GRANT … ON TABLE names sequences too, as of old.
            let message = format!(
                "sequence \"{}\" only supports USAGE, SELECT, and UPDATE privileges",
                sequence.name
            );
            self.warn(sqlstate::INVALID_GRANT_OPERATION, message);
            return Ok(wanted.whole & all);
        }
        let name = RIGHTS[beyond.trailing_zeros() as usize].1;
        Err(invalid_privilege(name, "table"))
    }
}
