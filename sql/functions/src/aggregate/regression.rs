//! `corr`, `covar_*` and `regr_*`: aggregates of pairs (y, x).

use super::count::Count;
use super::variance::{merged, put_floats, take_floats};
use super::{splittable, start};
use crate::arithmetic::float_problem;
use crate::native::Native;
use crate::{AggState, Aggregate, EvalContext};
use types::oid::*;
use types::{Datum, SqlResult};

/// Sums of deviations, updated so that nothing cancels.
#[derive(Clone, Copy, Default)]
pub(super) struct Pairs {
    pub(super) n: f64,
    pub(super) sum_x: f64,
    pub(super) xx: f64,
    pub(super) sum_y: f64,
    pub(super) yy: f64,
    pub(super) xy: f64,
}

impl Pairs {
    pub(super) fn add(&mut self, y: f64, x: f64) -> SqlResult<()> {
        let is_x_finite = !self.sum_x.is_infinite() && !x.is_infinite();
        let is_y_finite = !self.sum_y.is_infinite() && !y.is_infinite();
        self.n += 1.0;
        self.sum_x += x;
        self.sum_y += y;

        // Sums of squared deviations, changed with each pair as Youngs and Cramer do it: plain sums
        // of squares would lose digits.
        if self.n > 1.0 {
            let dx = x * self.n - self.sum_x;
            let dy = y * self.n - self.sum_y;
            let scale = 1.0 / (self.n * (self.n - 1.0));
            self.xx += dx * dx * scale;
            self.yy += dy * dy * scale;
            self.xy += dx * dy * scale;

            // Only finite values can overflow; after infinite ones the deviations are unknown.
            let overflows_x = is_x_finite && (self.sum_x.is_infinite() || self.xx.is_infinite());
            let overflows_y = is_y_finite && (self.sum_y.is_infinite() || self.yy.is_infinite());
            let overflows_both = is_x_finite && is_y_finite && self.xy.is_infinite();
            if overflows_x || overflows_y || overflows_both {
                return Err(float_problem("overflow"));
            }
            for sum in [&mut self.xx, &mut self.yy, &mut self.xy] {
                if sum.is_infinite() {
                    *sum = f64::NAN;
                }
            }
            return Ok(());
        }

        // Behind an infinite value no distance to the mean is known any more.
        if !x.is_finite() {
            (self.xx, self.xy) = (f64::NAN, f64::NAN);
        }
        if !y.is_finite() {
            (self.yy, self.xy) = (f64::NAN, f64::NAN);
        }
        Ok(())
    }

    pub(super) fn merge(&mut self, other: Pairs) -> SqlResult<()> {
        if other.n == 0.0 {
            return Ok(());
        }

        // Without pairs there is no mean, and the division below would fail.
        if self.n == 0.0 {
            *self = other;
            return Ok(());
        }

        // The difference of the two means adds to the deviations.
        let n = self.n + other.n;
        let dx = self.sum_x / self.n - other.sum_x / other.n;
        let dy = self.sum_y / self.n - other.sum_y / other.n;
        let scale = self.n * other.n / n;
        self.xx = merged(self.xx, other.xx, scale * dx * dx)?;
        self.yy = merged(self.yy, other.yy, scale * dy * dy)?;
        self.xy = merged(self.xy, other.xy, scale * dx * dy)?;
        self.sum_x = merged(self.sum_x, other.sum_x, 0.0)?;
        self.sum_y = merged(self.sum_y, other.sum_y, 0.0)?;
        self.n = n;
        Ok(())
    }
}

/// What is made of the sums in the end.
trait Outcome: Send + Default {
    fn of(pairs: &Pairs) -> Option<f64>;
}

#[derive(Default)]
struct State<O: Outcome>(Pairs, std::marker::PhantomData<O>);

impl<O: Outcome> AggState for State<O> {
    fn update(&mut self, args: &[Datum], _: &EvalContext<'_>) -> SqlResult<()> {
        self.0.add(f64::get(&args[0])?, f64::get(&args[1])?)
    }

    fn merge(&mut self, encoded: &[u8]) -> SqlResult<()> {
        let [n, sum_x, xx, sum_y, yy, xy] = take_floats(encoded)?;
        self.0.merge(Pairs { n, sum_x, xx, sum_y, yy, xy })
    }

    fn encode(&self, out: &mut Vec<u8>) {
        let Pairs { n, sum_x, xx, sum_y, yy, xy } = self.0;
        put_floats(out, &[n, sum_x, xx, sum_y, yy, xy]);
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        Ok(O::of(&self.0).map_or(Datum::Null, Datum::Float8))
    }
}

macro_rules! outcomes {
    ($($name:ident = |$pairs:ident| $result:expr;)*) => {
        $(#[derive(Default)]
        struct $name;

        impl Outcome for $name {
            fn of($pairs: &Pairs) -> Option<f64> {
                if $pairs.n < 1.0 {
                    return None;
                }
                $result
            }
        })*
    };
}

outcomes! {
    Correlation = |p| (p.xx != 0.0 && p.yy != 0.0).then(|| p.xy / (p.xx * p.yy).sqrt());
    CovariancePop = |p| Some(p.xy / p.n);
    CovarianceSamp = |p| (p.n > 1.0).then(|| p.xy / (p.n - 1.0));
    AverageX = |p| Some(p.sum_x / p.n);
    AverageY = |p| Some(p.sum_y / p.n);
    SquaresX = |p| Some(p.xx);
    SquaresY = |p| Some(p.yy);
    Products = |p| Some(p.xy);
    Slope = |p| (p.xx != 0.0).then(|| p.xy / p.xx);
    Intercept = |p| (p.xx != 0.0).then(|| (p.sum_y - p.sum_x * p.xy / p.xx) / p.n);
    Fit = |p| match (p.xx == 0.0, p.yy == 0.0) {
        (true, _) => None,
        (false, true) => Some(1.0),
        _ => Some(p.xy * p.xy / (p.xx * p.yy)),
    };
}

const FF: &[types::Oid] = &[FLOAT8, FLOAT8];

pub(super) const AGGREGATES: &[Aggregate] = &[
    splittable("corr", FF, FLOAT8, start::<State<Correlation>>),
    splittable("covar_pop", FF, FLOAT8, start::<State<CovariancePop>>),
    splittable("covar_samp", FF, FLOAT8, start::<State<CovarianceSamp>>),
    splittable("regr_avgx", FF, FLOAT8, start::<State<AverageX>>),
    splittable("regr_avgy", FF, FLOAT8, start::<State<AverageY>>),
    splittable("regr_sxx", FF, FLOAT8, start::<State<SquaresX>>),
    splittable("regr_syy", FF, FLOAT8, start::<State<SquaresY>>),
    splittable("regr_sxy", FF, FLOAT8, start::<State<Products>>),
    splittable("regr_slope", FF, FLOAT8, start::<State<Slope>>),
    splittable("regr_intercept", FF, FLOAT8, start::<State<Intercept>>),
    splittable("regr_r2", FF, FLOAT8, start::<State<Fit>>),
    splittable("regr_count", FF, INT8, start::<Count>),
];
