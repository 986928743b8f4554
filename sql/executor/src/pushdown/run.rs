//! Runs fragments over rows: on the shard, or at the coordinator over rows merged with a
//! transaction's own writes.

use super::block::{self, Column, Wanted};
use super::drafted::with_drafts;
use super::fragment::{Fragment, Output};
use super::partial::PartialState;
use super::runtime_filters::RuntimeFilters;
use super::sample::Sample;
use super::stored::{Reader, ShapedRows};
use super::top::TopState;
use super::wire::encode_batch;
use base::chunks::Chunk;
use base::codec::CodecError;
use base::layout::split_key;
use base::{BlockBuilder, ColumnBlock};
use base::{FragmentRun, KvError, KvResult, Pushdown, RowFlow, StoredRows};
use bytes::Bytes;
use functions::vector::Vector;
use plan::Batch;
use plan::batch::null_column;
use plan::batch::{BATCH_ROWS, add_slots};
use plan::eval::{Env, Largest, SearchedArrays, filter_batch};
use plan::expr::Expr;
use schema::large_values::{inline, references, with_deferred_values};
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Datum, Settings, SqlError, SqlResult, SqlType};

/// Bytes of stored rows that are enough to run the filter over, however few they are.
const PENDING_BYTES_MAX: usize = 256 << 10;

/// A costly fragment begins with one row, and each batch is so many times larger than the last. So
/// the host can end the page in time, however slow the rows are.
const BATCH_GROWTH: usize = 4;

/// Compiles fragments.
pub struct FragmentHost;

impl Pushdown for FragmentHost {
    fn start(&self, fragment: &[u8]) -> KvResult<Box<dyn FragmentRun>> {
        tracing::trace!(target: "statement", "FragmentHost::start");
        if let Some(sample) = Sample::begin(fragment) {
            return sample;
        }
        if let Some(writing) = super::writing::begin(fragment) {
            return writing;
        }
        let (fragment, drafts) = Fragment::decode(fragment).map_err(damaged)?;
        let run = drafts.apply(|| Run::new(fragment, Arc::default()));
        Ok(with_drafts(Box::new(run), drafts))
    }
}

pub(super) fn damaged(error: CodecError) -> KvError {
    KvError::Fatal(error.to_string())
}

pub(super) fn sql(error: SqlError) -> KvError {
    KvError::Sql { code: error.code.0.to_owned(), message: error.message.clone() }
}

pub(super) struct Run {
    filter: Option<Expr>,
    /// Slots that the filter reads.
    filtered: BTreeSet<usize>,
    runtime_filters: RuntimeFilters,
    /// Slots that are read once the filter has run.
    wanted: BTreeSet<usize>,
    limit: u64,
    /// A single row may take long.
    is_costly: bool,
    /// Most rows of the next batch.
    rows_max: usize,
    sink: Sink,
    reader: Reader,
    /// The ids of the columns, by slot.
    ids: Vec<u32>,
    /// Those whose large values are deferred.
    deferred: Vec<u32>,
    /// `None` if it takes no blocks.
    of_blocks: Option<Wanted>,
    /// Rows that came one by one, and on which the filter has not run.
    pending: PendingRows,
    /// Rows that have passed the filter, with the wanted slots alone.
    passed: PendingRows,
    settings: Settings,
    searched: Arc<SearchedArrays>,
    largest: Largest,
    bytes: usize,
}

/// Rows that wait until there are enough of them for the next step.
struct PendingRows {
    columns: Vec<Vector>,
    rows: usize,
    /// Bytes of the stored rows.
    bytes: usize,
}

impl PendingRows {
    fn new(reader: &Reader) -> PendingRows {
        PendingRows { columns: reader.fresh(0), rows: 0, bytes: 0 }
    }

    /// Takes the rows out.
    fn take(&mut self, reader: &Reader) -> Batch {
        let columns = std::mem::replace(&mut self.columns, reader.fresh(self.rows));
        self.bytes = 0;
        Batch::new(columns.into_iter().map(Arc::new).collect(), std::mem::take(&mut self.rows))
    }
}

impl Run {
    pub(super) fn new(fragment: Fragment, searched: Arc<SearchedArrays>) -> Run {
        let is_costly = fragment.is_costly();
        let of_blocks = fragment.takes_blocks().then(|| Wanted::new(&fragment.columns)).flatten();
        let Fragment { columns, with_key, filter, limit, output, runtime_filters, deferred } =
            fragment;
        let deferred = deferred.into_iter().map(|slot| columns[slot].0).collect();
        let ids = columns.iter().map(|(id, ..)| *id).collect();
        let reader = Reader::new(columns, with_key);

        let mut filtered = BTreeSet::new();
        filter.iter().for_each(|filter| add_slots(filter, &mut filtered));
        let wanted = output.slots();
        let sink = Sink::new(output, reader.types(), limit);
        let (pending, passed) = (PendingRows::new(&reader), PendingRows::new(&reader));
        Run {
            filter,
            filtered,
            runtime_filters: RuntimeFilters::new(runtime_filters),
            wanted,
            limit,
            is_costly,
            rows_max: if is_costly { 1 } else { BATCH_ROWS },
            sink,
            reader,
            ids,
            deferred,
            of_blocks,
            pending,
            passed,
            settings: Settings::default(),
            searched,
            largest: Largest::default(),
            bytes: 0,
        }
    }

    /// True if the filter has run on all rows so far.
    pub(super) fn is_between_batches(&self) -> bool {
        self.pending.rows == 0
    }

    /// Filters the rows that came one by one and hands them on.
    fn flush(&mut self) -> SqlResult<()> {
        if self.pending.rows == 0 {
            return Ok(());
        }
        let mut batch = self.pending.take(&self.reader);
        self.grow(batch.rows);
        let env = environment(&self.settings, &self.searched, &self.largest);

        // What is read later is less than what the filter has read.
        if let Some(filter) = &self.filter
            && let Some(kept) = filter_batch(filter, &batch, &env)?
        {
            batch = batch.gather_some(&self.wanted, &kept);
        }
        self.hand_on(&batch)?;
        self.shrink();
        Ok(())
    }

    /// Takes neighbouring rows. Of those that do not pass, only the slots are read that the filter needs.
    fn take(&mut self, rows: StoredRows<'_>) -> SqlResult<()> {
        let (count, bytes) = (rows.len(), rows.bytes());
        self.grow(count);

        let mut kept: Vec<u32> = (0..count as u32).collect();
        let shaped = self.reader.shaped(rows)?;
        self.runtime_filters.keep(|slot, at| self.reader.slot(slot, &shaped, at), &mut kept)?;
        if let Some(passing) = self.passing(&shaped, &kept)? {
            kept = passing.into_iter().map(|at| kept[at as usize]).collect();
        }

        for slot in &self.wanted {
            self.reader.push_slot(*slot, &shaped, &kept, &mut self.passed.columns[*slot])?;
        }
        self.passed.rows += kept.len();
        self.passed.bytes += bytes * kept.len() / count.max(1);

        // With a LIMIT, the next rows may not be needed.
        let is_enough = self.limit > 0
            || self.is_costly
            || self.passed.rows >= self.batch_rows()
            || self.passed.bytes >= PENDING_BYTES_MAX;
        if is_enough {
            self.flush_passed()?;
        }
        self.shrink();
        Ok(())
    }

    /// Takes the rows of a block. Values are unpacked only for those that pass.
    fn take_block(&mut self, columns: &[&Column], rows: usize) -> SqlResult<()> {
        self.flush()?;
        self.flush_passed()?;

        let mut kept: Vec<u32> = (0..rows as u32).collect();
        if let Some(filter) = &self.filter {
            let env = environment(&self.settings, &self.searched, &self.largest);
            block::keep_passing(filter, columns, &mut kept, &env)?;
        }
        self.runtime_filters.keep(|slot, at| Ok(columns[slot].gather(at)), &mut kept)?;

        for rows in kept.chunks(BATCH_ROWS) {
            let mut vectors = vec![null_column(rows.len()); columns.len()];
            self.wanted
                .iter()
                .for_each(|slot| vectors[*slot] = Arc::new(columns[*slot].gather(rows)));
            self.hand_on(&Batch::new(vectors, rows.len()))?;
        }
        Ok(())
    }

    /// Which of some rows the filter keeps, by their numbers among them; `None` when it keeps all.
    fn passing(&self, rows: &ShapedRows<'_>, at: &[u32]) -> SqlResult<Option<Vec<u32>>> {
        let Some(filter) = &self.filter else { return Ok(None) };
        let batch = self.reader.batch(&self.filtered, rows, at)?;
        let env = environment(&self.settings, &self.searched, &self.largest);
        filter_batch(filter, &batch, &env)
    }

    /// A row without references in the deferred columns.
    #[inline]
    fn masked<'r>(&self, key: &[u8], row: &'r [u8]) -> KvResult<Cow<'r, [u8]>> {
        if self.deferred.is_empty() {
            return Ok(Cow::Borrowed(row));
        }
        with_deferred_values(storage_of(key), row, |id| self.deferred.contains(&id))
            .map_err(damaged)
    }

    /// True if a condition that needs none of a masked row's large values rejects it.
    fn rejects(&mut self, key: &[u8], row: &[u8]) -> SqlResult<bool> {
        let Some(filter) = &self.filter else { return Ok(false) };
        let (large, mut columns) = (references(row)?, self.reader.fresh(1));
        self.reader.push(
            key,
            &with_deferred_values(storage_of(key), row, |_| true)?,
            &mut columns,
        )?;

        let is_large = |part: &Expr| {
            let id = part.as_slot().and_then(|slot| self.ids.get(slot));
            large.iter().any(|own| Some(&own.column) == id)
        };
        let env = environment(&self.settings, &self.searched, &self.largest);
        let batch = Batch::of_vectors(columns, 1);
        for part in filter.and_parts().iter().filter(|part| !part.any(&is_large)) {
            if filter_batch(part, &batch, &env)?.is_some_and(|kept| kept.is_empty()) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Hands on the rows that have passed the filter.
    fn flush_passed(&mut self) -> SqlResult<()> {
        if self.passed.rows == 0 {
            return Ok(());
        }
        let mut batch = self.passed.take(&self.reader);

        // The other slots have no values.
        let null = Arc::new(Vector::Const(Datum::Null, batch.rows));
        let others = (0..batch.columns.len()).filter(|slot| !self.wanted.contains(slot));
        others.for_each(|slot| batch.columns[slot] = null.clone());
        self.hand_on(&batch)
    }

    /// Gives rows that have passed the filter to the output.
    fn hand_on(&mut self, batch: &Batch) -> SqlResult<()> {
        let env = environment(&self.settings, &self.searched, &self.largest);
        self.sink.push(batch, &env, &mut self.bytes)
    }

    fn is_full(&self) -> bool {
        match &self.sink {
            Sink::Rows { rows, .. } => self.limit > 0 && *rows >= self.limit,
            Sink::Groups(..) | Sink::Top(_) => false,
        }
    }

    /// Rows gathered before the filter runs: a small limit should not read a whole batch.
    fn batch_rows(&self) -> usize {
        match (&self.sink, self.limit) {
            (Sink::Rows { .. }, limit @ 1..) => (limit as usize).max(16).min(self.rows_max),
            _ => self.rows_max,
        }
    }

    /// Allows a larger batch after one of so many rows.
    fn grow(&mut self, rows: usize) {
        self.rows_max = (rows * BATCH_GROWTH).clamp(self.rows_max, BATCH_ROWS);
    }

    /// Short rows may compute long values, and the host can end the page only between two batches.
    fn shrink(&mut self) {
        self.rows_max = self.rows_max.min(self.largest.fitting_rows());
    }
}

impl FragmentRun for Run {
    fn push(&mut self, key: &[u8], value: &[u8]) -> KvResult<RowFlow> {
        // Rows go on in their order.
        self.flush_passed().map_err(sql)?;

        let value = &*self.masked(key, value)?;
        self.reader.push(key, value, &mut self.pending.columns).map_err(sql)?;
        self.pending.rows += 1;
        self.pending.bytes += value.len();
        if self.pending.rows >= self.batch_rows() || self.pending.bytes >= PENDING_BYTES_MAX {
            self.flush().map_err(sql)?;

            // How many rows pass is known only once the filter has run.
            if self.is_full() {
                return Ok(RowFlow::Done);
            }
        }
        Ok(RowFlow::Continue)
    }

    fn push_rows(&mut self, mut rows: StoredRows<'_>) -> KvResult<RowFlow> {
        self.flush().map_err(sql)?;
        while !rows.is_empty() {
            let (next, rest) = rows.split(self.batch_rows());
            self.take(next).map_err(sql)?;

            // The LIMIT of the fragment is reached, so the shard can stop reading.
            if self.is_full() {
                return Ok(RowFlow::Done);
            }
            rows = rest;
        }
        Ok(RowFlow::Continue)
    }

    fn chunks_of(&mut self, key: &[u8], value: &[u8]) -> KvResult<Option<Vec<Chunk>>> {
        let is_fetched = |id| !self.deferred.contains(id);
        let mut wanted = references(value).map_err(damaged)?;
        wanted.retain(|own| self.ids.iter().any(|id| *id == own.column && is_fetched(id)));
        if wanted.is_empty() {
            return Ok(Some(Vec::new()));
        }

        // An error of the filter comes again when it is this row's turn.
        let is_rejected = self.rejects(key, &self.masked(key, value)?).unwrap_or(false);
        let chunks = wanted.iter().flat_map(|own| own.chunks(storage_of(key)));
        Ok((!is_rejected).then(|| chunks.collect()))
    }

    fn push_resolved(&mut self, key: &[u8], value: &[u8], chunks: &[Bytes]) -> KvResult<RowFlow> {
        match chunks {
            [] => self.push(key, value),
            _ => {
                self.push(key, &inline(&self.masked(key, value)?, &self.ids, chunks).map_err(sql)?)
            }
        }
    }

    fn takes_blocks(&self) -> bool {
        self.of_blocks.is_some()
    }

    fn push_block(&mut self, block: &dyn ColumnBlock) -> KvResult<bool> {
        let Some(columns) = self.of_blocks.as_ref().and_then(|wanted| wanted.columns(block)) else {
            return Ok(false);
        };
        self.take_block(&columns, block.rows()).map_err(sql)?;
        Ok(true)
    }

    fn block_builder(&self, earlier: Option<&dyn ColumnBlock>) -> Option<Box<dyn BlockBuilder>> {
        self.of_blocks.as_ref()?.builder(earlier)
    }

    fn few_rows(&self) -> Option<usize> {
        (self.rows_max < BATCH_ROWS).then_some(self.rows_max)
    }

    fn output_bytes(&self) -> usize {
        self.bytes
    }

    fn finish(mut self: Box<Self>) -> KvResult<Bytes> {
        // The last rows have not filled a batch. Only one of the two has any.
        self.flush().map_err(sql)?;
        self.flush_passed().map_err(sql)?;

        let bytes = self.sink.finish().map_err(sql)?;
        Ok(bytes.into())
    }
}

fn environment<'a>(
    settings: &'a Settings,
    searched: &'a SearchedArrays,
    largest: &'a Largest,
) -> Env<'a> {
    Env { searched: Some(searched), largest: Some(largest), ..Env::bare(settings) }
}

pub(super) fn storage_of(key: &[u8]) -> u32 {
    split_key(key).map_or(0, |(storage, ..)| storage)
}

// What a running fragment makes of the rows that pass its filter.

/// The output so far.
pub(super) enum Sink {
    Rows { emit: Vec<usize>, out: Vec<Vector>, rows: u64 },
    Groups(PartialState),
    Top(TopState),
}

impl Sink {
    /// `types`: those of the slots.
    pub(super) fn new(output: Output, types: &[SqlType], limit: u64) -> Sink {
        match output {
            Output::Emit(emit) => {
                let out = emit.iter().map(|&s| Vector::for_type(types[s].oid, 0)).collect();
                Sink::Rows { emit, out, rows: 0 }
            }
            Output::Partial { groups, calls } => Sink::Groups(PartialState::new(groups, calls)),
            Output::Top { emit, keys } => {
                Sink::Top(TopState::new(emit, keys, types, limit as usize))
            }
        }
    }

    /// Takes rows; `bytes` becomes what the output holds.
    pub(super) fn push(
        &mut self,
        batch: &Batch,
        env: &Env<'_>,
        bytes: &mut usize,
    ) -> SqlResult<()> {
        match self {
            Sink::Rows { emit, out, rows } => {
                for (column, &slot) in out.iter_mut().zip(emit.iter()) {
                    *bytes += batch.columns[slot].memory();
                    column.extend(&batch.columns[slot]);
                }
                *rows += batch.rows as u64;
            }

            // These keep less than they are given.
            Sink::Groups(state) => {
                state.push(batch, env)?;
                *bytes = state.memory();
            }
            Sink::Top(state) => {
                state.push(batch, env)?;
                *bytes = state.memory();
            }
        }
        Ok(())
    }

    /// The output, encoded.
    pub(super) fn finish(self) -> SqlResult<Vec<u8>> {
        Ok(match self {
            Sink::Rows { out, rows, emit } => {
                debug_assert_eq!(out.len(), emit.len());
                encode_batch(&out, rows as usize)
            }
            Sink::Groups(state) => state.finish(),
            Sink::Top(state) => state.finish()?,
        })
    }
}
