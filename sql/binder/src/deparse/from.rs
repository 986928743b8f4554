//! FROM.

use super::Printer;
use super::layout::PART;
use super::simple::Parent;
use super::tree::{
    ColumnDefinition, Form, FromItem, Join, JoinAlias, Reference, RowSource, Sample, Source,
};
use plan::expr::{Callee, Expr, ExprKind};
use plan::logical::{FunctionSource, JoinKind};
use std::slice::from_ref;
use types::Oid;

const ORDINALITY: &str = " WITH ORDINALITY";

impl Printer<'_> {
    pub(super) fn from(&mut self, items: &[FromItem]) {
        self.items_after(" FROM ", items);
    }

    /// The same behind another word.
    pub(super) fn items_after(&mut self, word: &str, items: &[FromItem]) {
        for (at, item) in items.iter().enumerate() {
            if at == 0 {
                self.clause(word, 2);
                self.item_of_from(item);
                continue;
            }
            self.out.push_str(", ");

            // An item that does not fit begins a new line.
            let text = self.apart(|printer| printer.item_of_from(item));
            self.wrapped(&text, false, false);
        }
    }

    pub(super) fn item_of_from(&mut self, item: &FromItem) {
        match item {
            FromItem::Reference(reference) => self.reference(reference),
            FromItem::Join(join) => self.join(join),
        }
    }

    fn reference(&mut self, reference: &Reference) {
        let name = self.name_of(reference);
        let mut is_named = reference.is_aliased;
        if reference.first_column().is_some_and(|first| self.written.lateral.contains(&first)) {
            self.out.push_str("LATERAL ");
        }

        let mut names = reference
            .first_column()
            .and_then(|first| self.lists.get(&first).cloned())
            .unwrap_or_default();
        match &reference.source {
            Source::Relation(oid, _) => return self.relation(reference, *oid, &name),
            Source::Cte(cte) => {
                self.identifier(cte);
                is_named |= self.lists_columns(reference) || name != *cte;
            }
            Source::Query { query, is_lateral } => {
                self.out.push_str(if *is_lateral { "LATERAL (" } else { "(" });
                self.query(query, None, true);
                self.out.push(')');

                // A query in FROM must have a name.
                is_named = true;
            }
            Source::JsonTable(table) => {
                self.json_table(table);
                is_named |= self.lists_columns(reference) || name != reference.name;
            }
            Source::Function { calls, .. } if self.xml_table(calls, &mut names) => {
                self.alias(&name, name != "xmltable" || !names.is_empty());
                return self.names(&names);
            }
            Source::Function { calls, has_ordinality, definitions } => {
                self.function(calls, *has_ordinality);
                self.alias(&name, true);

                // A function that returns records needs the types of its columns.
                match definitions.as_slice() {
                    [] => self.column_names(reference),
                    definitions => self.definitions(definitions),
                }
                return;
            }
            Source::Functions { functions, has_ordinality } => {
                self.functions(functions);
                if *has_ordinality {
                    self.out.push_str(ORDINALITY);
                }
                self.alias(&name, true);
                self.column_names(reference);
                return;
            }
        }

        self.alias(&name, is_named);
        self.column_names(reference);
    }

    fn relation(&mut self, reference: &Reference, oid: Oid, name: &str) {
        let relation = (self.style.relation)(oid);
        self.out.push_str(if reference.is_only { "ONLY " } else { "" });
        if self.cte_names.contains(&relation)
            && let Some(schema) = self.written.schemas.get(&oid)
        {
            self.identifier(schema);
            self.out.push('.');
        }
        self.out.push_str(&relation);

        // The name is also needed for a list of columns, or if the table's own name was taken.
        let is_renamed = self.lists_columns(reference) || name != reference.name;
        self.alias(name, reference.is_aliased || is_renamed);
        self.column_names(reference);
        if let Some(sample) = &reference.sample {
            self.sample(sample);
        }
    }

    fn lists_columns(&self, reference: &Reference) -> bool {
        let list = reference.first_column().and_then(|first| self.lists.get(&first));
        list.is_some_and(|list| !list.is_empty())
    }

    fn function(&mut self, calls: &[Expr], has_ordinality: bool) {
        match calls {
            [call] => self.called_in_from(call),
            calls => self.words("UNNEST", calls),
        }
        if has_ordinality {
            self.out.push_str(ORDINALITY);
        }
    }

    /// What does not look like a call can stand in FROM only as a cast.
    fn called_in_from(&mut self, call: &Expr) {
        let is_call = match &call.kind {
            ExprKind::Column(..) => super::expr::plain_column(call, &self.written.forms).is_none(),
            ExprKind::Call(Callee::Function(_), _) | ExprKind::Host(..) => true,
            ExprKind::Coalesce(_) | ExprKind::Extreme(..) | ExprKind::NullIf(..) => true,
            _ => false,
        };
        if is_call {
            return self.expr(call, true);
        }

        self.out.push_str("CAST(");
        self.expr(call, false);
        self.out.push_str(&format!(" AS {})", self.type_name(call.ty)));
    }

    /// ROWS FROM; arrays that are all unnested need no more than one call.
    fn functions(&mut self, functions: &[RowSource]) {
        let arrays = functions.iter().map(|function| self.unnested(function));
        if let Some(arrays) = arrays.collect::<Option<Vec<Expr>>>() {
            // `unnest(a, b)` means the same as ROWS FROM over one `unnest` for each array.
            return self.function(&arrays, false);
        }

        self.out.push_str("ROWS FROM(");
        self.list(functions, |printer, function| {
            match function.calls.as_slice() {
                [call] => printer.called_in_from(call),
                arrays => {
                    printer.list(arrays, |printer, array| printer.words("unnest", from_ref(array)));
                }
            }
            if !function.definitions.is_empty() {
                printer.out.push_str(" AS ");
                printer.definitions(&function.definitions);
            }
        });

        self.out.push(')');
    }

    /// The argument of `unnest(array)`.
    fn unnested(&self, function: &RowSource) -> Option<Expr> {
        let [Expr { kind: ExprKind::Column(id, _), .. }] = function.calls.as_slice() else {
            return None;
        };
        match self.written.forms.get(id) {
            Some(Form::Set(FunctionSource::Set(called), args)) if called.name == "unnest" => {
                args.first().cloned()
            }
            _ => None,
        }
    }

    fn definitions(&mut self, definitions: &[ColumnDefinition]) {
        self.out.push('(');
        self.list(definitions, |printer, column| {
            let (name, ty) = (printer.quoted(&column.name), printer.type_name(column.ty));
            printer.out.push_str(&format!("{name} {ty}"));
            column.collation.iter().for_each(|collation| printer.collate_clause(collation));
        });
        self.out.push(')');
    }

    fn sample(&mut self, sample: &Sample) {
        let hidden = sample.handler.as_ref().filter(|own| !(self.style.is_in_path)(own));
        let schema = hidden.map(|own| self.quoted(&own.schema) + ".").unwrap_or_default();
        self.out.push_str(&format!(" TABLESAMPLE {schema}{} (", sample.method));
        self.inside(&sample.percent, false, Parent::Other);
        self.out.push(')');
        if let Some(seed) = &sample.seed {
            self.out.push_str(" REPEATABLE (");
            self.inside(seed, false, Parent::Other);
            self.out.push(')');
        }
    }

    pub(super) fn alias(&mut self, name: &str, is_shown: bool) {
        if is_shown {
            let name = self.quoted(name);
            self.out.push_str(&format!(" {name}"));
        }
    }

    /// The names behind a table reference, where they are needed.
    fn column_names(&mut self, reference: &Reference) {
        if let Some(first) = reference.first_column()
            && let Some(names) = self.lists.get(&first).cloned()
        {
            self.names(&names);
        }
    }

    /// `(a, b)`, or nothing without names.
    pub(super) fn names(&mut self, names: &[String]) {
        if names.is_empty() {
            return;
        }
        self.in_parentheses(|printer| {
            printer.list(names, |printer, name| printer.identifier(name))
        });
    }
}

// Joins.

impl Printer<'_> {
    pub(super) fn join(&mut self, join: &Join) {
        let has_alias = join.alias.is_some();

        // Unless the text is pretty, PostgreSQL puts each join into parentheses.
        let is_enclosed = !self.style.is_pretty || has_alias;
        if is_enclosed {
            self.out.push('(');
        }
        let outer = join.alias.as_ref().map_or(&[][..], |alias| alias.columns.as_slice());

        // Inside the join, the columns still have the names that its alias replaces outside.
        self.turn(outer);
        self.item_of_from(&join.left);

        let is_cross = join.on.is_none() && join.using.is_empty();
        let words = match join.kind {
            JoinKind::Left => " LEFT JOIN ",
            JoinKind::Right => " RIGHT JOIN ",
            JoinKind::Full => " FULL JOIN ",
            _ if is_cross => " CROSS JOIN ",
            _ => " JOIN ",
        };
        self.clause(words, PART);

        // A join on the right would be read as the next one on the left if it had no parentheses.
        let right_is_open = self.style.is_pretty
            && matches!(&join.right, FromItem::Join(right) if right.alias.is_none());
        if right_is_open {
            self.out.push('(');
        }
        self.item_of_from(&join.right);
        if right_is_open {
            self.out.push(')');
        }

        self.join_condition(join);

        self.turn(outer);
        if is_enclosed {
            self.out.push(')');
        }

        if let Some(alias) = &join.alias {
            self.join_alias(alias);
        }
    }

    fn join_alias(&mut self, alias: &JoinAlias) {
        let first = alias.columns.first().map(|(id, _)| *id);
        let name = first.and_then(|id| self.columns.get(&id)?.0.clone());
        let name = name.unwrap_or_else(|| alias.name.clone());
        self.alias(&name, true);
        let names = self.join_lists.get(&name).cloned().unwrap_or_default();
        self.names(&names);
    }

    fn join_condition(&mut self, join: &Join) {
        if !join.using.is_empty() {
            self.out.push_str(" USING (");
            self.list(&join.using, |printer, using| {
                printer.identifier(&printer.own_name(using.left));
            });
            self.out.push(')');

            // `USING (id) AS u`: `u` stands for the merged columns alone.
            if let Some(alias) = &join.using_alias {
                let alias = self.quoted(alias);
                self.out.push_str(&format!(" AS {alias}"));
            }
        } else if let Some(on) = &join.on {
            self.out.push_str(" ON ");
            self.enclosed(|printer| printer.expr(on, false));

        // The syntax asks for a condition here, even if there is none.
        } else if !matches!(join.kind, JoinKind::Inner) {
            self.out.push_str(" ON TRUE");
        }
    }
}
