//! What a materialised view has besides a table.

use super::{Oid, ViewSource};
use crate::record::{UnknownFields, record};

/// The query whose rows a materialised view keeps.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Materialized {
    /// SQL text; [`Materialized::sources`] say what its names stand for.
    pub query: String,
    /// The search path (schema names) under which it was created.
    pub search_path: Vec<String>,
    /// The relations that the query names, as they were when the view was made.
    pub sources: Vec<ViewSource>,
    /// It has its rows. Without, it cannot be read.
    pub is_populated: bool,
    /// OID of the rule that `pg_rewrite` lists for the query.
    pub rule_oid: Oid,
    pub unknown: UnknownFields,
}
record!(Materialized { 1: query, 2: search_path, 3: sources, 4: is_populated, 5: rule_oid });
