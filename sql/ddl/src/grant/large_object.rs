//! Large objects: their privileges, owners and comments. They are no objects of the catalog: their lists lie with
//! their bytes.

use super::super::Ddl;
use super::change::Change;
use super::wanted::PrivilegeSet;
use crate::role::needs::names;
use catalog::acl::{self, AclKind};
use catalog::large_objects::{self as store, Address, LargeObject};
use catalog::{CatalogError, Database, Descriptor, Oid};
use grammar::utility::role::RoleName;
use sql::access::refused;
use sql::routine::large_objects::missing;
use sql::state::errors;
use std::sync::Arc;
use types::SqlResult;

impl Ddl<'_> {
    fn large_object(&self, oid: Oid) -> Address {
        Address { database: self.shared.database, oid }
    }

    async fn lock_large_object(&mut self, oid: Oid) -> SqlResult<LargeObject> {
        let at = self.large_object(oid);
        let found = store::lock(&mut self.tx.txn, at).await;
        let to_sql = |error: CatalogError| errors::from_catalog(error, &self.view.catalog);
        found.map_err(to_sql)?.ok_or_else(|| missing(oid))
    }

    fn save_large_object(&mut self, oid: Oid, object: &LargeObject) {
        let at = self.large_object(oid);
        store::save(&mut self.tx.txn, at, object);
    }

    pub(super) async fn grant_on_large_object(
        &mut self,
        oid: Oid,
        wanted: &PrivilegeSet,
        change: &Change,
    ) -> SqlResult<()> {
        let mut object = self.lock_large_object(oid).await?;
        let kind = AclKind::LargeObject;

        // An object without a list of its own has the usual privileges.
        let acl = object.acl.clone().unwrap_or_else(|| kind.default(object.owner));
        let privileges = wanted.for_whole(kind);

        let grantor = self.best_grantor(&acl, object.owner, privileges);
        let view = self.view();
        let has = |role: Oid| view.current().has(role);
        let holds_any = view.is_superuser || acl::held(&acl, &has, kind.all()) != 0;
        let name = format!("large object {oid}");
        let allowed =
            self.allowed(change, wanted.is_all, privileges, &grantor, holds_any, &oid.to_string());
        let allowed = allowed.ok_or_else(|| refused(format!("permission denied for {name}")))?;

        let changed = change.applied(&acl, object.owner, grantor.role, allowed)?;
        for role in changed.iter().map(|item| item.grantee).filter(|role| !names(&acl, *role)) {
            self.pin_dependency(role).await?;
        }
        object.acl = Some(changed);
        self.save_large_object(oid, &object);
        Ok(())
    }

    /// ALTER LARGE OBJECT … OWNER TO.
    pub(crate) async fn own_large_object(&mut self, oid: Oid, owner: &RoleName) -> SqlResult<()> {
        let owner = self.role_named(owner)?.oid;
        let mut object = self.owned_large_object(oid).await?;
        self.view().need_membership(owner)?;
        self.pin_dependency(owner).await?;

        // What the old owner has granted counts as granted by the new one.
        object.acl = object.acl.map(|acl| acl::with_owner(&acl, object.owner, owner));
        object.owner = owner;
        self.save_large_object(oid, &object);
        Ok(())
    }

    pub(crate) async fn comment_on_large_object(
        &mut self,
        oid: Oid,
        text: Option<String>,
    ) -> SqlResult<()> {
        let mut object = self.owned_large_object(oid).await?;
        object.comment = text;
        self.save_large_object(oid, &object);

        let is_noted = |database: &Arc<Database>| database.has_large_object_comments;
        if object.comment.is_none()
            || self.view().catalog.database(self.shared.database).is_some_and(is_noted)
        {
            return Ok(());
        }
        let old = self.lock(self.shared.database).await?;
        let Descriptor::Database(database) = &old else { return Ok(()) };
        let new = Database { has_large_object_comments: true, ..Database::clone(database) };
        self.replace(&old, new.into()).await
    }

    /// Those of a database that a role owns, or whose privileges name it.
    pub(crate) async fn large_objects_naming(
        &mut self,
        database: Oid,
        role: Oid,
    ) -> SqlResult<Vec<(Address, LargeObject)>> {
        let all = store::all(&mut self.tx.txn, database).await;
        let all = all.map_err(|error| self.catalog_error(error))?;
        let found = all.into_iter().filter(|(_, object)| {
            object.owner == role || object.acl.as_ref().is_some_and(|acl| names(acl, role))
        });
        Ok(found.map(|(oid, object)| (Address { database, oid }, object)).collect())
    }

    /// Changes those of this database that name a role, and removes those for which `keep` is false.
    pub(crate) async fn retain_large_objects(
        &mut self,
        role: Oid,
        keep: impl Fn(&mut LargeObject) -> bool,
    ) -> SqlResult<()> {
        for (at, _) in self.large_objects_naming(self.shared.database, role).await? {
            let found = store::lock(&mut self.tx.txn, at).await;
            if let Some(mut object) = found.map_err(|error| self.catalog_error(error))? {
                match keep(&mut object) {
                    true => store::save(&mut self.tx.txn, at, &object),
                    false => {
                        let removed = store::remove(&mut self.tx.txn, at, &object).await;
                        removed.map_err(|error| self.catalog_error(error))?;
                    }
                }
            }
        }
        Ok(())
    }

    /// Those of a database that goes.
    pub(crate) async fn drop_large_objects(&mut self, database: Oid) -> SqlResult<()> {
        let all = store::all(&mut self.tx.txn, database).await;
        let to_sql = |error: CatalogError| errors::from_catalog(error, &self.view.catalog);
        for (oid, _) in all.map_err(to_sql)? {
            let at = Address { database, oid };
            let found = store::lock(&mut self.tx.txn, at).await;
            if let Some(object) = found.map_err(to_sql)? {
                store::remove(&mut self.tx.txn, at, &object).await.map_err(to_sql)?;
            }
        }
        Ok(())
    }

    async fn owned_large_object(&mut self, oid: Oid) -> SqlResult<LargeObject> {
        let object = self.lock_large_object(oid).await?;
        match self.view().current().has(object.owner) {
            true => Ok(object),
            false => Err(refused(format!("must be owner of large object {oid}"))),
        }
    }
}
