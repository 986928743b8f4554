//! INSERT, UPDATE and DELETE, as rules have them.

use super::Printer;
use super::layout::CLAUSE;
use super::tree::{Action, Body, Conflict, ConflictTarget, InsertSource, Query, Select};
use functions::quote_identifier as quoted;
use plan::expr::{Expr, ExprKind};

impl Printer<'_> {
    pub(super) fn action(&mut self, action: &Action) {
        match action {
            Action::Query(query) => self.query(query, None, true),
            Action::Insert { .. } => self.insertion(action),
            Action::Update { assigned, query, returning } => {
                self.changed(" UPDATE ", assigned, query);
                self.returning(returning.as_ref());
            }
            Action::Delete { query, returning } => {
                self.changed(" DELETE FROM ", &[], query);
                self.returning(returning.as_ref());
            }
            Action::Notify(text) => self.out.push_str(&format!("\n {text}")),
        }
    }

    fn insertion(&mut self, action: &Action) {
        let Action::Insert { relation, alias, columns, overriding, source, conflict, returning } =
            action
        else {
            return;
        };
        self.indent += CLAUSE;
        let name = (self.style.relation)(*relation);
        self.out.push_str(&format!(" INSERT INTO {name} "));
        if let Some(alias) = alias {
            let alias = quoted(alias);
            self.out.push_str(&format!("AS {alias} "));
        }
        if !columns.is_empty() {
            let names: Vec<String> = columns.iter().map(|c| quoted(c)).collect();
            self.out.push_str(&format!("({}) ", names.join(", ")));
        }
        self.out.push_str(overriding);

        // A query that reads the same table has to call it otherwise.
        let own = name.rsplit('.').next().unwrap_or_default().trim_matches('"');
        self.used.push(vec![alias.clone().unwrap_or_else(|| own.to_owned())]);
        self.inserted(source);
        self.used.pop();
        if let Some(conflict) = conflict {
            self.conflict(conflict);
        }
        self.returning(returning.as_ref());
    }

    fn inserted(&mut self, source: &InsertSource) {
        match source {
            InsertSource::Default => self.out.push_str("DEFAULT VALUES"),
            InsertSource::Rows(query) => self.query(query, None, false),
            InsertSource::Row(query, defaults) => {
                let Body::Select(select) = &query.body else { return };
                self.clause("VALUES (", 2);
                let values = select.outputs.iter().zip(defaults);
                self.list(values, |printer, ((_, value), is_default)| {
                    printer.given_value(value, *is_default);
                });
                self.out.push(')');
            }
        }
    }

    pub(super) fn given_value(&mut self, value: &Expr, is_default: bool) {
        match value.kind {
            _ if is_default => self.out.push_str("DEFAULT"),
            ExprKind::Column(id, _) => self.column(id, true),
            _ => self.expr(value, false),
        }
    }

    /// UPDATE and DELETE: the target is the first table reference of a query that finds the rows.
    fn changed(&mut self, verb: &str, assigned: &[(String, bool)], query: &Query) {
        let Body::Select(select) = &query.body else { return };
        let Select { outputs, from, filter, .. } = &**select;
        let Some((target, more)) = from.split_first() else { return };
        self.indent += CLAUSE;
        self.enter_level(from);
        self.out.push_str(verb);
        self.item_of_from(target);

        if !assigned.is_empty() {
            self.out.push_str(" SET ");
            self.assignments(assigned, outputs);
        }

        // Further tables stand behind FROM in an UPDATE, and behind USING in a DELETE.
        match verb {
            " UPDATE " => self.from(more),
            _ => self.items_after(" USING ", more),
        }
        self.condition(filter.as_ref());
        self.leave_level();
    }

    fn assignments(&mut self, assigned: &[(String, bool)], values: &[(String, Expr)]) {
        self.list(assigned.iter().zip(values), |printer, ((name, is_default), (_, value))| {
            let name = quoted(name);
            printer.out.push_str(&format!("{name} = "));
            printer.given_value(value, *is_default);
        });
    }

    fn conflict(&mut self, conflict: &Conflict) {
        self.out.push_str(" ON CONFLICT");
        match &conflict.target {
            ConflictTarget::Nothing => {}
            ConflictTarget::Constraint(name) => {
                let name = quoted(name);
                self.out.push_str(&format!(" ON CONSTRAINT {name}"));
            }
            ConflictTarget::Index(query) => {
                let Body::Select(select) = &query.body else { return };
                self.enter_level(&select.from);

                // The parser takes no table's name here.
                let outer = std::mem::replace(&mut self.bare_level, self.used.len());
                self.out.push('(');
                self.list(select.outputs.iter(), |printer, (_, value)| {
                    printer.given_value(value, false);
                });
                self.out.push(')');
                self.condition(select.filter.as_ref());
                self.bare_level = outer;
                self.leave_level();
            }
        }

        let Some((assigned, query)) = &conflict.update else {
            self.out.push_str(" DO NOTHING");
            return;
        };
        let Body::Select(select) = &query.body else { return };
        self.enter_level(&select.from);
        self.out.push_str(" DO UPDATE SET ");
        self.assignments(assigned, &select.outputs);
        self.condition(select.filter.as_ref());
        self.leave_level();
    }

    pub(super) fn condition(&mut self, filter: Option<&Expr>) {
        if let Some(filter) = filter {
            self.clause(" WHERE ", 1);
            self.expr(filter, false);
        }
    }

    fn returning(&mut self, returning: Option<&Query>) {
        let Some(Body::Select(select)) = returning.map(|query| &query.body) else { return };
        self.enter_level(&select.from);
        self.clause(" RETURNING", 1);
        self.outputs(select, None, true);
        self.leave_level();
    }
}
