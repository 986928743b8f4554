//! What a MERGE does to the rows that it has matched, and to those that it adds.

mod finish;

use super::changes::Changes;
use super::errors::second_time;
use super::row::{check_policies, check_policies_of, complete, is_member, know_entries};
use super::triggers::{self, Doing};
use super::written::Changed;
use crate::exec::errors::ExecResult;
use crate::exec::eval::{self, BatchRow, Env, eval_row};
use crate::exec::state::Cx;
use crate::plan::expr::Expr;
use crate::plan::physical::{MergeNode, WriteTarget};
use crate::plan::rel::MergeAction;
use crate::plan::routes::PlaceInNamed;
use base::Key;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Datum, SqlResult};

/// What happens to the rows of one table.
#[derive(Default)]
struct Part {
    changes: Changes,
    gone: Vec<Vec<Datum>>,
    changed: Vec<Changed>,
    /// Rows that go to another partition: as this one has them, and as the named table has them.
    moved: Vec<(Changed, Changed)>,
}

/// What a MERGE does.
pub(super) struct Work {
    /// By the place of the table among those that hold rows.
    parts: Vec<Part>,
    /// Rows to add, as the named table has them.
    new: Vec<Vec<Datum>>,
    /// Rows that were updated or deleted, or would have been but for a trigger.
    touched: BTreeSet<Key>,
    /// How many were.
    affected: u64,
}

/// A table that holds rows, and how they look in the named one if that is another.
#[derive(Clone, Copy)]
struct Holder<'p> {
    target: &'p Arc<WriteTarget>,
    place: Option<&'p PlaceInNamed>,
}

/// A row that a clause is carried out for.
pub(super) struct Matched {
    pub(super) key: Key,
    pub(super) old: Vec<Datum>,
    /// The place of its table among those that hold rows.
    pub(super) holder: usize,
}

impl Holder<'_> {
    /// The position here of a column of the named table.
    fn position(&self, named: usize) -> Option<usize> {
        match self.place {
            None => Some(named),
            Some(place) => place.positions.iter().position(|at| *at == Some(named)),
        }
    }
}

fn holder(plan: &MergeNode, at: usize) -> Holder<'_> {
    match &plan.spread {
        None => Holder { target: &plan.target, place: None },
        Some(spread) => {
            let found = &spread.holders[at];
            Holder { target: &found.target, place: Some(&found.place) }
        }
    }
}

impl Work {
    pub(super) fn new(plan: &MergeNode) -> Work {
        let count = plan.spread.as_ref().map_or(1, |spread| spread.holders.len());
        let parts = std::iter::repeat_with(Part::default).take(count).collect();
        Work { parts, new: Vec::new(), touched: BTreeSet::new(), affected: 0 }
    }

    pub(super) async fn apply(
        &mut self,
        plan: &MergeNode,
        action: &MergeAction,
        matched: Option<Matched>,
        row: &BatchRow<'_>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        match (action, matched) {
            (MergeAction::Insert(values), None) => {
                let new = cx.evaluate(|env| eval::values(values, row, env)).await?;
                self.new.push(new);
            }
            (MergeAction::Delete, Some(matched)) => {
                self.delete(plan, matched, cx).await?;
            }
            (MergeAction::Update(assignments), Some(matched)) => {
                self.assign(plan, matched, assignments, row, cx).await?;
            }
            // `DO NOTHING`.
            _ => {}
        }

        Ok(())
    }

    /// Carries out `UPDATE SET`.
    async fn assign(
        &mut self,
        plan: &MergeNode,
        matched: Matched,
        assignments: &[(usize, Expr)],
        row: &BatchRow<'_>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let checks = &plan.policies.updated;
        check_policies_of("target", &plan.target, checks, &matched.old, cx).await?;

        // PostgreSQL has an error for this: `MERGE command cannot affect row a second time`.
        self.touch(&matched.key)?;
        let holder = holder(plan, matched.holder);
        let assigned = |env: &Env<'_>| -> SqlResult<Vec<Datum>> {
            let mut new = matched.old.clone();
            for (position, expr) in assignments {
                // Partitions may have their columns in another order.
                if let Some(here) = holder.position(*position) {
                    new[here] = eval_row(expr, row, env)?;
                }
            }
            Ok(new)
        };
        let new = cx.evaluate(assigned).await?;
        let positions = assignments.iter().filter_map(|(at, _)| holder.position(*at));
        let positions: Vec<usize> = positions.collect();
        self.update(plan, matched, new, &positions, cx).await
    }

    async fn delete(
        &mut self,
        plan: &MergeNode,
        matched: Matched,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let checks = &plan.policies.deleted;
        check_policies_of("target", &plan.target, checks, &matched.old, cx).await?;

        // The row counts as changed even if a trigger prevents the change.
        self.touch(&matched.key)?;
        let Matched { key, old, holder: at } = matched;
        let target = holder(plan, at).target;
        let decided = triggers::before_row(target, Doing::DELETE, Some(&old), None, cx).await?;
        if decided.is_none() {
            return Ok(());
        }

        // The triggers may have changed the row themselves.
        triggers::check_untouched(&key, Doing::DELETE, cx)?;
        self.affected += 1;
        know_entries(target, &old, cx).await?;
        self.parts[at].changes.delete(target, key, &old, &cx.state.env())?;
        self.parts[at].gone.push(old);
        Ok(())
    }

    /// Replaces a row, which may belong to another partition then.
    async fn update(
        &mut self,
        plan: &MergeNode,
        matched: Matched,
        new: Vec<Datum>,
        assigned: &[usize],
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let Matched { key, old, holder: at } = matched;
        let Holder { target, place } = holder(plan, at);
        let doing = Doing::update(assigned);
        let row = triggers::before_row(target, doing, Some(&old), Some(new), cx).await?;

        // A trigger that returns NULL keeps the old row.
        let Some(mut new) = row else { return Ok(()) };
        triggers::check_untouched(&key, doing, cx)?;

        let part = &mut self.parts[at];
        let routes = plan.spread.as_ref().and_then(|spread| spread.routes.as_ref());

        // A row that no longer fits its partition is deleted here, and inserted through the routes
        // at the end.
        if let (Some(place), Some(_)) = (place, routes)
            && !is_member(target, &new, cx).await?
        {
            // For triggers, the row is deleted here and inserted into the other partition.
            let kept = triggers::before_row(target, Doing::DELETE, Some(&old), None, cx).await?;
            if kept.is_some() {
                self.affected += 1;
                know_entries(target, &old, cx).await?;
                part.changes.delete(target, key, &old, &cx.state.env())?;
                let shown = (place.row(&old), place.row(&new));
                part.moved.push(((old, new), shown));
            }
            return Ok(());
        }

        self.affected += 1;
        check_policies(target, &plan.policies.changed, &new, cx).await?;
        complete(target, &mut new, cx).await?;
        know_entries(target, &old, cx).await?;
        let env = cx.state.env();
        part.changes.update(target, key, &old, &new, &env)?;
        part.changed.push((old, new));
        Ok(())
    }

    fn touch(&mut self, key: &Key) -> SqlResult<()> {
        if self.touched.insert(key.clone()) {
            return Ok(());
        }
        let hint = "Ensure that not more than one source row matches any one target row.";
        Err(second_time("MERGE", hint))
    }
}
