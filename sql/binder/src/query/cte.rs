//! WITH.

use super::BoundQuery;
use crate::Binder;
use crate::columns::column_ids;
use crate::deparse::tree::Source;
use crate::scope::{Item, Scope, ScopeColumn, fold};
use crate::suggest::with_later;
use crate::syntax::{alias_columns, aliased};
use grammar::ast::{self, SetExpr, Span};
use plan::OutputColumn;
use plan::expr::ColId;
use plan::logical::{Cte, LogicalPlan};
use plan::volatility::is_pure;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType, sqlstate};

/// A statement gets no more copies once it has so many WITH queries: a chain of self-joins would double them at each step.
const COPIES_MAX: usize = 5_000;

/// A WITH query in sight.
#[derive(Clone, Debug)]
pub(crate) struct CteEntry {
    pub name: String,
    pub cte: usize,
    /// Names and types of its columns.
    pub columns: Vec<(String, SqlType)>,
    /// What SEARCH and CYCLE add to them while the query is bound.
    pub carried: Vec<(String, SqlType)>,
    /// Writes without RETURNING cannot be read from.
    pub readable: bool,
    /// Something names it.
    pub is_read: bool,
    /// What it needs privileges for, by the places in the list of the text.
    pub accesses: Range<usize>,
    /// With NOT MATERIALIZED: the query, which each further reference binds anew.
    pub repeated: Option<Arc<RepeatedQuery>>,
}

/// A query with the names that were in sight of it.
#[derive(Debug)]
pub(crate) struct RepeatedQuery {
    query: ast::Query,
    /// The items and the level of each scope, the innermost first.
    scopes: Vec<(Vec<Item>, usize)>,
}

impl RepeatedQuery {
    fn new(query: &ast::Query, scope: &Scope<'_>) -> RepeatedQuery {
        let scopes = std::iter::successors(Some(scope), |scope| scope.outer);
        let scopes = scopes.map(|scope| (scope.items.clone(), scope.level)).collect();
        RepeatedQuery { query: query.clone(), scopes }
    }
}

impl Binder<'_> {
    /// Binds the queries of a WITH clause and brings their names in sight.
    pub fn with(&mut self, with: &ast::With, scope: &Scope<'_>) -> SqlResult<Vec<Cte>> {
        self.check_items(with)?;
        let (mark, first_access, could_copy) =
            (self.ctes.len(), self.accesses.get_mut().count(), self.may_copy());
        let ctes = self.with_queries(with, scope)?;
        if could_copy == self.may_copy()
            || self.ctes[mark..].iter().all(|own| own.repeated.is_none())
        {
            return Ok(ctes);
        }

        // The copies that were made before the limit would take long to plan, and no condition would reach them.
        self.ctes.truncate(mark);
        let accesses = self.accesses.get_mut();
        accesses.forget(first_access..accesses.count());
        self.with_queries(with, scope)
    }

    fn may_copy(&self) -> bool {
        !self.is_recording() && self.next_cte < COPIES_MAX
    }

    fn with_queries(&mut self, with: &ast::With, scope: &Scope<'_>) -> SqlResult<Vec<Cte>> {
        let mut out = Vec::with_capacity(with.cte_tables.len());
        for (at, cte) in self.with_in_order(with)?.into_iter().enumerate() {
            let query = self.with_query(cte, with.recursive, scope);
            out.push(query.map_err(|error| match with.recursive {
                true => error,
                false => with_later(error, &with.cte_tables[at..]),
            })?);
        }
        Ok(out)
    }

    /// Binds a query of a WITH clause; those that follow may read it. `may_recur`: the clause is
    /// RECURSIVE.
    fn with_query(&mut self, cte: &ast::Cte, may_recur: bool, scope: &Scope<'_>) -> SqlResult<Cte> {
        let name = fold(&cte.alias.name);
        self.check_top_level(cte)?;
        let first_access = self.accesses.get_mut().count();
        let mut number = self.new_cte_number();

        // RECURSIVE changes only queries that read themselves.
        let is_recursive = may_recur && reads(cte).contains(&name);
        let bound = self.cte_rows(cte, &name, number, is_recursive, scope)?;
        self.record_cte(cte);

        // The number of a recursive query is that of its last round's rows.
        if is_recursive {
            number = self.new_cte_number();
        }
        let columns = self.cte_columns(cte, &name, &bound.output)?;

        // A write without RETURNING gives no rows.
        let readable = !is_write(&cte.query) || !bound.output.is_empty();

        let is_repeated = cte.materialized == Some(false) && !is_recursive && is_pure(&bound.rel);

        // The queries that follow may read this one.
        self.ctes.push(CteEntry {
            name: name.clone(),
            cte: number,
            columns,
            carried: Vec::new(),
            readable,
            is_read: false,
            accesses: first_access..self.accesses.get_mut().count(),
            repeated: is_repeated.then(|| Arc::new(RepeatedQuery::new(&cte.query, &inner(scope)))),
        });
        let ids = column_ids(&bound.output);
        let is_materialized = cte.materialized == Some(true);
        Ok(Cte { cte: number, name, rel: bound.rel, columns: ids, is_materialized })
    }

    fn new_cte_number(&mut self) -> usize {
        let number = self.next_cte;
        self.next_cte += 1;
        number
    }

    /// Fails for a write in the WITH clause of a subquery.
    fn check_top_level(&self, cte: &ast::Cte) -> SqlResult<()> {
        // A subquery may run several times or not at all, but a write has to run once.
        if self.depth > 1 && is_write(&cte.query) {
            return Err(self.place(write_below_top(), cte.alias.name.span));
        }
        Ok(())
    }

    /// The rows of a WITH query. `number`: the one that a recursive query has in its step.
    fn cte_rows(
        &mut self,
        cte: &ast::Cte,
        name: &str,
        number: usize,
        is_recursive: bool,
        scope: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        Ok(if is_recursive {
            let parts = self.recursive_parts(cte, name)?;
            self.check_recursive(&cte.query)?;
            self.recursive_query(cte, name, number, parts, scope)?
        } else if cte.search.is_some() || cte.cycle.is_some() {
            // SEARCH and CYCLE look at the rounds of a recursive query.
            let message = "WITH query is not recursive";
            let place = cte.alias.name.span;
            return Err(self.error_at(place, sqlstate::SYNTAX_ERROR, message));
        } else {
            self.query(&cte.query, &inner(scope))?
        })
    }

    /// The names of a WITH clause go out of sight; `mark`: how many were there before. Answers those of its
    /// queries that run: a query that nothing reads does not, unless it writes.
    pub fn leave_with(&mut self, mut ctes: Vec<Cte>, mark: usize) -> Vec<Cte> {
        let unread = self.ctes.split_off(mark).into_iter().filter(|entry| !entry.is_read);
        let unread: BTreeMap<usize, Range<usize>> =
            unread.map(|entry| (entry.cte, entry.accesses)).collect();
        ctes.retain(|cte| match unread.get(&cte.cte) {
            Some(accesses) if !cte.rel.writes() => {
                self.accesses.get_mut().forget(accesses.clone());
                false
            }
            _ => true,
        });
        ctes
    }

    fn check_items(&self, with: &ast::With) -> SqlResult<()> {
        let mut names = BTreeSet::new();
        for cte in &with.cte_tables {
            let name = fold(&cte.alias.name);
            if names.contains(&name) {
                return Err(self.error_at(
                    cte.alias.name.span,
                    sqlstate::DUPLICATE_ALIAS,
                    format!("WITH query name \"{name}\" specified more than once"),
                ));
            }
            names.insert(name);
        }
        Ok(())
    }

    /// The queries of a WITH clause, each behind those that it reads. With RECURSIVE they may stand in
    /// any order.
    fn with_in_order<'w>(&self, with: &'w ast::With) -> SqlResult<Vec<&'w ast::Cte>> {
        let mut ctes: Vec<&ast::Cte> = with.cte_tables.iter().collect();
        if !with.recursive || ctes.len() < 2 {
            return Ok(ctes);
        }

        let mut waiting: Vec<(String, BTreeSet<String>)> =
            ctes.iter().map(|cte| (fold(&cte.alias.name), reads(cte))).collect();

        // Each round takes a query that reads none of those that still wait. If there is none, some
        // of them read each other.
        for at in 0..ctes.len() {
            let is_ready = |(name, reads): &(String, BTreeSet<String>)| {
                !waiting[at..].iter().any(|(other, _)| other != name && reads.contains(other))
            };
            let Some(next) = waiting[at..].iter().position(is_ready) else {
                return Err(self.error_at(
                    ctes[at].alias.name.span,
                    sqlstate::FEATURE_NOT_SUPPORTED,
                    "mutual recursion between WITH items is not implemented",
                ));
            };
            ctes.swap(at, at + next);
            waiting.swap(at, at + next);
        }
        Ok(ctes)
    }

    pub(super) fn cte_columns(
        &self,
        cte: &ast::Cte,
        name: &str,
        output: &[(ColId, OutputColumn)],
    ) -> SqlResult<Vec<(String, SqlType)>> {
        let aliases = &cte.alias.columns;
        if aliases.len() > output.len() {
            return Err(self.error_at(
                cte.alias.name.span,
                sqlstate::INVALID_COLUMN_REFERENCE,
                format!(
                    "WITH query \"{name}\" has {} columns available but {} columns specified",
                    output.len(),
                    aliases.len()
                ),
            ));
        }

        // `WITH t (a)` may name only the first columns.
        let named = |i, column: &OutputColumn| (aliased(aliases, i, &column.name), column.ty);
        Ok(output.iter().enumerate().map(|(i, (_, c))| named(i, c)).collect())
    }
}

pub(super) fn inner<'s>(scope: &'s Scope<'s>) -> Scope<'s> {
    Scope { items: Vec::new(), ..*scope }
}

pub(crate) fn is_write(query: &ast::Query) -> bool {
    matches!(*query.body, SetExpr::Dml(_))
}

fn write_below_top() -> SqlError {
    let message = "WITH clause containing a data-modifying statement must be at the top level";
    SqlError::not_supported(message)
}

/// The relations that a WITH query reads by plain names, those of its own WITH clause left out.
fn reads(cte: &ast::Cte) -> BTreeSet<String> {
    let mut names = grammar::relations_read(&cte.query);
    for own in cte.query.with.iter().flat_map(|with| &with.cte_tables) {
        names.remove(&fold(&own.alias.name));
    }
    names
}

// References to WITH queries in FROM.

impl Binder<'_> {
    /// A reference to a WITH query in FROM.
    pub(super) fn cte_reference(
        &mut self,
        name: &str,
        alias: &str,
        table_alias: Option<&ast::TableAlias>,
        span: Span,
    ) -> SqlResult<Option<(LogicalPlan, Item)>> {
        // The innermost WITH query of a name hides the others.
        let Some(at) = self.ctes.iter().rposition(|e| e.name == name) else {
            return Ok(None);
        };
        let entry = self.ctes[at].clone();
        self.ctes[at].is_read = true;
        if !entry.readable {
            return Err(self.error_at(
                span,
                sqlstate::FEATURE_NOT_SUPPORTED,
                format!("WITH query \"{name}\" does not have a RETURNING clause"),
            ));
        }

        let (columns, visible) = self.reference_columns(&entry, alias, alias_columns(table_alias));

        let item =
            Item { unlockable: Some("a WITH query"), ..Item::new(alias.to_owned(), visible) };
        self.record_reference(|| Source::Cte(name.to_owned()), table_alias, &item, None);
        let reference = |cte| LogicalPlan::CteRef {
            cte,
            name: name.to_owned(),
            columns,
            rows: None,
            group: None,
        };
        let rel = match self.bind_again(&entry, at)? {
            // As a WITH query of its own, the copy is out of the reach of FOR UPDATE.
            Some(copy) => {
                LogicalPlan::With { body: Box::new(reference(copy.cte)), ctes: vec![copy] }
            }
            None => reference(entry.cte),
        };
        Ok(Some((rel, item)))
    }

    /// A copy of a NOT MATERIALIZED query that is read already, so that the conditions of each reader reach its tables.
    /// `at`: its place among the WITH queries in sight.
    fn bind_again(&mut self, entry: &CteEntry, at: usize) -> SqlResult<Option<Cte>> {
        let may_copy = entry.is_read && self.may_copy();
        let Some(query) = entry.repeated.as_ref().filter(|_| may_copy) else { return Ok(None) };
        let cte = self.new_cte_number();

        // It sees only the queries in front of it.
        let later = self.ctes.split_off(at);
        let bound = plan::walk::deep(|| self.query_within(&query.query, &query.scopes, None));
        self.ctes.extend(later);
        let BoundQuery { rel, output, .. } = bound?;
        let (name, columns) = (entry.name.clone(), column_ids(&output));
        Ok(Some(Cte { cte, name, rel, columns, is_materialized: false }))
    }

    fn query_within(
        &mut self,
        query: &ast::Query,
        scopes: &[(Vec<Item>, usize)],
        outer: Option<&Scope<'_>>,
    ) -> SqlResult<BoundQuery> {
        let Some(((items, level), rest)) = scopes.split_last() else {
            return self.query(query, outer.unwrap_or(&Scope::default()));
        };
        let scope = Scope { items: items.clone(), outer, level: *level };
        plan::walk::deep(|| self.query_within(query, rest, Some(&scope)))
    }

    /// Columns for a reference to a WITH query, with their places in its rows, and what names see
    /// of them.
    fn reference_columns(
        &mut self,
        entry: &CteEntry,
        alias: &str,
        column_aliases: &[ast::TableAliasColumnDef],
    ) -> (Vec<(ColId, usize)>, Vec<ScopeColumn>) {
        // Each reference has columns of its own, as a query may join a WITH query to itself.
        let mut columns = Vec::with_capacity(entry.columns.len());
        let mut visible = Vec::with_capacity(entry.columns.len());
        for (i, (column, ty)) in entry.columns.iter().enumerate() {
            let column = aliased(column_aliases, i, column);
            let id = self.new_column_of(alias, &column, *ty);
            columns.push((id, i));
            visible.push(ScopeColumn::new(column, id, *ty));
        }

        // The step may name the columns of SEARCH and CYCLE, but `*` leaves them out.
        for (i, (column, ty)) in (entry.columns.len()..).zip(&entry.carried) {
            let id = self.new_column(column, *ty);
            columns.push((id, i));
            let name = column.clone();
            visible.push(ScopeColumn { name, id, ty: *ty, merged: false, system: true });
        }
        (columns, visible)
    }
}
