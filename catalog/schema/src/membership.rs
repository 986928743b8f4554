//! Which roles a role acts for: itself, and those that it is a member of.

use crate::builtin_roles::PG_DATABASE_OWNER;
use crate::descriptor::{Membership, Oid, Role};
use crate::snapshot::{CatalogSnapshot, POSTGRES_ROLE};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, PoisonError, RwLock};

/// A smaller set is found again more quickly than through a lock that all sessions share.
const CACHED_ROLES_MIN: usize = 8;
/// The cached sets hold at most so many roles together.
const CACHED_ROLES_MAX: usize = 1 << 20;

/// How far memberships count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Through {
    /// As far as roles inherit: whose privileges it has.
    Inheritance,
    /// Those with the SET option: whom it may become.
    SetRole,
    /// All of them.
    Any,
}

/// Roles in the order in which they were reached. It derefs to that list.
#[derive(Clone, Debug, Default)]
pub struct RoleSet {
    ordered: Vec<Oid>,
    members: BTreeSet<Oid>,
}

impl RoleSet {
    pub fn contains(&self, role: &Oid) -> bool {
        self.members.contains(role)
    }

    pub fn insert(&mut self, role: Oid) {
        if self.members.insert(role) {
            self.ordered.push(role);
        }
    }
}

impl std::ops::Deref for RoleSet {
    type Target = [Oid];
    fn deref(&self) -> &[Oid] {
        &self.ordered
    }
}

/// Large sets by member and database owner. Snapshots with the same roles share it.
#[derive(Debug, Default)]
pub(crate) struct RoleCache {
    sets: BTreeMap<(Oid, Oid, Through), Arc<RoleSet>>,
    roles: usize,
}

pub(crate) type SharedRoleCache = Arc<RwLock<RoleCache>>;

impl CatalogSnapshot {
    /// A role and those that it is a member of, itself first. In a database its owner is a member
    /// of `pg_database_owner`.
    pub fn roles_of(&self, member: Oid, database: Oid, through: Through) -> Arc<RoleSet> {
        let owner = self.database(database).map_or(0, |database| database.owner);
        let key = (member, owner, through);
        if let Some(few) = self.reachable_roles(key, CACHED_ROLES_MIN) {
            return Arc::new(few);
        }
        if let Some(found) =
            self.role_cache.read().unwrap_or_else(PoisonError::into_inner).sets.get(&key)
        {
            return found.clone();
        }

        let found = Arc::new(self.reachable_roles(key, usize::MAX).unwrap_or_default());
        let mut cache = self.role_cache.write().unwrap_or_else(PoisonError::into_inner);
        if cache.roles > CACHED_ROLES_MAX {
            *cache = RoleCache::default();
        }
        cache.roles += found.len();
        cache.sets.insert(key, found.clone());
        found
    }

    /// `None` if the search would follow more grants than this.
    fn reachable_roles(
        &self,
        (member, owner, through): (Oid, Oid, Through),
        mut grants_max: usize,
    ) -> Option<RoleSet> {
        // The list grows while it is walked: members of members count too, and each role once.
        let (mut found, mut at) = (RoleSet::default(), 0);
        found.insert(member);
        while let Some(role) = found.get(at).copied() {
            at += 1;
            let Some(known) = self.role(role) else { continue };
            grants_max = grants_max.checked_sub(known.memberships.len())?;
            let counts = |grant: &&Membership| match through {
                Through::Inheritance => grant.is_inherited_by(known),
                Through::SetRole => !grant.denies_set,
                Through::Any => true,
            };

            let implied = (role == owner)
                .then(|| Membership { role: PG_DATABASE_OWNER, ..Membership::default() });
            for other in
                known.memberships.iter().chain(&implied).filter(counts).map(|grant| grant.role)
            {
                found.insert(other);
            }
        }

        Some(found)
    }

    /// True when a role may grant another one: it has the ADMIN OPTION, itself or through others.
    pub fn is_admin_of(&self, member: Oid, role: Oid) -> bool {
        // `pg_database_owner` is a member of no role, so the database does not matter here.
        let own = self.roles_of(member, 0, Through::Any);
        own.iter().filter_map(|oid| self.role(*oid)).any(|other| other.administers(role))
    }

    /// The nearest role whose privileges a member has, and that has the ADMIN OPTION on a role.
    pub fn best_admin(&self, member: Oid, role: Oid) -> Option<Oid> {
        let own = self.roles_of(member, 0, Through::Inheritance);
        own.iter().copied().find(|oid| self.role(*oid).is_some_and(|other| other.administers(role)))
    }

    /// True when a member has, or can become a role that has, an ADMIN OPTION that is not tracked.
    pub fn is_untracked_admin_of(&self, member: Oid, role: Oid) -> bool {
        let own = [Through::Inheritance, Through::SetRole]
            .into_iter()
            .flat_map(|through| self.roles_of(member, 0, through).to_vec());
        let mut grants = own.filter_map(|oid| self.role(oid)).flat_map(|other| &other.memberships);
        grants.any(|grant| grant.role == role && grant.is_admin && !grant.is_tracked())
    }

    /// True when `admin` would keep its ADMIN OPTION on a role if `other` lost its own.
    pub fn is_admin_without(&self, admin: Oid, role: Oid, other: Oid) -> bool {
        let (mut sources, mut at) = (vec![admin], 0);
        while let Some(source) = sources.get(at).copied() {
            at += 1;
            let grants = self
                .role(source)
                .filter(|_| source != other)
                .into_iter()
                .flat_map(|own| &own.memberships);
            for grant in grants.filter(|grant| grant.role == role && grant.is_admin) {
                if !sources.contains(&grant.tracked_grantor()) {
                    sources.push(grant.tracked_grantor());
                }
            }
        }
        other != POSTGRES_ROLE && sources.contains(&POSTGRES_ROLE)
    }

    /// The direct members of a role.
    pub fn members_of(&self, role: Oid) -> impl Iterator<Item = &std::sync::Arc<Role>> {
        let is_member =
            move |other: &&std::sync::Arc<Role>| other.memberships.iter().any(|m| m.role == role);
        self.roles().filter(is_member)
    }
}
