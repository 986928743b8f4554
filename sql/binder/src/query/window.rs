//! Window functions.

use super::Clause;
use crate::Binder;
use crate::coerce::holds_records;
use crate::deparse::tree::{Form, FrameForm, WindowForm};
use crate::expr::aggregate::{OverRows, value_of};
use crate::expr::call::{CallName, is_aggregate, no_function};
use crate::expr::{Args, place_at};
use crate::make::is_among;
use crate::polymorphic::check_known;
use crate::resolve::Choice;
use crate::scope::{Scope, fold};
use grammar::ast::{self, Spanned, WindowFrameBound, WindowFrameUnits, WindowType};
use plan::expr::Expr;
use plan::expr::equal::same_expr;
use plan::logical::{
    AggregateCall, Frame, FrameBound, FrameUnit, SortKey, WindowCall, WindowFunction,
};
use std::ops::RangeInclusive;
use types::cast::CastContext;
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

/// A function with its arguments, FILTER and type.
type WindowedFunction = (WindowFunction, Vec<Expr>, Option<Expr>, SqlType);

impl Binder<'_> {
    pub fn window_call(
        &mut self,
        call: &ast::Function,
        name: &CallName,
        over: &WindowType,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let (column, over_rows) = self
            .over_window(name, over, scope, |binder| binder.window_function(call, name, scope))?;
        Ok(value_of(column, over_rows))
    }

    /// The column of a call over a window, and whatever else `function` has made while it bound the call.
    pub(crate) fn over_window<T>(
        &mut self,
        name: &CallName,
        over: &WindowType,
        scope: &Scope<'_>,
        function: impl FnOnce(&mut Self) -> SqlResult<(WindowedFunction, T)>,
    ) -> SqlResult<(Expr, T)> {
        let clause = self.clause();
        if !clause.allows_windows() {
            let code = match clause {
                Clause::AggregateArgument => sqlstate::GROUPING_ERROR,
                _ => sqlstate::WINDOWING_ERROR,
            };
            return Err(self.error_at(name.span, code, misplaced(clause)));
        }

        // A window function may not stand in the arguments of another one: the clause tells them
        // so.
        let bound = self.in_clause(Clause::WindowArgument, |binder| {
            let (called, rest) = function(binder)?;
            binder.window_parts(called, name, over, scope).map(|call| (call, rest))
        });
        let frame = frame_form(&self.window_spec(over)?);

        let (bound, rest) = bound?;
        let (column, ty) = (bound.column, bound.ty);
        if let (Some(recorder), WindowType::WindowSpec(spec)) = (&mut self.recorder, over) {
            recorder.written.windows.insert(column, WindowForm::of(spec));
        }
        self.record_form(column, || Form::Window {
            call: bound.clone(),
            name: name.name.clone(),
            window: match over {
                WindowType::NamedWindow(window) => Some(fold(window)),
                WindowType::WindowSpec(_) => None,
            },
            frame,
        });

        // An operator of the plan computes the call. The expression reads the column of its result.
        if let Some(level) = self.levels.last_mut() {
            level.windows.push(bound);
        }
        Ok((Expr::column(column, ty), rest))
    }

    /// What the plan computes for the call.
    fn window_parts(
        &mut self,
        (function, args, filter, ty): WindowedFunction,
        name: &CallName,
        over: &WindowType,
        scope: &Scope<'_>,
    ) -> SqlResult<WindowCall> {
        // Functions that return sets are allowed in PARTITION BY and ORDER BY, not in arguments.
        self.enter(Clause::WindowKeys);
        let spec = self.window_spec(over)?;
        let partition = self.partition_keys(&spec.partition_by, scope)?;
        let order = self.window_order(&spec.order_by, scope)?;
        self.enter(Clause::WindowArgument);
        let frame = self.frame(spec.window_frame.as_ref(), &order, scope)?;
        let column = self.new_column(&name.name, ty);
        Ok(WindowCall {
            column,
            function,
            user_aggregate: None,
            args,
            filter,
            partition,
            order,
            frame,
            ty,
        })
    }

    /// The function of the call with its arguments, FILTER and type, and what is left to do for an
    /// aggregate.
    fn window_function(
        &mut self,
        call: &ast::Function,
        name: &CallName,
        scope: &Scope<'_>,
    ) -> SqlResult<(WindowedFunction, OverRows)> {
        // Aggregates are window functions too: `sum(a) OVER ()`.
        let is_written = self.is_user_aggregate(name);
        if !is_written && !is_aggregate(call, name) {
            let (function, args, ty) = self.pure_window(call, name, scope)?;
            return Ok(((function, args, None, ty), None));
        }

        let (aggregate, over_rows) = self.aggregate_parts(call, name, is_written, scope)?;
        Ok((self.windowed(aggregate, !call.within_group.is_empty(), name)?, over_rows))
    }

    /// An aggregate as a window function.
    pub(crate) fn windowed(
        &self,
        aggregate: AggregateCall,
        is_ordered_set: bool,
        name: &CallName,
    ) -> SqlResult<WindowedFunction> {
        if let Some(message) = refused_over(is_ordered_set, &name.name, &aggregate) {
            return Err(self.error_at(name.span, sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        let function = WindowFunction::Aggregate(aggregate.function);
        Ok((function, aggregate.args, aggregate.filter, aggregate.ty))
    }

    fn partition_keys(
        &mut self,
        partition_by: &[ast::Expr],
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<Expr>> {
        let mut partition = Vec::with_capacity(partition_by.len());
        for expr in partition_by {
            let bound = self.expr(expr, scope)?;
            self.check_equality(bound.ty, expr.span())?;
            partition.push(self.decided(bound)?);
        }
        Ok(partition)
    }

    fn window_order(
        &mut self,
        order_by: &[ast::OrderByExpr],
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<SortKey>> {
        let mut order: Vec<SortKey> = Vec::with_capacity(order_by.len());
        for item in order_by {
            let key = self.sort_item(item, scope)?;

            // PostgreSQL drops a key that repeats another one. This matters to RANGE with an
            // offset, which allows a single key.
            if !order.iter().any(|known| same_expr(&known.expr, &key.expr)) {
                order.push(key);
            }
        }
        Ok(order)
    }
}

/// Why an aggregate is refused with OVER: PostgreSQL looks at the rows of a window in the window's order alone.
fn refused_over(is_ordered_set: bool, name: &str, aggregate: &AggregateCall) -> Option<String> {
    Some(if is_ordered_set {
        format!("OVER is not supported for ordered-set aggregate {name}")
    } else if aggregate.distinct {
        "DISTINCT is not implemented for window functions".to_owned()
    } else if !aggregate.order.is_empty() {
        "aggregate ORDER BY is not implemented for window functions".to_owned()
    } else {
        return None;
    })
}

/// Why a window function may not stand in a clause.
fn misplaced(clause: Clause) -> String {
    match clause {
        Clause::WindowArgument => "window function calls cannot be nested".to_owned(),
        Clause::AggregateArgument => {
            "aggregate function calls cannot contain window function calls".to_owned()
        }
        other => format!("window functions are not allowed in {}", other.words()),
    }
}

/// How the frame of a window was written.
fn frame_form(spec: &ast::WindowSpec) -> FrameForm {
    match spec.window_frame {
        None => FrameForm::Default,
        Some(ast::WindowFrame { end_bound: None, .. }) => FrameForm::Start,
        Some(_) => FrameForm::Between,
    }
}

/// The windows in the order in which PostgreSQL computes them. The last one leaves the rows in its own
/// order, in which they come where nothing else sorts them.
///
/// What is sorted by has a number: first the items of ORDER BY, then those of GROUP BY, then those of the
/// windows. A window with a higher number comes first, and of two that begin alike the longer one.
pub(super) fn in_order(mut windows: Vec<WindowCall>, sorted: Vec<Expr>) -> Vec<WindowCall> {
    let mut known: Vec<Expr> = Vec::with_capacity(sorted.len());
    let windows_by = windows.iter().flat_map(|call| {
        call.order.iter().map(|key| &key.expr).chain(&call.partition).cloned().collect::<Vec<_>>()
    });
    for expr in sorted.into_iter().chain(windows_by) {
        if !is_among(&expr, &known) {
            known.push(expr);
        }
    }

    let number = |expr: &Expr| known.iter().position(|other| same_expr(other, expr));
    let rank = |call: &WindowCall| {
        // Rows are sorted by the partition as by ascending keys.
        let mut rank: Vec<_> =
            call.partition.iter().map(|expr| (number(expr), false, false)).collect();
        for key in &call.order {
            let item = (number(&key.expr), key.desc, key.nulls_first);
            if !rank.contains(&item) {
                rank.push(item);
            }
        }
        rank
    };

    windows.sort_by_cached_key(|call| std::cmp::Reverse(rank(call)));
    windows
}

// The windows of calls, and those that WINDOW gives a name.

impl Binder<'_> {
    /// The window a call refers to, named windows filled in.
    fn window_spec(&self, over: &WindowType) -> SqlResult<ast::WindowSpec> {
        let count = self.levels.last().map_or(0, |level| level.named_windows.len());
        match over {
            WindowType::NamedWindow(name) => self.named_window(name, count),
            WindowType::WindowSpec(spec) => self.on_base(spec, count, true),
        }
    }

    /// A window with what it takes over from the one that it names first, one of the first `count` of
    /// WINDOW.
    fn on_base(
        &self,
        spec: &ast::WindowSpec,
        count: usize,
        is_call: bool,
    ) -> SqlResult<ast::WindowSpec> {
        let Some(name) = &spec.window_name else { return Ok(spec.clone()) };
        // Errors point at the parenthesis in front of the name.
        let place = self.position_before(name.span, "(");
        let base = self.named_window(name, count).map_err(|mut error| {
            if error.position == self.at(name.span) {
                error.position = place;
            }
            error
        })?;
        let refuse = |message: String| {
            Err(place_at(SqlError::new(sqlstate::WINDOWING_ERROR, message), place))
        };

        // A window may add to the one that it names, but not replace parts of it.
        if !spec.partition_by.is_empty() {
            return refuse(format!("cannot override PARTITION BY clause of window \"{name}\""));
        }
        if !spec.order_by.is_empty() && !base.order_by.is_empty() {
            return refuse(format!("cannot override ORDER BY clause of window \"{name}\""));
        }

        // A window with a frame can only be used as it is: `OVER w`.
        if base.window_frame.is_some() {
            let message = format!("cannot copy window \"{name}\" because it has a frame clause");
            let is_bare = is_call && spec.order_by.is_empty() && spec.window_frame.is_none();
            return refuse(message).map_err(|error: SqlError| match is_bare {
                true => error.with_hint("Omit the parentheses in this OVER clause."),
                false => error,
            });
        }

        // The named window provides what is left.
        let mut spec = spec.clone();
        spec.partition_by = base.partition_by;
        if spec.order_by.is_empty() {
            spec.order_by = base.order_by;
        }
        Ok(spec)
    }

    /// One of the first `count` windows of WINDOW.
    fn named_window(&self, name: &ast::Ident, count: usize) -> SqlResult<ast::WindowSpec> {
        let wanted = fold(name);
        let windows = self.levels.last().map_or(&[][..], |level| &level.named_windows);

        // A window can refer only to those in front of it.
        let at = windows[..count].iter().position(|window| fold(&window.name) == wanted);
        match at {
            Some(at) => self.on_base(&windows[at].spec, at, false),
            None => Err(self.error_at(
                name.span,
                sqlstate::UNDEFINED_OBJECT,
                format!("window \"{wanted}\" does not exist"),
            )),
        }
    }

    /// A definition shows its unused windows too, and depends on what they name. So each window gets a call that nothing reads.
    pub(super) fn keep_named_windows(
        &mut self,
        select: &ast::Select,
        scope: &Scope<'_>,
    ) -> SqlResult<()> {
        if (self.notes.is_some() || self.is_recording()) && !self.has_legacy_resolution() {
            for window in &select.named_window {
                let over = WindowType::NamedWindow(window.name.clone());
                let function = (WindowFunction::RowNumber, Vec::new(), None, SqlType::INT8);
                self.over_window(&CallName::built_in("row_number"), &over, scope, |_| {
                    Ok((function, ()))
                })?;
            }
        }
        Ok(())
    }

    /// Names of WINDOW are different.
    pub(super) fn check_named_windows(&self, select: &ast::Select) -> SqlResult<()> {
        for (at, window) in select.named_window.iter().enumerate() {
            let name = fold(&window.name);
            if select.named_window[..at].iter().any(|other| fold(&other.name) == name) {
                let message = format!("window \"{name}\" is already defined");
                return Err(self.error_at(window.name.span, sqlstate::WINDOWING_ERROR, message));
            }
        }
        Ok(())
    }
}

// Functions that are nothing but window functions.

impl Binder<'_> {
    fn pure_window(
        &mut self,
        call: &ast::Function,
        name: &CallName,
        scope: &Scope<'_>,
    ) -> SqlResult<(WindowFunction, Vec<Expr>, SqlType)> {
        let args = self.call_args(call, scope)?;
        let shown = Args::from(args.clone()).shown(name);
        let unknown = || no_function(&shown, Choice::None);

        // Only beside a default does a value without a type count as text.
        let takes_any = of_value(&name.name).is_some();
        if let Some(value) = args.first().filter(|_| takes_any && args.len() < 3) {
            check_known(&[oid::ANYELEMENT], &[value.ty.oid])?;
        }
        let args = self.window_args(&name.name, args).map_err(|error| {
            // Values that do not go together are arguments that no function has.
            match error.code.0.starts_with("42") {
                true => self.place(unknown(), name.span),
                false => error,
            }
        })?;

        // For each function: how many arguments it takes, and what it returns.
        let (function, counts, ty) = match (of_place(&name.name), of_value(&name.name)) {
            (Some(found), _) => found,
            (None, Some((function, counts))) => {
                let ty = args.first().map(|a| unlimited(a.ty)).ok_or_else(unknown)?;
                (function, counts, ty)
            }
            // The name means another function, or nothing.
            (None, None) => return Err(self.not_a_window(name, unknown())),
        };

        if !counts.contains(&args.len()) {
            return Err(self.place(unknown(), name.span));
        }
        self.note_called(functions::postgres::window_function(&name.name, args.len()));
        Ok((function, args, ty))
    }

    /// The error for a name that means another function, or nothing: `unknown`.
    fn not_a_window(&self, name: &CallName, unknown: SqlError) -> SqlError {
        if functions::lookup(&name.name).is_empty() {
            self.place(unknown, name.span)
        } else {
            self.error_at(
                name.span,
                sqlstate::WRONG_OBJECT_TYPE,
                format!(
                    "OVER specified, but {} is not a window function nor an aggregate \
                     function",
                    name.name
                ),
            )
        }
    }

    /// Offsets and counts are integers; a value and the default for it have a type in common.
    fn window_args(&mut self, name: &str, mut args: Vec<Expr>) -> SqlResult<Vec<Expr>> {
        let count = match name {
            "ntile" => Some(0),
            "lag" | "lead" | "nth_value" => Some(1),
            _ => None,
        };
        if let Some(arg) = count.and_then(|at| args.get_mut(at)) {
            self.convert_in_place(arg, SqlType::INT4)?;
        }

        // In `lag(value, offset, default)`, the default stands in for the value, so both need one
        // type.
        if let ("lag" | "lead", [_, _, _]) = (name, args.as_slice()) {
            let pair = vec![args.remove(0), args.remove(1)];
            let (mut pair, _) = self.unify(pair, "CASE")?;
            args.splice(0..0, pair.drain(..1));
            args.append(&mut pair);
        }
        args.into_iter().map(|arg| self.decided(arg)).collect()
    }
}

/// The type of what a function returns that takes any type: nothing says how long it may be.
fn unlimited(ty: SqlType) -> SqlType {
    // The modifiers of records tell their fields.
    if holds_records(ty.oid) { ty } else { SqlType::new(ty.oid) }
}

/// Functions of a row's place among the others: how many arguments they take, and what they return.
fn of_place(name: &str) -> Option<(WindowFunction, RangeInclusive<usize>, SqlType)> {
    use WindowFunction as W;
    Some(match name {
        "row_number" => (W::RowNumber, 0..=0, SqlType::INT8),
        "rank" => (W::Rank, 0..=0, SqlType::INT8),
        "dense_rank" => (W::DenseRank, 0..=0, SqlType::INT8),
        "percent_rank" => (W::PercentRank, 0..=0, SqlType::FLOAT8),
        "cume_dist" => (W::CumeDist, 0..=0, SqlType::FLOAT8),
        "ntile" => (W::Ntile, 1..=1, SqlType::INT4),
        _ => return None,
    })
}

/// Functions that return a value of some row, and how many arguments they take.
fn of_value(name: &str) -> Option<(WindowFunction, RangeInclusive<usize>)> {
    use WindowFunction as W;
    Some(match name {
        "lag" => (W::Lag, 1..=3),
        "lead" => (W::Lead, 1..=3),
        "first_value" => (W::FirstValue, 1..=1),
        "last_value" => (W::LastValue, 1..=1),
        "nth_value" => (W::NthValue, 2..=2),
        _ => return None,
    })
}

// The frame of a window: the rows around the current one that a function looks at.

impl Binder<'_> {
    fn frame(
        &mut self,
        frame: Option<&ast::WindowFrame>,
        order: &[SortKey],
        scope: &Scope<'_>,
    ) -> SqlResult<Frame> {
        // The SQL standard's default: from the first row to the last one that is equal to the
        // current row in ORDER BY.
        let Some(frame) = frame else {
            return Ok(Frame {
                unit: FrameUnit::Range,
                start: FrameBound::UnboundedPreceding,
                end: FrameBound::CurrentRow,
                exclude: None,
            });
        };
        let unit = unit_of(frame.units);

        if unit == FrameUnit::Groups && order.is_empty() {
            let message = "GROUPS mode requires an ORDER BY clause";
            return Err(SqlError::new(sqlstate::WINDOWING_ERROR, message));
        }
        let start = self.frame_bound(&frame.start_bound, unit, order, scope)?;
        let end = match &frame.end_bound {
            Some(bound) => self.frame_bound(bound, unit, order, scope)?,
            None => FrameBound::CurrentRow,
        };

        // A frame must not end before it starts.
        let Some(problem) = misordered(&start, &end) else {
            return Ok(Frame { unit, start, end, exclude: frame.exclusion });
        };
        Err(SqlError::new(sqlstate::WINDOWING_ERROR, problem))
    }

    fn frame_bound(
        &mut self,
        bound: &WindowFrameBound,
        unit: FrameUnit,
        order: &[SortKey],
        scope: &Scope<'_>,
    ) -> SqlResult<FrameBound> {
        // ROWS and GROUPS count, while RANGE adds the offset to the value that is sorted by.
        let mut offset = |expr: &ast::Expr| match unit {
            FrameUnit::Rows => self.count(expr, "ROWS", scope),
            FrameUnit::Groups => self.count(expr, "GROUPS", scope),
            FrameUnit::Range => self.range_offset(expr, order, scope),
        };

        Ok(match bound {
            WindowFrameBound::CurrentRow => FrameBound::CurrentRow,
            WindowFrameBound::Preceding(None) => FrameBound::UnboundedPreceding,
            WindowFrameBound::Following(None) => FrameBound::UnboundedFollowing,
            WindowFrameBound::Preceding(Some(e)) => FrameBound::Preceding(offset(e)?),
            WindowFrameBound::Following(Some(e)) => FrameBound::Following(offset(e)?),
        })
    }

    /// The offset of a RANGE frame: of the type that is added to the values sorted by.
    fn range_offset(
        &mut self,
        ast: &ast::Expr,
        order: &[SortKey],
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        // `RANGE 5 PRECEDING` compares values, so there must be exactly one to compare.
        let [key] = order else {
            let error = SqlError::new(
                sqlstate::WINDOWING_ERROR,
                "RANGE with offset PRECEDING/FOLLOWING requires exactly one ORDER BY column",
            );
            return Err(place_at(error, self.position_before(ast.span(), "range")));
        };
        let key = key.expr.ty;
        let refused = |more: String| {
            let message = "RANGE with offset PRECEDING/FOLLOWING is not supported for column type";
            SqlError::not_supported(format!("{message} {}{more}", SqlType::new(key.oid)))
        };

        // PostgreSQL has one such type for each type of key: a date moves by an interval.
        let Some(ty) = offset_type(key) else {
            return Err(self.place(refused(String::new()), ast.span()));
        };

        let expr = self.expr(ast, scope)?;

        // PostgreSQL computes the offset once for all rows.
        self.check_no_variables(&expr, ast, "RANGE", scope)?;
        let from = expr.ty;
        match self.try_coerce(expr, ty, CastContext::Implicit)? {
            Some(expr) => Ok(expr),
            None => {
                let error = refused(format!(" and offset type {}", from.name()))
                    .with_hint("Cast the offset value to an appropriate type.");
                Err(self.place(error, ast.span()))
            }
        }
    }
}

/// Why a frame cannot have these bounds.
fn misordered(start: &FrameBound, end: &FrameBound) -> Option<&'static str> {
    Some(match (start, end) {
        (FrameBound::UnboundedFollowing, _) => "frame start cannot be UNBOUNDED FOLLOWING",
        (_, FrameBound::UnboundedPreceding) => "frame end cannot be UNBOUNDED PRECEDING",
        (FrameBound::CurrentRow, FrameBound::Preceding(_)) => {
            "frame starting from current row cannot have preceding rows"
        }
        (FrameBound::Following(_), FrameBound::Preceding(_) | FrameBound::CurrentRow) => {
            "frame starting from following row cannot have preceding rows"
        }
        _ => return None,
    })
}

fn unit_of(units: WindowFrameUnits) -> FrameUnit {
    match units {
        WindowFrameUnits::Rows => FrameUnit::Rows,
        WindowFrameUnits::Range => FrameUnit::Range,
        WindowFrameUnits::Groups => FrameUnit::Groups,
    }
}

/// The type of offsets in the order of values of this type.
fn offset_type(key: SqlType) -> Option<SqlType> {
    Some(match key.oid {
        oid::INT2 | oid::INT4 | oid::INT8 => SqlType::INT8,
        oid::FLOAT4 | oid::FLOAT8 => SqlType::FLOAT8,
        oid::NUMERIC => SqlType::NUMERIC,
        oid::DATE | oid::TIME | oid::TIMETZ | oid::TIMESTAMP | oid::TIMESTAMPTZ | oid::INTERVAL => {
            SqlType::INTERVAL
        }
        _ => return None,
    })
}
