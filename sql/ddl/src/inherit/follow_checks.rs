//! What ALTER TABLE does to checks is done to those of the children, too.

use super::create::in_child;
use super::refusals::check_mergeable;
use crate::Ddl;
use crate::columns::{constraint_exists, has_constraint};
use crate::constraints::sort_checks;
use crate::table_facts::{find_check, find_check_by_oid, inheritable_checks};
use catalog::{Check, Oid, Table};
use types::SqlResult;

impl Ddl<'_> {
    pub(super) async fn follow_checks(
        &mut self,
        before: &Table,
        after: &Table,
        child: Oid,
    ) -> SqlResult<()> {
        // Checks that are gone, or have another name.
        for check in inheritable_checks(before) {
            let now = find_check_by_oid(after, check.oid);
            if now.is_some_and(|now| now.name == check.name) {
                continue;
            }
            self.change_check(check, now, child).await?;
        }

        for check in inheritable_checks(after) {
            if find_check_by_oid(before, check.oid).is_some() {
                continue;
            }
            self.add_inherited_check(after, check, child).await?;
        }
        Ok(())
    }

    /// A check of the parent is gone, or has another name.
    async fn change_check(
        &mut self,
        check: &Check,
        now: Option<&Check>,
        child: Oid,
    ) -> SqlResult<()> {
        let old = self.lock_table(child).await?;
        let mut new = (*old).clone();
        match now {
            Some(now) => {
                // Over another parent the child may have the new name already.
                let is_here = find_check(&old, &check.name).is_some();
                if is_here && has_constraint(&old, &now.name) {
                    return Err(constraint_exists(&now.name, &old));
                }
                let same = new.checks.iter_mut().filter(|known| known.name == check.name);
                same.for_each(|known| known.name.clone_from(&now.name));
            }
            // A check stays that another parent has, or that the child has declared itself.
            None if self.is_check_of_parent(&old, &check.name) => return Ok(()),
            None => new.checks.retain(|known| !known.is_inherited || known.name != check.name),
        }
        self.replace_table(&old, new).await?;
        Ok(())
    }

    /// Gives a child a check that its parent has got.
    async fn add_inherited_check(
        &mut self,
        after: &Table,
        check: &Check,
        child: Oid,
    ) -> SqlResult<()> {
        let old = self.lock_table(child).await?;
        if let Some(known) = find_check(&old, &check.name) {
            let is_same = self.say_the_same((&known.expr, &old), (&check.expr, after))?;
            check_mergeable(known, check, is_same, &old.name)?;
            self.notice_merged_check(&check.name);

            // A partition has nothing of its own.
            if old.is_partition() {
                let mut new = (*old).clone();
                let own = new.checks.iter_mut().filter(|own| own.name == check.name);
                own.for_each(|own| own.is_inherited = true);
                self.replace_table(&old, new).await?;
            }
            return Ok(());
        }

        // Rows that are written during the check would escape it.
        self.fence(child).await?;
        let old = self.lock_table(child).await?;
        let mut new = (*old).clone();
        let expr = in_child(&check.expr, after, &new)?;
        let oid = self.new_oid().await?;
        let own = Check { oid, expr, is_inherited: true, ..check.clone() };
        new.checks.push(own.clone());
        sort_checks(&mut new);
        let new = self.replace_table(&old, new).await?;

        // NOT VALID leaves out the rows of the children, too.
        if !own.is_not_valid {
            self.validate_check(&new, Some(&own)).await?;
        }
        Ok(())
    }
}
