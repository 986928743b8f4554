//! DO UPDATE of the row that is in the way.

use super::{Arbiter, Held};
use crate::exec::errors::ExecResult;
use crate::exec::eval::{Env, eval_condition, eval_row};
use crate::exec::op::mismatch;
use crate::exec::state::Cx;
use crate::exec::write::changes::Changes;
use crate::exec::write::row::{check_policies, complete, is_member, know_entries};
use crate::exec::write::triggers::{self, Doing};
use crate::plan::expr::Expr;
use base::Key;
use types::{Datum, SqlError, SqlResult};

impl Arbiter<'_> {
    /// DO UPDATE of the row in the way, given by its key and its columns; `None` if it stays as it is.
    pub(super) async fn update(
        &mut self,
        (row_key, old): (Key, Vec<Datum>),
        excluded: Vec<Datum>,
        changes: &mut Changes,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Vec<Datum>>> {
        let Some((assignments, filter)) = &self.conflict.update else { return mismatch() };

        // SET and WHERE read the stored row, and the new one as `excluded`.
        let mut both = old.clone();
        both.extend(excluded);
        if let Some(filter) = filter {
            let passes = |env: &Env<'_>| eval_condition(filter, both.as_slice(), env);
            if !cx.evaluate(passes).await? {
                return Ok(None);
            }
        }

        // A row that the UPDATE policies hide is an error, unlike in a plain UPDATE, which skips
        // it.
        check_policies(self.plan.target, &self.conflict.old_policies, &old, cx).await?;
        let Some(mut new) = self.assigned(&old, &both, assignments, cx).await? else {
            return Ok(None);
        };

        // Unlike UPDATE, DO UPDATE moves no row to another partition.
        if !is_member(self.plan.target, &new, cx).await? {
            return Err(leaves_partition().into());
        }

        check_policies(self.plan.target, &self.conflict.new_policies, &new, cx).await?;
        complete(self.plan.target, &mut new, cx).await?;
        know_entries(self.plan.target, &old, cx).await?;
        let env = cx.state.env();
        changes.update(self.plan.target, row_key.clone(), &old, &new, &env)?;
        self.held.insert(row_key, Held::Own);

        // The row leaves its old keys to later rows, and is found by its new ones.
        self.change_keys(&old, &new, cx)?;
        if self.keeps_changed {
            self.changed.push((old, new.clone()));
        }
        Ok(Some(new))
    }

    fn change_keys(&mut self, old: &[Datum], new: &[Datum], cx: &Cx<'_>) -> SqlResult<()> {
        self.mark(self.keys(old, cx)?, Held::Free);
        self.mark(self.keys(new, cx)?, Held::Own);
        Ok(())
    }

    /// The row as SET and the triggers make it; `None` if a trigger keeps the old one. `both`: the
    /// stored row and the new one.
    async fn assigned(
        &self,
        old: &[Datum],
        both: &[Datum],
        assignments: &[(usize, Expr)],
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Vec<Datum>>> {
        let assigned = |env: &Env<'_>| -> SqlResult<Vec<Datum>> {
            let mut new = old.to_vec();
            for (position, expr) in assignments {
                new[*position] = eval_row(expr, both, env)?;
            }
            Ok(new)
        };

        let mut new = cx.evaluate(assigned).await?;
        if self.plan.target.triggers.is_some() {
            let assigned = self.conflict.assigned();
            let doing = Doing::update(&assigned);
            let (target, before) = (self.plan.target, Some(old));
            let decided = triggers::before_row(target, doing, before, Some(new), cx).await?;
            let Some(decided) = decided else { return Ok(None) };
            new = decided;
        }
        Ok(Some(new))
    }
}

fn leaves_partition() -> SqlError {
    let detail = "The result tuple would appear in a different partition than the original tuple.";
    SqlError::not_supported("invalid ON UPDATE specification").with_detail(detail)
}
