//! Types made by CREATE TYPE and CREATE DOMAIN. The rows of a table have a type too; that one has
//! no descriptor of its own ([`Table::row_type`](super::Table::row_type)).

use super::object::kind_of;
use super::{Header, NotNull, Object, Oid};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, record};
use crate::wire::{Input, Malformed, Wire};
use std::sync::Arc;
use types::{Composite, Definition, DefinitionKind, Domain, EnumLabel, Field, RowType, SqlType};

/// OID of `pg_type`, which lists all types.
const PG_TYPE: Oid = 1247;

/// A type.
#[derive(Clone, Debug, PartialEq)]
pub struct Type {
    pub header: Header,
    pub body: TypeBody,
    /// OID of the type of arrays of it.
    pub array_type: Oid,
    /// Name of that type.
    pub array_name: String,
    pub unknown: UnknownFields,
}
record!(Type { 1: header, 2: body, 3: array_type, 4: array_name });

impl Object for Type {
    const CLASS: Oid = PG_TYPE;
    kind_of!(Type);

    /// The type of its arrays has a name too. A composite type is a relation without rows.
    fn names(&self) -> Vec<Name> {
        let mut names = vec![Name::new(NameKind::Type, self.schema, &self.name)];
        if !self.array_name.is_empty() {
            names.push(Name::new(NameKind::Type, self.schema, &self.array_name));
        }
        names
    }

    fn refers_to(&self) -> Vec<Oid> {
        match &self.body {
            TypeBody::Enum(_) | TypeBody::Coded(_) => Vec::new(),
            TypeBody::Base(body) => {
                // Built-in functions cannot be dropped.
                let of_users = |oid: &Oid| *oid > types::BUILT_IN_MAX;
                body.functions.iter().copied().filter(of_users).collect()
            }
            TypeBody::Domain(body) => vec![body.base.oid],
            TypeBody::Composite(body) => body.attributes.iter().map(|field| field.ty.oid).collect(),
            TypeBody::Range(body) => vec![body.subtype],
            TypeBody::Multirange(body) => vec![body.range],
        }
    }

    fn parts(&self) -> Vec<Oid> {
        let mut parts = vec![self.array_type];
        match &self.body {
            TypeBody::Enum(body) => parts.extend(body.labels.iter().map(|label| label.oid)),
            TypeBody::Domain(body) => parts.extend(body.checks.iter().map(|check| check.oid)),
            TypeBody::Composite(body) => parts.push(body.relation),
            TypeBody::Range(_)
            | TypeBody::Multirange(_)
            | TypeBody::Coded(_)
            | TypeBody::Base(_) => {}
        }

        // Some types have no array type, and 0 stands in its place.
        parts.retain(|oid| *oid != 0);
        parts
    }

    fn unnumbered(&mut self) -> Vec<&mut Oid> {
        let mut out = vec![&mut self.array_type];
        match &mut self.body {
            TypeBody::Enum(body) => out.extend(body.labels.iter_mut().map(|label| &mut label.oid)),
            TypeBody::Domain(body) => {
                out.extend(body.checks.iter_mut().map(|check| &mut check.oid));
            }
            TypeBody::Composite(body) => out.push(&mut body.relation),
            TypeBody::Range(_)
            | TypeBody::Multirange(_)
            | TypeBody::Coded(_)
            | TypeBody::Base(_) => {}
        }

        // After `ALTER TYPE … ADD VALUE` only the new label still needs an OID.
        out.retain(|oid| **oid == 0);
        out
    }
}

impl Type {
    /// The labels of an enum, in their order.
    pub fn labels(&self) -> &[Label] {
        match &self.body {
            TypeBody::Enum(body) => &body.labels,
            _ => &[],
        }
    }

    /// The label of this name, once values can have it.
    pub fn label(&self, name: &str) -> Option<&Label> {
        self.labels().iter().find(|label| !label.is_pending && label.name == name)
    }

    /// As values are read and printed by it. `sql_name`: its name as SQL writes it.
    pub(crate) fn definition(&self, sql_name: String) -> Definition {
        let kind = match &self.body {
            TypeBody::Enum(body) => {
                DefinitionKind::Enum(body.labels.iter().map(enum_label).collect())
            }
            TypeBody::Domain(body) => {
                let check = |check: &DomainCheck| (check.name.clone(), check.condition.clone());
                DefinitionKind::Domain(Domain {
                    base: body.base,
                    is_not_null: body.is_not_null,
                    default: body.default.clone(),
                    checks: body.checks.iter().map(check).collect(),
                })
            }
            TypeBody::Composite(body) => DefinitionKind::Composite(composite(body)),
            TypeBody::Range(body) => {
                DefinitionKind::Range { subtype: body.subtype, multirange: body.multirange }
            }
            TypeBody::Multirange(body) => DefinitionKind::Multirange { range: body.range },
            TypeBody::Coded(body) => DefinitionKind::Coded(body.code),
            TypeBody::Base(body) => DefinitionKind::Base(base_type(body)),
        };

        Definition {
            oid: self.oid,
            array_oid: self.array_type,
            version: self.version,
            name: self.name.clone(),
            array_name: self.array_name.clone(),
            sql_name,
            kind,
        }
    }
}

fn enum_label(label: &Label) -> EnumLabel {
    // Rows store the key and not the name, so a label can be renamed without a rewrite.
    EnumLabel {
        oid: label.hashed_oid(),
        label: label.name.clone(),
        key: label.key.clone(),
        is_pending: label.is_pending,
        former: label.former.clone(),
    }
}

fn composite(body: &CompositeBody) -> Composite {
    let field = |field: &Attribute| Field { name: field.name.as_str().into(), ty: field.ty };
    let fields = body.attributes.iter().map(field).collect();
    // Stored values hold their fields under these numbers, so they stay readable when a
    // field is dropped.
    let numbers = body.attributes.iter().map(|field| field.number).collect();
    let row_type = Arc::new(RowType { fields });
    Composite { row_type, numbers }
}

fn base_type(body: &BaseBody) -> types::BaseType {
    // The code is 0 after `CREATE TYPE t;`, which makes only the name known.
    types::BaseType {
        code: body.code,
        len: body.len,
        by_value: body.by_value,
        align: char::from(body.align),
        storage: char::from(body.storage),
        category: char::from(body.category),
        preferred: body.is_preferred,
        collation: body.collation,
        default: body.default.clone(),
    }
}

// What types are made of.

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
    /// In a copy of a database: the OID that it had in the original. Needs cluster version 7.
    pub original_oid: Option<Oid>,
    pub unknown: UnknownFields,
}
record!(Label { 1: oid, 2: name, 3: key, 4: is_pending, 5: order, 6: former, 7: original_oid });

impl Label {
    /// What decides the hash partition of its rows. It never changes.
    pub fn hashed_oid(&self) -> Oid {
        self.original_oid.unwrap_or(self.oid)
    }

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
    pub not_null: NotNull,
    /// DEFAULT, SQL text.
    pub default: Option<String>,
    pub checks: Vec<DomainCheck>,
    /// OID of the collation that COLLATE names; 0 is that of the base type.
    pub collation: Oid,
    pub unknown: UnknownFields,
}
record!(DomainBody { 1: base, 2: is_not_null, 3: default, 4: checks, 5: collation, 6: not_null });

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
