//! Function calls, sort keys and windows.

use super::{BinaryOperator, Expr, Ident, ObjectName};

/// `name(DISTINCT args ORDER BY …) WITHIN GROUP (…) FILTER (WHERE …) OVER …`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Function {
    pub name: ObjectName,
    pub args: Vec<FunctionArg>,
    /// `count(*)`, which has no arguments.
    pub star: bool,
    pub distinct: bool,
    pub order_by: Vec<OrderByExpr>,
    pub within_group: Vec<OrderByExpr>,
    pub filter: Option<Box<Expr>>,
    pub over: Option<Box<WindowType>>,
}

impl Function {
    /// A call with positional arguments and nothing else.
    pub fn new(name: impl Into<ObjectName>, args: Vec<Expr>) -> Self {
        Self {
            name: name.into(),
            args: args.into_iter().map(FunctionArg::from).collect(),
            star: false,
            distinct: false,
            order_by: Vec::new(),
            within_group: Vec::new(),
            filter: None,
            over: None,
        }
    }
}

impl From<Function> for Expr {
    fn from(call: Function) -> Self {
        Expr::Function(Box::new(call))
    }
}

/// `[VARIADIC] [name =>] value`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FunctionArg {
    pub name: Option<Ident>,
    pub variadic: bool,
    pub value: Expr,
}

impl From<Expr> for FunctionArg {
    fn from(value: Expr) -> Self {
        Self { name: None, variadic: false, value }
    }
}

/// An item of ORDER BY.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OrderByExpr {
    pub expr: Expr,
    pub sort: Option<OrderBySort>,
    pub nulls_first: Option<bool>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OrderBySort {
    /// Also `USING <`.
    Asc,
    /// Also `USING >`.
    Desc,
    Using(BinaryOperator),
}

/// What follows OVER.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WindowType {
    WindowSpec(WindowSpec),
    NamedWindow(Ident),
}

/// An item of the WINDOW clause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedWindowDefinition {
    pub name: Ident,
    pub spec: WindowSpec,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WindowSpec {
    /// The window that this one continues.
    pub window_name: Option<Ident>,
    pub partition_by: Vec<Expr>,
    pub order_by: Vec<OrderByExpr>,
    pub window_frame: Option<WindowFrame>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WindowFrame {
    pub units: WindowFrameUnits,
    pub start_bound: WindowFrameBound,
    /// Without BETWEEN the frame ends at the current row.
    pub end_bound: Option<WindowFrameBound>,
    pub exclusion: Option<Exclusion>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WindowFrameUnits {
    Rows,
    Range,
    Groups,
}

/// A bound without an offset is UNBOUNDED.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WindowFrameBound {
    CurrentRow,
    Preceding(Option<Box<Expr>>),
    Following(Option<Box<Expr>>),
}

/// Rows of a window frame that are left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exclusion {
    CurrentRow,
    /// The current row and its peers.
    Group,
    /// The current row's peers, not itself.
    Ties,
}
