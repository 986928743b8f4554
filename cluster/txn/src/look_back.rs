//! Cursors that lock their rows: these are the rows of the moment at which the cursor was declared, and they are
//! locked when it is read.

use crate::buffer::Hidden;
use crate::txn::{Isolation, Txn};
use crate::view::View;

/// What a statement saw before it looked back.
pub struct SavedView {
    view: Option<View>,
    hidden: Option<Hidden>,
}

impl Txn {
    /// The next query sees what a reader of this transaction sees ([`Txn::reader`]): nothing that was committed or
    /// written since. Its locks tell which of the rows have changed. The answer leads back.
    pub fn look_back(&mut self, reader: &Txn) -> SavedView {
        let since = self.buffer.changed_since(&reader.buffer);
        let hidden = self.buffer.replace_hidden(Some(since));
        self.keeps_hidden = true;

        // The other isolation levels have one snapshot for all statements.
        let earlier = reader.view.ts().filter(|_| self.isolation == Isolation::ReadCommitted);
        let view = earlier.map(|ts| {
            let earlier = View::Drawn(self.core.snapshots.pin(ts));
            std::mem::replace(&mut self.view, earlier)
        });
        SavedView { view, hidden }
    }

    /// Statements see again what they saw before.
    pub fn look_ahead(&mut self, present: SavedView) {
        self.keeps_hidden = false;
        self.buffer.replace_hidden(present.hidden);
        if let Some(view) = present.view {
            self.view = view;
        }
    }
}
