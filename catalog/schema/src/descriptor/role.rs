//! Roles.

use super::object::kind_of;
use super::{AclItem, Header, Object, Oid};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, record};

/// A user or group.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Role {
    pub header: Header,
    pub is_superuser: bool,
    pub can_login: bool,
    pub can_create_db: bool,
    pub can_create_role: bool,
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
});

/// A role is a member of another one.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Membership {
    /// The other one.
    pub role: Oid,
    /// Who granted it.
    pub grantor: Oid,
    /// It may grant it to others: WITH ADMIN OPTION.
    pub is_admin: bool,
    pub unknown: UnknownFields,
}
record!(Membership { 1: role, 2: grantor, 3: is_admin });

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
    /// `defaclobjtype`: `r`, `S`, `f`, `T` or `n`.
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
