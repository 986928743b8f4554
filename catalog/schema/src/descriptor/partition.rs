//! Partitioned tables: how they are divided, and what each partition holds.
//!
//! ```text
//! CREATE TABLE m (logdate date, city text) PARTITION BY RANGE (logdate);          PartitionKey of m
//! CREATE TABLE m_2024 PARTITION OF m FOR VALUES FROM ('2024-01-01') TO ('2025-01-01');  PartitionBound
//! ```

use super::{ColumnId, Oid};
use crate::record::{UnknownFields, plain_record, record};
use crate::wire::wire_enum;
use types::SqlType;

/// PARTITION BY.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PartitionKey {
    pub strategy: PartitionStrategy,
    /// Columns and expressions in their order.
    pub parts: Vec<PartitionKeyPart>,
    pub unknown: UnknownFields,
}
record!(PartitionKey { 1: strategy, 2: parts });

/// How rows find their partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PartitionStrategy {
    #[default]
    Range,
    List,
    Hash,
}
wire_enum!(PartitionStrategy { Range = 1, List = 2, Hash = 3 });

/// A column of a partition key, or an expression in its place.
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionKeyPart {
    /// 0 for an expression.
    pub column: ColumnId,
    /// SQL text over the table's columns.
    pub expression: Option<String>,
    pub ty: SqlType,
    /// The function of a user that hashes its values, from an operator class; 0 for the type's own.
    pub hash: Oid,
    /// OID of the collation that COLLATE names; 0 without.
    pub collation: Oid,
    /// The rules by which a locale compares the values; 0 for the order of their type.
    pub order: Oid,
    /// The operator class for patterns that it names, such as `text_pattern_ops`; else 0. It is only shown, since it
    /// sorts as the collation `C` does.
    pub pattern_class: Oid,
    pub unknown: UnknownFields,
}
record!(PartitionKeyPart {
    1: column,
    2: expression,
    3: ty,
    4: hash,
    5: collation,
    6: order,
    7: pattern_class
});

impl PartitionKeyPart {
    /// The type as which values are compared.
    pub fn compared_as(&self) -> SqlType {
        if self.order == 0 { self.ty } else { SqlType::new(self.order) }
    }
}

/// FOR VALUES: which rows of the partitioned table a partition holds.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PartitionBound {
    /// DEFAULT: all that no other partition holds.
    pub is_default: bool,
    /// IN (…).
    pub values: Vec<BoundValue>,
    /// FROM (…), inclusive.
    pub from: Vec<BoundValue>,
    /// TO (…), exclusive.
    pub to: Vec<BoundValue>,
    /// WITH (MODULUS …, REMAINDER …).
    pub modulus: u32,
    pub remainder: u32,
    pub unknown: UnknownFields,
}
record!(PartitionBound { 1: is_default, 2: values, 3: from, 4: to, 5: modulus, 6: remainder });

/// One value of a bound.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BoundValue {
    pub kind: BoundKind,
    /// The value in its type's text form under default settings; empty for the other kinds.
    pub text: String,
    /// The same as rows store it: see [`BoundValue::value`].
    pub encoded: Option<bytes::Bytes>,
}
plain_record!(BoundValue { 1: kind, 2: text, 3: encoded });

/// What a bound says of one part of the key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum BoundKind {
    #[default]
    Value,
    Null,
    MinValue,
    MaxValue,
}
wire_enum!(BoundKind { Value = 1, Null = 2, MinValue = 3, MaxValue = 4 });
