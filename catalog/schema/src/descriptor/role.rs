//! Roles.

use super::object::kind_of;
use super::{AclItem, Header, Object, Oid};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, record};
use crate::snapshot::POSTGRES_ROLE;

/// A user or group.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Role {
    pub header: Header,
    pub is_superuser: bool,
    pub can_login: bool,
    pub can_create_db: bool,
    pub can_create_role: bool,
    /// Its CREATEROLE reaches only the roles that it administers, as since PostgreSQL 16.
    pub is_createrole_limited: bool,
    /// It has the privileges of the roles that it is a member of, without SET ROLE.
    pub inherits: bool,
    /// What PASSWORD set, as the authentication method stores it.
    pub password: Option<String>,
    pub can_replicate: bool,
    /// BYPASSRLS.
    pub bypasses_policies: bool,
    /// Most sessions at once; `None`: any number.
    pub connection_limit: Option<i32>,
    /// Until when the password counts: microseconds since 2000.
    pub valid_until: Option<i64>,
    /// Roles that this role is a member of.
    pub memberships: Vec<Membership>,
    /// ALTER ROLE … SET.
    pub settings: Vec<RoleSetting>,
    /// ALTER DEFAULT PRIVILEGES: what others may do with objects that it will make.
    pub default_acls: Vec<DefaultAcl>,
    pub unknown: UnknownFields,
}
// 8 was a list of roles that nothing ever filled.
record!(Role {
    1: header,
    2: is_superuser,
    3: can_login,
    4: can_create_db,
    5: can_create_role,
    6: inherits,
    7: password,
    9: can_replicate,
    10: bypasses_policies,
    11: connection_limit,
    12: valid_until,
    13: memberships,
    14: settings,
    15: default_acls,
    16: is_createrole_limited,
});

impl Role {
    /// True when it has the ADMIN OPTION on a role by a grant to itself.
    pub fn administers(&self, role: Oid) -> bool {
        self.memberships.iter().any(|own| own.role == role && own.is_admin)
    }

    /// True when it may change and grant roles without administering them.
    pub fn manages_all_roles(&self) -> bool {
        self.is_superuser || self.can_create_role && !self.is_createrole_limited
    }
}

/// A role is a member of another one.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Membership {
    /// The other one.
    pub role: Oid,
    /// Who granted it.
    pub grantor: Oid,
    /// It may grant it to others: WITH ADMIN OPTION.
    pub is_admin: bool,
    /// The INHERIT option; `None` follows the member's attribute, as in PostgreSQL 15.
    pub inherits: Option<bool>,
    /// WITH SET FALSE.
    pub denies_set: bool,
    /// OID of its row in `pg_auth_members`; 0 for a grant by the rules of PostgreSQL 15.
    pub oid: Oid,
    pub unknown: UnknownFields,
}
record!(Membership { 1: role, 2: grantor, 3: is_admin, 4: inherits, 5: denies_set, 6: oid });

impl Membership {
    /// True if it rests on its grantor's ADMIN OPTION, and only that grantor revokes it.
    pub fn is_tracked(&self) -> bool {
        self.oid != 0
    }

    /// The grantor as PostgreSQL 18 has it: the first superuser where the grant depends on nobody. A member has one grant of
    /// a role from each.
    pub fn tracked_grantor(&self) -> Oid {
        if self.is_tracked() { self.grantor } else { POSTGRES_ROLE }
    }

    /// True when the member has the role's privileges without SET ROLE.
    pub fn is_inherited_by(&self, member: &Role) -> bool {
        self.inherits.unwrap_or(member.inherits)
    }
}

/// A parameter that sessions of a role begin with.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RoleSetting {
    /// The database for which it counts; 0 for all.
    pub database: Oid,
    pub name: String,
    pub value: String,
    pub unknown: UnknownFields,
}
record!(RoleSetting { 1: database, 2: name, 3: value });

/// Privileges of objects to come.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DefaultAcl {
    /// OID of its row in `pg_default_acl`.
    pub oid: Oid,
    pub database: Oid,
    /// The schema in which objects are made; 0 for any.
    pub schema: Oid,
    /// `defaclobjtype`: `r`, `S`, `f`, `T`, `n` or `L`.
    pub kind: u8,
    /// All privileges; with a schema those that come on top.
    pub acl: Vec<AclItem>,
    pub unknown: UnknownFields,
}
record!(DefaultAcl { 1: oid, 2: database, 3: schema, 4: kind, 5: acl });

impl Object for Role {
    const CLASS: Oid = 1260;
    kind_of!(Role);

    fn names(&self) -> Vec<Name> {
        vec![Name::new(NameKind::Role, 0, &self.name)]
    }
}
