//! Schemas.

use super::object::kind_of;
use super::{Header, Object, Oid};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, record};

/// A namespace of relations, types and functions. The built-in schemas (`pg_catalog`,
/// `information_schema`, `sharddb`) belong to database 0, which stands for all of them.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Schema {
    pub header: Header,
    pub database: Oid,
    pub unknown: UnknownFields,
}
record!(Schema { 1: header, 2: database });

impl Object for Schema {
    const CLASS: Oid = 2615;
    kind_of!(Schema);

    fn names(&self) -> Vec<Name> {
        vec![Name::new(NameKind::Schema, self.database, &self.name)]
    }
}
