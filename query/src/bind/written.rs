//! Records how a query was written while it is bound: the printer needs more than the plan says. It
//! is done on demand only, and a plan that was made meanwhile is never run: expressions with a
//! syntax of their own become columns in it, which stand for a [`Form`].

use super::Binder;
use super::query::BoundQuery;
use crate::plan::expr::{ColId, Expr, ExprKind};
use crate::plan::rel::SetOpKind;
use crate::plan::same::same_expr;
use crate::print::tree::{Body, Cte, Form, FromItem, Query, Special, Written};
use types::{SqlResult, SqlType, oid};

/// What was recorded so far.
#[derive(Default)]
pub(crate) struct Recorder {
    pub(crate) written: Written,
    /// Expressions that columns stand for, as they are bound otherwise.
    pub(super) plain: Vec<(ColId, Expr)>,
    /// Queries that are complete and belong to nothing yet.
    pub(super) queries: Vec<Query>,
    /// The same of items of FROM.
    pub(super) from: Vec<FromItem>,
    /// The same of WITH queries.
    pub(super) ctes: Vec<Cte>,
    /// The values of the CYCLE clause that was bound last: where a row comes again, and elsewhere.
    pub(super) cycle_values: Option<(Expr, Expr)>,
}

impl Recorder {
    /// The query that was bound last.
    pub(crate) fn pop_query(&mut self) -> Option<Query> {
        self.queries.pop()
    }
}

impl Binder<'_> {
    pub(crate) fn is_recording(&self) -> bool {
        self.recorder.is_some()
    }

    /// What stands for an expression while it is recorded: a column with a form. Equal expressions
    /// are one column, so that GROUP BY and DISTINCT find them.
    pub(crate) fn formed(&mut self, expr: Expr, form: impl FnOnce() -> Form) -> Expr {
        let Some(recorder) = &mut self.recorder else { return expr };
        let known = recorder.plain.iter().find(|(_, known)| same_expr(known, &expr));
        if let Some((id, _)) = known {
            return Expr::column(*id, expr.ty);
        }

        let id = self.new_column("?form?", expr.ty);
        let ty = expr.ty;
        if let Some(recorder) = &mut self.recorder {
            recorder.written.forms.insert(id, form());
            recorder.plain.push((id, expr));
        }
        Expr::column(id, ty)
    }

    /// A call that is written with words between its arguments.
    pub(crate) fn special(&mut self, call: Expr, special: Special) -> Expr {
        let Some(args) = self.recorded_args(&call) else { return call };
        self.formed(call, || Form::Special(special, args))
    }

    /// The arguments of a call, if it is one and the printer wants to know them.
    pub(super) fn recorded_args(&self, call: &Expr) -> Option<Vec<Expr>> {
        let (ExprKind::Call(_, args) | ExprKind::Host(_, args)) = &call.kind else { return None };
        self.is_recording().then(|| args.clone())
    }

    /// Says what a column stands for that the binder makes anyway.
    pub(crate) fn record_form(&mut self, column: ColId, form: impl FnOnce() -> Form) {
        if let Some(recorder) = &mut self.recorder {
            recorder.written.forms.insert(column, form());
        }
    }

    /// How many items of FROM and WITH belong to the queries around.
    pub(super) fn recorded_marks(&self) -> (usize, usize) {
        self.recorder.as_ref().map_or((0, 0), |recorder| (recorder.from.len(), recorder.ctes.len()))
    }

    pub(super) fn take_from(&mut self, mark: usize) -> Vec<FromItem> {
        self.recorder.as_mut().map_or_else(Vec::new, |recorder| recorder.from.split_off(mark))
    }

    /// Begins a query with its body; the clauses around it follow.
    pub(super) fn record_body(&mut self, body: impl FnOnce() -> Body) {
        if let Some(recorder) = &mut self.recorder {
            recorder.queries.push(Query {
                ctes: Vec::new(),
                is_recursive: false,
                body: body(),
                order: Vec::new(),
                limit: None,
                offset: None,
                with_ties: false,
                locks: Vec::new(),
            });
        }
    }

    /// Adds a clause to the query that was begun last.
    pub(super) fn record_clause(&mut self, add: impl FnOnce(&mut Query)) {
        if let Some(query) = self.recorder.as_mut().and_then(|recorder| recorder.queries.last_mut())
        {
            add(query);
        }
    }

    /// Makes one query of the last two. Literals get the types of the operation's columns.
    pub(super) fn record_set_operation(
        &mut self,
        (kind, all): (SetOpKind, bool),
        types: &[SqlType],
        columns: Vec<ColId>,
    ) -> SqlResult<()> {
        let Some(recorder) = &mut self.recorder else { return Ok(()) };
        let (Some(mut right), Some(mut left)) = (recorder.queries.pop(), recorder.queries.pop())
        else {
            return Ok(());
        };
        self.decide_outputs(&mut left, types)?;
        self.decide_outputs(&mut right, types)?;
        let (left, right) = (Box::new(left), Box::new(right));
        self.record_body(|| Body::SetOp { kind, all, left, right, columns });
        Ok(())
    }

    fn decide_outputs(&mut self, query: &mut Query, types: &[SqlType]) -> SqlResult<()> {
        let Body::Select(select) = &mut query.body else { return Ok(()) };

        // The plan has converted the literals of UNION, but what is printed has not changed yet.
        for ((_, expr), ty) in select.outputs.iter_mut().zip(types) {
            if expr.ty.oid == oid::UNKNOWN {
                self.convert_in_place(expr, *ty)?;
            }
        }
        Ok(())
    }

    /// Remembers a subquery of an expression by its first column.
    pub(super) fn record_subquery(&mut self, bound: &BoundQuery) {
        let Some(recorder) = &mut self.recorder else { return };
        if let (Some(query), Some((first, _))) = (recorder.queries.pop(), bound.output.first()) {
            recorder.written.queries.insert(*first, query);
        }
    }

    /// The subquery of one column is that of another one.
    pub(super) fn record_same_subquery(&mut self, from: ColId, to: ColId) {
        if let Some(recorder) = &mut self.recorder
            && let Some(query) = recorder.written.queries.get(&from).cloned()
        {
            recorder.written.queries.insert(to, query);
        }
    }
}

impl Recorder {
    /// True for expressions that read a column, and not only stand for something else.
    pub(super) fn reads_columns(&self, expr: &Expr) -> bool {
        expr.any(&|part| match part.kind {
            ExprKind::Column(id, _) => {
                let plain = self.plain.iter().find(|(known, _)| *known == id);
                plain.is_none_or(|(_, plain)| self.reads_columns(plain))
            }
            _ => false,
        })
    }
}
