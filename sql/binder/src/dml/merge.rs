//! MERGE: each row of a source meets the row of a table that matches it, or none, and the first
//! WHEN clause that fits says what happens.

use super::has_parts;
use super::inherited_write::{be_part, keep_statement_triggers};
use super::result_relation::{CommandType, ResultRelation};
use crate::Binder;
use crate::errors::syntax_error;
use crate::query::{BoundQuery, Clause};
use crate::scope::{Item, Scope, fold};
use crate::suggest::with_hidden;
use grammar::ast::{self, MergeClauseKind, Spanned};
use plan::expr::{ColId, Expr};
use plan::logical::{
    Get, JoinKind, LogicalPlan, Merge, MergeAction, MergeHolders, MergeWhen, Target,
};
use schema::descriptor::Table;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Binder<'_> {
    pub(crate) fn merge(&mut self, merge: &ast::Merge, outer: &Scope<'_>) -> SqlResult<BoundQuery> {
        let ast::TableRef { name, only, alias } = &merge.table;
        check_reachable(&merge.clauses)?;
        let written = self.written(name, CommandType::Update)?;
        check_target(&written)?;

        // Which privileges are needed follows from the WHEN clauses.
        self.note_merged(&written);
        let table = written.table.clone();
        let shown = alias.as_ref().map_or_else(|| written.name.clone(), |a| fold(&a.name));
        let is_spread = !table.children.is_empty() && !only;

        // If several tables hold the rows, each of them has columns of its own. Their rows are read
        // later, by key.
        let (rows, item, row_key, old, table_oid) = self.merged_rows(&table, &shown, is_spread)?;
        let item = written.row_then(item);

        let (input, clauses) =
            self.in_level(Clause::From, |b| b.merge_parts(merge, (rows, item), &written, outer))?;

        self.target = written.access;
        let (mut target, _) = self.write_target(&table, &shown)?;
        let holders = match table_oid {
            Some(table_oid) => Some(self.merge_holders(&written, &mut target, table_oid)?),
            None => None,
        };
        let policies = self.merge_policies(&table, &target.new)?;
        let merge = Merge { target, input, row_key, old, clauses, holders, policies };
        let rel = LogicalPlan::Merge(Box::new(merge));
        Ok(BoundQuery { rel, output: Vec::new() })
    }

    /// The rows of the target, their names and keys, the columns by position, and the table of each
    /// row.
    fn merged_rows(
        &mut self,
        table: &Arc<Table>,
        shown: &str,
        is_spread: bool,
    ) -> SqlResult<(LogicalPlan, Item, ColId, Vec<ColId>, Option<ColId>)> {
        Ok(match is_spread {
            true => {
                self.refuse_policies("MERGE into several tables", table)?;
                let (rows, item, row_key, table_oid) = self.inherited_rows(table, shown)?;
                (rows, item, row_key, Vec::new(), Some(table_oid))
            }
            // One table holds them all.
            false => {
                let (get, item, row_key) = self.target_scan(table, shown)?;
                let old = self.old_columns(&get.columns, table.columns.len(), table);
                self.guard_read(table, &get.columns, false)?;
                (LogicalPlan::Get(get), item, row_key, old, None)
            }
        })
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

        // `with_children` adds the columns for the key and the table of each row to `inherited`.
        let rel = self.with_children(get, &item)?;
        self.note_stamp(&item, crate::stamps::Stamp::Stored);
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
    ) -> SqlResult<MergeHolders> {
        let root = &written.table;
        let mut targets = Vec::new();

        // Each row is changed in the table that holds it.
        for table in self.holders(root) {
            let (mut holder, _) = self.write_target(&table, &table.name)?;
            be_part(&mut holder, root);
            targets.push(holder);
        }

        keep_statement_triggers(target);

        let routes = match root.is_partitioned() {
            true => Some(self.plain_routes(root)?),
            false => None,
        };
        Ok(MergeHolders { table_oid, targets, routes })
    }

    /// The source beside the table, and what is done with their rows.
    fn merge_parts(
        &mut self,
        merge: &ast::Merge,
        (table, item): (LogicalPlan, Item),
        written: &ResultRelation,
        outer: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Vec<MergeWhen>)> {
        // The scope of the source alone is kept: WHEN NOT MATCHED cannot see the target.
        let mut sources = self.level_scope(outer);
        let source = self.from(std::slice::from_ref(&merge.source), &mut sources)?;
        if let Some(same) = sources.items.iter().find(|source| source.name == item.name) {
            return Err(named_twice(&same.name));
        }
        let mut both = sources.clone();
        both.items.insert(0, item);

        self.enter(Clause::JoinOn);
        let on = self.condition(&merge.on, "JOIN/ON", &both)?;

        // Source rows without a match matter only to WHEN NOT MATCHED.
        let finds_none =
            merge.clauses.iter().any(|when| when.clause_kind != MergeClauseKind::Matched);
        let kind = if finds_none { JoinKind::Left } else { JoinKind::Inner };
        let (left, right) = (Box::new(source), Box::new(table));
        let mut input = LogicalPlan::Join { kind, left, right, on, lateral: false };

        let mut clauses = Vec::with_capacity(merge.clauses.len());
        for when in &merge.clauses {
            // Without a match there is no row of the table that the clause could read.
            let matched = when.clause_kind == MergeClauseKind::Matched;
            let scope = if matched { &both } else { &sources };
            let clause = self.merge_when(when, written, scope);
            clauses.push(clause.map_err(|error| with_hidden(error, &both.items))?);
        }
        self.place_marks(&mut input);
        Ok((input, clauses))
    }
}

/// MERGE is refused for views and for relations with rules.
fn check_target(written: &ResultRelation) -> SqlResult<()> {
    // PostgreSQL 15 allows MERGE only for tables.
    if written.is_view() || written.instead.is_some() {
        return Err(cannot_merge(written, "This operation is not supported for views."));
    }
    if !written.table.rules.is_empty() {
        return Err(cannot_merge(written, "MERGE is not supported for relations with rules."));
    }
    Ok(())
}

fn cannot_merge(written: &ResultRelation, detail: &str) -> SqlError {
    let message = format!("cannot execute MERGE on relation \"{}\"", written.name);
    SqlError::not_supported(message).with_detail(detail)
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

        self.enter(Clause::Set);
        let action = match &when.action {
            ast::MergeAction::DoNothing => {
                self.note_skipped(written);
                MergeAction::Nothing
            }
            ast::MergeAction::Delete => {
                self.note_deleted(written);
                MergeAction::Delete
            }
            ast::MergeAction::Update(assignments) => {
                MergeAction::Update(self.assignments(assignments, written, scope)?)
            }
            ast::MergeAction::Insert(insert) => {
                MergeAction::Insert(self.merge_insert(insert, written, scope)?)
            }
        };
        let matched = when.clause_kind == MergeClauseKind::Matched;
        Ok(MergeWhen { matched, condition, action })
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
        self.note_written(written, &columns, true);
        // `INSERT DEFAULT VALUES`.
        let Some(values) = merge_values(insert)? else {
            return self.row_values(overriding, written, &[], Vec::new());
        };

        let place = || values.get(columns.len()).map_or(insert.keyword.0, |v| v.span());
        self.check_width(values.len(), columns.len(), &insert.columns, place)?;

        // `INSERT (a[1], a[2]) VALUES (…)` puts both values into one array.
        if has_parts(&insert.columns) {
            let places = (columns.as_slice(), insert.columns.as_slice());
            let given = self.part_values(overriding, values, written, places, scope)?;
            let (positions, exprs): (Vec<usize>, Vec<Expr>) = given.into_iter().unzip();
            return self.row_values(overriding, written, &positions, exprs);
        }

        let mut given = Vec::with_capacity(values.len());
        for (value, position) in values.iter().zip(&columns) {
            given.push(self.insert_value(overriding, value, written, *position, scope)?);
        }

        // Columns without a value get their defaults.
        self.row_values(overriding, written, &columns[..values.len()], given)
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
