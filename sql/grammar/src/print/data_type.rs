//! Prints type names.

use super::{clause, either, list, separated};
use crate::ast::{ArrayBound, DataType, IntervalFields, TypeKeyword, TypeModifier, TypeName};
use crate::data_type::INTERVAL_FIELDS;
use std::fmt::{self, Display, Formatter};

/// Names that stored texts have in upper case. In lower case, `'1'::regclass` is a reference to a relation there.
const UPPER_CASE: [&str; 18] = [
    "BOOL",
    "BYTEA",
    "DATE",
    "FLOAT4",
    "FLOAT8",
    "INT2",
    "INT4",
    "INT8",
    "JSON",
    "JSONB",
    "REGCLASS",
    "TEXT",
    "TIMESTAMPTZ",
    "TIMETZ",
    "TSQUERY",
    "TSVECTOR",
    "UUID",
    "VARBIT",
];

fn words(keyword: TypeKeyword) -> &'static str {
    match keyword {
        TypeKeyword::SmallInt => "SMALLINT",
        TypeKeyword::Int => "INT",
        TypeKeyword::Integer => "INTEGER",
        TypeKeyword::BigInt => "BIGINT",
        TypeKeyword::Real => "REAL",
        TypeKeyword::Float => "FLOAT",
        TypeKeyword::DoublePrecision => "DOUBLE PRECISION",
        TypeKeyword::Numeric => "NUMERIC",
        TypeKeyword::Decimal => "DECIMAL",
        TypeKeyword::Dec => "DEC",

        TypeKeyword::Boolean => "BOOLEAN",
        TypeKeyword::Bit => "BIT",
        TypeKeyword::BitVarying => "BIT VARYING",
        TypeKeyword::Char => "CHAR",
        TypeKeyword::Character => "CHARACTER",
        TypeKeyword::CharVarying => "CHAR VARYING",
        TypeKeyword::CharacterVarying => "CHARACTER VARYING",
        TypeKeyword::Varchar => "VARCHAR",
        TypeKeyword::Time(_) => "TIME",
        TypeKeyword::Timestamp(_) => "TIMESTAMP",
    }
}

impl Display for DataType {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let modifiers = list("(", &self.modifiers, ")");
        match &self.name {
            TypeName::Keyword(
                keyword @ (TypeKeyword::Time(zone) | TypeKeyword::Timestamp(zone)),
            ) => {
                let zone = either(*zone, " WITH TIME ZONE", " WITHOUT TIME ZONE");
                write!(f, "{}{modifiers}{zone}", words(*keyword))?;
            }
            TypeName::Keyword(keyword) => {
                write!(f, "{}{}", words(*keyword), super::List { separator: ",", ..modifiers })?
            }
            TypeName::Interval(fields) => write!(f, "INTERVAL{}{modifiers}", clause(" ", fields))?,
            TypeName::Named(name) => {
                let is_name = |word: &&str| name.unqualified().is_some_and(|own| own.is_word(word));
                match UPPER_CASE.into_iter().find(is_name) {
                    Some(upper) => write!(f, "{upper}{modifiers}")?,
                    None => write!(f, "{name}{modifiers}")?,
                }
            }
        }

        separated(&self.array_bounds, "").fmt(f)
    }
}

impl Display for TypeModifier {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(digits) => f.write_str(digits),
            Self::String(text) => super::quoted(f, text, '\''),
            Self::Identifier(name) => name.fmt(f),
        }
    }
}

impl Display for ArrayBound {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Brackets(size) => write!(f, "[{}]", clause("", size)),
            Self::Keyword(size) => write!(f, " ARRAY{}", list("[", size.as_slice(), "]")),
        }
    }
}

impl Display for IntervalFields {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let [first, last] = [self.first, self.last].map(|field| INTERVAL_FIELDS[field as usize].0);
        if first == last { f.write_str(first) } else { write!(f, "{first} TO {last}") }
    }
}
