//! Portals: bound statements on their way through execution, and SQL cursors, which are portals
//! that FETCH reads.

pub(crate) mod current_row;
pub(crate) mod cursors;
pub(crate) mod declare;
pub(crate) mod marks;
pub(crate) mod movement;
mod scroll;
pub(crate) mod suspended;

use crate::common::sink::{Field, Format};
use crate::prepare::prepared::Statement;
use crate::state::listed_cursors::Listing;
use current_row::CursorRow;
use executor::spill::CursorRows;
use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use std::sync::Arc;
use suspended::Progress;
use types::{Datum, SqlError, sqlstate};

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
    /// DECLARE or OPEN has made it, and not Bind.
    pub is_declared: bool,
    /// Its place in `pg_cursors`, if it has a name.
    pub listing: Option<Listing>,
    /// Rows read so far, of cursors that can move back or outlive their transaction.
    pub kept: Option<CursorRows>,
    /// Without SCROLL and WITH HOLD only so many rows are kept: see `movement`.
    pub keeps_all: bool,
    /// It goes forward only, though it may keep its rows.
    pub is_one_way: bool,
    /// The row on which a cursor stands: see `movement`.
    pub position: u64,
    pub undo: marks::Undo,
    /// An error has ended it: a savepoint may bring its transaction back, but not the portal.
    pub has_failed: bool,
    /// For cursors, the stored rows behind that one.
    pub current: Option<Arc<CursorRow>>,
    /// For cursors, the tables that their query reads.
    pub tables: Vec<types::Oid>,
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

// The portals and cursors of a session by their names. Code that runs inside a statement opens and reads
// them too, so they are where both get at them.

/// All portals of a session. One that is read is taken out meanwhile.
#[derive(Default)]
pub(crate) struct Portals(Mutex<PortalTable>);

#[derive(Default)]
pub(crate) struct PortalTable {
    by_name: FxHashMap<String, Portal>,
    /// The one with the empty name, which most statements use.
    nameless: Option<Portal>,
    /// Number of the newest portal.
    last: u64,
    /// Names that were made up for cursors.
    unnamed: u64,
}

impl PortalTable {
    fn get(&self, name: &str) -> Option<&Portal> {
        if name.is_empty() { self.nameless.as_ref() } else { self.by_name.get(name) }
    }

    fn iter(&self) -> impl Iterator<Item = (&str, &Portal)> {
        let named = self.by_name.iter().map(|(name, portal)| (name.as_str(), portal));
        named.chain(self.nameless.iter().map(|portal| ("", portal)))
    }
}

impl Portals {
    pub(crate) fn contains(&self, name: &str) -> bool {
        self.0.lock().get(name).is_some()
    }

    #[inline]
    pub(crate) fn take(&self, name: &str) -> Option<Portal> {
        let mut table = self.0.lock();
        if name.is_empty() { table.nameless.take() } else { table.by_name.remove(name) }
    }

    #[inline]
    pub(crate) fn put(&self, name: &str, portal: Portal) {
        let mut table = self.0.lock();
        match name {
            "" => table.nameless = Some(portal),
            _ => _ = table.by_name.insert(name.to_owned(), portal),
        }
    }

    pub(crate) fn any(&self, test: impl Fn(&Portal) -> bool) -> bool {
        self.0.lock().iter().any(|(_, portal)| test(portal))
    }

    /// Keeps those that pass, and closes the others.
    pub(crate) fn retain(&self, stays: impl Fn(&Portal) -> bool) {
        // What they hold on to is given up without the lock.
        let gone: Vec<Portal> = {
            let PortalTable { by_name, nameless, .. } = &mut *self.0.lock();
            if nameless.is_none() && by_name.is_empty() {
                return;
            }
            let named = by_name.extract_if(|_, portal| !stays(portal)).map(|(_, portal)| portal);
            named.chain(nameless.take_if(|portal| !stays(portal))).collect()
        };
        drop(gone);
    }

    pub(crate) fn close(&self, names: &[String]) {
        names.iter().for_each(|name| drop(self.take(name)));
    }

    /// The names of some of them.
    pub(crate) fn names(&self, is_meant: impl Fn(&Portal) -> bool) -> Vec<String> {
        let named = self.0.lock();
        named.iter().filter(|(_, p)| is_meant(p)).map(|(name, _)| name.to_owned()).collect()
    }

    /// What is asked of a portal; `None` if there is none of that name.
    pub(crate) fn of<T>(&self, name: &str, ask: impl FnOnce(&Portal) -> T) -> Option<T> {
        self.0.lock().get(name).map(ask)
    }

    /// The columns of a portal.
    pub(crate) fn fields(&self, name: &str) -> Option<Arc<[Field]>> {
        self.of(name, |portal| portal.fields.clone())?
    }

    /// Number of the newest portal.
    pub(crate) fn last(&self) -> u64 {
        self.0.lock().last
    }

    /// A number for a new portal.
    pub(crate) fn next(&self) -> u64 {
        let mut named = self.0.lock();
        named.last += 1;
        named.last
    }

    /// How many names were made up.
    pub(crate) fn unnamed(&self) -> u64 {
        self.0.lock().unnamed
    }

    pub(crate) fn set_unnamed(&self, count: u64) {
        self.0.lock().unnamed = count;
    }

    /// A name for a cursor that has none.
    pub(crate) fn new_name(&self) -> String {
        let mut named = self.0.lock();
        loop {
            named.unnamed += 1;
            let name = format!("<unnamed portal {}>", named.unnamed);
            if !named.by_name.contains_key(&name) {
                return name;
            }
        }
    }
}
