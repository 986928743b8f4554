//! Row-level security: the conditions of policies on rows that a statement reads, and on those that it
//! writes.
//!
//! The role as which a relation is looked at decides which policies count ([`plan::CatalogView::policies`]). Their
//! conditions are bound where the relation is named, and put in front of its rows once the statement is
//! bound as a whole ([`Binder::add_security_quals`]): by then it is known what is read of a relation that is written to.
//!
//! ```text
//! SELECT … FROM t WHERE leak(a)      Filter leak(a) ── Barrier ── Filter owner = CURRENT_USER ── Get t
//! ```

use crate::Binder;
use crate::columns::with_places;
use crate::dml::ResultRelation;
use crate::errors::infinite_recursion;
use crate::scope::Item;
use crate::security_quals::SecurityQual;
use grammar::ast::{self, Node, Visit, Walk};
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{LogicalPlan, MergePolicies, PolicyCheck};
use schema::{Condition, Policy, PolicyCommand, Table};
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType};

/// The columns of a row with their places in the table, and the one for `tableoid` if that is no constant.
type PolicyRow<'a> = (&'a [(ColId, usize)], Option<ColId>);

impl Binder<'_> {
    /// True for texts that are written down or printed: they are bound for everybody.
    pub(crate) fn is_kept(&self) -> bool {
        self.is_definition || self.is_only_described()
    }

    /// True while notes or records are made of a text: its plan is not run.
    pub(crate) fn is_only_described(&self) -> bool {
        self.notes.is_some() || self.is_recording()
    }

    /// The policies of a table that count for the role as which it is looked at; `None`: all rows are free.
    fn policies(&mut self, table: &Table) -> SqlResult<Option<Vec<Policy>>> {
        if !table.row_security || self.is_kept() {
            return Ok(None);
        }
        let acts_for = self.accesses.get_mut().acts_for;
        self.context.catalog.policies(table, acts_for)
    }

    /// FROM names a table: only some of its rows may be seen.
    pub(crate) fn guard_read(
        &mut self,
        table: &Table,
        columns: &[(ColId, usize)],
        is_append: bool,
    ) -> SqlResult<()> {
        let Some(policies) = self.policies(table)? else { return Ok(()) };
        self.guard_rows(table, &policies, PolicyCommand::Select, (columns, is_append))
    }

    /// FOR UPDATE: only rows that may be changed are locked.
    pub(crate) fn guard_locked(
        &mut self,
        table: &Table,
        columns: &[(ColId, usize)],
        is_append: bool,
    ) -> SqlResult<()> {
        // The table may be named in a view, whose owner counts.
        self.as_reader_of(table.oid, columns, |binder| {
            let Some(policies) = binder.policies(table)? else { return Ok(()) };
            binder.guard_rows(table, &policies, PolicyCommand::Update, (columns, is_append))
        })
    }

    /// Only rows that the policies for a command let pass come out of a table reference.
    fn guard_rows(
        &mut self,
        table: &Table,
        policies: &[Policy],
        command: PolicyCommand,
        (columns, is_append): (&[(ColId, usize)], bool),
    ) -> SqlResult<()> {
        let Some((column, _)) = columns.first() else { return Ok(()) };
        let mut checks = self.policy_checks(table, policies, command, true, columns)?;
        let holder = checks.first().and_then(|check| check.holder);

        // Plans show the restrictive ones first.
        if checks.first().is_some_and(|check| check.policy.is_none()) {
            checks.rotate_left(1);
        }
        let condition = Expr::and(checks.into_iter().map(|check| check.condition).collect());
        self.accesses.get_mut().security_quals.push(SecurityQual {
            column: *column,
            condition,
            holder,
            is_append,
        });
        Ok(())
    }

    /// What the policies for a command ask of a row: each restrictive one, and one of the others.
    /// `using`: of a row that is there; else of a new one.
    pub(crate) fn policy_checks(
        &mut self,
        table: &Table,
        policies: &[Policy],
        command: PolicyCommand,
        using: bool,
        columns: &[(ColId, usize)],
    ) -> SqlResult<Vec<PolicyCheck>> {
        let is_shared = table.is_partitioned() || self.has_children(table);
        let holder = is_shared.then(|| self.new_column("tableoid", SqlType::OID));
        let row = (columns, holder);

        let counts =
            |policy: &&Policy| policy.command == command || policy.command == PolicyCommand::All;
        let (mut restrictive, permissive): (Vec<&Policy>, Vec<&Policy>) =
            policies.iter().filter(counts).partition(|policy| policy.is_restrictive);

        // A policy without a condition for this purpose lets no row pass. If none is left, the restrictive ones do not matter.
        let permissive: Vec<Condition> =
            permissive.into_iter().filter_map(|policy| chosen(policy, using)).collect();
        if permissive.is_empty() {
            restrictive.clear();
        }

        let condition = self.any_policy(table, &permissive, row)?;
        let mut out = Vec::new();
        if !condition.is_true_const() {
            out.push(PolicyCheck {
                table: table.name.clone(),
                policy: None,
                condition,
                using,
                holder,
            });
        }

        // Every restrictive policy has to let it pass. Errors name the one that does not.
        restrictive.sort_by(|a, b| a.name.cmp(&b.name));
        for policy in restrictive {
            if let Some(condition) = chosen(policy, using) {
                let condition = self.policy_condition(table, &condition, row)?;
                let policy = Some(policy.name.clone());
                out.push(PolicyCheck {
                    table: table.name.clone(),
                    policy,
                    condition,
                    using,
                    holder,
                });
            }
        }
        Ok(out)
    }

    /// It is enough if one of these policies lets a row pass.
    fn any_policy(
        &mut self,
        table: &Table,
        permissive: &[Condition],
        row: PolicyRow<'_>,
    ) -> SqlResult<Expr> {
        let mut any = Vec::new();
        for condition in permissive {
            any.push(self.policy_condition(table, condition, row)?);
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
        (columns, holder): PolicyRow<'_>,
    ) -> SqlResult<Expr> {
        let depth = self.guarded.iter().filter(|own| **own == table.oid).count();

        // The policy knows the columns by number, since they may have other names by now.
        let visible = columns.iter().filter(|(_, at)| table.columns[*at].is_visible());
        let numbers: Vec<u32> = visible.map(|(_, at)| table.columns[*at].id).collect();
        let below = Item::of_table(table, columns);

        // What its subqueries read is read with the rights of the role that reads the table.
        let acts_for = self.accesses.get_mut().acts_for;
        self.kept_condition((condition, "POLICY"), acts_for, |inner, select| {
            // A policy may read its own table, unless those that apply there go on reading. Inlined functions do so unseen.
            if depth > 1 || depth == 1 && has_subquery(select) {
                return Err(infinite_recursion("policy", &table.name));
            }
            inner.guarded.push(table.oid);
            inner.facts.placed.extend(columns.iter().filter_map(|(id, _)| Some((*id, holder?))));
            Ok(vec![inner.named_below(select, &below, &numbers)?])
        })
    }
}

fn has_subquery(select: &ast::Select) -> bool {
    use ast::Expr::{ArraySubquery, Exists, Subquery};
    let mut found = false;
    let _ = select.selection.walk(&mut |node| {
        found |= matches!(node, Node::Table(_) | Node::Output(_))
            || matches!(node, Node::Expr(ArraySubquery { .. } | Exists { .. } | Subquery(_)));
        if found { Walk::Stop } else { Walk::Descend }
    });
    found
}

/// What a policy asks of a row that is there, or of a new one.
fn chosen(policy: &Policy, using: bool) -> Option<Condition> {
    // WITH CHECK is about new rows. Without it, USING counts for them too.
    match (using, &policy.check) {
        (false, Some(check)) => Some(check.clone()),
        _ => policy.using.clone(),
    }
}

// Policies for statements that write: what is asked of the rows that they find, and of new ones.

impl Binder<'_> {
    /// INSERT: what is asked of new rows. `reads`: the arbiter of ON CONFLICT reads them.
    pub(crate) fn insert_policies(
        &mut self,
        table: &Table,
        new: &[ColId],
        reads: bool,
    ) -> SqlResult<Vec<PolicyCheck>> {
        let Some(policies) = self.policies(table)? else { return Ok(Vec::new()) };
        let columns = with_places(new);
        let command = PolicyCommand::Insert;
        let mut checks = self.policy_checks(table, &policies, command, false, &columns)?;

        // Rows that are read have to be visible too.
        if reads {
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
    pub(crate) fn write_policies(
        &mut self,
        written: &ResultRelation,
        command: PolicyCommand,
        old: &[(ColId, usize)],
        new: &[ColId],
    ) -> SqlResult<Vec<PolicyCheck>> {
        let table: Arc<Table> = written.seen().clone();
        let (old, new) = (as_seen(written, old), as_seen(written, &with_places(new)));
        let reads = self.reads_target(written);
        self.as_target(written, |binder| binder.write_checks(&table, command, &old, &new, reads))
    }

    /// Adds the policies for SELECT to a write whose RETURNING has turned out to be the first part that reads its rows.
    pub(crate) fn guard_returned(
        &mut self,
        written: &ResultRelation,
        rel: &mut LogicalPlan,
        old: &[(ColId, usize)],
    ) -> SqlResult<()> {
        let table: Arc<Table> = written.seen().clone();
        if !self.reads_target(written) {
            return Ok(());
        }
        let Some(policies) = self.as_target(written, |binder| binder.policies(&table))? else {
            return Ok(());
        };

        let write = write_below(rel);
        let target = match write {
            LogicalPlan::Insert(insert) => Some(&mut insert.target),
            LogicalPlan::Update(update) => Some(&mut update.target),
            LogicalPlan::Delete(_) => None,
            _ => return Err(SqlError::internal("RETURNING has no write below it")),
        };
        self.as_target(written, |binder| -> SqlResult<()> {
            let old = as_seen(written, old);
            binder.guard_rows(&table, &policies, PolicyCommand::Select, (&old, false))?;
            let Some(target) = target else { return Ok(()) };

            let new = as_seen(written, &with_places(&target.new));
            target.policy_checks.extend(binder.seen(&table, &policies, &new)?);
            Ok(())
        })?;
        self.place_marks(write);
        Ok(())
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
    pub(crate) fn conflict_policies(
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

    /// MERGE: what is asked of rows that match, and of new ones. `reads`: the statement reads its target.
    pub(crate) fn merge_policies(
        &mut self,
        table: &Table,
        new: &[ColId],
        reads: bool,
        returns: bool,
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

        // Without RETURNING, MERGE may insert rows that its user cannot see.
        if returns {
            found.inserted.extend(self.seen(table, &policies, &columns)?);
        }
        if reads {
            found.changed.extend(self.seen(table, &policies, &columns)?);
        }
        Ok(found)
    }
}

/// Policies name the columns of the table that the statement sees, whichever table holds the row.
fn as_seen(written: &ResultRelation, columns: &[(ColId, usize)]) -> Vec<(ColId, usize)> {
    columns.iter().filter_map(|(id, place)| Some((*id, written.seen_place(*place)?))).collect()
}

/// The write below the operators that compute its RETURNING.
fn write_below(rel: &mut LogicalPlan) -> &mut LogicalPlan {
    match rel {
        LogicalPlan::Project { input, .. } | LogicalPlan::Extend { input, .. } => {
            write_below(input)
        }
        other => other,
    }
}
