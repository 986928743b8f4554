//! The collations of expressions, and what comparisons and functions become under a locale.

use super::{
    Assigner, Derived, has_texts, is_collatable, not_collatable, not_deterministic, relabel,
};
use crate::make::{function_call, oid_constant};
use functions::{COLLATED, Operator};
use plan::HostFunction;
use plan::expr::{Callee, ColId, Expr, ExprKind, SubqueryKind};
use plan::walk::deep;
use std::sync::Arc;
use types::collation::{BuiltinLocale, DEFAULT, Rules};
use types::{Datum, Oid, SqlError, SqlResult, SqlType, oid};

/// A call of one of the functions that stand in for others.
fn own_call(name: &str, args: Vec<Expr>, ty: SqlType) -> SqlResult<Expr> {
    let function = functions::lookup(&format!("collation.{name}")).first();
    Ok(function_call(
        function.ok_or_else(|| SqlError::internal(format!("no collated {name}")))?,
        args,
        ty,
    ))
}

/// What a function or operator does that needs equal texts to have equal bytes.
fn by_bytes(name: &str) -> Option<&'static str> {
    Some(match without_type(name) {
        "~~" | "!~~" | "like" | "notlike" | "nlike" => "LIKE",
        "~~*" | "!~~*" | "iclike" | "icnlike" => "ILIKE",
        "~" | "!~" | "~*" | "!~*" => "regular expressions",
        "regexeq" | "regexne" | "icregexeq" | "icregexne" => "regular expressions",
        _ if name.starts_with("regexp_") => "regular expressions",
        "strpos" | "position" | "replace" | "split_part" | "starts_with" | "^@"
        | "string_to_array" | "string_to_table" => "substring searches",
        "@>" | "<@" | "&&" | "array_position" | "array_positions" | "array_remove"
        | "array_replace" => "searches in arrays",
        _ => return None,
    })
}

/// The functions behind the operators begin with a type, as `texticlike` does.
fn without_type(name: &str) -> &str {
    ["text", "bpchar", "name"].iter().find_map(|ty| name.strip_prefix(ty)).unwrap_or(name)
}

pub(super) fn maps_case(name: &str) -> bool {
    matches!(name, "lower" | "upper" | "initcap" | "casefold")
}

/// True for ILIKE and the searches by regular expressions. The pattern is their second argument.
pub(super) fn matches_pattern(name: &str) -> bool {
    name == "substring" || matches!(by_bytes(name), Some("ILIKE" | "regular expressions"))
}

/// False if the call surely neither ignores case nor has a class of characters.
fn may_know_letters(name: &str, args: &[Expr]) -> bool {
    let is_plain = |pattern: &str| {
        let has_class = |rest: &str| rest.starts_with(['w', 'W', 's', 'S', 'm', 'M', 'y', 'Y']);
        !pattern.contains("[:")
            && !pattern.contains("(?")
            && !pattern.split('\\').skip(1).any(has_class)
    };
    name.ends_with('*')
        || without_type(name).starts_with("ic")
        || args.len() > 2
        || !matches!(args[1].as_const(), Some(Datum::Text(pattern)) if is_plain(pattern))
}

impl Assigner<'_, '_> {
    pub(super) fn expr(&mut self, expr: &mut Expr) -> SqlResult<Derived> {
        deep(|| self.node(expr))
    }

    /// Also answers the collations of the fields, if it is a row that the statement or its code has made.
    pub(super) fn with_fields(&mut self, expr: &mut Expr) -> SqlResult<(Derived, Vec<Oid>)> {
        let derived = self.expr(expr)?;
        let fields = if types::is_row_type(types::base_oid(expr.ty.oid)) {
            self.fields_of(expr)
        } else {
            Vec::new()
        };
        Ok((derived, fields))
    }

    /// Of an expression that has just been walked.
    fn fields_of(&self, row: &Expr) -> Vec<Oid> {
        let of_column = |column: &ColId| self.binder.meta(*column).field_collations.clone();
        let first_known = |all: Vec<&Expr>| {
            all.into_iter()
                .map(|own| self.fields_of(own))
                .find(|own| !own.is_empty())
                .unwrap_or_default()
        };
        match &row.kind {
            ExprKind::Row(_, fields) if fields.len() == self.last_row.len() => {
                self.last_row.clone()
            }
            ExprKind::Column(column, _) => of_column(column),
            ExprKind::Subquery(subquery) => {
                subquery.columns.first().map(of_column).unwrap_or_default()
            }
            ExprKind::Param(at) => {
                let own = self.binder.param_field_collations.iter().find(|(own, _)| own == at);
                own.map(|(_, fields)| fields.clone()).unwrap_or_default()
            }
            // A named type has its own, and an outer join puts a CASE around its rows.
            ExprKind::Cast { arg, .. }
                if row.ty.oid == oid::RECORD
                    || matches!(arg.kind, ExprKind::Row(..)) && self.is_view_row(row.ty) =>
            {
                self.fields_of(arg)
            }
            ExprKind::Coalesce(all) => first_known(all.iter().collect()),
            ExprKind::Case { whens, otherwise } => first_known(
                whens.iter().map(|(_, result)| result).chain(otherwise.as_deref()).collect(),
            ),
            _ => Vec::new(),
        }
    }

    fn is_view_row(&self, ty: SqlType) -> bool {
        matches!(
            self.binder.context.catalog.relation_of_rows(ty.oid),
            Some(plan::Relation::View(_))
        )
    }

    /// That of several together.
    pub(super) fn all<'e>(
        &mut self,
        exprs: impl IntoIterator<Item = &'e mut Expr>,
    ) -> SqlResult<Derived> {
        exprs.into_iter().try_fold(Derived::Nothing, |all, expr| {
            let own = self.expr(expr)?;
            self.both(all, own)
        })
    }

    fn node(&mut self, expr: &mut Expr) -> SqlResult<Derived> {
        let ty = expr.ty;
        let inputs = match &mut expr.kind {
            ExprKind::Column(column, _) => {
                let is_output = self.columns.get(column).is_some_and(|(_, is_output)| *is_output);
                return Ok(if is_output {
                    self.of_column(*column).weakened()
                } else {
                    self.of_column(*column)
                });
            }
            ExprKind::Call(Callee::Function(function), _) if std::ptr::eq(*function, &COLLATED) => {
                return self.written(expr);
            }
            ExprKind::Call(callee, args) if functions::sql_json::is_construct(callee.name()) => {
                self.all(args).map(|_| Derived::Nothing)?
            }
            // COLLATION FOR answers a conflict with NULL, and does not hand it on.
            ExprKind::Call(callee, args) if callee.name() == "pg_collation_for" => {
                let inputs = self.all(args)?;
                if let Derived::Conflict(..) = inputs {
                    self.follow(expr, inputs)?;
                    return Ok(self.of_type(ty));
                }
                inputs
            }
            ExprKind::Subquery(subquery) => {
                self.rel(&mut subquery.rel)?;
                let gives_rows =
                    matches!(subquery.kind, SubqueryKind::Scalar | SubqueryKind::Array);
                let first = subquery.columns.first().filter(|_| gives_rows);
                let own =
                    first.map_or(Derived::Nothing, |column| self.of_column(*column).weakened());
                self.all(operands(expr))?;
                own
            }
            // Each field keeps its own. Where the row is compared as a whole, the strongest counts for all.
            ExprKind::Row(_, fields) => {
                let all = fields
                    .iter_mut()
                    .map(|field| self.expr(field))
                    .collect::<SqlResult<Vec<_>>>()?;
                self.last_row = all.iter().map(|own| own.collation().unwrap_or(0)).collect();
                let given = all
                    .iter()
                    .filter_map(|own| own.collation())
                    .find(|own| ![DEFAULT, 950].contains(own));
                given.map_or(Derived::Nothing, Derived::Implicit)
            }
            ExprKind::Field(row, at) => {
                let (_, fields) = self.with_fields(row)?;
                let given = fields.get(*at).copied().filter(|own| *own != 0);
                let own = self.binder.field_collation(row.ty.oid, *at).or(given);
                own.map_or(Derived::Nothing, Derived::Implicit)
            }
            ExprKind::Param(at) => {
                let own = self.binder.param_collations.iter().find(|(own, _)| own == at);
                own.map_or(Derived::Nothing, |(_, own)| Derived::Implicit(*own))
            }
            ExprKind::Host(function, args) => self.host_call(function, args)?,
            _ => self.all(operands(expr))?,
        };

        if inputs != Derived::Nothing {
            self.follow(expr, inputs)?;
        }
        // `length(a)` has no collation, whatever that of its argument is. A domain's own wins over that of the value.
        let is_domain = matches!(expr.kind, ExprKind::Cast { .. })
            && self.binder.declared_collation(0, ty).is_some();
        Ok(if inputs == Derived::Nothing || is_domain || !has_texts(ty) || super::is_jsonb(ty) {
            self.of_type(ty)
        } else {
            inputs
        })
    }

    /// Tells the code of a function the collation of its arguments, and answers it.
    pub(super) fn host_call(
        &mut self,
        function: &mut Arc<HostFunction>,
        args: &mut [Expr],
    ) -> SqlResult<Derived> {
        let mut all = Derived::Nothing;
        for arg in args {
            // An aggregate gets its arguments within rows.
            let own = self.expr(arg)?;
            if is_collatable(arg.ty) || function.is_aggregate() {
                all = self.both(all, own)?;
            }
        }

        if let Some(collation) = all.collation().filter(|own| *own != DEFAULT)
            && function.code.is_some()
        {
            Arc::make_mut(function).collation = collation;
        }
        Ok(all)
    }

    fn written(&mut self, expr: &mut Expr) -> SqlResult<Derived> {
        let ExprKind::Call(_, args) = &mut expr.kind else { return Ok(Derived::Nothing) };
        let Some(&Datum::Oid(collation)) = args[1].as_const() else { return Ok(Derived::Nothing) };
        self.expr(&mut args[0])?;
        if !self.keeps_written {
            *expr = args.swap_remove(0);
        }
        Ok(Derived::Written(collation))
    }

    /// Makes a node follow the collation of its operands.
    fn follow(&mut self, expr: &mut Expr, inputs: Derived) -> SqlResult<()> {
        let ty = expr.ty;
        match &mut expr.kind {
            ExprKind::Call(Callee::Operator(op), args)
                if functions::collation::operator(op.symbol).is_some() =>
            {
                self.compare(op, args.iter_mut().collect(), inputs)
            }
            ExprKind::Distinct { eq, args, .. } => {
                self.compare(eq, args.iter_mut().collect(), inputs)
            }
            ExprKind::InList { eq, arg, list, .. } => {
                self.compare(eq, std::iter::once(&mut **arg).chain(list).collect(), inputs)
            }
            ExprKind::AnyAll { op, arg, .. }
                if functions::collation::operator(op.symbol).is_some() =>
            {
                self.compare(op, vec![arg], inputs)
            }
            ExprKind::AnyAll { op, arg, .. }
                if matches_pattern(op.symbol) && self.knows_only_ascii(inputs) =>
            {
                relabel(arg, Some(BuiltinLocale::Ascii.case_rules()));
                Ok(())
            }
            ExprKind::AnyAll { op, .. } => self.check_by_bytes(op.symbol, inputs),
            ExprKind::NullIf(eq, args) => self.compare(eq, args.iter_mut().collect(), inputs),

            ExprKind::Extreme(..) => {
                if let Some(rules) = self.order(inputs, ty) {
                    expr.ty = rules.sql_type();
                    *expr = std::mem::replace(expr, Expr::bool(true)).relabelled(ty);
                }
                Ok(())
            }
            ExprKind::Call(..) => self.call(expr, inputs),
            _ => Ok(()),
        }
    }

    fn compare(
        &mut self,
        op: &mut &'static Operator,
        mut args: Vec<&mut Expr>,
        inputs: Derived,
    ) -> SqlResult<()> {
        let ty = args[0].ty;
        if !has_texts(ty) {
            return Ok(());
        }
        if let Derived::Conflict(..) = inputs {
            return fail_without_collation(args[0], "string comparison");
        }

        let rules = if matches!(op.symbol, "=" | "<>") {
            self.equality(inputs, ty)
        } else {
            self.order(inputs, ty)
        };
        if let (Some(_), Some(collated)) = (rules, functions::collation::operator(op.symbol)) {
            *op = collated;
            args.iter_mut().for_each(|arg| relabel(arg, rules));
        }
        Ok(())
    }

    fn check_by_bytes(&mut self, name: &str, inputs: Derived) -> SqlResult<()> {
        let what = by_bytes(name).filter(|_| self.equality(inputs, SqlType::TEXT).is_some());
        what.map_or(Ok(()), |what| Err(not_deterministic(what)))
    }

    /// The rules for a sort or a search that has a form which follows them.
    pub(super) fn rules_for(
        &mut self,
        name: &str,
        inputs: Derived,
        ty: SqlType,
    ) -> SqlResult<Option<Rules>> {
        if name == "array_sort" {
            return self.needed(inputs).map(|inputs| self.order(inputs, ty));
        }

        if by_bytes(name).is_none() || !is_collatable(ty) {
            return Ok(None);
        }
        let has_form = || !functions::lookup(&format!("collation.{name}")).is_empty();
        Ok(self.equality(inputs, ty).filter(|_| has_form()))
    }

    /// Under the collation `C`, a pattern knows only ASCII. The function or operator stays, so that indexes serve it. The type of
    /// its pattern tells it the rules.
    pub(super) fn restrict_pattern(&mut self, name: &str, args: &mut [Expr], inputs: Derived) {
        if self.knows_only_ascii(inputs)
            && is_collatable(args[1].ty)
            && may_know_letters(name, args)
        {
            relabel(&mut args[1], Some(BuiltinLocale::Ascii.case_rules()));
        }
    }

    fn call(&mut self, expr: &mut Expr, inputs: Derived) -> SqlResult<()> {
        let ty = expr.ty;
        let ExprKind::Call(callee, args) = &mut expr.kind else { return Ok(()) };
        let (name, first) = (callee.name(), args[0].ty);
        if name == "pg_collation_for" {
            let shown = self.collation(inputs).map(|found| self.binder.shown_collation(&found));
            if !is_collatable(first) {
                return Err(not_collatable(first));
            }
            *expr =
                Expr::constant(shown.map_or(Datum::Null, |shown| Datum::Text(shown.into())), ty);
            return Ok(());
        }
        if let Some(rules) = self.rules_for(name, inputs, first)? {
            args.push(oid_constant(rules.oid()));
            *expr = own_call(name, std::mem::take(args), ty)?;
            return Ok(());
        }
        if !is_collatable(first) {
            return Ok(());
        }
        self.check_by_bytes(name, inputs)?;

        if matches_pattern(name) && self.knows_only_ascii(inputs) {
            self.restrict_pattern(name, args, inputs);
            return Ok(());
        }

        let case = self.case_rules(inputs);
        let mapped = |name: &str, arg: &Expr, rules: Rules| {
            own_call(name, vec![arg.clone(), oid_constant(rules.oid())], SqlType::TEXT)
        };
        match (name, case) {
            (_, None) if maps_case(name) && matches!(inputs, Derived::Conflict(..)) => {
                fail_without_collation(&mut args[0], &format!("{name}() function"))?;
            }
            (_, Some(rules)) if maps_case(name) => *expr = mapped(name, &args[0], rules)?,
            ("~~*" | "!~~*", Some(rules)) if rules.has_dotless_i() => {
                let like = functions::operator(name.trim_end_matches('*'), oid::TEXT, oid::TEXT);
                *args =
                    args.iter().map(|arg| mapped("lower", arg, rules)).collect::<SqlResult<_>>()?;
                *callee = like.map_or(*callee, Callee::Operator);
            }
            ("bttextcmp" | "bpcharcmp" | "btnamecmp", _)
                if let Some(rules) = self.order(inputs, first) =>
            {
                args.iter_mut().for_each(|arg| relabel(arg, Some(rules)));
                *expr = own_call("compare", std::mem::take(args), ty)?;
            }
            // The functions behind the operators.
            _ if let Some(mut op) = operator_of(name) => {
                self.compare(&mut op, args.iter_mut().collect(), inputs)?;
                if op.left == oid::ANY {
                    *callee = Callee::Operator(op);
                }
            }
            _ => {}
        }
        Ok(())
    }
}

fn operator_of(function: &str) -> Option<&'static Operator> {
    let test = function.strip_prefix("text").or_else(|| function.strip_prefix("bpchar"))?;
    let symbols = [("eq", "="), ("ne", "<>"), ("lt", "<"), ("le", "<="), ("gt", ">"), ("ge", ">=")];
    let (_, symbol) = symbols.iter().find(|(own, _)| *own == test.trim_start_matches('_'))?;
    functions::operator(symbol, oid::TEXT, oid::TEXT)
}

fn operands(expr: &mut Expr) -> Vec<&mut Expr> {
    let mut all = Vec::new();
    expr.children_mut(&mut |operand| all.push(operand));
    all
}

/// As in PostgreSQL, the error comes with the first value.
fn fail_without_collation(arg: &mut Expr, what: &str) -> SqlResult<()> {
    *arg = own_call(
        "conflict",
        vec![arg.clone(), Expr::constant(Datum::Text(what.into()), SqlType::TEXT)],
        arg.ty,
    )?;
    Ok(())
}
