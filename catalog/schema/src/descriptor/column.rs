//! Columns of tables.

use super::{AclItem, NotNull, Oid};
use crate::record::{UnknownFields, record};
use crate::wire::wire_enum;
use types::SqlType;

/// Identifies a column inside row values. Counts up from 1, never used again within a table.
pub type ColumnId = u32;

/// A column.
#[derive(Clone, Debug, PartialEq)]
pub struct Column {
    pub id: ColumnId,
    /// PostgreSQL's column number, from 1; 0 for the hidden row id.
    pub attnum: i16,
    pub name: String,
    pub ty: SqlType,
    /// OID of the collation that COLLATE names; 0 is the type's own.
    pub collation: Oid,
    /// No row has NULL here.
    pub is_not_null: bool,
    pub not_null: NotNull,
    /// DEFAULT, SQL text. For SERIAL `nextval('…'::regclass)`.
    pub default: Option<String>,
    /// OID of the default or of the generation expression, as `pg_attrdef` lists them; 0 without.
    pub default_oid: Oid,
    /// What rows that do not store the column have in it, in the type's text form under default
    /// settings: the default at the time of ADD COLUMN. NULL without.
    pub missing: Option<String>,
    /// The same as rows store it. Where it is set, the text is only shown: see [`Column::missing_value`].
    pub missing_encoded: Option<bytes::Bytes>,
    pub identity: Option<Identity>,
    /// GENERATED ALWAYS AS (expression), SQL text.
    pub generated: Option<String>,
    /// Rows hold NULL for it, and statements read its expression instead.
    pub is_virtual: bool,
    /// The sequence behind SERIAL or IDENTITY.
    pub sequence: Option<Oid>,
    /// Dropped: invisible, values in rows are skipped.
    pub is_dropped: bool,
    /// The row id of a table without primary key, or, where `generated` is set, what an index on an
    /// expression holds: no name finds it, `*` skips it.
    pub is_hidden: bool,
    /// A hidden column whose indexes all have the same predicate. It is computed only for rows that satisfy that.
    pub is_partial: bool,
    /// A hidden column that only index entries hold. Who reads a row computes it. Since cluster version 8.
    pub is_unstored: bool,
    /// Rows may hold a `timestamp` for a `timestamptz`, or the reverse. Since the same version. Since version 10 they may
    /// also hold a narrower integer.
    pub is_retagged: bool,
    /// Text of COMMENT ON.
    pub comment: Option<String>,
    /// It is there because the table's parents have it, for no reason of its own.
    pub is_inherited: bool,
    /// Privileges for the column alone; `None` before the first GRANT.
    pub acl: Option<Vec<AclItem>>,
    /// What SET STATISTICS has said.
    pub statistics_target: Option<i32>,
    /// The letter of `attstorage`; 0 for the type's own.
    pub storage: u8,
    /// The letter of `attcompression`.
    pub compression: u8,
    /// ALTER COLUMN … SET (n_distinct = 5). They are shown and change nothing.
    pub options: Vec<String>,
    /// OPTIONS of a foreign table's column. Since cluster version 9.
    pub foreign_options: super::ForeignOptions,
    pub unknown: UnknownFields,
}
record!(Column {
    1: id,
    2: attnum,
    3: name,
    4: ty,
    5: collation,
    6: is_not_null,
    7: default,
    8: default_oid,
    9: missing,
    10: identity,
    11: generated,
    12: sequence,
    13: is_dropped,
    14: is_hidden,
    15: comment,
    16: is_partial,
    17: is_virtual,
    18: not_null,
    19: missing_encoded,
    50: is_unstored,
    51: is_retagged,
    40: is_inherited,
    30: acl,
    80: statistics_target,
    81: storage,
    82: compression,
    83: options,
    84: foreign_options,
});

/// GENERATED … AS IDENTITY.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Identity {
    Always,
    ByDefault,
}
wire_enum!(Identity { Always = 1, ByDefault = 2 });

impl Column {
    /// A plain nullable column.
    pub fn new(id: ColumnId, attnum: i16, name: &str, ty: SqlType) -> Column {
        Column {
            id,
            attnum,
            name: name.to_owned(),
            ty,
            collation: 0,
            is_not_null: false,
            not_null: NotNull::default(),
            default: None,
            // `unnumbered` shows the places where an OID is still needed when the table is written.
            default_oid: 0,
            missing: None,
            missing_encoded: None,
            identity: None,
            generated: None,
            is_virtual: false,
            sequence: None,
            is_dropped: false,
            is_hidden: false,
            is_partial: false,
            is_unstored: false,
            is_retagged: false,
            comment: None,
            is_inherited: false,
            acl: None,
            statistics_target: None,
            // 0 stands for the type's own storage and the usual compression.
            storage: 0,
            compression: 0,
            options: Vec::new(),
            foreign_options: Default::default(),
            unknown: UnknownFields::default(),
        }
    }

    /// `attstorage`: what SET STORAGE has said, or the type's own.
    pub fn storage_letter(&self) -> u8 {
        let own = || types::type_by_oid(self.ty.oid).map_or(b'x', |info| info.storage as u8);
        if self.storage == 0 { own() } else { self.storage }
    }

    /// True if rows may hold a narrower integer than its type.
    pub fn is_widened_integer(&self) -> bool {
        self.is_retagged && matches!(self.ty.oid, types::oid::INT4 | types::oid::INT8)
    }

    /// Seen by `*` and by name.
    pub fn is_visible(&self) -> bool {
        !self.is_dropped && !self.is_hidden
    }
}
