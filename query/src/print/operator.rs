//! Operators, AND and OR, and tests.

use super::Printer;
use super::simple::Parent;
use crate::plan::expr::{Expr, ExprKind};
use functions::quote_identifier as quoted;
use types::{Oid, oid};

impl Printer<'_> {
    pub(super) fn operator(&mut self, symbol: &str, args: &[Expr]) {
        self.enclosed(|printer| match args {
            [left, right] => {
                let name = printer.named(symbol, [left.ty.oid, right.ty.oid]);
                printer.inside(left, true, Parent::Operator(symbol, true));
                printer.out.push_str(&format!(" {name} "));
                printer.inside(right, true, Parent::Operator(symbol, false));
            }
            args => {
                printer.out.push_str(&format!("{symbol} "));
                for arg in args {
                    printer.inside(arg, true, Parent::Operator(symbol, false));
                }
            }
        });
    }

    pub(super) fn joined(&mut self, parts: &[Expr], word: &str, parent: Parent<'_>) {
        self.enclosed(|printer| {
            for (at, part) in parts.iter().enumerate() {
                if at > 0 {
                    printer.out.push_str(word);
                }
                printer.inside(part, false, parent);
            }
        });
    }

    pub(super) fn not(&mut self, write: impl FnOnce(&mut Self)) {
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

    pub(super) fn any_all(&mut self, symbol: &str, arg: &Expr, array: &Expr, all: bool) {
        let element = types::element_of(types::base_oid(array.ty.oid)).unwrap_or(oid::UNKNOWN);
        let symbol = self.named(symbol, [arg.ty.oid, element]);
        self.enclosed(|printer| {
            printer.inside(arg, true, Parent::Other);
            printer.out.push_str(&format!(" {symbol} {} (", if all { "ALL" } else { "ANY" }));
            printer.inside(array, true, Parent::Other);
            // Else the subquery would be read as a list of elements.
            if matches!(array.kind, ExprKind::Subquery(_)) {
                printer.out.push_str(&format!("::{}", array.ty));
            }
            printer.out.push(')');
        });
    }

    pub(super) fn in_list(&mut self, arg: &Expr, list: &[Expr], negated: bool) {
        let (symbol, word) = if negated { ("<>", "ALL") } else { ("=", "ANY") };
        let item = list.first().map_or(oid::UNKNOWN, |item| item.ty.oid);
        let symbol = self.named(symbol, [arg.ty.oid, item]);
        self.enclosed(|printer| {
            printer.inside(arg, true, Parent::Other);
            printer.out.push_str(&format!(" {symbol} {word} (ARRAY["));
            printer.exprs(list);
            printer.out.push_str("])");
        });
    }

    /// An operator, with its schema where it is not found without: `OPERATOR(s.<<<)`.
    fn named(&self, symbol: &str, operands: [Oid; 2]) -> String {
        match (self.style.operator_schema)(symbol, operands) {
            Some(schema) => format!("OPERATOR({}.{symbol})", quoted(&schema)),
            None => symbol.to_owned(),
        }
    }
}

pub(super) fn truth(value: bool, negated: bool) -> &'static str {
    match (value, negated) {
        (true, false) => " IS TRUE",
        (true, true) => " IS NOT TRUE",
        (false, false) => " IS FALSE",
        (false, true) => " IS NOT FALSE",
    }
}
