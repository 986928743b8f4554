//! A [`SortTask`] that runs beside its reader, on this node or on another one.

use super::service::{Action, Request, Response};
use super::task::SortTask;
use base::zoo::Bug;
use base::{BoxFuture, NodeId, Timestamp};
use bytes::Bytes;
use catalog::record::get_field;
use catalog::wire::Wire;
use futures::channel::mpsc;
use futures::future::{Either, select};
use futures::{SinkExt, StreamExt};
use spill::{ResourceLimits, Run};
use sql::state::ddl_runner::SortPeers;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use txn::{Spawned, TxnClient};
use types::{SqlError, SqlResult};

/// So often another node hears that its part is still wanted, while the merge is busy with others.
const KEEP_ALIVE: Duration = Duration::from_secs(3);

/// A block is this fraction of the largest command.
const BLOCK_FRACTION: usize = 8;

/// Sorted entries and their number. A block without any is the last.
pub(super) type Block = (Bytes, u64);

/// Dropping it ends the work.
pub(in crate::index) struct Part {
    blocks: mpsc::Receiver<SqlResult<Block>>,
    /// The rows that have been read.
    pub(super) rows: Arc<AtomicU64>,
    _work: Spawned<()>,
}

impl Part {
    pub(super) fn start(
        client: &TxnClient,
        limits: ResourceLimits,
        task: SortTask,
        remote: Option<Remote>,
    ) -> Part {
        let ((out, blocks), rows) = (mpsc::channel(1), Arc::<AtomicU64>::default());
        let mut producer =
            Producer { client: client.clone(), task, out, rows: rows.clone(), sent: 0 };

        let work = async move {
            if let Some(remote) = remote {
                if producer.fetch(&remote).await.is_some() || Bug::LostPartEnds.is_planted() {
                    _ = producer.out.send(Ok(Block::default())).await;
                    return Ok(());
                }
                tracing::info!(node = %remote.node, "a part of an index build has failed there, and is redone here");
            }
            let end = producer.sort(&limits).await;
            _ = producer.out.send(end.map(|()| Block::default())).await;
            Ok(())
        };
        Part { blocks, rows, _work: Spawned::begin(&**client.clock(), Box::pin(work)) }
    }

    /// The future may be dropped without the loss of a block.
    pub(super) async fn receive(&mut self) -> SqlResult<Block> {
        self.blocks
            .next()
            .await
            .ok_or_else(|| SqlError::internal("a part of an index build has ended early"))?
    }
}

impl Run for Part {
    fn next_block(&mut self) -> BoxFuture<'_, SqlResult<Option<Bytes>>> {
        Box::pin(
            async move { self.receive().await.map(|(block, count)| (count > 0).then_some(block)) },
        )
    }
}

struct Producer {
    client: TxnClient,
    task: SortTask,
    out: mpsc::Sender<SqlResult<Block>>,
    rows: Arc<AtomicU64>,
    /// The entries that have come from another node.
    sent: u64,
}

impl Producer {
    async fn sort(&mut self, limits: &ResourceLimits) -> SqlResult<()> {
        self.rows.store(0, Ordering::Relaxed);
        let mut sorted = self.task.run(&self.client, limits, &self.rows).await?;
        let (most, mut skipped) = (self.client.config().command_bytes_max / BLOCK_FRACTION, 0);

        while sorted.peek().is_some() {
            let (mut block, mut count, sent) = (Vec::new(), 0, self.sent);
            let filled = sorted.feed(|record| {
                if skipped < sent {
                    skipped += 1;
                    return true;
                }
                block.extend_from_slice(record.encoded());
                count += 1;
                block.len() < most
            });
            filled.await?;
            _ = self.out.send(Ok((block.into(), count))).await;
        }
        Ok(())
    }

    /// `None` after any failure. If the rows are its cause, this node will meet the error too.
    async fn fetch(&mut self, remote: &Remote) -> Option<()> {
        remote.call(Action::Start, Some(self.task.clone()), 0).await?;
        loop {
            let Response { block, rows, .. } = remote.call(Action::Fetch, None, self.sent).await?;
            self.rows.store(rows, Ordering::Relaxed);
            let Some((block, count)) = block else { continue };
            if count == 0 {
                return Some(());
            }

            self.sent += count;
            let mut sending = self.out.send(Ok((block, count)));
            while let Either::Right(_) =
                select(&mut sending, self.client.clock().sleep(KEEP_ALIVE)).await
            {
                // The next fetch notices a failure.
                remote.call(Action::KeepAlive, None, 0).await;
            }
        }
    }
}

/// A part on another node.
pub(super) struct Remote {
    pub(super) client: TxnClient,
    pub(super) peers: Arc<dyn SortPeers>,
    pub(super) node: NodeId,
    /// Drawn for it.
    pub(super) id: Timestamp,
}

impl Remote {
    fn call(
        &self,
        action: Action,
        task: Option<SortTask>,
        received: u64,
    ) -> BoxFuture<'static, Option<Response>> {
        let request =
            Request { part: self.id, action, task, received, unknown: Default::default() };
        let answer = self.peers.call(self.node, request.to_bytes().into());
        Box::pin(async move { get_field(&answer.await?).ok() })
    }
}

impl Drop for Remote {
    fn drop(&mut self) {
        let (peers, node) = (self.peers.clone(), self.node);
        let stop = Request {
            part: self.id,
            action: Action::Stop,
            task: None,
            received: 0,
            unknown: Default::default(),
        };
        self.client
            .clock()
            .spawn(Box::pin(async move { drop(peers.call(node, stop.to_bytes().into()).await) }));
    }
}
