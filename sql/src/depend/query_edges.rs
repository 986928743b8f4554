//! What triggers, rules and views need: above all the relations that their queries name.

use super::Kind::{Auto, Internal, Normal};
use super::edges::Edges;
use super::{Address, CONSTRAINT, DEFAULT, RULE, TRIGGER};
use crate::ddl::names_column;
use catalog::{ColumnId, Oid, Rule, Table, Trigger, View, ViewSource};
use grammar::References;
use types::SqlType;

impl Edges<'_> {
    /// A trigger goes with its table, and needs its function and the columns that it names.
    pub(super) fn triggers(&mut self, relation: Oid, triggers: &[Trigger], table: Option<&Table>) {
        for trigger in triggers {
            let own = Address::new(TRIGGER, trigger.oid);
            self.add(own, Auto, Address::relation(relation));
            self.calls(own, trigger.function);
            let columns = table.into_iter().flat_map(|table| table.visible_columns());
            for column in columns.filter(|column| names_column(trigger, column)) {
                self.add(own, Normal, Address::column(relation, column.attnum));
            }
            let condition = trigger.condition.as_deref().unwrap_or_default();
            self.named_in(own, &References::of(condition));
        }
    }

    /// A rule goes with its relation, and needs all that its texts name.
    pub(super) fn rules(&mut self, relation: Oid, rules: &[Rule]) {
        for rule in rules {
            let own = Address::new(RULE, rule.oid);
            self.add(own, Auto, Address::relation(relation));
            for text in rule.condition.iter().chain(&rule.actions) {
                // The rule goes with its own relation anyway, and needs only single columns of it.
                let is_needed = |source: &&ViewSource| {
                    source.oid != relation || source.columns.iter().any(|column| column.is_used)
                };
                let sources: Vec<_> = text.sources.iter().filter(is_needed).cloned().collect();
                self.query(own, &sources, &text.query);
            }
        }
    }

    pub(super) fn view(&mut self, view: &View) {
        let (own, rule) = (Address::relation(view.oid), Address::new(RULE, view.rule_oid));
        self.in_schema(own, view.schema);
        self.triggers(view.oid, &view.triggers, None);
        self.rules(view.oid, &view.rules);

        // ALTER VIEW … SET DEFAULT. Earlier programs gave these defaults no OID.
        for (number, column) in (1i16..).zip(&view.columns).filter(|(_, c)| c.default_oid != 0) {
            let Some(default) = &column.default else { continue };
            let own = Address::new(DEFAULT, column.default_oid);
            self.add(own, Auto, Address::column(view.oid, number));
            self.named_in(own, &References::of(default));
        }

        // All that the query names is needed by its rule, as in PostgreSQL.
        self.add(rule, Internal, own);
        self.rows(view.oid, view.row_type, view.array_type);

        // A type that comes from a column is needed by way of that.
        for column in &view.columns {
            if !view.sources.iter().any(|source| self.brings(source, column.ty)) {
                self.column_type(rule, column.ty);
            }
        }
        self.sources(rule, &view.sources);

        // Earlier programs listed the operators beside the query alone.
        let operators = view.operators.clone();
        self.named_in(rule, &References { operators, ..References::of(&view.query) });
        for key in &view.keys {
            self.add(rule, Normal, Address::new(CONSTRAINT, *key));
        }
    }

    /// What a stored query needs: the relations that it reads, and all else that its text names.
    pub(super) fn query(&mut self, dependent: Address, sources: &[ViewSource], text: &str) {
        self.sources(dependent, sources);
        self.named_in(dependent, &References::of(text));
    }

    /// The relations that a query reads, with those of their columns that it uses.
    fn sources(&mut self, dependent: Address, sources: &[ViewSource]) {
        for source in sources {
            let used: Vec<_> = source.columns.iter().filter(|column| column.is_used).collect();
            for column in &used {
                let attnum = self.number_of(source.oid, column.id);
                self.add(dependent, Normal, Address::column(source.oid, attnum));
            }

            // `SELECT count(*) FROM t` uses no column, but it needs the table.
            if used.is_empty() {
                self.add(dependent, Normal, Address::relation(source.oid));
            }
        }
    }

    /// True when a view uses a column of this type.
    fn brings(&self, source: &ViewSource, ty: SqlType) -> bool {
        let used = source.columns.iter().filter(|column| column.is_used);
        let mut types = used.filter_map(|column| self.type_of(source.oid, column.id));
        types.any(|used| used.oid == ty.oid)
    }

    /// The type of a column of a table or view.
    fn type_of(&self, relation: Oid, column: ColumnId) -> Option<SqlType> {
        if let Some(table) = self.catalog.table(relation) {
            return Some(table.column(column)?.ty);
        }

        // The columns of a view are numbered by their places, from 1.
        let at = usize::try_from(column).ok()?.checked_sub(1)?;
        Some(self.catalog.view(relation)?.columns.get(at)?.ty)
    }
}
