//! Room for the next value in a large list or text. Growing copies all of it, which takes long.

use crate::NoEnv;
use crate::long_work::offload_change;
use types::SqlResult;
use types::jsonb::Writer;
use types::size_limits::{HUGE_BYTES, LARGE_BYTES};

/// What an aggregate collects its input in.
pub(super) trait Buffer: Default + Send + 'static {
    /// Bytes in use, and bytes allocated.
    fn sizes(&self) -> (usize, usize);
    /// Makes room for as much again.
    fn double(&mut self) -> SqlResult<()>;

    /// Grows on another thread, if the buffer is large and the next value might not fit.
    #[inline]
    fn make_room(&mut self) -> SqlResult<()> {
        let (used, allocated) = self.sizes();
        if used < HUGE_BYTES || allocated - used >= 2 * LARGE_BYTES {
            return Ok(());
        }
        offload_change(&NoEnv, self, |buffer| {
            types::memory::need(2 * buffer.sizes().0)?;
            buffer.double()
        })
    }
}

impl Buffer for String {
    fn sizes(&self) -> (usize, usize) {
        (self.len(), self.capacity())
    }

    fn double(&mut self) -> SqlResult<()> {
        self.reserve(self.len());
        Ok(())
    }
}

impl<T: Send + 'static> Buffer for Vec<T> {
    fn sizes(&self) -> (usize, usize) {
        (self.len() * size_of::<T>(), self.capacity() * size_of::<T>())
    }

    fn double(&mut self) -> SqlResult<()> {
        self.reserve(self.len());
        Ok(())
    }
}

impl Buffer for Writer {
    fn sizes(&self) -> (usize, usize) {
        Writer::sizes(self)
    }

    fn double(&mut self) -> SqlResult<()> {
        self.reserve(Writer::sizes(self).0)
    }
}
