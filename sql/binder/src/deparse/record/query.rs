//! What the printer wants to know of the clauses of a query: see [`crate::deparse::record`].

use crate::Binder;
use crate::deparse::tree::{
    Body, Cte, CtePart, Distinct, Form, FromItem, Group, Select, WindowForm,
};
use crate::expr::SortOrder;
use crate::query::OutputExpr;
use crate::query::output_reference::Place;
use crate::scope::{Scope, fold};
use grammar::ast::{self, GroupingElement};
use grammar::keywords::Quoting;
use plan::OutputColumn;
use plan::expr::{ColId, Expr, ExprKind};
use types::{Datum, SqlResult};

/// A SELECT while it is bound.
pub(crate) struct SelectParts<'s> {
    pub(crate) select: &'s ast::Select,
    pub(crate) query: Option<&'s ast::Query>,
    pub(crate) outputs: &'s [OutputExpr],
    pub(crate) named: &'s [(ColId, OutputColumn)],
    pub(crate) scope: &'s Scope<'s>,
}

impl SelectParts<'_> {
    /// The expression that a place stands for.
    fn expr_at(&self, place: &Place) -> Expr {
        match place {
            Place::Hidden(expr) => expr.clone(),
            Place::Output(id) => {
                let at = self.named.iter().position(|(named, _)| named == id).unwrap_or(0);
                self.outputs[at].expr.clone()
            }
        }
    }
}

impl Binder<'_> {
    /// Records a SELECT with its ORDER BY and locks, before GROUP BY changes its expressions.
    pub(crate) fn record_select(
        &mut self,
        parts: SelectParts<'_>,
        from: Vec<FromItem>,
        filter: Option<Expr>,
        having: Option<Expr>,
        keys: &[(Place, SortOrder)],
        distinct_on: Option<&[Place]>,
    ) -> SqlResult<()> {
        let distinct = match (&parts.select.distinct, distinct_on) {
            (Some(ast::Distinct::On(_)), Some(places)) => {
                Distinct::On(places.iter().map(|place| parts.expr_at(place)).collect())
            }
            (Some(ast::Distinct::Distinct), _) => Distinct::Yes,
            _ => Distinct::No,
        };

        // The plan has only grouping sets, so ROLLUP and CUBE are taken from the text once more.
        let groups = self.written_groups(&parts.select.group_by, false, &parts)?;
        let locks = locks(parts.query, &from, self.quoting());
        let select = Select {
            distinct,
            outputs: parts.outputs.iter().map(|o| (o.name.clone(), o.expr.clone())).collect(),
            from,
            filter,
            groups,
            has_distinct_sets: parts.select.group_distinct,
            having,
            windows: self.named_windows(parts.select),
        };
        self.record_body(|| Body::Select(Box::new(select)));

        // `ORDER BY 1` is printed with the expression that it means.
        let key = |(place, order): &(Place, SortOrder)| order.key(self, parts.expr_at(place));
        let order = keys.iter().map(key).collect();
        self.record_clause(|query| {
            query.order = order;
            query.locks = locks;
        });
        Ok(())
    }

    /// GROUP BY as it was written, ROLLUP and CUBE included.
    /// `is_nested`: within GROUPING SETS, where each item is a set.
    fn written_groups(
        &mut self,
        items: &[GroupingElement],
        is_nested: bool,
        parts: &SelectParts<'_>,
    ) -> SqlResult<Vec<Group>> {
        let mut groups = Vec::with_capacity(items.len());
        for item in items {
            // The printer needs the words. The plan has only the sets that they stand for.
            let (words, sets) = match item {
                GroupingElement::Sets(inner) => {
                    groups.push(Group::Nested(self.written_groups(inner, true, parts)?));
                    continue;
                }
                GroupingElement::Expr(_) if is_nested => {
                    let set = crate::query::group::sets_of(item)?.concat();
                    ("(", set.into_iter().map(|key| vec![key]).collect())
                }
                GroupingElement::Rollup(sets) => ("ROLLUP(", sets.clone()),
                GroupingElement::Cube(sets) => ("CUBE(", sets.clone()),
                GroupingElement::Empty => ("(", Vec::new()),
                // `GROUP BY (a, b)` means the same as `GROUP BY a, b`.
                GroupingElement::Expr(ast::Expr::Row { keyword: None, items }) => {
                    let items = self.written_group(items, parts)?;
                    groups.extend(items.into_iter().map(Group::One));
                    continue;
                }
                GroupingElement::Expr(item) => {
                    let items = self.written_group(std::slice::from_ref(item), parts)?;
                    groups.extend(items.into_iter().map(Group::One));
                    continue;
                }
            };

            let sets = sets.iter().map(|set| self.written_group(set, parts));
            groups.push(Group::Sets(words, sets.collect::<Result<_, _>>()?));
        }
        Ok(groups)
    }

    fn written_group(
        &mut self,
        items: &[ast::Expr],
        parts: &SelectParts<'_>,
    ) -> SqlResult<Vec<Expr>> {
        let mut out = Vec::with_capacity(items.len());
        for item in items {
            out.push(self.group_item(item, parts.outputs, parts.named, parts.scope)?.0);
        }
        Ok(out)
    }

    /// The windows of the WINDOW clause that are used, each by a call over it.
    fn named_windows(&self, select: &ast::Select) -> Vec<(String, ColId, WindowForm)> {
        let (Some(recorder), Some(level)) = (&self.recorder, self.levels.last()) else {
            return Vec::new();
        };
        let base_of = |name: &String| {
            let window = select.named_window.iter().find(|window| fold(&window.name) == *name)?;
            window.spec.window_name.as_ref().map(fold)
        };
        let window_of = |column: &ColId| match recorder.written.forms.get(column)? {
            Form::Window { window: Some(window), .. } => Some(window.clone()),
            _ => recorder.written.windows.get(column)?.base.clone(),
        };

        let used = select.named_window.iter().filter_map(|window| {
            let name = fold(&window.name);
            let mut calls = level.windows.iter().map(|call| call.column);
            let call = calls.find(|call| {
                std::iter::successors(window_of(call), base_of).any(|own| own == name)
            })?;
            Some((name, call, WindowForm::of(&window.spec)))
        });
        used.collect()
    }
}

/// FOR UPDATE and its kin: one clause for each table that is locked.
fn locks(query: Option<&ast::Query>, from: &[FromItem], quoting: Quoting) -> Vec<String> {
    let names: Vec<&str> = from
        .iter()
        .filter_map(|item| match item {
            FromItem::Reference(reference) => Some(reference.name.as_str()),
            FromItem::Join(_) => None,
        })
        .collect();

    // PostgreSQL prints one clause for each table.
    let mut out = Vec::new();
    for clause in query.map(|query| query.locks.as_slice()).unwrap_or_default() {
        let of: Vec<String> = clause.of.iter().map(|name| fold(name.last())).collect();
        let wait = match clause.nonblock {
            None => "",
            Some(ast::NonBlock::Nowait) => " NOWAIT",
            Some(ast::NonBlock::SkipLocked) => " SKIP LOCKED",
        };

        // `FOR UPDATE OF a` locks only the rows of a.
        let named = of.iter().map(String::as_str).filter(|name| names.contains(name));
        for name in if of.is_empty() { names.clone() } else { named.collect() } {
            let name = quoting.name(name);
            out.push(format!("{} OF {name}{wait}", clause.strength.name()));
        }
    }
    out
}

// How the WITH clause of a query was written.

impl Binder<'_> {
    pub(crate) fn record_cte(&mut self, cte: &ast::Cte) {
        let quoting = self.quoting();
        let Some(recorder) = &mut self.recorder else { return };
        let Some(query) = recorder.queries.pop() else { return };

        recorder.ctes.push(Cte {
            name: fold(&cte.alias.name),
            columns: cte.alias.columns.iter().map(|column| fold(&column.name)).collect(),
            is_materialized: cte.materialized,
            query,
            behind: behind(cte, recorder.cycle_values.take(), quoting),
        });
    }

    pub(crate) fn record_cycle_values(&mut self, again: &Expr, otherwise: &Expr) {
        if let Some(recorder) = &mut self.recorder {
            recorder.cycle_values = Some((again.clone(), otherwise.clone()));
        }
    }

    /// The WITH clause of the query that was begun last.
    pub(crate) fn record_with(&mut self, mark: usize, with: Option<&ast::With>) {
        let Some(recorder) = &mut self.recorder else { return };
        let ctes = recorder.ctes.split_off(mark);
        if let (Some(query), Some(with)) = (recorder.queries.last_mut(), with) {
            query.ctes = ctes;
            query.is_recursive = with.recursive;
        }
    }
}

/// SEARCH and CYCLE of a WITH query.
fn behind(cte: &ast::Cte, values: Option<(Expr, Expr)>, quoting: Quoting) -> Vec<CtePart> {
    let ast::Cte { search, cycle, .. } = cte;
    let name = |ident: &ast::Ident| quoting.name(&fold(ident));
    let names = |idents: &[ast::Ident]| idents.iter().map(name).collect::<Vec<_>>().join(", ");
    let mut out = Vec::new();

    if let Some(search) = search {
        let order = if search.depth_first { "DEPTH" } else { "BREADTH" };
        let (by, column) = (names(&search.by), name(&search.column));
        out.push(CtePart::Words(format!(" SEARCH {order} FIRST BY {by} SET {column}")));
    }

    if let Some(cycle) = cycle {
        let (columns, mark) = (names(&cycle.columns), name(&cycle.mark));
        out.push(CtePart::Words(format!(" CYCLE {columns} SET {mark}")));
        // True and false go without saying.
        let is_said = |(again, otherwise): &(Expr, Expr)| !is(again, true) || !is(otherwise, false);
        if let Some((again, otherwise)) = values.filter(is_said) {
            out.push(CtePart::Words(" TO ".to_owned()));
            out.push(CtePart::Value(again));
            out.push(CtePart::Words(" DEFAULT ".to_owned()));
            out.push(CtePart::Value(otherwise));
        }
        out.push(CtePart::Words(format!(" USING {}", name(&cycle.path))));
    }
    out
}

fn is(value: &Expr, wanted: bool) -> bool {
    matches!(value.kind, ExprKind::Const(Datum::Bool(value)) if value == wanted)
}
