//! Calls without the clauses that only aggregates have, and errors about calls.

use super::aggregate::aggregate_modifiers;
use super::arguments::Args;
use super::call_name::CallName;
use crate::bind::Binder;
use crate::bind::errors::unsupported_argument;
use crate::bind::resolve::Choice;
use sqlparser::ast::{self, FunctionArg, FunctionArgExpr, FunctionArguments};
use types::{SqlError, SqlResult, sqlstate};

impl Binder<'_> {
    /// What only aggregates have, in the call of a function that is none.
    pub(super) fn check_plain_call(&self, call: &ast::Function, name: &CallName) -> SqlResult<()> {
        let (distinct, star, order) = aggregate_modifiers(call);

        // The first of these is told.
        let what = match call {
            _ if star => "(*) specified",
            call if !call.within_group.is_empty() => " WITHIN GROUP specified",
            _ if distinct => " DISTINCT specified",
            _ if !order.is_empty() => " ORDER BY specified",
            call if call.filter.is_some() => " FILTER specified",
            _ => return Ok(()),
        };

        // One that does not exist is missed first.
        if !self.has_function(name) {
            // Without a star, the call fails later, when its arguments are known.
            return match star {
                true => {
                    let shown = Args::default().shown(name);
                    Err(self.place(no_function(&shown, Choice::None), name.span))
                }
                false => Ok(()),
            };
        }

        let function = &name.name;
        let what = match star {
            true => format!("{function}{what}"),
            false => what.trim_start().to_owned(),
        };
        let message = format!("{what}, but {function} is not an aggregate function");
        Err(self.error_at(name.span, sqlstate::WRONG_OBJECT_TYPE, message))
    }
}

/// The expressions of a call's arguments; named and starred ones are refused.
pub(crate) fn plain_args(call: &ast::Function) -> SqlResult<Vec<&ast::Expr>> {
    match &call.args {
        FunctionArguments::None => Ok(Vec::new()),
        FunctionArguments::Subquery(_) => {
            Err(SqlError::not_supported("a subquery as the only argument needs more parentheses"))
        }
        FunctionArguments::List(list) => list.args.iter().map(plain_arg).collect(),
    }
}

pub(crate) fn plain_arg(arg: &FunctionArg) -> SqlResult<&ast::Expr> {
    match arg {
        FunctionArg::Unnamed(FunctionArgExpr::Expr(expr)) => Ok(expr),
        FunctionArg::Named { arg: FunctionArgExpr::Expr(expr), .. } => Ok(expr),
        other => Err(unsupported_argument(other)),
    }
}

/// The error for a call, shown with the types of its arguments, that means no function, or several.
pub(crate) fn no_function(shown: &str, choice: Choice) -> SqlError {
    if choice == Choice::Ambiguous {
        return ambiguous(shown);
    }
    SqlError::new(sqlstate::UNDEFINED_FUNCTION, format!("function {shown} does not exist"))
        .with_hint(
            "No function matches the given name and argument types. You might need to add \
             explicit type casts.",
        )
}

pub(super) fn ambiguous(shown: &str) -> SqlError {
    SqlError::new(sqlstate::AMBIGUOUS_FUNCTION, format!("function {shown} is not unique"))
        .with_hint(
            "Could not choose a best candidate function. You might need to add explicit type casts.",
        )
}
