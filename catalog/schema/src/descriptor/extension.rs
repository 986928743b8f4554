//! Extensions: objects that CREATE EXTENSION makes together.

use super::object::kind_of;
use super::{Header, Object, Oid};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, record};

/// An extension of a database. What it has made depends on it ([`DependencyKind::Extension`]).
///
/// [`DependencyKind::Extension`]: super::DependencyKind::Extension
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Extension {
    pub header: Header,
    pub database: Oid,
    /// `extversion`.
    pub release: String,
    pub unknown: UnknownFields,
}
record!(Extension { 1: header, 2: database, 3: release });

impl Object for Extension {
    const CLASS: Oid = 3079;
    kind_of!(Extension);

    fn names(&self) -> Vec<Name> {
        vec![Name::new(NameKind::Extension, self.database, &self.name)]
    }
}
