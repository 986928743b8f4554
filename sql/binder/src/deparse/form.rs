//! Expressions with a syntax of their own.

use super::Printer;
use super::constant::Label;
use super::tree::{Form, Special};
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{FunctionSource, WindowFunction};
use schema::Collation;
use types::{Datum, SqlType, oid};

impl Printer<'_> {
    pub(super) fn form(&mut self, form: &Form, is_output: bool) {
        match form {
            Form::Aggregate { call, is_ordered_set } => self.aggregate(call, *is_ordered_set),
            Form::Window { call, name, window, frame } => {
                if let WindowFunction::Aggregate(function) = &call.function {
                    self.aggregate_schema(function, &call.args);
                }
                self.window_call(call, name, window.as_deref(), *frame);
            }
            Form::Set(FunctionSource::Host(function), args) => self.host_call(function, args),
            Form::Set(function, args) if function.name().starts_with("_pg_") => {
                self.out.push_str("information_schema.");
                self.call(function.name(), args);
            }
            Form::Set(function, args) => {
                if let FunctionSource::Set(function) = function {
                    self.built_in_schema(function.proc, args);
                }
                self.call(function.name(), args);
            }
            Form::Grouping(args) => self.words("GROUPING", args),
            // For example `a AT TIME ZONE b`, which is a call in the plan.
            Form::Special(special, args) => self.special(*special, args),
            Form::IsJson { value, item_type, unique_keys } => {
                self.json_predicate(value, *item_type, *unique_keys)
            }
            Form::JsonConstructor(constructor) => self.json_constructor(constructor),
            Form::JsonQuery(query) => self.json_query(query),
            Form::Subscript(value, steps) => self.element(value, steps),
            Form::Word(word) => self.out.push_str(word),
            // `CASE a WHEN 1 …`, for which the plan has `a = 1`.
            Form::Case { operand, whens, otherwise } => {
                self.case(Some(operand), whens, Some(otherwise), otherwise.ty);
            }
            Form::Collate(arg, collation) => self.collated(arg, collation),
            Form::Unknown { arg, negated } => {
                self.test(arg, if *negated { " IS NOT UNKNOWN" } else { " IS UNKNOWN" });
            }
            Form::AnyAll(symbol, args, function, all) => {
                self.any_all(symbol, Some(*function), &args[0], &args[1], *all)
            }
            Form::Operator(symbol, args, function) => self.operator(symbol, args, Some(*function)),
            // `(a, b) < (c, d)`, which the plan compares column by column.
            Form::Rows(tests) => {
                let (symbol, left, right) = self.sides(tests);
                self.out.push('(');
                self.words("ROW", &left);
                self.out.push_str(&format!(" {symbol} "));
                self.words("ROW", &right);
                self.out.push(')');
            }
            Form::RowSubquery(tests, subquery) => self.in_parentheses(|printer| {
                let (symbol, left, _) = printer.sides(tests);
                printer.arguments(&left);
                printer.out.push_str(&format!(" {symbol} "));
                printer.expr(subquery, false);
            }),
            // A column of USING that belongs to neither side, for example in a FULL JOIN.
            Form::Merged(name) => self.identifier(name),
            Form::System(member, name, table) => {
                // A table without columns has none that would tell its name.
                self.columns.entry(*member).or_insert_with(|| (Some(table.clone()), String::new()));
                self.qualifier(*member);
                self.out.push_str(name);
            }
            // The whole row of a table, as in `SELECT t FROM t`.
            Form::Row(member, ty) => self.whole_row(*member, *ty, is_output),
        }
    }

    fn collated(&mut self, arg: &Expr, collation: &Collation) {
        self.enclosed(|printer| {
            printer.operand(arg);
            printer.collate_clause(collation);
        });
    }

    pub(super) fn collate_clause(&mut self, collation: &Collation) {
        let names = self.style.settings.names.as_ref();
        let name = names.and_then(|names| names.0.object_name(oid::REGCOLLATION, collation.oid));
        self.out.push_str(&format!(
            " COLLATE {}",
            name.unwrap_or_else(|| self.quoted(&collation.name))
        ));
    }

    /// `t.*`; as an output it needs its type, or it would stand for all columns one by one.
    fn whole_row(&mut self, member: ColId, ty: SqlType, is_output: bool) {
        if let Some((Some(table), _)) = self.columns.get(&member) {
            let table = self.quoted(table);
            self.out.push_str(&format!("{table}.*"));
        }
        if is_output {
            self.type_label(ty);
        }
    }

    fn special(&mut self, special: Special, args: &[Expr]) {
        // The arguments stand in the order of the function, which is not that of the words.
        match (special, args) {
            // `time AT TIME ZONE zone`
            (Special::AtTimeZone, [zone, time]) => {
                self.out.push('(');
                self.operand(time);
                self.out.push_str(" AT TIME ZONE ");
                self.operand(zone);
                self.out.push(')');
            }
            (Special::AtTimeZone, [time]) => self.in_parentheses(|printer| {
                printer.operand(time);
                printer.out.push_str(" AT LOCAL");
            }),
            (Special::Extract, [field, source]) => {
                self.out.push_str("EXTRACT(");
                if let ExprKind::Const(Datum::Text(field)) = &field.kind {
                    self.out.push_str(field);
                }
                self.with_words(&[(" FROM ", source)]);
            }
            (Special::Position, [string, part]) => {
                self.out.push_str("POSITION((");
                self.expr(part, false);
                self.out.push_str(") IN (");
                self.expr(string, false);
                self.out.push_str("))");
            }
            // `TRIM(BOTH 'x' FROM text)`
            (Special::Trim(side), [string, characters @ ..]) => {
                self.trim(side, string, characters);
            }
            // `OVERLAY(text PLACING 'x' FROM 2 FOR 3)`
            (Special::Overlay, [string, part, from, rest @ ..]) => {
                self.cut_out("OVERLAY(", string, &[(" PLACING ", part), (" FROM ", from)], rest);
            }
            // A pattern has no words of its own.
            (Special::Substring, [_, from, ..]) if from.ty.oid == oid::TEXT => {
                self.call("substring", args);
            }
            (Special::Substring, [string, from, rest @ ..]) => {
                self.cut_out("SUBSTRING(", string, &[(" FROM ", from)], rest);
            }
            (_, args) => self.exprs(args),
        }
    }

    fn trim(&mut self, side: &str, string: &Expr, characters: &[Expr]) {
        self.out.push_str(&format!("TRIM({side}"));
        if let [characters] = characters {
            self.out.push(' ');
            self.expr(characters, false);
        }
        self.with_words(&[(" FROM ", string)]);
    }

    /// A call about a part of a string, whose length may be given.
    fn cut_out(&mut self, name: &str, string: &Expr, parts: &[(&str, &Expr)], length: &[Expr]) {
        self.out.push_str(name);
        self.expr(string, false);
        let mut parts = parts.to_vec();
        parts.extend(length.first().map(|length| (" FOR ", length)));
        self.with_words(&parts);
    }

    /// Operands with a word before each, and the parenthesis at the end.
    pub(super) fn with_words(&mut self, parts: &[(&str, &Expr)]) {
        for (word, part) in parts {
            self.out.push_str(word);
            self.expr(part, false);
        }
        self.out.push(')');
    }

    /// An item of GROUP BY, ORDER BY or PARTITION BY: neither a number nor a call may stand there
    /// undisguised.
    pub(super) fn sorted_by(&mut self, expr: &Expr) {
        // A plain number would be the position of an output.
        if let ExprKind::Const(value) = &expr.kind {
            return self.constant(value, expr.ty, Label::Always);
        }
        if let Some(column) = super::expr::plain_column(expr, &self.written.forms) {
            return self.sort_column(column);
        }

        let is_call = match &expr.kind {
            ExprKind::Call(plan::expr::Callee::Function(_), _) | ExprKind::Host(..) => true,
            ExprKind::Cast { arg, .. } => super::simple::is_call(arg.ty, expr.ty),
            ExprKind::Column(id, _) => matches!(
                self.written.forms.get(id),
                Some(
                    Form::Aggregate { .. }
                        | Form::Window { .. }
                        | Form::Set(..)
                        | Form::Special(..)
                        | Form::JsonConstructor(_)
                )
            ),
            _ => false,
        };

        self.in_parentheses_if(is_call || self.style.is_pretty, |printer| printer.expr(expr, true));
    }

    /// Several such items, with commas between them.
    pub(super) fn sorted_by_each(&mut self, exprs: &[Expr]) {
        self.list(exprs, |printer, expr| printer.sorted_by(expr));
    }
}
