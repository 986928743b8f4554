//! Arrays on the right of ANY and ALL, which lists behind IN become too. The elements of long ones are
//! hashed once and then looked up.

use super::group_table::GroupTable;
use super::values::{integer, is_integer};
use super::{Env, batch, hash_key, kernel};
use crate::expr::{Expr, ExprKind};
use functions::vector::{Typed, Vector};
use functions::{NoEnv, Operator, offload};
use parking_lot::Mutex;
use rustc_hash::FxHashSet;
use std::collections::VecDeque;
use std::sync::Arc;
use types::size_limits::HUGE_ELEMENTS;
use types::{Array, Datum, Oid, SqlResult, SqlType, oid};

/// Fewer elements are compared one by one, as in PostgreSQL.
pub const HASHED_MIN: usize = 9;

/// Arrays whose elements are kept: a statement has few of them.
const KEPT_MAX: usize = 16;

/// The arrays that a run has searched so far.
#[derive(Default)]
pub struct SearchedArrays(Mutex<VecDeque<Arc<Members>>>);

/// The elements of an array.
pub(super) struct Members {
    array: Arc<Array>,
    keys: Keys,
    has_null: bool,
}

enum Keys {
    Integers(FxHashSet<i64>),
    Others(GroupTable),
}

impl SearchedArrays {
    /// The elements of an array; `None` when it must be searched one by one.
    pub(super) fn members(
        &self,
        op: &Operator,
        array: &Arc<Array>,
    ) -> SqlResult<Option<Arc<Members>>> {
        if array.values.len() < HASHED_MIN || !is_hashed(op) {
            return Ok(None);
        }
        let mut kept = self.0.lock();

        // Comparing the elements would take as long as the search, so the same allocation must do.
        if let Some(known) = kept.iter().find(|known| Arc::ptr_eq(&known.array, array)) {
            return Ok(Some(known.clone()));
        }

        // Making the table of a huge array takes long, so another thread does it.
        let (ty, array) = (op.right, array.clone());
        let members = Arc::new(match array.values.len() < HUGE_ELEMENTS {
            true => Members::new(ty, &array)?,
            false => offload(&NoEnv, move || Members::new(ty, &array))?,
        });

        // The array that was added first makes room.
        kept.truncate(KEPT_MAX - 1);
        kept.push_front(members.clone());
        Ok(Some(members))
    }
}

impl Members {
    fn new(ty: Oid, array: &Arc<Array>) -> SqlResult<Members> {
        // No value equals a NULL, so NULLs have no key.
        let present = || array.values.iter().filter(|value| !matches!(value, Datum::Null));

        // `int4 = int8` compares two widths, so integers of all widths have the same keys.
        let keys = match is_integer(ty) {
            true => Keys::Integers(present().filter_map(integer).collect()),
            false => {
                let mut keys = GroupTable::default();
                for value in present() {
                    keys.number(&key(value, ty)?);
                }
                Keys::Others(keys)
            }
        };
        Ok(Members { array: array.clone(), keys, has_null: present().count() < array.values.len() })
    }

    /// Whether a value of this type is one of them; `None` when that is unknown because of a NULL.
    pub(super) fn contain(&self, value: &Datum, ty: Oid) -> SqlResult<Option<bool>> {
        let is_found = match (value, &self.keys) {
            (Datum::Null, _) => return Ok(None),
            (value, Keys::Integers(keys)) => integer(value).is_some_and(|n| keys.contains(&n)),
            (value, Keys::Others(keys)) => keys.contains(&key(value, ty)?),
        };

        Ok(self.answer(is_found))
    }

    /// The same for a column's row. `scratch` is a buffer.
    fn contain_cell(
        &self,
        column: &Vector,
        row: usize,
        ty: Oid,
        scratch: &mut Vec<u8>,
    ) -> SqlResult<Option<bool>> {
        let Keys::Others(keys) = &self.keys else { return self.contain(&column.get(row), ty) };
        if column.is_null(row) {
            return Ok(None);
        }
        scratch.clear();
        hash_key::put_cell(column, row, SqlType::new(ty), scratch)?;
        Ok(self.answer(keys.contains(scratch.as_slice())))
    }

    /// What a search means in three-valued logic.
    #[inline]
    fn answer(&self, is_found: bool) -> Option<bool> {
        // `2 IN (1, NULL)` is unknown, because the NULL could be 2.
        // `1 = ANY (ARRAY[2, NULL])` is NULL, but `2 = ANY (ARRAY[2, NULL])` is true.
        (is_found || !self.has_null).then_some(is_found)
    }
}

/// `x op ANY (array)` or `x op ALL (array)` for every row; `None` when it takes a look at single rows.
pub(super) fn search(
    op: &Operator,
    column: &Vector,
    array: &Arc<Array>,
    all: bool,
    rows: usize,
    env: &Env<'_>,
) -> SqlResult<Option<Vector>> {
    // The set of elements answers `= ANY` and `<> ALL`. For `= ALL` and `<> ANY` every element
    // counts.
    if let Some(searched) = env.searched.filter(|_| all == (op.symbol == "<>"))
        && let Some(members) = searched.members(op, array)?
    {
        let mut out = Typed::with_capacity(rows);
        let mut key = Vec::new();
        for row in 0..rows {
            let is_found = members.contain_cell(column, row, op.left, &mut key)?;
            out.push(is_found.map(|is_found| is_found != all));
        }
        return Ok(Some(Vector::Bool(out)));
    }

    // The elements of a long array are compared row by row, where the first one that fits ends the
    // search.
    if array.values.len() >= HASHED_MIN {
        return Ok(None);
    }

    Ok(compare_each(op, column, array.values.iter(), all, rows)?.map(Vector::Bool))
}

/// `x IN (…)` or `x NOT IN (…)` for every row, with a list of constants; `None` when it takes a look at single
/// rows.
pub(super) fn listed(
    eq: &Operator,
    column: &Vector,
    list: &[Expr],
    negated: bool,
    rows: usize,
) -> SqlResult<Option<Vector>> {
    let constant = |item: &Expr| match &item.kind {
        ExprKind::Const(value) => Some(value.clone()),
        _ => None,
    };
    let Some(list) = list.iter().map(constant).collect::<Option<Vec<Datum>>>() else {
        return Ok(None);
    };
    let Some(mut out) = compare_each(eq, column, list.iter(), false, rows)? else {
        return Ok(None);
    };

    // What is unknown stays so.
    if negated {
        out.values.iter_mut().for_each(|value| *value = !*value);
    }
    Ok(Some(Vector::Bool(out)))
}

/// Compares the rows with one element after the other: a test that comes out as `!all` decides.
fn compare_each<'e>(
    op: &Operator,
    column: &Vector,
    elements: impl Iterator<Item = &'e Datum>,
    all: bool,
    rows: usize,
) -> SqlResult<Option<Typed<bool>>> {
    let mut out = Typed::dense(vec![all; rows]);
    let mut is_unknown = vec![false; rows];
    for element in elements {
        let element = Vector::Const(element.clone(), rows);
        let Some(found) = kernel::binary(op, column, &element, rows)? else { return Ok(None) };
        for (row, unknown) in is_unknown.iter_mut().enumerate() {
            match batch::truth(&found, row) {
                Some(truth) if truth != all => out.values[row] = truth,
                Some(_) => {}
                None => *unknown = true,
            }
        }
    }

    // A NULL leaves the answer open unless another element has decided.
    let undecided =
        is_unknown.iter().zip(&out.values).map(|(unknown, value)| *unknown && *value == all);
    let nulls: Vec<bool> = undecided.collect();
    out.nulls = nulls.contains(&true).then_some(nulls);
    Ok(Some(out))
}

/// Equality, or its opposite, between types whose equal values have equal keys.
fn is_hashed(op: &Operator) -> bool {
    let is_same = op.left == op.right
        && matches!(
            op.left,
            oid::BOOL
                | oid::BPCHAR
                | oid::BYTEA
                | oid::CITEXT
                | oid::UNICODE_CITEXT
                | oid::DATE
                | oid::FLOAT4
                | oid::FLOAT8
                | oid::NUMERIC
                | oid::OID
                | oid::TEXT
                | oid::TIMESTAMP
                | oid::TIMESTAMPTZ
                | oid::UUID
        );

    matches!(op.symbol, "=" | "<>") && (is_same || (is_integer(op.left) && is_integer(op.right)))
}

fn key(value: &Datum, ty: Oid) -> SqlResult<Vec<u8>> {
    hash_key::of_values(std::slice::from_ref(value), [SqlType::new(ty)])
}
