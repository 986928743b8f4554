//! Finds the rows whose vectors are nearest to one: the lists with the nearest centres are read, and their codes compared.
//!
//! **A search loses no rows.** If filters and joins leave too few of its candidates, the sort above it runs its input again with
//! a wider search, and in the end with all rows.

use super::Cx;
use crate::errors::ExecResult;
use base::Key;
use bytes::Bytes;
use plan::batch::Batch;
use plan::eval::Env;
use plan::eval::values::integer;
use schema::descriptor::{Index, IndexMethod, Table};
use schema::search_keys::{list_span, row_key};
use txn::TxnScan;
use types::extension::quantizer::{Code, Quantizer};
use types::{Datum, SqlError, SqlResult, SqlType};

/// `hnsw.ef_search` unless it is set.
const BREADTH: usize = 40;

/// At that breadth, one and a half times the root of the lists are read, and at least so many.
const PROBES_MIN: usize = 8;
/// Projected centres rank their lists less exactly, which costs recall while few are read.
const PROJECTED_PROBES_MIN: usize = 80;

/// Lists are read with one request for each range while they hold about this much together.
const AT_ONCE_BYTES: usize = 16 << 20;

/// What an entry takes in memory besides its code.
const ENTRY_BYTES: usize = 100;

/// Instead of more candidates than this, the whole table is read.
pub(super) const CANDIDATES_MAX: usize = 100_000;

/// Each further round of a search is so many times as wide.
const GROWTH: usize = 4;

/// Distances of codes have the precision of `f32`.
const ROUNDING: f64 = 1e-5;

/// What a sort and the search below it tell each other.
#[derive(Default)]
pub(crate) struct SearchRound {
    pub(super) number: u32,
    /// Index entries that the scan has yet to count as read.
    pub(super) entries_read: usize,
    /// The rows that the query wants, if the search has left some out; else 0.
    wanted: usize,
    /// No row that a search has left out is nearer than this. Further rows, as of another partition, do not make up for those.
    reach: Option<f64>,
    /// The smallest distances of the rows that have got to the sort.
    distances: Vec<f64>,
}

impl SearchRound {
    /// How many times as wide it is as the first.
    pub(super) fn width(&self) -> usize {
        GROWTH.saturating_pow(self.number)
    }

    /// A search has left out rows from a distance on.
    pub(super) fn cut_off(&mut self, reach: f64, wanted: usize) {
        (self.reach, self.wanted) = (Some(self.reach.map_or(reach, |own| own.min(reach))), wanted);
    }

    /// Counts rows that get to the sort, whose first key is in a slot.
    pub(super) fn count(&mut self, batch: &Batch, slot: Option<usize>) {
        let Some((reach, slot)) = self.reach.zip(slot) else { return };
        let distances = (0..batch.rows).filter_map(|row| match batch.get(slot, row) {
            Datum::Float4(distance) => Some(f64::from(distance)),
            Datum::Float8(distance) => Some(distance),
            // A rank, which the planner allows only above a single search.
            Datum::Int8(_) => Some(f64::NEG_INFINITY),
            _ => None,
        });
        self.distances.extend(distances.filter(|distance| *distance < reach));

        if self.distances.len() / 2 > self.wanted {
            self.distances.select_nth_unstable_by(self.wanted, f64::total_cmp);
            self.distances.truncate(self.wanted);
        }
    }

    /// The next round, unless the rows that this one has led to are enough.
    pub(super) fn next(&self) -> Option<SearchRound> {
        let within = |reach: f64| self.distances.iter().filter(|own| **own < reach).count();
        (self.reach.map_or(0, within) < self.wanted)
            .then(|| SearchRound { number: self.number + 1, ..SearchRound::default() })
    }
}

/// From the operands of a search: LIMIT and OFFSET together, and the candidates of the first round.
pub(super) fn demand(operands: &[Datum]) -> SqlResult<(usize, usize)> {
    let [_, limit, offset, Datum::Float8(share)] = operands else {
        return Err(SqlError::internal("malformed search for the nearest rows"));
    };
    let limit: f64 =
        [limit, offset].iter().map(|count| integer(count).unwrap_or(0).max(0) as f64).sum();

    // Other conditions take rows away.
    let rows = (limit * 1.2 + 5.0) * if *share < 0.99 { 2.0 / share } else { 1.0 };
    Ok((limit as usize, rows as usize))
}

pub(super) struct Wanted {
    index: u16,
    code: Code,
    /// All lists, the nearest first.
    lists: Vec<u16>,
    /// So many are read, or more until there are enough rows.
    probes: usize,
    /// Candidates of the first round.
    rows: usize,
    /// LIMIT and OFFSET together.
    limit: usize,
}

fn damaged() -> SqlError {
    SqlError::internal("malformed index of vectors")
}

/// The lists that a search of an `hnsw` index reads at [`BREADTH`].
fn default_probes(index: &Index, quantizer: Quantizer<'_>) -> usize {
    let lists = quantizer.lists();
    let is_projected = index.quantizer.len() < lists * quantizer.code_bytes();
    let floor = if is_projected { PROJECTED_PROBES_MIN.min(lists / 8) } else { 0 };
    (lists.isqrt() * 3 / 2).max(floor).max(PROBES_MIN)
}

impl Wanted {
    /// `operands`: the vector, LIMIT, OFFSET, and the share of rows that pass the other conditions.
    pub(super) fn new(
        index: &Index,
        operands: &[Datum],
        ty: SqlType,
        env: &Env<'_>,
    ) -> SqlResult<Wanted> {
        let (Some(quantizer), [value, ..]) = (Quantizer::of(&index.quantizer), operands) else {
            return Err(damaged());
        };
        let setting = |name: &str, usual: usize| {
            env.functions.setting(name).and_then(|text| text.parse().ok()).unwrap_or(usual)
        };
        let code = quantizer.code(value, ty)?;
        let breadth = setting("hnsw.ef_search", BREADTH);
        let scaled = |lists: usize| (lists * breadth).div_ceil(BREADTH);
        let mut probes = match index.method {
            IndexMethod::Hnsw => scaled(default_probes(index, quantizer)),
            _ => setting("ivfflat.probes", 1),
        };

        let (lists, tied) = quantizer.lists_near(&code, probes);
        let (limit, rows) = demand(operands)?;

        // The neighbours of a larger demand may lie in far lists.
        if index.method == IndexMethod::Hnsw && rows <= breadth {
            let in_reach = quantizer.lists_in_reach(&code, &lists, scaled(PROBES_MIN));
            probes = probes.min(in_reach.unwrap_or(probes));
        }
        Ok(Wanted { index: index.id, code, lists, probes: probes.max(tied), rows, limit })
    }

    /// The keys of the candidates, sorted; `None` if these are more than `most`.
    pub(super) async fn find(
        &self,
        table: &Table,
        most: usize,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Vec<Key>>> {
        let (width, most) = (cx.state.search_round.width(), most.min(CANDIDATES_MAX));
        let (rows, probes) = (self.rows.saturating_mul(width), self.probes.saturating_mul(width));
        if rows > most {
            return Ok(None);
        }

        let index = table.index(self.index).ok_or_else(damaged)?;
        let quantizer = Quantizer::of(&index.quantizer).ok_or_else(damaged)?;
        let start = list_span(table, index, 0).start.len();
        let mut best = Candidates {
            table,
            code: &self.code,
            quantizer,
            start,
            rows,
            found: Vec::new(),
            worst: f32::INFINITY,
        };

        let mut first = self.lists[..probes.min(self.lists.len())].to_vec();
        first.sort_unstable();
        let spans = first.iter().map(|list| list_span(table, index, *list)).collect();
        let at_once =
            match self.lists.len() {
                1 => None,
                _ => {
                    Box::pin(cx.txn.probe_within(
                        spans,
                        AT_ONCE_BYTES / (quantizer.code_bytes() + ENTRY_BYTES),
                    ))
                    .await?
                }
            };
        cx.state.search_round.entries_read += at_once.as_ref().map_or(0, Vec::len);
        let done =
            at_once.map(|entries| best.add(&entries)).transpose()?.map_or(0, |()| first.len());

        for (read, list) in self.lists.iter().enumerate().skip(done) {
            if read >= probes && best.found.len() >= rows {
                break;
            }
            let mut rest = Some(list_span(table, index, *list));
            while let Some(span) = rest.filter(|_| best.found.len() <= most) {
                let page = cx.txn.scan(TxnScan::forward(span)).await?;
                cx.state.search_round.entries_read += page.rows.len();
                best.add(&page.rows)?;
                rest = page.resume;
            }
            if best.found.len() > most {
                return Ok(None);
            }
        }

        // With fewer candidates it has read all entries.
        if best.found.len() >= rows {
            let furthest = best.found.iter().map(|own| own.upper).fold(f32::MIN, f32::max);
            let reach = quantizer.metric().distance(&self.code, furthest);
            cx.state.search_round.cut_off(reach + ROUNDING * reach.abs().max(1.0), self.limit);
        }
        let mut keys: Vec<Key> = best.found.into_iter().map(|candidate| candidate.row).collect();
        keys.sort_unstable();
        Ok(Some(keys).filter(|keys| keys.len() <= most))
    }
}

/// A row, and the bounds of its distance.
struct Candidate {
    lower: f32,
    upper: f32,
    row: Key,
}

/// The rows that may be among the nearest so far. Those that their codes cannot tell apart all stay.
struct Candidates<'a> {
    table: &'a Table,
    code: &'a Code,
    quantizer: Quantizer<'a>,
    /// Where the code of an entry begins.
    start: usize,
    rows: usize,
    found: Vec<Candidate>,
    /// So many `rows` are no further away than this.
    worst: f32,
}

impl Candidates<'_> {
    fn add(&mut self, entries: &[(Key, Bytes)]) -> SqlResult<()> {
        let mut kept = self.found.len().max(self.rows);
        for (entry, _) in entries {
            let code = entry.get(self.start..self.start + self.quantizer.code_bytes());
            let (lower, upper) =
                self.quantizer.metric().bounds(self.code, code.ok_or_else(damaged)?);
            if lower <= self.worst {
                let row = row_key(self.table, entry).ok_or_else(damaged)?;
                self.found.push(Candidate { lower, upper, row });
            }
            if self.found.len() > 2 * kept {
                self.trim();
                kept = self.found.len();
            }
        }
        self.trim();
        Ok(())
    }

    fn trim(&mut self) {
        if self.found.len() > self.rows {
            let by_upper = |a: &Candidate, b: &Candidate| a.upper.total_cmp(&b.upper);
            self.worst = self.found.select_nth_unstable_by(self.rows - 1, by_upper).1.upper;
            self.found.retain(|candidate| candidate.lower <= self.worst);
        }
    }
}
