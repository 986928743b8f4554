//! Calls by name: scalar functions, aggregates, window functions, set-returning functions, functions
//! of the session, and types used as functions.

use super::arguments::Args;
use super::call_name::{CallName, call_name, is_aggregate};
use super::called::Called;
use super::plain_call::{plain_arg, plain_args};
use super::resolve_call::{Meaning, Resolved};
use crate::bind::Binder;
use crate::bind::resolve::{self, Signature};
use crate::bind::scope::Scope;
use crate::plan::expr::Expr;
use crate::plan::rel::SortKey;
use functions::Function;
use sqlparser::ast::{self, FunctionArg, FunctionArgExpr, FunctionArguments};
use sqlparser::tokenizer::Span;
use types::{Oid, SqlError, SqlResult, oid, sqlstate};

impl Binder<'_> {
    pub(super) fn function(&mut self, call: &ast::Function, scope: &Scope<'_>) -> SqlResult<Expr> {
        let name = call_name(&call.name)?;
        if let Some(over) = &call.over {
            return self.window_call(call, &name, over, scope);
        }

        // `current_date` and its kin are calls without parentheses.
        if crate::bind::names::is_bare_call(call)
            && let Some(expr) = self.bare_word(&name.name)?
        {
            return Ok(expr);
        }

        // A stored text that names a function by its OID means one of a user, and no built-in one.
        let is_plain = name.oid.is_none();
        if is_plain && name.may_be_in_pg_catalog() {
            if let Some(expr) = self.keyword_call(call, &name, scope)? {
                return Ok(expr);
            }
            if is_aggregate(call, &name) {
                let is_written = self.is_written_aggregate(&name);
                return self.aggregate(call, &name, is_written, scope);
            }
        }

        if self.is_written_aggregate(&name) {
            return self.aggregate(call, &name, true, scope);
        }

        // DISTINCT, FILTER and the like belong to aggregates.
        self.check_plain_call(call, &name)?;
        let args = self.arguments(call, &name, scope)?;
        self.call(&name, args)
    }

    /// The positional arguments of a call.
    pub fn call_args(&mut self, call: &ast::Function, scope: &Scope<'_>) -> SqlResult<Vec<Expr>> {
        let FunctionArguments::List(list) = &call.args else {
            return self.exprs(&plain_args(call)?, scope);
        };
        let mut args = Vec::with_capacity(list.args.len());
        for arg in &list.args {
            args.push(match arg {
                // `f(t.*)` is `f(t)`.
                FunctionArg::Unnamed(FunctionArgExpr::QualifiedWildcard(name)) => {
                    self.wildcard_row(name, scope)?
                }
                arg => self.expr(plain_arg(arg)?, scope)?,
            });
        }
        Ok(args)
    }

    /// A call of a function by name from another construct (`LIKE … ESCAPE`, EXTRACT).
    pub fn call_named(&mut self, name: &str, args: Vec<Expr>, span: Span) -> SqlResult<Expr> {
        self.call(&CallName::plain(name, span), args)
    }

    pub(super) fn named_call(
        &mut self,
        name: &str,
        args: &[&ast::Expr],
        span: Span,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let args = self.exprs(args, scope)?;
        self.call_named(name, args, span)
    }

    /// Resolves and builds a call of a scalar, set-returning or session function.
    pub(crate) fn call(&mut self, name: &CallName, args: impl Into<Args>) -> SqlResult<Expr> {
        let resolved = match self.resolve_call(name, args.into())? {
            Meaning::Call(resolved) => resolved,
            Meaning::Cast(cast) => return Ok(cast),
        };
        let Resolved { function, args, declared, is_repeated, written } = resolved;
        let mut result_name = None;
        let built = match function {
            Called::Builtin(function) => self.builtin_call(function, args, declared, is_repeated),
            Called::Host(function) => {
                self.note_called(function.oid);
                result_name.clone_from(&function.result_name);
                self.host_call(name, function, &declared, args, is_repeated)
            }
        };

        // Calls among the arguments were bound before this one.
        self.result_name = result_name;
        let built = built.map_err(|error| self.place_misplaced(error, name))?;
        Ok(match written {
            Some(written) => self.with_written_args(built, &written),
            None => built,
        })
    }

    /// `is_repeated`: the last parameter is given value by value.
    fn builtin_call(
        &mut self,
        function: &'static Function,
        mut args: Vec<Expr>,
        mut declared: Vec<Oid>,
        mut is_repeated: bool,
    ) -> SqlResult<Expr> {
        // The EXECUTE privilege of built-in functions can be revoked, too.
        self.note_called(function.proc.map_or(0, |proc| proc.oid));
        if let ("pg_collation_for", [arg], false) =
            (function.name, args.as_slice(), self.is_recording())
        {
            return self.collation_for(arg);
        }

        if function.name == "satisfies_hash_partition" {
            (args, is_repeated) = self.hashed_key(args, is_repeated)?;
            declared.resize(args.len(), oid::ANY);
        }

        // An array in the place of many arguments.
        let function = match function.variadic && !is_repeated {
            true => functions::taking_array(function),
            false => function,
        };
        self.build_call(function, &declared, args)
    }

    /// Functions that are not allowed where they stand.
    fn place_misplaced(&self, error: SqlError, name: &CallName) -> SqlError {
        match error.code == sqlstate::FEATURE_NOT_SUPPORTED {
            true => self.place(error, name.span),
            false => error,
        }
    }
}

pub(crate) fn spread_all<'f>(
    candidates: impl Iterator<Item = (usize, &'f [Oid], bool)>,
    count: usize,
) -> (Vec<Signature>, Vec<usize>) {
    let mut signatures = Vec::new();
    let mut declared = Vec::new();
    for (i, args, variadic) in candidates {
        if let Some(spread) = resolve::spread(args, variadic, count) {
            signatures.push(spread);
            declared.push(i);
        }
    }
    (signatures, declared)
}

/// A sort key with PostgreSQL's default for NULLs.
pub(crate) fn sort_key(expr: Expr, options: &ast::OrderByOptions) -> SortKey {
    let desc = matches!(options.sort, Some(ast::OrderBySort::Desc));
    SortKey { expr, desc, nulls_first: options.nulls_first.unwrap_or(desc) }
}
