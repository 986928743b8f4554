//! The selectivity of conditions that GIN and GiST indexes serve.

use super::{Variable, either, selectivity};
use crate::physical::search::{operator_of, searched, turned_search};
use plan::expr::{Callee, Expr, ExprKind, turned};
use plan::logical::Get;
use plan::walk::deep;
use schema::sampled_keys::{self, SampledKey};
use types::{Datum, SqlType, gin};

/// The keys of a longer array take long to find.
const ELEMENTS_MAX: usize = 100;

/// `column operator operand`, for a column with sampled keys.
struct SearchTerm<'a> {
    sample: &'a [SampledKey],
    ty: SqlType,
    operator: &'static str,
    operand: &'a Expr,
}

impl<'a> SearchTerm<'a> {
    fn of(get: &'a Get, part: &'a Expr) -> Option<SearchTerm<'a>> {
        let term = |column: &Expr, operator, operand| {
            let column = get.table_column(searched(column)?)?;
            let sample = &get.statistics.as_ref()?.column(column.id)?.search_keys[..];
            (!sample.is_empty()).then_some(SearchTerm { sample, ty: column.ty, operator, operand })
        };

        let (operator, args) = match &part.kind {
            ExprKind::AnyAll { op, arg, array, all: false } if op.symbol == "=" => {
                return term(array, gin::ELEMENT, &**arg);
            }
            ExprKind::Call(Callee::Operator(op), args) if turned(op.symbol).is_none() => {
                (op.symbol, args)
            }
            ExprKind::Call(Callee::Function(function), args) => (operator_of(function.name)?, args),
            _ => return None,
        };
        let [a, b] = &args[..] else { return None };
        term(a, operator, b).or_else(|| term(b, turned_search(operator)?, a))
    }
}

/// `None` unless the sampled keys show that many rows match.
pub(super) fn by_sample(get: &Get, part: &Expr) -> Option<f64> {
    let SearchTerm { sample, ty, operator, operand } = SearchTerm::of(get, part)?;
    match operand.as_const()? {
        Datum::Null => None,
        Datum::Array(array) if array.values.len() > ELEMENTS_MAX => None,
        value => sampled_keys::selectivity(sample, ty, operator, (value, operand.ty)),
    }
}

/// Whether a condition finds a large part of the table for some values.
pub(crate) fn has_frequent_keys(get: &Get, part: &Expr) -> bool {
    let is_frequent = |key: &SampledKey| key.rows.count_ones() as usize > sampled_keys::ROWS / 10;
    SearchTerm::of(get, part).is_some_and(|term| term.sample.iter().any(is_frequent))
}

/// The selectivity of conjuncts that a search serves. `rare`: that of one which statistics do not show to be frequent.
pub(crate) fn search_selectivity<'e>(
    get: &Get,
    parts: impl IntoIterator<Item = &'e Expr>,
    rare: f64,
) -> f64 {
    let (mut share, mut comparisons) = (1.0, Vec::new());
    for part in parts {
        match (&part.kind, part.as_binary()) {
            (ExprKind::Or(arms), _) => {
                let arms =
                    arms.iter().map(|arm| deep(|| search_selectivity(get, arm.and_parts(), 0.0)));
                share *= arms.fold(0.0, either).max(rare);
            }
            (_, Some((op, column, value)))
                if (turned(op.symbol).is_some() || matches!(op.symbol, "~~" | "~~*"))
                    && value.as_const().is_some()
                    && Variable::of(get, column).known.is_some() =>
            {
                comparisons.push(part.clone())
            }
            _ => share *= by_sample(get, part).unwrap_or(rare),
        }
    }

    // The two bounds of a range are not independent.
    share * selectivity(get, &comparisons).max(rare.powi(comparisons.len() as i32))
}
