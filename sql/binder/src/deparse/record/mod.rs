//! Records how a query was written while it is bound: the printer needs more than the plan says. It
//! is done on demand only, and a plan that was made meanwhile is never run: expressions with a
//! syntax of their own become columns in it, which stand for a [`Form`].

mod from;
pub(crate) mod query;
mod write;

use super::tree::{Body, Cte, DeparseInfo, Form, FromItem, Query, Special};
use crate::Binder;
use crate::expr::Args;
use crate::expr::arguments::Fit;
use crate::expr::host_call::gathered;
use crate::expr::resolve_call::AnyFunction;
use crate::make::function_call;
use crate::query::BoundQuery;
use functions::LABELLED;
use grammar::keywords::Quoting;
use plan::expr::equal::same_expr;
use plan::expr::{Callee, ColId, Expr, ExprKind};
use plan::logical::SetOpKind;
use types::{Datum, SqlResult, SqlType, oid};

/// What was recorded so far.
#[derive(Default)]
pub(crate) struct Recorder {
    pub(crate) written: DeparseInfo,
    /// Expressions that columns stand for, as they are bound otherwise.
    pub(super) plain: Vec<(ColId, Expr)>,
    /// The columns that names have meant, in the order of binding.
    pub(super) named: std::cell::RefCell<Vec<ColId>>,
    /// Queries that are complete and belong to nothing yet.
    pub(super) queries: Vec<Query>,
    /// The same of items of FROM.
    pub(super) from: Vec<FromItem>,
    /// The same of WITH queries.
    pub(crate) ctes: Vec<Cte>,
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

    fn quoting(&self) -> Quoting {
        Quoting {
            version: self.context.catalog.postgres_version(),
            ..Quoting::of(self.context.settings)
        }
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

    /// The inverse of [`Self::formed`].
    pub(crate) fn unformed(&self, expr: Expr) -> Expr {
        let mut plain = self.recorder.iter().flat_map(|recorder| &recorder.plain);
        let found =
            plain.find(|(known, _)| matches!(expr.kind, ExprKind::Column(id, _) if id == *known));
        found.map_or(expr, |(_, plain)| plain.clone())
    }

    /// What stands for a system column of the table reference with this first column, if the query is recorded.
    pub(crate) fn recorded_system_column(
        &mut self,
        first: ColId,
        name: &str,
        table: &str,
    ) -> Option<Expr> {
        let mut forms = self.recorder.as_ref()?.written.forms.iter();
        let known = forms.find(
            |(_, form)| matches!(form, Form::System(of, own, _) if *of == first && own == name),
        );
        let ty = SqlType::new(match name {
            "tableoid" => oid::OID,
            "ctid" => oid::TID,
            _ => oid::XID,
        });

        let id = known.map(|(id, _)| *id).unwrap_or_else(|| self.new_column("?form?", ty));
        self.record_form(id, || Form::System(first, name.to_owned(), table.to_owned()));
        Some(Expr::column(id, ty))
    }

    /// A call that is written with words between its arguments.
    pub(crate) fn special(&mut self, call: Expr, special: Special) -> Expr {
        let Some(args) = self.recorded_args(&call) else { return call };
        self.formed(call, || Form::Special(special, args))
    }

    /// The arguments of a call, if it is one and the printer wants to know them.
    pub(crate) fn recorded_args(&self, call: &Expr) -> Option<Vec<Expr>> {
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
    pub(crate) fn recorded_marks(&self) -> (usize, usize) {
        self.recorder.as_ref().map_or((0, 0), |recorder| (recorder.from.len(), recorder.ctes.len()))
    }

    pub(crate) fn take_from(&mut self, mark: usize) -> Vec<FromItem> {
        self.recorder.as_mut().map_or_else(Vec::new, |recorder| recorder.from.split_off(mark))
    }

    /// Begins a query with its body; the clauses around it follow.
    pub(crate) fn record_body(&mut self, body: impl FnOnce() -> Body) {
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
    pub(crate) fn record_clause(&mut self, add: impl FnOnce(&mut Query)) {
        if let Some(query) = self.recorder.as_mut().and_then(|recorder| recorder.queries.last_mut())
        {
            add(query);
        }
    }

    /// Makes one query of the last two. Literals get the types of the operation's columns.
    pub(crate) fn record_set_operation(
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
    pub(crate) fn record_subquery(&mut self, bound: &BoundQuery) {
        let Some(recorder) = &mut self.recorder else { return };
        if let (Some(query), Some((first, _))) = (recorder.queries.pop(), bound.output.first()) {
            recorder.written.queries.insert(*first, query);
        }
    }

    /// The subquery of one column is that of another one.
    pub(crate) fn record_same_subquery(&mut self, from: ColId, to: ColId) {
        if let Some(recorder) = &mut self.recorder
            && let Some(query) = recorder.written.queries.get(&from).cloned()
        {
            recorder.written.queries.insert(to, query);
        }
    }
}

impl Recorder {
    /// The expression that a column with a form stands for.
    pub(crate) fn plain_expr(&self, column: ColId) -> Option<&Expr> {
        self.plain.iter().find(|(id, _)| *id == column).map(|(_, expr)| expr)
    }

    /// True for expressions that read a column, and not only stand for something else.
    pub(crate) fn reads_columns(&self, expr: &Expr) -> bool {
        expr.any(&|part| match part.kind {
            ExprKind::Column(id, _) => {
                let plain = self.plain.iter().find(|(known, _)| *known == id);
                plain.is_none_or(|(_, plain)| self.reads_columns(plain))
            }
            _ => false,
        })
    }
}

// Calls as they were written, for those who print them: without the defaults of parameters, with names and with
// VARIADIC. A printed call means the same when it is read again.

/// What the arguments of a call look like.
pub(crate) struct WrittenArgs {
    /// The parameter of each argument, and the name that was written.
    places: Vec<(usize, Option<String>)>,
    /// The parameter that takes an array for any number of values.
    array: Option<usize>,
    /// Its values are not in an array yet.
    is_loose: bool,
}

impl WrittenArgs {
    pub(crate) fn of(function: &AnyFunction, fit: &Fit, args: &Args) -> WrittenArgs {
        let positional = args.positional();
        let name =
            |at: usize| at.checked_sub(positional).and_then(|at| args.names.get(at).cloned());
        let places = fit.places.iter().enumerate().map(|(at, place)| (*place, name(at)));

        // PostgreSQL prints `f(VARIADIC ARRAY[1, 2])` for `f(1, 2)`, which may mean another function one day. Only
        // VARIADIC "any" takes its values one by one.
        let is_repeated = fit.signature.expanded && function.types().last() != Some(&oid::ANY);
        let takes_array = args.variadic || is_repeated;
        let is_gathered = matches!(function, AnyFunction::Host(host) if host.code.is_some());
        WrittenArgs {
            places: places.collect(),
            array: takes_array.then(|| function.types().len().saturating_sub(1)),
            is_loose: is_repeated && !is_gathered,
        }
    }

    /// The arguments to print, of all that the call has.
    fn shown(&self, args: Vec<Expr>, quoting: Quoting) -> Vec<Expr> {
        let args = match self.array.filter(|_| self.is_loose) {
            Some(first) => gathered(args, first),
            None => args,
        };

        // Further values of a repeated parameter are in its array.
        let given = self.places.iter().filter_map(|(place, name)| {
            let variadic = if self.array == Some(*place) { "VARIADIC " } else { "" };
            let name = name.as_ref().map(|name| format!("{} => ", quoting.name(name)));
            let label = format!("{variadic}{}", name.unwrap_or_default());
            Some(labelled(label, args.get(*place)?.clone()))
        });
        given.collect()
    }
}

/// An argument with words in front of it.
pub(crate) fn labelled(label: String, value: Expr) -> Expr {
    if label.is_empty() {
        return value;
    }
    let ty = value.ty;
    let label = Expr::constant(Datum::Text(label.into()), SqlType::TEXT);
    function_call(&LABELLED, vec![label, value], ty)
}

impl Binder<'_> {
    /// A call that is recorded, with the arguments to print.
    pub(crate) fn with_written_args(&mut self, mut call: Expr, written: &WrittenArgs) -> Expr {
        let quoting = self.quoting();
        match &mut call.kind {
            ExprKind::Call(Callee::Function(_), args) | ExprKind::Host(_, args) => {
                *args = written.shown(std::mem::take(args), quoting);
            }
            // The call of a function that returns a set is one of the level.
            ExprKind::Column(column, _) => {
                let sets = self.levels.last().map_or(&[][..], |level| &level.sets[..]);
                let set = sets.iter().find(|(known, ..)| *known == *column).cloned();
                if let Some((column, function, args)) = set {
                    self.record_form(column, || Form::Set(function, written.shown(args, quoting)));
                }
            }
            _ => {}
        }
        call
    }
}
