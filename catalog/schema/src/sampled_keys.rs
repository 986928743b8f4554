//! Statistics for `@>`, `&&`, `@@` and their kin: an inverted index over a small sample of a column.
//!
//! It tells frequent values from rare ones, also where the keys of one condition are correlated.

use crate::record::{UnknownFields, record};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use types::gin::{self, Class, Search};
use types::{Datum, SqlType, oid};

/// The size of the sample: one bit for each row.
pub const ROWS: usize = u64::BITS as usize;

const KEYS_MAX: usize = 200;
const KEY_BYTES_MAX: usize = 64;

/// Fewer matches may be chance.
const MATCHES_MIN: u32 = 3;

/// A search key, and the sampled rows that have it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SampledKey {
    /// Begins with the position of its operator class among those of the type.
    pub key: Vec<u8>,
    pub rows: u64,
    pub unknown: UnknownFields,
}

record!(SampledKey { 1: key, 2: rows });

/// The operator classes whose keys are sampled, the most precise one first. Statistics store their positions.
pub fn classes(ty: SqlType) -> Vec<&'static dyn Class> {
    match types::base_oid(ty.oid) {
        oid::JSONB => vec![gin::class(gin::JSONB_PATH_OPS, ty), gin::class(0, ty)],
        oid::TSVECTOR | oid::HSTORE | oid::LTREE => vec![gin::tree_class(0, ty)],
        base if types::element_of(base).or(types::subtype_of(base)).is_some() => {
            vec![gin::tree_class(0, ty)]
        }
        _ => Vec::new(),
    }
}

/// The statistics of [`ROWS`] values.
pub fn collect(values: &[Datum], ty: SqlType) -> Vec<SampledKey> {
    let (mut all, mut keys) = (BTreeMap::<Vec<u8>, u64>::new(), Vec::new());
    for (position, class) in classes(ty).into_iter().enumerate() {
        for (row, value) in values.iter().enumerate() {
            if !matches!(value, Datum::Null) {
                class.keys(value, ty, &mut keys);
            }
            for key in keys.drain(..) {
                *all.entry(stored(position, &key)).or_default() |= 1 << row;
            }
        }
    }

    // Ranges and paths are searched by spans of keys, so their single keys count too.
    let base = types::base_oid(ty.oid);
    let has_spans = base == oid::LTREE || types::subtype_of(base).is_some();
    let mut kept: Vec<_> =
        all.into_iter().filter(|(_, rows)| has_spans || rows.count_ones() > 1).collect();
    kept.sort_by_key(|(_, rows)| Reverse(rows.count_ones()));
    kept.truncate(KEYS_MAX);
    kept.sort_unstable();
    kept.into_iter().map(|(key, rows)| SampledKey { key, rows, ..SampledKey::default() }).collect()
}

/// The selectivity of `column operator operand`. `None` if it is too low to show, or if keys do not tell it.
pub fn selectivity(
    sample: &[SampledKey],
    ty: SqlType,
    operator: &str,
    (operand, operand_type): (&Datum, SqlType),
) -> Option<f64> {
    let mut classes = classes(ty).into_iter().enumerate();
    let (position, class) =
        classes.find(|(_, class)| class.finds(operator, ty.oid, operand_type.oid))?;
    let search = class.search_typed(operator, std::slice::from_ref(operand), ty, operand_type);
    let found = matches(sample, position, &search).count_ones();
    (found >= MATCHES_MIN && search != Search::Everything).then(|| f64::from(found) / ROWS as f64)
}

fn matches(sample: &[SampledKey], class: usize, search: &Search) -> u64 {
    match search {
        Search::Everything => u64::MAX,
        Search::Key(key) => {
            let key = stored(class, key);
            sample.binary_search_by(|own| own.key.cmp(&key)).map_or(0, |at| sample[at].rows)
        }
        Search::Range(from, to) => {
            let (from, to) =
                (stored(class, from), stored(class, to.as_deref().unwrap_or_default()));
            let rest = sample[sample.partition_point(|own| own.key < from)..].iter();
            let within = rest.take_while(|own| own.key < to || own.key.starts_with(&to));
            within.fold(0, |rows, own| rows | own.rows)
        }

        Search::Some(least, parts) => {
            let sets = parts.iter().map(|part| matches(sample, class, part));
            let sets: Vec<u64> = sets.filter(|rows| *rows != 0).collect();
            let is_in = |bit: &u64| sets.iter().filter(|rows| *rows & bit != 0).count() >= *least;
            (0..ROWS).map(|row| 1u64 << row).filter(is_in).sum()
        }
    }
}

fn stored(class: usize, key: &[u8]) -> Vec<u8> {
    [&[class as u8][..], &key[..key.len().min(KEY_BYTES_MAX)]].concat()
}
