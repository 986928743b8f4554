//! Expressions.

use super::constant::Label;
use super::operator::truth;
use super::simple::Parent;
use super::tree::Form;
use super::{Printer, layout::PART};
use crate::plan::expr::{Callee, ColId, Expr, ExprKind};
use functions::{Function, MULTIRANGE, RANGE, quote_identifier as quoted};
use types::{Datum, SqlType, oid};

impl Printer<'_> {
    /// Writes an expression. `implicit`: a conversion that was not written is shown as a cast, so
    /// that the text means the same operators and functions when it is read again.
    pub(super) fn expr(&mut self, expr: &Expr, implicit: bool) {
        crate::plan::walk::deep(|| self.expr_inner(expr, implicit));
    }

    /// Writes expressions with commas between them, and with all their conversions.
    pub(super) fn exprs(&mut self, exprs: &[Expr]) {
        self.list(exprs, |printer, expr| printer.expr(expr, true));
    }

    /// The same inside another expression.
    pub(super) fn inside(&mut self, expr: &Expr, implicit: bool, parent: Parent<'_>) {
        let is_enclosed = self.style.is_pretty && !self.is_simple(expr, parent);
        self.in_parentheses_if(is_enclosed, |printer| printer.expr(expr, implicit));
    }

    /// Parentheses that only the full form has.
    pub(super) fn enclosed(&mut self, write: impl FnOnce(&mut Self)) {
        self.in_parentheses_if(!self.style.is_pretty, write);
    }

    fn expr_inner(&mut self, expr: &Expr, implicit: bool) {
        match &expr.kind {
            ExprKind::Const(value) => self.constant(value, expr.ty, Label::WhereNeeded),
            ExprKind::Param(at) => self.parameter(*at),
            // The column may stand for an expression with a syntax of its own, such as `a COLLATE "C"`.
            ExprKind::Column(id, _) => self.column(*id, false),
            ExprKind::Call(Callee::Operator(op), args) => self.operator(op.symbol, args),
            ExprKind::Call(Callee::Function(function), args) => {
                self.call(called(function, expr.ty), args);
            }
            ExprKind::Host(function, args) => self.host_call(function, args),
            ExprKind::Cast { arg, explicit } => self.conversion(arg, expr.ty, *explicit, implicit),
            ExprKind::And(parts) => self.joined(parts, " AND ", Parent::And),
            ExprKind::Or(parts) => self.joined(parts, " OR ", Parent::Or),
            ExprKind::Not(arg) => self.not(|printer| printer.inside(arg, false, Parent::Not)),
            ExprKind::IsNull(arg, negated) => {
                self.test(arg, if *negated { " IS NOT NULL" } else { " IS NULL" });
            }
            ExprKind::IsBool { arg, value, negated } => self.test(arg, truth(*value, *negated)),
            ExprKind::Distinct { args, negated: false, .. } => self.distinct(args),
            // PostgreSQL prints `a IS NOT DISTINCT FROM b` as `NOT (a IS DISTINCT FROM b)`.
            ExprKind::Distinct { args, .. } => self.not(|printer| printer.distinct(args)),
            ExprKind::Case { whens, otherwise } => {
                self.case(None, whens, otherwise.as_deref(), expr.ty);
            }
            ExprKind::Coalesce(args) => self.words("COALESCE", args),
            ExprKind::Extreme(true, args) => self.words("GREATEST", args),
            ExprKind::Extreme(false, args) => self.words("LEAST", args),
            ExprKind::NullIf(_, args) => self.words("NULLIF", &args[..]),
            ExprKind::AnyAll { op, arg, array, all } => self.any_all(op.symbol, arg, array, *all),
            ExprKind::InList { arg, list, negated, .. } => self.in_list(arg, list, *negated),
            ExprKind::Array(items, _) => self.array(items, expr.ty),
            ExprKind::Row(_, items) => self.row_value(items, expr.ty),
            ExprKind::Subscript(value, indexes) => self.element(value, indexes),
            ExprKind::Field(value, at) => self.field(value, *at),
            ExprKind::Subquery(subquery) => self.subquery(subquery),
            // Only plans have these.
            ExprKind::Slot(_) | ExprKind::Outer(_) | ExprKind::Awaited { .. } => {
                self.out.push('?');
            }
        }
    }

    /// A conversion, which may not be shown.
    fn conversion(&mut self, arg: &Expr, to: SqlType, explicit: bool, implicit: bool) {
        // Every row is a record without any conversion.
        if to.oid == oid::RECORD && types::fields_of(arg.ty.oid).is_some() {
            return self.expr(arg, implicit);
        }

        // Casts that the binder has added are shown only where the caller asks for them.
        match explicit || implicit {
            true => self.cast(arg, to),
            false => self.expr(arg, false),
        }
    }

    /// A column by the name that it has here, or what stands in its place.
    pub(super) fn column(&mut self, id: ColId, is_output: bool) {
        // A merged column has a name like others.
        let is_named =
            |form: &&Form| matches!(form, Form::Merged(_)) && self.columns.contains_key(&id);
        if let Some(form) = self.written.forms.get(&id).filter(|form| !is_named(form)) {
            return self.form(form, is_output);
        }

        let is_bare = self.used.len() == self.bare_level;
        match self.columns.get(&id) {
            Some((Some(table), column)) if !is_bare => {
                let name = format!("{}.{}", quoted(table), quoted(column));
                self.out.push_str(&name);
            }
            Some((_, column)) => self.out.push_str(&quoted(column)),
            None => self.out.push('?'),
        }
    }

    pub(super) fn cast(&mut self, arg: &Expr, to: SqlType) {
        match &arg.kind {
            // The cast names the type, so the constant does not.
            ExprKind::Const(value) if arg.ty.oid == to.oid && arg.ty.typmod < 0 => {
                self.constant(value, arg.ty, Label::Never);
            }
            _ => self.enclosed(|printer| printer.inside(arg, false, Parent::Other)),
        }
        self.type_label(to);
    }

    /// CASE; an ELSE is always shown.
    pub(super) fn case(
        &mut self,
        operand: Option<&Expr>,
        whens: &[(Expr, Expr)],
        otherwise: Option<&Expr>,
        ty: SqlType,
    ) {
        self.line("CASE", 0);
        self.indent += PART;
        if let Some(operand) = operand {
            self.out.push(' ');
            self.expr(operand, true);
        }

        for (when, then) in whens {
            self.line("WHEN ", 0);
            self.expr(when, false);
            self.out.push_str(" THEN ");
            self.expr(then, true);
        }

        // PostgreSQL shows ELSE even if it was not written.
        self.line("ELSE ", 0);
        match otherwise {
            Some(otherwise) => self.expr(otherwise, true),
            None => self.constant(&Datum::Null, ty, Label::Always),
        }
        self.indent -= PART;
        self.line("END", 0);
    }

    /// What looks like a call and is none.
    pub(super) fn words(&mut self, word: &str, args: &[Expr]) {
        self.out.push_str(word);
        self.arguments(args);
    }
}

/// True for a column that has a name of its own.
pub(super) fn plain_column(
    expr: &Expr,
    forms: &rustc_hash::FxHashMap<ColId, Form>,
) -> Option<ColId> {
    match expr.kind {
        ExprKind::Column(id, _) if !forms.contains_key(&id) => Some(id),
        _ => None,
    }
}

/// The name under which a function is called: a range type that CREATE TYPE has made is one.
fn called(function: &Function, result: SqlType) -> &'static str {
    let is_made = function.name == RANGE.name || function.name == MULTIRANGE.name;
    let ty = types::type_by_oid(result.oid).filter(|_| is_made);
    ty.map_or(function.name, |ty| ty.name)
}
