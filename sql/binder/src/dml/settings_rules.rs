//! An UPDATE of `pg_settings` is a SET, by the two rules that the view has in PostgreSQL.

use crate::columns::numbered_in_table;
use schema::{Condition, Rule, RuleEvent, SourceColumn, Table, ViewSource};

/// `pg_settings_n` and `pg_settings_u`.
pub(super) fn settings_rules(table: &Table) -> Vec<Rule> {
    let column = |(id, name)| SourceColumn { id, name, is_used: true, ..SourceColumn::default() };
    let row = |name: &str| ViewSource {
        name: name.to_owned(),
        oid: table.oid,
        columns: numbered_in_table(table).into_iter().map(column).collect(),
        ..ViewSource::default()
    };
    let text = |query: &str| Condition {
        query: query.to_owned(),
        sources: vec![row("old"), row("new")],
        ..Condition::default()
    };

    let on_update = Rule { event: RuleEvent::Update, ..Rule::default() };
    let set = Rule {
        condition: Some(text("SELECT 1 WHERE new.name = old.name")),
        actions: vec![text("SELECT pg_catalog.set_config(old.name, new.setting, false)")],
        ..on_update.clone()
    };
    vec![Rule { is_instead: true, ..on_update }, set]
}
