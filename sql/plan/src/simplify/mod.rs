//! What can be said of an expression without rows: its constant value, what implies it, where NULL rules it out.

mod ctid_text;
pub mod fold;
mod implied;
pub mod nulls;
mod range_bounds;

pub use fold::{fold_expr, is_immutable, is_stable_cast};
pub use implied::is_implied_by;
