//! GRANT and REVOKE on a function or a type of the system.

use super::Change;
use crate::access::{built_in, denied};
use crate::ddl::Ddl;
use crate::ddl::grant::wanted::Wanted;
use catalog::{BuiltInAcl, Descriptor, Oid, POSTGRES_ROLE};
use std::sync::Arc;
use types::SqlResult;

impl Ddl<'_> {
    /// The lists of objects of the system lie with the database.
    pub(super) async fn grant_on_built_in(
        &mut self,
        (class, oid): (Oid, Oid),
        wanted: &Wanted,
        change: &Change,
    ) -> SqlResult<()> {
        let kind = built_in::kind(class);
        let privileges = wanted.for_whole(kind);
        let view = self.view();
        let acl = view.built_in_acl(class, oid);

        // Built-in objects belong to the role `postgres`.
        let grantor = self.best_grantor(&acl, POSTGRES_ROLE, privileges);
        let holds_any = view.may_use_built_in(view.current(), class, oid);
        let (word, name) = built_in::described(class, oid);
        let allowed = self.allowed(change, wanted.is_all, privileges, &grantor, holds_any, &name);
        let allowed = allowed.ok_or_else(|| denied(word, &name))?;
        let acl = change.applied(&acl, POSTGRES_ROLE, grantor.role, allowed)?;

        // Each database has lists of its own for the functions and types of the system.
        let old = self.lock(self.shared.database).await?;
        let mut new = old.clone();
        if let Descriptor::Database(database) = &mut new {
            let list = &mut Arc::make_mut(database).built_in;
            list.retain(|known| (known.class, known.oid) != (class, oid));
            list.push(BuiltInAcl { class, oid, acl, ..BuiltInAcl::default() });
        }
        if new == old { Ok(()) } else { self.replace(&old, new).await }
    }
}
