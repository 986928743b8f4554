//! Casts that users have made.

use super::object::kind_of;
use super::{Header, Object, Oid};
use crate::names::Name;
use crate::record::{UnknownFields, record};
use crate::wire::wire_enum;

/// A cast from one type to another, in one database.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Cast {
    pub header: Header,
    pub database: Oid,
    pub source: Oid,
    pub target: Oid,
    /// The function that converts; 0 for WITH INOUT: the value's text is read as the other type.
    pub function: Oid,
    pub applies: CastApplies,
    /// WITHOUT FUNCTION: values of both types are the same.
    pub is_relabel: bool,
    pub unknown: UnknownFields,
}
record!(Cast {
    1: header,
    2: database,
    3: source,
    4: target,
    5: function,
    6: applies,
    7: is_relabel
});

/// Where a cast applies without being written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum CastApplies {
    #[default]
    WhenWritten,
    /// AS ASSIGNMENT: when storing into a column.
    InAssignments,
    /// AS IMPLICIT: in any expression.
    Everywhere,
}
wire_enum!(CastApplies { WhenWritten = 1, InAssignments = 2, Everywhere = 3 });

impl Object for Cast {
    const CLASS: Oid = 2605;
    kind_of!(Cast);

    fn names(&self) -> Vec<Name> {
        vec![Name::of_cast(self.database, self.source, self.target)]
    }

    fn refers_to(&self) -> Vec<Oid> {
        let all = [self.source, self.target, self.function];

        // Built-in types and functions cannot be dropped, so no DROP has to find them here.
        all.into_iter().filter(|oid| *oid > types::BUILT_IN_MAX).collect()
    }
}
