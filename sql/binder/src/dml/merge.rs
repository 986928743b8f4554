//! MERGE: source and target are joined, and for each row of the join the first WHEN clause that fits says what happens.

use super::has_parts;
use super::inherited_write::{be_part, keep_statement_triggers};
use super::merge_target::verb_of;
use super::result_relation::{CommandType, ResultRelation};
use super::returning::RowImage;
use super::write_target::Write;
use crate::Binder;
use crate::columns::with_places;
use crate::errors::syntax_error;
use crate::make::{add_columns, null_test};
use crate::query::{BoundQuery, Clause};
use crate::scope::{Item, Scope, fold};
use crate::stamps::Stamp;
use crate::suggest::with_hidden;
use grammar::ast::{self, MergeClauseKind, Spanned};
use plan::expr::{ColId, Expr};
use plan::logical::{
    Get, JoinKind, LogicalPlan, Merge, MergeAction, MergeHolders, MergeOutcome, MergePolicies,
    MergeWhen, Target,
};
use schema::acl::right;
use schema::descriptor::Table;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

/// The join of source and target, and what is done with its rows.
struct MergeJoin {
    input: LogicalPlan,
    source_mark: Option<ColId>,
    clauses: Vec<MergeWhen>,
    /// The table references of the source.
    items: Vec<Item>,
}

impl Binder<'_> {
    pub(crate) fn merge(&mut self, merge: &ast::Merge, outer: &Scope<'_>) -> SqlResult<BoundQuery> {
        check_reachable(&merge.clauses)?;
        if self.given.is_some() {
            return Err(SqlError::not_supported("MERGE cannot be the action of a rule"));
        }
        let written = self.merge_target(merge)?;
        let shown =
            merge.table.alias.as_ref().map_or_else(|| written.name.clone(), |a| fold(&a.name));

        let is_only = if written.is_view() { written.is_only } else { merge.table.only };
        let guards = self.accesses.get_mut().security_quals.len();
        let (rows, item, row_key, old, table_oid) = self.merged_rows(&written, &shown, is_only)?;
        let guarded = self.accesses.get_mut().security_quals[guards..].last().map(|own| own.column);
        let (rows, old_item) = self.through(&written, rows, item, true)?;
        let MergeJoin { input, source_mark, clauses, mut items } = self
            .in_level(Clause::From, |b| b.merge_join(merge, (rows, &old_item), &written, outer))?;

        // The policies for SELECT count only if the statement reads its target.
        let returns = merge.returning.is_some();
        let reads = returns || self.reads_target(&written);
        if !reads {
            self.accesses.get_mut().security_quals.retain(|own| Some(own.column) != guarded);
        }

        self.target = written.access;
        let assigned = assigned_by(&clauses);
        let write = write_of(&clauses, table_oid.is_none().then_some(&assigned[..]));
        let (mut target, item) = self.target_of(write, &written.table, &shown)?;
        let policies = self.merge_checks(&written, &mut target, &item, (reads, returns))?;
        let holders = table_oid
            .map(|oid| self.merge_holders(&written, &mut target, oid, &clauses))
            .transpose()?;
        let outcome = self.merge_outcome(&item);
        let write =
            Merge { target, input, source_mark, row_key, old, clauses, holders, policies, outcome };

        // `RETURNING *` shows the source first.
        let (rel, item) =
            self.through(&written, LogicalPlan::Merge(Box::new(write)), item, false)?;
        items.push(item.clone());
        self.facts.merge_action = Some(outcome.action);
        let bound = self.returning(rel, merge.returning.as_ref(), items, |b, _| {
            let delete = Expr::constant(Datum::Text("DELETE".into()), SqlType::TEXT);
            let is_deleted = b.operator("=", b.column_expr(outcome.action), delete)?;
            let is_inserted = null_test(b.column_expr(row_key), false);
            Ok([RowImage::new(&old_item, is_inserted), RowImage::new(&item, is_deleted)])
        });
        self.facts.merge_action = None;
        bound
    }

    /// What policies and views ask of the rows. `item`: the new row.
    fn merge_checks(
        &mut self,
        written: &ResultRelation,
        target: &mut Target,
        item: &Item,
        (reads, returns): (bool, bool),
    ) -> SqlResult<MergePolicies> {
        let policies = self.as_target(written, |b| {
            b.merge_policies(&written.table, &target.new, reads, returns)
        })?;
        let is_routed = written.table.is_partitioned() || self.has_children(&written.table);
        self.add_view_checks(written, target, item, is_routed)?;
        Ok(policies)
    }

    /// The columns from which RETURNING has `merge_action()` and the system columns of the written row.
    fn merge_outcome(&mut self, item: &Item) -> MergeOutcome {
        let action = self.new_column("merge_action", SqlType::TEXT);
        let placed = self.placed_column(item.first_id().unwrap_or(action));
        let replaced = self.new_column("?replaced?", SqlType::OID);
        self.note_stamp(item, Stamp::written(self.column_expr(replaced), 1));
        MergeOutcome { action, placed, replaced }
    }

    /// The rows of the target, their names and keys, the columns by position, and the table of each
    /// row. If several tables hold them, there are no columns by position: the rows are read later, by key.
    fn merged_rows(
        &mut self,
        written: &ResultRelation,
        shown: &str,
        is_only: bool,
    ) -> SqlResult<(LogicalPlan, Item, ColId, Vec<ColId>, Option<ColId>)> {
        let table = &written.table;
        if table.is_partitioned() || self.has_children(table) && !is_only {
            let (rows, item, row_key, table_oid) =
                self.as_target(written, |b| b.inherited_rows(table, shown))?;
            return Ok((
                rows.filter(Expr::bool(!is_only)),
                item,
                row_key,
                Vec::new(),
                Some(table_oid),
            ));
        }

        let (mut rows, item, mut row_key, old) = self.found_rows(written, shown)?;
        if written.instead.is_some() {
            row_key = self.add_mark(&mut rows);
        }
        let mut columns = with_places(&old);
        columns.retain(|(_, at)| !table.columns[*at].is_dropped);
        self.as_target(written, |b| b.guard_read(table, &columns, false))?;
        Ok((rows, item, row_key, old, None))
    }

    /// A column that is NULL only where an outer join finds none of these rows.
    fn add_mark(&mut self, rows: &mut LogicalPlan) -> ColId {
        let mark = self.new_row_key();
        add_columns(
            rows,
            vec![(mark, Expr::constant(Datum::Bytea(Default::default()), SqlType::BYTEA))],
        );
        mark
    }

    /// The rows of a table that several tables hold: the key of each, and the table that it lies in.
    fn inherited_rows(
        &mut self,
        table: &Arc<Table>,
        alias: &str,
    ) -> SqlResult<(LogicalPlan, Item, ColId, ColId)> {
        let (item, ids) = self.row_columns(table, alias)?;
        let columns = table.columns.iter().zip(ids).enumerate();
        let visible = columns.filter(|(_, (column, _))| column.is_visible());

        // These are the columns that all tables have. The others are read later, by the row's key.
        let columns = visible.map(|(position, (_, id))| (id, position)).collect();
        let get = Get::new(table.clone(), alias.to_owned(), columns);
        self.guard_read(table, &get.columns, true)?;

        // `with_children` adds the columns for the key and the table of each row to `inherited`.
        let rel = self.with_children(get, &item)?;
        self.note_stamp(&item, Stamp::Stored);
        match self.facts.inherited.last() {
            Some(rows) if item.own_columns().next().is_some() => {
                Ok((rel, item, rows.row_key, rows.table_oid))
            }
            _ => Err(SqlError::not_supported("MERGE into a table without columns")),
        }
    }

    /// The tables that hold the rows of the target, which keeps its triggers for the statement alone.
    fn merge_holders(
        &mut self,
        written: &ResultRelation,
        target: &mut Target,
        table_oid: ColId,
        clauses: &[MergeWhen],
    ) -> SqlResult<MergeHolders> {
        let root = &written.table;
        keep_statement_triggers(target);

        // Partitions are added after pruning.
        let (targets, routes) = match root.is_partitioned() {
            true if matches!(write_of(clauses, None), Write::Delete) => {
                (Vec::new(), Some(self.uncalled(|binder| binder.plain_routes(root))?))
            }
            true => (Vec::new(), Some(self.plain_routes(root)?)),
            false => (self.holder_targets(root, &self.holders(root), clauses)?, None),
        };
        Ok(MergeHolders { table_oid, targets, routes })
    }

    /// Each row is changed in the table that holds it.
    pub(crate) fn holder_targets(
        &mut self,
        root: &Table,
        tables: &[Arc<Table>],
        clauses: &[MergeWhen],
    ) -> SqlResult<Vec<Target>> {
        let mut targets = Vec::with_capacity(tables.len());
        for table in tables {
            let (mut holder, _) = self.target_of(write_of(clauses, None), table, &table.name)?;
            be_part(&mut holder, root);
            targets.push(holder);
        }
        Ok(targets)
    }

    fn merge_join(
        &mut self,
        merge: &ast::Merge,
        (table, item): (LogicalPlan, &Item),
        written: &ResultRelation,
        outer: &Scope<'_>,
    ) -> SqlResult<MergeJoin> {
        let mut sources = self.level_scope(outer);
        let mut source = self.from(std::slice::from_ref(&merge.source), &mut sources)?;
        if let Some(same) = sources.items.iter().find(|source| source.name == item.name) {
            return Err(named_twice(&same.name));
        }
        let mut both = sources.clone();
        both.items.insert(0, item.clone());

        self.enter(Clause::JoinOn);
        let on = self.condition(&merge.on, "JOIN/ON", &both)?;

        let by_source = has_clause(merge, MergeClauseKind::NotMatchedBySource);
        let source_mark = by_source.then(|| self.add_mark(&mut source));
        let (kind, left, right) =
            match (by_source, has_clause(merge, MergeClauseKind::NotMatchedByTarget)) {
                (true, true) => (JoinKind::Full, source, table),
                (true, false) => (JoinKind::Left, table, source),
                (false, true) => (JoinKind::Left, source, table),
                (false, false) => (JoinKind::Inner, source, table),
            };
        let mut input = LogicalPlan::plain_join(kind, left, right, on);

        let mut clauses = Vec::with_capacity(merge.clauses.len());
        for when in &merge.clauses {
            let clause = self.merge_when(when, written, &clause_scope(when, &both));
            clauses.push(clause.map_err(|error| with_hidden(error, &both.items))?);
        }
        if by_source {
            self.note_nullable(&sources.items);
        }
        self.place_marks(&mut input);
        Ok(MergeJoin { input, source_mark, clauses, items: sources.items })
    }
}

pub(crate) fn has_clause(merge: &ast::Merge, kind: MergeClauseKind) -> bool {
    merge.clauses.iter().any(|when| when.clause_kind == kind)
}

/// A clause sees the sides of the join that have a row. `both` has the target first.
pub(crate) fn clause_scope<'s>(when: &ast::MergeClause, both: &Scope<'s>) -> Scope<'s> {
    let items = match when.clause_kind {
        MergeClauseKind::Matched => &both.items[..],
        MergeClauseKind::NotMatchedByTarget => &both.items[1..],
        MergeClauseKind::NotMatchedBySource => &both.items[..1],
    };
    Scope { items: items.to_vec(), ..*both }
}

fn named_twice(name: &str) -> SqlError {
    SqlError::new(sqlstate::DUPLICATE_ALIAS, format!("name \"{name}\" specified more than once"))
        .with_detail("The name is used both as MERGE target table and data source.")
}

// The WHEN clauses of MERGE.

impl Binder<'_> {
    /// A WHEN clause. `scope`: the rows that it can read.
    fn merge_when(
        &mut self,
        when: &ast::MergeClause,
        written: &ResultRelation,
        scope: &Scope<'_>,
    ) -> SqlResult<MergeWhen> {
        self.enter(Clause::Where);
        let condition = match &when.predicate {
            Some(predicate) => Some(self.condition(predicate, "WHEN", scope)?),
            None => None,
        };

        // DO NOTHING tells whether a row has matched.
        self.note_action(written, verb_of(when).map_or(right::SELECT, CommandType::privilege));
        self.enter(Clause::Set);
        let action = match &when.action {
            ast::MergeAction::DoNothing => MergeAction::Nothing,
            ast::MergeAction::Delete => MergeAction::Delete,
            ast::MergeAction::Update(assignments) => {
                MergeAction::Update(self.assignments(assignments, written, scope)?)
            }
            ast::MergeAction::Insert(insert) => {
                MergeAction::Insert(self.merge_insert(insert, written, scope)?)
            }
        };
        Ok(MergeWhen { kind: when.clause_kind, condition, action })
    }

    /// The value of every column of the table in a new row.
    fn merge_insert(
        &mut self,
        insert: &ast::MergeInsert,
        written: &ResultRelation,
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<Expr>> {
        let overriding = insert.overriding;
        let columns = self.insert_columns(&insert.columns, written)?;
        written.check_defaults()?;
        // `INSERT DEFAULT VALUES`.
        let Some(values) = merge_values(insert)? else {
            return self.row_values(overriding, written, &[], Vec::new());
        };

        // `s.*` stands for several values, which are bound at once.
        let mut items: Vec<(&ast::Expr, Option<Expr>)> = Vec::with_capacity(values.len());
        for value in values {
            match if has_parts(&insert.columns) { None } else { self.star_values(value, scope)? } {
                Some(fields) => items.extend(fields.into_iter().map(|field| (value, Some(field)))),
                None => items.push((value, None)),
            }
        }

        let place = || items.get(columns.len()).map_or(insert.keyword.0, |(value, _)| value.span());
        if insert.columns.is_empty() {
            written.check_first(items.len())?;
        }
        self.check_width(items.len(), columns.len(), &insert.columns, place)?;
        let count = items.len();
        self.note_written(written, &columns[..count], true);

        // `INSERT (a[1], a[2]) VALUES (…)` puts both values into one array.
        if has_parts(&insert.columns) {
            let places = (columns.as_slice(), insert.columns.as_slice());
            let given = self.part_values(overriding, values, written, places, scope)?;
            let (positions, exprs): (Vec<usize>, Vec<Expr>) = given.into_iter().unzip();
            return self.row_values(overriding, written, &positions, exprs);
        }

        let mut given = Vec::with_capacity(count);
        for ((value, field), position) in items.into_iter().zip(&columns) {
            given.push(match field {
                Some(field) => {
                    self.check_generated(overriding, &written.table, *position)?;
                    let column = &*self.written_column(&written.table, *position);
                    self.assign(field, column.ty, &column.name)
                        .map_err(|error| self.place(error, value.span()))?
                }
                None => self.insert_value(overriding, value, written, *position, scope)?,
            });
        }

        // Columns without a value get their defaults.
        self.row_values(overriding, written, &columns[..count], given)
    }
}

/// The values of a new row; `None` where it has the defaults alone.
fn merge_values(insert: &ast::MergeInsert) -> SqlResult<Option<&[ast::Expr]>> {
    let Some(values) = &insert.values else { return Ok(None) };
    match values.rows.as_slice() {
        [row] => Ok(Some(row.content.as_slice())),
        _ => Err(syntax_error("MERGE inserts one row at a time")),
    }
}

/// Behind a clause without a condition, another one of its kind never fits.
fn check_reachable(clauses: &[ast::MergeClause]) -> SqlResult<()> {
    let mut settled: Vec<MergeClauseKind> = Vec::new();
    for when in clauses {
        if settled.contains(&when.clause_kind) {
            let message = "unreachable WHEN clause specified after unconditional WHEN clause";
            return Err(syntax_error(message));
        }
        if when.predicate.is_none() {
            settled.push(when.clause_kind);
        }
    }
    Ok(())
}

/// The positions that any clause assigns.
fn assigned_by(clauses: &[MergeWhen]) -> Vec<usize> {
    let assignments = clauses.iter().flat_map(|clause| match &clause.action {
        MergeAction::Update(assignments) => &assignments[..],
        _ => &[],
    });
    assignments.map(|(position, _)| *position).collect()
}

/// What the clauses do together. `assigned` is known only for a single table.
fn write_of<'a>(clauses: &[MergeWhen], assigned: Option<&'a [usize]>) -> Write<'a> {
    let actions = clauses.iter().map(|clause| &clause.action);
    let mut actions = actions.filter(|action| !matches!(action, MergeAction::Nothing));
    match assigned {
        _ if actions.clone().all(|action| matches!(action, MergeAction::Delete)) => Write::Delete,
        Some(assigned) if actions.all(|action| matches!(action, MergeAction::Update(_))) => {
            Write::Update(assigned)
        }
        _ => Write::Any,
    }
}
