//! Functions that are nothing but window functions.

use crate::bind::Binder;
use crate::bind::castable::holds_records;
use crate::bind::expr::Args;
use crate::bind::expr::call_name::CallName;
use crate::bind::expr::plain_call::no_function;
use crate::bind::polymorphic::check_known;
use crate::bind::resolve::Choice;
use crate::bind::scope::Scope;
use crate::plan::expr::Expr;
use crate::plan::rel::WindowFunction;
use sqlparser::ast;
use std::ops::RangeInclusive;
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

impl Binder<'_> {
    pub(super) fn pure_window(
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
