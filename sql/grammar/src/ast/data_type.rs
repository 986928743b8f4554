//! Type names.

use super::{Ident, ObjectName};

/// `numeric(10, 2)[]`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DataType {
    pub name: TypeName,
    /// As they are written: `char` has none, although it means `char(1)`.
    pub modifiers: Vec<TypeModifier>,
    /// One for each dimension; empty unless it is an array type.
    pub array_bounds: Vec<ArrayBound>,
}

impl DataType {
    /// A type without modifiers or dimensions.
    pub fn new(name: TypeName) -> Self {
        Self { name, modifiers: Vec::new(), array_bounds: Vec::new() }
    }

    pub fn is_array(&self) -> bool {
        !self.array_bounds.is_empty()
    }

    /// The name to look up, unless it is an array type or is written with keywords.
    pub fn as_named(&self) -> Option<&ObjectName> {
        match &self.name {
            TypeName::Named(name) if !self.is_array() => Some(name),
            _ => None,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TypeName {
    /// A type of the SQL standard. Its modifiers are integers, and no more of them than it takes.
    Keyword(TypeKeyword),
    /// Its only modifier is the precision of the seconds.
    Interval(Option<IntervalFields>),
    /// A name in `pg_type`: `text`, `int4`, `public.mood`.
    Named(ObjectName),
}

/// The spellings of the types that have keywords.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TypeKeyword {
    SmallInt,
    Int,
    Integer,
    BigInt,
    Real,
    /// Its modifier, a number of bits, chooses between `float4` and `float8`.
    Float,
    DoublePrecision,
    Numeric,
    Decimal,
    Dec,
    Boolean,
    Bit,
    BitVarying,
    Char,
    Character,
    CharVarying,
    CharacterVarying,
    Varchar,
    /// `Some(true)` is WITH TIME ZONE, `Some(false)` WITHOUT TIME ZONE.
    Time(Option<bool>),
    Timestamp(Option<bool>),
}

impl TypeKeyword {
    /// The type's name in `pg_type`.
    pub fn catalog_name(self) -> &'static str {
        match self {
            Self::SmallInt => "int2",
            Self::Int | Self::Integer => "int4",
            Self::BigInt => "int8",
            Self::Real => "float4",
            Self::Float | Self::DoublePrecision => "float8",
            Self::Numeric | Self::Decimal | Self::Dec => "numeric",
            Self::Boolean => "bool",
            Self::Bit => "bit",
            Self::BitVarying => "varbit",
            Self::Char | Self::Character => "bpchar",
            Self::CharVarying | Self::CharacterVarying | Self::Varchar => "varchar",
            Self::Time(Some(true)) => "timetz",
            Self::Time(_) => "time",
            Self::Timestamp(Some(true)) => "timestamptz",
            Self::Timestamp(_) => "timestamp",
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TypeModifier {
    /// Its digits, with the sign if it is negative.
    Number(String),
    String(String),
    Identifier(Ident),
}

/// A dimension with its declared size, which nothing enforces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ArrayBound {
    /// `[]`, `[3]`
    Brackets(Option<u64>),
    /// `ARRAY`, `ARRAY[3]`
    Keyword(Option<u64>),
}

/// `DAY TO SECOND`. For `DAY` alone both are the same; otherwise `first < last`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IntervalFields {
    pub first: IntervalField,
    pub last: IntervalField,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum IntervalField {
    Year,
    Month,
    Day,
    Hour,
    Minute,
    Second,
}
