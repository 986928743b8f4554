//! What can be written: tables, views through which rows of a table are reached, and views with rules or
//! triggers that write instead of them.

use binder::BindContext;
use catalog::{Descriptor, Oid, RuleEvent, TableKind, Trigger, TriggerTiming, View};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

const UPDATE: i32 = 4;
pub(super) const INSERT: i32 = 8;
const DELETE: i32 = 16;
const ALL: i32 = UPDATE | INSERT | DELETE;
/// What views need that count as updatable.
pub(super) const UPDATABLE: i32 = UPDATE | DELETE;

/// How many views may lie one over the other.
const DEPTH_MAX: usize = 64;

/// The events that a relation allows, as bits: UPDATE 4, INSERT 8, DELETE 16.
pub(super) fn events(view: &StatementContext, relation: Oid, with_triggers: bool) -> i32 {
    allowed(view, relation, None, with_triggers, 0)
}

/// True when a column can be updated, and rows deleted.
pub(super) fn column(
    view: &StatementContext,
    relation: Oid,
    number: i64,
    with_triggers: bool,
) -> bool {
    let Some(place) = usize::try_from(number).ok().and_then(|number| number.checked_sub(1)) else {
        return false;
    };
    allowed(view, relation, Some(&[place]), with_triggers, 0) & UPDATABLE == UPDATABLE
}

/// The same where a view above shows only these columns.
fn allowed(
    view: &StatementContext,
    relation: Oid,
    columns: Option<&[usize]>,
    with_triggers: bool,
    depth: usize,
) -> i32 {
    let found = match view.catalog.object(relation) {
        Some(Descriptor::Table(table)) if is_written(table.kind) => {
            return if table.materialized.is_some() || table.is_foreign() { 0 } else { ALL };
        }
        // Nothing is written through the views of the catalog.
        Some(Descriptor::View(found)) if found.oid > types::BUILT_IN_MAX && depth < DEPTH_MAX => {
            found
        }
        _ => return 0,
    };

    // Rules and triggers with INSTEAD take the place of a write to the table below.
    let mut events = by_rules(found);
    if with_triggers {
        events |= by_triggers(found);
    }
    if events == ALL {
        return events;
    }

    let settings = view.shared.settings();
    let context = BindContext::new("", view, &settings);

    // A simple view passes its writes on to the relation whose rows it shows.
    let Some((below, places)) = binder::shown_relation(found, &context) else { return events };
    let shown: Vec<usize> = match columns {
        Some(columns) => columns.iter().filter_map(|column| *places.get(*column)?).collect(),
        None => places.iter().copied().flatten().collect(),
    };
    // Rows without a column that leads to the table can still be deleted.
    let own = if shown.is_empty() { DELETE } else { ALL };
    events | own & allowed(view, below, Some(&shown), with_triggers, depth + 1)
}

/// What unconditional INSTEAD rules do.
fn by_rules(view: &View) -> i32 {
    let whole = view.rules.iter().filter(|rule| rule.is_instead && rule.condition.is_none());
    whole.fold(0, |events, rule| events | bit_of(rule.event))
}

fn bit_of(event: RuleEvent) -> i32 {
    match event {
        RuleEvent::Insert => INSERT,
        RuleEvent::Update => UPDATE,
        RuleEvent::Delete => DELETE,
    }
}

fn by_triggers(view: &Arc<View>) -> i32 {
    let found =
        |is_for: fn(&Trigger) -> bool, event| if has_trigger(view, is_for) { event } else { 0 };
    found(|trigger| trigger.on_update, UPDATE)
        | found(|trigger| trigger.on_insert, INSERT)
        | found(|trigger| trigger.on_delete, DELETE)
}

fn is_written(kind: TableKind) -> bool {
    matches!(kind, TableKind::Ordinary | TableKind::Temporary)
}

/// Whether triggers write instead of a view.
pub(super) fn has_trigger(view: &Arc<View>, is_for: impl Fn(&Trigger) -> bool) -> bool {
    view.triggers.iter().any(|t| t.timing == TriggerTiming::InsteadOf && is_for(t))
}
