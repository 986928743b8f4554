//! What is collected while the expressions of one query level are bound.

use super::clause::Clause;
use crate::scope::{Item, Scope};
use crate::{Binder, Stored};
use grammar::ast;
use plan::expr::equal::{Definition, Placeholders, same_expr_with};
use plan::expr::{ColId, Expr};
use plan::logical::{AggregateCall, FunctionSource, WindowCall};
use std::collections::BTreeSet;

/// What is collected while the expressions of one query level are bound.
#[derive(Default)]
pub(crate) struct Level {
    pub aggregates: Vec<(ColId, AggregateCall)>,
    /// Calls of `grouping` with their arguments.
    pub groupings: Vec<(ColId, Vec<Expr>)>,
    pub windows: Vec<WindowCall>,
    pub sets: Vec<(ColId, FunctionSource, Vec<Expr>)>,
    pub named_windows: Vec<ast::NamedWindowDefinition>,
    pub clause: Clause,
}

impl Level {
    fn definition(&self, column: ColId) -> Option<Definition<'_>> {
        if let Some((_, call)) = self.aggregates.iter().find(|(id, _)| *id == column) {
            return Some(Definition::Aggregate(call));
        }
        if let Some((_, args)) = self.groupings.iter().find(|(id, _)| *id == column) {
            return Some(Definition::Grouping(args));
        }
        self.windows.iter().find(|call| call.column == column).map(Definition::Window)
    }

    /// Whether the result of one of its aggregates is among these columns.
    pub(crate) fn has_aggregate_in(&self, used: &BTreeSet<ColId>) -> bool {
        self.aggregates.iter().any(|(column, _)| used.contains(column))
    }
}

impl Placeholders for Binder<'_> {
    fn definition(&self, column: ColId) -> Option<Definition<'_>> {
        let form = self
            .recorder
            .as_ref()
            .and_then(|recorder| recorder.plain_expr(column))
            .map(Definition::Expr);
        form.or_else(|| self.levels.iter().find_map(|level| level.definition(column)))
    }
}

impl Binder<'_> {
    /// True if two expressions of this level are the same, though each call of an aggregate has a column of its own.
    pub(crate) fn is_same_expr(&self, a: &Expr, b: &Expr) -> bool {
        same_expr_with(a, b, self)
    }

    /// Begins a query level with this clause.
    pub fn push_level(&mut self, clause: Clause) {
        self.levels.push(Level { clause, ..Level::default() });
    }

    /// Binds something in a query level of its own, which ends after an error too.
    pub fn in_level<T>(&mut self, clause: Clause, bind: impl FnOnce(&mut Self) -> T) -> T {
        self.push_level(clause);
        let bound = bind(self);
        self.levels.pop();
        bound
    }

    /// Binds something as another clause of the present query level.
    pub fn in_clause<T>(&mut self, clause: Clause, bind: impl FnOnce(&mut Self) -> T) -> T {
        let saved = self.enter(clause);
        let bound = bind(self);
        self.leave(saved);
        bound
    }

    /// The clause being bound.
    pub fn clause(&self) -> Clause {
        self.levels.last().map_or(Clause::None, |level| level.clause)
    }

    /// What the expression being bound is for, if the catalog keeps it.
    pub fn stored_clause(&self) -> Option<Stored> {
        let Clause::Stored(stored) = self.clause() else { return None };
        Some(stored)
    }

    /// Changes the clause being bound; returns the former one for [`Binder::leave`].
    pub fn enter(&mut self, clause: Clause) -> Clause {
        match self.levels.last_mut() {
            // No column can be read there at all, not even in the argument of an aggregate.
            Some(Level {
                clause: kept @ Clause::Stored(Stored::Default | Stored::Bound), ..
            }) => *kept,
            Some(level) => std::mem::replace(&mut level.clause, clause),
            None => {
                self.push_level(clause);
                Clause::None
            }
        }
    }

    /// How many aggregates, `grouping` calls, window functions and sets the query level has so far.
    pub fn level_marks(&self) -> [usize; 4] {
        self.levels.last().map_or([0; 4], |level| {
            let (aggregates, groupings) = (level.aggregates.len(), level.groupings.len());
            [aggregates, groupings, level.windows.len(), level.sets.len()]
        })
    }

    /// Forgets those that came later: the expression that they belong to is bound again.
    pub fn forget_after(&mut self, [aggregates, groupings, windows, sets]: [usize; 4]) {
        if let Some(level) = self.levels.last_mut() {
            level.aggregates.truncate(aggregates);
            level.groupings.truncate(groupings);
            level.windows.truncate(windows);
            level.sets.truncate(sets);
        }
    }

    /// An empty scope of the query level being bound.
    pub fn level_scope<'s>(&self, outer: &Scope<'s>) -> Scope<'s> {
        let level = self.levels.len().saturating_sub(1);
        Scope { items: Vec::new(), outer: outer.outer, level }
    }

    /// What RETURNING and ON CONFLICT see: these rows, and no query around them.
    pub fn write_scope(&self, items: Vec<Item>) -> Scope<'static> {
        Scope { items, outer: None, level: self.levels.len() }
    }

    /// Goes back to the former clause.
    pub fn leave(&mut self, clause: Clause) {
        if let Some(level) = self.levels.last_mut() {
            level.clause = clause;
        }
    }
}
