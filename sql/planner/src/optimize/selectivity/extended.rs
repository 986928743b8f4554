//! Selectivity by extended statistics (CREATE STATISTICS).

use super::histogram::value_of_key;
use super::{Estimator, either, pending};
use crate::physical::column_of;
use plan::eval::{Env, eval_scalar};
use plan::expr::equal::same_expr;
use plan::expr::{Callee, Expr, ExprKind};
use plan::logical::Get;
use schema::{CommonTuple, JointStatistics};
use std::collections::BTreeSet;
use types::{Datum, Settings, SqlType};

// Conditions on several columns by the frequent combinations of their values.

/// What a statistics object knows, with its parts as this table reference names them.
pub(in crate::optimize) struct Object<'a> {
    pub(in crate::optimize) known: &'a JointStatistics,
    pub(in crate::optimize) parts: Vec<PartOf<'a>>,
}

/// A part of a statistics object.
pub(in crate::optimize) enum PartOf<'a> {
    /// A column, by its position in the table.
    Column(usize),
    Expression(&'a Expr),
}

impl<'a> Object<'a> {
    /// Those of a table that were looked at.
    pub(in crate::optimize) fn of(get: &'a Get) -> Vec<Object<'a>> {
        let Some(statistics) = &get.statistics else { return Vec::new() };

        // These are the expressions of all objects, one behind the other.
        let mut bound = get.expressions.as_slice();
        let mut expressions = Vec::new();
        for object in &get.table.statistics {
            let (own, rest) = bound.split_at(object.expressions.len().min(bound.len()));
            bound = rest;
            expressions.push((object.oid, own));
        }

        let object = |known: &'a JointStatistics| {
            let (_, own) = expressions.iter().find(|(oid, _)| *oid == known.object)?;
            let columns = known.columns.iter().map(|id| get.table.position(*id));
            let columns = columns.map(|at| at.map(PartOf::Column));
            let parts = columns.chain(own.iter().map(|expr| Some(PartOf::Expression(expr))));
            Some(Object { known, parts: parts.collect::<Option<_>>()? })
        };
        statistics.joint.iter().filter_map(object).collect()
    }

    /// Which of the parts an expression is.
    pub(in crate::optimize) fn part(&self, get: &Get, expr: &Expr) -> Option<usize> {
        let column = column_of(expr).and_then(|id| get.position(id));
        self.parts.iter().position(|part| match part {
            PartOf::Column(at) => column == Some(*at),
            PartOf::Expression(known) => same_expr(known, expr),
        })
    }
}

/// What a condition reads of a statistics object.
#[derive(Default)]
struct Reads {
    parts: BTreeSet<usize>,
    /// How many expressions it names.
    expressions: usize,
}

impl Reads {
    /// True for a condition on one column or expression alone.
    fn is_simple(&self) -> bool {
        self.parts.len() == 1 && self.expressions <= 1
    }
}

impl<'a> Estimator<'a> {
    fn has_joint(self) -> bool {
        self.get.statistics.as_ref().is_some_and(|known| !known.joint.is_empty())
    }

    /// Whether something is known of several columns together, and may be used.
    pub(super) fn uses_joint(self) -> bool {
        self.is_joint && self.has_joint()
    }

    /// An estimator that takes the columns as independent.
    fn independent(self) -> Estimator<'a> {
        Estimator { is_joint: false, ..self }
    }

    /// The share of rows for the conditions that statistics objects cover. They are marked as `done`.
    pub(super) fn by_common(self, parts: &[&Expr], done: &mut [bool], is_or: bool) -> f64 {
        let objects = Object::of(self.get);
        let mut share = if is_or { 0.0 } else { 1.0 };
        while let Some((object, covered)) = self.best(&objects, parts, done) {
            covered.iter().for_each(|(at, _)| done[*at] = true);
            let tuples = Tuples::of(object, self.get);
            if is_or {
                let own = self.any_of(&tuples, parts, &covered);
                share = either(share, own);
            } else {
                let own: Vec<&Expr> = covered.iter().map(|(at, _)| parts[*at]).collect();

                // This share takes the columns as independent. `combined` corrects it.
                let simple = self.independent().all(&own);
                let found = tuples.list.iter().filter(|t| own.iter().all(|p| tuples.passes(p, t)));
                share *= tuples.combined(simple, found);
            }
        }
        share
    }

    /// The object that covers most columns of the conditions that are left, and these conditions.
    fn best<'o>(
        self,
        objects: &'o [Object<'a>],
        parts: &[&Expr],
        done: &[bool],
    ) -> Option<(&'o Object<'a>, Vec<(usize, bool)>)> {
        let mut best: Option<(usize, &Object<'a>, Vec<(usize, bool)>)> = None;
        for object in objects.iter().filter(|object| !object.known.common.is_empty()) {
            let mut used = BTreeSet::new();
            let mut covered = Vec::new();
            for (at, part) in pending(parts, done) {
                let mut reads = Reads::default();
                if self.reads(object, part, &mut reads) && !reads.parts.is_empty() {
                    covered.push((at, reads.is_simple()));
                    used.append(&mut reads.parts);
                }
            }

            // Of two that cover as much the smaller one is closer.
            let is_better = best.as_ref().is_none_or(|(most, known, _)| {
                used.len() > *most || used.len() == *most && object.parts.len() < known.parts.len()
            });
            if used.len() >= 2 && is_better {
                best = Some((used.len(), object, covered));
            }
        }
        best.map(|(_, object, covered)| (object, covered))
    }

    /// Notes what a condition reads of an object; false if the object does not cover it.
    fn reads(self, object: &Object<'_>, part: &Expr, reads: &mut Reads) -> bool {
        let operand: &Expr = match &part.kind {
            ExprKind::And(parts) | ExprKind::Or(parts) => {
                // Each frequent combination is tested as a whole, so every part has to be covered.
                return parts.iter().all(|part| self.reads(object, part, reads));
            }
            ExprKind::Not(arg) => return self.reads(object, arg, reads),
            ExprKind::IsNull(arg, _) => arg,
            ExprKind::InList { arg, list, .. } => {
                let is_known = |e: &Expr| matches!(e.kind, ExprKind::Const(_));
                if !list.iter().all(is_known) {
                    return false;
                }
                arg
            }
            ExprKind::AnyAll { op, arg, array, .. } => {
                if !is_ordering(op.symbol) || !matches!(array.kind, ExprKind::Const(_)) {
                    return false;
                }
                arg
            }
            ExprKind::Call(Callee::Operator(_), _) => match self.comparison(part) {
                // The value of a parameter is not known yet, so no combination can be tested.
                Some(c) if !matches!(c.value.kind, ExprKind::Const(_)) => return false,
                Some(c) if !is_ordering(c.symbol) => return false,
                Some(c) => c.operand,
                None => part,
            },
            _ => part,
        };

        let Some(at) = object.part(self.get, operand) else { return false };
        reads.parts.insert(at);
        reads.expressions += usize::from(matches!(object.parts[at], PartOf::Expression(_)));
        true
    }

    /// P(A or B) = P(A) + P(B) - P(A and B), one condition after the other.
    fn any_of(self, tuples: &Tuples<'_>, parts: &[&Expr], covered: &[(usize, bool)]) -> f64 {
        let mut before: Vec<bool> = vec![false; tuples.list.len()];
        let (mut simple_before, mut share): (f64, f64) = (0.0, 0.0);
        for (at, is_simple) in covered {
            // These shares take the columns as independent. `combined` corrects them.
            let simple = self.independent().one(parts[*at]);
            let simple_both = simple_before * simple;
            simple_before = (simple_before + simple - simple_both).clamp(0.0, 1.0);

            let now: Vec<bool> =
                tuples.list.iter().map(|tuple| tuples.passes(parts[*at], tuple)).collect();
            let passing = |list: Vec<bool>| {
                tuples.list.iter().zip(list).filter(|(_, passes)| *passes).map(|(tuple, _)| tuple)
            };
            let both = now.iter().zip(&before).map(|(now, before)| *now && *before).collect();
            let own = match is_simple {
                true => simple,
                false => tuples.combined(simple, passing(now.clone())),
            };
            share = (share + own - tuples.combined(simple_both, passing(both))).clamp(0.0, 1.0);
            before.iter_mut().zip(&now).for_each(|(before, now)| *before |= now);
        }
        share
    }
}

fn is_ordering(symbol: &str) -> bool {
    matches!(symbol, "=" | "<>" | "<" | "<=" | ">" | ">=")
}

/// A frequent combination of values.
struct Tuple {
    values: Vec<Datum>,
    /// The share of rows that have it.
    share: f64,
    /// The share that would be expected if the values had nothing to do with each other.
    expected: f64,
}

/// All frequent combinations of an object.
struct Tuples<'o> {
    object: &'o Object<'o>,
    get: &'o Get,
    types: Vec<SqlType>,
    list: Vec<Tuple>,
    /// The share of rows that have any of them.
    total: f64,
    settings: Settings,
}

impl<'o> Tuples<'o> {
    fn of(object: &'o Object<'o>, get: &'o Get) -> Tuples<'o> {
        let ty = |part: &PartOf<'_>| match part {
            PartOf::Column(at) => get.table.columns[*at].ty,
            PartOf::Expression(expr) => expr.ty,
        };
        let types: Vec<SqlType> = object.parts.iter().map(ty).collect();
        let seen = f64::from(object.known.seen.max(1));
        let tuple = |common: &CommonTuple| {
            let read = |(key, ty): (&Vec<u8>, &SqlType)| value_of_key(key, *ty);
            Some(Tuple {
                values: common.keys.iter().zip(&types).map(read).collect::<Option<_>>()?,
                share: f64::from(common.rows) / seen,
                expected: common.alone.iter().map(|rows| f64::from(*rows) / seen).product(),
            })
        };
        let list: Vec<Tuple> = object.known.common.iter().filter_map(tuple).collect();
        let total = list.iter().map(|tuple| tuple.share).sum();
        Tuples { object, get, types, list, total, settings: Settings::default() }
    }

    /// A share without regard to how the columns go together, corrected by what is known of the frequent
    /// combinations.
    fn combined<'t>(&self, simple: f64, found: impl Iterator<Item = &'t Tuple>) -> f64 {
        let (share, expected) =
            found.fold((0.0, 0.0), |(share, expected), t| (share + t.share, expected + t.expected));

        // The condition may also hold for rows without a frequent combination, but there are only
        // so many of them.
        let others = (simple - expected).clamp(0.0, 1.0).min(1.0 - self.total);
        (share + others).clamp(0.0, 1.0)
    }

    /// Is a condition true for the combination?
    fn passes(&self, part: &Expr, tuple: &Tuple) -> bool {
        match &part.kind {
            ExprKind::And(parts) => return parts.iter().all(|part| self.passes(part, tuple)),
            ExprKind::Or(parts) => return parts.iter().any(|part| self.passes(part, tuple)),
            ExprKind::Not(arg) => return !self.passes(arg, tuple),
            _ => {}
        }

        // The values stand in place of what the object knows.
        let mut part = part.clone();
        self.fill(&mut part, tuple);
        matches!(eval_scalar(&part, &Env::bare(&self.settings)), Ok(Datum::Bool(true)))
    }

    fn fill(&self, expr: &mut Expr, tuple: &Tuple) {
        match self.object.part(self.get, expr) {
            Some(at) => *expr = Expr::constant(tuple.values[at].clone(), self.types[at]),
            None => expr.children_mut(&mut |child| self.fill(child, tuple)),
        }
    }
}

// Equalities on columns of which one decides on the other: `city = 'Rome' AND country = 'Italy'`.

/// Some columns decide on the last one.
struct Dependency {
    /// By their places among what the conditions compare.
    parts: Vec<usize>,
    /// The share of rows that go along with it.
    degree: f64,
}

impl Dependency {
    /// The number of columns decides first, then the share of rows.
    fn is_as_strong_as(&self, other: &Dependency) -> bool {
        let (own, others) = (self.parts.len(), other.parts.len());
        own > others || own == others && self.degree >= other.degree
    }
}

impl Estimator<'_> {
    /// The share of rows for conditions whose columns depend on each other. They are marked as `done`.
    pub(super) fn by_dependencies(self, parts: &[&Expr], done: &mut [bool]) -> f64 {
        let objects = Object::of(self.get);
        let (compared, places) = self.equated_operands(parts, done, &objects);

        // A dependency is between two columns at least.
        if compared.len() < 2 {
            return 1.0;
        }

        let found: Vec<Dependency> =
            objects.iter().flat_map(|object| self.dependencies(object, &compared)).collect();
        let chosen = strongest(&found, compared.len());
        if chosen.is_empty() {
            return 1.0;
        }

        let is_used = |at: &usize| chosen.iter().any(|dependency| dependency.parts.contains(at));
        let mut shares = vec![1.0; compared.len()];
        for place in (0..compared.len()).filter(is_used) {
            let own = places.iter().enumerate().filter(|(_, p)| **p == Some(place));
            let own: Vec<usize> = own.map(|(at, _)| at).collect();
            let conditions: Vec<&Expr> = own.iter().map(|at| parts[*at]).collect();
            own.iter().for_each(|at| done[*at] = true);
            shares[place] = self.independent().all(&conditions);
        }

        together(&chosen, shares)
    }

    /// What is compared by conditions that are not done, each once, and what each condition compares.
    fn equated_operands<'e>(
        self,
        parts: &[&'e Expr],
        done: &[bool],
        objects: &[Object<'_>],
    ) -> (Vec<&'e Expr>, Vec<Option<usize>>) {
        let is_known = |expr: &Expr| {
            let has_it = |o: &Object<'_>| {
                !o.known.dependencies.is_empty() && o.part(self.get, expr).is_some()
            };
            objects.iter().any(has_it)
        };

        let mut compared: Vec<&Expr> = Vec::new();
        let mut places: Vec<Option<usize>> = vec![None; parts.len()];
        for (at, part) in pending(parts, done) {
            let Some(operand) = self.equated(part).filter(|operand| is_known(operand)) else {
                continue;
            };
            let known = compared.iter().position(|known| same_expr(known, operand));
            places[at] = Some(known.unwrap_or(compared.len()));
            if known.is_none() {
                compared.push(operand);
            }
        }
        (compared, places)
    }

    /// The dependencies of an object between what is compared.
    fn dependencies(self, object: &Object<'_>, compared: &[&Expr]) -> Vec<Dependency> {
        let places: Vec<Option<usize>> =
            compared.iter().map(|expr| object.part(self.get, expr)).collect();
        let place = |part: &u16| places.iter().position(|p| *p == Some(usize::from(*part)));
        let known = object.known.dependencies.iter().filter_map(|known| {
            let parts = known.parts.iter().map(place).collect::<Option<_>>()?;
            let degree = f64::from(known.rows) / f64::from(object.known.seen.max(1));
            Some(Dependency { parts, degree })
        });
        known.collect()
    }

    /// The column or expression that a condition wants to be equal to something.
    fn equated(self, part: &Expr) -> Option<&Expr> {
        match &part.kind {
            ExprKind::Call(Callee::Operator(_), _) => match self.comparison(part) {
                Some(c) => (c.symbol == "=").then_some(c.operand),
                None => Some(part),
            },
            ExprKind::InList { arg, negated: false, .. } => Some(arg),
            ExprKind::AnyAll { op, arg, all: false, .. } if op.symbol == "=" => Some(arg),
            ExprKind::Or(arms) => {
                let mut operands = arms.iter().map(|arm| self.equated(arm));
                let first = operands.next()??;
                operands.all(|other| other.is_some_and(|o| same_expr(o, first))).then_some(first)
            }
            // NOT x means x = false.
            ExprKind::Not(arg) => Some(arg),
            ExprKind::AnyAll { .. } | ExprKind::InList { .. } | ExprKind::And(_) => None,
            _ => Some(part),
        }
    }
}

/// The share of rows for all that is compared, given the shares of each.
fn together(chosen: &[&Dependency], mut shares: Vec<f64>) -> f64 {
    // The share of the last column becomes the one among the rows that the others let pass. Later
    // ones come first: `a` decides on `b`, and `b` on `c`.
    for Dependency { parts, degree } in chosen.iter().rev() {
        let Some((implied, implying)) = parts.split_last() else { continue };
        let first: f64 = implying.iter().map(|at| shares[*at]).product();
        let last = shares[*implied];
        let within = if first <= last { 1.0 } else { last / first };
        shares[*implied] = degree * within + (1.0 - degree) * last;
    }
    shares.iter().product::<f64>().clamp(0.0, 1.0)
}

/// The dependencies that count: those of most columns first, then those that most rows go along with. Each
/// column is implied once.
fn strongest(found: &[Dependency], compared: usize) -> Vec<&Dependency> {
    let mut left = vec![true; compared];
    let mut chosen = Vec::new();
    loop {
        let mut best: Option<&Dependency> = None;
        for dependency in found.iter().filter(|d| d.parts.iter().all(|at| left[*at])) {
            if best.is_none_or(|best| dependency.is_as_strong_as(best)) {
                best = Some(dependency);
            }
        }
        let Some(best) = best else { return chosen };

        // This column is settled, so no further dependency uses it.
        if let Some(implied) = best.parts.last() {
            left[*implied] = false;
        }
        chosen.push(best);
    }
}
