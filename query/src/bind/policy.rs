//! Row-level security: the conditions of policies on rows that a statement reads, and on those that it
//! writes.
//!
//! The role as which a relation is looked at decides which policies count ([`super::CatalogView::policies`]). Their
//! conditions are bound where the relation is named, and put in front of its rows once the statement is
//! bound as a whole ([`Binder::guard`]): by then it is known what is read of a relation that is written to.
//!
//! ```text
//! SELECT … FROM t WHERE leak(a)      Filter leak(a) ── Barrier ── Filter owner = CURRENT_USER ── Get t
//! ```

use super::Binder;
use super::errors::infinite_recursion;
use super::guard::Guard;
use super::scope::Item;
use crate::plan::expr::{ColId, Expr, ExprKind};
use crate::plan::rel::PolicyCheck;
use catalog::{Condition, Policy, PolicyCommand, Table};
use types::{SqlError, SqlResult, SqlType};

impl Binder<'_> {
    /// True for texts that are written down or printed: they are bound for everybody.
    pub(super) fn is_kept(&self) -> bool {
        self.is_definition || self.is_only_described()
    }

    /// True while notes or records are made of a text: its plan is not run.
    pub(super) fn is_only_described(&self) -> bool {
        self.notes.is_some() || self.is_recording()
    }

    /// The policies of a table that count for the role as which it is looked at; `None`: all rows are free.
    pub(super) fn policies(&mut self, table: &Table) -> SqlResult<Option<Vec<Policy>>> {
        if !table.row_security || self.is_kept() {
            return Ok(None);
        }
        let acts_for = self.accesses.get_mut().acts_for;
        self.context.catalog.policies(table, acts_for)
    }

    /// FROM names a table: only some of its rows may be seen.
    pub(super) fn guard_read(
        &mut self,
        table: &Table,
        columns: &[(ColId, usize)],
        is_append: bool,
    ) -> SqlResult<()> {
        let Some(policies) = self.policies(table)? else { return Ok(()) };
        self.guard_rows(table, &policies, PolicyCommand::Select, (columns, is_append))
    }

    /// FOR UPDATE: only rows that may be changed are locked.
    pub(super) fn guard_locked(
        &mut self,
        table: &Table,
        columns: &[(ColId, usize)],
        is_append: bool,
    ) -> SqlResult<()> {
        let Some(policies) = self.policies(table)? else { return Ok(()) };
        self.guard_rows(table, &policies, PolicyCommand::Update, (columns, is_append))
    }

    /// Only rows that the policies for a command let pass come out of a table reference.
    pub(super) fn guard_rows(
        &mut self,
        table: &Table,
        policies: &[Policy],
        command: PolicyCommand,
        (columns, is_append): (&[(ColId, usize)], bool),
    ) -> SqlResult<()> {
        let Some((column, _)) = columns.first() else { return Ok(()) };
        let mut checks = self.policy_checks(table, policies, command, true, columns)?;

        // Plans show the restrictive ones first.
        if checks.first().is_some_and(|check| check.policy.is_none()) {
            checks.rotate_left(1);
        }
        let condition = Expr::and(checks.into_iter().map(|check| check.condition).collect());
        self.accesses.get_mut().guards.push(Guard { column: *column, condition, is_append });
        Ok(())
    }

    /// What the policies for a command ask of a row: each restrictive one, and one of the others.
    /// `using`: of a row that is there; else of a new one.
    pub(super) fn policy_checks(
        &mut self,
        table: &Table,
        policies: &[Policy],
        command: PolicyCommand,
        using: bool,
        columns: &[(ColId, usize)],
    ) -> SqlResult<Vec<PolicyCheck>> {
        let counts =
            |policy: &&Policy| policy.command == command || policy.command == PolicyCommand::All;
        let (mut restrictive, permissive): (Vec<&Policy>, Vec<&Policy>) =
            policies.iter().filter(counts).partition(|policy| policy.is_restrictive);

        let condition = self.any_policy(table, &permissive, using, columns)?;
        let mut out = Vec::new();
        if !condition.is_true_const() {
            out.push(PolicyCheck { view: None, policy: None, condition, using });
        }

        // Every restrictive policy has to let it pass. Errors name the one that does not.
        restrictive.sort_by(|a, b| a.name.cmp(&b.name));
        for policy in restrictive {
            if let Some(condition) = chosen(policy, using) {
                let condition = self.policy_condition(table, &condition, columns)?;
                let policy = Some(policy.name.clone());
                out.push(PolicyCheck { view: None, policy, condition, using });
            }
        }
        Ok(out)
    }

    /// It is enough if one of these policies lets a row pass.
    fn any_policy(
        &mut self,
        table: &Table,
        permissive: &[&Policy],
        using: bool,
        columns: &[(ColId, usize)],
    ) -> SqlResult<Expr> {
        let mut any = Vec::new();
        for policy in permissive {
            match chosen(policy, using) {
                Some(condition) => any.push(self.policy_condition(table, &condition, columns)?),
                // Without a condition it lets every row pass.
                None => any.push(Expr::bool(true)),
            }
        }

        // Without any permissive policy, no row passes.
        Ok(match any.len() {
            0 => Expr::bool(false),
            1 => any.swap_remove(0),
            _ => Expr::new(ExprKind::Or(any), SqlType::BOOL),
        })
    }

    /// The condition of a policy over these columns of its table.
    fn policy_condition(
        &mut self,
        table: &Table,
        condition: &Condition,
        columns: &[(ColId, usize)],
    ) -> SqlResult<Expr> {
        // A policy that reads its own table would apply to itself without end.
        if self.guarded.contains(&table.oid) {
            return Err(infinite_recursion("policy", &table.name));
        }

        // The policy knows the columns by number, since they may have other names by now.
        let visible = columns.iter().filter(|(_, at)| table.columns[*at].is_visible());
        let numbers: Vec<u32> = visible.map(|(_, at)| table.columns[*at].id).collect();
        let below = Item::of_table(table, columns);

        // What its subqueries read is read with the rights of the role that reads the table.
        let acts_for = self.accesses.get_mut().acts_for;
        self.kept_condition((condition, "POLICY"), acts_for, |inner, select| {
            inner.guarded.push(table.oid);
            Ok(vec![inner.named_below(select, &below, &numbers)?])
        })
    }

    /// For statements that have no place for policies.
    pub(super) fn refuse_policies(&mut self, what: &str, table: &Table) -> SqlResult<()> {
        match self.policies(table)? {
            None => Ok(()),
            // Going on without the policies would show rows that the role may not see.
            Some(_) => Err(SqlError::not_supported(format!(
                "{what} is not supported with row-level security on table \"{}\"",
                table.name
            ))),
        }
    }
}

/// What a policy asks of a row that is there, or of a new one.
fn chosen(policy: &Policy, using: bool) -> Option<Condition> {
    // WITH CHECK is about new rows. Without it, USING counts for them too.
    match (using, &policy.check) {
        (false, Some(check)) => Some(check.clone()),
        _ => policy.using.clone(),
    }
}
