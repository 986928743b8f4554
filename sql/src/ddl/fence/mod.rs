//! Locks on tables that all nodes know ([`catalog::fence`]): they are taken, then transactions are waited
//! for that have used the table in a way that the lock does not allow.
//!
//! * `held`: the fences of one transaction.
//! * `take`: how a statement gets one.
//! * `ahead`: who goes first where sessions wait for each other.
//! * `waiting`: a session that waits for a fence.
//! * `waits`: which sessions of the process wait for whose fence.
//! * `release`: removal outside of the transaction that took them.

mod ahead;
mod held;
mod release;
mod take;
mod waiting;
mod waits;

pub(crate) use ahead::wait;
pub(crate) use held::Fences;
pub(crate) use release::release_of_earlier_life;
pub(crate) use waits::FenceWaits;
