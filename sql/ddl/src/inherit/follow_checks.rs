//! The tables below get and lose the checks of their parent.

use super::create::in_child;
use super::refusals::check_mergeable;
use crate::Ddl;
use crate::constraints::sort_checks;
use crate::table_facts::find_check;
use catalog::{Check, Oid, Table};
use types::SqlResult;

impl Ddl<'_> {
    /// Gives all tables below a check that their parent has got.
    pub(super) async fn pass_check(&mut self, root: Oid, name: &str) -> SqlResult<()> {
        let mut parents = vec![root];
        while let Some(parent) = parents.pop() {
            let (parent, view) = (self.lock_table(parent).await?, self.view());
            let Some(check) = find_check(&parent, name) else { continue };
            for child in view.catalog.children(&parent) {
                if self.add_inherited_check(&parent, check, child.oid).await? {
                    parents.push(child.oid);
                }
            }
        }
        Ok(())
    }

    /// Takes a check from the tables below that have had it from their parent alone.
    pub(super) async fn withdraw_check(&mut self, root: Oid, name: &str) -> SqlResult<()> {
        let mut parents = vec![root];
        while let Some(parent) = parents.pop() {
            let (parent, view) = (self.lock_table(parent).await?, self.view());
            for child in view.catalog.children(&parent) {
                let old = self.lock_table(child.oid).await?;
                if find_check(&old, name).is_some_and(|own| own.is_inherited)
                    && !self.is_check_of_parent(&old, name)
                {
                    let mut new = (*old).clone();
                    new.checks.retain(|own| own.name != name);
                    self.replace_table(&old, new).await?;
                    parents.push(child.oid);
                }
            }
        }
        Ok(())
    }

    /// False if the child has the check already.
    async fn add_inherited_check(
        &mut self,
        after: &Table,
        check: &Check,
        child: Oid,
    ) -> SqlResult<bool> {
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
            return Ok(false);
        }

        self.check_constraint_is_new(&old, &check.name, false)?;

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
        Ok(true)
    }
}
