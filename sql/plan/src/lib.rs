//! Plans, and what binder, planner and executor share: expressions with their evaluation, logical and
//! physical operators, batches, and the view of the catalog.
//!
//! ```text
//! text ─grammar─► syntax tree ─binder─► LogicalPlan ─planner─► PhysicalPlan ─executor─► batches of rows
//! ```

pub mod batch;
pub mod bounds;
pub mod catalog_view;
pub mod eval;
pub mod expr;
pub mod hints;
pub mod lock_strength;
pub mod logical;
pub mod partition;
mod partition_shape;
pub mod partition_tree;
pub mod physical;
pub mod pruning;
pub mod pushable;
pub mod references;
pub mod routes;
pub mod simplify;
pub mod statement;
pub mod trigger_fields;
pub mod volatility;
pub mod walk;

pub use batch::Batch;
pub use catalog_view::{
    CatalogView, Code, HostFunction, Relation, States, TypeOrder, UserCast, UserOperator,
};
pub use physical::Plan;
pub use pushable::is_known_before;
pub use statement::{
    Access, BoundStatement, ColumnMeta, Command, ExplainFormat, ExplainOptions, OutputColumn,
};
