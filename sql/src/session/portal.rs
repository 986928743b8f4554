//! Portals: bound statements on their way through execution, and SQL cursors, which are portals
//! that FETCH reads.

use super::api::PortalDescription;
use super::current_row::CursorRow;
use super::job::Output;
use super::listed::Listing;
use super::paused::{Progress, Sender, advance};
use super::prepared::Statement;
use super::session::Session;
use super::transaction::State;
use super::{Field, Format, RowSink, errors};
use executor::spill::CursorRows;
use sqlparser::ast::Statement as Ast;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, sqlstate};

/// A bound statement.
pub(crate) struct Portal {
    pub statement: Arc<Statement>,
    pub params: Arc<[Datum]>,
    pub formats: Arc<[Format]>,
    pub fields: Option<Arc<[Field]>>,
    pub progress: Progress,
    /// Counts up with every portal of the session.
    pub number: u64,
    /// WITH HOLD, and its transaction has ended: all its rows are in memory.
    pub is_held: bool,
    /// WITH HOLD.
    pub wants_hold: bool,
    /// Its place in `pg_cursors`, if DECLARE has made it.
    pub listing: Option<Listing>,
    /// Rows read so far, of cursors that can move back or outlive their transaction.
    pub kept: Option<CursorRows>,
    /// Without SCROLL and WITH HOLD only so many rows are kept: see `movement`.
    pub keeps_all: bool,
    /// It goes forward only, though it may keep its rows.
    pub is_one_way: bool,
    /// The row on which a cursor stands: see `movement`.
    pub position: u64,
    /// An error has ended it: a savepoint may bring its transaction back, but not the portal.
    pub has_failed: bool,
    /// For cursors, the stored rows behind that one.
    pub current: Option<Arc<CursorRow>>,
}

impl Session {
    /// Describe of a portal.
    pub fn describe_portal(&mut self, name: &str) -> SqlResult<PortalDescription> {
        let describe = |portal: &Portal| PortalDescription {
            fields: portal.fields.clone(),
            formats: portal.formats.clone(),
        };
        self.shared.portals.of(name, describe).ok_or_else(|| no_portal(name))
    }

    /// Close of a portal; a name that is not there is no error.
    pub fn close_portal(&mut self, name: &str) {
        self.shared.portals.take(name);
    }

    /// Execute: runs a portal to its end or for `max_rows` rows (0: no limit).
    pub async fn execute<S: RowSink>(
        &mut self,
        portal: &str,
        max_rows: u64,
        sync_follows: bool,
        sink: &mut S,
    ) -> SqlResult<()> {
        self.shared.cancel.begin_message();
        let result = self.execute_portal(portal, max_rows, sync_follows, sink).await;
        if result.is_err() {
            self.statement_failed().await;
        }
        self.send_reports(sink);
        result
    }

    async fn execute_portal<S: RowSink>(
        &mut self,
        name: &str,
        max_rows: u64,
        sync_follows: bool,
        sink: &mut S,
    ) -> SqlResult<()> {
        // The portal is taken out while it runs, because its statement uses the session.
        let Some(mut portal) = self.shared.portals.take(name) else { return Err(no_portal(name)) };

        let statement = portal.statement.clone();
        if statement.is_empty() {
            self.shared.portals.put(name, portal);
            sink.empty_query();
            return Ok(());
        }

        self.check_not_failed(&statement)?;
        self.begin_activity(&statement.text);

        let has_rows = portal.fields.is_some();
        let result = match portal.progress {
            // A command without rows runs once.
            Progress::Done if !has_rows => Err(errors::portal_cannot_run(name)),
            Progress::Fresh if max_rows == 0 || !has_rows => {
                let output = Output { announce: false, formats: &portal.formats };

                // With Sync as the next message the statement is a transaction by itself.
                let is_idle = self.is_idle();
                let alone = sync_follows && is_idle;

                // SET LOCAL counts up to Sync.
                if is_idle && !sync_follows && matches!(statement.ast, Some(Ast::Set(_))) {
                    self.state = State::Implicit(Box::new(self.new_transaction()));
                }
                portal.progress = Progress::Done;
                self.run(&statement, &portal.params, output, alone, sink).await
            }
            _ => Box::pin(self.execute_part(&mut portal, max_rows, sink)).await,
        };

        self.end_activity();
        // COMMIT and ROLLBACK have closed all portals; this one included.
        if result.is_ok() && !self.is_idle() {
            self.shared.portals.put(name, portal);
        }
        result
    }

    /// Runs a query for some rows and keeps the rest for later.
    async fn execute_part<S: RowSink>(
        &mut self,
        portal: &mut Portal,
        max_rows: u64,
        sink: &mut S,
    ) -> SqlResult<()> {
        self.start_statement();
        if let Some(fields) = &portal.fields {
            let settings = self.output_settings();
            sink.begin_rows(fields, &portal.formats, &settings, false);
        }

        // 0 means all rows.
        let limit = if max_rows == 0 { u64::MAX } else { max_rows };
        let mut sent = 0;

        let mut sender = Sender { sink, columns: portal.columns() };
        let (tag, is_done) = advance(self, portal, limit, &mut sent, &mut sender).await?;
        if is_done {
            self.send_reports(sink);
            sink.complete(&tag);
        } else {
            sink.suspended();
        }
        Ok(())
    }
}

/// `portal "x" does not exist`.
pub(super) fn no_portal(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_CURSOR, format!("portal \"{name}\" does not exist"))
}

/// `invalid byte sequence for encoding "UTF8"`, with the offending bytes.
pub(crate) fn invalid_utf8(bytes: &[u8]) -> SqlError {
    let at = match std::str::from_utf8(bytes) {
        Err(error) => error.valid_up_to(),
        // The text is UTF-8, but PostgreSQL has no zero bytes in texts.
        Ok(text) => text.find('\0').unwrap_or(0),
    };

    // PostgreSQL shows as many bytes as the first one says that the character has.
    let len = match bytes.get(at) {
        Some(0xf0..=0xf7) => 4,
        Some(0xe0..=0xef) => 3,
        Some(0xc0..=0xdf) => 2,
        _ => 1,
    };
    let shown: Vec<String> =
        bytes[at..].iter().take(len).map(|byte| format!("0x{byte:02x}")).collect();
    SqlError::new(
        sqlstate::CHARACTER_NOT_IN_REPERTOIRE,
        format!("invalid byte sequence for encoding \"UTF8\": {}", shown.join(" ")),
    )
}
