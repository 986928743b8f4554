//! Queries: WITH, SELECT, VALUES, set operations, and the clauses that follow them.

use super::{
    Dml, Expr, Ident, NamedWindowDefinition, ObjectName, OrderByExpr, TableAlias, TableFactor,
    TableWithJoins, TokenSpan,
};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Query {
    pub with: Option<With>,
    pub body: Box<SetExpr>,
    pub order_by: Vec<OrderByExpr>,
    /// LIMIT or FETCH FIRST; `None` also for LIMIT ALL.
    pub limit: Option<Expr>,
    pub with_ties: bool,
    pub offset: Option<Expr>,
    pub locks: Vec<LockClause>,
}

impl Query {
    /// Whether it is more than its body.
    pub(crate) fn has_clauses(&self) -> bool {
        self.with.is_some()
            || !self.order_by.is_empty()
            || self.limit.is_some()
            || self.offset.is_some()
            || !self.locks.is_empty()
    }

    /// Removes the INTO of SELECT INTO, which stands in the first of several SELECTs.
    pub fn take_into(&mut self) -> Option<SelectInto> {
        let mut body = &mut *self.body;
        loop {
            body = match body {
                SetExpr::Select(select) => return select.into.take(),
                SetExpr::SetOperation { left, .. } => left,
                SetExpr::Query(inner) => &mut inner.body,
                SetExpr::Values(_) | SetExpr::Dml(_) => return None,
            };
        }
    }
}

impl From<SetExpr> for Query {
    fn from(body: SetExpr) -> Self {
        Self {
            with: None,
            body: Box::new(body),
            order_by: Vec::new(),
            limit: None,
            with_ties: false,
            offset: None,
            locks: Vec::new(),
        }
    }
}

impl From<Select> for Query {
    fn from(select: Select) -> Self {
        SetExpr::Select(Box::new(select)).into()
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SetExpr {
    /// Also `TABLE t`.
    Select(Box<Select>),
    /// An operand with clauses of its own: `(SELECT … LIMIT 1) UNION …`. Other parentheses leave no trace.
    Query(Box<Query>),
    SetOperation {
        left: Box<SetExpr>,
        op: SetOperator,
        all: bool,
        right: Box<SetExpr>,
    },
    Values(Values),
    /// The whole body of a WITH query, or of a statement that begins with WITH.
    Dml(Box<Dml>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SetOperator {
    Union,
    Except,
    Intersect,
}

impl SetOperator {
    /// INTERSECT binds more strongly than the others.
    pub(crate) fn precedence(self) -> u8 {
        1 + u8::from(self == SetOperator::Intersect)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Values {
    pub rows: Vec<ValuesRow>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ValuesRow {
    /// From one parenthesis to the other.
    pub span: TokenSpan,
    pub content: Vec<Expr>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Select {
    pub keyword: TokenSpan,
    pub distinct: Option<Distinct>,
    pub projection: Vec<SelectItem>,
    pub into: Option<SelectInto>,
    pub from: Vec<TableWithJoins>,
    pub selection: Option<Expr>,
    pub group_by: Vec<GroupingElement>,
    /// GROUP BY DISTINCT: equal grouping sets count once.
    pub group_distinct: bool,
    pub having: Option<Expr>,
    pub named_window: Vec<NamedWindowDefinition>,
}

impl Select {
    /// `SELECT * FROM relation`
    pub fn all_of(relation: TableFactor) -> Self {
        let projection = vec![SelectItem::Wildcard(TokenSpan::default())];
        Self { projection, from: vec![relation.into()], ..Self::default() }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Distinct {
    Distinct,
    On(Vec<Expr>),
}

/// An output column of SELECT or RETURNING. The spans are those of the stars.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SelectItem {
    UnnamedExpr(Expr),
    ExprWithAlias { expr: Expr, alias: Ident },
    QualifiedWildcard(ObjectName, TokenSpan),
    Wildcard(TokenSpan),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SelectInto {
    pub temporary: bool,
    pub unlogged: bool,
    pub name: ObjectName,
}

/// An item of GROUP BY or of GROUPING SETS.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupingElement {
    /// Also `(a, b)`, as a row.
    Expr(Expr),
    /// `()`
    Empty,
    /// The expressions of an inner list come and go together.
    Rollup(Vec<Vec<Expr>>),
    Cube(Vec<Vec<Expr>>),
    Sets(Vec<GroupingElement>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct With {
    pub keyword: TokenSpan,
    pub recursive: bool,
    pub cte_tables: Vec<Cte>,
}

/// A WITH query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cte {
    pub alias: TableAlias,
    /// `Some(false)` is NOT MATERIALIZED.
    pub materialized: Option<bool>,
    pub query: Box<Query>,
    pub search: Option<Search>,
    pub cycle: Option<Cycle>,
}

/// `SEARCH DEPTH FIRST BY a, b SET column`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Search {
    /// Otherwise BREADTH FIRST.
    pub depth_first: bool,
    pub by: Vec<Ident>,
    pub column: Ident,
}

/// `CYCLE columns SET mark [TO value DEFAULT value] USING path`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cycle {
    pub columns: Vec<Ident>,
    pub mark: Ident,
    pub values: Option<(Expr, Expr)>,
    pub path: Ident,
}

/// `FOR UPDATE OF a, b NOWAIT`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LockClause {
    pub strength: RowLock,
    /// Empty for all tables of the query.
    pub of: Vec<ObjectName>,
    pub nonblock: Option<NonBlock>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RowLock {
    KeyShare,
    Share,
    NoKeyUpdate,
    Update,
}

impl RowLock {
    /// As it stands in a query.
    pub fn name(self) -> &'static str {
        match self {
            RowLock::KeyShare => "FOR KEY SHARE",
            RowLock::Share => "FOR SHARE",
            RowLock::NoKeyUpdate => "FOR NO KEY UPDATE",
            RowLock::Update => "FOR UPDATE",
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NonBlock {
    Nowait,
    SkipLocked,
}
