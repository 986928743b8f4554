//! Draws timestamps. Usually this needs no waiting: a window is reserved and the leader's lease is
//! valid.

use super::{Joint, MetaService};
use crate::command::Command;
use base::{KvError, KvResult, Timestamp};
use futures::FutureExt;
use std::time::Duration;

/// Most timestamps in one draw.
const TIMESTAMPS_MAX: u32 = 1 << 20;
/// Attempts of one draw. Each failed attempt reserves a new window, which other callers may use up
/// first.
const DRAW_TRIES: usize = 10;

/// A draw of ticks waits if the oracle is further ahead of its time, but no longer than the second.
const LEAD_MAX: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_secs(1);

impl MetaService {
    /// Draws timestamps without waiting: `None` when this process does not lead, its lease has run
    /// out, or a window has to be reserved first. Allocates nothing.
    pub fn try_timestamps(&self, count: u32) -> Option<Timestamp> {
        let term = self.oracle.term();
        let now = self.clock.now();

        // This process has never led, or another thread is preparing a new term.
        if term == 0 {
            return None;
        }

        if self.oracle.is_stale(now) {
            self.oracle.refresh(self.clock.wall_micros(), now);
        }
        let first = self.oracle.take(count.max(1))?;

        // Check the lease after the draw: if it is valid now, it was valid when the draw was made.
        if self.group.lead(self.clock.now()) != Ok(term) {
            return None;
        }

        // Half of the window is used: reserve the next one before a caller has to wait for it.
        if first.0 + self.window() / 2 > self.oracle.end().0 {
            self.reserve_in_background(term);
        }
        Some(first)
    }

    /// Draws timestamps and waits if necessary, for a new window or for the confirmation of
    /// leadership.
    pub(super) async fn timestamps(&self, count: u32) -> KvResult<Timestamp> {
        if count > TIMESTAMPS_MAX {
            return Err(KvError::Fatal(format!("{count} timestamps are too many for one draw")));
        }

        // Many transaction ids would make the oracle's time run away, and with it retention and reads of the past.
        let ticks = u64::from(count) / Timestamp::TICK;
        if [2, Timestamp::SPARE_TICKS + 1].contains(&ticks) {
            self.oracle.refresh(self.clock.wall_micros(), self.clock.now());
            if self.oracle.lead() > LEAD_MAX {
                self.clock.sleep(self.oracle.lead().min(PAUSE_MAX)).await;
            }
        }

        for _ in 0..DRAW_TRIES {
            if let Some(first) = self.try_timestamps(count) {
                return Ok(first);
            }

            let term = self.lead().await?;
            if let Some(first) = self.draw_confirmed(term, count).await? {
                return Ok(first);
            }
            self.reserve(term).await?;
        }
        Err(KvError::Unavailable("timestamps are used up faster than they are reserved".into()))
    }

    /// Returns after a draw above a timestamp, so later leaders begin above it too.
    pub(super) async fn skip_past(&self, past: Timestamp) -> KvResult<()> {
        while self.timestamps(1).await? <= past {
            let to = past.plus(Duration::from_millis(1));
            self.oracle.skip(to, self.clock.wall_micros(), self.clock.now());
        }
        Ok(())
    }

    /// Draws without a lease. After the draw a quorum confirms that this process still leads.
    pub(super) async fn draw_confirmed(
        &self,
        term: u64,
        count: u32,
    ) -> KvResult<Option<Timestamp>> {
        self.oracle.refresh(self.clock.wall_micros(), self.clock.now());
        let Some(first) = self.oracle.take(count.max(1)) else { return Ok(None) };

        let confirmed = match self.group.lead(self.clock.now()) {
            Ok(term) => term,
            Err(_) => self.group.read_index().await?,
        };
        Ok((confirmed == term && self.oracle.term() == term).then_some(first))
    }

    /// Reserves a window beyond the present one. Callers at the same time await the same
    /// reservation.
    pub(super) fn reserve(&self, term: u64) -> Joint {
        let mut reserving = self.reserving.lock();

        // A finished reservation is not shared: its window may be used up already.
        if let Some((for_term, joint)) = &*reserving
            && *for_term == term
            && joint.peek().is_none()
        {
            return joint.clone();
        }

        let this = self.this.upgrade();
        let work = async move {
            let this = this.ok_or(KvError::Shutdown)?;
            let end = Timestamp(this.oracle.present().0.saturating_add(this.window()));
            this.propose(Command::ReserveTimestamps { end }).await?;
            this.oracle.extend(term, end);
            Ok(())
        };

        let joint = work.boxed().shared();
        *reserving = Some((term, joint.clone()));
        joint
    }

    /// Starts a reservation without waiting for it, unless one is running.
    pub(super) fn reserve_in_background(&self, term: u64) {
        let is_running = self
            .reserving
            .lock()
            .as_ref()
            .is_some_and(|(for_term, joint)| *for_term == term && joint.peek().is_none());
        if !is_running {
            let joint = self.reserve(term);
            // After a failure the next draw finds no window and reserves again, so it can be
            // ignored here.
            self.clock.spawn(Box::pin(async move { joint.await.unwrap_or_default() }));
        }
    }

    /// The length of a window in timestamps.
    pub(super) fn window(&self) -> u64 {
        let window = Timestamp::new(self.config.oracle_window.as_millis() as u64, 0);
        window.0.max(u64::from(TIMESTAMPS_MAX))
    }
}
