//! Templates of numbers, and `to_char`, which fills them.

mod print;
mod read;
mod special;

use super::native::{Native, integer_of, numeric_of, text as text_result, text_of};
use super::{EvalContext, Function};
use print::print;
pub(super) use special::roman_value;
use special::{roman, scientific, scientific_float};
use std::sync::Arc;
use types::oid::*;
use types::{Datum, Numeric, ParseCache, Settings, SqlResult, numeric};

/// A piece of a number template.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Piece {
    /// `9`.
    Digit,
    /// `0`.
    Zero,
    /// `.` or `D`.
    Point,
    /// `,`.
    Comma,
    /// `G`.
    Group,
    Currency,
    /// `S`: its place was noted while reading.
    Sign,
    Minus,
    Plus,
    PlusMinus,
    /// `PR`.
    Brackets,
    /// `TH` or `th`.
    Ordinal {
        upper: bool,
    },
    /// `RN` or `rn`.
    Roman {
        upper: bool,
    },
    /// `V`.
    Shift,
    /// `EEEE`.
    Exponent,
    /// `B` and `C`, which PostgreSQL knows but does not use.
    Nothing,
    Literal(char),
}

#[derive(Clone, Copy, Default, PartialEq)]
pub(super) enum SignPlace {
    #[default]
    None,
    Before,
    After,
}

/// A template and what follows from it as a whole.
#[derive(Clone, Default)]
pub(super) struct Template {
    pub(super) pieces: Vec<Piece>,
    pub(super) before: usize,
    pub(super) after: usize,
    pub(super) shift: usize,
    /// `FM`.
    pub(super) fill: bool,
    /// Place of the first `0` before the point.
    pub(super) zero_start: Option<usize>,
    /// Digits up to the last `0`.
    pub(super) zero_end: usize,
    pub(super) has_point: bool,
    /// It is written `D`.
    has_local_point: bool,
    pub(super) sign: SignPlace,
    pub(super) digits_before_sign: usize,
    pub(super) plus: bool,
    pub(super) minus: bool,
    pub(super) brackets: bool,
    pub(super) roman: bool,
    pub(super) exponent: bool,
}

/// What the point, `G` and `L` stand for.
#[derive(Clone, Copy)]
pub(super) struct Symbols {
    pub(super) point: char,
    pub(super) group: char,
    pub(super) currency: &'static str,
}

thread_local! {
    /// A query has the same template for all rows.
    static READ: ParseCache<Template> = ParseCache::default();
}

impl Template {
    /// Reads a template, unless that was done before.
    pub(super) fn of(text: &str) -> SqlResult<Arc<Template>> {
        READ.with(|kept| kept.get(text, Template::parse))
    }

    pub(super) fn symbols(&self, settings: &Settings) -> Symbols {
        let point = if self.has_local_point { settings.lc_numeric.decimal_point() } else { '.' };
        let group = settings.lc_numeric.thousands_separator().unwrap_or(if point == ',' {
            '.'
        } else {
            ','
        });
        Symbols { point, group, currency: settings.lc_monetary.currency_or(" ") }
    }
}

/// Fills a template. `is_negative` says it of floats, which may be so without being less than zero.
fn fill(
    value: &Numeric,
    is_negative: bool,
    template: &Template,
    settings: &Settings,
) -> SqlResult<String> {
    let symbols = template.symbols(settings);
    if template.roman {
        return roman(value, template, symbols.currency);
    }
    if template.exponent {
        return Ok(scientific(value, template));
    }

    // `V` moves the point to the right.
    let shifted = if template.shift > 0 {
        let factor = numeric::parse(&format!("1e{}", template.shift))?;
        numeric::mul(value, &factor)?
    } else {
        value.clone()
    };

    let rounded = numeric::round(&shifted, template.after as i32)?;
    let shown = rounded.to_string();

    // A small negative float is rounded to 0, and PostgreSQL still shows its sign.
    match is_negative && !shown.starts_with('-') {
        true => Ok(print(template, symbols, &format!("-{shown}"))),
        false => Ok(print(template, symbols, &shown)),
    }
}

fn numeric_to_char(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    let pattern = text_of(&args[1])?;
    if pattern.is_empty() {
        return text_result(String::new());
    }
    let template = Template::of(pattern)?;
    text_result(fill(numeric_of(&args[0])?, false, &template, context.settings)?)
}

fn integer_to_char(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    let pattern = text_of(&args[1])?;
    if pattern.is_empty() {
        return text_result(String::new());
    }
    let template = Template::of(pattern)?;
    text_result(fill(&Numeric::from(integer_of(&args[0])?), false, &template, context.settings)?)
}

fn float_to_char(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    let pattern = text_of(&args[1])?;
    if pattern.is_empty() {
        return text_result(String::new());
    }

    let (value, digits) = match &args[0] {
        Datum::Float4(value) => (f64::from(*value), 6),
        other => (f64::get(other)?, 15),
    };

    let mut template = (*Template::of(pattern)?).clone();
    if template.exponent {
        return text_result(scientific_float(value, &template));
    }
    let exact = as_precise(value, digits, &mut template)?;

    // Unlike other numbers, floats without a Roman form never are an error. Zero has none either.
    let source = if template.roman && (!value.is_finite() || value.abs() >= 4000.0) {
        Numeric::from(0)
    } else if template.roman {
        // A float in the middle of two integers goes to the even one.
        Numeric::from(value.round_ties_even() as i64)
    } else if template.shift > 0 {
        numeric::parse(&format!("{value:e}")).unwrap_or(exact)
    } else {
        exact
    };
    text_result(fill(
        &source,
        value.is_sign_negative() && !value.is_nan(),
        &template,
        context.settings,
    )?)
}

/// The value with no more digits than its type has. The template may lose decimals by that.
fn as_precise(value: f64, digits: usize, template: &mut Template) -> SqlResult<Numeric> {
    if value.is_finite() {
        // No more digits than the type has.
        let whole = format!("{:.0}", value.abs()).len();
        let places = if whole >= digits { 0 } else { template.after.min(digits - whole) };
        if !template.exponent && !template.roman && template.shift == 0 {
            template.after = places.min(template.after);
        }
        numeric::parse(&format!("{value:.places$}"))
    } else {
        // PostgreSQL counts the letters of `Infinity` as digits.
        if value.is_infinite() {
            template.after = template.after.min(digits.saturating_sub("Infinity".len()));
        }
        numeric::from_f64(value)
    }
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("to_char", &[NUMERIC, TEXT], TEXT, numeric_to_char).stable(),
    Function::new("to_char", &[INT4, TEXT], TEXT, integer_to_char).stable(),
    Function::new("to_char", &[INT8, TEXT], TEXT, integer_to_char).stable(),
    Function::new("to_char", &[FLOAT4, TEXT], TEXT, float_to_char).stable(),
    Function::new("to_char", &[FLOAT8, TEXT], TEXT, float_to_char).stable(),
];
