//! The sum of the parts of an interval.

use super::Interval;
use crate::datetime::Problem;
use crate::datetime::words::Unit;

/// The sum of the parts that were read so far. The numbers are wider than those of the result, so
/// that an overflow is noticed at the end.
#[derive(Default)]
pub(super) struct Sum {
    pub(super) years: i64,
    pub(super) months: i64,
    pub(super) days: i64,
    pub(super) micros: i64,
}

impl Sum {
    pub(super) fn finish(self) -> Result<Interval, Problem> {
        Ok(Interval::new(
            i32::try_from(self.years * 12 + self.months).map_err(|_| Problem::IntervalRange)?,
            i32::try_from(self.days).map_err(|_| Problem::Interval)?,
            self.micros,
        ))
    }

    fn add_months(&mut self, count: i64, each: i64) -> Result<(), Problem> {
        let months = count.checked_mul(each).ok_or(Problem::Field)?;
        self.months = self.months.checked_add(months).ok_or(Problem::Field)?;
        i32::try_from(self.months).map(|_| ()).map_err(|_| Problem::Field)
    }

    fn add_days(&mut self, count: i64, each: i64) -> Result<(), Problem> {
        let days = count.checked_mul(each).ok_or(Problem::Field)?;
        self.days = self.days.checked_add(days).ok_or(Problem::Field)?;
        i32::try_from(self.days).map(|_| ()).map_err(|_| Problem::Field)
    }

    pub(super) fn add_micros(&mut self, micros: i64) -> Result<(), Problem> {
        self.micros = self.micros.checked_add(micros).ok_or(Problem::Field)?;
        Ok(())
    }

    /// Adds a fraction of a unit of `each` microseconds.
    fn add_micro_share(&mut self, fraction: f64, each: i64) -> Result<(), Problem> {
        self.add_micros((fraction * each as f64).round_ties_even() as i64)
    }

    /// Adds a fraction of a unit of `each` days: whole days, and the rest as time.
    fn add_day_share(&mut self, fraction: f64, each: i64) -> Result<(), Problem> {
        let days = fraction * each as f64;
        self.add_days(days.trunc() as i64, 1)?;
        self.add_micro_share(days.fract(), 86_400_000_000)
    }

    /// Adds a fraction of a unit of `each` years, rounded to months.
    fn add_year_share(&mut self, fraction: f64, each: i64) -> Result<(), Problem> {
        self.add_months((fraction * each as f64 * 12.0).round_ties_even() as i64, 1)
    }

    /// Adds a number of units. Its fraction is spread over smaller units.
    pub(super) fn add(&mut self, unit: Unit, count: i64, fraction: f64) -> Result<(), Problem> {
        // Units up to the hour have a fixed length. Larger ones have not: they stay separate, and
        // their fraction goes to smaller units.
        let micros_each = match unit {
            Unit::Microsecond => 1,
            Unit::Millisecond => 1_000,
            Unit::Second => 1_000_000,
            Unit::Minute => 60_000_000,
            Unit::Hour => 3_600_000_000,
            Unit::Day => {
                self.add_days(count, 1)?;
                return self.add_micro_share(fraction, 86_400_000_000);
            }
            Unit::Week => {
                self.add_days(count, 7)?;
                return self.add_day_share(fraction, 7);
            }
            Unit::Month => {
                self.add_months(count, 1)?;
                return self.add_day_share(fraction, 30);
            }
            // PostgreSQL knows quarters in `extract`, but not in the text of an interval.
            Unit::Quarter => return Err(Problem::Format),
            Unit::Year => return self.add_years(count, fraction, 1),
            Unit::Decade => return self.add_years(count, fraction, 10),
            Unit::Century => return self.add_years(count, fraction, 100),
            Unit::Millennium => return self.add_years(count, fraction, 1000),
        };

        self.add_micros(count.checked_mul(micros_each).ok_or(Problem::Field)?)?;
        self.add_micro_share(fraction, micros_each)
    }

    fn add_years(&mut self, count: i64, fraction: f64, each: i64) -> Result<(), Problem> {
        let years = count.checked_mul(each).ok_or(Problem::Field)?;
        self.years = self.years.checked_add(years).ok_or(Problem::Field)?;
        i32::try_from(self.years).map_err(|_| Problem::Field)?;
        self.add_year_share(fraction, each)
    }

    pub(super) fn negate(&mut self) -> Result<(), Problem> {
        self.years = -self.years;
        self.months = -self.months;
        self.days = -self.days;
        self.micros = self.micros.checked_neg().ok_or(Problem::Field)?;
        Ok(())
    }
}
