//! What is known of a type.

use super::{BaseType, type_by_oid};
use crate::oid::Oid;
use crate::{RowType, SqlType};
use std::borrow::Cow;
use std::ops::Deref;
use std::sync::Arc;

/// `typtype`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TypeKind {
    /// `b`.
    Base,
    /// `p`: it only appears in signatures.
    Pseudo,
    /// `e`.
    Enum,
    /// `d`.
    Domain,
    /// `c`.
    Composite,
    /// `r`.
    Range,
    /// `m`.
    Multirange,
}

/// What the values of a type are made of, where the type itself says it.
#[derive(Clone, Debug, PartialEq)]
pub enum Shape {
    /// Its code says it.
    Plain,
    /// One of these labels, in their order.
    Enum(Arc<[EnumLabel]>),
    /// A base type of an extension: values are those of this type, which no catalog shows.
    Coded(Oid),
    /// A base type of a user.
    Base(Arc<BaseType>),
    /// Values of another type that satisfy conditions.
    Domain(Arc<Domain>),
    /// Fields.
    Composite(Arc<Composite>),
    Range {
        subtype: Oid,
        multirange: Oid,
    },
    Multirange {
        range: Oid,
    },
}

/// A value of an enum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EnumLabel {
    /// The OID by which it is hashed: the one that it was created with, also in a copy of its database.
    pub oid: Oid,
    pub label: String,
    /// What stands for it in rows and keys. It sorts as the label does in its type, and no label
    /// that is added later changes it.
    pub key: Vec<u8>,
    /// No value can have it yet: other nodes are still to learn of it.
    pub is_pending: bool,
    /// What it was called before. Texts of the catalog may still name it so.
    pub former: Vec<String>,
}

/// What a domain adds to its base type.
#[derive(Clone, Debug, PartialEq)]
pub struct Domain {
    /// The type that it is declared over: another domain, maybe.
    pub base: SqlType,
    pub is_not_null: bool,
    /// DEFAULT of columns that have none: an expression.
    pub default: Option<String>,
    /// Conditions on VALUE: the constraint's name and the expression.
    pub checks: Vec<(String, String)>,
}

/// The fields of a composite type.
#[derive(Clone, Debug, PartialEq)]
pub struct Composite {
    pub row_type: Arc<RowType>,
    /// What stands for each field in rows: a field keeps its number when others come and go.
    pub numbers: Vec<u32>,
}

/// One row of `pg_type`.
#[derive(Clone, Debug, PartialEq)]
pub struct TypeInfo {
    pub oid: Oid,
    /// `typname`.
    pub name: Cow<'static, str>,
    /// What `format_type` prints, already quoted.
    pub sql_name: Cow<'static, str>,
    /// `typlen`: bytes, -1 for varlena, -2 for C strings.
    pub len: i16,
    pub by_value: bool,
    pub kind: TypeKind,
    /// `typcategory`.
    pub category: char,
    /// `typispreferred`.
    pub preferred: bool,
    pub align: char,
    pub storage: char,
    /// The array type over this one, or 0.
    pub array_oid: Oid,
    /// The element type, or 0. Also set for `name`, `int2vector` and the like: see `element_of`.
    pub element_oid: Oid,
    pub collation: Oid,
    pub shape: Shape,
}

impl TypeInfo {
    /// `typalign`. Ranges and arrays have it from the type that they are made of, which may become known
    /// after them.
    pub fn alignment(&self) -> char {
        let part = match &self.shape {
            Shape::Range { subtype, .. } => *subtype,
            Shape::Multirange { range } => *range,
            Shape::Plain if self.category == 'A' => self.element_oid,
            _ => return self.align,
        };
        match type_by_oid(part).map(|part| part.alignment()) {
            Some('d') => 'd',
            _ => 'i',
        }
    }
}

/// A reference to a [`TypeInfo`], counted if the type was made at run time.
#[derive(Clone, Debug)]
pub enum TypeRef {
    BuiltIn(&'static TypeInfo),
    Defined(Arc<TypeInfo>),
}

impl Deref for TypeRef {
    type Target = TypeInfo;

    #[inline]
    fn deref(&self) -> &TypeInfo {
        match self {
            TypeRef::BuiltIn(info) => info,
            TypeRef::Defined(info) => info,
        }
    }
}
