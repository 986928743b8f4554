//! Values in the order that a function of a user gives them: see [`binder::ORDER_KEY`].
//!
//! The session keeps the values that a transaction has compared in their order, and gives each one a key between
//! those of its neighbours. A key never changes, so rows that were sorted by it stay so.

use super::functions::host_function;
use super::language;
use crate::resolve::statement_context::StatementContext;
use binder::{ORDER_KEY, ORDER_VALUE};
use executor::{ExecError, TxnOwner};
use plan::catalog_view::HostFunction;
use rustc_hash::FxHashMap;
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::Arc;
use types::{Datum, Oid, SqlError, SqlResult, sqlstate};

/// How many different values a transaction may compare.
const VALUES_MAX: usize = 1_000_000;

/// How far keys at the ends are apart, so that there is room between them.
const STEP: u64 = 1 << 32;

/// Values by the function that compares them.
pub(crate) type Orders = BTreeMap<Oid, Order>;

/// The values that one function has compared.
#[derive(Default)]
pub(crate) struct Order {
    /// One of each class of equal values, in their order.
    sorted: Vec<Arc<Place>>,
    /// All values by their bytes.
    known: FxHashMap<Vec<u8>, Arc<Place>>,
}

/// The place of a value and all that are equal to it.
#[derive(Debug)]
struct Place {
    value: Datum,
    /// A number, and behind it a fraction as digits of base 256 without zeros at the end.
    number: u64,
    fraction: Vec<u8>,
}

/// Whether the session's function for a key or for an equal value is called.
pub(super) fn has(function: &HostFunction) -> bool {
    function.schema == "sharddb" && matches!(function.name.as_str(), ORDER_KEY | ORDER_VALUE)
}

/// Calls one of them.
pub(super) async fn call(
    view: &StatementContext,
    name: &str,
    args: &[Datum],
    txn: &mut dyn TxnOwner,
) -> Result<Datum, ExecError> {
    let [value, Datum::Oid(compare)] = args else {
        return Err(SqlError::internal("a value without its comparison function").into());
    };
    if matches!(value, Datum::Null) {
        return Ok(Datum::Null);
    }
    let Some(function) = view.catalog.function(*compare) else {
        return Err(SqlError::internal("a comparison function is missing").into());
    };
    let function = host_function(view, function);

    // The function may compare values itself, so they are taken out while it runs.
    let mut order = view.shared.orders.lock().remove(compare).unwrap_or_default();
    let place = order.place(view, &function, value, txn).await;
    view.shared.orders.lock().insert(*compare, order);

    let place = place?;
    Ok(match name {
        ORDER_KEY => Datum::Bytea(place.key().into()),
        _ => place.value.clone(),
    })
}

impl Order {
    async fn place(
        &mut self,
        view: &StatementContext,
        function: &HostFunction,
        value: &Datum,
        txn: &mut dyn TxnOwner,
    ) -> Result<Arc<Place>, ExecError> {
        let mut encoded = Vec::new();
        types::tuple::put_value(&mut encoded, value);
        if let Some(known) = self.known.get(&encoded) {
            return Ok(known.clone());
        }

        let (mut from, mut to) = (0, self.sorted.len());
        while from < to {
            let middle = usize::midpoint(from, to);
            let args = vec![value.clone(), self.sorted[middle].value.clone()];
            match ordering(language::call(view, function, args, txn).await?, function)? {
                Ordering::Less => to = middle,
                Ordering::Greater => from = middle + 1,
                Ordering::Equal => {
                    let equal = self.sorted[middle].clone();
                    self.known.insert(encoded, equal.clone());
                    return Ok(equal);
                }
            }
        }

        if self.known.len() >= VALUES_MAX {
            return Err(SqlError::new(sqlstate::OUT_OF_MEMORY, "out of memory")
                .with_detail(format!("Function {} orders too many values.", function.name))
                .into());
        }
        let before = from.checked_sub(1).map(|at| &*self.sorted[at]);
        let place = Place::between(value, before, self.sorted.get(from).map(|place| &**place));
        let place = Arc::new(place);
        self.sorted.insert(from, place.clone());
        self.known.insert(encoded, place.clone());
        Ok(place)
    }
}

/// What the function says of two values.
fn ordering(answer: Datum, function: &HostFunction) -> SqlResult<Ordering> {
    match answer {
        Datum::Int4(answer) => Ok(answer.cmp(&0)),
        _ => Err(SqlError::internal(format!("function {} returned NULL", function.oid))),
    }
}

impl Place {
    /// A place behind one and in front of the other.
    fn between(value: &Datum, before: Option<&Place>, after: Option<&Place>) -> Place {
        let (number, fraction) = match (before, after) {
            (None, None) => (u64::MAX / 2, Vec::new()),
            (Some(before), None) => (before.number + STEP, Vec::new()),
            (None, Some(after)) => (after.number - STEP, Vec::new()),
            (Some(before), Some(after)) if after.number - before.number > 1 => {
                (u64::midpoint(before.number, after.number), Vec::new())
            }
            (Some(before), Some(after)) => {
                let end = (after.number == before.number).then_some(&*after.fraction);
                (before.number, fraction_between(&before.fraction, end))
            }
        };
        Place { value: value.clone(), number, fraction }
    }

    /// Bytes in the order of the places.
    fn key(&self) -> Vec<u8> {
        [&self.number.to_be_bytes(), self.fraction.as_slice()].concat()
    }
}

/// A fraction above one and below the other; `None` is 1.
fn fraction_between(above: &[u8], mut below: Option<&[u8]>) -> Vec<u8> {
    let mut out = Vec::new();
    for at in 0.. {
        let digit = |digits: &[u8]| digits.get(at).copied().map_or(0, u16::from);
        let (from, to) = (digit(above), below.map_or(256, digit));
        let middle = u16::midpoint(from, to);

        // Between neighbouring digits is no other one: the next digits decide.
        if middle > from {
            out.push(middle as u8);
            break;
        }
        out.push(from as u8);
        if from < to {
            below = None;
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place(before: Option<&Place>, after: Option<&Place>) -> Place {
        Place::between(&Datum::Null, before, after)
    }

    #[test]
    fn there_is_always_a_place_between_two() {
        let first = place(None, None);
        let mut last = place(Some(&first), None);
        for _ in 0..200 {
            let next = place(Some(&first), Some(&last));
            assert!(first.key() < next.key() && next.key() < last.key());
            last = next;
        }

        // Ever closer to the upper one as well.
        let (mut low, high) = (place(None, Some(&first)), first);
        for _ in 0..200 {
            let next = place(Some(&low), Some(&high));
            assert!(low.key() < next.key() && next.key() < high.key());
            low = next;
        }
    }
}
