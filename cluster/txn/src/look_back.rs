//! Queries that pause while their transaction goes on, and that lock rows or call functions when they resume.
//!
//! **Such a query sees nothing that was committed or written since it began.** It keeps its snapshot, and buffer and
//! intents keep for it what later writes replace. Its locks tell which rows have changed.

use crate::buffer::Visibility;
use crate::nested::Caller;
use crate::snapshots::PinnedSnapshot;
use crate::txn::Txn;
use crate::view::View;
use base::KvResult;
use std::sync::Arc;

/// What a paused query sees. Unlike a [`Txn::reader`] it copies nothing, and ends with its transaction.
pub struct CursorView {
    snapshot: PinnedSnapshot,
    horizon: Arc<u64>,
}

impl Txn {
    /// Keeps what the statement sees now.
    pub async fn cursor_view(&mut self) -> KvResult<CursorView> {
        let ts = self.snapshot().await?;
        Ok(CursorView { snapshot: self.pin(ts), horizon: self.buffer.pause(Visibility::Statement) })
    }

    /// Shows a query that begins again what others have committed by now.
    pub async fn renew_view(&mut self, cursor: &mut CursorView) -> KvResult<()> {
        let ts = self.core.oracle.now().await?;
        cursor.snapshot = self.pin(ts);
        Ok(())
    }

    /// See [`crate::ViewScope::cursor`].
    pub(crate) fn look_back(&mut self, cursor: &CursorView) -> Caller {
        let mut caller = self.enter_function(false);
        self.buffer.resume(*cursor.horizon);
        self.keeps_hidden = true;

        let earlier = View::Drawn(self.pin(cursor.snapshot.ts));
        caller.view = Some(std::mem::replace(&mut self.view, earlier));
        caller
    }
}
