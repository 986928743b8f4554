//! Which share of a table's rows conditions let pass, by what ANALYZE has found out.
//!
//! For example, `state = 'open' AND day >= '2024-12-01'`: the first is the share of a frequent value, the
//! second is the part of the known values above it, and both are multiplied as if they had nothing to do with
//! each other. Where CREATE STATISTICS has asked how columns go together, that counts
//! ([`extended`]). The formulas are PostgreSQL's, so that plans are alike.

mod extended;
mod histogram;
mod search;
mod variable;

pub(super) use extended::Object;
pub(crate) use search::{has_frequent_keys, search_selectivity};
pub(super) use variable::Variable;

use super::estimate::{default_selectivity, is_extension_match};
use crate::physical::{Restriction, Test};
use plan::expr::equal::same_expr;
use plan::expr::{Callee, Expr, ExprKind, turned};
use plan::logical::Get;
use std::collections::BTreeMap;
use types::{Datum, SqlType};
use variable::UNKNOWN_BOUND;

/// The share of rows between two bounds that are not known, or that contradict each other.
const UNKNOWN_RANGE: f64 = 0.005;

/// The share of a table's rows that all these conditions let pass.
pub fn selectivity(get: &Get, parts: &[Expr]) -> f64 {
    let parts: Vec<&Expr> = parts.iter().collect();
    Estimator { get, is_joint: true }.all(&parts)
}

/// Looks at the conditions on one table.
#[derive(Clone, Copy)]
struct Estimator<'a> {
    get: &'a Get,
    /// Uses what is known of several columns together.
    is_joint: bool,
}

/// `operand op value`: the value is the same for all rows of the table.
struct Comparison<'e> {
    operand: &'e Expr,
    symbol: &'static str,
    value: &'e Expr,
}

/// Bounds for the same column or expression.
struct Range<'e> {
    operand: &'e Expr,
    low: Option<f64>,
    high: Option<f64>,
}

impl<'a> Estimator<'a> {
    /// The share of rows for which all conditions are true.
    fn all(self, parts: &[&Expr]) -> f64 {
        if let [only] = parts {
            return self.one(only);
        }
        let mut done = vec![false; parts.len()];
        let mut share = 1.0;
        if self.uses_joint() {
            share =
                self.by_common(parts, &mut done, false) * self.by_dependencies(parts, &mut done);
        }

        // Both bounds of a column belong together: most rows above the lower one are above the upper one.
        let mut ranges: Vec<Range<'_>> = Vec::new();
        for (_, part) in pending(parts, &done) {
            let own = self.one(part);
            let bound = self.comparison(part).filter(|c| c.symbol.starts_with(['<', '>']));
            let Some(bound) = bound.filter(|c| c.symbol != "<>") else {
                share *= own;
                continue;
            };

            let known = ranges.iter().position(|range| same_expr(range.operand, bound.operand));
            let at = known.unwrap_or_else(|| {
                ranges.push(Range { operand: bound.operand, low: None, high: None });
                ranges.len() - 1
            });
            let side = match bound.symbol.starts_with('>') {
                true => &mut ranges[at].low,
                false => &mut ranges[at].high,
            };

            // Of `a > 1 AND a > 5`, the condition counts that fewer rows satisfy.
            *side = Some(side.map_or(own, |known| known.min(own)));
        }
        ranges.iter().fold(share, |share, range| share * self.between(range))
    }

    fn between(self, range: &Range<'_>) -> f64 {
        let (low, high) = match (range.low, range.high) {
            (Some(low), Some(high)) => (low, high),
            (Some(one), None) | (None, Some(one)) => return one,
            (None, None) => return 1.0,
        };
        if low == UNKNOWN_BOUND || high == UNKNOWN_BOUND {
            return UNKNOWN_RANGE;
        }

        // Each value is above the lower bound or below the upper one, and those between are both.
        let share = low + high - 1.0 + Variable::of(self.get, range.operand).nulls();
        match share {
            share if share > 0.0 => share,
            share if share < -0.01 => UNKNOWN_RANGE,
            _ => 1e-10,
        }
    }

    /// The share of rows for which any condition is true.
    fn any(self, parts: &[&Expr]) -> f64 {
        let mut done = vec![false; parts.len()];
        let common = if self.uses_joint() { self.by_common(parts, &mut done, true) } else { 0.0 };
        pending(parts, &done).map(|(_, part)| self.one(part)).fold(common, either)
    }

    /// The share of rows for which a condition is true.
    fn one(self, part: &Expr) -> f64 {
        if let Some(size) = part.sample_size().and_then(Expr::as_const) {
            return if let Datum::Float8(share) = size { *share } else { 1.0 };
        }
        let share = match &part.kind {
            ExprKind::Const(Datum::Bool(true)) => 1.0,
            ExprKind::Const(_) => 0.0,
            _ if let Some(share) = search::by_sample(self.get, part) => share,
            _ if is_extension_match(part) => default_selectivity(part),
            ExprKind::And(parts) => self.all(&parts.iter().collect::<Vec<_>>()),
            ExprKind::Or(parts) => self.any(&parts.iter().collect::<Vec<_>>()),
            ExprKind::Not(arg) => {
                // A comparison with NULL is neither true nor false.
                let nulls = self.comparison(arg).map_or(0.0, |c| self.variable(c.operand).nulls());
                1.0 - self.one(arg) - nulls
            }
            ExprKind::IsNull(arg, is_negated) if self.variable(arg).known.is_some() => {
                let nulls = self.variable(arg).nulls();
                if *is_negated { 1.0 - nulls } else { nulls }
            }
            ExprKind::IsBool { arg, value, negated } if self.variable(arg).known.is_some() => {
                self.truth(arg, *value, *negated)
            }
            ExprKind::InList { arg, list, negated, .. } => {
                let symbol = if *negated { "<>" } else { "=" };
                let values = list.iter().map(Expr::as_const);
                self.elements(arg, symbol, *negated, list.len(), values)
            }
            ExprKind::AnyAll { op, arg, array, all } => self.any_all(arg, op.symbol, array, *all),
            ExprKind::Distinct { args, negated, .. } if self.is_own(&args[0]) => {
                let equal = self.compared(&args[0], "=", args[1].as_const(), args[1].ty);
                if *negated { equal } else { 1.0 - equal }
            }
            ExprKind::Call(Callee::Operator(_), _) => match self.comparison(part) {
                Some(c) => self.compared(c.operand, c.symbol, c.value.as_const(), c.value.ty),
                None => default_selectivity(part),
            },
            _ if part.ty == SqlType::BOOL && self.variable(part).known.is_some() => {
                self.variable(part).equal_to(Some(&Datum::Bool(true)))
            }
            // Nothing is known of this boolean column.
            ExprKind::Column(..) => 0.5,
            _ => default_selectivity(part),
        };
        share.clamp(0.0, 1.0)
    }

    /// `operand IS [NOT] TRUE`, or FALSE.
    fn truth(self, arg: &Expr, value: bool, negated: bool) -> f64 {
        let variable = self.variable(arg);
        let yes = variable.equal_to(Some(&Datum::Bool(true)));

        // NULL is neither true nor false.
        let share = if value { yes } else { 1.0 - yes - variable.nulls() };
        if negated { 1.0 - share } else { share }
    }

    /// `operand op value`, where the value may not be known yet.
    fn compared(self, operand: &Expr, symbol: &str, value: Option<&Datum>, ty: SqlType) -> f64 {
        let variable = self.variable(operand);
        // `day < now()`: a bound may be of another type of times.
        let is_bound = matches!(symbol, "<" | "<=" | ">" | ">=");
        let near = value.filter(|_| is_bound).and_then(|value| variable.nearest(value));

        // Values of other types cannot be looked up.
        let value = value.filter(|value| variable.holds(ty) || matches!(value, Datum::Null));
        variable.compared(symbol, near.as_ref().or(value)).unwrap_or(match symbol {
            "~~" | "~~*" | "~" | "~*" => 0.005,
            "!~~" | "!~~*" | "!~" | "!~*" => 0.995,
            _ => 0.01,
        })
    }

    fn variable(self, operand: &Expr) -> Variable<'a> {
        Variable::of(self.get, operand)
    }

    /// True for what is computed from the table's columns.
    fn is_own(self, expr: &Expr) -> bool {
        expr.any(&|part| part.as_column().is_some_and(|id| self.get.has_column(id)))
    }

    fn comparison<'e>(self, part: &'e Expr) -> Option<Comparison<'e>> {
        let (op, a, b) = part.as_binary()?;
        match (self.is_own(a), self.is_own(b)) {
            (true, false) => Some(Comparison { operand: a, symbol: op.symbol, value: b }),
            (false, true) => {
                let symbol = if op.symbol == "<>" { "<>" } else { turned(op.symbol)? };
                Some(Comparison { operand: b, symbol, value: a })
            }
            _ => None,
        }
    }
}

/// The conditions that are not done yet, with their places.
fn pending<'e>(parts: &[&'e Expr], done: &[bool]) -> impl Iterator<Item = (usize, &'e Expr)> {
    parts.iter().copied().enumerate().filter(|(at, _)| !done[*at])
}

/// The share of rows that satisfy at least one of two conditions with these shares.
fn either(a: f64, b: f64) -> f64 {
    // Of independent conditions, as many rows satisfy both as the product says.
    a + b - a * b
}

// Comparisons with the elements of a list or an array.

impl Estimator<'_> {
    /// `operand op ANY (array)`, or ALL.
    fn any_all(self, operand: &Expr, symbol: &str, array: &Expr, is_all: bool) -> f64 {
        match &array.kind {
            ExprKind::Const(Datum::Array(array)) => {
                let values = array.values.iter().map(Some);
                self.elements(operand, symbol, is_all, array.values.len(), values)
            }
            // `x = ANY (NULL)` is true for no row.
            ExprKind::Const(_) => 0.0,
            _ => self.unknown_elements(operand, symbol, is_all),
        }
    }

    /// `operand op ANY (list)`, or ALL.
    fn elements<'v>(
        self,
        operand: &Expr,
        symbol: &str,
        is_all: bool,
        count: usize,
        values: impl Iterator<Item = Option<&'v Datum>>,
    ) -> f64 {
        let variable = self.variable(operand);

        // ALL begins with all rows, and ANY with none.
        let start = if is_all { 1.0 } else { 0.0 };
        let (mut share, mut apart): (f64, f64) = (start, start);
        for value in values.take(LISTED_MAX) {
            let own = variable.compared(symbol, value).unwrap_or(0.01);
            match is_all {
                true => (share, apart) = (share * own, apart + own - 1.0),
                false => (share, apart) = (either(share, own), apart + own),
            }
        }

        // No row has two of the values: their shares are added.
        let is_apart = symbol == if is_all { "<>" } else { "=" };
        if is_apart && (0.0..=1.0).contains(&apart) {
            share = apart;
        }

        // The elements that were left out count as much as the others.
        if !is_all && count > LISTED_MAX {
            share *= count as f64 / LISTED_MAX as f64;
        }
        share.min(1.0)
    }

    fn unknown_elements(self, operand: &Expr, symbol: &str, is_all: bool) -> f64 {
        let one = self.variable(operand).compared(symbol, None).unwrap_or(0.01);
        match is_all {
            true => one.powi(USUAL_ELEMENTS),
            false => 1.0 - (1.0 - one).powi(USUAL_ELEMENTS),
        }
    }
}

/// Of longer lists only the number of elements counts.
const LISTED_MAX: usize = 1000;

/// As many elements are expected in an array that is not known.
const USUAL_ELEMENTS: i32 = 10;

// The share of rows by what is asked of single columns.

/// The share of rows for conditions that restrict columns. `unknown_bound` is the one for a bound
/// whose value is not known.
pub fn restriction_selectivity<'r>(
    get: &Get,
    restrictions: impl Iterator<Item = &'r Restriction>,
    unknown_bound: f64,
) -> f64 {
    let mut share = 1.0;
    // The shares above the lower bound of each column and below the upper one.
    let mut ranges: BTreeMap<usize, (f64, f64)> = BTreeMap::new();

    for restriction in restrictions {
        let variable = Variable::at(get, restriction.position);
        let mut bound = |symbol: &str, value: &Expr| {
            let range = ranges.entry(restriction.position).or_insert((1.0, 1.0));
            match value.as_const().filter(|_| variable.known.is_some()) {
                Some(value) => {
                    let near = variable.nearest(value);
                    let part = variable.compared(symbol, near.as_ref().or(Some(value)));
                    let part = part.unwrap_or(unknown_bound);
                    let side = if symbol == ">=" { &mut range.0 } else { &mut range.1 };
                    *side = side.min(part);
                }
                None => share *= unknown_bound,
            }
        };
        match &restriction.test {
            Test::Low(value, _) => bound(">=", value),
            Test::High(value, _) => bound("<=", value),
            Test::Equal(values) => {
                let shares =
                    values.iter().take(LISTED_MAX).map(|v| variable.equal_to(v.as_const()));
                share *= shares.sum::<f64>().min(1.0);
            }
            Test::Same(values) => {
                let own = |value: &Expr| match value.is_null_const() && variable.known.is_some() {
                    true => variable.nulls(),
                    false => variable.equal_to(value.as_const()),
                };
                share *= values.iter().map(own).sum::<f64>().min(1.0);
            }
            Test::Present => share *= 1.0 - variable.nulls(),
            Test::EqualAny(array) => {
                share *= any_selectivity(&variable, array);
            }
        }
    }

    // Never nothing: the values may have changed since they were counted.
    share * ranges.values().map(|(low, high)| (low + high - 1.0).max(0.001)).product::<f64>()
}

/// The share of rows whose value is among the elements of an array.
fn any_selectivity(variable: &Variable<'_>, array: &Expr) -> f64 {
    let equal = match &array.kind {
        ExprKind::Const(Datum::Array(array)) => {
            let values = array.values.iter().take(LISTED_MAX);
            values.map(|value| variable.equal_to(Some(value))).sum::<f64>()
        }
        // The array is not known yet, so it counts as one of the usual length.
        _ => variable.equal_to(None) * f64::from(USUAL_ELEMENTS),
    };
    equal.min(1.0)
}

/// Whether it matters much which value a column has to equal: a few values have most of the rows.
pub fn is_skewed(get: &Get, position: usize) -> bool {
    Variable::at(get, position).is_skewed()
}
