//! Policies for statements that write: what is asked of the rows that they find, and of new ones.

use super::Binder;
use super::columns::with_places;
use super::dml::Written;
use crate::plan::expr::ColId;
use crate::plan::rel::{MergePolicies, PolicyCheck};
use catalog::acl::right;
use catalog::{Policy, PolicyCommand, Table};
use sqlparser::ast::{self, SelectItem};
use std::sync::Arc;
use types::SqlResult;

impl Binder<'_> {
    /// INSERT: what is asked of new rows. `returns`: they are read again.
    pub(super) fn insert_policies(
        &mut self,
        table: &Table,
        new: &[ColId],
        returns: bool,
    ) -> SqlResult<Vec<PolicyCheck>> {
        let Some(policies) = self.policies(table)? else { return Ok(Vec::new()) };
        let columns = with_places(new);
        let command = PolicyCommand::Insert;
        let mut checks = self.policy_checks(table, &policies, command, false, &columns)?;

        // RETURNING reads the new rows again, so they have to be visible too.
        if returns {
            checks.extend(self.seen(table, &policies, &columns)?);
        }
        Ok(checks)
    }

    /// What lets a new row be seen, which is asked where it is read again.
    fn seen(
        &mut self,
        table: &Table,
        policies: &[Policy],
        columns: &[(ColId, usize)],
    ) -> SqlResult<Vec<PolicyCheck>> {
        let checks = self.policy_checks(table, policies, PolicyCommand::Select, true, columns)?;
        Ok(checks.into_iter().map(|check| PolicyCheck { using: false, ..check }).collect())
    }

    /// UPDATE and DELETE: which rows are found (`old`), and what is asked of new ones (`new`).
    pub(super) fn write_policies(
        &mut self,
        written: &Written,
        command: PolicyCommand,
        old: &[(ColId, usize)],
        new: &[ColId],
        returning: Option<&[SelectItem]>,
    ) -> SqlResult<Vec<PolicyCheck>> {
        // Policies name the columns of the table that the statement sees, whichever table holds
        // the row.
        let table: Arc<Table> = written.seen().clone();
        let seen = |(id, place): &(ColId, usize)| Some((*id, written.seen_place(*place)?));
        let old: Vec<(ColId, usize)> = old.iter().filter_map(seen).collect();
        let new: Vec<(ColId, usize)> = with_places(new).iter().filter_map(seen).collect();
        let reads = returning.is_some_and(reads_rows)
            || self.access_of(written).is_some_and(|a| a.privileges & right::SELECT != 0);
        self.as_target(written, |binder| binder.write_checks(&table, command, &old, &new, reads))
    }

    fn write_checks(
        &mut self,
        table: &Table,
        command: PolicyCommand,
        old: &[(ColId, usize)],
        columns: &[(ColId, usize)],
        reads: bool,
    ) -> SqlResult<Vec<PolicyCheck>> {
        let Some(policies) = self.policies(table)? else { return Ok(Vec::new()) };
        self.guard_rows(table, &policies, command, (old, false))?;

        // As in PostgreSQL, a statement that reads the rows needs the policies for SELECT too.
        if reads {
            self.guard_rows(table, &policies, PolicyCommand::Select, (old, false))?;
        }

        // Only UPDATE makes new rows.
        if command != PolicyCommand::Update {
            return Ok(Vec::new());
        }
        let mut checks = self.policy_checks(table, &policies, command, false, columns)?;
        if reads {
            checks.extend(self.seen(table, &policies, columns)?);
        }
        Ok(checks)
    }

    /// ON CONFLICT DO UPDATE: what is asked of the row in the way, and of the row that takes its place.
    pub(super) fn conflict_policies(
        &mut self,
        table: &Table,
        old: &[ColId],
        new: &[ColId],
    ) -> SqlResult<(Vec<PolicyCheck>, Vec<PolicyCheck>)> {
        let Some(policies) = self.policies(table)? else { return Ok(Default::default()) };
        let (old, new) = (with_places(old), with_places(new));

        // The row in the way has to be visible and may be changed, or the statement fails.
        let update = PolicyCommand::Update;
        let mut found = self.policy_checks(table, &policies, update, true, &old)?;
        found.extend(self.policy_checks(table, &policies, PolicyCommand::Select, true, &old)?);
        let mut made = self.policy_checks(table, &policies, update, false, &new)?;
        made.extend(self.seen(table, &policies, &new)?);
        Ok((found, made))
    }

    /// MERGE: what is asked of rows that match, and of new ones. Which ones match is decided among those that
    /// may be seen.
    pub(super) fn merge_policies(
        &mut self,
        table: &Table,
        new: &[ColId],
    ) -> SqlResult<MergePolicies> {
        let Some(policies) = self.policies(table)? else { return Ok(MergePolicies::default()) };
        let columns = with_places(new);
        let mut checks = |command: PolicyCommand, using: bool| {
            self.policy_checks(table, &policies, command, using, &columns)
        };
        let mut found = MergePolicies {
            updated: checks(PolicyCommand::Update, true)?,
            deleted: checks(PolicyCommand::Delete, true)?,
            changed: checks(PolicyCommand::Update, false)?,
            inserted: checks(PolicyCommand::Insert, false)?,
        };

        // PostgreSQL 15 lets MERGE insert rows that its user cannot see.
        found.changed.extend(self.seen(table, &policies, &columns)?);
        Ok(found)
    }
}

/// RETURNING reads rows unless it has only constants.
fn reads_rows(returning: &[SelectItem]) -> bool {
    let is_constant = |item: &SelectItem| {
        matches!(
            item,
            SelectItem::UnnamedExpr(ast::Expr::Value(_))
                | SelectItem::ExprWithAlias { expr: ast::Expr::Value(_), .. }
        )
    };
    !returning.iter().all(is_constant)
}
