//! Rows between two stages. Each task leaves its partitions on its node, where the tasks of the next stage fetch them.

use super::hash::partition;
use super::message::{Answer, Call, Chunk, JoinId, Output, lost, unexpected};
use super::worker::{JoinState, Worker};
use crate::errors::{ExecError, ExecResult};
use crate::op::Step;
use crate::spill::{Block, RowFile};
use crate::state::{Cx, State};
use base::zoo::Bug;
use base::{KvError, NodeId};
use futures::future::join_all;
use parking_lot::Mutex;
use plan::batch::{BATCH_ROWS, Batch};
use plan::expr::Expr;
use plan::physical::PhysicalPlan;
use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use types::{SqlError, SqlType};

/// Most bytes of partitions that a join keeps in the memory of one node, unless `work_mem` is set.
const HELD_BYTES_MAX: usize = 256 << 20;

/// Rows are gathered before they are divided, so that each partition gets a batch of some size.
const GATHERED_BYTES_MAX: usize = 2 << 20;

const FETCHED_BYTES: usize = 512 << 10;

/// Outputs whose first rows are fetched at once.
const FETCHES: usize = 8;

/// The outputs of a join on one node.
#[derive(Default)]
pub(super) struct Outputs {
    partitions: Mutex<BTreeMap<u64, Arc<[Vec<StoredBatch>]>>>,
    held: AtomicUsize,
    /// One for all, since open files are limited.
    file: futures::lock::Mutex<Option<RowFile>>,
    has_spilled: AtomicBool,
    error: OnceLock<SqlError>,
}

#[derive(Clone)]
enum StoredBatch {
    Held(Batch),
    Spilled(Block),
}

impl Outputs {
    /// Keeps the inner side of a broadcast as one partition.
    pub(super) fn insert(&self, id: u64, batches: Vec<Batch>) {
        self.held.fetch_add(batches.iter().map(Batch::memory).sum(), Ordering::Relaxed);
        let batches = batches.into_iter().map(StoredBatch::Held).collect();
        self.partitions.lock().insert(id, Arc::new([batches]));
    }

    pub(super) fn remove(&self, id: u64) {
        let Some(output) = self.partitions.lock().remove(&id) else { return };
        for stored in output.iter().flatten() {
            if let StoredBatch::Held(batch) = stored {
                self.held.fetch_sub(batch.memory(), Ordering::Relaxed);
            }
        }
    }

    async fn store(
        &self,
        batch: Batch,
        to: &mut Vec<StoredBatch>,
        state: &mut State,
    ) -> ExecResult<()> {
        let (bytes, most) = (batch.memory(), state.limits().work_mem.unwrap_or(HELD_BYTES_MAX));
        if self.held.load(Ordering::Relaxed) + bytes <= most && !types::memory::is_short() {
            self.held.fetch_add(bytes, Ordering::Relaxed);
            to.push(StoredBatch::Held(batch));
            return Ok(());
        }

        // A write that fails or is dropped may lose the bytes of earlier ones, so the file counts only once it is back.
        let mut shared = self.file.lock().await;
        let mut file = match shared.take() {
            Some(file) => file,
            None if self.has_spilled.swap(true, Ordering::Relaxed) => return Err(self.damage()),
            None => RowFile::create(state.limits()).await.map_err(|error| self.fail(error))?,
        };
        let blocks = file.put_all(&batch).await.map_err(|error| self.fail(error))?;
        to.extend(blocks.into_iter().map(StoredBatch::Spilled));
        *shared = Some(file);
        Ok(())
    }

    fn fail(&self, error: SqlError) -> SqlError {
        self.error.get_or_init(|| error).clone()
    }

    /// Why the file is gone.
    fn damage(&self) -> ExecError {
        self.error.get().map_or(KvError::Cancelled.into(), |error| error.clone().into())
    }

    /// `None` if the output is unknown.
    pub(super) async fn fetch(
        &self,
        id: u64,
        partition: usize,
        from: usize,
    ) -> ExecResult<Option<Answer>> {
        let Some(output) = self.partitions.lock().get(&id).cloned() else { return Ok(None) };
        let rest = output.get(partition).and_then(|all| all.get(from..)).ok_or_else(unexpected)?;

        let (mut rows, mut bytes) = (Vec::new(), 0);
        while let Some(stored) = rest.get(rows.len()).filter(|_| bytes < FETCHED_BYTES) {
            let batch = match stored {
                StoredBatch::Held(batch) => batch.clone(),
                StoredBatch::Spilled(block) => {
                    let file = self.file.lock().await;
                    file.as_ref().ok_or_else(|| self.damage())?.get(*block).await?
                }
            };
            bytes += batch.memory();
            rows.push(Chunk::Local(batch));
        }
        Ok(Some(Answer::Fetched { is_last: rows.len() == rest.len(), rows }))
    }
}

/// Makes one output.
pub(super) struct ExchangeWriter<'a> {
    join: &'a JoinState,
    keys: &'a [Expr],
    types: &'a [SqlType],
    gathered: Vec<Batch>,
    gathered_rows: usize,
    gathered_bytes: usize,
    partitions: Vec<Vec<StoredBatch>>,
    output: Output,
}

impl<'a> ExchangeWriter<'a> {
    pub(super) fn new(
        worker: &Worker,
        join: &'a JoinState,
        keys: &'a [Expr],
        types: &'a [SqlType],
        partitions: usize,
    ) -> Self {
        ExchangeWriter {
            join,
            keys,
            types,
            gathered: Vec::new(),
            gathered_rows: 0,
            gathered_bytes: 0,

            partitions: vec![Vec::new(); partitions],
            output: Output {
                node: worker.client.node(),
                id: worker.new_id(),
                rows: vec![0; partitions],
                bytes: 0,
            },
        }
    }

    pub(super) async fn push(&mut self, batch: Batch, state: &mut State) -> ExecResult<()> {
        self.gathered_rows += batch.rows;
        self.gathered_bytes += batch.memory();
        self.gathered.extend((batch.rows > 0).then_some(batch));
        if self.gathered_bytes >= GATHERED_BYTES_MAX
            || self.gathered_rows >= self.partitions.len() * BATCH_ROWS / 2
        {
            self.flush(state).await?;
        }
        Ok(())
    }

    async fn flush(&mut self, state: &mut State) -> ExecResult<()> {
        if std::mem::take(&mut self.gathered_rows) == 0 {
            return Ok(());
        }
        self.output.bytes += std::mem::take(&mut self.gathered_bytes);
        let batch = Batch::joined(std::mem::take(&mut self.gathered), self.types);

        let divided = partition(self.keys, &batch, self.partitions.len(), &state.env())?;
        for (at, rows) in divided.into_iter().enumerate() {
            self.output.rows[at] += rows.len() as u64;
            for rows in rows.chunks(BATCH_ROWS) {
                self.join
                    .outputs
                    .store(batch.gather(rows), &mut self.partitions[at], state)
                    .await?;
            }
        }
        state.pause().await
    }

    pub(super) async fn finish(mut self, state: &mut State) -> ExecResult<Output> {
        self.flush(state).await?;
        self.join.outputs.partitions.lock().insert(self.output.id, self.partitions.into());
        Ok(self.output)
    }
}

/// Reads one partition of some outputs, in their order.
pub(super) struct ExchangeReader {
    worker: Arc<Worker>,
    join: JoinId,
    partition: usize,
    sources: VecDeque<Source>,
}

struct Source {
    node: NodeId,
    output: u64,
    rows: VecDeque<Chunk>,
    /// The batch to fetch next; `None` behind the last.
    next: Option<usize>,
}

impl ExchangeReader {
    pub(super) fn new(
        worker: &Arc<Worker>,
        join: JoinId,
        partition: usize,
        outputs: Vec<(NodeId, u64)>,
    ) -> Self {
        let source = |(node, output)| Source { node, output, rows: VecDeque::new(), next: Some(0) };
        ExchangeReader {
            worker: worker.clone(),
            join,
            partition,
            sources: outputs.into_iter().map(source).collect(),
        }
    }

    pub(super) async fn read(&mut self) -> ExecResult<Option<Batch>> {
        while let Some(source) = self.sources.front_mut() {
            match (source.rows.pop_front(), source.next) {
                (Some(chunk), _) => return Ok(Some(chunk.into_batch()?)),
                (None, Some(_)) => self.fetch().await?,
                (None, None) => drop(self.sources.pop_front()),
            }
        }
        Ok(None)
    }

    async fn fetch(&mut self) -> ExecResult<()> {
        let (mut asked, mut calls) = (Vec::new(), Vec::new());
        for source in self.sources.iter_mut().take(FETCHES) {
            if let Some(from) = source.next.filter(|_| source.rows.is_empty()) {
                let call = Call::Fetch { output: source.output, partition: self.partition, from };
                calls.push(self.worker.call(source.node, self.join, call));
                asked.push((source, from));
            }
        }

        let answers = join_all(calls).await;
        for ((source, from), answer) in asked.into_iter().zip(answers) {
            let (rows, is_last) = match answer {
                Ok(Answer::Fetched { rows, is_last }) => (rows, is_last),
                Ok(_) => return Err(unexpected()),
                Err(_) if Bug::LostExchangeIgnored.is_planted() => (Vec::new(), true),
                Err(_) if source.node != self.worker.client.node() => {
                    return Err(lost(source.node));
                }
                Err(error) => return Err(error),
            };
            source.next = (!is_last).then_some(from + rows.len());
            source.rows = rows.into();
        }
        Ok(())
    }
}

impl Step for ExchangeReader {
    async fn step(&mut self, _: &PhysicalPlan, _: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        self.read().await
    }
}
