//! INSERT, UPDATE, DELETE and MERGE.

use super::unstored::stored_of;
use super::{NeededColumns, PhysicalPlanner, place, unread};
use base::api::lock::LockStrength;
use plan::expr::parts::read_by;
use plan::expr::{ColId, Expr};
use plan::lock_strength::update_strength;
use plan::logical::{
    Conflict, Delete, InheritedWrite, Insert, LogicalPlan, Merge, MergeAction, MergeHolders,
    MergePolicies, MergeWhen, PolicyCheck, RuleQuery, Target, Triggers, Update,
};
use plan::physical::*;
use plan::physical::{Op, PhysicalPlan};
use plan::routes::PlaceInNamed;
use schema::{Table, TableKind};
use std::sync::Arc;
use types::{Field, RowType, SqlError, SqlResult};

impl PhysicalPlanner<'_> {
    pub(super) fn insert(
        &mut self,
        insert: Insert,
        returned: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        self.is_read_only = false;
        let old = if_read(insert.old_columns(), returned);
        let unread = unread::of_upsert(&insert, returned).names;
        let Insert { target, input, values, conflict, routes, replaced, placed } = insert;

        let input = self.rel(input, &read_by(&values))?;
        let values = self.exprs(values, &input.columns)?;

        let update = routes.as_ref().and_then(|_| conflict.as_ref()?.update.clone());
        let conflict = match conflict {
            None => None,
            Some(conflict) => Some(self.conflict(conflict, &target.new)?),
        };

        // RETURNING may ask for more than the row has: `xmax`, the replaced row, and the partition.
        let tells_old = !old.is_empty();
        let columns = target.new.iter().copied().chain(replaced).chain(old).chain(placed).collect();
        let columns = if_read(columns, returned);
        let target = self.target(target)?;
        let tells_replaced = replaced.is_some();

        // The rows of a partitioned table go to its partitions.
        let routes = routes.map(|routes| self.routes(&routes, update.as_ref())).transpose()?;

        self.writes += 1;
        let tells_place = placed.is_some();
        let node = InsertNode {
            target,
            input,
            values,
            conflict,
            routes,
            tells_replaced,
            tells_old,
            tells_place,
            unread,
        };
        Ok(self.node(Op::Insert(Box::new(node)), columns, rows))
    }

    /// ON CONFLICT. `new`: the columns of the new rows.
    fn conflict(&mut self, conflict: Conflict, new: &[ColId]) -> SqlResult<ConflictNode> {
        if conflict.lacks_arbiter {
            self.fails.get_or_insert_with(Conflict::no_arbiter);
        }

        let (mut old_policies, mut new_policies) = (Vec::new(), Vec::new());
        let update = match conflict.update {
            // `DO NOTHING`.
            None => None,
            Some(update) => {
                old_policies = self.policies(update.old_policies, &update.old)?;
                new_policies = self.policies(update.new_policies, new)?;

                // The expressions see the existing row first and `excluded` behind it.
                let mut layout = update.old.clone();
                layout.extend(&update.excluded);
                layout.extend([update.stamp, update.holder]);
                let assignments = self.assignments(update.assignments, &layout)?;
                let filter = self.optional_expr(update.filter, &layout)?;
                Some((assignments, filter))
            }
        };
        let indexes = conflict.indexes;
        Ok(ConflictNode { indexes, update, old_policies, new_policies })
    }

    pub(super) fn update(
        &mut self,
        update: Update,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        self.is_read_only = false;
        let Update { target, input, row_key, old, assignments, moves, placed } = update;
        let assigned: Vec<usize> = assignments.iter().map(|(position, _)| *position).collect();

        let triggers = target.triggers.as_ref().map_or(&[][..], |all| &all.list[..]);
        let strength = update_strength(&target.table, &assigned, triggers);
        let mut below: NeededColumns = self.below(&input, needed);

        // The old row has the values of columns that stay, and its index entries are found by them.
        below.insert(row_key);
        below.extend(stored_of(&target.table, &old));
        assignments.iter().for_each(|(_, e)| e.free_columns(&mut below));
        let named = unread::read_by_triggers(&target, |own| own.on_update, self.planner.catalog);
        let unread = unread::columns((&target, named), (&input, &old), &assignments, needed);
        let (mut input, locked) =
            self.rows_to_write(input, (&target.table, row_key), strength, &below)?;
        let assignments = self.assignments(assignments, &input.columns)?;

        // RETURNING sees the new row first and the columns of the input behind it.
        let mut columns = target.new.clone();
        columns.extend(&input.columns);
        columns.extend(placed);

        // A row that moves to another partition keeps its place among the returned ones.
        if moves.is_none() {
            columns = if_read(columns, needed);
        }

        let old = old_slots(&old, &input);
        let row_key = key_slot(&input, row_key)?;
        let target = self.target(target)?;

        if moves.is_none() {
            unread::mark(&unread, &mut input, &target);
        }

        // If the partition key changes, the row may have to move to another partition.
        let moves = moves.map(|routes| self.routes(&routes, None)).transpose()?;
        self.writes += 1;
        let tells_place = placed.is_some();

        let node =
            UpdateNode { target, input, row_key, old, assignments, moves, tells_place, locked };
        Ok(self.node(Op::Update(Box::new(node)), columns, rows))
    }

    pub(super) fn delete(
        &mut self,
        delete: Delete,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        self.is_read_only = false;
        let Delete { target, input, row_key, old } = delete;

        let mut below: NeededColumns = self.below(&input, needed);
        below.insert(row_key);
        // Index entries are found by the values of the row; without any, its key is enough.
        if target.table.secondary_indexes().next().is_some()
            || !target.children.is_empty()
            || target.triggers.is_some()
            || target.seen_by.is_some()
            || self.planner.catalog.published_in(&target.table).is_some()
        {
            below.extend(stored_of(&target.table, &old));
        }
        let named = unread::read_by_triggers(&target, |own| own.on_delete, self.planner.catalog);
        let unread = unread::columns((&target, named), (&input, &old), &[], needed);

        let (mut input, locked) =
            self.rows_to_write(input, (&target.table, row_key), LockStrength::Exclusive, &below)?;
        let columns = if_read(input.columns.clone(), needed);

        let old = old_slots(&old, &input);
        let row_key = key_slot(&input, row_key)?;
        let target = self.target(target)?;
        unread::mark(&unread, &mut input, &target);
        self.writes += 1;
        let node = DeleteNode { target, input, row_key, old, locked };
        Ok(self.node(Op::Delete(Box::new(node)), columns, rows))
    }

    pub(super) fn inherited_write(
        &mut self,
        spread: InheritedWrite,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        self.is_read_only = false;
        let InheritedWrite { target, input, assigned } = spread;
        let input = self.rel(input, needed)?;
        let columns = input.columns.clone();
        let node = InheritedWriteNode { target: self.target(target)?, input, assigned };
        Ok(self.node(Op::InheritedWrite(Box::new(node)), columns, rows))
    }
}

impl PhysicalPlanner<'_> {
    fn triggers(&mut self, table: &Table, triggers: Triggers) -> SqlResult<TargetTriggers> {
        let mut list = Vec::with_capacity(triggers.list.len());
        for (trigger, condition) in triggers.list {
            let condition = self.optional_expr(condition, &triggers.columns)?;
            list.push((trigger, condition));
        }

        // Triggers do not see columns that are dropped or hidden.
        let columns = table.columns.iter().enumerate().filter(|(_, column)| column.is_visible());
        let (positions, fields) = columns
            .map(|(at, column)| (at, Field { name: column.name.as_str().into(), ty: column.ty }))
            .unzip();
        let is_instead = table.kind == TableKind::Virtual;
        let row_type = Arc::new(RowType { fields });

        let reads_system_columns = |trigger: &&schema::Trigger| {
            let function = self
                .planner
                .catalog
                .function(trigger.function)
                .filter(|_| trigger.is_for_rows && !is_instead);
            let code = function.as_ref().and_then(|function| function.code.as_ref());
            code.is_some_and(|code| plan::physical::names_system_columns(&code.body))
        };
        let readers = list.iter().map(|(trigger, _)| trigger).filter(reads_system_columns);
        let system_readers = readers.map(|trigger| trigger.timing).collect();
        Ok(TargetTriggers { is_instead, row_type, positions, list, system_readers })
    }
}

/// The columns of written rows, or none if the statement does not read them: then the rows are only counted.
fn if_read(columns: Vec<ColId>, read: &NeededColumns) -> Vec<ColId> {
    match columns.iter().any(|column| read.contains(column)) {
        true => columns,
        false => Vec::new(),
    }
}

fn old_slots(old: &[ColId], input: &PhysicalPlan) -> Vec<Option<usize>> {
    old.iter().map(|c| place(&input.columns, *c)).collect()
}

pub(super) fn key_slot(input: &PhysicalPlan, key: ColId) -> SqlResult<usize> {
    place(&input.columns, key).ok_or_else(|| SqlError::internal("row key is not in the input"))
}

// The table that a statement writes to.

impl PhysicalPlanner<'_> {
    pub(super) fn target(&mut self, target: Target) -> SqlResult<Arc<WriteTarget>> {
        // All of these expressions are about the new row.
        let layout = target.new;
        let generated = self.with_exprs(target.generated, &layout)?;
        let checks = self.with_exprs(target.checks, &layout)?;

        // A row that is written to a partition by name has to belong there.
        let memberships = self.memberships(target.memberships, &layout)?;

        // WITH CHECK OPTION: a row that is written through a view has to fit the view's condition.
        let written: Vec<ColId> = layout.iter().copied().chain(target.holder).collect();
        let view_checks = self.with_exprs(target.view_checks, &written)?;

        // A partial index has entries only for rows that fit its condition.
        let predicates = self.with_exprs(target.predicates, &layout)?;

        let triggers = match target.triggers {
            Some(triggers) => Some(self.triggers(&target.table, *triggers)?),
            None => None,
        };

        let policy_checks = self.policies(target.policy_checks, &layout)?;
        Ok(Arc::new(WriteTarget {
            triggers,
            published_in: self.planner.catalog.published_in(&target.table),
            table: target.table,
            schema: target.schema,
            generated,
            checks,
            memberships,
            view_checks,
            policy_checks,
            predicates,
            parents: target.parents,
            children: target.children,
            seen_by: target.seen_by,
        }))
    }

    /// As in PostgreSQL, SET computes its values in the order of the table's columns.
    fn assignments(
        &mut self,
        mut list: Vec<(usize, Expr)>,
        layout: &[ColId],
    ) -> SqlResult<Vec<(usize, Expr)>> {
        list.sort_by_key(|(position, _)| *position);
        self.with_exprs(list, layout)
    }

    /// Lowers expressions that stand with something else: a position, a name, an index.
    fn with_exprs<T>(
        &mut self,
        pairs: Vec<(T, Expr)>,
        layout: &[ColId],
    ) -> SqlResult<Vec<(T, Expr)>> {
        pairs.into_iter().map(|(with, expr)| Ok((with, self.expr(expr, layout)?))).collect()
    }

    pub(super) fn policies(
        &mut self,
        checks: Vec<PolicyCheck>,
        layout: &[ColId],
    ) -> SqlResult<Vec<PolicyCheck>> {
        let lowered = checks.into_iter().map(|check| {
            let layout: Vec<ColId> = layout.iter().copied().chain(check.holder).collect();
            Ok(PolicyCheck { condition: self.expr(check.condition, &layout)?, ..check })
        });
        lowered.collect()
    }
}

// MERGE.

impl PhysicalPlanner<'_> {
    pub(super) fn merge(
        &mut self,
        merge: Merge,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        self.is_read_only = false;
        let unread = unread::of_merge(&merge, needed);
        let Merge { target, input, source_mark, row_key, old, clauses, holders, policies, outcome } =
            merge;
        let mut below: NeededColumns = self.below(&input, needed);
        below.insert(row_key);
        below.extend(source_mark);
        below.extend(holders.iter().map(|holders| holders.table_oid));
        below.extend(stored_of(&target.table, &old));

        // Any of the clauses may fit a row, so the input has the columns of all.
        for when in &clauses {
            when.condition.iter().for_each(|e| e.free_columns(&mut below));
            when.action.exprs().into_iter().for_each(|e| e.free_columns(&mut below));
        }
        let mut input = self.rel(input, &below)?;
        let has_volatile_conditions =
            clauses.iter().flat_map(|when| &when.condition).any(Expr::has_volatile);
        let clauses = clauses.into_iter().map(|when| self.merge_clause(when, &input.columns));
        let clauses = clauses.collect::<SqlResult<_>>()?;
        let columns = [&target.new[..], &outcome.columns()[..], &input.columns[..]].concat();
        let source_mark = source_mark.map(|mark| key_slot(&input, mark)).transpose()?;

        let old = old_slots(&old, &input);
        let row_key = key_slot(&input, row_key)?;

        // Old and new rows have the same positions, so one layout serves all policies.
        let policies = MergePolicies {
            updated: self.policies(policies.updated, &target.new)?,
            deleted: self.policies(policies.deleted, &target.new)?,
            changed: self.policies(policies.changed, &target.new)?,
            inserted: self.policies(policies.inserted, &target.new)?,
        };
        let target = self.target(target)?;
        unread::mark(&unread, &mut input, &target);
        let spread = match holders {
            Some(holders) => Some(self.inherited_merge(holders, &target.table, &input)?),
            None => None,
        };
        self.writes += 1;
        let node = MergeNode {
            target,
            input,
            row_key,
            old,
            source_mark,
            clauses,
            has_volatile_conditions,
            spread,
            policies,
            unread: unread.names,
        };
        Ok(self.node(Op::Merge(Box::new(node)), if_read(columns, needed), rows))
    }

    fn merge_clause(&mut self, when: MergeWhen, layout: &[ColId]) -> SqlResult<MergeWhen> {
        let condition = self.optional_expr(when.condition, layout)?;
        let action = match when.action {
            MergeAction::Update(assignments) => {
                MergeAction::Update(self.assignments(assignments, layout)?)
            }
            MergeAction::Insert(values) => MergeAction::Insert(self.exprs(values, layout)?),
            // DELETE and DO NOTHING have no expressions.
            other => other,
        };
        Ok(MergeWhen { kind: when.kind, condition, action })
    }

    fn inherited_merge(
        &mut self,
        holders: MergeHolders,
        named: &Table,
        input: &PhysicalPlan,
    ) -> SqlResult<InheritedMerge> {
        let mut lowered = Vec::with_capacity(holders.targets.len());
        for target in holders.targets {
            let place = PlaceInNamed::new(&target.table, named);
            lowered.push(MergeHolder { target: self.target(target)?, place });
        }
        let routes = holders.routes.map(|routes| self.routes(&routes, None)).transpose()?;
        let table_oid = key_slot(input, holders.table_oid)?;
        Ok(InheritedMerge { table_oid, holders: lowered, routes })
    }
}

// The statements that rules make of one.

impl PhysicalPlanner<'_> {
    /// Statements that run one after the other. `shown` is the one whose rows are those of the whole.
    pub(super) fn steps(
        &mut self,
        steps: Vec<LogicalPlan>,
        (shown, counted): (Option<usize>, Option<usize>),
        rule_queries: Vec<RuleQuery>,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        // Nothing is written if the rule says NOTHING, and it is no query all the same.
        self.is_read_only = false;
        let mut lowered = Vec::with_capacity(steps.len());
        for (at, step) in steps.into_iter().enumerate() {
            // A step that writes returns no rows unless it is the one that is shown.
            let all: NeededColumns = match step.writes() {
                true => NeededColumns::new(),
                false => step.column_set(),
            };
            let needed = if shown == Some(at) { needed } else { &all };
            let node = self.rel(step, needed)?;
            lowered.push(match rule_queries.iter().find(|query| query.step == at) {
                Some(query) => {
                    let wanted: Vec<ColId> = query.columns.iter().map(|(id, _)| *id).collect();
                    self.arrange(node, &wanted)
                }
                None => node,
            });
        }
        let columns = shown.and_then(|at| lowered.get(at)).map(|node| node.columns.clone());
        let columns_of = |query: RuleQuery| {
            let columns = query.columns.into_iter().map(|(_, column)| column);
            (query.step, columns.collect())
        };
        let rule_queries = rule_queries.into_iter().map(columns_of).collect();
        let op = Op::Steps { steps: lowered, shown, counted, rule_queries };
        Ok(self.node(op, columns.unwrap_or_default(), rows))
    }
}
