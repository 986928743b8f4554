//! Expressions.

use super::Printer;
use super::constant::Label;
use super::layout::PART;
use super::simple::Parent;
use super::tree::Form;
use functions::{MULTIRANGE, RANGE};
use plan::expr::{Callee, ColId, Expr, ExprKind, Subquery, SubqueryKind};
use types::{Datum, Oid, SqlType, oid};

impl Printer<'_> {
    /// Writes an expression. `implicit`: a conversion that was not written is shown as a cast, so
    /// that the text means the same operators and functions when it is read again.
    pub(super) fn expr(&mut self, expr: &Expr, implicit: bool) {
        plan::walk::deep(|| self.expr_inner(expr, implicit));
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
            ExprKind::Call(Callee::Operator(op), args) => self.operator(op.symbol, args, None),
            ExprKind::Call(Callee::Function(function), args)
                if [RANGE.name, MULTIRANGE.name].contains(&function.name) =>
            {
                // The constructor of a range is called as its type.
                self.words(&self.type_name(expr.ty), args);
            }
            ExprKind::Call(Callee::Function(function), args) => {
                self.built_in_schema(function.proc, args);
                self.call(function.name, args);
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
            ExprKind::AnyAll { op, arg, array, all } => {
                self.any_all(op.symbol, None, arg, array, *all)
            }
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

        self.qualifier(id);
        match self.columns.get(&id) {
            Some((_, column)) => self.out.push_str(&self.quoted(column)),
            None => self.out.push('?'),
        }
    }

    /// The table reference in front of a column, where it is shown.
    pub(super) fn qualifier(&mut self, id: ColId) {
        if let Some((Some(table), _)) = self.columns.get(&id)
            && self.used.len() != self.bare_level
        {
            self.out.push_str(&format!("{}.", self.quoted(table)));
        }
    }

    fn cast(&mut self, arg: &Expr, to: SqlType) {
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
        ExprKind::Column(id, _) if matches!(forms.get(&id), None | Some(Form::System(..))) => {
            Some(id)
        }
        _ => None,
    }
}

// Operators, AND and OR, and tests.

impl Printer<'_> {
    pub(super) fn operator(&mut self, symbol: &str, args: &[Expr], function: Option<Oid>) {
        self.enclosed(|printer| match args {
            [left, right] => {
                let name = printer.named(symbol, [left.ty.oid, right.ty.oid], function);
                printer.inside(left, true, Parent::Operator(symbol, true));
                printer.out.push_str(&format!(" {name} "));
                printer.inside(right, true, Parent::Operator(symbol, false));
            }
            args => {
                for arg in args {
                    let name = printer.named(symbol, [0, arg.ty.oid], function);
                    printer.out.push_str(&format!("{name} "));
                    printer.inside(arg, true, Parent::Operator(symbol, false));
                }
            }
        });
    }

    fn joined(&mut self, parts: &[Expr], word: &str, parent: Parent<'_>) {
        self.enclosed(|printer| {
            for (at, part) in parts.iter().enumerate() {
                if at > 0 {
                    printer.out.push_str(word);
                }
                printer.inside(part, false, parent);
            }
        });
    }

    fn not(&mut self, write: impl FnOnce(&mut Self)) {
        self.enclosed(|printer| {
            printer.out.push_str("NOT ");
            write(printer);
        });
    }

    pub(super) fn test(&mut self, arg: &Expr, words: &str) {
        self.enclosed(|printer| {
            printer.inside(arg, true, Parent::Other);
            printer.out.push_str(words);
        });
    }

    pub(super) fn distinct(&mut self, args: &[Expr; 2]) {
        self.enclosed(|printer| {
            printer.inside(&args[0], true, Parent::Other);
            printer.out.push_str(" IS DISTINCT FROM ");
            printer.inside(&args[1], true, Parent::Other);
        });
    }

    pub(super) fn any_all(
        &mut self,
        symbol: &str,
        function: Option<types::Oid>,
        arg: &Expr,
        array: &Expr,
        all: bool,
    ) {
        let element = types::element_of(types::base_oid(array.ty.oid)).unwrap_or(oid::UNKNOWN);
        let symbol = self.named(symbol, [arg.ty.oid, element], function);
        self.enclosed(|printer| {
            printer.inside(arg, true, Parent::Other);
            printer.out.push_str(&format!(" {symbol} {} (", if all { "ALL" } else { "ANY" }));
            printer.inside(array, true, Parent::Other);
            // Else the subquery would be read as a list of elements.
            if matches!(array.kind, ExprKind::Subquery(_)) {
                printer.type_label(array.ty);
            }
            printer.out.push(')');
        });
    }

    fn in_list(&mut self, arg: &Expr, list: &[Expr], negated: bool) {
        let (symbol, word) = if negated { ("<>", "ALL") } else { ("=", "ANY") };
        let item = list.first().map_or(oid::UNKNOWN, |item| item.ty.oid);
        let symbol = self.named(symbol, [arg.ty.oid, item], None);
        self.enclosed(|printer| {
            printer.inside(arg, true, Parent::Other);
            printer.out.push_str(&format!(" {symbol} {word} (ARRAY["));
            printer.exprs(list);
            printer.out.push_str("])");
        });
    }

    /// An operator, with its schema where it is not found without: `OPERATOR(s.<<<)`.
    fn named(&self, symbol: &str, operands: [Oid; 2], function: Option<Oid>) -> String {
        match (self.style.operator_schema)(symbol, operands, function) {
            Some(schema) => format!("OPERATOR({}.{symbol})", self.quoted(&schema)),
            None => symbol.to_owned(),
        }
    }
}

fn truth(value: bool, negated: bool) -> &'static str {
    match (value, negated) {
        (true, false) => " IS TRUE",
        (true, true) => " IS NOT TRUE",
        (false, false) => " IS FALSE",
        (false, true) => " IS NOT FALSE",
    }
}

// Rows, arrays, their elements and fields.

impl Printer<'_> {
    /// `ROW(a, t.*::t)`, with its type if it has one of its own.
    fn row_value(&mut self, items: &[Expr], ty: SqlType) {
        self.out.push_str("ROW(");
        self.list(items, |printer, item| match &item.kind {
            ExprKind::Column(id, _) => printer.column(*id, true),
            _ => printer.expr(item, true),
        });
        self.out.push(')');
        if ty.oid != oid::RECORD {
            self.type_label(ty);
        }
    }

    fn array(&mut self, items: &[Expr], ty: SqlType) {
        self.out.push_str("ARRAY[");
        self.exprs(items);
        self.out.push(']');

        // An empty array has no elements that tell its type.
        if items.is_empty() {
            self.type_label(ty);
        }
    }

    /// `a[1][2]`.
    pub(super) fn element(&mut self, value: &Expr, indexes: &[Expr]) {
        self.subscripted(value);
        for index in indexes {
            self.out.push('[');
            self.expr(index, false);
            self.out.push(']');
        }
    }

    /// What subscripts follow: all but names need parentheses.
    pub(super) fn subscripted(&mut self, value: &Expr) {
        let is_name = plain_column(value, &self.written.forms).is_some()
            || matches!(value.kind, ExprKind::Field(..));
        self.in_parentheses_if(!is_name, |printer| printer.expr(value, true));
    }

    fn field(&mut self, value: &Expr, at: usize) {
        // `a.b` would be read as a column of table `a`, so the field of a column needs `(a).b`.
        let is_open = matches!(value.kind, ExprKind::Subscript(..) | ExprKind::Field(..));
        self.in_parentheses_if(!is_open, |printer| printer.expr(value, true));

        let ty = types::base_type(value.ty);

        // The fields of a record are known from the query that has made it.
        let recorded = || {
            let number = usize::try_from(ty.typmod).ok().filter(|_| ty.oid == oid::RECORD)?;
            self.written.row_types.get(number)
        };
        let declared = types::fields_of(ty.oid);
        let row_type = declared.as_ref().or_else(recorded);
        let name = row_type.and_then(|row_type| row_type.fields.get(at)).map(|f| f.name.clone());
        let name = name.map_or_else(|| format!("f{}", at + 1), |name| self.quoted(&name));
        self.out.push_str(&format!(".{name}"));
    }
}

// Subqueries in expressions.

impl Printer<'_> {
    fn subquery(&mut self, subquery: &Subquery) {
        let query = subquery.columns.first().and_then(|id| self.written.queries.get(id));
        let query = query.expect("the binder records each subquery");

        let is_test = match &subquery.kind {
            SubqueryKind::Scalar | SubqueryKind::Match { .. } => {
                self.out.push('(');
                false
            }
            SubqueryKind::Array => {
                self.out.push_str("ARRAY(");
                false
            }
            SubqueryKind::Exists => {
                self.out.push_str("(EXISTS (");
                true
            }
            SubqueryKind::Any(test) => {
                self.out.push('(');
                let symbol = self.left_sides(test);
                match symbol.as_str() {
                    // PostgreSQL prints `= ANY` over a subquery as IN.
                    "=" => self.out.push_str(" IN ("),
                    symbol => self.out.push_str(&format!(" {symbol} ANY (")),
                }
                true
            }
            SubqueryKind::All(test) => {
                self.out.push('(');
                let symbol = self.left_sides(test);
                self.out.push_str(&format!(" {symbol} ALL ("));
                true
            }
        };

        self.query(query, None, false);
        self.out.push_str(if is_test { "))" } else { ")" });
    }

    /// What a subquery's rows are compared with, and the operator.
    fn left_sides(&mut self, test: &Expr) -> String {
        let tests = match &test.kind {
            ExprKind::And(parts) | ExprKind::Or(parts) => parts.as_slice(),
            ExprKind::Column(id, _) if let Some(Form::Rows(tests)) = self.written.forms.get(id) => {
                tests.as_slice()
            }
            _ => std::slice::from_ref(test),
        };
        let (symbol, left, _) = self.sides(tests);
        self.in_parentheses_if(left.len() > 1, |printer| printer.exprs(&left));
        symbol
    }

    /// The operator that compares two rows, and their fields, from the comparison of each pair.
    pub(super) fn sides(&self, tests: &[Expr]) -> (String, Vec<Expr>, Vec<Expr>) {
        let (mut name, mut left, mut right) = (None, Vec::new(), Vec::new());
        for test in tests {
            let (symbol, args, function) = match &test.kind {
                ExprKind::Call(callee, args) => (callee.name(), args, None),
                ExprKind::Column(id, _)
                    if let Some(Form::Operator(symbol, args, function)) =
                        self.written.forms.get(id) =>
                {
                    (symbol.as_str(), args, Some(*function))
                }
                _ => continue,
            };
            let [a, b] = args.as_slice() else { continue };

            // One operator stands for all pairs, so it has a schema if any of them needs one.
            if name.as_deref().is_none_or(|name| name == symbol) {
                name = Some(self.named(symbol, [a.ty.oid, b.ty.oid], function));
            }
            left.push(a.clone());
            right.push(b.clone());
        }
        (name.unwrap_or_default(), left, right)
    }
}
