//! Finds the rows whose vectors are nearest to one: the lists with the nearest centres are read, and their codes compared.

use super::Cx;
use crate::errors::ExecResult;
use base::{Key, layout};
use bytes::Bytes;
use plan::eval::Env;
use plan::eval::values::integer;
use schema::descriptor::{Index, IndexMethod, Table};
use schema::search_keys::list_span;
use txn::TxnScan;
use types::extension::quantizer::{Code, Quantizer};
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

/// `hnsw.ef_search` unless it is set.
const BREADTH: usize = 40;

/// At that breadth, one and a half times the root of the lists are read, and at least so many.
const PROBES_MIN: usize = 8;

/// Lists are read with one request for each range while they hold about this much together.
const AT_ONCE_BYTES: usize = 16 << 20;

/// What an entry takes in memory besides its code.
const ENTRY_BYTES: usize = 100;

pub(super) struct Wanted {
    index: u16,
    code: Code,
    /// All lists, the nearest first.
    lists: Vec<u16>,
    /// So many are read, or more until there are enough rows.
    probes: usize,
    rows: usize,
}

fn damaged() -> SqlError {
    SqlError::internal("malformed index of vectors")
}

impl Wanted {
    /// `operands`: the vector, LIMIT, OFFSET, and the share of rows that pass the other conditions.
    pub(super) fn new(
        index: &Index,
        operands: &[Datum],
        ty: SqlType,
        env: &Env<'_>,
    ) -> SqlResult<Wanted> {
        let (Some(quantizer), [value, limit, offset, Datum::Float8(share)]) =
            (Quantizer::of(&index.quantizer), operands)
        else {
            return Err(damaged());
        };
        let setting = |name: &str, usual: usize| match env
            .functions
            .setting(name)
            .filter(|text| !text.is_empty())
        {
            Some(text) => {
                text.parse().ok().filter(|number| (1..=32_768).contains(number)).ok_or_else(|| {
                    SqlError::new(
                        sqlstate::INVALID_PARAMETER_VALUE,
                        format!("invalid value for parameter \"{name}\": \"{text}\""),
                    )
                })
            }
            None => Ok(usual),
        };

        let code = quantizer.code(value, ty)?;
        let lists = quantizer.lists_near(&code);
        let probes = match index.method {
            IndexMethod::Hnsw => (PROBES_MIN.max(lists.len().isqrt() * 3 / 2)
                * setting("hnsw.ef_search", BREADTH)?)
            .div_ceil(BREADTH),
            _ => setting("ivfflat.probes", 1)?,
        };

        // Codes are coarse, and other conditions take rows away.
        let rows = [limit, offset]
            .iter()
            .map(|count| integer(count).unwrap_or(0).max(0) as f64)
            .sum::<f64>();
        let rows = (rows * 1.5 + 10.0) * if *share < 0.99 { 2.0 / share } else { 1.0 };
        Ok(Wanted { index: index.id, code, lists, probes, rows: rows as usize })
    }

    /// Their keys, sorted.
    pub(super) async fn find(&self, table: &Table, cx: &mut Cx<'_>) -> ExecResult<Vec<Key>> {
        let index = table.index(self.index).ok_or_else(damaged)?;
        let quantizer = Quantizer::of(&index.quantizer).ok_or_else(damaged)?;
        let start = list_span(table, index, 0).start.len();
        let mut best =
            Candidates { wanted: self, quantizer, start, found: Vec::new(), worst: f32::INFINITY };

        let mut first = self.lists[..self.probes.min(self.lists.len())].to_vec();
        first.sort_unstable();
        let spans = first.iter().map(|list| list_span(table, index, *list)).collect();
        let at_once = match self.lists.len() {
            1 => None,
            _ => {
                cx.txn
                    .probe_within(spans, AT_ONCE_BYTES / (quantizer.code_bytes() + ENTRY_BYTES))
                    .await?
            }
        };
        let done =
            at_once.map(|entries| best.add(entries)).transpose()?.map_or(0, |()| first.len());

        for (read, list) in self.lists.iter().enumerate().skip(done) {
            if read >= self.probes && best.found.len() >= self.rows {
                break;
            }
            let mut rest = Some(list_span(table, index, *list));
            while let Some(span) = rest {
                let page = cx.txn.scan(TxnScan::forward(span)).await?;
                best.add(page.rows)?;
                rest = page.resume;
            }
        }

        let prefix = layout::index_prefix(table.storage_id, layout::PRIMARY_INDEX);
        let row_key = |(_, entry): &(f32, Key)| {
            [&prefix, &entry[start + quantizer.code_bytes()..]].concat().into()
        };
        let mut keys: Vec<Key> = best.found.iter().map(row_key).collect();
        keys.sort_unstable();
        Ok(keys)
    }
}

/// The nearest entries so far, with their distances.
struct Candidates<'a> {
    wanted: &'a Wanted,
    quantizer: Quantizer<'a>,
    /// Where the code of an entry begins.
    start: usize,
    found: Vec<(f32, Key)>,
    /// No entry beyond it can be among them.
    worst: f32,
}

impl Candidates<'_> {
    fn add(&mut self, entries: Vec<(Key, Bytes)>) -> SqlResult<()> {
        for (entry, _) in entries {
            let code = entry.get(self.start..self.start + self.quantizer.code_bytes());
            let distance =
                self.quantizer.metric().between(&self.wanted.code, code.ok_or_else(damaged)?);
            if distance <= self.worst {
                self.found.push((distance, entry));
            }
            if self.found.len() / 4 > self.wanted.rows {
                self.trim();
            }
        }
        self.trim();
        Ok(())
    }

    fn trim(&mut self) {
        let rows = self.wanted.rows;
        if self.found.len() > rows {
            self.worst = self.found.select_nth_unstable_by(rows, |a, b| a.0.total_cmp(&b.0)).1.0;
            self.found.truncate(rows);
        }
    }
}
