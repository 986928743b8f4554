//! GRANT and REVOKE on the row type of a table or view.

use super::change::Change;
use super::wanted::PrivilegeSet;
use crate::Ddl;
use catalog::Oid;
use catalog::acl::AclKind;
use sql::access::{denied, row_type};
use types::SqlResult;

impl Ddl<'_> {
    pub(super) async fn grant_on_row_type(
        &mut self,
        relation: Oid,
        wanted: &PrivilegeSet,
        change: &Change,
    ) -> SqlResult<()> {
        let old = self.lock(relation).await?;
        let (acl, owner, name) = (row_type::acl_of(&old), old.header().owner, old.name());

        let privileges = wanted.for_whole(AclKind::Type);
        let grantor = self.best_grantor(&acl, owner, privileges);
        let view = self.view();
        let holds_any =
            [false, true].iter().any(|option| row_type::has_usage(view.current(), &old, *option));
        let allowed = self.allowed(change, wanted.is_all, privileges, &grantor, holds_any, name);
        let allowed = allowed.ok_or_else(|| denied("type", name))?;

        let mut new = old.clone();
        new.header_mut().row_type_acl = Some(change.applied(&acl, owner, grantor.role, allowed)?);
        if new == old { Ok(()) } else { self.replace(&old, new).await }
    }
}
