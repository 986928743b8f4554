//! Equalities on columns of which one decides on the other: `city = 'Rome' AND country = 'Italy'`.

use super::joint::Object;
use super::{Estimator, pending};
use crate::plan::expr::{Callee, Expr, ExprKind};
use crate::plan::same::same_expr;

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
