//! REASSIGN OWNED and DROP OWNED.

use super::super::Ddl;
use super::needs::reasons;
use crate::grant::is_usual;
use catalog::acl::{AclChange, changed, with_owner};
use catalog::{AclItem, Descriptor, Oid, Role};
use grammar::utility::role::RoleName;
use sql::access::refused;
use sql::access::role_dependencies::database_of;
use sql::depend::{Address, STATISTICS};
use std::sync::Arc;
use types::SqlResult;

impl Ddl<'_> {
    /// REASSIGN OWNED.
    pub(super) async fn reassign_owned(
        &mut self,
        from: &[RoleName],
        to: &RoleName,
    ) -> SqlResult<()> {
        let from = self.roles_named(from)?;
        self.check_acts_for(&from, "reassign")?;
        let to = self.role_named(to)?;
        self.check_acts_for(std::slice::from_ref(&to), "reassign")?;

        // Databases are given away too, whichever of them the session is in.
        for oid in self.owned_by(&from, true) {
            // How one role logs in elsewhere is nothing that another one could own.
            if self.view().catalog.get::<catalog::UserMapping>(oid).is_none() {
                self.check_foreign_owner(oid, &to)?;
                if self.view().catalog.relation_by_oid(oid).is_some() {
                    self.fence_shared(oid, catalog::TableLock::AccessExclusive).await?;
                }
                self.give(oid, to.oid).await?;
            }
        }

        for role in &from {
            self.reassign_statistics(role.oid, to.oid).await?;
            self.retain_large_objects(role.oid, |object| {
                if object.owner == role.oid && role.oid != to.oid {
                    object.acl = object.acl.as_ref().map(|acl| with_owner(acl, role.oid, to.oid));
                    object.owner = to.oid;
                }
                true
            })
            .await?;
        }
        Ok(())
    }

    async fn reassign_statistics(&mut self, from: Oid, to: Oid) -> SqlResult<()> {
        for (table, _) in self.statistics_owned_by(from) {
            let old = self.lock_table(table).await?;
            let mut new = (*old).clone();
            for object in new.statistics.iter_mut().filter(|own| own.owner == from) {
                object.owner = to;
            }
            self.replace_table(&old, new).await?;
        }
        Ok(())
    }

    /// The statistics objects of a role in this database, each behind its table.
    fn statistics_owned_by(&mut self, role: Oid) -> Vec<(Oid, Oid)> {
        let view = self.view();
        let mut out = Vec::new();
        for table in view.catalog.tables() {
            let owned = table.statistics.iter().filter(|own| own.owner == role);
            out.extend(owned.map(|own| (table.oid, own.oid)));
        }
        out.retain(|(table, _)| {
            let database = view.catalog.object(*table).and_then(|own| database_of(&view, own));
            database == Some(view.shared.database)
        });
        out
    }

    /// DROP OWNED: drops what roles own in this database, and takes their privileges.
    pub(super) async fn drop_owned(&mut self, roles: &[RoleName], cascade: bool) -> SqlResult<()> {
        let roles = self.roles_named(roles)?;
        self.check_acts_for(&roles, "drop")?;
        for role in &roles {
            self.take_privileges(role.oid).await?;
            self.revoke_grants_by(role.oid).await?;
            self.take_built_in_privileges(role.oid).await?;
            self.retain_large_objects(role.oid, |object| {
                object.acl = object.acl.as_ref().map(|acl| without(acl, object.owner, role.oid));
                object.owner != role.oid
            })
            .await?;
        }

        // DROP OWNED leaves databases alone.
        let owned = self.owned_by(&roles, false);
        let catalog = self.view().catalog.clone();
        let objects = owned.iter().filter_map(|oid| catalog.object(*oid));
        let alone = objects.filter(|object| !goes_with_table(object, &owned));
        let mut named: Vec<Address> =
            alone.map(|object| Address::new(object.class(), object.oid())).collect();

        for role in &roles {
            let statistics = self.statistics_owned_by(role.oid).into_iter();
            let alone = statistics.filter(|(table, _)| !owned.contains(table));
            named.extend(alone.map(|(_, oid)| Address::new(STATISTICS, oid)));
        }
        self.drop_with_dependents(&named, cascade).await
    }

    fn check_acts_for(&mut self, roles: &[Arc<Role>], what: &str) -> SqlResult<()> {
        let view = self.view();
        match roles.iter().all(|role| view.current().has(role.oid)) {
            true => Ok(()),
            false => Err(refused(format!("permission denied to {what} objects"))),
        }
    }

    /// What roles own in this database; with `databases` also those.
    fn owned_by(&mut self, roles: &[Arc<Role>], databases: bool) -> Vec<Oid> {
        let view = self.view();
        let is_owned = |object: &&Descriptor| {
            roles.iter().any(|role| Some(role.oid) == object.owning_role())
                && match database_of(&view, object) {
                    None => {
                        databases
                            && matches!(object, Descriptor::Database(_) | Descriptor::Tablespace(_))
                    }
                    Some(database) => database == view.shared.database,
                }
        };
        view.catalog.objects().filter(is_owned).map(Descriptor::oid).collect()
    }

    /// Takes all privileges from a role: those for objects of this database, and for databases.
    async fn take_privileges(&mut self, role: Oid) -> SqlResult<()> {
        let view = self.view();
        let concerns = |object: &&Descriptor| {
            let is_here = database_of(&view, object).is_none_or(|db| db == view.shared.database);
            is_here && object.header().owner != role && !reasons(object, role).is_empty()
        };
        let concerned: Vec<Oid> =
            view.catalog.objects().filter(concerns).map(Descriptor::oid).collect();

        for oid in concerned {
            let mut new = self.lock(oid).await?;
            let old = new.clone();
            let owner = old.header().owner;

            forget(&mut new, owner, role);
            self.replace(&old, new).await?;
        }

        self.take_defaults(role).await
    }

    /// Those for objects of the system, which lie with the database.
    async fn take_built_in_privileges(&mut self, role: Oid) -> SqlResult<()> {
        let database = self.view().catalog.database(self.shared.database).cloned();
        if role == catalog::POSTGRES_ROLE
            || database.is_none_or(|database| database.built_in.is_empty())
        {
            return Ok(());
        }

        let old = self.lock(self.shared.database).await?;
        let mut new = old.clone();
        if let Descriptor::Database(database) = &mut new {
            for own in &mut Arc::make_mut(database).built_in {
                own.acl = without(&own.acl, catalog::POSTGRES_ROLE, role);
            }
        }
        if new == old { Ok(()) } else { self.replace(&old, new).await }
    }

    /// Defaults for what the role would make, and for what others will.
    async fn take_defaults(&mut self, role: Oid) -> SqlResult<()> {
        let view = self.view();
        let database = self.shared.database;
        let roles: Vec<Arc<Role>> = view.catalog.roles().cloned().collect();
        for other in roles.iter().filter(|other| !other.default_acls.is_empty()) {
            self.change_role(other, |other| {
                let is_own = other.oid == role;
                let owner = other.oid;

                // What is left may say no more than what holds without it.
                other.default_acls.retain_mut(|known| {
                    if known.database != database {
                        return true;
                    }
                    known.acl.retain(|item| item.grantee != role);
                    !is_own && !is_usual(owner, known)
                });
            })
            .await?;
        }
        Ok(())
    }
}

/// Takes a role out of the lists of an object, and of its columns and policies.
fn forget(object: &mut Descriptor, owner: Oid, role: Oid) {
    let take = |acl: &mut Option<Vec<AclItem>>| {
        if let Some(acl) = acl {
            *acl = without(acl, owner, role);
        }
    };
    take(&mut object.header_mut().acl);
    take(&mut object.header_mut().row_type_acl);

    // Columns have lists of their own, which are never empty.
    let take_of_column = |acl: &mut Option<Vec<AclItem>>| {
        take(acl);
        acl.take_if(|acl| acl.is_empty());
    };
    match object {
        Descriptor::Table(table) => {
            let table = Arc::make_mut(table);
            table.columns.iter_mut().for_each(|c| take_of_column(&mut c.acl));

            // A policy for this role alone goes.
            table.policies.retain(|policy| policy.roles != [role]);
            table.policies.iter_mut().for_each(|p| p.roles.retain(|r| *r != role));
        }
        Descriptor::View(view) => {
            Arc::make_mut(view).columns.iter_mut().for_each(|c| take_of_column(&mut c.acl));
        }
        _ => {}
    }
}

/// A list without a role, and without what rests on its options.
fn without(acl: &[AclItem], owner: Oid, role: Oid) -> Vec<AclItem> {
    let mut acl = acl.to_vec();

    // A REVOKE with CASCADE can remove several entries, so the list is searched again.
    while let Some(item) = acl.iter().find(|item| item.grantee == role).copied() {
        match changed(&acl, owner, &AclChange { is_grant: false, item, cascade: true }) {
            Ok(less) => acl = less,
            Err(_) => break,
        }
    }
    acl
}

/// True for the sequence of a column of one of these tables.
fn goes_with_table(object: &Descriptor, tables: &[Oid]) -> bool {
    // It goes with its column.
    let Descriptor::Sequence(sequence) = object else { return false };
    sequence.owned_by.is_some_and(|column| tables.contains(&column.table))
}
