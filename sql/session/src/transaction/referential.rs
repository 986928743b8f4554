//! What foreign keys ask of the session: the statements of their actions, and when they are checked.

use super::Transaction;
use crate::access::ServerQuery;
use crate::common::{names, quote};
use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use crate::state::session_state::SessionState;
use binder::BindContext;
use catalog::descriptor::{ForeignKey, ForeignKeyAction, RuleEvent};
use catalog::key_comparison::KeyComparison;
use catalog::{Descriptor, Index, Object, Oid, Table, Timing, Trigger};
use executor::host::ConstraintStatement;
use executor::{Action, Change, Deferred, ExecError};
use grammar::ast::ObjectName;
use parking_lot::Mutex;
use plan::Plan;
use plan::partition_tree::Selection;
use replication::publication::check_identity;
use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};
use types::{SqlError, SqlResult, sqlstate};

const KEPT_PLANS_MAX: usize = 16;

/// An action for more keys takes longer than its planning.
const KEPT_PARAMS_MAX: usize = 16;

/// The plans that the constraints of a statement have asked for. They last as long as its view of the catalog.
#[derive(Default)]
pub(crate) struct ConstraintPlans {
    plain: KeptPlans<Plan>,
    pub(crate) pruned: KeptPlans<dyn ConstraintStatement>,
    /// For the conditions of domains. Their type belongs to a higher tier.
    pub(crate) domains: KeptPlans<dyn Any + Send + Sync>,
    /// The answers of [`may_batch_actions`] and of `ordered_keys`, which look at all partitions.
    pub(crate) batched: Mutex<BTreeMap<Oid, bool>>,
    pub(crate) ordered: Mutex<BTreeMap<ConcernedKeys, BTreeSet<Oid>>>,
    pub(crate) has_forced_policies: OnceLock<bool>,
}

/// Foreign keys, and whether an UPDATE concerns them.
type ConcernedKeys = (Vec<Oid>, bool);

pub(crate) struct KeptPlans<T: ?Sized>(Mutex<Vec<ConstraintPlan<T>>>);

impl<T: ?Sized> Default for KeptPlans<T> {
    fn default() -> Self {
        KeptPlans(Mutex::default())
    }
}

struct ConstraintPlan<T: ?Sized> {
    sql: String,
    declared: Vec<Oid>,
    /// It decides which rules act.
    is_replica: bool,
    /// Changes with the statistics of any table.
    statistics: u64,
    plan: Arc<T>,
}

/// What SET CONSTRAINTS has said in a transaction.
#[derive(Clone, Default)]
pub struct ConstraintModes {
    /// Of all constraints: whether they wait for the end of the transaction.
    all: Option<bool>,
    /// Of single ones, said later than that.
    named: BTreeMap<Oid, bool>,
}

impl ConstraintModes {
    /// Whether a constraint is checked at the end of the transaction.
    pub(crate) fn is_deferred(&self, timing: Timing) -> bool {
        let said = self.named.get(&timing.constraint).copied().or(self.all);
        timing.is_deferrable && said.unwrap_or(timing.initially_deferred)
    }
}

/// True if no trigger or rule sees actions on a table or what follows from them, and no publication refuses them.
pub(crate) fn may_batch_actions(view: &StatementContext, child: &Table) -> bool {
    let mut written = WrittenTables { has_partitions: true, ..WrittenTables::default() };
    add_written(view, child, &mut written);
    let mut tables = written.list.into_iter().map(|oid| view.catalog.table(oid));
    tables
        .all(|table| table.is_some_and(|table| table.triggers.is_empty() && table.rules.is_empty()))
        && [false, true]
            .iter()
            .all(|is_update| check_published(view, child.oid, *is_update).is_ok())
}

/// The statement of a foreign key's action, and the types of its parameters.
pub(crate) fn action_text(
    view: &StatementContext,
    action: &Action<'_>,
) -> SqlResult<(String, Vec<Oid>)> {
    let Action { key, child, parent, change, set, keys } = action;
    let name = |column: &u32| match child.column(*column) {
        Some(column) => Ok(quote::identifier(&column.name)),
        None => Err(SqlError::internal(format!("foreign key \"{}\" lacks a column", key.name))),
    };

    check_rules(view, action)?;

    // Partitions are checked after pruning.
    if !child.is_partitioned() {
        check_published(view, child.oid, *change != Change::Delete)?;
    }
    let columns = key.columns.iter().map(name).collect::<Result<Vec<_>, _>>()?;

    // The values are those of the referenced columns. For ON UPDATE CASCADE the new ones follow the old ones.
    let types = key.referenced_columns.iter().filter_map(|id| parent.column(*id));
    let types: Vec<Oid> = types.map(|column| column.ty.oid).collect();
    let declared = if *change == Change::Follow { types.repeat(2) } else { types };
    let param = |row: usize, at: usize| format!("${}", row * declared.len() + at + 1);
    let operands = compared(columns.clone(), child, key, parent);
    let refers_to = |row: usize| {
        let equal = operands.iter().enumerate().map(|(at, c)| format!("{c} = {}", param(row, at)));
        equal.collect::<Vec<_>>().join(" AND ")
    };
    let for_keys = |text: &dyn Fn(usize) -> String, separator: &str| {
        (0..*keys).map(text).collect::<Vec<_>>().join(separator)
    };

    let follow = |at: usize| {
        let new = |row: usize| param(row, columns.len() + at);
        let arm = |row: usize| format!("WHEN {} THEN {}", refers_to(row), new(row));
        let value = if *keys == 1 { new(0) } else { format!("CASE {} END", for_keys(&arm, " ")) };
        format!("{} = {value}", columns[at])
    };
    let set_to = |value: &str| -> SqlResult<String> {
        let names = set.iter().map(name).collect::<Result<Vec<_>, _>>()?;
        Ok(names.iter().map(|c| format!("{c} = {value}")).collect::<Vec<_>>().join(", "))
    };

    // Rows of a partitioned table lie in its partitions; other tables have nothing to do with those that
    // inherit from them.
    let only = if child.is_partitioned() { "" } else { "ONLY " };
    let table = format!("{only}{}", view.display_name(child.oid));
    let verb = match change {
        Change::Delete => format!("DELETE FROM {table}"),
        Change::Follow => {
            let items: Vec<String> = (0..columns.len()).map(follow).collect();
            format!("UPDATE {table} SET {}", items.join(", "))
        }
        Change::SetNull => format!("UPDATE {table} SET {}", set_to("NULL")?),
        Change::SetDefault => format!("UPDATE {table} SET {}", set_to("DEFAULT")?),
    };

    // IN is faster, but between different types it may choose another operator than `=` does.
    let is_alike = |id: u32| child.column(id).map(|column| &column.ty.oid) == declared.first();
    let condition = match key.columns[..] {
        [id] if *keys > 1 && is_alike(id) => {
            format!("{} IN ({})", columns[0], for_keys(&|row| param(row, 0), ", "))
        }
        _ => for_keys(&refers_to, " OR "),
    };
    Ok((format!("{verb} WHERE {condition}"), declared.repeat(*keys)))
}

/// Fails if rules turn an action into another command, or into none: the rows would stay without their parent.
fn check_rules(view: &StatementContext, action: &Action<'_>) -> SqlResult<()> {
    let event = if action.change == Change::Delete { RuleEvent::Delete } else { RuleEvent::Update };
    let rules = action.child.rules.iter();
    let mut rules = rules.filter(|rule| {
        rule.event == event && rule.is_instead && rule.firing.fires(view.is_replica())
    });
    let is_replaced = rules.clone().any(|rule| rule.condition.is_none());

    let is_alike = |sql: &str| {
        grammar::parse_statement(sql).is_ok_and(|own| binder::event_of(&own) == Some(event))
    };
    if !is_replaced || rules.any(|rule| rule.actions.iter().any(|own| is_alike(&own.query))) {
        return Ok(());
    }

    let message = format!(
        "referential integrity query on \"{}\" from constraint \"{}\" on \"{}\" gave unexpected result",
        action.parent.name, action.key.name, action.child.name
    );
    let hint = "This is most likely due to a rule having rewritten the query.";
    Err(SqlError::new(sqlstate::INTERNAL_ERROR, message).with_hint(hint))
}

/// Operands for the columns of a foreign key, in the types in which it compares them. `=` alone might cast the other side.
pub(crate) fn compared(
    operands: impl IntoIterator<Item = String>,
    table: &Table,
    key: &ForeignKey,
    parent: &Table,
) -> Vec<String> {
    let casts = key.columns.iter().zip(&key.referenced_columns).map(|(own, other)| {
        let ty = KeyComparison::new(table.column(*own)?.ty, parent.column(*other)?.ty).cast()?;
        types::type_by_oid(ty.oid).filter(|_| ty.oid <= types::BUILT_IN_MAX)
    });
    let cast = |(operand, ty): (String, Option<types::TypeRef>)| match ty {
        Some(ty) => format!("{operand}::pg_catalog.\"{}\"", ty.name),
        None => operand,
    };
    operands.into_iter().zip(casts).map(cast).collect()
}

/// Fails if a subscriber could not follow an action on a table, or on one of its partitions.
fn check_published(view: &StatementContext, table: Oid, is_update: bool) -> SqlResult<()> {
    let Some(table) = view.catalog.table(table) else { return Ok(()) };
    if !table.is_partitioned() {
        return check_identity(
            &view.catalog,
            table,
            is_update,
            view.version,
            grammar::referenced_columns,
        );
    }
    if view.catalog.all::<catalog::Publication>().next().is_none() {
        return Ok(());
    }

    let mut partitions = view.catalog.tables().filter(|below| below.parents.contains(&table.oid));
    partitions.try_for_each(|partition| check_published(view, partition.oid, is_update))
}

/// Plans a statement that a constraint asks for, and that runs for a role.
pub(crate) fn plan_text(
    view: &StatementContext,
    query: ServerQuery<'_>,
    role: Oid,
) -> SqlResult<Arc<Plan>> {
    view.constraint_plans
        .plain
        .get_or_plan(view, query, || plan_unpruned(&view.for_constraint(role), query))
}

impl<T: ?Sized> KeptPlans<T> {
    pub(crate) fn get_or_plan(
        &self,
        view: &StatementContext,
        query: ServerQuery<'_>,
        plan: impl FnOnce() -> SqlResult<Arc<T>>,
    ) -> SqlResult<Arc<T>> {
        let (sql, declared) = (query.sql, query.params);
        let (kept, is_replica) = (&self.0, view.is_replica());
        let statistics = view.shared.engine.catalog().counts_id();
        kept.lock().retain(|own| own.statistics == statistics);
        let is_same = |own: &&ConstraintPlan<T>| {
            own.sql == sql && own.declared == declared && own.is_replica == is_replica
        };
        if let Some(found) = kept.lock().iter().find(is_same) {
            return Ok(found.plan.clone());
        }

        let plan = plan()?;
        let mut kept = kept.lock();
        if kept.len() < KEPT_PLANS_MAX && declared.len() <= KEPT_PARAMS_MAX {
            let (sql, declared) = (sql.to_owned(), declared.to_vec());
            kept.push(ConstraintPlan { sql, declared, is_replica, statistics, plan: plan.clone() });
        }
        Ok(plan)
    }
}

fn plan_unpruned(view: &StatementContext, query: ServerQuery<'_>) -> SqlResult<Arc<Plan>> {
    let view = Arc::new(query.view(view));
    let names = Some(types::Names(view.for_functions()));
    let settings = types::Settings { names, ..view.server_settings() };
    let statement = grammar::parse_statement(query.sql)?;
    let context =
        BindContext { param_types: query.params, ..BindContext::new(query.sql, &*view, &settings) };

    let mut bound = binder::bind_statement(&statement, &context)?;
    planner::share_between_writes(&mut bound);
    binder::expand_partitions(&mut bound, Selection::ALL, &context)?;
    let needs = view.take_needs(&mut bound);
    view.check_needs(&needs)?;
    view.check_populated(&needs)?;
    planner::plan(bound, &planner::PlanContext { settings: &settings, catalog: &*view })
        .map(Arc::new)
}

/// Tables in the order in which they are pinned, each once.
#[derive(Default)]
pub(crate) struct WrittenTables {
    pub(crate) list: Vec<Oid>,
    seen: BTreeSet<Oid>,
    /// Also the partitions that actions may reach, which these pin for themselves.
    has_partitions: bool,
}

impl WrittenTables {
    pub(crate) fn insert(&mut self, table: Oid) -> bool {
        let is_new = self.seen.insert(table);
        self.list.extend(is_new.then_some(table));
        is_new
    }
}

/// Tables that actions of foreign keys may write to when rows of a table go or change.
pub(crate) fn add_acting(view: &StatementContext, table: Oid, written: &mut WrittenTables) {
    let acts = |key: &ForeignKey| key.references == table && changes_rows(key);
    for child in plan::CatalogView::referencing(view, table) {
        if child.foreign_keys.iter().any(|key| acts(key) && child.acts_by(key)) {
            add_written(view, &child, written);
        }
    }
}

/// False for a key that only refuses changes.
pub(crate) fn changes_rows(key: &ForeignKey) -> bool {
    let is_check =
        |action| matches!(action, ForeignKeyAction::NoAction | ForeignKeyAction::Restrict);
    !(key.is_not_enforced || is_check(key.on_delete) && is_check(key.on_update))
}

/// Adds a table that an action writes to, with all that follows from its changes.
fn add_written(view: &StatementContext, table: &Table, written: &mut WrittenTables) {
    if !written.insert(table.oid) {
        return;
    }
    add_acting(view, table.oid, written);
    let is_expanded = written.has_partitions && table.is_partitioned();
    let partitions = view.catalog.children(table).filter(|_| is_expanded);
    for partition in partitions.filter_map(|own| plan::CatalogView::table_by_oid(view, own.oid)) {
        add_written(view, &partition, written);
    }
}

/// Looks at what deferred constraints have to say.
pub(crate) async fn check(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    due: Deferred,
) -> SqlResult<()> {
    if due.is_empty() {
        return Ok(());
    }

    let view = Arc::new(crate::resolve::statement_context::make_view(shared, Some(transaction)));
    // Without changes of the catalog, the transaction cannot have dropped a constraint.
    let due = if transaction.changes.is_empty() { due } else { still_there(&view, &due) };

    let context = view.execution_context(shared.settings());
    due.check(transaction, context).await.map_err(|error| match error {
        ExecError::Sql(error) => errors::without_values(error, &view),
        ExecError::Kv(error) => {
            errors::without_values(errors::from_kv(error, &view.catalog), &view)
        }
        ExecError::Restart => errors::concurrent_update(),
    })
}

/// What constraints have to say that the transaction has not dropped meanwhile.
fn still_there(view: &StatementContext, due: &Deferred) -> Deferred {
    let is_there = |constraint: Oid| {
        let Some(Descriptor::Table(table)) = view.catalog.object_with(constraint) else {
            return false;
        };

        // A key goes with the table that it references.
        let key = table.foreign_keys.iter().find(|key| key.oid == constraint);
        key.is_none_or(|key| view.catalog.table(key.references).is_some())
    };

    // Plain triggers are no constraints.
    due.of(|timing| timing.constraint == 0 || is_there(timing.constraint))
}

/// SET CONSTRAINTS. No names mean all constraints. What need not wait any longer is looked at.
pub(crate) async fn set_constraints(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    constraints: &[ObjectName],
    deferred: bool,
) -> SqlResult<()> {
    if constraints.is_empty() {
        // What was said of single constraints before does not count any more.
        *shared.constraints.lock() = ConstraintModes { all: Some(deferred), ..Default::default() };
    } else {
        let view = crate::resolve::statement_context::make_view(shared, Some(transaction));
        for name in constraints {
            for key in find(&view, name)? {
                shared.constraints.lock().named.insert(key, deferred);
            }
        }
    }

    if deferred {
        return Ok(());
    }

    // IMMEDIATE also counts for rows that were written before.
    let modes = shared.constraints.lock().clone();
    let due = transaction.deferred.of(|timing| !modes.is_deferred(timing));
    check(shared, transaction, due).await?;

    // What was looked at now need not be looked at again by COMMIT.
    transaction.deferred.retain(|timing| modes.is_deferred(timing));
    Ok(())
}

impl Transaction {
    /// Ends the deferred checks of those unique and exclusion constraints that hold now; false if there are none. PostgreSQL
    /// defers a check only for a row that has met a conflict, so the others must not keep DDL out.
    pub async fn settle_keys(&mut self, shared: &Arc<SessionState>) -> SqlResult<bool> {
        let violations = [sqlstate::UNIQUE_VIOLATION, sqlstate::EXCLUSION_VIOLATION];
        let mut has_settled = false;

        for key in self.deferred.key_constraints() {
            let due = self.deferred.of(|timing| timing.constraint == key);
            match check(shared, self, due).await {
                Err(error) if violations.contains(&error.code) => continue,
                checked => checked?,
            }
            self.deferred.retain(|timing| timing.constraint != key);
            has_settled = true;
        }
        Ok(has_settled)
    }
}

/// Constraints by name: all of that name in the first schema of the search path that has one.
fn find(view: &StatementContext, name: &ObjectName) -> SqlResult<Vec<Oid>> {
    let parts = names::parts(name);
    let (schema, name) = match parts.as_slice() {
        [name] => (None, name),
        [schema, name] | [_, schema, name] => (Some(schema.as_str()), name),
        _ => return Err(SqlError::new(sqlstate::SYNTAX_ERROR, "improper qualified name")),
    };

    // Several tables of a schema may have constraints of the same name.
    for schema in view.schemas_to_search(schema) {
        let tables = view.catalog.with_constraint(name).filter_map(Table::of);
        let tables = tables.filter(|table| table.schema == schema);
        let found: Vec<Timing> = tables.flat_map(|table| timings(table, name)).collect();
        if found.iter().any(|timing| !timing.is_deferrable) {
            let message = format!("constraint \"{name}\" is not deferrable");
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        if !found.is_empty() {
            let mut found: Vec<Oid> = found.iter().map(|timing| timing.constraint).collect();

            // The keys that stand for the constraint in partitions are deferred with it.
            add_standing_for(view, &mut found);
            return Ok(found);
        }
    }

    let message = format!("constraint \"{name}\" does not exist");
    Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message))
}

/// Adds the constraints that stand for these: those of partitions, and copies of foreign keys for referenced partitions.
fn add_standing_for(view: &StatementContext, constraints: &mut Vec<Oid>) {
    let mut at = 0;

    // The list grows meanwhile, so partitions of partitions are found too.
    while let Some(constraint) = constraints.get(at).copied() {
        at += 1;
        let Some(Descriptor::Table(table)) = view.catalog.object_with(constraint) else { continue };
        let partitions = || view.catalog.children(table);
        let keys = partitions().chain([table]).flat_map(|table| &table.foreign_keys);
        let more = keys.filter(|key| key.parent == constraint).map(|key| key.oid);

        // Unique keys of partitions belong to the index, not to its constraint.
        let index = table.indexes.iter().find(|index| index.constraint_oid == constraint);
        let below = partitions().flat_map(|table| &table.indexes);
        let below = below.filter(|own| index.is_some_and(|index| own.parent == index.oid));
        let more = more.chain(below.map(|own| own.constraint_oid).filter(|oid| *oid != 0));
        let more: Vec<Oid> = more.filter(|oid| !constraints.contains(oid)).collect();
        constraints.extend(more);
    }
}

/// When the constraints of a table are checked that have a name.
fn timings(table: &Table, name: &str) -> Vec<Timing> {
    let keys = table.foreign_keys.iter().filter(|key| key.name == name).map(ForeignKey::timing);
    let indexes = table.indexes.iter().filter(|index| index.is_constraint && index.name == name);
    let checks = table.checks.iter().filter(|check| check.name == name);
    let checks = checks.map(|check| Timing { constraint: check.oid, ..Timing::default() });
    let triggers = table.triggers.iter();
    let triggers = triggers.filter(|trigger| trigger.constraint != 0 && trigger.name == name);
    let triggers = triggers.map(Trigger::constraint_timing);
    keys.chain(indexes.map(Index::timing)).chain(checks).chain(triggers).collect()
}
