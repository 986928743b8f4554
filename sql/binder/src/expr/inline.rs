//! Functions whose code is SQL, bound in place of their calls: `f(a)` becomes the expression that
//! the body computes, and `FROM f(a)` its query. So indexes are found and shards do the work.
//!
//! What cannot stand in place of a call is called when the statement runs: bodies that write, that
//! have effects or see them, and functions that call themselves.

use super::function_body::{Body, only_query, only_value};
use super::host_call::parameter_names;
use crate::Binder;
use crate::coerce::holds_records;
use crate::make::{cast_expr, function_call, null_test, null_when};
use crate::query::{BoundQuery, Clause};
use crate::scope::{Scope, fold};
use functions::{Function, Volatility};
use grammar::ast::Ident;
use grammar::function_body;
use plan::expr::case_operand::{BIND, OPERAND};
use plan::expr::equal::same_expr;
use plan::expr::{Callee, Expr, ExprKind};
use plan::logical::LogicalPlan;
use plan::volatility::{has_effect, is_pure, is_volatile};
use plan::{HostFunction, OutputColumn};
use std::sync::Arc;
use types::cast::CastContext;
use types::{Oid, SqlResult, SqlType, oid};

/// What an argument may cost that is computed more than once: PostgreSQL's limit.
const PRICE_MAX: usize = 10;

/// What the names and numbers of parameters stand for in the body of a function.
#[derive(Clone, Debug)]
pub struct Parameters {
    /// The function's name: it may stand in front of a parameter's.
    pub function: String,
    /// The names, empty where there are none.
    pub names: Vec<String>,
    /// Their values.
    pub values: Vec<Expr>,
    /// See [`HostFunction::collation`].
    pub collation: Oid,
    /// The function is declared IMMUTABLE.
    pub is_immutable: bool,
    /// For the last statement of a body: the type that the function returns, and those of its columns.
    pub result: Option<(SqlType, Vec<SqlType>)>,
}

impl Binder<'_> {
    /// A parameter of the function whose body is bound, by its name or `function.name`.
    pub(crate) fn parameter_named(&mut self, idents: &[Ident]) -> Option<Expr> {
        let parameters = self.parameters.as_ref()?;
        let name = match idents {
            [name] => name,
            // `f.a` is the parameter a of the function f.
            [function, name] if self.names_routine(fold(function), &parameters.function) => name,
            _ => return None,
        };
        let name = fold(name);
        let at = parameters.names.iter().position(|known| *known == name)?;
        self.parameter(at)
    }

    /// The same by its number, from 0.
    pub(crate) fn parameter(&mut self, at: usize) -> Option<Expr> {
        let value = self.parameters.as_ref()?.values.get(at)?.clone();
        self.parameter_uses.push(at);
        Some(value)
    }

    /// A call of a user's function as the expression that its body computes; `None` when it has to
    /// be called.
    pub(super) fn inlined(
        &mut self,
        function: &Arc<HostFunction>,
        args: &[Expr],
    ) -> SqlResult<Option<Expr>> {
        // Who prints a query wants to see the call.
        let is_plain = is_inlinable(function, self.context.settings)
            && !self.is_recording()
            && !self.needs_call_collation(args);
        if !is_plain || function.returns_set || !function.columns.is_empty() {
            return Ok(None);
        }
        if matches!(function.returns.oid, oid::VOID | oid::RECORD) {
            return Ok(None);
        }

        // The condition of a new trigger is searched for subqueries. Those of a body do not count.
        if matches!(self.clause(), Clause::Trigger(_)) {
            return Ok(None);
        }

        // As in PostgreSQL, an immutable body makes up for a missing IMMUTABLE, and IMMUTABLE for any body.
        if self.checks_immutability && function.volatility == Volatility::Immutable {
            return Ok(None);
        }

        // Errors of the body are those of a call: they come when it is reached.
        let before = self.accesses.get_mut().mark();
        let value = self.value_of(&Body::from(&**function), args, function.returns);
        let reads = self.accesses.get_mut().count() > before.relations;

        // An index may have the call of an immutable function, which has to be recognised.
        let may_read = function.volatility != Volatility::Immutable
            && self.may_inline_reads()
            && !self.context.catalog.is_for_other_readers();
        let value = value.unwrap_or(None).filter(|_| !reads || may_read);

        // PostgreSQL inlines no body with a query, so the privileges for one count only once the call is reached.
        let value = value
            .filter(|value| !(reads || value.has_subquery()) || self.is_permitted_since(before));
        if value.is_none() {
            self.accesses.get_mut().forget_since(before);
        }
        Ok(value)
    }

    /// A body that reads a relation needs the privileges and policies of its caller. A stored expression is computed apart
    /// from those of its statement, a query of the server's own has exemptions, and one of a trigger has transition tables.
    fn may_inline_reads(&self) -> bool {
        !self.is_stored && self.context.catalog.for_user_text().is_none()
    }

    /// A built-in function whose code is SQL.
    pub(super) fn builtin_in_sql(
        &mut self,
        function: &'static Function,
        text: &str,
        args: Vec<Expr>,
        returns: SqlType,
    ) -> SqlResult<Expr> {
        // Printed queries show the call, not what the body computes.
        let is_declared = self.checks_immutability && function.volatility == Volatility::Immutable;
        if self.is_recording() || is_declared {
            return Ok(function_call(function, args, returns));
        }

        let body = Body {
            oid: function.oid(),
            name: function.name,
            names: parameter_names(function),
            text,
            search_path: None,
            sources: &[],
            strict: function.strict,
            volatility: match function.volatility {
                Volatility::Volatile => Volatility::Volatile,
                _ => Volatility::Stable,
            },
        };

        // A function that returns rows cannot become one expression.
        if function.returns_set() {
            return Err(function.missing());
        }
        match self.value_of(&body, &args, returns)? {
            Some(value) => Ok(value),
            None => self.value_of_operands(&body, args, returns)?.ok_or_else(|| function.missing()),
        }
    }

    /// A built-in body cannot be called, so its volatile arguments are computed in front of it.
    fn value_of_operands(
        &mut self,
        body: &Body<'_>,
        mut args: Vec<Expr>,
        returns: SqlType,
    ) -> SqlResult<Option<Expr>> {
        let whens = vec![(self.bind_operands(&mut args), Expr::null(returns))];
        let value = self.value_of(body, &args, returns)?.filter(|value| !hides_operands(value));
        Ok(value.map(|value| {
            Expr::new(ExprKind::Case { whens, otherwise: Some(Box::new(value)) }, returns)
        }))
    }

    fn value_of(
        &mut self,
        body: &Body<'_>,
        args: &[Expr],
        returns: SqlType,
    ) -> SqlResult<Option<Expr>> {
        // A function that calls itself would be replaced without end.
        if self.active.contains(&body.oid) {
            return Ok(None);
        }
        let statements = function_body(body.text)?;
        let Some(query) = only_query(&statements) else { return Ok(None) };
        let (value, uses) = self.inside_function(body, args, |inner| match only_value(query) {
            Some(value) => inner.plain_value(value),
            // A volatile function sees changes that the statement around it does not see.
            None if body.volatility == Volatility::Volatile => Ok(None),
            None => inner.first_value(query),
        })?;
        let Some(value) = value else { return Ok(None) };

        // An argument with effects is computed once, neither twice nor not at all.
        let once = |at: usize| uses.iter().filter(|used| **used == at).count() == 1;
        let changes = |arg: &Expr| arg.any(&is_volatile);
        let is_bound = |arg: &Expr| body.oid <= types::BUILT_IN_MAX && is_call_of(arg, &OPERAND);
        let is_guarded = body.strict && !is_strict_call_with(&value, args);
        if args
            .iter()
            .enumerate()
            .any(|(at, arg)| changes(arg) && !is_bound(arg) && (is_guarded || !once(at)))
        {
            return Ok(None);
        }

        // A subquery of the body would run once for all rows, or compute an argument for each of its own. Nor would it see
        // what the statement has written.
        let of_args: usize = uses.iter().map(|at| subqueries(&args[*at])).sum();
        let is_changing = body.volatility == Volatility::Volatile || has_effect(&value);
        if body.oid > types::BUILT_IN_MAX && is_changing && subqueries(&value) > of_args {
            return Ok(None);
        }

        // As in PostgreSQL, a body that is more volatile than its function claims stays a call.
        if body.volatility != Volatility::Volatile && changes(&value) && !args.iter().any(changes) {
            return Ok(None);
        }
        let Some(value) = self.try_coerce(value, returns, CastContext::Assignment)? else {
            return Ok(None);
        };
        let value = without_modifier(value, returns);

        // A strict function answers NULL for NULL, which most bodies do by themselves.
        let is_tested = |arg: &&Expr| is_guarded && may_be_null(arg) && !passes_null(&value, arg);
        let tested: Vec<&Expr> = args.iter().filter(is_tested).collect();

        // An argument that is used twice would be there twice, and four times with a call around this one. As in
        // PostgreSQL, only a cheap one is repeated.
        let is_repeated = |(at, arg): (usize, &Expr)| {
            let used = uses.iter().filter(|used| **used == at).count();
            let is_tested = tested.iter().any(|tested| std::ptr::eq(*tested, arg));
            used + usize::from(is_tested) > 1 && arg.price() > PRICE_MAX
        };
        if body.oid > types::BUILT_IN_MAX && args.iter().enumerate().any(is_repeated) {
            return Ok(None);
        }
        Ok(Some(unless_null(value, &tested)))
    }

    /// The query of a function that returns rows, for FROM; `None` when it has to be called.
    pub(crate) fn inlined_rows(
        &mut self,
        function: &Arc<HostFunction>,
        args: &[Expr],
    ) -> Option<BoundQuery> {
        // FOR UPDATE does not reach the tables of a function.
        let is_plain = is_inlinable(function, self.context.settings)
            && !self.locks_rows
            && self.may_inline_reads()
            && !self.is_recording()
            && !self.needs_call_collation(args)
            && function.returns_set
            && !function.strict
            && function.volatility != Volatility::Volatile
            && !self.active.contains(&function.oid);
        if !is_plain || args.iter().any(|arg| arg.any(&is_volatile) || arg.has_subquery()) {
            return None;
        }

        // A function that is called after all checks its own tables.
        let before = self.accesses.get_mut().mark();
        let query = self.rows_of_body(function, args);
        if query.is_none() {
            self.accesses.get_mut().forget_since(before);
        }
        query
    }

    fn rows_of_body(&mut self, function: &HostFunction, args: &[Expr]) -> Option<BoundQuery> {
        let body = Body::from(function);

        // An error in the body counts only when the function is called.
        let statements = function_body(body.text).ok()?;
        let query = only_query(&statements)?;
        let bound =
            self.inside_function(&body, args, |inner| inner.query(query, &Scope::default()));
        let (BoundQuery { mut rel, mut output }, _) = bound.ok()?;

        // Nothing converts the columns of the query, so they have to be what the function
        // declares.
        let wanted = declared_types(function);

        let is_same = |((_, column), ty): (&(_, OutputColumn), &SqlType)| {
            column.ty.oid == ty.oid && (ty.typmod < 0 || column.ty.typmod == ty.typmod)
        };
        let fits = output.len() == wanted.len() && output.iter().zip(&wanted).all(is_same);
        if !fits || !is_pure(&rel) {
            return None;
        }

        let mut exprs = Vec::new();
        for ((id, column), ty) in output.iter_mut().zip(wanted) {
            let value = without_modifier(Expr::column(*id, column.ty), ty);
            if value.ty != column.ty {
                (*id, column.ty) = (self.new_column(&column.name, ty), ty);
                exprs.push((*id, value));
            }
        }
        if !exprs.is_empty() {
            rel = LogicalPlan::Extend { input: Box::new(rel), exprs };
        }
        Some(BoundQuery { rel, output })
    }
}

/// The result of a call has no length or precision, whatever the body has.
fn without_modifier(value: Expr, declared: SqlType) -> Expr {
    let differs = value.ty.oid == declared.oid && value.ty.typmod >= 0 && declared.typmod < 0;
    if differs && !holds_records(declared.oid) { cast_expr(value, declared, false) } else { value }
}

/// The types of the columns that a function declares.
fn declared_types(function: &HostFunction) -> Vec<SqlType> {
    match function.columns.as_slice() {
        [] => match types::fields_of(types::base_oid(function.returns.oid)) {
            Some(row_type) => row_type.fields.iter().map(|field| field.ty).collect(),
            None => vec![function.returns],
        },
        columns => columns.iter().map(|(_, ty)| *ty).collect(),
    }
}

/// Longer bodies are called: the binder could not pause while it reads them.
const BODY_BYTES_MAX: usize = 64 << 10;

/// True for functions in SQL that say nothing about how they run.
fn is_inlinable(function: &HostFunction, settings: &types::Settings) -> bool {
    function.code.as_ref().is_some_and(|code| {
        let is_plain = code.settings.is_empty() && code.acts_for.is_none();
        // The call refuses such strings.
        let may_have_escapes = settings.strings_have_escapes && code.body.contains('\\');
        code.language == "sql" && is_plain && !may_have_escapes && code.body.len() < BODY_BYTES_MAX
    })
}

fn subqueries(expr: &Expr) -> usize {
    let mut count = 0;
    expr.visit(&mut |part| count += usize::from(matches!(part.kind, ExprKind::Subquery(_))));
    count
}

/// True for a body that only hands its arguments to a strict function, as most of those of extensions do.
fn is_strict_call_with(value: &Expr, args: &[Expr]) -> bool {
    matches!(&value.kind, ExprKind::Call(Callee::Function(function), own)
        if function.strict && own.len() == args.len() && own.iter().zip(args).all(|(own, arg)| same_expr(own, arg)))
}

/// Constants other than NULL need no test.
fn may_be_null(arg: &Expr) -> bool {
    arg.is_null_const() || !matches!(arg.kind, ExprKind::Const(_))
}

/// Whether a value is NULL wherever this argument of it is: all that stands between them answers NULL for NULL.
fn passes_null(value: &Expr, arg: &Expr) -> bool {
    let is_strict = match &value.kind {
        ExprKind::Call(Callee::Function(function), _) => function.strict,
        ExprKind::Call(Callee::Operator(operator), _) => operator.strict,
        // A domain may refuse NULL.
        ExprKind::Cast { .. } => value.ty.oid <= types::BUILT_IN_MAX,
        _ => false,
    };
    let mut passes = same_expr(value, arg);
    if is_strict {
        value.children(&mut |child| passes = passes || passes_null(child, arg));
    }
    passes
}

/// NULL where one of these arguments is.
fn unless_null(value: Expr, args: &[&Expr]) -> Expr {
    if args.is_empty() {
        return value;
    }
    let tests = args.iter().map(|arg| null_test(Expr::clone(arg), false)).collect();
    null_when(Expr::new(ExprKind::Or(tests), SqlType::BOOL), value)
}

fn is_call_of(expr: &Expr, function: &Function) -> bool {
    matches!(&expr.kind, ExprKind::Call(callee, _) if callee.is(function))
}

/// Whether a part of an expression cannot see the operands that are bound around it.
fn hides_operands(expr: &Expr) -> bool {
    let mut hides = is_call_of(expr, &BIND) || matches!(expr.kind, ExprKind::Subquery(_));
    if !is_call_of(expr, &OPERAND) {
        expr.children(&mut |child| hides |= hides_operands(child));
    }
    hides
}
