//! How operators are declared.

use super::{Borrowing, Code, Eval, Volatility};
use crate::EvalContext;
use types::{Datum, Oid, SqlError, SqlResult, oid};

/// An operator's declaration and code.
#[derive(Clone, Copy)]
pub struct Operator {
    pub symbol: &'static str,
    /// 0 for a prefix operator.
    pub left: Oid,
    pub right: Oid,
    pub returns: Oid,
    pub strict: bool,
    pub volatility: Volatility,
    /// Its code; `None` while it has none.
    pub eval: Option<Code>,
    /// Its OID in `pg_operator`, or 0.
    pub oid: Oid,
}

impl Operator {
    /// A strict, immutable infix operator.
    pub(crate) const fn new(
        symbol: &'static str,
        left: Oid,
        right: Oid,
        returns: Oid,
        eval: Eval,
    ) -> Operator {
        Operator::with_code(symbol, left, right, returns, Code::Datums(eval))
    }

    /// The same for code that borrows its arguments.
    pub(crate) const fn borrowing(
        symbol: &'static str,
        left: Oid,
        right: Oid,
        returns: Oid,
        eval: Borrowing,
    ) -> Operator {
        Operator::with_code(symbol, left, right, returns, Code::Borrowing(eval))
    }

    const fn with_code(
        symbol: &'static str,
        left: Oid,
        right: Oid,
        returns: Oid,
        code: Code,
    ) -> Operator {
        Operator {
            symbol,
            left,
            right,
            returns,
            // Most operators are like this. The methods below change it.
            strict: true,
            volatility: Volatility::Immutable,
            eval: Some(code),
            oid: 0,
        }
    }

    /// A strict, immutable prefix operator.
    pub(crate) const fn prefix(
        symbol: &'static str,
        right: Oid,
        returns: Oid,
        eval: Eval,
    ) -> Operator {
        Operator::new(symbol, 0, right, returns, eval)
    }

    /// A comparison: boolean.
    pub(crate) const fn test(symbol: &'static str, left: Oid, right: Oid, eval: Eval) -> Operator {
        Operator::new(symbol, left, right, oid::BOOL, eval)
    }

    pub(crate) const fn null_aware(self) -> Operator {
        Operator { strict: false, ..self }
    }

    pub(crate) const fn stable(self) -> Operator {
        Operator { volatility: Volatility::Stable, ..self }
    }

    /// Evaluates, strictness included. A prefix operator gets one argument.
    pub fn eval(&self, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
        if self.strict && args.iter().any(|arg| matches!(arg, Datum::Null)) {
            return Ok(Datum::Null);
        }
        match self.eval {
            Some(code) => code.call(args, context),
            None => Err(self.missing()),
        }
    }

    /// `operator point <-> point is not implemented yet`.
    pub fn missing(&self) -> SqlError {
        let left = match self.left {
            0 => String::new(),
            left => format!("{} ", types::sql_name(left)),
        };
        let shown = format!("{left}{} {}", self.symbol, types::sql_name(self.right));
        SqlError::not_supported(format!("operator {shown} is not implemented yet"))
    }
}

impl std::fmt::Debug for Operator {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}({}, {})", self.symbol, self.left, self.right)
    }
}
