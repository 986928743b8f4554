//! Exhaustive models of protocols. Each tries all orders of its steps, and shows for each of its rules that a property
//! fails without it.

#![cfg(test)]

mod read_leases;
mod row_locks;

/// With `?`, ends a step that is not possible in this state.
fn require(condition: bool) -> Option<()> {
    condition.then_some(())
}
