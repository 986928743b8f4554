//! The call of a function in FROM, with its arguments bound.

use super::Clause;
use super::function_shape::{Called, function_shape, with_fields};
use crate::bind::Binder;
use crate::bind::expr::Args;
use crate::bind::expr::call_name::{CallName, call_name};
use crate::bind::names::output_name;
use crate::bind::scope::Scope;
use crate::bind::syntax::{first_definition, is_marked};
use crate::plan::expr::{Expr, ExprKind};
use crate::plan::rel::FunctionSource;
use functions::UNNEST_SEVERAL;
use grammar::node::CAST;
use sqlparser::ast;
use types::{Datum, SqlError, SqlResult, SqlType, oid, sqlstate};

/// The arguments of a call in FROM.
#[derive(Clone, Copy)]
pub(super) enum Given<'a> {
    /// As they stand in the call, with their names.
    Call(&'a [ast::FunctionArg]),
    /// Values alone.
    Values(&'a [&'a ast::Expr]),
    /// A construct that stands in FROM like a call, as CAST does.
    Construct(&'a ast::Expr),
}

/// Takes a call in FROM apart. A construct has the name that its column would have elsewhere.
pub(super) fn call_in_from<'a>(
    name: &ast::ObjectName,
    args: &'a [ast::FunctionArg],
) -> SqlResult<(CallName, Given<'a>)> {
    let called = call_name(name)?;
    match args {
        [ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(construct))]
            if is_marked(name, CAST) =>
        {
            let name = CallName::plain(&output_name(construct), called.span);
            Ok((name, Given::Construct(construct)))
        }
        _ => Ok((called, Given::Call(args))),
    }
}

impl Binder<'_> {
    pub(super) fn called(
        &mut self,
        name: &CallName,
        args: Given<'_>,
        shown: &str,
        aliases: &[ast::TableAliasColumnDef],
        scope: &Scope<'_>,
    ) -> SqlResult<Called> {
        // Arguments may use what stands to the left: LATERAL is implied.
        let inner = Scope::inside(scope);
        self.push_level(Clause::CallInFrom);
        let bound = self.given_args(name, args, &inner);

        // Only in FROM may `unnest` take several arrays.
        let is_unnest = name.name == "unnest" && name.may_be_in_pg_catalog();
        if is_unnest && bound.as_ref().is_ok_and(|args| args.values.len() > 1) {
            self.levels.pop();
            return self.unnest_several(name, bound?.values);
        }
        let is_construct = matches!(args, Given::Construct(_));
        self.result_name = None;
        let bound = bound.and_then(|args| self.call_given(name, args, is_construct, aliases));
        let level = self.levels.pop().unwrap_or_default();
        let bound = bound?;

        let written = if self.is_recording() { vec![bound.clone()] } else { Vec::new() };
        let rows_of = Some(types::base_oid(bound.ty.oid));

        // `SELECT a FROM f()` finds the column of a function that RETURNS TABLE (a int).
        let output = self.result_name.take();
        let shown = output.as_deref().unwrap_or(shown);
        let mut called = Called { written, rows_of, ..function_shape(bound, level, shown)? };
        with_fields(&mut called);
        self.column_definitions(&mut called, name, aliases)?;
        Ok(called)
    }

    /// The call with its arguments. `is_construct`: the only argument is the call itself.
    fn call_given(
        &mut self,
        name: &CallName,
        mut args: Args,
        is_construct: bool,
        aliases: &[ast::TableAliasColumnDef],
    ) -> SqlResult<Expr> {
        match told_by_columns(name, &args) {
            _ if is_construct => {
                args.values.pop().ok_or_else(|| SqlError::internal("a construct without a value"))
            }
            Some(other) if first_definition(aliases).is_some() => {
                self.call(&other, args.values[1..2].to_vec())
            }
            _ => self.call(name, args),
        }
    }

    /// The arguments of a call, bound.
    fn given_args(
        &mut self,
        name: &CallName,
        args: Given<'_>,
        scope: &Scope<'_>,
    ) -> SqlResult<Args> {
        match args {
            Given::Call(args) => self.argument_list(args, name, scope),
            Given::Values(args) => self.exprs(args, scope).map(Into::into),
            Given::Construct(value) => self.expr(value, scope).map(|value| vec![value].into()),
        }
    }

    /// `unnest(a, b, …)`: the arrays side by side.
    fn unnest_several(&mut self, name: &CallName, args: Vec<Expr>) -> SqlResult<Called> {
        // Each array has a column of its own. Shorter ones end in NULLs.
        let mut shape = Vec::with_capacity(args.len());
        for arg in &args {
            let Some(element) = types::element_of(arg.ty.oid) else {
                let ty = SqlType::new(arg.ty.oid);
                return Err(self.error_at(
                    name.span,
                    sqlstate::UNDEFINED_FUNCTION,
                    format!("function pg_catalog.unnest({ty}) does not exist"),
                ));
            };
            let ty = SqlType::with_typmod(element, arg.ty.typmod);
            shape.push((name.name.clone(), ty));
        }

        let source = FunctionSource::Set(&UNNEST_SEVERAL);
        let written = if self.is_recording() { args.clone() } else { Vec::new() };
        Ok(Called { source, args, shape, is_plain: false, written, rows_of: None })
    }
}

/// `json_populate_record(null::record, document)` learns only from its column definitions what a row is, as
/// `json_to_record(document)` does.
fn told_by_columns(name: &CallName, args: &Args) -> Option<CallName> {
    let other = match name.name.as_str() {
        "json_populate_record" => "json_to_record",
        "json_populate_recordset" => "json_to_recordset",
        "jsonb_populate_record" => "jsonb_to_record",
        "jsonb_populate_recordset" => "jsonb_to_recordset",
        _ => return None,
    };

    // Only `null::record` leaves open what a row is.
    let [row, _, ..] = args.values.as_slice() else { return None };
    let row = match &row.kind {
        ExprKind::Cast { arg, .. } if row.ty.oid == oid::RECORD => arg,
        _ if row.ty.oid == oid::RECORD => row,
        _ => return None,
    };
    let is_empty = matches!(row.kind, ExprKind::Const(Datum::Null));
    is_empty.then(|| CallName { name: other.to_owned(), ..name.clone() })
}
