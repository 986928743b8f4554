//! SQL cursors: FETCH, MOVE, CLOSE. A cursor is a portal that [`super::declare`] makes. WITH HOLD and SCROLL
//! cursors keep their rows and so can move back; others keep the first ones, and go on forward only when there
//! are many.

use super::marks::discard;
use super::movement::{FetchResult, Movement, move_cursor, read_until};
use super::scroll;
use super::suspended::Advances;
use crate::common::names;
use crate::common::sink::{Field, Format};
use crate::state::errors;
use crate::state::session_state::SessionState;
use executor::spill::CursorRows;
use executor::{Execution, ScanDirection};
use grammar::ast::{FetchDirection, Ident};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// Cursors WITH HOLD of the open transaction.
pub(crate) fn to_hold(shared: &SessionState) -> Vec<String> {
    shared.portals.names(|portal| portal.wants_hold && !portal.is_held)
}

/// Runs them to their end: the transaction is about to commit.
pub(crate) async fn finish_held<R: Advances>(
    reader: &mut R,
    shared: &SessionState,
) -> SqlResult<()> {
    for name in to_hold(shared) {
        if let Some(mut portal) = shared.portals.take(&name) {
            // Reading moves the cursor, which has to stay where it stands.
            let mut position = portal.position;
            if let Some(is_behind) = portal.scrolling().map(Execution::is_behind_last) {
                position = if is_behind { u64::MAX } else { position };
                scroll::step(reader, &mut portal, ScanDirection::Rewind).await?;
                portal.kept = Some(CursorRows::new(shared.limits()));
            }

            read_until(reader, &mut portal, u64::MAX).await?;
            portal.position = position.min(portal.kept_count() + 1);
            portal.hold();
            shared.portals.put(&name, portal);
        }
    }
    Ok(())
}

/// What FETCH or MOVE has met.
pub(crate) struct Fetched {
    pub moved: FetchResult,
    pub fields: Option<Arc<[Field]>>,
    pub formats: Arc<[Format]>,
    /// How many columns are for the client: keys of the rows may stand behind them.
    pub columns: usize,
}

/// Moves a cursor of the session.
pub(crate) async fn fetched<R: Advances>(
    reader: &mut R,
    shared: &SessionState,
    name: &str,
    direction: &FetchDirection,
    is_move: bool,
) -> SqlResult<Fetched> {
    let movement = Movement::of(*direction);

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

/// CLOSE; `None` is ALL.
pub(crate) fn close(shared: &SessionState, cursor: Option<&Ident>) -> SqlResult<()> {
    let names = match cursor {
        None => shared.portals.names(|_| true),
        Some(name) => vec![names::fold(name).to_string()],
    };
    for name in names {
        discard(shared, &name, shared.portals.take(&name).ok_or_else(|| missing(&name))?);
    }
    Ok(())
}

pub(crate) fn missing(name: &str) -> SqlError {
    let message = format!("cursor \"{name}\" does not exist");
    SqlError::new(sqlstate::UNDEFINED_CURSOR, message)
}
