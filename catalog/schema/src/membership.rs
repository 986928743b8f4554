//! Which roles a role acts for: itself, and those that it is a member of.

use crate::builtin_roles::PG_DATABASE_OWNER;
use crate::descriptor::{Oid, Role};
use crate::snapshot::CatalogSnapshot;

/// How far memberships count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Through {
    /// As far as roles inherit: whose privileges it has.
    Inheritance,
    /// All of them: whom it may become by SET ROLE.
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
            let known = self.role(role);
            // A role that does not inherit has its own privileges alone.
            if through == Through::Inheritance && known.is_some_and(|role| !role.inherits) {
                continue;
            }

            let granted = known.map_or(&[][..], |role| &role.memberships);
            let implied = (role == owner).then_some(PG_DATABASE_OWNER);
            for other in granted.iter().map(|membership| membership.role).chain(implied) {
                if !found.contains(&other) {
                    found.push(other);
                }
            }
        }

        found
    }

    /// True when a role may grant another one: it has the ADMIN OPTION, itself or through others.
    pub fn is_admin_of(&self, member: Oid, role: Oid) -> bool {
        let has_option = |other: &Role| {
            other.memberships.iter().any(|found| found.role == role && found.is_admin)
        };

        // `pg_database_owner` is a member of no role, so the database does not matter here.
        let own = self.roles_of(member, 0, Through::Any);
        own.iter().filter_map(|oid| self.role(*oid)).any(|other| has_option(other))
    }

    /// The direct members of a role.
    pub fn members_of(&self, role: Oid) -> impl Iterator<Item = &std::sync::Arc<Role>> {
        let is_member =
            move |other: &&std::sync::Arc<Role>| other.memberships.iter().any(|m| m.role == role);
        self.roles().filter(is_member)
    }
}
