//! The items of FROM.

use super::{DataType, Expr, Ident, JsonTable, ObjectName, Query, TokenSpan, XmlTable};

/// A table with what is joined to it, from left to right.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableWithJoins {
    pub relation: TableFactor,
    pub joins: Vec<Join>,
}

impl From<TableFactor> for TableWithJoins {
    fn from(relation: TableFactor) -> Self {
        Self { relation, joins: Vec::new() }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TableFactor {
    Table { table: TableRef, sample: Option<Box<Sample>> },
    Derived { lateral: bool, subquery: Box<Query>, alias: Option<TableAlias> },
    Function(FunctionTable),
    XmlTable(Box<XmlTable>),
    JsonTable(Box<JsonTable>),
    NestedJoin { table_with_joins: Box<TableWithJoins>, alias: Option<TableAlias> },
}

/// `[ONLY] name [alias]`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableRef {
    pub name: ObjectName,
    pub only: bool,
    pub alias: Option<TableAlias>,
}

impl From<ObjectName> for TableRef {
    fn from(name: ObjectName) -> Self {
        Self { name, only: false, alias: None }
    }
}

impl From<TableRef> for TableFactor {
    fn from(table: TableRef) -> Self {
        TableFactor::Table { table, sample: None }
    }
}

/// `TABLESAMPLE method (arguments) [REPEATABLE (seed)]`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sample {
    pub method: ObjectName,
    pub arguments: Vec<Expr>,
    pub seed: Option<Expr>,
}

/// `f(…)` or `ROWS FROM (f(…), g(…))`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FunctionTable {
    /// The first token after LATERAL.
    pub start: TokenSpan,
    pub lateral: bool,
    /// Without ROWS FROM there is one function, and its column definitions are in the alias.
    pub rows_from: bool,
    pub functions: Vec<RowSource>,
    pub with_ordinality: bool,
    pub alias: Option<TableAlias>,
}

/// A function in FROM.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RowSource {
    /// A call, or a construct that is written like one: CAST, `current_date`, ….
    pub call: Expr,
    /// `AS (a int, b text)` within ROWS FROM.
    pub columns: Vec<TableAliasColumnDef>,
}

impl RowSource {
    /// The call, unless it is a construct of the grammar, which gives one value.
    pub fn function(&self) -> Option<&super::Function> {
        const CONSTRUCTS: [&str; 6] =
            ["coalesce", "greatest", "least", "normalize", "nullif", "pg_collation_for"];
        let Expr::Function(call) = &self.call else { return None };
        let is_construct = |name: &Ident| CONSTRUCTS.iter().any(|word| name.is_word(word));
        (!call.name.unqualified().is_some_and(is_construct)).then_some(call)
    }
}

/// `AS name (columns)`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableAlias {
    pub name: Ident,
    pub columns: Vec<TableAliasColumnDef>,
}

impl From<Ident> for TableAlias {
    fn from(name: Ident) -> Self {
        Self { name, columns: Vec::new() }
    }
}

/// A column of an alias. It has a type where it defines the result of a function.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableAliasColumnDef {
    pub name: Ident,
    pub data_type: Option<DataType>,
    pub collation: Option<ObjectName>,
}

impl From<Ident> for TableAliasColumnDef {
    fn from(name: Ident) -> Self {
        Self { name, data_type: None, collation: None }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Join {
    pub kind: JoinKind,
    pub relation: TableFactor,
    pub constraint: JoinConstraint,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JoinKind {
    Inner,
    Left,
    Right,
    Full,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JoinConstraint {
    On(Expr),
    /// `USING (columns) AS alias`
    Using {
        columns: Vec<Ident>,
        alias: Option<Ident>,
    },
    Natural,
    /// CROSS JOIN, which is an inner join.
    None,
}
