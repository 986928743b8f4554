//! Loads of packed rows, which ranges write as files (`docs/design/jobs.md#file-ingestion`).
//!
//! **What a range has declined or not answered is settled by a one-phase commit at the same timestamp.**

use super::load::OUTAGES_MAX;
use crate::client::TxnClient;
use crate::meta_client::mismatch;
use crate::sender::{Failed, SendOptions};
use crate::spawned::Spawned;
use base::api::load::{LoadRequest, PackedRows, RowPacker};
use base::api::{RangeOp, RangeResponse, Write, WriteCondition, WriteOp};
use base::codec::CodecError;
use base::{Key, KvError, KvResult, MonoTime, Timestamp, TxnId};
use futures::future::{try_join, try_join3};
use futures::stream::{StreamExt, TryStreamExt, iter};

/// Fewer writes gain nothing, or are too large to be copied once more.
const PACKED_WRITES_MIN: usize = 4;

pub(super) enum PackedOutcome {
    Written,
    /// No copy of the request has taken effect, or will.
    NotSent,
    Unsettled,
}

impl TxnClient {
    /// Like [`TxnClient::load`], for rows of one index that all have the same condition, which an empty span fulfils.
    pub fn load_packed(&self, rows: PackedRows, condition: WriteCondition) -> Spawned<()> {
        let client = self.clone();
        let writer = self.exclude_read_leases(std::iter::once(&rows.span.start));
        let work = async move {
            let (_writer, mut rest) = (writer.await?, vec![rows]);
            while !rest.is_empty() {
                let commits: Vec<_> =
                    rest.iter().map(|rows| client.commit_patiently(rows, condition)).collect();
                let at_once = client.core.env.config.parallelism;
                rest = iter(commits).buffered(at_once).try_concat().await?;
            }
            Ok(())
        };
        Spawned::begin(&**self.clock(), Box::pin(work))
    }

    /// Repeats [`TxnClient::commit_packed`] during an outage.
    async fn commit_patiently(
        &self,
        rows: &PackedRows,
        condition: WriteCondition,
    ) -> KvResult<Vec<PackedRows>> {
        let end = self.clock().now() + self.core.env.config.outage * OUTAGES_MAX;
        loop {
            match self.commit_packed((rows, condition), end).await {
                Ok(parts) => return Ok(parts),
                Err(error) => self.back_off(error, end).await?,
            }
        }
    }

    /// Loads the parts of some rows in whose spans nothing has been written since a pinned timestamp. Returns the other
    /// parts; an attempt at them may still succeed.
    pub async fn load_untouched(
        &self,
        rows: PackedRows,
        since: Timestamp,
    ) -> KvResult<Vec<PackedRows>> {
        let (core, mut left) = (&self.core, Vec::new());
        let _writer = self.exclude_read_leases(std::iter::once(&rows.span.start)).await?;
        let pieces = core.router.pieces(&rows.span).await?;
        let bounds: Vec<Key> = pieces.into_iter().map(|(span, _)| span.end).collect();
        let parts =
            if bounds.len() > 1 { cut(&rows, &bounds).map_err(malformed)? } else { vec![rows] };

        for part in parts {
            let (txn, pinned) = try_join(core.ids.next(&core.env), self.pin_now()).await?;
            let outcome = self.send_packed((txn, pinned.ts()), part.clone(), since).await?;
            if !matches!(outcome, PackedOutcome::Written) {
                left.push(part);
            }
        }
        Ok(left)
    }

    /// Commits rows that lie in one span of a range. Others are returned in parts.
    async fn commit_packed(
        &self,
        (rows, condition): (&PackedRows, WriteCondition),
        end: MonoTime,
    ) -> KvResult<Vec<PackedRows>> {
        let core = &self.core;
        let (pieces, txn, pinned) =
            try_join3(core.router.pieces(&rows.span), core.ids.next(&core.env), self.pin_now())
                .await?;
        if pieces.len() > 1 {
            let bounds: Vec<Key> = pieces.into_iter().map(|(span, _)| span.end).collect();
            let parts = cut(rows, &bounds).map_err(malformed)?;
            if parts.len() > 1 {
                return Ok(parts);
            }
        }

        let attempt = (txn, pinned.ts());
        match self.send_packed(attempt, rows.clone(), Timestamp::MAX).await? {
            PackedOutcome::Written => {}
            PackedOutcome::NotSent => {
                return Err(KvError::Unavailable("no range has taken the rows".into()));
            }
            PackedOutcome::Unsettled => {
                let left = self
                    .commit_as(attempt, unpack(rows, condition).map_err(malformed)?, true, end)
                    .await?;
                self.commit(left).await?;
            }
        }
        Ok(Vec::new())
    }

    pub(super) async fn send_packed(
        &self,
        (txn, ts): (TxnId, Timestamp),
        rows: PackedRows,
        empty_since: Timestamp,
    ) -> KvResult<PackedOutcome> {
        let Ok(route) = self.core.router.lookup(&rows.span.start).await else {
            return Ok(PackedOutcome::NotSent);
        };
        let sending = SendOptions::new(Some(txn), self.core.env.config.outage);
        let request = Box::new(LoadRequest { rows, ts, empty_since });

        let sent = self.core.send(route, sending, |_| RangeOp::Load(request.clone())).await;
        match sent.map(|sent| sent.response) {
            Ok(RangeResponse::QueryCommit(Some(_))) => Ok(PackedOutcome::Written),
            Ok(RangeResponse::QueryCommit(None))
            | Err(Failed::Recut { maybe_done: true } | Failed::Error { maybe_done: true, .. }) => {
                Ok(PackedOutcome::Unsettled)
            }
            Err(Failed::Recut { .. } | Failed::Error { error: KvError::Unavailable(_), .. }) => {
                Ok(PackedOutcome::NotSent)
            }
            Err(Failed::Error { error, .. }) => Err(error),
            Ok(_) => Err(mismatch("a load")),
        }
    }
}

/// Packs sorted writes whose conditions all hold in a span that has been empty since the answered timestamp.
pub(super) fn pack(writes: &[Write]) -> Option<(PackedRows, Timestamp)> {
    if writes.len() < PACKED_WRITES_MIN {
        return None;
    }

    let (mut packer, mut since) = (RowPacker::default(), Timestamp::MAX);
    for Write { key, op, condition } in writes {
        match condition {
            WriteCondition::Absent | WriteCondition::NotNewerThan(_) => {}
            WriteCondition::UnchangedSince(ts) => since = since.min(*ts),
            _ => return None,
        }
        let WriteOp::Put(value) = op else { return None };
        packer.push(key, value);
    }
    Some((packer.take()?, since))
}

fn unpack(rows: &PackedRows, condition: WriteCondition) -> Result<Vec<Write>, CodecError> {
    let (mut reader, mut writes) = (rows.reader(), Vec::new());
    while let Some((key, value)) = reader.next_row()? {
        writes.push(Write {
            key: Key::copy_from(key),
            op: WriteOp::Put(value.to_vec().into()),
            condition,
        });
    }
    Ok(writes)
}

fn cut(rows: &PackedRows, bounds: &[Key]) -> Result<Vec<PackedRows>, CodecError> {
    let (mut reader, mut bounds) = (rows.reader(), bounds.iter().peekable());
    let (mut packer, mut parts) = (RowPacker::default(), Vec::new());
    while let Some((key, value)) = reader.next_row()? {
        while bounds.next_if(|bound| bound[..] <= *key).is_some() {
            parts.extend(packer.take());
        }
        packer.push(key, value);
    }
    parts.extend(packer.take());
    Ok(parts)
}

fn malformed(error: CodecError) -> KvError {
    KvError::Fatal(error.to_string())
}
