//! Steps into a column that INSERT or UPDATE writes to, kept as parts of its name.

use super::call_part;
use crate::parts::argument_expr;
use sqlparser::ast::{Expr, FunctionArg, FunctionArgExpr, Ident, ObjectName, ObjectNamePart};

/// A step into a column that INSERT or UPDATE writes to.
#[derive(Clone, Debug, PartialEq)]
pub enum Step<'a> {
    /// `.field`
    Field(&'a Ident),
    /// `[index]`
    Index(&'a Expr),
    /// `[from:to]`
    Slice(Option<&'a Expr>, Option<&'a Expr>),
}

const INDEX: &str = "[]";
const SLICE: &str = "[:]";

fn step(name: &str, bounds: Vec<Option<Expr>>) -> ObjectNamePart {
    let arg = |bound: Option<Expr>| {
        FunctionArg::Unnamed(bound.map_or(FunctionArgExpr::Wildcard, FunctionArgExpr::Expr))
    };
    call_part(name, bounds.into_iter().map(arg).collect())
}

pub(crate) fn index_step(index: Expr) -> ObjectNamePart {
    step(INDEX, vec![Some(index)])
}

pub(crate) fn slice_step(from: Option<Expr>, to: Option<Expr>) -> ObjectNamePart {
    step(SLICE, vec![from, to])
}

/// The column that a target names, and the steps into it: `a`, `a[1]`, `a[1:2]`, `a.x[1].y`.
pub fn target(name: &ObjectName) -> Option<(&Ident, Vec<Step<'_>>)> {
    let (column, rest) = name.0.split_first()?;
    let steps = rest.iter().map(|part| match part {
        ObjectNamePart::Identifier(field) => Some(Step::Field(field)),
        // A step in brackets is kept as a function, and its bounds are the arguments.
        ObjectNamePart::Function(step) => {
            let bound = |at: usize| step.args.get(at).and_then(argument_expr);
            match step.name.value.as_str() {
                INDEX => Some(Step::Index(bound(0)?)),
                // Either bound of a slice may be missing: `a[:2]`.
                _ => Some(Step::Slice(bound(0), bound(1))),
            }
        }
    });
    Some((column.as_ident()?, steps.collect::<Option<Vec<_>>>()?))
}
