//! Scans of a table's past: `sharddb.as_of`.

use crate::expr::Expr;
use schema::descriptor::Table;
use std::sync::Arc;

/// The time, and with it the table's storage and indexes, is known only when the statement runs. So the session plans a query
/// of its own then, and this is what goes into it.
#[derive(Debug)]
pub struct PastScan {
    /// As it is now.
    pub table: Arc<Table>,
    pub alias: String,
    pub time: Expr,
    /// Positions in the table's descriptor.
    pub columns: Vec<usize>,
    /// What the rows have to satisfy. A slot is one of `columns`, and a parameter one of `operands`.
    pub conditions: Vec<Expr>,
    /// Parameters of the statement, and values of outer rows.
    pub operands: Vec<Expr>,
}
