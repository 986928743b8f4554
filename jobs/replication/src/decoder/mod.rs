//! Turns change logs and the versions of rows into whole transactions, in the order of their commits.
//!
//! The decoder works on one *window* of timestamps at a time. It gathers the window's changes from all ranges, which
//! resolves its end, sorts them by timestamp, and sends them (`docs/design/jobs.md#change-logs`).
//!
//! **Nothing is sent of a window before all of it is known**, and the changes and positions of a transaction do not depend
//! on the bounds of its window.

mod asked;
pub(crate) mod catalogs;
mod describe;
mod large_values;
mod log;
pub(crate) mod net;
mod output;
mod route;
mod sink;
mod sorter;
mod unique;

pub use asked::Asked;
pub use sink::Decoded;

use crate::plugin::TextPlugin;
use crate::slot::SlotStatistics;
use crate::{EPOCH_MICROS, Lsn};
use base::api::changes::Change;
use base::change_log::{chunk_number, confined_span, log_span};
use base::chunks::has_references;
use base::layout::table_of;
use base::oracle_time::{ClockSample, wall_at};
use base::{BoxFuture, MonoTime, Span, Timestamp};
use bytes::Bytes;
use catalog::layout::{row_span, writer_of};
use catalog::{Catalog, CatalogSnapshot, Malformed, Oid, Table};
use catalogs::Catalogs;
use jobs::JobResult;
use log::LogReader;
use net::NetChanges;
use output::Output;
use sorter::{Record, Sorter, Step};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use txn::{Feed, Isolation, TxnClient, TxnScan};
use types::{Datum, Settings, SqlError, SqlResult};

/// A step sends about so many bytes of rows.
const STEP_BYTES: usize = 256 << 10;

/// The positions that a transaction without a log gets for tables that are sent as a whole.
const REFILL_POSITIONS: u64 = 1 << 32;

/// For so long the samples of the clocks are used.
const SAMPLES_AGE: Duration = Duration::from_secs(1);

/// What a consumer asks for.
#[derive(Clone, Debug, Default)]
pub struct Options {
    pub database: Oid,
    pub publications: Vec<Asked>,
    /// The plugin needs no publications. [`Decoder::start`] sets it.
    pub has_all_tables: bool,
    /// Those of `pg_logical_emit_message` are sent.
    pub has_messages: bool,
    /// As in PostgreSQL 15, a change that was made without its publication stops the stream.
    pub needs_publications: bool,
    pub is_binary: bool,
    /// `origin = none`: transactions that a subscription has applied are left out.
    pub skips_replicated: bool,
}

/// What the decoder needs of a session.
pub trait DecoderHost: Send {
    /// How values are written under a catalog. All filters of earlier catalogs are done with.
    fn enter(&mut self, catalog: &Arc<CatalogSnapshot>) -> Settings;

    /// Whether a row of `table` meets a stored condition over the columns of `of`: the same table, or one above it.
    fn passes<'a>(
        &'a mut self,
        table: &'a Table,
        filter: (&'a Table, &'a str),
        row: &'a [Datum],
    ) -> BoxFuture<'a, SqlResult<bool>>;

    /// A name as SQL spells it.
    fn quoted(&self, name: &str) -> String;

    /// What `format_type` gives.
    fn type_name(&self, ty: Oid, modifier: Option<i32>) -> SqlResult<String>;

    /// What `pg_get_expr` gives for a stored expression of a table.
    fn expression(&self, table: &Table, stored: &str) -> String;

    /// Tells the consumer of something that does not stop the stream.
    fn warn(&mut self, warning: SqlError);

    /// Where changes go that memory does not hold.
    fn limits(&self) -> spill::ResourceLimits;
}

/// Decodes the changes of one database.
pub struct Decoder {
    client: TxnClient,
    /// All commits up to this are sent.
    position: Timestamp,
    window: Option<Window>,
    output: Output,
    samples: (Option<MonoTime>, Vec<ClockSample>),
}

struct Window {
    upto: Timestamp,
    catalogs: Catalogs,
    /// `None` once all changes are gathered.
    feed: Option<Feed>,
    /// The storages in which the logs so far have further chunks. A second feed gathers those.
    confined: BTreeSet<u32>,
    /// A page and a record that the next step goes on with.
    page: Option<Vec<Change>>,
    unfinished: Option<Record>,
    sorter: Sorter,
    net: NetChanges,
    /// The commit that is being sent, its log, and its tables whose rows are still to be sent as a whole.
    commit: Timestamp,
    log: LogReader,
    refills: Vec<(Arc<Table>, Span)>,
}

impl Decoder {
    /// Begins at a position that is not above a draw of the oracle. Without a plugin it speaks `pgoutput`.
    pub async fn start(
        catalog: &Catalog,
        from: Lsn,
        (mut options, plugin): (Options, Option<Box<dyn TextPlugin>>),
        host: Box<dyn DecoderHost>,
    ) -> JobResult<Decoder> {
        if let Some(plugin) = &plugin {
            (options.has_all_tables, options.has_messages) = (true, true);
            options.skips_replicated = plugin.skips_replicated();
        }

        let position = from.timestamp();
        let output = Output::new(
            catalog.client().clone(),
            Arc::new(catalog.as_of(position).await?),
            (options, plugin),
            host,
        );

        Ok(Decoder {
            client: catalog.client().clone(),
            position,
            window: None,
            output,
            samples: (None, Vec::new()),
        })
    }

    /// Everything before this is sent.
    pub fn position(&self) -> Lsn {
        Lsn::behind(self.position)
    }

    /// What was decoded since the last call.
    pub fn take_statistics(&mut self) -> SlotStatistics {
        std::mem::take(&mut self.output.statistics)
    }

    /// What the slot has to keep for [`Options::recall`].
    pub fn met_publications(&self) -> Vec<(String, Timestamp)> {
        self.output.options.met()
    }

    /// True between two windows.
    pub fn is_idle(&self) -> bool {
        self.window.is_none()
    }

    /// Does a limited piece of work, and answers the messages with their positions. A new window ends at `upto` at the
    /// latest, which is not above a draw. After a transient error it may be called again.
    pub async fn step(&mut self, upto: Timestamp) -> JobResult<Vec<Decoded>> {
        base::yield_if_due(|| self.client.clock().is_time_slice_over()).await;
        match self.window.as_ref().map(|window| window.feed.is_some()) {
            None if upto > self.position => self.open(upto).await?,
            None => {}
            Some(true) => self.gather().await?,
            Some(false) => match self.send().await {
                // The position has passed these messages, so they must leave before a keepalive tells it.
                Err(error) if error.is_transient() && !self.output.sink.decoded.is_empty() => {}
                sent => sent?,
            },
        }
        Ok(std::mem::take(&mut self.output.sink.decoded))
    }

    async fn open(&mut self, upto: Timestamp) -> JobResult<()> {
        let (catalogs, upto) =
            Catalogs::read(&self.client, self.output.catalog.clone(), self.position, upto).await?;
        let mut sorter = Sorter::default();
        catalogs
            .commits()
            .for_each(|ts| sorter.push(Record::new(ts, Step::Catalog, 0, None, None)));

        catalogs.all().for_each(|(catalog, from)| self.output.options.meet(catalog, from));
        self.output.warn_of_missing();
        let mut spans = catalogs.spans(&self.output.options, &mut self.output.published);
        spans.push(log_span(self.output.options.database));
        let feed = Some(self.client.feed(spans, self.position, upto).with_previous());
        let (net, commit, log, refills) = Default::default();
        self.window = Some(Window {
            upto,
            catalogs,
            feed,
            confined: BTreeSet::new(),
            page: None,
            unfinished: None,
            sorter,
            net,
            commit,
            log,
            refills,
        });
        Ok(())
    }

    async fn gather(&mut self) -> JobResult<()> {
        let Some(window) = &mut self.window else { return Ok(()) };
        let Some(feed) = &mut window.feed else { return Ok(()) };
        if window.page.is_none() {
            window.page = feed.next().await?;
        }
        window.resolve_keys(&self.client).await?;
        if let Some(changes) = window.page.take() {
            let Output { options, host, statistics, .. } = &mut self.output;
            window.add(changes, options)?;
            let limits = host.limits();
            return Ok(window
                .sorter
                .spill_if_full(&**self.client.clock(), limits, statistics)
                .await?);
        }

        if !window.confined.is_empty() {
            let spans = std::mem::take(&mut window.confined).into_iter().map(confined_span);
            window.feed = Some(self.client.feed(spans.collect(), self.position, window.upto));
            return Ok(());
        }

        let now = self.client.clock().now();
        if !window.sorter.is_empty()
            && self.samples.0.is_none_or(|read| now.since(read) > SAMPLES_AGE)
        {
            self.samples = (Some(now), self.client.clock_samples().await?);
        }
        window.feed = None;
        Ok(window.sorter.finish(&**self.client.clock()).await?)
    }

    async fn send(&mut self) -> JobResult<()> {
        let (Some(window), output) = (&mut self.window, &mut self.output) else { return Ok(()) };
        let mut bytes = 0;
        output.fetched_bytes = 0;
        while bytes + output.fetched_bytes < STEP_BYTES {
            if !window.refills.is_empty() {
                return window.refill(&self.client, output).await;
            }

            let record = match window.unfinished.take() {
                None => window.sorter.next().await?,
                unfinished => unfinished,
            };
            let ts = record.as_ref().map_or(window.upto.next(), |record| record.ts);
            if ts != window.commit {
                let time = wall_at(&self.samples.1, ts).unwrap_or(ts.millis() * 1000) as i64
                    - EPOCH_MICROS;
                output.next_transaction(ts, time);
                output.enter(window.catalogs.at(ts.prev()));
                window.log = LogReader::default();
                (window.commit, self.position) = (ts, ts.prev());
            }
            let Some(record) = record else {
                self.window = None;
                break;
            };
            bytes += record.bytes();
            window.send(record, output).await?;
        }
        Ok(())
    }
}

impl Window {
    /// Fetches the large values in the unique keys of the page's updates.
    async fn resolve_keys(&mut self, client: &TxnClient) -> JobResult<()> {
        let Some(page) = &mut self.page else { return Ok(()) };
        for Change { key, ts, value, previous } in page {
            if let (Some(old), Some(new)) = (previous, value)
                && (has_references(&old.0) || has_references(&new.0))
                && let Some((_, table)) =
                    self.catalogs.table(table_of(key).unwrap_or_default(), *ts)
            {
                let columns = unique::key_columns(table);
                large_values::resolve(client, (table, *ts), &columns, &mut old.0).await?;
                large_values::resolve(client, (table, *ts), &columns, &mut new.0).await?;
            }
        }
        Ok(())
    }

    /// Takes a page of the feed. The keys of logs come before those of rows.
    fn add(&mut self, changes: Vec<Change>, options: &Options) -> JobResult<()> {
        for change in changes {
            let Some(number) = chunk_number(&change.key) else {
                self.net.add(change, (&self.catalogs, options), &mut self.sorter)?;
                continue;
            };

            // The sweeper deletes the chunks of a dropped table along with its rows.
            let Some(chunk) = change.value else { continue };
            if number == 0 {
                let (header, _) = log::header_of(&chunk)?;
                self.confined.extend(header.storages.0);
                self.net.note_log(change.ts, header.unlogged);
            }
            let number = u32::try_from(number).map_err(|_| Malformed("change log"))?;
            self.sorter.push(Record::new(change.ts, Step::Log, number, None, Some(chunk.0)));
        }
        self.net.end_page(&mut self.sorter);
        Ok(())
    }

    async fn send(&mut self, record: Record, output: &mut Output) -> JobResult<()> {
        match record.step {
            Step::Log => {
                if record.new.is_some() {
                    self.log.expect_chunk(record.number)?;
                }

                self.unfinished = Some(Record::new(record.ts, Step::Log, 0, None, None));
                let around = [record.ts.prev(), record.ts].map(|ts| &**self.catalogs.at(ts));
                if self.log.send(&record.new.unwrap_or_default(), around, output).await? {
                    self.unfinished = None;
                }
            }
            Step::Count => output.expect_changes(record.number.into()),
            Step::Catalog if !self.catalogs.changes_objects(record.ts, output.options.database) => {
            }
            Step::Catalog => {
                self.unfinished = Some(record.clone());
                output.ensure_id(None).await?;
                self.unfinished = None;
                self.send_renewed(record.ts, output)?;
                output.note_ddl();
            }
            _ => {
                self.unfinished = Some(record.clone());
                self.send_version(record, output).await?;
                self.unfinished = None;
            }
        }
        Ok(())
    }

    /// Begins to send the tables whose changes neither a log nor versions tell, as they have new storage.
    fn send_renewed(&mut self, ts: Timestamp, output: &mut Output) -> SqlResult<()> {
        let before = self.catalogs.at(ts.prev());
        output.enter(self.catalogs.at(ts));

        // Without a log, a rewrite beside changes has counted as a truncation.
        let is_renewed = |table: &&Arc<Table>| {
            before.table(table.oid).is_none_or(|old| {
                old.truncations != table.truncations
                    || self.log.has_header() && old.storage_id != table.storage_id
            })
        };
        let lacking = self.catalogs.changed_tables(ts).filter(|table| self.log.lacks(table.oid));
        let cut_off: Vec<_> = self.log.refills().collect();
        let mut renewed: Vec<_> = lacking
            .filter(is_renewed)
            .chain(cut_off.iter().filter_map(|(table, _)| self.catalogs.at(ts).table(*table)))
            .filter(|table| output.is_published(table))
            .cloned()
            .collect();
        if renewed.is_empty() {
            return Ok(());
        }

        output.expect_changes(REFILL_POSITIONS);
        self.refills = renewed.iter().rev().map(|table| (table.clone(), row_span(table))).collect();
        renewed.retain(|table| match cut_off.iter().find(|(own, _)| *own == table.oid) {
            Some((_, is_empty)) => !is_empty,
            None => before.table(table.oid).is_some(),
        });
        output.truncate(&renewed, false, false)
    }

    async fn send_version(
        &mut self,
        Record { ts, step, number, old, new, .. }: Record,
        output: &mut Output,
    ) -> JobResult<()> {
        let found = self.catalogs.table(number, ts).filter(|(_, table)| self.log.lacks(table.oid));
        let Some((catalog, table)) = found else { return Ok(()) };

        // A writer that did not take the table for published may have kept the mark of an earlier one.
        let writer = |row: &Option<Bytes>| row.as_deref().map_or(Ok(None), writer_of);
        let earlier = writer(&old)?;
        output.ensure_id(writer(&new)?.filter(|id| Some(*id) != earlier)).await?;

        let is_split = match (&old, &new) {
            (Some(old), Some(new)) => {
                self.net.unique.is_taken_over(catalog, table, ts, (old, new))?
            }
            _ => false,
        };
        match step {
            Step::Vacate if is_split => output.change(table, old, None).await,
            Step::Vacate => Ok(()),
            _ => output.change(table, old.filter(|_| !is_split), new).await,
        }
    }

    /// Sends a page of the rows that a new or truncated table has at the commit.
    async fn refill(&mut self, client: &TxnClient, output: &mut Output) -> JobResult<()> {
        let Some((table, span)) = self.refills.last().cloned() else { return Ok(()) };
        let mut rest = None;
        if output.sends_insertions(&table)? {
            let mut txn = client.begin(Isolation::RepeatableRead, true);
            txn.set_snapshot(self.commit);
            let page = txn
                .scan(TxnScan { limit_bytes: STEP_BYTES as u64, ..TxnScan::forward(span) })
                .await?;
            for (key, row) in page.rows {
                if let Some((_, unsent)) = self.refills.last_mut() {
                    unsent.start = key;
                }
                if output.fetched_bytes >= STEP_BYTES {
                    return Ok(());
                }
                output.change(&table, None, Some(row)).await?;
            }
            rest = page.resume;
        }

        self.refills.pop();
        self.refills.extend(rest.map(|rest| (table, rest)));
        Ok(())
    }
}
