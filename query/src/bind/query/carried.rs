//! The columns that SEARCH and CYCLE add to a recursive query: their names, and their values in its
//! base.

use super::BoundQuery;
use super::search::Growing;
use crate::bind::Binder;
use crate::bind::make_expr::int8;
use crate::bind::scope::{Scope, fold};
use crate::plan::expr::{Expr, ExprKind};
use grammar::node::{Cycle, Search};
use sqlparser::ast::{self, Ident};
use types::{SqlResult, SqlType, oid, sqlstate};

/// A column that rows carry along.
pub(super) struct Carried {
    pub(super) name: String,
    /// Its value in the base, over the base's columns.
    pub(super) first: Expr,
    pub(super) what: What,
}

/// How a column goes on in the step.
pub(super) enum What {
    /// The way to a row, by these columns of it.
    Path(Vec<usize>),
    /// The number of steps to a row and these columns of it.
    Level(Vec<usize>),
    /// One value where a row's columns are on the path already, else the other.
    Mark { columns: Vec<usize>, cycle: Expr, other: Expr },
}

impl Binder<'_> {
    /// The columns that these clauses add, as the step may name them. `*` does not stand for them there.
    pub(super) fn carried_columns(
        &mut self,
        query: &ast::Query,
    ) -> SqlResult<Vec<(String, SqlType)>> {
        let (search, cycle) = grammar::node::search_and_cycle(query);
        let mut out = Vec::new();
        if let Some(search) = &search {
            // DEPTH FIRST carries the whole path, BREADTH FIRST only the depth and the last row.
            let ty = if search.depth_first { oid::RECORD_ARRAY } else { oid::RECORD };
            out.push((fold(&search.column), SqlType::new(ty)));
        }
        if let Some(cycle) = &cycle {
            let (found, _) = self.cycle_values(cycle)?;
            out.push((fold(&cycle.mark), found.ty));
            out.push((fold(&cycle.path), SqlType::new(oid::RECORD_ARRAY)));
        }
        Ok(out)
    }

    pub(super) fn searched(
        &mut self,
        search: &Search,
        growing: &Growing<'_>,
        base: &BoundQuery,
    ) -> SqlResult<Carried> {
        let by = self.listed(&search.by, "search", growing)?;
        let name = self.new_name(&search.column, "search sequence", growing)?;
        let key = self.key_of(base, &by, None);

        // Sorted by this column, the rows come in the order of the search.
        Ok(match search.depth_first {
            true => Carried { name, first: path_of(key), what: What::Path(by) },
            false => {
                let first = self.key_of(base, &by, Some(int8(0)));
                Carried { name, first, what: What::Level(by) }
            }
        })
    }

    pub(super) fn cycle(
        &mut self,
        cycle: &Cycle,
        growing: &Growing<'_>,
        base: &BoundQuery,
    ) -> SqlResult<[Carried; 2]> {
        let columns = self.listed(&cycle.columns, "cycle", growing)?;
        let mark = self.new_name(&cycle.mark, "cycle mark", growing)?;
        let path = self.new_name(&cycle.path, "cycle path", growing)?;
        if mark == path {
            let message = "cycle mark column name and cycle path column name are the same";
            return Err(self.error_at(cycle.path.span, sqlstate::SYNTAX_ERROR, message));
        }

        let (found, other) = self.cycle_values(cycle)?;

        // The clause is printed with its values only if the text has them.
        if cycle.values.is_some() {
            self.record_cycle_values(&found, &other);
        }

        // The path of a row in the base begins with the row itself.
        let first = path_of(self.key_of(base, &columns, None));
        let what = What::Mark { columns: columns.clone(), cycle: found, other: other.clone() };
        Ok([
            Carried { name: mark, first: other, what },
            Carried { name: path, first, what: What::Path(columns) },
        ])
    }

    /// The mark of a row that closes a cycle, and that of the others.
    fn cycle_values(&mut self, cycle: &Cycle) -> SqlResult<(Expr, Expr)> {
        let Some((found, other)) = &cycle.values else {
            return Ok((Expr::bool(true), Expr::bool(false)));
        };
        // The values are constants: no column is in sight.
        let scope = Scope::default();
        let values = vec![self.expr(found, &scope)?, self.expr(other, &scope)?];
        let (mut values, ty) = self.unify(values, "CYCLE")?;
        self.check_equality(ty, cycle.mark.span)?;
        let other = values.pop().unwrap_or_else(|| Expr::bool(false));
        let found = values.pop().unwrap_or_else(|| Expr::bool(true));
        Ok((found, other))
    }

    /// Positions of columns that a clause names.
    fn listed(
        &self,
        names: &[Ident],
        clause: &str,
        growing: &Growing<'_>,
    ) -> SqlResult<Vec<usize>> {
        let mut out = Vec::with_capacity(names.len());
        for ident in names {
            let name = fold(ident);
            let error = match growing.position(&name) {
                // `SEARCH DEPTH FIRST BY a, a` is an error.
                Some(at) if !out.contains(&at) => {
                    out.push(at);
                    continue;
                }
                Some(_) => (
                    sqlstate::DUPLICATE_COLUMN,
                    format!("{clause} column \"{name}\" specified more than once"),
                ),
                None => (
                    sqlstate::SYNTAX_ERROR,
                    format!("{clause} column \"{name}\" not in WITH query column list"),
                ),
            };
            return Err(self.error_at(ident.span, error.0, error.1));
        }

        Ok(out)
    }

    /// The name of a new column, which no other may have.
    fn new_name(&self, ident: &Ident, what: &str, growing: &Growing<'_>) -> SqlResult<String> {
        let name = fold(ident);
        if growing.position(&name).is_none() {
            return Ok(name);
        }
        let message =
            format!("{what} column name \"{name}\" already used in WITH query column list");
        Err(self.error_at(ident.span, sqlstate::SYNTAX_ERROR, message))
    }
}

/// `ARRAY[key]`
pub(super) fn path_of(key: Expr) -> Expr {
    Expr::new(ExprKind::Array(vec![key], false), SqlType::new(oid::RECORD_ARRAY))
}
