//! A step to a full layer: merges its rows with those of the cluster, and writes what differs.

use super::step::Step;
use crate::create::{spans, subtract};
use crate::lineage::Lineage;
use crate::reader::{FileReader, in_order};
use crate::rows::RowReader;
use crate::{Archive, Layer};
use base::layout::table_span;
use base::{Key, Span, Version};
use bytes::Bytes;
use catalog::garbage;
use catalog::layout::GARBAGE_TABLE;
use jobs::JobResult;
use std::collections::VecDeque;
use txn::{Isolation, Txn, TxnClient, TxnScan};

const PAGE_BYTES: u64 = 1 << 20;

/// Compares the keys below `end`, and commits.
pub(super) async fn apply(
    mut step: Step<'_>,
    archive: &Archive,
    full: &Layer,
    end: Key,
) -> JobResult<()> {
    let manifest = archive.manifest(full).await?;
    let (lineage, mut files) = (Lineage::of(&manifest, full.upto), manifest.files);
    files.retain(|file| file.span.start < end);
    let (files, client) = (in_order(std::slice::from_ref(&files)), step.client().clone());
    let mut local = LocalRows::open(&client, &end).await?;
    step.forget_prepared().await?;

    let mut reader = FileReader::new(archive, &files);
    while let Some(((_, file), body)) = reader.next().await? {
        let mut rows = RowReader::new(archive.unseal(&file.name, body)?);
        while let Some((key, _, value)) = rows.next()? {
            let mut stored = None;
            while let Some((own, own_value)) = local.next_upto(key).await? {
                match own[..] == *key {
                    true => stored = Some(own_value),
                    false => step.write(&own, None).await?,
                }
            }
            if stored != value {
                step.write(key, value).await?;
            }
        }
        step.bytes += file.bytes;
    }

    while let Some((own, _)) = local.next_upto(&end).await? {
        step.write(&own, None).await?;
    }
    step.commit(lineage, full.time).await
}

/// The rows that the cluster has from its primary, in order.
struct LocalRows {
    txn: Txn,
    spans: VecDeque<Span>,
    page: VecDeque<(Key, Bytes)>,
}

impl LocalRows {
    async fn open(client: &TxnClient, end: &Key) -> JobResult<LocalRows> {
        let (mut txn, mut spans) =
            (client.begin(Isolation::RepeatableRead, true), spans(Version::LATEST));
        spans.retain(|span| span.start < *end);
        crate::prepared::spans().iter().for_each(|list| subtract(&mut spans, list));

        // These belong to the sweeper.
        subtract(&mut spans, &table_span(GARBAGE_TABLE));
        for garbage in garbage::list(client, txn.snapshot().await?).await? {
            subtract(&mut spans, &garbage.span());
        }
        Ok(LocalRows { txn, spans: spans.into(), page: VecDeque::new() })
    }

    /// The next row, unless its key lies above this one.
    async fn next_upto(&mut self, key: &[u8]) -> JobResult<Option<(Key, Bytes)>> {
        while self.page.is_empty()
            && let Some(span) = self.spans.pop_front()
        {
            let scan = TxnScan { limit_bytes: PAGE_BYTES, ..TxnScan::forward(span) };
            let page = self.txn.scan(scan).await?;
            self.page.extend(page.rows);
            page.resume.into_iter().for_each(|rest| self.spans.push_front(rest));
        }
        let is_due = self.page.front().is_some_and(|(own, _)| own[..] <= *key);
        Ok(if is_due { self.page.pop_front() } else { None })
    }
}
