//! `jsonpath`: expressions that pick parts out of a document. Here is their tree, how they are read
//! and how they are printed; what they find is computed by the functions that take them.
//!
//! ```text
//! $.orders[*] ? (@.total > $limit).id
//! ```

mod conditions;
mod lexer;
mod parser;
mod print;
mod steps;

use crate::{Jsonb, Numeric, SqlResult};
use std::sync::Arc;

/// A whole expression.
#[derive(Clone, Debug)]
pub struct JsonPath {
    /// `strict`: what does not fit the document is an error.
    pub is_strict: bool,
    /// `like_regex` follows the locale `C`. See [`ASCII_MARK`].
    pub knows_only_ascii: bool,
    pub root: Path,
}

/// Shards do not know the database's locale, so a call gets its path with this in front. The text of a value has no comments.
pub const ASCII_MARK: &str = "/*C*/";

/// What gives a sequence of values.
#[derive(Clone, Debug)]
pub enum Path {
    /// `$`: the document.
    Root,
    /// `@`: the value that a filter looks at.
    Current,
    /// `last`: the last subscript of the array.
    Last,
    /// `$name`.
    Variable(Arc<str>),
    Value(Jsonb),
    /// A part of each value.
    Step(Box<Path>, Step),
    /// `-x`, `+x`.
    Sign {
        is_minus: bool,
        value: Box<Path>,
    },
    Arithmetic(Arithmetic, Box<Path>, Box<Path>),
    /// A condition as a value: true, false or null.
    Predicate(Box<Predicate>),
}

/// A step from a value to parts of it.
#[derive(Clone, Debug)]
pub enum Step {
    /// `.key`
    Key(Arc<str>),
    /// `.*`
    AnyKey,
    /// `[0, 2 to last]`
    Elements(Vec<(Path, Option<Path>)>),
    /// `[*]`
    AnyElement,
    /// `.**{1 to 2}`: all values from one depth to another; `None` is the deepest.
    Deep { from: Option<u32>, to: Option<u32> },
    /// `? (predicate)`
    Filter(Box<Predicate>),
    /// `.size()`
    Method(Method),
    /// `.datetime("YYYY-MM-DD")`: a text as a date, a time or both.
    DateTime(Option<Arc<str>>),
    /// `.decimal(6, 2)`: the value as one of a type, with its modifiers.
    Convert(Conversion, Vec<Numeric>),
}

/// The methods that convert a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Conversion {
    Bigint,
    Boolean,
    Date,
    Decimal,
    Integer,
    Number,
    String,
    Time,
    TimeTz,
    Timestamp,
    TimestampTz,
}

/// Functions of single values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Method {
    Abs,
    Ceiling,
    Double,
    Floor,
    KeyValue,
    Size,
    Type,
}

/// Operators between numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arithmetic {
    Add,
    Subtract,
    Multiply,
    Divide,
    Modulo,
}

/// Comparisons.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Comparison {
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
}

/// A condition.
#[derive(Clone, Debug)]
pub enum Predicate {
    And(Box<Predicate>, Box<Predicate>),
    Or(Box<Predicate>, Box<Predicate>),
    Not(Box<Predicate>),
    Compare(Comparison, Path, Path),
    StartsWith(Path, Path),
    Matches { value: Path, pattern: Arc<str>, flags: Arc<str> },
    IsUnknown(Box<Predicate>),
    Exists(Path),
}

/// Reads an expression.
pub fn parse(input: &str) -> SqlResult<JsonPath> {
    parser::parse(input)
}

impl Method {
    const ALL: [(&'static str, Method); 7] = [
        ("abs", Method::Abs),
        ("ceiling", Method::Ceiling),
        ("double", Method::Double),
        ("floor", Method::Floor),
        ("keyvalue", Method::KeyValue),
        ("size", Method::Size),
        ("type", Method::Type),
    ];

    fn named(name: &str) -> Option<Method> {
        Method::ALL.iter().find(|(known, _)| *known == name).map(|(_, method)| *method)
    }

    /// Its name in an expression.
    pub fn name(self) -> &'static str {
        Method::ALL.iter().find(|(_, method)| *method == self).map_or("", |(name, _)| name)
    }
}

impl Conversion {
    const ALL: [(&'static str, Conversion); 11] = [
        ("bigint", Conversion::Bigint),
        ("boolean", Conversion::Boolean),
        ("date", Conversion::Date),
        ("decimal", Conversion::Decimal),
        ("integer", Conversion::Integer),
        ("number", Conversion::Number),
        ("string", Conversion::String),
        ("time", Conversion::Time),
        ("time_tz", Conversion::TimeTz),
        ("timestamp", Conversion::Timestamp),
        ("timestamp_tz", Conversion::TimestampTz),
    ];

    fn named(name: &str) -> Option<Conversion> {
        Conversion::ALL.iter().find(|(known, _)| *known == name).map(|(_, method)| *method)
    }

    /// Its name in an expression.
    pub fn name(self) -> &'static str {
        Conversion::ALL.iter().find(|(_, method)| *method == self).map_or("", |(name, _)| name)
    }
}

impl Arithmetic {
    /// Its symbol in an expression.
    pub fn symbol(self) -> &'static str {
        match self {
            Arithmetic::Add => "+",
            Arithmetic::Subtract => "-",
            Arithmetic::Multiply => "*",
            Arithmetic::Divide => "/",
            Arithmetic::Modulo => "%",
        }
    }
}

impl Comparison {
    fn symbol(self) -> &'static str {
        match self {
            Comparison::Equal => "==",
            Comparison::NotEqual => "!=",
            Comparison::Less => "<",
            Comparison::LessOrEqual => "<=",
            Comparison::Greater => ">",
            Comparison::GreaterOrEqual => ">=",
        }
    }
}
