//! Counts the memory of each thread, and caps it.

#![expect(unsafe_code, reason = "an allocator works on raw memory")]

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;

/// Beyond this an allocation fails, which ends the process.
const THREAD_BYTES_MAX: usize = 3 << 29;

thread_local! {
    static LIVE: Cell<usize> = const { Cell::new(0) };
    static PEAK: Cell<usize> = const { Cell::new(0) };
}

struct CountingAllocator;

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

// SAFETY: all blocks come from the system's allocator and go back to it, with the caller's layouts.
unsafe impl GlobalAlloc for CountingAllocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let live = LIVE.get() + layout.size();
        if live > THREAD_BYTES_MAX {
            return std::ptr::null_mut();
        }
        LIVE.set(live);
        PEAK.set(PEAK.get().max(live));
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        LIVE.set(LIVE.get().saturating_sub(layout.size()));
        unsafe { System.dealloc(block, layout) }
    }
}

/// The result of some work, and the most bytes that it has held at a time.
pub(crate) fn with_peak<T>(work: impl FnOnce() -> T) -> (T, usize) {
    let before = LIVE.get();
    PEAK.set(before);
    (work(), PEAK.get() - before)
}
