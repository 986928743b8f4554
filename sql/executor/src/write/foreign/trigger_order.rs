//! The place of foreign keys among the AFTER triggers of the rows that they refer to.
//!
//! In PostgreSQL a foreign key is a trigger too. All triggers of one row run in the order of their names, and then those of the
//! next row. So a trigger "Archive" still finds the children that ON DELETE CASCADE is about to remove, and no trigger finds those
//! of a later row removed.
//!
//! Here foreign keys act for many rows at once. Where a trigger could tell, their events are split by row and held back, until
//! the triggers of that row are noted.

use super::keys::looks_same;
use super::parents::referenced_values;
use super::{Event, References};
use crate::host::TriggerEvent;
use crate::state::Cx;
use plan::physical::WriteTarget;
use schema::{Trigger, TriggerTiming};
use std::collections::VecDeque;
use std::sync::Arc;
use types::Datum;

/// How the names of PostgreSQL's triggers on a referenced table begin.
const KEY_TRIGGERS: &str = "RI_ConstraintTrigger_a_";

/// For each table and kind of change, events of one key each, in the order of their rows.
#[derive(Default)]
pub(super) struct HeldEvents(Vec<(Arc<WriteTarget>, TriggerEvent, VecDeque<Event>)>);

impl HeldEvents {
    fn of(
        &mut self,
        target: &Arc<WriteTarget>,
        kind: TriggerEvent,
    ) -> Option<&mut VecDeque<Event>> {
        let found = self.0.iter_mut().find(|own| Arc::ptr_eq(&own.0, target) && own.1 == kind);
        found.map(|(.., events)| events)
    }

    pub(super) fn push(&mut self, target: &Arc<WriteTarget>, kind: TriggerEvent, event: Event) {
        match self.of(target, kind) {
            Some(events) => events.push_back(event),
            None => self.0.push((target.clone(), kind, VecDeque::from([event]))),
        }
    }
}

pub(in crate::write) fn precedes_keys(trigger: &Trigger) -> bool {
    trigger.name.as_str() < KEY_TRIGGERS
}

/// True if a trigger could tell that foreign keys have had their turn for all rows first. `has_actions`: they change rows,
/// and do not only check them.
pub(super) fn is_needed(
    target: &WriteTarget,
    kind: TriggerEvent,
    has_actions: bool,
    cx: &Cx<'_>,
) -> bool {
    let mut triggers = target.triggers.iter().flat_map(|triggers| &triggers.list);
    triggers.any(|(trigger, _)| {
        trigger.is_for_rows
            && trigger.timing == TriggerTiming::After
            && kind.is_of(trigger)
            && (has_actions || precedes_keys(trigger))
            && !cx.state.host.is_deferred(trigger.constraint_timing())
    })
}

impl References {
    /// Queues the held events of the row that had these values.
    pub(in crate::write) fn release_row(
        &mut self,
        target: &Arc<WriteTarget>,
        kind: TriggerEvent,
        old: &[Datum],
    ) {
        let is_of_row = |event: &mut Event| match event {
            Event::Left { number, left, .. } => {
                let values = referenced_values(target, &target.children[*number], old);
                left.iter().all(|key| looks_same(&key.values, &values))
            }
            _ => false,
        };
        while let Some(events) = self.held.of(target, kind)
            && events.front_mut().is_some_and(is_of_row)
            && let Some(event) = events.pop_front()
        {
            self.now(event);
        }
    }

    /// Queues the events of rows that no trigger has heard of, such as one that a trigger of its new partition has left out.
    pub(super) fn release_all(&mut self) {
        for (.., events) in std::mem::take(&mut self.held.0) {
            events.into_iter().for_each(|event| self.now(event));
        }
    }
}
