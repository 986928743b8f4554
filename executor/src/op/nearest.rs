//! Finds the rows whose vectors are nearest to one: the lists with the nearest centres are read, and their codes compared.

use super::Cx;
use crate::errors::ExecResult;
use base::{Key, layout};
use plan::eval::Env;
use plan::eval::values::integer;
use schema::descriptor::{Index, IndexMethod, Table};
use schema::search_keys::list_span;
use txn::TxnScan;
use types::extension::quantizer::{Code, Quantizer};
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

/// `hnsw.ef_search` unless it is set.
const BREADTH: usize = 40;

/// At that breadth, one list in so many is read, and at least [`PROBES_MIN`].
const LISTS_PER_PROBE: usize = 24;
const PROBES_MIN: usize = 8;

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
            IndexMethod::Hnsw => (PROBES_MIN.max(lists.len() / LISTS_PER_PROBE)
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
        let (mut best, mut worst): (Vec<(f32, Key)>, f32) = (Vec::new(), f32::INFINITY);
        for (read, list) in self.lists.iter().enumerate() {
            if read >= self.probes && best.len() >= self.rows {
                break;
            }
            let whole = list_span(table, index, *list);
            let (start, mut rest) = (whole.start.len(), Some(whole));
            while let Some(span) = rest {
                let page = cx.txn.scan(TxnScan::forward(span)).await?;
                for (entry, _) in &page.rows {
                    let (code, row) = entry[start..]
                        .split_at_checked(quantizer.code_bytes())
                        .ok_or_else(damaged)?;
                    let distance = quantizer.metric().between(&self.code, code);
                    if distance <= worst {
                        best.push((
                            distance,
                            [&layout::index_prefix(table.storage_id, layout::PRIMARY_INDEX), row]
                                .concat()
                                .into(),
                        ));
                    }
                }

                if best.len() > self.rows {
                    worst = best.select_nth_unstable_by(self.rows, |a, b| a.0.total_cmp(&b.0)).1.0;
                    best.truncate(self.rows);
                }
                rest = page.resume;
            }
        }

        let mut keys: Vec<Key> = best.into_iter().map(|(_, key)| key).collect();
        keys.sort_unstable();
        Ok(keys)
    }
}
