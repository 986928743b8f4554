//! INSERT, UPDATE, DELETE and MERGE.

use super::{
    AccessExpr, Expr, Ident, ObjectName, Query, SelectItem, TableRef, TableWithJoins, TokenSpan,
    Values,
};

/// A statement that writes rows. A WITH clause belongs to the [`Query`] around it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Dml {
    Insert(Insert),
    Update(Update),
    Delete(Delete),
    Merge(Merge),
}

impl Dml {
    pub fn returning(&self) -> Option<&Returning> {
        let (Self::Insert(Insert { returning, .. })
        | Self::Update(Update { returning, .. })
        | Self::Delete(Delete { returning, .. })
        | Self::Merge(Merge { returning, .. })) = self;
        returning.as_ref()
    }
}

/// `RETURNING [WITH (OLD AS o, NEW AS n)] items`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Returning {
    pub keyword: TokenSpan,
    pub old: Option<Ident>,
    pub new: Option<Ident>,
    pub items: Vec<SelectItem>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Insert {
    pub keyword: TokenSpan,
    pub table: ObjectName,
    pub table_alias: Option<Ident>,
    pub columns: Vec<ColumnTarget>,
    pub overriding: Option<InsertOverriding>,
    /// `None` is DEFAULT VALUES.
    pub source: Option<Box<Query>>,
    pub on_conflict: Option<OnConflict>,
    pub returning: Option<Returning>,
}

/// A column that is written to, or a part of one: `a`, `a[1:2]`, `a.x[1]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ColumnTarget {
    pub column: Ident,
    pub indirection: Vec<AccessExpr>,
}

impl From<Ident> for ColumnTarget {
    fn from(column: Ident) -> Self {
        Self { column, indirection: Vec::new() }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InsertOverriding {
    System,
    User,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OnConflict {
    pub conflict_target: Option<ConflictTarget>,
    pub action: OnConflictAction,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConflictTarget {
    /// `(a, lower(b)) WHERE predicate`
    Index {
        elements: Vec<ConflictElement>,
        predicate: Option<Expr>,
    },
    OnConstraint(ObjectName),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConflictElement {
    /// Without the parentheses that the syntax asks for.
    pub expr: Expr,
    pub collation: Option<ObjectName>,
    pub operator_class: Option<ObjectName>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OnConflictAction {
    DoNothing,
    DoUpdate(DoUpdate),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DoUpdate {
    pub assignments: Vec<Assignment>,
    pub selection: Option<Expr>,
}

/// An item of SET.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Assignment {
    pub target: AssignmentTarget,
    pub value: Expr,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AssignmentTarget {
    ColumnName(ColumnTarget),
    /// `(a, b) = …`
    Tuple(Vec<ColumnTarget>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Update {
    pub keyword: TokenSpan,
    pub table: TableRef,
    pub assignments: Vec<Assignment>,
    pub from: Vec<TableWithJoins>,
    pub selection: Option<Expr>,
    pub returning: Option<Returning>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delete {
    pub keyword: TokenSpan,
    pub table: TableRef,
    pub using: Vec<TableWithJoins>,
    pub selection: Option<Expr>,
    pub returning: Option<Returning>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Merge {
    pub keyword: TokenSpan,
    pub table: TableRef,
    pub source: TableWithJoins,
    pub on: Box<Expr>,
    pub clauses: Vec<MergeClause>,
    pub returning: Option<Returning>,
}

/// `WHEN [NOT] MATCHED [BY SOURCE | BY TARGET] [AND predicate] THEN action`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MergeClause {
    pub clause_kind: MergeClauseKind,
    pub predicate: Option<Expr>,
    pub action: MergeAction,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MergeClauseKind {
    Matched,
    NotMatchedByTarget,
    NotMatchedBySource,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MergeAction {
    Insert(MergeInsert),
    Update(Vec<Assignment>),
    Delete,
    DoNothing,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MergeInsert {
    pub keyword: TokenSpan,
    pub columns: Vec<ColumnTarget>,
    pub overriding: Option<InsertOverriding>,
    /// `None` is DEFAULT VALUES.
    pub values: Option<Values>,
}
