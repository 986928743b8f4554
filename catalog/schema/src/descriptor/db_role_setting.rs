//! Settings with which sessions begin.

use super::object::kind_of;
use super::{Header, Object, Oid, Setting};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, record};

/// What ALTER DATABASE … SET and ALTER ROLE … SET have said of new sessions: a row of
/// `pg_db_role_setting`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DbRoleSetting {
    pub header: Header,
    /// 0 for sessions of any database.
    pub database: Oid,
    /// 0 for sessions of any role.
    pub role: Oid,
    /// By name.
    pub settings: Vec<Setting>,
    pub unknown: UnknownFields,
}
record!(DbRoleSetting { 1: header, 2: database, 3: role, 4: settings });

/// Stands in place of a role for ALTER SYSTEM: sessions of all roles begin with it, and what is
/// said of the roles counts more.
pub const SYSTEM: Oid = 1;

impl Object for DbRoleSetting {
    const CLASS: Oid = 2964;
    kind_of!(DbRoleSetting);

    fn names(&self) -> Vec<Name> {
        vec![Name::new(NameKind::DbRoleSetting, self.database, &self.role.to_string())]
    }

    fn refers_to(&self) -> Vec<Oid> {
        vec![self.database, self.role]
    }
}
