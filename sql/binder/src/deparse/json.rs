//! SQL/JSON.

use super::Printer;
use super::constant::Label;
use super::layout::PART;
use super::tree::Form;
use crate::coerce::category;
use crate::json::{Constructor, Operand, PathQuery, Query, RowPath, Table, Variable};
use functions::sql_json::Options;
use grammar::ast::{JsonBehaviorKind, JsonConstructorKind as Kind, JsonItemType, JsonQueryKind};
use plan::expr::{Expr, ExprKind};

const UNIQUE_KEYS: &str = " WITH UNIQUE KEYS";

impl Printer<'_> {
    pub(super) fn json_predicate(
        &mut self,
        value: &Expr,
        item_type: JsonItemType,
        unique_keys: bool,
    ) {
        let item_type =
            if item_type == JsonItemType::Value { String::new() } else { format!(" {item_type}") };
        self.test(
            value,
            &format!(" IS JSON{item_type}{}", if unique_keys { UNIQUE_KEYS } else { "" }),
        );
    }

    fn json_operand(&mut self, operand: &Operand) {
        self.expr(&operand.value, true);
        if let Some(format) = operand.format.filter(|_| !operand.is_json()) {
            self.out.push_str(&format!(" {format}"));
        }
    }

    pub(super) fn json_constructor(&mut self, constructor: &Constructor) {
        let kind = constructor.kind;
        self.out.push_str(&format!("{kind}("));
        for (at, arg) in constructor.args.iter().enumerate() {
            if at > 0 {
                self.out.push_str(if kind.is_object() && at % 2 == 1 { " : " } else { ", " });
            }
            self.json_operand(arg);
        }

        let aggregate = constructor.aggregate.and_then(|column| self.written.forms.get(&column));
        if let Some(Form::Aggregate { call, .. }) = aggregate
            && !call.order.is_empty()
        {
            self.out.push_str(" ORDER BY ");
            self.sort_keys(&call.order);
        }
        self.json_constructor_clauses(constructor);

        match aggregate {
            Some(Form::Window { call, window, frame, .. }) => {
                return self.over(call, window.as_deref(), *frame);
            }
            Some(Form::Aggregate { call, .. }) => self.filter(call.filter.as_ref()),
            _ => {}
        }
        self.out.push(')');
    }

    fn json_constructor_clauses(&mut self, constructor: &Constructor) {
        let Constructor { kind, absent_on_null, unique_keys, returning, .. } = *constructor;
        if absent_on_null != kind.is_array() {
            self.out.push_str(if absent_on_null { " ABSENT ON NULL" } else { " NULL ON NULL" });
        }
        if unique_keys {
            self.out.push_str(UNIQUE_KEYS);
        }
        if !matches!(kind, Kind::Parse | Kind::Scalar) {
            self.out.push_str(&format!(" RETURNING {}", self.type_name(returning)));
        }
    }

    pub(super) fn json_query(&mut self, Query { document, passing, query }: &Query) {
        self.out.push_str(&format!("{}(", query.options.kind));
        self.json_operand(document);
        self.out.push_str(", ");
        self.json_path(&query.path);
        if !passing.is_empty() {
            self.out.push_str(" PASSING ");
            self.list(passing, Self::json_variable);
        }

        if query.options.kind != JsonQueryKind::Exists {
            self.out.push_str(&format!(" RETURNING {}", self.type_name(query.returning)));
        }
        self.json_query_clauses(query);
        self.out.push(')');
    }

    fn json_path(&mut self, path: &Expr) {
        match &path.kind {
            ExprKind::Const(value) => self.constant(value, path.ty, Label::Never),
            _ => self.expr(path, true),
        }
    }

    fn json_variable(&mut self, (name, value): &Variable) {
        self.json_operand(value);
        self.out.push_str(" AS ");
        self.identifier(name);
    }

    fn json_query_clauses(&mut self, query: &PathQuery) {
        let Options { kind, wrapper, omit_quotes, behaviors, .. } = query.options;
        if kind == JsonQueryKind::Query {
            self.out.push_str(&format!(
                " {wrapper} WRAPPER {} QUOTES",
                if omit_quotes { "OMIT" } else { "KEEP" }
            ));
        }

        for at in
            (0..behaviors.len()).filter(|at| behaviors[*at] != PathQuery::implied_behavior(kind))
        {
            self.out.push_str(&format!(" {} ", behaviors[at]));
            if behaviors[at] == JsonBehaviorKind::Default {
                // As a written cast, the conversion would cut a text that is too long.
                self.expr(&query.defaults[at], query.returning.typmod < 0);
                self.out.push(' ');
            }
            self.out.push_str(Options::CLAUSES[at]);
        }
    }

    pub(super) fn json_table(&mut self, table: &Table) {
        self.out.push_str(if table.is_lateral { "LATERAL JSON_TABLE(" } else { "JSON_TABLE(" });
        self.indent += PART;
        self.line("", 0);
        self.json_operand(&table.document);
        self.out.push_str(", ");
        self.json_row_path(&table.root, &table.passing);
        if table.error_on_error {
            self.out.push_str(" ERROR ON ERROR");
        }
        self.indent -= PART;
        self.line(")", 0);
    }

    fn json_row_path(&mut self, path: &RowPath, passing: &[Variable]) {
        self.json_path(&path.path);
        self.out.push_str(" AS ");
        self.identifier(&path.name);
        if !passing.is_empty() {
            self.line("PASSING ", 0);
            self.list(passing, |printer, variable| {
                printer.line("", PART);
                printer.json_variable(variable);
            });
        }

        self.line("COLUMNS (", 0);
        self.indent += PART;
        self.list(&path.columns, |printer, (name, query)| {
            printer.json_column(name, query.as_ref())
        });
        for (at, nested) in path.nested.iter().enumerate() {
            self.out.push_str(if at + path.columns.len() > 0 { "," } else { "" });
            self.line("NESTED PATH ", 0);
            self.json_row_path(nested, &[]);
        }
        self.indent -= PART;
        self.line(")", 0);
    }

    fn json_column(&mut self, name: &str, query: Option<&PathQuery>) {
        self.line("", 0);
        self.identifier(name);
        let Some(query) = query else { return self.out.push_str(" FOR ORDINALITY") };
        let how = match query.options.kind {
            JsonQueryKind::Exists => " EXISTS",
            JsonQueryKind::Query if category(query.returning.oid) == 'S' => " FORMAT JSON",
            _ => "",
        };
        self.out.push_str(&format!(" {}{how} PATH ", self.type_name(query.returning)));
        self.json_path(&query.path);
        self.json_query_clauses(query);
    }
}
