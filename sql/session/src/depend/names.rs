//! What relations and their parts are called, for messages and for the identities of objects.

use catalog::{Descriptor, Oid, Relation, Rule, Trigger};

/// `table`, `view`, `index`, ….
pub fn relation_word(relation: &Relation) -> &'static str {
    match relation {
        Relation::Table(table) if table.materialized.is_some() => "materialized view",
        Relation::Table(table) if table.is_foreign() => "foreign table",
        Relation::Table(_) => "table",
        Relation::View(_) => "view",
        Relation::Sequence(_) => "sequence",
        Relation::Index(..) => "index",
    }
}

/// The triggers of a table or view; other objects have none.
pub fn triggers_of(object: &Descriptor) -> &[Trigger] {
    match object {
        Descriptor::Table(table) => &table.triggers,
        Descriptor::View(view) => &view.triggers,
        _ => &[],
    }
}

/// The rules of a table or view; `None` for other objects.
pub fn rules_of(object: &Descriptor) -> Option<&[Rule]> {
    match object {
        Descriptor::Table(table) => Some(&table.rules),
        Descriptor::View(view) => Some(&view.rules),
        _ => None,
    }
}

/// The name of a trigger of a table or view.
pub(crate) fn trigger_name(relation: &Descriptor, oid: Oid) -> Option<&str> {
    let trigger = triggers_of(relation).iter().find(|trigger| trigger.oid == oid)?;
    Some(&trigger.name)
}

/// The name of a rule of a table or view.
pub(crate) fn rule_name(relation: &Descriptor, oid: Oid) -> Option<&str> {
    let rule = rules_of(relation)?.iter().find(|rule| rule.oid == oid);

    // The query of a view is its rule `_RETURN`. So is that of a materialized view.
    Some(rule.map_or("_RETURN", |rule| &rule.name))
}

/// The name of a policy of a table.
pub(crate) fn policy_name(relation: &Descriptor, oid: Oid) -> Option<&str> {
    let Descriptor::Table(table) = relation else { return None };
    let policy = table.policies.iter().find(|policy| policy.oid == oid)?;
    Some(&policy.name)
}
