//! The operator that a symbol means for the types of its operands.

use crate::Binder;
use crate::common::plain;
use crate::resolve::{self, Choice};
use functions::{self, Operator};
use grammar::Binding;
use plan::UserOperator;
use types::{Oid, SqlError, SqlResult, oid, sqlstate};

impl Binder<'_> {
    /// The function behind an operator of a user, if the operands mean that and no built-in one. `left` is 0 for an
    /// operator in front of its operand. Without a schema the search path counts.
    pub(super) fn user_operator(
        &self,
        schema: Option<&str>,
        symbol: &str,
        left: Oid,
        right: Oid,
    ) -> Option<Oid> {
        let schema = self.operator_qualifier(schema);
        let UserOperator { oid, function, .. } =
            self.resolve_operator(schema, symbol, (left, right))?;
        self.note_binding(|| Binding::Operator {
            qualifier: schema.unwrap_or_default().to_owned(),
            oid,
        });
        Some(function)
    }

    /// A qualified operator needs USAGE on its schema, except in a stored definition.
    pub(super) fn check_operator_schema(&self, schema: Option<&str>) -> SqlResult<()> {
        let schema = schema.filter(|own| self.is_new_text() && *own != "pg_catalog");
        schema.map_or(Ok(()), |schema| self.context.catalog.check_schema(schema))
    }

    /// The schema in `OPERATOR(schema.+)`, where it counts.
    pub(super) fn operator_qualifier<'s>(&self, schema: Option<&'s str>) -> Option<&'s str> {
        schema.filter(|schema| *schema != "pg_catalog" || !self.has_legacy_resolution())
    }

    fn resolve_operator(
        &self,
        schema: Option<&str>,
        symbol: &str,
        (left, right): (Oid, Oid),
    ) -> Option<UserOperator> {
        let written = self.operators_in_sight(schema, symbol, (left, right));
        let is_prefix = left == 0;
        let is_meant = |operator: &UserOperator| (operator.left == 0) == is_prefix;
        let written: Vec<_> = written.into_iter().filter(is_meant).collect();
        if written.is_empty() {
            return None;
        }
        // A literal is first taken for what the other operand is.
        let both = match (left, right) {
            (oid::UNKNOWN, known) if known != oid::UNKNOWN => (known, known),
            (known, oid::UNKNOWN) if !is_prefix => (known, known),
            both => both,
        };
        let exact = written.iter().copied().find(|op| (op.left, op.right) == both);
        if is_built_in(symbol, both) {
            return exact.filter(|op| self.hides_built_in(schema, op));
        }

        // An exact match wins. Otherwise the operators of users and the built-in ones compete by
        // the rules for overloaded functions.
        exact.or_else(|| self.chosen_operator(symbol, &written, (left, right)))
    }

    /// Whether an operator comes before the built-in one for the same types. Those of extensions' types stand for it.
    fn hides_built_in(&self, schema: Option<&str>, op: &UserOperator) -> bool {
        let is_first = || self.context.catalog.is_before_built_in(&self.schema_name(op.schema));
        op.left.max(op.right) <= types::BUILT_IN_MAX
            && !self.has_legacy_resolution()
            && (schema.is_some() || self.bindings.is_some() || is_first())
    }

    /// The operators of users that a symbol may mean.
    fn operators_in_sight(
        &self,
        schema: Option<&str>,
        symbol: &str,
        (left, right): (Oid, Oid),
    ) -> Vec<UserOperator> {
        // The server's own statements may apply further operators to a stored expression.
        if let Some(bound) = self.bound_operators(schema, symbol)
            && (!bound.is_empty()
                || left == 0
                || self.built_in_operator(symbol, left, right).is_ok())
        {
            return bound;
        }

        // What is kept was bound once, and means the same whatever the search path is now.
        let is_anywhere = schema.is_none() && self.is_stored && !is_built_in(symbol, (left, right));
        match is_anywhere {
            true => self.context.catalog.all_operators(symbol),
            false => self.context.catalog.operators(schema, symbol),
        }
    }

    /// The one of these operators of users that suits the operands better than all others and the
    /// built-in ones.
    fn chosen_operator(
        &self,
        symbol: &str,
        written: &[UserOperator],
        (left, right): (Oid, Oid),
    ) -> Option<UserOperator> {
        let is_prefix = left == 0;
        let skipped = usize::from(is_prefix);
        let builtin = functions::operators(symbol).iter().filter(|op| (op.left == 0) == is_prefix);
        let builtin: Vec<[Oid; 2]> = builtin.map(|op| [op.left, op.right]).collect();
        let operands = written.iter().map(|op| [op.left, op.right]);
        let all = builtin.iter().copied().chain(operands);
        let signatures: Vec<_> = all
            .filter_map(|operands| resolve::spread(&operands[skipped..], false, 2 - skipped))
            .collect();

        // The built-in operators come first in the list, so a place behind them is that of a user's
        // operator.
        match self.choose(&signatures, &[left, right][skipped..]) {
            Choice::One(at) => written.get(at.checked_sub(builtin.len())?).copied(),
            _ => None,
        }
    }
}

/// The operator for two operand types.
pub(crate) fn find_operator(symbol: &str, left: Oid, right: Oid) -> SqlResult<&'static Operator> {
    operator_by_casts(symbol, left, right, &|_, _| false)
}

pub(super) fn operator_by_casts(
    symbol: &str,
    left: Oid,
    right: Oid,
    casts: resolve::UserCasts<'_>,
) -> SqlResult<&'static Operator> {
    // A domain is compared as what it is declared over.
    let (left, right) = (types::code_of(plain(left)), types::code_of(plain(right)));
    // One side undecided: first try the other side's type for both.
    let (a, b) = match (left == oid::UNKNOWN, right == oid::UNKNOWN) {
        (true, false) => (right, right),
        (false, true) => (left, left),
        _ => (left, right),
    };
    if let Some(found) = functions::operator(symbol, a, b).filter(|_| a != 0) {
        return Ok(found);
    }

    // No operator has exactly these types: the rules for overloaded functions choose one.
    let candidates: Vec<&'static Operator> =
        functions::operators(symbol).iter().copied().filter(|o| o.left != 0).collect();
    let signatures: Vec<_> =
        candidates.iter().filter_map(|o| resolve::spread(&[o.left, o.right], false, 2)).collect();
    match resolve::choose(&signatures, &[left, right], casts) {
        Choice::One(i) => Ok(candidates[i]),
        choice => Err(no_operator(symbol, Some(left), right, choice)),
    }
}

pub(super) fn no_operator(symbol: &str, left: Option<Oid>, right: Oid, choice: Choice) -> SqlError {
    let right = types::sql_name(right);
    let shown = match left {
        Some(left) => format!("{} {symbol} {right}", types::sql_name(left)),
        None => format!("{symbol} {right}"),
    };

    // For example `'1' + '2'`: many operators fit two literals without a type.
    if choice == Choice::Ambiguous {
        return ambiguous_operator(&shown);
    }

    // PostgreSQL speaks of one type or of several.
    let hint = match left {
        None => {
            "No operator matches the given name and argument type. You might need to add an \
             explicit type cast."
        }
        Some(_) => {
            "No operator matches the given name and argument types. You might need to add \
             explicit type casts."
        }
    };
    SqlError::new(sqlstate::UNDEFINED_FUNCTION, format!("operator does not exist: {shown}"))
        .with_hint(hint)
}

fn ambiguous_operator(shown: &str) -> SqlError {
    let message = format!("operator is not unique: {shown}");
    SqlError::new(sqlstate::AMBIGUOUS_FUNCTION, message).with_hint(
        "Could not choose a best candidate operator. You might need to add explicit type casts.",
    )
}

/// Whether a built-in operator takes exactly these types.
fn is_built_in(symbol: &str, (left, right): (Oid, Oid)) -> bool {
    functions::operator(symbol, types::code_of(left), types::code_of(right)).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arrays_have_one_operator_each() {
        for array in [oid::INT4_ARRAY, oid::OID_ARRAY] {
            for other in [array, oid::UNKNOWN] {
                for symbol in ["=", "<>", "<"] {
                    let found = find_operator(symbol, array, other).expect("it is unique");
                    assert_eq!((found.left, found.right), (oid::ANYARRAY, oid::ANYARRAY));
                }
            }
        }
        let vectors = find_operator("=", oid::OIDVECTOR, oid::OIDVECTOR).expect("it is exact");
        assert_eq!(vectors.left, oid::OIDVECTOR);
    }
}
