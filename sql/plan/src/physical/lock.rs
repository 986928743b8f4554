//! Row locks above joins and sorts.

use super::{PhysicalPlan, ScanColumn};
use crate::logical::RowLock;
use schema::descriptor::Table;
use std::sync::Arc;

/// The rows of one table reference.
#[derive(Debug)]
pub struct LockTarget {
    /// The slot with their keys.
    pub key: usize,
    pub lock: RowLock,
}

/// Computes one result row anew from the newest versions of its locked rows, as PostgreSQL's EvalPlanQual does.
#[derive(Debug)]
pub struct Recheck {
    /// Reads outer values in place of tables, and gives one row or none.
    pub node: PhysicalPlan,
    pub tables: Vec<RecheckedTable>,
    /// What is not locked stays as it was: places among the outer values, and slots of the input.
    pub copies: Vec<(usize, usize)>,
    /// It cannot lock or write anything, not even by reading on in a WITH query.
    pub is_pure: bool,
}

/// A table or partition in which a locked row may lie.
#[derive(Debug)]
pub struct RecheckedTable {
    /// Place among the targets.
    pub target: usize,
    pub table: Arc<Table>,
    pub columns: Vec<ScanColumn>,
    /// The places of the columns among the outer values, then that of the key. It is NULL if the row lies elsewhere.
    pub outer: Vec<usize>,
}
