//! Lock striping: state of the whole process in several parts, so that threads seldom meet at one.

use std::sync::atomic::{AtomicUsize, Ordering};

const STRIPES: usize = 32;

static THREADS: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    static NUMBER: usize = THREADS.fetch_add(1, Ordering::Relaxed);
}

/// A small number of this thread's own. No result may depend on it: a seed does not repeat it.
#[inline]
pub fn thread_number() -> usize {
    NUMBER.with(|number| *number)
}

/// Several values, mostly mutexes. Whoever locks more than one does so in the order of [`Striped::iter`].
#[derive(Debug, Default)]
pub struct Striped<T>(Box<[Padded<T>; STRIPES]>);

/// Processors fetch cache lines in pairs.
#[derive(Debug, Default)]
#[repr(align(128))]
struct Padded<T>(T);

impl<T> Striped<T> {
    /// The stripe of this thread. A task may have another one after each `await`.
    #[inline]
    pub fn local(&self) -> &T {
        self.get(thread_number())
    }

    /// The stripe of any number.
    #[inline]
    pub fn get(&self, number: usize) -> &T {
        &self.0[number % STRIPES].0
    }

    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.0.iter().map(|padded| &padded.0)
    }
}
