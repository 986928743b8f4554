//! A column or an expression of a table, and which share of the rows has which of its values, by PostgreSQL's
//! formulas.

use super::histogram::part_below;
use crate::optimize::distinct::is_unique;
use crate::optimize::estimate::{leads_index, table_rows};
use crate::physical::{column_of, key_compatible};
use base::codec::KeyReader;
use plan::eval::values::as_key_value;
use plan::expr::Expr;
use plan::expr::equal::same_expr;
use plan::logical::Get;
use schema::ColumnStatistics;
use types::datetime::{date_to_timestamp, timestamp_to_date};
use types::{Datum, Direction, SqlType, oid};

/// The share of rows above or below a value that is not known.
pub(super) const UNKNOWN_BOUND: f64 = 1.0 / 3.0;

/// How many different values an expression has that was never looked at.
const USUAL_DISTINCT: f64 = 200.0;

/// The same for a column that no index begins with, in a table whose columns were not looked at.
const UNINDEXED_DISTINCT: f64 = 10.0;

/// A column is skewed if one value has more rows than this, and so many times those of another one.
const SKEWED_ROWS_MIN: f64 = 500.0;
const SKEW: f64 = 20.0;

/// Longer patterns of LIKE are not tried on the known values.
const PATTERN_BYTES_MAX: usize = 256;

/// What is known of a column or an expression.
pub(in crate::optimize) struct Variable<'a> {
    ty: SqlType,
    pub(in crate::optimize) known: Option<&'a ColumnStatistics>,
    is_unique: bool,
    /// An index knows its lowest and highest value.
    has_ends: bool,
    /// How many different values it has where nothing is known.
    usual: f64,
    rows: f64,
}

impl<'a> Variable<'a> {
    pub(in crate::optimize) fn of(get: &'a Get, expr: &Expr) -> Variable<'a> {
        if let Some(position) = column_of(expr).and_then(|id| get.position(id)) {
            return Variable::at(get, position);
        }
        let rows = table_rows(get.rows());
        Variable {
            ty: expr.ty,
            known: of_expression(get, expr),
            is_unique: false,
            has_ends: false,
            usual: USUAL_DISTINCT.min(rows),
            rows,
        }
    }

    /// A column by its position in the table.
    pub(in crate::optimize) fn at(get: &'a Get, position: usize) -> Variable<'a> {
        let column = &get.table.columns[position];
        let statistics = get.statistics.as_ref();
        let has_ends = leads_index(&get.table, column.id);
        Variable {
            ty: column.ty,
            known: statistics.and_then(|statistics| statistics.column(column.id)),
            is_unique: is_unique(&get.table, column.id),
            has_ends,
            usual: if has_ends { USUAL_DISTINCT } else { UNINDEXED_DISTINCT },
            rows: table_rows(get.rows()),
        }
    }

    /// How many different values it has.
    pub(in crate::optimize) fn distinct(&self) -> f64 {
        // A unique key has another value in each row, except for NULLs.
        if self.is_unique {
            return (self.rows * (1.0 - self.nulls())).round().max(1.0);
        }
        match self.known.map(|known| known.distinct as f64) {
            Some(known) if known > 0.0 => known,
            // There were only NULLs.
            Some(_) => USUAL_DISTINCT.min(self.rows).max(1.0),
            None => self.usual.min(self.rows).max(1.0),
        }
    }

    /// True if something is known of its values.
    pub(in crate::optimize) fn is_known(&self) -> bool {
        self.known.is_some() || self.is_unique
    }

    /// The share of rows with NULL.
    pub(super) fn nulls(&self) -> f64 {
        self.known.map_or(0.0, |known| single(known.share_of_nulls()))
    }

    /// The shares of the frequent values.
    fn common(&self) -> impl Iterator<Item = (&'a [u8], f64)> + use<'a> {
        let known = self.known;
        let all = known.into_iter().flat_map(|known| &known.common);
        all.filter_map(move |common| {
            Some((common.key.as_slice(), single(known?.share_of_common(common))))
        })
    }

    /// The share of rows that have any of the frequent values.
    fn share_of_all_common(&self) -> f64 {
        self.common().map(|(_, share)| share).sum()
    }

    /// True if the most frequent value has many rows, and many times those of the rarest one.
    pub(super) fn is_skewed(&self) -> bool {
        let Some((_, most)) = self.common().next() else { return false };
        let others = self.distinct() - self.common().count() as f64;
        let least = match others >= 1.0 {
            true => (1.0 - self.nulls() - self.share_of_all_common()) / others,
            false => self.common().last().map_or(most, |(_, least)| least),
        };
        most * self.rows > SKEWED_ROWS_MIN && most > SKEW * least
    }

    /// The share of rows for `variable op value`, where the value may not be known yet. `None`: the operator
    /// says nothing of the order of values.
    pub(super) fn compared(&self, symbol: &str, value: Option<&Datum>) -> Option<f64> {
        // No comparison with NULL is true.
        if matches!(value, Some(Datum::Null)) {
            return Some(0.0);
        }
        let share = match symbol {
            "=" => self.equal_to(value),
            // A value that a query leaves out is seldom that of most rows, even if the column has no other yet.
            "<>" if value.is_none() => {
                (1.0 - self.equal_to(None) - self.nulls()).max((1.0 - self.nulls()) / 2.0)
            }
            // Rows with a NULL satisfy neither `=` nor `<>`.
            "<>" => 1.0 - self.equal_to(value) - self.nulls(),
            "<" | "<=" | ">" | ">=" => self.beside(symbol, value).unwrap_or(UNKNOWN_BOUND),
            "~~" | "~~*" => self.like(value?, symbol == "~~*")?,
            "!~~" => 1.0 - self.like(value?, false)? - self.nulls(),
            _ => return None,
        };
        Some(share.clamp(0.0, 1.0))
    }

    /// The share of rows with this value.
    pub(super) fn equal_to(&self, value: Option<&Datum>) -> f64 {
        if self.is_unique {
            return 1.0 / self.rows;
        }
        if self.known.is_none() {
            return 1.0 / self.distinct();
        }

        let present = 1.0 - self.nulls();
        let Some(value) = value else {
            // An average value, but none more frequent than the most frequent one.
            let share = present / self.distinct();
            return self.common().next().map_or(share, |(_, most)| share.min(most));
        };

        let Some(key) = self.key(value) else { return 0.0 };
        if let Some((_, share)) = self.common().find(|(common, _)| *common == key) {
            return share;
        }

        // The rows without a frequent value are spread evenly over the other values.
        let common = self.share_of_all_common();
        let others = (self.distinct() - self.common().count() as f64).max(1.0);
        let share = (present - common).clamp(0.0, 1.0) / others;
        self.common().last().map_or(share, |(_, least)| share.min(least))
    }

    /// The share of rows that match a pattern, by the frequent values and the bounds. `None` if no bound does, which only
    /// says that they are few.
    fn like(&self, pattern: &Datum, ignores_case: bool) -> Option<f64> {
        let (known, Datum::Text(pattern)) = (self.known?, pattern) else { return None };
        if !matches!(self.ty.oid, oid::TEXT | oid::VARCHAR)
            || pattern.len() > PATTERN_BYTES_MAX
            || pattern.contains(['_', '\\'])
        {
            return None;
        }
        let fold = |text: String| if ignores_case { text.to_lowercase() } else { text };
        let pattern = fold(pattern.to_string());
        let matches = |key: &[u8]| text_of(key).is_some_and(|text| is_like(&fold(text), &pattern));
        let common: f64 =
            self.common().filter(|(key, _)| matches(key)).map(|(_, share)| share).sum();

        // The lowest and the highest value are no samples.
        let inner = known.bounds.get(1..known.bounds.len().saturating_sub(1)).unwrap_or_default();
        let found = inner.iter().filter(|key| matches(key)).count();
        let rest = 1.0 - self.nulls() - self.share_of_all_common();
        (found > 0 || common > 0.0)
            .then(|| common + rest * found as f64 / inner.len().max(1) as f64)
    }

    /// The share of rows above or below a value, if that is known.
    fn beside(&self, symbol: &str, value: Option<&Datum>) -> Option<f64> {
        let known = self.known?;
        let value = as_key_value(value?, self.ty)?;
        let key = self.key(&value)?;

        let is_above = symbol.starts_with('>');
        let includes = symbol.ends_with('=');

        // The frequent values are compared one by one.
        let passes = |common: &[u8]| match common.cmp(&key) {
            std::cmp::Ordering::Equal => includes,
            order => order.is_gt() == is_above,
        };
        let matching: f64 = self.common().filter(|(c, _)| passes(c)).map(|(_, share)| share).sum();
        let common = self.share_of_all_common();

        // A NULL is neither above nor below a value.
        let rest = 1.0 - self.nulls() - common;

        // The others by the bounds between which they are spread.
        let others = self.distinct() - known.common.len() as f64;
        let equal = if others > 1.0 { 1.0 / others } else { 0.0 };
        let part = part_below(&known.bounds, &key, &value, self.ty, is_above != includes, equal);
        let part = part.map(|below| {
            let part = if is_above { 1.0 - below } else { below };
            let least = if self.has_ends { 0.0 } else { 0.01 / (known.bounds.len() - 1) as f64 };
            part.clamp(least, 1.0 - least)
        });
        Some(rest * part.unwrap_or(0.5) + matching)
    }

    /// The value as a key of the column; `None` if the column cannot hold it.
    fn key(&self, value: &Datum) -> Option<Vec<u8>> {
        let value = as_key_value(value, self.ty)?;
        let mut key = Vec::new();
        types::key::put(&value, self.ty, Direction::Asc, &mut key);
        Some(key)
    }

    /// A value of a related type as the nearest one of the variable's: a timestamp lies on a day, and a day begins
    /// with a timestamp.
    pub(super) fn nearest(&self, value: &Datum) -> Option<Datum> {
        match (self.ty.oid, value) {
            (oid::DATE, Datum::Timestamp(value) | Datum::Timestamptz(value)) => {
                Some(Datum::Date(timestamp_to_date(*value)))
            }
            (oid::TIMESTAMP, Datum::Date(value)) => {
                date_to_timestamp(*value).ok().map(Datum::Timestamp)
            }
            (oid::TIMESTAMPTZ, Datum::Date(value)) => {
                date_to_timestamp(*value).ok().map(Datum::Timestamptz)
            }
            (oid::FLOAT4, Datum::Float8(value)) => Some(Datum::Float4(*value as f32)),
            // The time zone moves it by some hours, which hardly counts.
            (oid::TIMESTAMP, Datum::Timestamptz(value)) => Some(Datum::Timestamp(*value)),
            (oid::TIMESTAMPTZ, Datum::Timestamp(value)) => Some(Datum::Timestamptz(*value)),
            _ => None,
        }
    }

    /// True if values of a type can be looked up among those of the variable.
    pub(super) fn holds(&self, value: SqlType) -> bool {
        key_compatible(self.ty.oid, value.oid)
    }
}

/// `None` for a key that was cut.
fn text_of(key: &[u8]) -> Option<String> {
    let mut reader = KeyReader::new(key);
    reader.present(Direction::Asc).ok()?;
    String::from_utf8(reader.bytes().ok()?).ok()
}

/// For patterns whose only wildcard is `%`, in linear time: planning cannot be cancelled here.
fn is_like(text: &str, pattern: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('%') else { return text == pattern };
    let (inner, last) = rest.rsplit_once('%').unwrap_or(("", rest));
    let middle = text.strip_prefix(first).and_then(|text| text.strip_suffix(last));
    middle.is_some_and(|middle| {
        inner.split('%').try_fold(middle, |text, part| Some(text.split_once(part)?.1)).is_some()
    })
}

/// PostgreSQL keeps shares with single precision. Rows are rounded, so that counts.
fn single(share: f64) -> f64 {
    f64::from(share as f32)
}

/// What a statistics object knows of an expression.
fn of_expression<'a>(get: &'a Get, expr: &Expr) -> Option<&'a ColumnStatistics> {
    let joint = &get.statistics.as_ref()?.joint;
    let mut bound = get.expressions.iter();
    for object in &get.table.statistics {
        let own = bound.by_ref().take(object.expressions.len());
        let found = own.enumerate().filter(|(_, known)| same_expr(known, expr)).last();
        if let Some((at, _)) = found
            && let Some(known) = joint.iter().find(|known| known.object == object.oid)
        {
            return known.expressions.get(at);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_are_tried_on_the_texts_of_keys() {
        let mut key = Vec::new();
        types::key::put(&Datum::Text("dark green".into()), SqlType::TEXT, Direction::Asc, &mut key);
        let text = text_of(&key).unwrap();
        for pattern in ["%green%", "d%", "%n", "%", "d%k%%g%n", "dark green"] {
            assert!(is_like(&text, pattern), "{pattern}");
        }
        for pattern in ["green%", "%dark", "%green%dark%", "dark g%green", "dark"] {
            assert!(!is_like(&text, pattern), "{pattern}");
        }
    }
}
