//! The allocator: jemalloc, and a sample of the allocations with the accounts that they are charged to.
//!
//! Memory is often freed by another thread than the one that took it, so counters of threads do not tell who holds
//! what. As in a heap profiler, one allocation in [`SAMPLE_BYTES`] is noted and stands for so many bytes. Address and
//! size decide which: freeing needs no table to know that an allocation is not among them.

#![expect(unsafe_code, reason = "an allocator works on raw memory")]

use super::account::Account;
use super::with_current;
use std::alloc::{GlobalAlloc, Layout};
use std::cell::Cell;
use std::collections::BTreeMap;
use std::ffi::{c_int, c_void};
use std::sync::{Arc, Mutex, PoisonError};
use tikv_jemallocator::Jemalloc;

/// jemalloc asks the kernel for pages of 2 MiB. With small ones, statements on values of 200 MB heard a cancel request up
/// to 150 ms late.
#[cfg(target_os = "linux")]
#[used]
#[unsafe(export_name = "malloc_conf")]
static OPTIONS: &[u8; 11] = b"thp:always\0";

const SAMPLE_BITS: u32 = 18;
/// Allocations from this size on are all noted; smaller ones as often as their share of it.
const SAMPLE_BYTES: usize = 1 << SAMPLE_BITS;

/// From this size on a block that grows is moved in steps, which are a multiple of every size of pages.
const MOVED_BYTES: usize = 64 << 20;
const STEP_BYTES: usize = 8 << 20;

/// Parts of the table, so that threads seldom wait for each other.
const PARTS: usize = 61;

/// The noted allocations by their addresses. The locks of the standard library do not allocate to wait.
static SAMPLES: [Mutex<BTreeMap<usize, Arc<Account>>>; PARTS] =
    [const { Mutex::new(BTreeMap::new()) }; PARTS];

thread_local! {
    /// True while this thread changes the table, whose own memory is not noted.
    static IS_NOTING: Cell<bool> = const { Cell::new(false) };
}

pub(crate) struct Allocator;

// SAFETY: all blocks come from jemalloc and go back to it, with the caller's layouts. Noting does not touch them and
// does not unwind.
unsafe impl GlobalAlloc for Allocator {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        taken(unsafe { Jemalloc.alloc(layout) }, layout.size())
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        taken(unsafe { Jemalloc.alloc_zeroed(layout) }, layout.size())
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // Afterwards another thread may get the same address.
        given_back(block, layout.size());
        unsafe { Jemalloc.dealloc(block, layout) }
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        if layout.size() >= MOVED_BYTES && size > layout.size() {
            return unsafe { self.grow(block, layout, size) };
        }
        given_back(block, layout.size());
        taken(unsafe { Jemalloc.realloc(block, layout, size) }, size)
    }
}

impl Allocator {
    /// Moves a huge block to a larger one, and gives its pages back to the system as they are copied. Nothing can
    /// refuse a list that doubles, and with both copies at once it could take the process past its limit.
    ///
    /// # Safety
    ///
    /// That of [`GlobalAlloc::realloc`], and `size` is above the old size.
    #[cold]
    unsafe fn grow(&self, old: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        let new = unsafe { self.alloc(Layout::from_size_align_unchecked(size, layout.align())) };
        if new.is_null() {
            return new;
        }

        let mut from = 0;
        while from < layout.size() {
            let to_boundary = STEP_BYTES - (old.addr() + from) % STEP_BYTES;
            let bytes = to_boundary.min(layout.size() - from);

            // SAFETY: both stretches lie within their blocks. A whole step begins and ends with a page, so nothing
            // else has bytes in these pages, and the old block is not read there again.
            unsafe {
                new.add(from).copy_from_nonoverlapping(old.add(from), bytes);
                if bytes == STEP_BYTES {
                    madvise(old.add(from).cast(), bytes, MADV_DONTNEED);
                }
            }
            from += bytes;
        }
        unsafe { self.dealloc(old, layout) };
        new
    }
}

const MADV_DONTNEED: c_int = 4;

unsafe extern "C" {
    fn madvise(address: *mut c_void, bytes: usize, advice: c_int) -> c_int;
}

#[inline(always)]
fn is_sampled(address: usize, size: usize) -> bool {
    let hash = (address as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    hash >> (u64::BITS - SAMPLE_BITS) < size as u64
}

#[inline(always)]
fn taken(block: *mut u8, size: usize) -> *mut u8 {
    if is_sampled(block.addr(), size) {
        note(block.addr(), size);
    }
    block
}

#[inline(always)]
fn given_back(block: *mut u8, size: usize) {
    if is_sampled(block.addr(), size) {
        forget(block.addr(), size);
    }
}

#[cold]
fn note(address: usize, size: usize) {
    if address == 0 {
        return;
    }
    with_current(|work| {
        if with_table(address, |table| table.insert(address, work.account.clone())).is_some() {
            work.account.add(size.max(SAMPLE_BYTES), work.epoch);
        }
    });
}

#[cold]
fn forget(address: usize, size: usize) {
    if let Some(Some(account)) = with_table(address, |table| table.remove(&address)) {
        account.subtract(size.max(SAMPLE_BYTES));
    }
}

/// `None` for an allocation of the table itself.
fn with_table<T>(
    address: usize,
    change: impl FnOnce(&mut BTreeMap<usize, Arc<Account>>) -> T,
) -> Option<T> {
    if IS_NOTING.replace(true) {
        return None;
    }
    let changed =
        change(&mut SAMPLES[address % PARTS].lock().unwrap_or_else(PoisonError::into_inner));
    IS_NOTING.set(false);
    Some(changed)
}
