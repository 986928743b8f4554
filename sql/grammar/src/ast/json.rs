//! SQL/JSON. Its words are not reserved, so `json_value(a, b)` without any clause is an ordinary call. The binder decides
//! whether that means a user-defined function.

use super::{
    DataType, Expr, Ident, OrderByExpr, Query, TableAlias, TokenSpan, ValueWithSpan, WindowType,
};

/// An enum whose variants are written as keywords.
macro_rules! keywords {
    ($($name:ident { $($variant:ident $words:literal),+ })+) => {$(
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum $name { $($variant),+ }

        impl $name {
            /// The variants in their order, each with its keywords.
            pub const ALL: &[(&str, Self)] = &[$(($words, Self::$variant)),+];

            pub fn keywords(self) -> &'static str {
                Self::ALL[self as usize].0
            }

            pub fn named(words: &str) -> Option<Self> {
                Self::ALL.iter().find(|(own, _)| own.eq_ignore_ascii_case(words)).map(|(_, own)| *own)
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(self.keywords())
            }
        }
    )+};
}

// Fragments send the positions of variants to other nodes, so new ones go last.
keywords! {
    JsonConstructorKind {
        Object "JSON_OBJECT", Array "JSON_ARRAY", ObjectAgg "JSON_OBJECTAGG", ArrayAgg "JSON_ARRAYAGG",
        Parse "JSON", Scalar "JSON_SCALAR", Serialize "JSON_SERIALIZE"
    }
    JsonQueryKind { Exists "JSON_EXISTS", Value "JSON_VALUE", Query "JSON_QUERY" }
    JsonItemType { Value "VALUE", Scalar "SCALAR", Array "ARRAY", Object "OBJECT" }
    JsonEncoding { Utf8 "UTF8", Utf16 "UTF16", Utf32 "UTF32" }
    JsonWrapper { Without "WITHOUT", Conditional "WITH CONDITIONAL", Unconditional "WITH UNCONDITIONAL" }
    JsonBehaviorKind {
        Null "NULL", Error "ERROR", True "TRUE", False "FALSE", Unknown "UNKNOWN",
        EmptyArray "EMPTY ARRAY", EmptyObject "EMPTY OBJECT", Default "DEFAULT"
    }
}

impl JsonConstructorKind {
    pub fn is_object(self) -> bool {
        matches!(self, Self::Object | Self::ObjectAgg)
    }

    pub fn is_array(self) -> bool {
        matches!(self, Self::Array | Self::ArrayAgg)
    }

    pub fn is_aggregate(self) -> bool {
        matches!(self, Self::ObjectAgg | Self::ArrayAgg)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JsonExpr {
    Predicate(JsonPredicate),
    Constructor(JsonConstructor),
    ArraySubquery(JsonArraySubquery),
    Query(JsonQuery),
}

impl JsonExpr {
    /// The keyword in front of the parentheses.
    pub fn name(&self) -> Option<&'static str> {
        match self {
            Self::Predicate(_) => None,
            Self::Constructor(constructor) => Some(constructor.kind.keywords()),
            Self::ArraySubquery(_) => Some(JsonConstructorKind::Array.keywords()),
            Self::Query(query) => Some(query.kind.keywords()),
        }
    }
}

impl From<JsonExpr> for Expr {
    fn from(json: JsonExpr) -> Self {
        Expr::Json(Box::new(json))
    }
}

/// `value IS NOT JSON OBJECT WITH UNIQUE KEYS`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonPredicate {
    pub value: Expr,
    pub negated: bool,
    pub item_type: JsonItemType,
    pub unique_keys: Option<bool>,
}

/// `FORMAT JSON [ENCODING UTF8]`
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JsonFormat {
    pub keyword: TokenSpan,
    pub encoding: Option<JsonEncoding>,
}

/// `value [FORMAT JSON]`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonArgument {
    pub value: Expr,
    pub format: Option<JsonFormat>,
}

/// `type [FORMAT JSON]`, after RETURNING or the name of a column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonReturning {
    pub data_type: DataType,
    pub format: Option<JsonFormat>,
}

/// Each kind takes only some of the clauses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonConstructor {
    pub keyword: TokenSpan,
    pub kind: JsonConstructorKind,
    /// For an object, keys and values in turn.
    pub args: Vec<JsonArgument>,
    pub order_by: Vec<OrderByExpr>,
    pub absent_on_null: Option<bool>,
    pub unique_keys: Option<bool>,
    pub returning: Option<JsonReturning>,
    pub filter: Option<Box<Expr>>,
    pub over: Option<Box<WindowType>>,
}

impl JsonConstructor {
    /// One without clauses.
    pub fn new(keyword: TokenSpan, kind: JsonConstructorKind, args: Vec<JsonArgument>) -> Self {
        Self {
            keyword,
            kind,
            args,
            order_by: Vec::new(),
            absent_on_null: None,
            unique_keys: None,
            returning: None,
            filter: None,
            over: None,
        }
    }
}

/// `JSON_ARRAY(SELECT …)`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonArraySubquery {
    pub keyword: TokenSpan,
    pub query: Box<Query>,
    pub format: Option<JsonFormat>,
    pub returning: Option<JsonReturning>,
}

/// JSON_EXISTS, JSON_VALUE or JSON_QUERY.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonQuery {
    pub keyword: TokenSpan,
    pub kind: JsonQueryKind,
    pub document: JsonArgument,
    pub path: Box<Expr>,
    pub passing: Vec<JsonVariable>,
    pub returning: Option<JsonReturning>,
    pub clauses: Box<JsonQueryClauses>,
}

/// An item of PASSING.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonVariable {
    pub value: JsonArgument,
    pub name: Ident,
}

/// The last clauses of a query function, or of a column of JSON_TABLE.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JsonQueryClauses {
    pub wrapper: Option<JsonWrapper>,
    pub omit_quotes: Option<bool>,
    pub on_empty: Option<JsonBehavior>,
    pub on_error: Option<JsonBehavior>,
}

/// What stands in front of ON EMPTY or ON ERROR.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonBehavior {
    pub keyword: TokenSpan,
    pub kind: JsonBehaviorKind,
    pub default: Option<Expr>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonTable {
    pub keyword: TokenSpan,
    /// It may read the tables in front of it without the keyword, too.
    pub lateral: bool,
    pub document: JsonArgument,
    pub passing: Vec<JsonVariable>,
    pub root: JsonTablePath,
    pub on_error: Option<JsonBehavior>,
    pub alias: Option<TableAlias>,
}

/// `'path' AS name COLUMNS (…)`: each item of the path makes a row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonTablePath {
    pub path: ValueWithSpan,
    pub name: Option<Ident>,
    pub columns: Vec<JsonTableColumn>,
    /// Their columns come last, wherever NESTED was written.
    pub nested: Vec<JsonTablePath>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonTableColumn {
    pub name: Ident,
    /// `None` is FOR ORDINALITY.
    pub returning: Option<JsonReturning>,
    pub exists: bool,
    pub path: Option<ValueWithSpan>,
    pub clauses: JsonQueryClauses,
}
