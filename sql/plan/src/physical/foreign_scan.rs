//! Scans of foreign tables.
//!
//! What a scan sends only saves the transfer of rows. The operators above it filter, join, sort and limit as if nothing
//! had been sent, so the session may leave out any part.

use super::{LimitExprs, SortSlot};
use crate::expr::Expr;
use schema::descriptor::Table;
use std::sync::Arc;
use types::{Oid, oid};

/// Types whose order depends on no setting or definition. Strings are sent only where they compare by their bytes.
const ORDERED: [Oid; 16] = [
    oid::BOOL,
    oid::INT2,
    oid::INT4,
    oid::INT8,
    oid::FLOAT4,
    oid::FLOAT8,
    oid::NUMERIC,
    oid::DATE,
    oid::TIME,
    oid::TIMESTAMP,
    oid::TIMESTAMPTZ,
    oid::UUID,
    oid::BYTEA,
    oid::TEXT,
    oid::VARCHAR,
    oid::NAME,
];

/// Rows of a table on another server.
#[derive(Debug)]
pub struct ForeignScan {
    pub table: Arc<Table>,
    pub alias: String,
    /// Positions in the table's descriptor.
    pub columns: Vec<usize>,
    /// What the other server is asked to check. A filter above checks it again.
    pub conditions: Vec<RemoteCondition>,
    /// What these are made of.
    pub tests: Vec<RemoteTest>,
    /// There are conditions, and they say all that the filter does.
    pub covers_filter: bool,
    /// Only so many of the first rows in this order are wanted, of those that meet all conditions.
    pub first: Option<(Vec<SortSlot>, LimitExprs)>,
    /// It has no columns and is read to its end, so the number of rows says all.
    pub is_counted: bool,
    /// The role whose user mapping counts, if that is a view's or rule's owner.
    pub acts_for: Option<Oid>,
}

impl ForeignScan {
    /// The most values in a list that is sent.
    pub const VALUES_MAX: usize = 10_000;

    /// True for a type whose values all servers put into the same order.
    pub fn can_order(ty: Oid) -> bool {
        ORDERED.contains(&types::base_oid(ty))
    }

    /// The same for equality.
    pub fn can_equate(ty: Oid) -> bool {
        ForeignScan::can_order(ty) || types::base_oid(ty) == oid::BPCHAR
    }
}

/// There is no NOT, so a part that is left out of [`RemoteCondition::All`] only lets more rows pass.
#[derive(Debug)]
pub enum RemoteCondition {
    /// By its place in [`ForeignScan::tests`].
    Test(usize),
    All(Vec<RemoteCondition>),
    Any(Vec<RemoteCondition>),
}

/// A test of one column.
#[derive(Debug)]
pub struct RemoteTest {
    pub position: usize,
    /// As SQL writes it: `<=`, `NOT LIKE`, `IS NULL`.
    pub operator: &'static str,
    /// Values that are known before the scan. `=` has to hold for one of them, and `<>` for all.
    pub values: Vec<Expr>,
    /// The only value is an array, whose elements count.
    pub is_array: bool,
}
