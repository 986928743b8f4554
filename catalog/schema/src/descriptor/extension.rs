//! Extensions: objects that CREATE EXTENSION makes together.

use super::object::kind_of;
use super::{AclItem, Header, Object, Oid};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, plain_record, record};

/// An extension of a database. Its members depend on it ([`Header::extension`]).
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Extension {
    pub header: Header,
    pub database: Oid,
    /// `extversion`.
    pub release: String,
    /// Its scripts were those of a [`StoredExtension`](super::StoredExtension). This field and the following ones wait for
    /// cluster version 9.
    pub is_stored: bool,
    /// Of such a one: its control file allows SET SCHEMA.
    pub is_relocatable: bool,
    /// The extensions that it requires.
    pub requires: Vec<Oid>,
    /// `extconfig` and `extcondition`: the tables and sequences whose data dumps take. Some may be gone.
    pub dumped: Vec<(Oid, String)>,
    /// Likewise, the rows of `pg_init_privs`.
    pub initial_acls: Vec<InitialAcl>,
    pub unknown: UnknownFields,
}
record!(Extension {
    1: header,
    2: database,
    3: release,
    4: is_stored,
    5: is_relocatable,
    6: requires,
    7: dumped,
    8: initial_acls,
});

/// The privileges that the scripts have left a member with. Dumps hold what differs from them.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct InitialAcl {
    pub object: Oid,
    /// 0 for the object as a whole.
    pub column: i16,
    pub acl: Vec<AclItem>,
}
plain_record!(InitialAcl { 1: object, 2: column, 3: acl });

impl Object for Extension {
    const CLASS: Oid = 3079;
    kind_of!(Extension);

    fn names(&self) -> Vec<Name> {
        vec![Name::new(NameKind::Extension, self.database, &self.name)]
    }

    fn refers_to(&self) -> Vec<Oid> {
        self.requires.clone()
    }
}
