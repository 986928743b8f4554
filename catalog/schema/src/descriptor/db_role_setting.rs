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

impl DbRoleSetting {
    /// The OID, and the role, of what a standby has set for itself. Since cluster version 9.
    pub const OF_STANDBY: Oid = 13_011;

    /// The parameter by which a database prefers a zone for its leaders.
    pub const LEADER_ZONE: &str = "sharddb.leader_zone";

    /// That zone. It counts only in the settings of one database for all roles.
    pub fn leader_zone(&self) -> Option<&str> {
        let found =
            self.settings.iter().find(|own| own.name.eq_ignore_ascii_case(Self::LEADER_ZONE))?;
        Some(found.value.as_str()).filter(|zone| !zone.is_empty())
    }
}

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
