//! Calls of functions.

use super::Printer;
use super::simple::Parent;
use super::tree::Form;
use functions::postgres::{Proc, proc_by_oid};
use functions::{ARRAY_SLICE, LABELLED};
use plan::HostFunction;
use plan::expr::equal::same_expr;
use plan::expr::{Expr, ExprKind};
use plan::logical::{AggregateCall, SortKey, WindowCall};
use types::{Datum, oid};

/// With DISTINCT a sort key has to read like its argument, whose implicit cast is shown.
fn printed_order(call: &AggregateCall) -> Vec<SortKey> {
    let mut order = call.order.clone();

    // PostgreSQL shows it without DISTINCT too. An extension's type may sort otherwise than what it is cast to.
    let is_shown = |key: &&mut SortKey| call.distinct || key.expr.ty.oid <= types::BUILT_IN_MAX;
    for key in order.iter_mut().filter(is_shown) {
        if let Some(arg) = call.args.iter().find(|arg| is_conversion_of(arg, &key.expr)) {
            key.expr = arg.clone();
        }
    }
    order
}

fn is_conversion_of(expr: &Expr, value: &Expr) -> bool {
    same_expr(expr, value)
        || matches!(&expr.kind, ExprKind::Cast { arg, explicit: false } if is_conversion_of(arg, value))
}

/// The arguments of an aggregate of a user, which are gathered as rows.
fn row_values(args: &[Expr]) -> Vec<Expr> {
    match args {
        [Expr { kind: ExprKind::Row(_, values), .. }] => values.clone(),
        args => args.to_vec(),
    }
}

impl Printer<'_> {
    pub(super) fn call(&mut self, name: &str, args: &[Expr]) {
        match args {
            [value, bounds @ ..] if name == ARRAY_SLICE.name => self.slice(value, bounds),
            [value, key] if name == "hstore.fetchval" || name == functions::NAME_ELEMENT.name => {
                self.element(value, std::slice::from_ref(key))
            }
            // `days => 3`
            [label, value] if name == LABELLED.name => {
                if let ExprKind::Const(Datum::Text(label)) = &label.kind {
                    self.out.push_str(label);
                }
                self.expr(value, true);
            }
            args if self.in_words(name, args) || self.xml(name, args) => {}
            args => {
                self.identifier(name);
                self.arguments(args);
            }
        }
    }

    /// The schema of a built-in function, if its name alone may find that of a user.
    pub(super) fn built_in_schema(&mut self, proc: Option<&Proc>, args: &[Expr]) {
        if proc.is_some_and(|proc| proc.name.starts_with("_pg_")) {
            self.out.push_str("information_schema.");
        } else if proc
            .is_some_and(|proc| (self.style.is_overloaded)(proc, &crate::make::type_oids(args)))
        {
            self.out.push_str("pg_catalog.");
        }
    }

    /// The same of an aggregate. Those of `citext` are in the schema of that type.
    pub(super) fn aggregate_schema(&mut self, function: &functions::Aggregate, args: &[Expr]) {
        match args {
            [arg] if matches!(function.args, [oid::CITEXT | oid::UNICODE_CITEXT]) => {
                let name = self.type_name(types::plain_type(arg.ty));
                self.out.push_str(name.strip_suffix("citext").unwrap_or_default());
            }
            _ => self.built_in_schema(function.proc, args),
        }
    }

    /// Functions that have words of their own in SQL: `a IS NFC NORMALIZED`. False for all others.
    fn in_words(&mut self, name: &str, args: &[Expr]) -> bool {
        let form = |rest: &[Expr]| match rest {
            [] => Some(String::new()),
            [Expr { kind: ExprKind::Const(Datum::Text(form)), .. }] => Some(form.to_string()),
            _ => None,
        };
        match (name, args) {
            ("pg_collation_for", [_]) => self.words("COLLATION FOR ", args),
            ("normalize", [text, kind @ ..]) => {
                let Some(kind) = form(kind) else { return false };
                self.out.push_str("NORMALIZE(");
                self.expr(text, false);
                self.out.push_str(if kind.is_empty() { "" } else { ", " });
                self.out.push_str(&kind);
                self.out.push(')');
            }
            ("is_normalized", [text, kind @ ..]) => {
                let Some(kind) = form(kind) else { return false };
                self.out.push('(');
                self.operand(text);
                self.out.push_str(" IS ");
                self.out.push_str(&kind);
                self.out.push_str(if kind.is_empty() { "NORMALIZED)" } else { " NORMALIZED)" });
            }
            // `(a, b) OVERLAPS (c, d)`
            ("overlaps", [_, _, _, _]) => {
                self.out.push_str("((");
                for (at, arg) in args.iter().enumerate() {
                    self.out.push_str(["", ", ", ") OVERLAPS (", ", "][at]);
                    self.expr(arg, false);
                }
                self.out.push_str("))");
            }
            // `SUBSTRING(text SIMILAR pattern ESCAPE escape)`
            ("substring", [text, pattern, escape]) if pattern.ty.oid == oid::TEXT => {
                self.out.push_str("SUBSTRING(");
                self.expr(text, false);
                self.with_words(&[(" SIMILAR ", pattern), (" ESCAPE ", escape)]);
            }
            _ => return false,
        }
        true
    }

    pub(super) fn host_call(&mut self, function: &HostFunction, args: &[Expr]) {
        // A function whose schema is not in the path is found only with it.
        if function.schema != "pg_catalog" && !(self.style.is_in_path)(function) {
            let schema = self.quoted(&function.schema);
            self.out.push_str(&format!("{schema}."));
        }

        // The rows of an aggregate come as an array, which the text does not have.
        if let ([Expr { kind: ExprKind::Column(rows, _), .. }], true) =
            (args, function.is_aggregate())
        {
            match self.written.forms.get(rows) {
                Some(Form::Aggregate { call, .. }) => {
                    let call = AggregateCall { args: row_values(&call.args), ..call.clone() };
                    return self.aggregate_called(&function.name, &call, false);
                }
                Some(Form::Window { call, name, window, frame }) => {
                    let call = WindowCall { args: row_values(&call.args), ..call.clone() };
                    return self.window_call(&call, name, window.as_deref(), *frame);
                }
                _ => {}
            }
        }
        self.built_in_schema(proc_by_oid(function.oid), args);
        self.call(&function.name, args);
    }

    pub(super) fn arguments(&mut self, args: &[Expr]) {
        self.out.push('(');
        self.exprs(args);
        self.out.push(')');
    }

    /// `array[from:to]`; a bound that was left out is the lowest or highest integer.
    fn slice(&mut self, value: &Expr, bounds: &[Expr]) {
        self.subscripted(value);
        for pair in bounds.chunks(2) {
            self.out.push('[');
            for (at, bound) in pair.iter().enumerate() {
                if at > 0 {
                    self.out.push(':');
                }

                // A bound that was left out is kept as the lowest or the highest number.
                let is_open =
                    matches!(bound.kind, ExprKind::Const(Datum::Int4(i32::MIN | i32::MAX)));
                if !is_open {
                    self.expr(bound, false);
                }
            }
            self.out.push(']');
        }
    }

    /// `count(*)`, `string_agg(DISTINCT a, b ORDER BY a) FILTER (WHERE c)`.
    pub(super) fn aggregate(&mut self, call: &AggregateCall, is_ordered_set: bool) {
        self.aggregate_schema(call.function, &call.args);
        self.aggregate_called(call.function.name, call, is_ordered_set);
    }

    fn aggregate_called(&mut self, name: &str, call: &AggregateCall, is_ordered_set: bool) {
        self.identifier(name);
        self.out.push('(');
        if call.distinct {
            self.out.push_str("DISTINCT ");
        }
        // An ordered-set aggregate has what it orders by among its arguments.
        let direct = match is_ordered_set {
            true if call.function.proc.is_some_and(|proc| proc.variadic != 0) => {
                &call.args[..call.order.len()]
            }
            true => &call.args[..call.args.len() - call.order.len()],
            false => call.args.as_slice(),
        };

        // Only `count(*)` comes without arguments.
        if call.args.is_empty() && call.function.name == "count" {
            self.out.push('*');
        }
        self.exprs(direct);

        if !call.order.is_empty() {
            self.out.push_str(if is_ordered_set {
                ") WITHIN GROUP (ORDER BY "
            } else {
                " ORDER BY "
            });
            self.sort_keys(&printed_order(call));
        }

        self.filter(call.filter.as_ref());
        self.out.push(')');
    }

    /// FILTER, up to its last parenthesis.
    pub(super) fn filter(&mut self, filter: Option<&Expr>) {
        if let Some(filter) = filter {
            self.out.push_str(") FILTER (WHERE ");
            self.expr(filter, false);
        }
    }

    /// An operand that has words around it.
    pub(super) fn operand(&mut self, expr: &Expr) {
        self.inside(expr, false, Parent::Other);
    }
}
