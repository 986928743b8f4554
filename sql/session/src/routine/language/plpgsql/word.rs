//! Arithmetic and comparisons of integers and floats, computed in registers.
//!
//! The evaluator passes a datum of 40 bytes through memory for each operand of `i % 3 = 0`, which costs ten times as much as
//! the operators do. Counters and conditions of this kind are most of what loops compute.
//!
//! **A word is the evaluator's value, or nothing.** It has no NULL and no errors: at those, and at floats that are not ordinary
//! numbers, it leaves the whole expression to the evaluator.

use plan::expr::{Callee, Expr, ExprKind};
use types::{Datum, Oid, oid};

/// Deeper expressions are left to the evaluator, which looks after its stack.
const DEPTH_MAX: usize = 32;

/// An expression whose value has 64 bits: an integer, a `boolean` as 0 or 1, or those of a `double precision`.
pub(super) enum Word {
    Const(i64),
    Param(usize),
    /// Of an array of one dimension that is a parameter.
    Element(usize, Box<Word>),
    /// With the type of the result.
    Integer(Operator, Oid, Box<[Word; 2]>),
    Float(Operator, Box<[Word; 2]>),
    /// An integer as another type.
    Cast(Oid, Box<Word>),
    /// AND, which 0 decides, or OR, which 1 decides.
    Decide(i64, Box<[Word]>),
}

#[derive(Clone, Copy)]
pub(super) enum Operator {
    Add,
    Subtract,
    Multiply,
    Divide,
    Remainder,
    /// Whether it is true if the left operand is less, equal or greater.
    Compare([bool; 3]),
}

fn is_integer(ty: Oid) -> bool {
    matches!(ty, oid::INT2 | oid::INT4 | oid::INT8)
}

impl Word {
    /// `None` for an expression with any other type or operator in it.
    pub(super) fn of(expr: &Expr) -> Option<Word> {
        Word::within(expr, DEPTH_MAX)
    }

    fn within(expr: &Expr, depth: usize) -> Option<Word> {
        let (ty, depth) = (expr.ty.oid, depth.checked_sub(1)?);
        if !is_integer(ty) && !matches!(ty, oid::BOOL | oid::FLOAT8) {
            return None;
        }

        let part = |part: &Expr| Word::within(part, depth);
        Some(match &expr.kind {
            ExprKind::Const(value) => Word::Const(bits(value)?),
            ExprKind::Param(at) => Word::Param(*at),
            ExprKind::Subscript(array, indexes) => match (&array.kind, indexes.as_slice()) {
                (ExprKind::Param(at), [index]) => Word::Element(*at, Box::new(part(index)?)),
                _ => return None,
            },
            ExprKind::Cast { arg, .. } if is_integer(arg.ty.oid) && ty != oid::BOOL => {
                Word::Cast(ty, Box::new(part(arg)?))
            }
            ExprKind::And(parts) => Word::Decide(0, parts.iter().map(part).collect::<Option<_>>()?),
            ExprKind::Or(parts) => Word::Decide(1, parts.iter().map(part).collect::<Option<_>>()?),
            ExprKind::Call(Callee::Operator(op), args) if let [left, right] = args.as_slice() => {
                let operands = Box::new([part(left)?, part(right)?]);
                let types = [op.left, op.right, left.ty.oid, right.ty.oid];
                match Operator::of(op.symbol)? {
                    own if types.into_iter().all(is_integer) => Word::Integer(own, ty, operands),
                    own if types == [oid::FLOAT8; 4] => Word::Float(own, operands),
                    _ => return None,
                }
            }
            _ => return None,
        })
    }

    #[inline(always)]
    pub(super) fn value(&self, params: &[Datum]) -> Option<i64> {
        match self {
            Word::Const(value) => Some(*value),
            Word::Param(at) => bits(params.get(*at)?),
            _ => self.computed(params),
        }
    }

    fn computed(&self, params: &[Datum]) -> Option<i64> {
        match self {
            Word::Integer(operator, ty, operands) => {
                let (left, right) = (operands[0].value(params)?, operands[1].value(params)?);
                operator.of_integers(left, right).filter(|value| fits(*value, *ty))
            }
            Word::Float(operator, operands) => {
                let float = |at: usize| Some(f64::from_bits(operands[at].value(params)? as u64));
                operator.of_floats(float(0)?, float(1)?)
            }
            Word::Cast(oid::FLOAT8, from) => Some((from.value(params)? as f64).to_bits() as i64),
            Word::Cast(ty, from) => from.value(params).filter(|value| fits(*value, *ty)),

            // Parts behind the deciding one are not computed, as by the evaluator.
            Word::Decide(by, parts) => {
                let mut values = parts.iter().map(|part| part.value(params));
                values.find(|value| *value != Some(1 - by)).unwrap_or(Some(1 - by))
            }
            Word::Element(at, index) => {
                let Datum::Array(array) = params.get(*at)? else { return None };
                let [dimension] = array.dimensions.as_slice() else { return None };
                let place = index.value(params)?.checked_sub(dimension.lower_bound.into())?;
                bits(array.values.get(usize::try_from(place).ok()?)?)
            }
            Word::Const(_) | Word::Param(_) => None,
        }
    }
}

impl Operator {
    fn of(symbol: &str) -> Option<Operator> {
        Some(match symbol {
            "+" => Operator::Add,
            "-" => Operator::Subtract,
            "*" => Operator::Multiply,
            "/" => Operator::Divide,
            "%" => Operator::Remainder,
            "<" | "<=" | "=" | "<>" | ">=" | ">" => {
                Operator::Compare(['<', '=', '>'].map(|sign| symbol.contains(sign)))
            }
            _ => return None,
        })
    }

    #[inline(always)]
    fn of_integers(self, left: i64, right: i64) -> Option<i64> {
        match self {
            Operator::Add => left.checked_add(right),
            Operator::Subtract => left.checked_sub(right),
            Operator::Multiply => left.checked_mul(right),
            Operator::Divide => left.checked_div(right),
            Operator::Remainder => left.checked_rem(right),
            Operator::Compare(holds) => Some(holds[(left.cmp(&right) as i8 + 1) as usize].into()),
        }
    }

    #[inline(always)]
    fn of_floats(self, left: f64, right: f64) -> Option<i64> {
        // A product or quotient that is zero for any other reason is an underflow.
        let (value, may_be_zero) = match self {
            Operator::Add => (left + right, true),
            Operator::Subtract => (left - right, true),
            Operator::Multiply => (left * right, left == 0.0 || right == 0.0),
            Operator::Divide => (left / right, left == 0.0),
            Operator::Remainder => return None,
            Operator::Compare(holds) => {
                return Some(holds[(left.partial_cmp(&right)? as i8 + 1) as usize].into());
            }
        };
        (value.is_finite() && (value != 0.0 || may_be_zero)).then_some(value.to_bits() as i64)
    }
}

#[inline(always)]
fn fits(value: i64, ty: Oid) -> bool {
    match ty {
        oid::INT4 => i32::try_from(value).is_ok(),
        oid::INT2 => i16::try_from(value).is_ok(),
        _ => true,
    }
}

#[inline(always)]
fn bits(value: &Datum) -> Option<i64> {
    match *value {
        Datum::Int4(value) => Some(value.into()),
        Datum::Int8(value) => Some(value),
        Datum::Int2(value) => Some(value.into()),
        Datum::Bool(value) => Some(value.into()),
        Datum::Float8(value) => Some(value.to_bits() as i64),
        _ => None,
    }
}

/// Makes a datum the value of a word of this type.
#[inline(always)]
pub(super) fn store(word: i64, ty: Oid, to: &mut Datum) {
    match (ty, &mut *to) {
        (oid::INT4, Datum::Int4(held)) => *held = word as i32,
        (oid::INT8, Datum::Int8(held)) => *held = word,
        (oid::FLOAT8, Datum::Float8(held)) => *held = f64::from_bits(word as u64),
        (oid::INT2, _) => *to = Datum::Int2(word as i16),
        (oid::INT4, _) => *to = Datum::Int4(word as i32),
        (oid::INT8, _) => *to = Datum::Int8(word),
        (oid::FLOAT8, _) => *to = Datum::Float8(f64::from_bits(word as u64)),
        _ => *to = Datum::Bool(word != 0),
    }
}
