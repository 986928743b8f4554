//! Several writes of one statement to the same table, as in `WITH a AS (INSERT …) INSERT …`. To the triggers for the
//! whole statement they are one.

use super::{Event, References, trigger_at};
use crate::host::TriggerEvent;
use crate::write::triggers::TransitionTables;
use std::collections::VecDeque;
use std::sync::Arc;
use types::Oid;

/// What a statement does to a table.
type Kind = (Oid, TriggerEvent);

#[derive(Default)]
pub(super) struct StatementWrites {
    /// Those whose triggers BEFORE the statement have run.
    begun: Vec<Kind>,
    /// Those that are done, with the rows that they have changed.
    done: Vec<(Kind, TransitionTables)>,
}

impl References {
    /// A write begins. False if the triggers BEFORE the statement have run for another one.
    pub(in crate::write) fn begins(&mut self, table: Oid, event: TriggerEvent) -> bool {
        let is_first = !self.writes.begun.contains(&(table, event));
        if is_first {
            self.writes.begun.push((table, event));
        }
        is_first
    }

    /// A write is done: its transition tables, with the rows of earlier writes. The triggers AFTER the statement that
    /// those have noted do not run; the ones of this write will.
    pub(in crate::write) fn joined(
        &mut self,
        kind: Kind,
        more: TransitionTables,
    ) -> TransitionTables {
        let Some((_, known)) = self.writes.done.iter_mut().find(|(known, _)| *known == kind) else {
            self.writes.done.push((kind, more.clone()));
            return more;
        };
        known.add(&more);
        let joined = known.clone();
        self.now.retain_mut(|event| event.is_kept(kind, &joined));
        joined
    }
}

/// Adds events to a queue. Actions such as ON DELETE CASCADE, each a statement by itself, are one write to the triggers
/// for the whole statement, too.
pub(super) fn join(queue: &mut VecDeque<Event>, more: VecDeque<Event>) {
    for mut event in more {
        if let Some(trigger) = event.whole_trigger() {
            // The one before stands close to the end.
            let before = queue.iter().rposition(|known| known.whole_trigger() == Some(trigger));
            if let Some(before) = before.and_then(|at| queue.remove(at)) {
                event.see_rows_of(before);
            }
        }
        queue.push_back(event);
    }
}

impl TransitionTables {
    fn add(&mut self, more: &TransitionTables) {
        Arc::make_mut(&mut self.old).extend(more.old.iter().cloned());
        Arc::make_mut(&mut self.new).extend(more.new.iter().cloned());
    }
}

impl Event {
    /// Which trigger for the whole statement runs, and after what.
    fn whole_trigger(&self) -> Option<(Kind, Oid)> {
        let Event::Fired { target, number, event, .. } = self else { return None };
        let trigger = trigger_at(target, *number)?;
        (!trigger.is_for_rows).then_some(((target.table.oid, *event), trigger.oid))
    }

    /// The transition tables get the rows of an earlier write.
    fn see_rows_of(&mut self, before: Event) {
        if let (Event::Fired { tables, .. }, Event::Fired { tables: mut all, .. }) = (self, before)
        {
            all.add(tables);
            *tables = all;
        }
    }

    /// Whether a trigger runs that was noted before another write of this kind. It sees the rows of both.
    fn is_kept(&mut self, kind: Kind, joined: &TransitionTables) -> bool {
        let Event::Fired { target, number, event, tables, .. } = self else { return true };
        if (target.table.oid, *event) != kind {
            return true;
        }
        tables.clone_from(joined);
        trigger_at(target, *number).is_some_and(|trigger| trigger.is_for_rows)
    }
}
