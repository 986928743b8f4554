//! Calls of aggregates.

use super::SortOrder;
use super::arguments::Args;
use super::call::{CallName, call_name, is_aggregate, is_window, no_function, spread_all};
use crate::Binder;
use crate::deparse::tree::Form;
use crate::make::{columns_read, sort_flags, type_oids};
use crate::query::Clause;
use crate::resolve::Choice;
use crate::scope::Scope;
use functions::Aggregate;
use grammar::ast::{self, Spanned};
use plan::HostFunction;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{AggregateCall, SortKey};
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Oid, SqlResult, SqlType, sqlstate};

/// The function that computes an aggregate of a user from the rows that the plan has gathered. Other
/// aggregates have none: the plan computes them.
pub(crate) type OverRows = Option<Arc<HostFunction>>;

/// The value of an aggregate, given the column that the plan computes for it.
pub(crate) fn value_of(column: Expr, function: OverRows) -> Expr {
    match function {
        Some(function) => {
            let ty = function.returns;
            Expr::new(ExprKind::Host(function, vec![column]), ty)
        }
        None => column,
    }
}

impl Binder<'_> {
    /// `is_written`: an aggregate that a user has made is called so. There may be built-in ones of this name.
    pub(super) fn aggregate(
        &mut self,
        call: &ast::Function,
        name: &CallName,
        is_written: bool,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let parts = |binder: &mut Self| binder.aggregate_parts(call, name, is_written, scope);
        let (bound, function) = self.in_clause(Clause::AggregateArgument, parts)?;
        Ok(value_of(
            self.place_aggregate(!call.within_group.is_empty(), name, scope, bound)?,
            function,
        ))
    }

    /// `value.f` as the aggregate `f(value)`, if there is one.
    pub(crate) fn aggregate_as_field(
        &mut self,
        value: &Expr,
        field: &ast::Ident,
        scope: &Scope<'_>,
    ) -> SqlResult<Option<Expr>> {
        let call = ast::Function::new(field.clone(), Vec::new());
        let (name, args) = (call_name(&call.name)?, vec![value.clone()]);

        // Under version 15, `t.max` is a missing column, although `max(t)` works.
        let is_18 = self.context.catalog.postgres_version().is_18();
        let is_built_in = is_aggregate(&call, &name)
            && self
                .aggregate_candidates(&name, &[value.ty.oid])
                .iter()
                .any(|own| is_18 || self.is_stored || !own.is_newer());
        let resolved = if self.is_user_aggregate(&name)
            && self.means_user_aggregate(&call, &name, &args, false)
        {
            self.gathering(&name, args.into())
        } else if is_built_in {
            self.check_within_group(&call, &name, &[])?;
            self.resolve_aggregate(&name, args, false).map(|aggregate| (aggregate, None))
        } else {
            return Ok(None);
        };

        let ((function, args, ty), over_rows) = match resolved {
            Err(error) if error.code == sqlstate::UNDEFINED_FUNCTION => return Ok(None),
            other => other?,
        };
        let over_rows = over_rows.map(|function| self.admitted(function));
        let aggregate = AggregateCall {
            function,
            args,
            direct: 0,
            unused_sets: Vec::new(),
            distinct: false,
            order: Vec::new(),
            filter: None,
            ty,
        };
        Ok(Some(value_of(self.place_aggregate(false, &name, scope, aggregate)?, over_rows)))
    }

    /// What the plan computes for an aggregate, and what is left to do.
    pub(crate) fn aggregate_parts(
        &mut self,
        call: &ast::Function,
        name: &CallName,
        is_written: bool,
        scope: &Scope<'_>,
    ) -> SqlResult<(AggregateCall, OverRows)> {
        let (distinct, star, mut order_asts) = (call.distinct, call.star, call.order_by.as_slice());
        self.check_within_group(call, name, order_asts)?;

        // The ORDER BY of an ordered-set aggregate stands in WITHIN GROUP.
        if !call.within_group.is_empty() {
            order_asts = &call.within_group;
        }

        let given = if star { Args::default() } else { self.arguments(call, name, scope)? };
        if distinct {
            self.check_distinct_args(call, name, &given.values)?;
        }

        let mut args = given.values;
        let order = self.aggregate_order(order_asts, scope)?;

        // What stands in front of WITHIN GROUP has one value for the whole group.
        let direct = if call.within_group.is_empty() { 0 } else { args.len() };
        if !call.within_group.is_empty() {
            args = self.ordered_set_args(args, &order, name)?;
        }

        if distinct {
            self.check_distinct_order(&args, &order, order_asts)?;
        }

        let is_of_citext = self
            .citext_of(name)
            .is_some_and(|ty| matches!(&args[..], [arg] if types::plain_type(arg.ty).oid == ty));
        if is_of_citext {
            // The extension may move to another schema.
            self.note(name.span, name.end, || {
                crate::notes::Meaning::BuiltIn(functions::aggregates(&name.name)[0].name)
            });
        }

        if name.schema.as_deref() == Some("pg_catalog")
            && matches!(name.name.as_str(), "min" | "max")
        {
            let extreme = |arg| self.extreme_of_text(call, name, arg);
            args = args.into_iter().map(extreme).collect::<SqlResult<_>>()?;
        }

        let is_written =
            is_written && !is_of_citext && self.means_user_aggregate(call, name, &args, star);
        let ((function, args, ty), over_rows) = match is_written {
            true => self.gathering(name, Args { values: args, ..given })?,
            false => (self.resolve_aggregate(name, args, star)?, None),
        };
        let filter = self.aggregate_filter(call.filter.as_deref(), scope)?;
        let over_rows = over_rows.map(|function| self.admitted(function));
        let call = AggregateCall {
            function,
            args,
            direct,
            unused_sets: Vec::new(),
            distinct,
            order,
            filter,
            ty,
        };
        Ok((call, over_rows))
    }

    /// The argument of `min` or `max` in `pg_catalog`, which has those of text but not those of `citext`.
    ///
    /// A stored definition spells the ones of `citext` as `pg_catalog."max"`, and may have both kinds. So it keeps those of text
    /// without quotes, and with a binding, since earlier releases took any spelling for the ones of `citext`.
    fn extreme_of_text(
        &mut self,
        call: &ast::Function,
        name: &CallName,
        arg: Expr,
    ) -> SqlResult<Expr> {
        let is_bare = self.bindings.is_some() && call.name.last().quote_style.is_none();
        if !is_bare && !self.is_new_text() {
            return Ok(arg);
        }

        let ty = arg.ty;
        let arg = self.comparable(Some(&format!("pg_catalog.{}", name.name)), arg)?;
        if arg.ty != ty {
            let word = functions::aggregates(&name.name)[0].name;
            self.note(name.end, name.end, || crate::notes::Meaning::Unquoted(word));
        }
        Ok(arg)
    }

    /// The type, if this is `min` or `max` in the schema of `citext`. They are built in here.
    pub(super) fn citext_of(&self, name: &CallName) -> Option<types::Oid> {
        let schema =
            name.schema.as_deref().filter(|_| matches!(name.name.as_str(), "min" | "max"))?;
        let ty = self.context.catalog.type_named(Some(schema), "citext")?;
        (types::oid::is_citext(types::code_of(ty))).then_some(ty)
    }

    /// DISTINCT compares the arguments, so their types have to allow that.
    fn check_distinct_args(
        &self,
        call: &ast::Function,
        name: &CallName,
        args: &[Expr],
    ) -> SqlResult<()> {
        for (at, arg) in args.iter().enumerate() {
            let place = call.args.get(at).map_or(name.span, |arg| arg.value.span());
            self.check_distinct(arg.ty, place)?;
        }
        Ok(())
    }

    pub(crate) fn aggregate_filter(
        &mut self,
        filter: Option<&ast::Expr>,
        scope: &Scope<'_>,
    ) -> SqlResult<Option<Expr>> {
        self.in_clause(Clause::Filter, |binder| {
            filter.map(|filter| binder.condition(filter, "FILTER", scope)).transpose()
        })
    }

    pub(crate) fn aggregate_order(
        &mut self,
        items: &[ast::OrderByExpr],
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<SortKey>> {
        items.iter().map(|item| self.sort_item(item, scope)).collect()
    }

    /// An item of the ORDER BY of an aggregate or a window.
    pub fn sort_item(&mut self, item: &ast::OrderByExpr, scope: &Scope<'_>) -> SqlResult<SortKey> {
        let expr = self.expr(&item.expr, scope)?;
        self.check_order(expr.ty, item.expr.span())?;

        // The last release took any other operator after USING for ASC here, and its views have to go on working.
        let order = match SortOrder::of(item) {
            Err(_) if self.view_depth > 0 || self.is_recording() => {
                SortOrder::of(&ast::OrderByExpr { sort: None, ..item.clone() })
            }
            order => order,
        };
        let (order, expr) = (order?, self.decided(expr)?);
        Ok(order.key(self, expr))
    }

    /// Fails if an aggregate with DISTINCT orders by something else than its arguments.
    fn check_distinct_order(
        &self,
        args: &[Expr],
        order: &[SortKey],
        items: &[ast::OrderByExpr],
    ) -> SqlResult<()> {
        // The rows that DISTINCT takes for one may differ in every other value.
        if let Some(at) =
            order.iter().position(|key| !args.iter().any(|arg| self.is_same_expr(arg, &key.expr)))
        {
            return Err(self.error_at(
                items[at].expr.span(),
                sqlstate::INVALID_COLUMN_REFERENCE,
                "in an aggregate with DISTINCT, ORDER BY expressions must appear in argument list",
            ));
        }
        Ok(())
    }
}

// Which aggregate a call means.

/// An aggregate with its arguments and the type of its result.
pub(super) type ResolvedAggregate = (&'static Aggregate, Vec<Expr>, SqlType);

impl Binder<'_> {
    pub(crate) fn resolve_aggregate(
        &mut self,
        name: &CallName,
        args: Vec<Expr>,
        star: bool,
    ) -> SqlResult<ResolvedAggregate> {
        // The search path finds `min` and `max` of `citext` where it finds the type's operators.
        let args = match name.schema.is_none() && matches!(name.name.as_str(), "min" | "max") {
            true => {
                args.into_iter().map(|arg| self.comparable(None, arg)).collect::<SqlResult<_>>()?
            }
            false => args,
        };
        let actual = type_oids(&args);

        // PostgreSQL has a message of its own for `count()`.
        if args.is_empty() && !star && name.name == "count" {
            return Err(self.error_at(
                name.span,
                sqlstate::WRONG_OBJECT_TYPE,
                "count(*) must be used to call a parameterless aggregate function",
            ));
        }

        let candidates = self.aggregate_candidates(name, &actual);

        // A variadic aggregate competes with one parameter for each argument.
        let (signatures, declared) = spread_all(
            candidates
                .iter()
                .enumerate()
                .map(|(i, a)| (i, a.args, a.proc.is_some_and(|proc| proc.variadic != 0))),
            actual.len(),
        );

        match self.choose(&signatures, &actual) {
            Choice::One(i) => {
                self.typed_aggregate(name, candidates[declared[i]], &signatures[i].args, args)
            }
            choice => {
                let shown = Args::from(args).shown(name);
                Err(self.place(no_function(&shown, choice), name.span))
            }
        }
    }

    /// An aggregate with its arguments in the types that it declares.
    fn typed_aggregate(
        &mut self,
        name: &CallName,
        function: &'static Aggregate,
        declared: &[Oid],
        args: Vec<Expr>,
    ) -> SqlResult<ResolvedAggregate> {
        if function.is_newer() {
            self.use_newer(name, function.name, &args)?;
        }
        if function.state.is_none() {
            return Err(self.place(function.missing(), name.span));
        }
        self.note_called(function.proc.map_or(0, |proc| proc.oid));

        // The parameters of many aggregates stand for any type, and the result's type
        // follows from the arguments.
        let (bound, poly) = self.converted(args, declared)?;
        let returns = poly.or_declared(function.returns);
        Ok((function, bound, SqlType::new(returns)))
    }
}

// The query that an aggregate belongs to.

impl Binder<'_> {
    /// Makes an aggregate a column of the query that it belongs to.
    pub(crate) fn place_aggregate(
        &mut self,
        is_ordered_set: bool,
        name: &CallName,
        scope: &Scope<'_>,
        aggregate: AggregateCall,
    ) -> SqlResult<Expr> {
        // An aggregate may belong to an outer query. Then the rules are those of the clause there,
        // in which the subquery stands.
        let (owner, is_nested) = self.owner(&aggregate, scope);
        self.check_direct(&aggregate, owner, name, scope)?;
        let clause = match self.levels.get(owner) {
            Some(_) if is_nested => Clause::AggregateArgument,
            level => level.map_or(Clause::None, |level| level.clause),
        };

        if let Some(error) = clause.aggregate_error() {
            return Err(self.error_at(name.span, sqlstate::GROUPING_ERROR, error));
        }
        let ty = aggregate.ty;
        let column = self.new_column(&name.name, ty);
        self.record_form(column, || Form::Aggregate { call: aggregate.clone(), is_ordered_set });
        if let Some(level) = self.levels.get_mut(owner) {
            level.aggregates.push((column, aggregate));
        }
        Ok(Expr::column(column, ty))
    }

    /// The query level that an aggregate belongs to: the innermost one whose columns it uses, or the
    /// one where it stands. In `SELECT (SELECT sum(t.id)) FROM t` it is the outer query's. Also tells
    /// whether it is given an aggregate of that level.
    fn owner(&self, aggregate: &AggregateCall, scope: &Scope<'_>) -> (usize, bool) {
        let exprs = aggregate.args[aggregate.direct..].iter().chain(&aggregate.filter);
        let used = columns_read(exprs.chain(aggregate.order.iter().map(|key| &key.expr)));
        let owner = self.owner_of(&used, scope);
        (owner, self.aggregates_in(owner, &used))
    }

    /// An aggregate of an outer query cannot know columns of this one.
    fn check_direct(
        &self,
        aggregate: &AggregateCall,
        owner: usize,
        name: &CallName,
        scope: &Scope<'_>,
    ) -> SqlResult<()> {
        let used = columns_read(&aggregate.args[..aggregate.direct]);
        if used.is_empty() || self.owner_of(&used, scope) <= owner {
            return Ok(());
        }
        let message =
            "outer-level aggregate cannot contain a lower-level variable in its direct arguments";
        Err(self.error_at(name.span, sqlstate::GROUPING_ERROR, message))
    }

    /// Whether an aggregate of a query level is among the columns.
    fn aggregates_in(&self, level: usize, used: &BTreeSet<ColId>) -> bool {
        self.levels.get(level).is_some_and(|level| level.has_aggregate_in(used))
    }

    /// The innermost query level that has one of these columns, or the present one.
    pub(crate) fn owner_of(&self, used: &BTreeSet<ColId>, scope: &Scope<'_>) -> usize {
        let here = self.levels.len().saturating_sub(1);
        if scope.has_any(used) || self.aggregates_in(here, used) {
            return here;
        }
        let is_owner =
            |scope: &&Scope<'_>| scope.has_any(used) || self.aggregates_in(scope.level, used);
        scope.levels().skip(1).find(is_owner).map_or(here, |scope| scope.level)
    }
}

// Ordered-set aggregates: `percentile_cont(0.5) WITHIN GROUP (ORDER BY a)`.

impl Binder<'_> {
    /// The arguments of a call with WITHIN GROUP. `direct`: those in front of it.
    fn ordered_set_args(
        &mut self,
        mut direct: Vec<Expr>,
        order: &[SortKey],
        name: &CallName,
    ) -> SqlResult<Vec<Expr>> {
        // An ordered-set aggregate takes what it orders by as its last argument.
        if is_window(&name.name) {
            return self.hypothetical_args(direct, order, name);
        }
        direct.extend(order.iter().map(|k: &SortKey| k.expr.clone()));
        Ok(direct)
    }

    /// Ordered-set aggregates, and they alone, have WITHIN GROUP.
    fn check_within_group(
        &self,
        call: &ast::Function,
        name: &CallName,
        order: &[ast::OrderByExpr],
    ) -> SqlResult<()> {
        let function = &name.name;

        // Without WITHIN GROUP, `rank` is a window function, so only these three demand it.
        let is_ordered = name.oid.is_none()
            && matches!(function.as_str(), "mode" | "percentile_disc" | "percentile_cont");
        let is_within = !call.within_group.is_empty();

        let (code, message) = match is_within {
            // For example `mode(ORDER BY a) WITHIN GROUP (ORDER BY a)`.
            true if !order.is_empty() => (
                sqlstate::SYNTAX_ERROR,
                "cannot use multiple ORDER BY clauses with WITHIN GROUP".to_owned(),
            ),
            true if !is_ordered && !is_window(function) => (
                sqlstate::WRONG_OBJECT_TYPE,
                format!(
                    "{function} is not an ordered-set aggregate, so it cannot have WITHIN GROUP"
                ),
            ),
            false if is_ordered => (
                sqlstate::WRONG_OBJECT_TYPE,
                format!("WITHIN GROUP is required for ordered-set aggregate {function}"),
            ),
            _ => return Ok(()),
        };

        Err(self.error_at(name.span, code, message))
    }

    /// The arguments of `rank(x) WITHIN GROUP (ORDER BY y)`: the keys of the row that is asked about,
    /// those of the group's rows, and how each key is sorted.
    fn hypothetical_args(
        &mut self,
        direct: Vec<Expr>,
        order: &[SortKey],
        name: &CallName,
    ) -> SqlResult<Vec<Expr>> {
        if direct.len() != order.len() {
            let (wanted, keys) = (direct.len(), order.len());
            let all = direct.into_iter().chain(order.iter().map(|key| key.expr.clone()));
            let shown = Args::from(all.collect::<Vec<_>>()).shown(name);
            let error = no_function(&shown, Choice::None).with_hint(format!(
                "To use the hypothetical-set aggregate {}, the number of hypothetical direct arguments \
                 (here {wanted}) must match the number of ordering columns (here {keys}).",
                name.name
            ));
            return Err(self.place(error, name.span));
        }

        let (mut wanted, mut found, mut sorting) = (Vec::new(), Vec::new(), Vec::new());
        for (direct, key) in direct.into_iter().zip(order) {
            // Rows are compared key by key, so both values of a pair need one type.
            let (mut pair, _) = self.unify(vec![key.expr.clone(), direct], "WITHIN GROUP")?;
            sorting.push(sort_flags(key, pair[0].ty));
            wanted.extend(pair.pop());
            found.extend(pair.pop());
        }
        wanted.append(&mut found);
        wanted.append(&mut sorting);
        Ok(wanted)
    }
}
