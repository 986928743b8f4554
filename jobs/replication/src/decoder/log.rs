//! Sends a transaction from its change log.

use super::output::Output;
use base::change_log::{LogEntry, LogHeader, read_frame};
use bytes::{Buf, BytesMut};
use catalog::layout::counter_id;
use catalog::{Descriptor, Malformed, Oid};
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
    /// The log has its first changes, but the later ones had to stay in their region.
    Refill {
        is_empty: bool,
    },
}

/// Reads the chunks of one log in their order.
#[derive(Default)]
pub(super) struct LogReader {
    has_header: bool,
    undone: VecDeque<(u64, u64)>,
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

    /// Sends the entries that end in the next chunk. After false or an error, a call with an empty one sends the rest.
    pub(super) async fn send(&mut self, chunk: &[u8], output: &mut Output) -> JobResult<bool> {
        self.rest.extend_from_slice(chunk);
        if !std::mem::replace(&mut self.has_header, true) {
            let (header, size) = header_of(chunk)?;
            self.rest.advance(size);
            self.undone = header.undone.into();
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
                self.send_entry(entry, output).await?;
            }
            self.rest.advance(size);
            self.number += 1;
        }
        Ok(true)
    }

    async fn send_entry(&mut self, entry: LogEntry, output: &mut Output) -> JobResult<()> {
        if !self.descriptors.is_empty() && !matches!(entry, LogEntry::Descriptor { .. }) {
            let changed = output.catalog.with_changes(&std::mem::take(&mut self.descriptors));
            output.enter(&Arc::new(changed));
        }

        let catalog = output.catalog.clone();
        let is_truncation = matches!(entry, LogEntry::Truncate { .. });
        let mut logged = |oid: Oid| {
            let table = catalog.table(oid)?;
            let Origin::Log { is_empty } =
                self.origins.entry(oid).or_insert(Origin::Log { is_empty: false })
            else {
                return None;
            };
            *is_empty = is_truncation;
            Some(table)
        };
        match entry {
            LogEntry::Row(row) => {
                if let Some(table) = logged(row.table) {
                    output
                        .change(table, row.old.map(|old| old.0), row.new.map(|new| new.0))
                        .await?;
                }
            }
            LogEntry::Truncate { tables, cascades, restarts_identity } => {
                let tables: Vec<_> = tables.into_iter().filter_map(logged).cloned().collect();
                output.truncate(&tables, cascades, restarts_identity)?;
            }
            LogEntry::Descriptor { key, value } => {
                let (oid, _) = counter_id(&key).ok_or(Malformed("key"))?;
                self.descriptors
                    .insert(oid, value.map(|value| Descriptor::decode(&value)).transpose()?);
            }

            // Another transaction has published it meanwhile. A subscriber's first copy may lack these changes.
            LogEntry::Unlogged { table } => {
                if let Some(found) = catalog.table(table).filter(|own| output.is_published(own)) {
                    let origin = self.origins.entry(table).or_insert(Origin::Versions);
                    if let Origin::Log { is_empty } = *origin
                        && catalog.is_confined(found)
                    {
                        *origin = Origin::Refill { is_empty };
                    }
                }
            }
        }
        Ok(())
    }
}
