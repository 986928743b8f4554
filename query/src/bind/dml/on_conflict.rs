//! INSERT … ON CONFLICT.

use super::through::{spell_out, view_check};
use super::written::Written;
use crate::bind::Binder;
use crate::bind::errors::syntax_error;
use crate::bind::query::Clause;
use crate::bind::scope::{Item, Scope};
use crate::plan::expr::{ColId, Expr};
use crate::plan::rel::{Conflict, ConflictUpdate, PolicyCheck, Target};
use sqlparser::ast;
use types::{SqlError, SqlResult};

impl Binder<'_> {
    /// ON CONFLICT: the indexes that it is about, and what happens to the row in the way. `target` has
    /// all that is asked of new rows.
    pub(super) fn conflict(
        &mut self,
        insert: &ast::Insert,
        written: &Written,
        alias: &str,
        target: &Target,
    ) -> SqlResult<Option<Conflict>> {
        let on = match &insert.on {
            None => return Ok(None),
            Some(ast::OnInsert::OnConflict(on)) => on,
            Some(_) => return Err(SqlError::not_supported("ON DUPLICATE KEY is not supported")),
        };
        let indexes = self.arbiters(on, written, alias)?;

        // The columns of the conflict target are read, which needs the SELECT privilege.
        if on.conflict_target.is_some() {
            self.note_conflict_keys(written, &indexes);
        }

        // DO NOTHING needs to know only the indexes.
        let ast::OnConflictAction::DoUpdate(update) = &on.action else {
            return Ok(Some(Conflict { indexes, update: None }));
        };
        if on.conflict_target.is_none() {
            return Err(needs_target());
        }

        let mut update = self.conflict_update(update, written, alias, &target.new)?;
        update.new_policies.extend(asked_by_views(target));
        Ok(Some(Conflict { indexes, update: Some(update) }))
    }

    fn note_conflict_keys(&mut self, written: &Written, indexes: &[u16]) {
        let table = &written.table;
        let keys = table.indexes.iter().filter(|index| indexes.contains(&index.id));
        let keys = keys.flat_map(|index| &index.columns).map(|key| key.column);
        let is_stored = |place: &usize| table.columns[*place].is_visible();
        let places = keys.filter_map(|id| table.position(id)).filter(is_stored);
        self.note_conflicting(written, &places.collect::<Vec<_>>());
    }

    fn conflict_update(
        &mut self,
        update: &ast::DoUpdate,
        written: &Written,
        alias: &str,
        new: &[ColId],
    ) -> SqlResult<ConflictUpdate> {
        // SET and WHERE see the row in the way by the table's name, the new one as `excluded`.
        let (scope, computed, [old, excluded]) = self.conflict_rows(written, alias)?;
        self.push_level(Clause::Set);
        let mut assignments = self.assignments(&update.assignments, written, &scope);

        // An error in SET is told before one in WHERE.
        let mut filter = match (&update.selection, &assignments) {
            (Some(selection), Ok(_)) => {
                self.enter(Clause::Where);
                Some(self.condition(selection, "WHERE", &scope))
            }
            _ => None,
        };

        // Neither row has the columns that views compute, so their expressions take the place.
        let values = assignments.iter_mut().flatten().map(|(_, value)| value);
        let mut values = values.chain(filter.iter_mut().flatten());
        let spelled = values.try_for_each(|expr| spell_out(expr, &computed));

        self.levels.pop();
        spelled?;

        // Through a view, policies count for the role that the view acts as.
        let (old_policies, new_policies) =
            self.as_target(written, |binder| binder.conflict_policies(&written.table, &old, new))?;
        Ok(ConflictUpdate {
            old_policies,
            new_policies,
            old,
            excluded,
            assignments: assignments?,
            filter: filter.transpose()?,
        })
    }

    /// The names of both rows, what views compute of them, and the columns of each by position.
    fn conflict_rows(
        &mut self,
        written: &Written,
        alias: &str,
    ) -> SqlResult<(Scope<'static>, Vec<(ColId, Expr)>, [Vec<ColId>; 2])> {
        let table = &written.table;
        let (old_item, old) = self.row_columns(table, alias)?;
        let (excluded_item, excluded) = self.row_columns(table, "excluded")?;
        let (old_item, mut computed) = self.shown(written, old_item)?;
        let (excluded_item, more) = self.shown(written, excluded_item)?;
        computed.extend(more);
        let excluded_item = Item { qualified_only: true, ..excluded_item };
        let scope = self.write_scope(vec![old_item, excluded_item]);
        Ok((scope, computed, [old, excluded]))
    }
}

/// What views WITH CHECK OPTION ask of a row that DO UPDATE has changed, besides what is asked of each row that is
/// written to the target.
fn asked_by_views(target: &Target) -> Vec<PolicyCheck> {
    // Conditions with subqueries stand among the policies for new rows.
    let waiting = target.policy_checks.iter().filter(|check| check.view.is_some()).cloned();

    // The rows of a partitioned table are written to its partitions, which do not know the view.
    let routed = target.view_checks.iter().filter(|_| target.table.is_partitioned());
    let routed = routed.map(|(view, condition)| view_check(view.clone(), condition.clone()));
    waiting.chain(routed).collect()
}

fn needs_target() -> SqlError {
    syntax_error("ON CONFLICT DO UPDATE requires inference specification or constraint name")
        .with_hint("For example, ON CONFLICT (column_name).")
}
