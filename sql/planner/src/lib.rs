//! The planner: from a bound statement to a plan that can be run any number of times.
//!
//! ```text
//! LogicalPlan ─optimize─► LogicalPlan ─physical─► PhysicalPlan
//! ```

mod check;
mod hints;
mod key_query;
pub mod optimize;
mod parameters;
mod physical;
mod pruning;

pub use key_query::KeyQuery;
pub use optimize::share_between_writes;
pub use parameters::with_values;
pub use physical::{
    PlanContext, Restriction, Test, plan, plan_first_rows, plan_leaf, restrictions,
};
pub use pruning::Pruning;
