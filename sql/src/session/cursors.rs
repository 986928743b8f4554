//! SQL cursors: FETCH, MOVE, CLOSE. A cursor is a portal that [`super::declare`] makes. WITH HOLD and SCROLL
//! cursors keep their rows and so can move back; others keep the first ones, and go on forward only when there
//! are many.

use super::declare::{Declared, Declaring};
use super::job::{Done, Job, Output};
use super::movement::{Moved, Movement, move_cursor, read_until};
use super::paused::{Advances, Progress};
use super::prepared::Statement;
use super::session::Session;
use super::shared::Shared;
use super::sink::NoSink;
use super::{Field, Format, RowSink, errors, names};
use sqlparser::ast::{self, CloseCursor, FetchDirection};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, sqlstate};

impl Session {
    /// DECLARE: the cursor sees what its transaction sees now, whenever it is read.
    pub(super) async fn declare(
        &mut self,
        outer: &Statement,
        declarations: &[ast::Declare],
        params: &Arc<[Datum]>,
    ) -> SqlResult<String> {
        let (shared, view, settings) = (self.shared.clone(), self.view(), self.settings());
        let has_block = !self.is_idle();
        let declaring = Declaring { shared: &shared, view: &view, settings: &settings, has_block };
        let Declared { name, mut portal, planned } =
            declaring.declared(outer, declarations, params)?;

        // The snapshot is taken now, whenever the rows are read.
        if planned.opens_at_declare() {
            let open = Job::Open { planned: &planned, params };
            if let Done::Open(reading) = self.run_job(open, false, &mut NoSink).await? {
                portal.progress = Progress::of_cursor(reading);
            }
        }
        self.shared.portals.put(&name, portal);
        Ok("DECLARE CURSOR".to_owned())
    }

    /// FETCH; MOVE when the rows are not wanted.
    pub(super) async fn fetch<S: RowSink>(
        &mut self,
        name: &str,
        direction: &FetchDirection,
        is_move: bool,
        output: Output<'_>,
        sink: &mut S,
    ) -> SqlResult<()> {
        let shared = self.shared.clone();
        let Fetched { moved, fields, formats, columns } =
            fetched(self, &shared, name, direction, is_move).await?;
        if is_move {
            sink.complete(&format!("MOVE {}", moved.count));
            return Ok(());
        }

        if let Some(fields) = &fields {
            let settings = self.output_settings();

            // BINARY counts in the simple protocol; the other one says what it wants.
            let formats = if output.announce { &*formats } else { output.formats };
            sink.begin_rows(fields, formats, &settings, output.announce);
        }
        for row in &moved.rows {
            // The keys behind the columns are not for the client.
            sink.row(&row[..columns.min(row.len())])?;
            sink.ready().await?;
        }
        self.send_reports(sink);
        sink.complete(&format!("FETCH {}", moved.count));
        Ok(())
    }

    pub(super) async fn finish_held_cursors(&mut self) -> SqlResult<()> {
        let shared = self.shared.clone();
        finish_held(self, &shared).await
    }
}

/// Cursors WITH HOLD of the open transaction.
pub(super) fn to_hold(shared: &Shared) -> Vec<String> {
    shared.portals.names(|portal| portal.wants_hold && !portal.is_held)
}

/// Runs them to their end: the transaction is about to commit.
pub(super) async fn finish_held<R: Advances>(reader: &mut R, shared: &Shared) -> SqlResult<()> {
    for name in to_hold(shared) {
        if let Some(mut portal) = shared.portals.take(&name) {
            // Reading moves the cursor, which has to stay where it stands.
            let position = portal.position;
            read_until(reader, &mut portal, u64::MAX).await?;
            portal.position = position;
            portal.hold();
            shared.portals.put(&name, portal);
        }
    }
    Ok(())
}

/// What FETCH or MOVE has met.
pub(super) struct Fetched {
    pub moved: Moved,
    pub fields: Option<Arc<[Field]>>,
    pub formats: Arc<[Format]>,
    /// How many columns are for the client: keys of the rows may stand behind them.
    pub columns: usize,
}

/// Moves a cursor of the session.
pub(super) async fn fetched<R: Advances>(
    reader: &mut R,
    shared: &Shared,
    name: &str,
    direction: &FetchDirection,
    is_move: bool,
) -> SqlResult<Fetched> {
    let movement = Movement::of(direction)?;

    // The portal is taken out while it runs, because its query uses the session.
    let Some(mut portal) = shared.portals.take(name) else { return Err(missing(name)) };
    if portal.has_failed {
        shared.portals.put(name, portal);
        return Err(errors::portal_cannot_run(name));
    }
    let moved = move_cursor(reader, &mut portal, movement, is_move).await;

    // PostgreSQL does not run a cursor again that has failed. It can only be closed.
    portal.has_failed = moved.is_err();
    let (fields, formats) = (portal.fields.clone(), portal.formats.clone());
    let columns = portal.columns();
    shared.portals.put(name, portal);

    // The cursor is back in its place before an error is reported.
    Ok(Fetched { moved: moved?, fields, formats, columns })
}

/// CLOSE; the command tag.
pub(super) fn close(shared: &Shared, cursor: &CloseCursor) -> SqlResult<String> {
    match cursor {
        CloseCursor::All => {
            // Portals that the client has bound by the protocol are not listed, and stay open.
            shared.portals.retain(|portal| portal.listing.is_none());
            Ok("CLOSE CURSOR ALL".to_owned())
        }
        CloseCursor::Specific { name } => {
            let name = names::fold(name);
            let found = shared.portals.take(&name).ok_or_else(|| missing(&name));
            found.map(|_| "CLOSE CURSOR".to_owned())
        }
    }
}

pub(super) fn missing(name: &str) -> SqlError {
    let message = format!("cursor \"{name}\" does not exist");
    SqlError::new(sqlstate::UNDEFINED_CURSOR, message)
}
