//! Sends a transaction from its change log.

use super::output::Output;
use base::change_log::{LogEntry, LogHeader, read_frame};
use bytes::{Buf, BytesMut};
use catalog::layout::counter_id;
use catalog::{CatalogSnapshot, Descriptor, Malformed, Oid};
use jobs::JobResult;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// The header in a first chunk, and its size.
pub(super) fn header_of(chunk: &[u8]) -> JobResult<(LogHeader, usize)> {
    Ok(read_frame(chunk)?.ok_or(Malformed("change log"))?)
}

/// Where the changes of a table come from. Its first published change decides.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Origin {
    /// `is_empty`: its last change was a truncation.
    Log {
        is_empty: bool,
    },
    Versions,
    /// The log has its first changes but not the later ones, as when those had to stay in their region before
    /// [`base::Version::CONFINED_LOGS`].
    Refill {
        is_empty: bool,
    },
}

/// Reads the chunks of one log in their order.
#[derive(Default)]
pub(super) struct LogReader {
    has_header: bool,
    /// How many chunks have come.
    chunks: u32,
    undone: VecDeque<(u64, u64)>,
    /// The tables of which it lacks some changes.
    unlogged: Vec<Oid>,
    /// The number of the next entry, and what has come of it.
    number: u64,
    rest: BytesMut,
    /// Those since the last change. They take effect together: a name may pass from one to another.
    descriptors: BTreeMap<Oid, Option<Descriptor>>,
    origins: BTreeMap<Oid, Origin>,
}

impl LogReader {
    /// True if the transaction has no log, or did not know that the table is published.
    pub(super) fn lacks(&self, table: Oid) -> bool {
        !self.has_header || self.origins.get(&table) == Some(&Origin::Versions)
    }

    /// The tables that have to be sent whole, each with whether the consumer has none of its rows.
    pub(super) fn refills(&self) -> impl Iterator<Item = (Oid, bool)> {
        self.origins.iter().filter_map(|(table, origin)| match origin {
            Origin::Refill { is_empty } => Some((*table, *is_empty)),
            _ => None,
        })
    }

    pub(super) fn has_header(&self) -> bool {
        self.has_header
    }

    /// Fails if a chunk is missing before this one. Chunks end between entries, so nothing else would tell.
    pub(super) fn expect_chunk(&mut self, number: u32) -> JobResult<()> {
        if number != self.chunks {
            return Err(Malformed("change log").into());
        }
        self.chunks += 1;
        Ok(())
    }

    /// Sends the entries that end in the next chunk. After false or an error, a call with an empty one sends the rest.
    /// `around` has the catalogs before and after the commit.
    pub(super) async fn send(
        &mut self,
        chunk: &[u8],
        around: [&CatalogSnapshot; 2],
        output: &mut Output,
    ) -> JobResult<bool> {
        self.rest.extend_from_slice(chunk);
        if !std::mem::replace(&mut self.has_header, true) {
            let (header, size) = header_of(chunk)?;
            self.rest.advance(size);
            (self.undone, self.unlogged) = (header.undone.into(), header.unlogged);
            output.identify(header.blocks, header.xid, header.is_replicated);
        }

        while let Some((entry, size)) = read_frame(&self.rest)? {
            if output.fetched_bytes >= super::STEP_BYTES {
                return Ok(false);
            }
            while self.undone.front().is_some_and(|(_, end)| *end <= self.number) {
                self.undone.pop_front();
            }
            if self.undone.front().is_none_or(|(start, _)| self.number < *start) {
                self.send_entry(entry, around, output).await?;
            }
            self.rest.advance(size);
            self.number += 1;
        }
        Ok(true)
    }

    /// True if a logged change of a table is to be sent.
    fn takes(
        &mut self,
        table: Oid,
        is_truncation: bool,
        [before, after]: [&CatalogSnapshot; 2],
        output: &Output,
    ) -> bool {
        let origin = self.origins.entry(table).or_insert_with(|| {
            // Nothing is logged while a publication is being replaced, beside this transaction or by it.
            let has_gap = self.unlogged.contains(&table)
                && output.is_published_in(after, table)
                && (before.id() == after.id()
                    || output.options.is_replaced(&output.catalog, after));
            if has_gap { Origin::Versions } else { Origin::Log { is_empty: false } }
        });
        let Origin::Log { is_empty } = origin else { return false };
        *is_empty = is_truncation;
        true
    }

    async fn send_entry(
        &mut self,
        entry: LogEntry,
        around @ [_, after]: [&CatalogSnapshot; 2],
        output: &mut Output,
    ) -> JobResult<()> {
        if !self.descriptors.is_empty() && !matches!(entry, LogEntry::Descriptor { .. }) {
            let changed = output.catalog.with_changes(&std::mem::take(&mut self.descriptors));
            output.enter(&Arc::new(changed));
        }

        if !matches!(&entry, LogEntry::Message(_, message) if message.position.is_none()) {
            output.ensure_id(None).await?;
        }

        let catalog = output.catalog.clone();
        match entry {
            LogEntry::Message(_, message) => output.message(&message)?,
            LogEntry::Row(row) => {
                if let Some(table) = catalog.table(row.table)
                    && self.takes(row.table, false, around, output)
                {
                    output
                        .change(table, row.old.map(|old| old.0), row.new.map(|new| new.0))
                        .await?;
                }
            }
            LogEntry::Truncate { tables, cascades, restarts_identity } => {
                let known = tables.into_iter().filter_map(|oid| catalog.table(oid).cloned());
                let tables: Vec<_> =
                    known.filter(|own| self.takes(own.oid, true, around, output)).collect();
                output.truncate(&tables, cascades, restarts_identity)?;
            }
            LogEntry::Descriptor { key, value } => {
                let (oid, _) = counter_id(&key).ok_or(Malformed("key"))?;
                self.descriptors
                    .insert(oid, value.map(|value| Descriptor::decode(&value)).transpose()?);
            }

            // Another transaction has published it meanwhile. A subscriber's first copy may lack these changes.
            LogEntry::Unlogged { table } => {
                if output.is_published_in(&catalog, table) && output.is_published_in(after, table) {
                    let origin = self.origins.entry(table).or_insert(Origin::Versions);
                    if let Origin::Log { is_empty } = *origin {
                        *origin = Origin::Refill { is_empty };
                    }
                }
            }
        }
        Ok(())
    }
}
