//! Which roles a role acts for: itself, and those that it is a member of.

use crate::builtin_roles::PG_DATABASE_OWNER;
use crate::descriptor::{Membership, Oid, Role};
use crate::snapshot::{CatalogSnapshot, POSTGRES_ROLE};

/// How far memberships count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Through {
    /// As far as roles inherit: whose privileges it has.
    Inheritance,
    /// Those with the SET option: whom it may become.
    SetRole,
    /// All of them.
    Any,
}

impl CatalogSnapshot {
    /// A role and those that it is a member of, itself first. In a database its owner is a member
    /// of `pg_database_owner`.
    pub fn roles_of(&self, member: Oid, database: Oid, through: Through) -> Vec<Oid> {
        let owner = self.database(database).map_or(0, |database| database.owner);
        // The list grows while it is walked: members of members count too, and each role once.
        let mut found = vec![member];
        let mut at = 0;
        while let Some(role) = found.get(at).copied() {
            at += 1;
            let Some(known) = self.role(role) else { continue };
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
                if !found.contains(&other) {
                    found.push(other);
                }
            }
        }

        found
    }

    /// True when a role may grant another one: it has the ADMIN OPTION, itself or through others.
    pub fn is_admin_of(&self, member: Oid, role: Oid) -> bool {
        // `pg_database_owner` is a member of no role, so the database does not matter here.
        let own = self.roles_of(member, 0, Through::Any);
        own.iter().filter_map(|oid| self.role(*oid)).any(|other| other.administers(role))
    }

    /// The nearest role whose privileges a member has, and that has the ADMIN OPTION on a role.
    pub fn best_admin(&self, member: Oid, role: Oid) -> Option<Oid> {
        let mut own = self.roles_of(member, 0, Through::Inheritance).into_iter();
        own.find(|oid| self.role(*oid).is_some_and(|other| other.administers(role)))
    }

    /// True when a member has, or can become a role that has, an ADMIN OPTION that is not tracked.
    pub fn is_untracked_admin_of(&self, member: Oid, role: Oid) -> bool {
        let own = [Through::Inheritance, Through::SetRole]
            .into_iter()
            .flat_map(|through| self.roles_of(member, 0, through));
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
