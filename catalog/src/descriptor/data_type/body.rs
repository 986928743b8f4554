//! What types are made of.

use crate::descriptor::Oid;
use crate::record::{UnknownFields, record};
use crate::wire::{Input, Malformed, Wire};
use types::SqlType;

/// What a type is made of.
#[derive(Clone, Debug, PartialEq)]
pub enum TypeBody {
    /// In their order.
    Enum(EnumBody),
    Domain(DomainBody),
    Composite(CompositeBody),
    Range(RangeBody),
    /// The multirange type that comes with a range type.
    Multirange(MultirangeBody),
    /// A base type of an extension.
    Coded(CodedBody),
    /// A base type of a user.
    Base(BaseBody),
}

/// CREATE TYPE … AS ENUM.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct EnumBody {
    /// In their order.
    pub labels: Vec<Label>,
    pub unknown: UnknownFields,
}
record!(EnumBody { 1: labels });

/// A value of an enum.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Label {
    pub oid: Oid,
    pub name: String,
    /// What stands for it in rows and keys. It sorts as the label does in its type.
    pub key: Vec<u8>,
    /// No value can have it yet: other nodes are still to learn of it.
    pub is_pending: bool,
    /// `enumsortorder`, the bits of a float; `None` for the place among the labels.
    pub order: Option<u32>,
    /// What it was called before RENAME VALUE. Texts of the catalog may still name it so.
    pub former: Vec<String>,
    pub unknown: UnknownFields,
}
record!(Label { 1: oid, 2: name, 3: key, 4: is_pending, 5: order, 6: former });

impl Label {
    /// `enumsortorder` of the label at a place, from 0.
    pub fn sort_order(&self, place: usize) -> f32 {
        self.order.map_or((place + 1) as f32, f32::from_bits)
    }
}

/// CREATE DOMAIN.
#[derive(Clone, Debug, PartialEq)]
pub struct DomainBody {
    pub base: SqlType,
    pub is_not_null: bool,
    /// DEFAULT, SQL text.
    pub default: Option<String>,
    pub checks: Vec<DomainCheck>,
    pub unknown: UnknownFields,
}
record!(DomainBody { 1: base, 2: is_not_null, 3: default, 4: checks });

/// A condition on the values of a domain.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DomainCheck {
    pub oid: Oid,
    pub name: String,
    /// SQL text; VALUE stands for the value.
    pub condition: String,
    /// Existing values may not satisfy it.
    pub is_not_valid: bool,
    pub comment: Option<String>,
    pub unknown: UnknownFields,
}
record!(DomainCheck { 1: oid, 2: name, 3: condition, 4: is_not_valid, 5: comment });

/// CREATE TYPE … AS (…).
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CompositeBody {
    /// OID of the relation that stands for it in `pg_class`.
    pub relation: Oid,
    pub attributes: Vec<Attribute>,
    /// Number of the next field.
    pub next_number: u32,
    pub unknown: UnknownFields,
}
record!(CompositeBody { 1: relation, 2: attributes, 3: next_number });

/// A field of a composite type.
#[derive(Clone, Debug, PartialEq)]
pub struct Attribute {
    /// What stands for it in values: counts up from 1, never used again.
    pub number: u32,
    pub name: String,
    pub ty: SqlType,
    /// Text of COMMENT ON.
    pub comment: Option<String>,
    pub unknown: UnknownFields,
}
record!(Attribute { 1: number, 2: name, 3: ty, 4: comment });

impl Attribute {
    /// Its number in `pg_attribute`, which stays when fields before it are dropped.
    pub fn attnum(&self) -> i16 {
        i16::try_from(self.number).unwrap_or(0)
    }
}

/// CREATE TYPE … AS RANGE.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RangeBody {
    pub subtype: Oid,
    pub multirange: Oid,
    /// The function that tells how far apart two values are; 0 for none.
    pub difference: Oid,
    /// The collation of the subtype's values; 0 for the subtype's own.
    pub collation: Oid,
    pub unknown: UnknownFields,
}
record!(RangeBody { 1: subtype, 2: multirange, 3: difference, 4: collation });

/// The type of sets of ranges.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct MultirangeBody {
    pub range: Oid,
    pub unknown: UnknownFields,
}
record!(MultirangeBody { 1: range });

/// A base type of an extension: its code is that of a built-in type that no catalog shows.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CodedBody {
    pub code: Oid,
    pub unknown: UnknownFields,
}
record!(CodedBody { 1: code });

/// CREATE TYPE with the functions that read and write values, or with a name alone.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct BaseBody {
    /// The built-in type whose code handles the values; 0 while only the name of the type is known.
    pub code: Oid,
    /// `typlen`.
    pub len: i16,
    pub by_value: bool,
    /// `typalign`, `typstorage` and `typcategory`: a letter each.
    pub align: u8,
    pub storage: u8,
    pub category: u8,
    pub is_preferred: bool,
    pub collation: Oid,
    /// The text of the value that columns without a default get.
    pub default: Option<String>,
    /// The functions for text and binary forms: in, out, in, out. 0 for those that there are not.
    pub functions: Vec<Oid>,
    pub unknown: UnknownFields,
}
record!(BaseBody {
    1: code,
    2: len,
    3: by_value,
    4: align,
    5: storage,
    6: category,
    7: is_preferred,
    8: collation,
    9: default,
    10: functions,
});

impl Wire for TypeBody {
    fn put(&self, out: &mut Vec<u8>) {
        match self {
            TypeBody::Enum(body) => put_body(1, body, out),
            TypeBody::Domain(body) => put_body(2, body, out),
            TypeBody::Composite(body) => put_body(3, body, out),
            TypeBody::Range(body) => put_body(4, body, out),
            TypeBody::Multirange(body) => put_body(5, body, out),
            TypeBody::Coded(body) => put_body(6, body, out),
            TypeBody::Base(body) => put_body(7, body, out),
        }
    }

    fn get(input: &mut Input<'_>) -> Result<Self, Malformed> {
        Ok(match u8::get(input)? {
            1 => TypeBody::Enum(Wire::get(input)?),
            2 => TypeBody::Domain(Wire::get(input)?),
            3 => TypeBody::Composite(Wire::get(input)?),
            4 => TypeBody::Range(Wire::get(input)?),
            5 => TypeBody::Multirange(Wire::get(input)?),
            6 => TypeBody::Coded(Wire::get(input)?),
            7 => TypeBody::Base(Wire::get(input)?),
            _ => return Err(Malformed("kind of type")),
        })
    }

    fn absent() -> Option<Self> {
        None
    }

    fn is_absent(&self) -> bool {
        false
    }
}

fn put_body(tag: u8, body: &impl Wire, out: &mut Vec<u8>) {
    tag.put(out);
    body.put(out);
}
