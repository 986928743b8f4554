//! Several writes of one statement to the same table, as in `WITH a AS (INSERT …) INSERT …`. To the triggers for the
//! whole statement they are one.

use super::{Event, References, trigger_at};
use crate::host::TriggerEvent;
use crate::spill::ResourceLimits;
use crate::write::triggers::TransitionTables;
use plan::physical::WriteTarget;
use std::collections::VecDeque;
use std::sync::Arc;
use types::{Oid, SqlResult};

/// What a statement does to a table.
type Kind = (Oid, TriggerEvent);

#[derive(Default)]
pub(super) struct StatementWrites {
    /// Those whose triggers BEFORE the statement have run.
    begun: Vec<Kind>,
    /// Those that are done, with the rows that they have changed.
    done: Vec<(Kind, TransitionTables)>,
    /// The rows so far of those that are under way.
    pub(super) gathered: Vec<(Arc<WriteTarget>, TriggerEvent, TransitionTables)>,
}

impl References {
    fn place_of_gathered(&self, target: &Arc<WriteTarget>, event: TriggerEvent) -> Option<usize> {
        self.writes.gathered.iter().position(|own| Arc::ptr_eq(&own.0, target) && own.1 == event)
    }

    /// The transition tables of a write that is under way.
    pub(in crate::write) fn gathered(
        &mut self,
        target: &Arc<WriteTarget>,
        event: TriggerEvent,
    ) -> &mut TransitionTables {
        let at = self.place_of_gathered(target, event).unwrap_or(self.writes.gathered.len());
        if at == self.writes.gathered.len() {
            self.writes.gathered.push((target.clone(), event, TransitionTables::default()));
        }
        &mut self.writes.gathered[at].2
    }

    /// The write is done. The triggers of its earlier rows get the complete tables, too.
    pub(in crate::write) fn take_gathered(
        &mut self,
        target: &Arc<WriteTarget>,
        event: TriggerEvent,
    ) -> TransitionTables {
        let Some(at) = self.place_of_gathered(target, event) else {
            return TransitionTables::default();
        };
        let (.., complete) = self.writes.gathered.swap_remove(at);
        for noted in &mut self.now {
            noted.visit_tables((target.table.oid, event), &|tables| {
                if tables.row_type.is_none() {
                    tables.clone_from(&complete);
                }
            });
        }
        complete
    }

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
        Arc::make_mut(&mut self.old).add(&more.old);
        Arc::make_mut(&mut self.new).add(&more.new);
    }

    pub(super) fn memory(&self) -> usize {
        self.old.memory() + self.new.memory()
    }

    pub(super) async fn spill(&mut self, limits: &ResourceLimits) -> SqlResult<()> {
        Arc::make_mut(&mut self.old).spill(limits).await?;
        Arc::make_mut(&mut self.new).spill(limits).await
    }
}

impl Event {
    /// Which trigger for the whole statement runs, and after what.
    pub(super) fn whole_trigger(&self) -> Option<(Kind, Oid)> {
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
        self.visit_tables(kind, &|tables| tables.clone_from(joined));
        self.whole_trigger().is_none_or(|(own, _)| own != kind)
    }

    fn visit_tables(&mut self, kind: Kind, visit: &dyn Fn(&mut TransitionTables)) {
        match self {
            Event::Fired { target, event, tables, .. } if (target.table.oid, *event) == kind => {
                visit(tables)
            }
            Event::Stored(stored) => {
                stored.templates_mut().for_each(|own| own.visit_tables(kind, visit))
            }
            _ => {}
        }
    }
}
