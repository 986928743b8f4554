//! Sequences. The descriptor says how to count; the counter itself is a row that
//! [`base::api::increment`] changes outside of transactions.

use super::object::kind_of;
use super::{ColumnId, Header, Object, Oid};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, plain_record, record};
use types::SqlType;

/// A sequence.
#[derive(Clone, Debug, PartialEq)]
pub struct Sequence {
    pub header: Header,
    /// int2, int4 or int8.
    pub ty: SqlType,
    pub start: i64,
    pub increment: i64,
    pub min: i64,
    pub max: i64,
    /// Values that a session takes at once (CACHE).
    pub cache: i64,
    pub cycle: bool,
    /// Names the counter's key; a new one restarts the sequence transactionally.
    pub storage_id: u32,
    /// The column it belongs to (SERIAL, IDENTITY, OWNED BY): it is dropped with it.
    pub owned_by: Option<OwnedBy>,
    /// Another number once values that processes have fetched may no longer be handed out.
    pub generation: u64,
    /// The first value, if START was changed before the first one was drawn: START counts from the next RESTART on.
    pub first: Option<i64>,
    pub unknown: UnknownFields,
}
record!(Sequence {
    1: header,
    2: ty,
    3: start,
    4: increment,
    5: min,
    6: max,
    7: cache,
    8: cycle,
    9: storage_id,
    10: owned_by,
    11: generation,
    40: first,
});

impl Sequence {
    /// The value that is drawn first.
    pub fn first_value(&self) -> i64 {
        self.first.unwrap_or(self.start)
    }
}

impl Object for Sequence {
    const CLASS: Oid = super::table::PG_CLASS;
    kind_of!(Sequence);

    fn names(&self) -> Vec<Name> {
        vec![Name::new(NameKind::Relation, self.schema, &self.name)]
    }

    fn refers_to(&self) -> Vec<Oid> {
        self.owned_by.iter().map(|owner| owner.table).collect()
    }
}

/// A column that owns a sequence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OwnedBy {
    pub table: Oid,
    pub column: ColumnId,
    /// True for IDENTITY columns, whose sequence cannot be dropped alone.
    pub is_identity: bool,
}
plain_record!(OwnedBy { 1: table, 2: column, 3: is_identity });
