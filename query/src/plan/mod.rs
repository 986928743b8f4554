//! Logical plans, physical plans, and the way from one to the other.

mod backward;
pub mod expr;
mod lower;
pub mod parts;
pub mod physical;
pub mod references;
pub mod rel;
pub mod replace;
pub mod routes;
pub mod same;
pub mod strength;
pub mod walk;
mod walk_rel;
mod writes;

pub use lower::{Planner, Restriction, Test, plan, restrictions};
pub(crate) use lower::{column_of, is_known_before, key_compatible};
pub use physical::Plan;
