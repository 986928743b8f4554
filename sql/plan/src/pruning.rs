//! Partition pruning: which keys conditions allow, and whether a partition can hold one of them. The same test runs over
//! constants when a statement is planned, and over all other values when a scan begins.
//!
//! **What is not understood allows every key.**

use crate::bounds::{as_bound, is_time, key_compatible, tighter, value_of};
use crate::eval::{Env, eval_scalar};
use crate::expr::comparison::{Comparison, truth};
use crate::expr::equal::same_expr;
use crate::expr::{Expr, ExprKind};
use crate::partition::Limits;
use crate::walk::deep;
use std::ops::Bound::{self, Included, Unbounded};
use std::slice::from_ref;
use std::sync::Arc;
use types::collation::Rules;
use types::compare::cmp_as;
use types::{Datum, Oid, Settings, SqlResult, SqlType};

/// Lists and ORs multiply. One that would make more combinations than this is ignored.
const COMBINATIONS_MAX: usize = 1000;

/// Of a longer NOT IN only the first values count.
const EXCLUDED_MAX: usize = 100;

/// What one partitioned table says of the rows in a table below it.
#[derive(Clone, Debug)]
pub struct PartitionLevel {
    /// The partition key, over the columns of the scan.
    pub key: Vec<Expr>,
    pub limits: Arc<Limits>,
}

/// What conditions ask of the parts of a partition key.
#[derive(Clone, Debug)]
pub enum KeyTest {
    All(Vec<KeyTest>),
    Any(Vec<KeyTest>),
    Null {
        part: usize,
        is_negated: bool,
    },
    /// `part symbol ANY (values)`, or ALL. With `is_array` the only value has the others as elements.
    Compare {
        part: usize,
        symbol: &'static str,
        values: Vec<Expr>,
        is_array: bool,
        is_all: bool,
    },
}

/// Tells whether a value is known when the scan begins.
type IsKnown<'a> = &'a dyn Fn(&Expr) -> bool;

impl PartitionLevel {
    /// True if constants alone show that no row satisfies all of these conditions.
    pub fn excludes(&self, conditions: &[Expr], settings: &Settings) -> bool {
        let test = self.constant_test(conditions);
        test.is_some_and(|test| {
            matches!(test.excludes(&self.limits, &Env::bare(settings)), Ok(true))
        })
    }

    /// The test that constants alone make.
    pub fn constant_test(&self, conditions: &[Expr]) -> Option<KeyTest> {
        self.all(conditions, None)
    }

    /// The test for the beginning of a scan; `None` if the conditions say nothing of the key.
    pub fn test(&self, conditions: &[Expr], is_known: IsKnown<'_>) -> Option<KeyTest> {
        self.all(conditions, Some(is_known))
    }

    fn all(&self, conditions: &[Expr], is_known: Option<IsKnown<'_>>) -> Option<KeyTest> {
        let tests: Vec<_> = conditions.iter().filter_map(|one| self.one(one, is_known)).collect();
        (!tests.is_empty()).then_some(KeyTest::All(tests))
    }

    fn one(&self, condition: &Expr, is_known: Option<IsKnown<'_>>) -> Option<KeyTest> {
        deep(|| match &condition.kind {
            ExprKind::And(parts) => self.all(parts, is_known),
            ExprKind::Or(arms) => {
                // No row may get to a subquery or a call in an arm.
                let is_known = is_known.filter(|_| !condition.waits());
                let tests = arms.iter().map(|arm| self.one(arm, is_known));
                tests.collect::<Option<_>>().map(KeyTest::Any)
            }
            ExprKind::IsNull(arg, is_negated)
                if !types::is_row_type(types::base_oid(arg.ty.oid)) =>
            {
                Some(KeyTest::Null { part: self.part(arg)?, is_negated: *is_negated })
            }

            _ => self.comparison(condition, is_known).or_else(|| {
                let (operand, value) = truth(condition);
                let (part, values) = (self.part(operand)?, vec![Expr::bool(value)]);
                Some(KeyTest::Compare { part, symbol: "=", values, is_array: false, is_all: false })
            }),
        })
    }

    fn comparison(&self, condition: &Expr, is_known: Option<IsKnown<'_>>) -> Option<KeyTest> {
        let is_value =
            |value: &Expr| value.as_const().is_some() || is_known.is_some_and(|test| test(value));
        let found = Comparison::of(condition, &is_value)?;
        let Comparison { symbol, is_array, is_all, value_type, .. } = found;
        let part = self.part(found.operand)?;

        let own = &self.limits.key.parts[part];
        let fits =
            key_compatible(own.ty.oid, value_type) || (is_time(own.ty.oid) && is_time(value_type));
        let is_comparable = match (found.rules, Rules::of(own.order)) {
            (None, None) => fits,
            (None, Some(rules)) => fits && matches!(symbol, "=" | "<>") && rules.is_deterministic(),
            (rules, other) => rules == other,
        };
        (is_comparable && (found.is_immutable || is_known.is_some())).then(|| KeyTest::Compare {
            part,
            symbol,
            values: found.values.to_vec(),
            is_array,
            is_all,
        })
    }

    fn part(&self, operand: &Expr) -> Option<usize> {
        self.key.iter().position(|own| same_expr(own.uncast(), operand.uncast()))
    }
}

/// Keys, by the values that each of their parts may have.
type Region = Vec<Values>;

impl KeyTest {
    /// True if no key within the limits passes.
    pub fn excludes(&self, limits: &Limits, env: &Env<'_>) -> SqlResult<bool> {
        Ok(self.regions(limits, env)?.is_empty())
    }

    /// The keys within the limits that may pass.
    pub(crate) fn regions(&self, limits: &Limits, env: &Env<'_>) -> SqlResult<Vec<Region>> {
        self.narrow(vec![vec![Values::Any; limits.key.parts.len()]], limits, env)
    }

    /// How many comparisons and NULL tests it has.
    pub fn size(&self) -> usize {
        deep(|| match self {
            KeyTest::All(tests) | KeyTest::Any(tests) => tests.iter().map(KeyTest::size).sum(),
            KeyTest::Null { .. } | KeyTest::Compare { .. } => 1,
        })
    }

    /// What is left of some regions.
    fn narrow(
        &self,
        regions: Vec<Region>,
        limits: &Limits,
        env: &Env<'_>,
    ) -> SqlResult<Vec<Region>> {
        deep(|| match self {
            _ if regions.is_empty() => Ok(regions),
            KeyTest::All(tests) => {
                tests.iter().try_fold(regions, |left, test| test.narrow(left, limits, env))
            }
            KeyTest::Any(arms) if are_too_many(&regions, arms.len()) => Ok(regions),
            KeyTest::Any(arms) => {
                let left = arms.iter().map(|arm| arm.narrow(regions.clone(), limits, env));
                Ok(left.collect::<SqlResult<Vec<_>>>()?.concat())
            }
            KeyTest::Null { part, is_negated } => {
                let values =
                    if *is_negated { Values::Between(Unbounded, Unbounded) } else { Values::Null };
                Ok(restrict(regions, *part, &[values], limits))
            }

            KeyTest::Compare { part, symbol, values, is_array, is_all } => {
                let values: SqlResult<Vec<_>> =
                    values.iter().map(|one| eval_scalar(one, env)).collect();
                let values = match values {
                    // The scan reports it, if a row gets there.
                    Err(error) if matches!(&error.code.0[..2], "22" | "23" | "3F" | "42") => {
                        return Ok(regions);
                    }
                    other => other?,
                };
                let values = match &values[..] {
                    [Datum::Array(array)] if *is_array => &array.values[..],
                    other => other,
                };

                let ty = limits.key.parts[*part].compared_as();
                let by = |regions: Vec<Region>, values: &[Datum]| {
                    let sets =
                        values.iter().flat_map(|value| passing(symbol, value, ty, env.settings));
                    restrict(regions, *part, &sets.flatten().collect::<Vec<_>>(), limits)
                };
                Ok(match *is_all {
                    true => values.iter().take(EXCLUDED_MAX).map(from_ref).fold(regions, by),
                    false => by(regions, values),
                })
            }
        })
    }

    /// The value that a part has to equal.
    pub(crate) fn only_value(&self, wanted: usize) -> Option<&Expr> {
        match self {
            KeyTest::All(tests) => tests.iter().find_map(|test| test.only_value(wanted)),
            KeyTest::Compare { part, symbol: "=", values, is_array: false, .. }
                if *part == wanted && values.len() == 1 =>
            {
                values.first()
            }
            _ => None,
        }
    }

    /// Whether a node of one of its values passes a test.
    pub fn any(&self, test: &dyn Fn(&Expr) -> bool) -> bool {
        deep(|| match self {
            KeyTest::All(tests) | KeyTest::Any(tests) => tests.iter().any(|own| own.any(test)),
            KeyTest::Null { .. } => false,
            KeyTest::Compare { values, .. } => values.iter().any(|value| value.any(test)),
        })
    }
}

fn are_too_many(regions: &[Region], factor: usize) -> bool {
    regions.len() > 1 && factor > 1 && regions.len() * factor > COMBINATIONS_MAX
}

/// The regions in which one part is among some sets, as far as they meet the limits.
fn restrict(regions: Vec<Region>, part: usize, sets: &[Values], limits: &Limits) -> Vec<Region> {
    if are_too_many(&regions, sets.len()) {
        return regions;
    }

    let (mut left, ty) = (Vec::new(), limits.key.parts[part].compared_as());
    for mut region in regions {
        let before = region[part].clone();
        for common in sets.iter().filter_map(|set| before.intersect(set, ty)) {
            region[part] = common;
            if limits.may_hold(&region) {
                left.push(region.clone());
            }
        }
    }
    left
}

/// The values of a type that may pass a comparison with one.
fn passing(symbol: &str, value: &Datum, ty: SqlType, settings: &Settings) -> [Option<Values>; 2] {
    let bound = |is_low: bool| as_bound(value.clone(), symbol.ends_with('='), ty, is_low, settings);
    let below = || bound(false).map(|high| Values::Between(Unbounded, high));
    let above = || bound(true).map(|low| Values::Between(low, Unbounded));
    match symbol {
        "=" => [bound(true).zip(bound(false)).map(|(low, high)| Values::Between(low, high)), None],
        "<>" => [below(), above()],
        "<" | "<=" => [below(), None],
        _ => [above(), None],
    }
}

/// The values that a part of a key may have.
#[derive(Clone)]
pub(crate) enum Values {
    /// NULL too.
    Any,
    Null,
    Between(Bound<Datum>, Bound<Datum>),
}

impl Values {
    pub(crate) fn has_null(&self) -> bool {
        !matches!(self, Values::Between(..))
    }

    /// For a value that is not NULL.
    pub(crate) fn contains(&self, value: &Datum, ty: Oid) -> bool {
        let Values::Between(low, high) = self else { return matches!(self, Values::Any) };
        let value = Included(value.clone());
        has_room(low, &value, ty) && has_room(&value, high, ty)
    }

    /// The value, if there is no other.
    pub(crate) fn single(&self, ty: Oid) -> Option<Datum> {
        match self {
            Values::Null => Some(Datum::Null),
            Values::Between(Included(low), Included(high)) if cmp_as(ty, low, high).is_eq() => {
                Some(low.clone())
            }
            _ => None,
        }
    }

    /// `None` if they have none in common.
    fn intersect(&self, other: &Values, ty: SqlType) -> Option<Values> {
        match (self, other) {
            (Values::Any, values) | (values, Values::Any) => Some(values.clone()),
            (Values::Null, Values::Null) => Some(Values::Null),
            (Values::Between(low, high), Values::Between(from, to)) => {
                let low = tighter(low.clone(), from.clone(), ty, true);
                let high = tighter(high.clone(), to.clone(), ty, false);
                has_room(&low, &high, ty.oid).then_some(Values::Between(low, high))
            }
            _ => None,
        }
    }
}

fn has_room(low: &Bound<Datum>, high: &Bound<Datum>, ty: Oid) -> bool {
    value_of(low).zip(value_of(high)).is_none_or(|(from, to)| {
        let order = cmp_as(ty, from, to);
        order.is_lt() || (order.is_eq() && matches!((low, high), (Included(_), Included(_))))
    })
}
