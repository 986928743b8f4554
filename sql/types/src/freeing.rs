//! Freeing the elements of huge arrays.
//!
//! Ten million texts take some tenths of a second to free. The last owner of such a value may be any
//! part of a statement, and a session cannot hear a cancel request meanwhile.

use crate::size_limits::HUGE_ELEMENTS;
use std::sync::OnceLock;

type Freer = Box<dyn Fn(Box<dyn Send>) + Send + Sync>;

static FREER: OnceLock<Freer> = OnceLock::new();

/// From now on `freer` gets the elements of huge values, to drop them on another thread. Only the
/// first call of a process counts. Without one, the last owner frees them.
pub fn set_freer(freer: impl Fn(Box<dyn Send>) + Send + Sync + 'static) {
    FREER.get_or_init(|| Box::new(freer));
}

/// For a value that is being dropped: takes its elements away if they are many.
#[inline]
pub(crate) fn free_if_many<T: Send + 'static>(elements: &mut Vec<T>) {
    if elements.len() >= HUGE_ELEMENTS
        && let Some(freer) = FREER.get()
    {
        freer(Box::new(std::mem::take(elements)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Array, Datum, oid};
    use std::cell::Cell;

    thread_local! {
        /// Other tests run in the same process, so each thread counts for itself.
        static HANDED_OVER: Cell<usize> = const { Cell::new(0) };
    }

    #[test]
    fn only_huge_values_go_to_the_freer() {
        set_freer(|_| HANDED_OVER.set(HANDED_OVER.get() + 1));

        for (count, expected) in [(HUGE_ELEMENTS - 1, 0), (HUGE_ELEMENTS, 1)] {
            drop(Array::one_dimensional(oid::INT4, vec![Datum::Null; count]));
            assert_eq!(HANDED_OVER.take(), expected, "{count} elements");
        }
    }
}
