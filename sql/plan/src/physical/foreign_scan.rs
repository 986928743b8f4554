//! Scans of foreign tables.

use crate::expr::Expr;
use schema::descriptor::Table;
use std::sync::Arc;
use types::Oid;

/// Rows of a table on another server.
#[derive(Debug)]
pub struct ForeignScan {
    pub table: Arc<Table>,
    pub alias: String,
    /// Positions in the table's descriptor.
    pub columns: Vec<usize>,
    /// What the other server is asked to check. A filter above checks it again.
    pub conditions: Vec<RemoteCondition>,
    /// The role whose user mapping counts, if that is a view's or rule's owner.
    pub acts_for: Option<Oid>,
}

/// A test of one column.
#[derive(Debug)]
pub struct RemoteCondition {
    pub position: usize,
    /// As SQL writes it: `<=`, `IS NULL`.
    pub operator: &'static str,
    /// Values that are known before the scan. The test has to hold for one of them, if it takes any.
    pub values: Vec<Expr>,
    /// The only value is an array, whose elements count.
    pub is_array: bool,
}
