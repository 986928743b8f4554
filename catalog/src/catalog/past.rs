//! The catalog of an earlier time.

use super::Catalog;
use super::load::with_builtin;
use crate::{CatalogError, store};
use base::Timestamp;
use schema::CatalogSnapshot;
use schema::descriptor::{Descriptor, Oid};
use std::collections::BTreeMap;
use std::sync::Arc;
use txn::Isolation;

impl Catalog {
    /// Reads all objects as they were at a timestamp. Their types do not become known to the process.
    pub async fn as_of(&self, at: Timestamp) -> Result<CatalogSnapshot, CatalogError> {
        let mut txn = self.client.begin(Isolation::RepeatableRead, true);
        txn.set_snapshot(at);
        Ok(with_builtin(store::load(&mut txn).await?, &self.builtin))
    }

    /// The same, without reading all objects if none has changed since.
    pub async fn known_as_of(&self, at: Timestamp) -> Result<Arc<CatalogSnapshot>, CatalogError> {
        self.load(at).await?;
        let (loaded, current) = self.versioned();
        match (self.changed_at()..=loaded).contains(&at) {
            true => Ok(current),
            false => self.as_of(at).await.map(Arc::new),
        }
    }
}

/// An earlier catalog with the roles, owners and privileges of now, for a session of `login` that acts as `reader`. The
/// result is private, so no other session gets its plans.
pub fn with_present_privileges(
    then: &CatalogSnapshot,
    now: &CatalogSnapshot,
    login: Oid,
    reader: Oid,
) -> CatalogSnapshot {
    let is_superuser = now.role(reader).is_some_and(|role| role.is_superuser);
    let roles = now.roles().filter(|role| !is_superuser || [login, reader].contains(&role.oid));
    let mut changes: BTreeMap<Oid, Option<Descriptor>> =
        roles.map(|role| (role.oid, Some(Descriptor::Role(role.clone())))).collect();

    // A superuser gets the privileges of then, for `pg_dump`.
    if !is_superuser {
        for old in then.changed_since(now).filter(|old| !matches!(old, Descriptor::Role(_))) {
            changes.insert(old.oid(), Some(restricted(old.clone(), now.object(old.oid()))));
        }
        // What policies look up in other tables may have changed, too.
        for table in now.tables().filter(|table| table.row_security) {
            if let Some(old) = then.object(table.oid) {
                changes.insert(table.oid, Some(restricted(old.clone(), now.object(table.oid))));
            }
        }
    }
    then.with_changes(&changes)
}

/// An object with the owner and the privileges of now. Where these cannot be carried back, only the owner has any.
fn restricted(mut old: Descriptor, new: Option<&Descriptor>) -> Descriptor {
    if let Some(new) = new.map(Descriptor::header) {
        let header = old.header_mut();
        (header.owner, header.acl) = (new.owner, new.acl.clone());
    }

    match (&mut old, new) {
        (Descriptor::Table(old), new) => {
            let old = Arc::make_mut(old);
            let new =
                new.and_then(|new| if let Descriptor::Table(new) = new { Some(new) } else { None });
            if let Some(new) = new {
                (old.row_security, old.force_row_security) =
                    (new.row_security, new.force_row_security);
            }

            let open = new.filter(|new| !new.row_security);
            old.header.acl.take_if(|_| open.is_none());
            for column in &mut old.columns {
                let same = open.and_then(|new| new.columns.iter().find(|new| new.id == column.id));
                column.acl = same.and_then(|new| new.acl.clone());
            }
        }
        // The earlier query may show more than the present one.
        (Descriptor::View(old), new) => {
            let old = Arc::make_mut(old);
            let is_same = matches!(new, Some(Descriptor::View(new)) if new.has_same_query(old) && new.options == old.options);
            old.header.acl.take_if(|_| !is_same);
            old.columns.iter_mut().for_each(|column| column.acl = None);
        }
        (Descriptor::Function(old), _) if old.is_security_definer => {
            Arc::make_mut(old).header.acl = Some(Vec::new())
        }
        (Descriptor::Database(old), Some(Descriptor::Database(new))) => {
            Arc::make_mut(old).built_in.clone_from(&new.built_in)
        }
        (Descriptor::Sequence(old), None) => Arc::make_mut(old).header.acl = None,
        _ => {}
    }
    old
}
