//! What a user asks of the planner: the `enable_…` parameters, and hints in the syntax of pg_hint_plan.

mod parse;

pub use parse::parse;

use crate::ExplainOptions;
use std::sync::atomic::{AtomicBool, Ordering};
use types::Severity;

/// A set of ways to scan, join, sort or group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Methods(u32);

impl Methods {
    pub const SEQ_SCAN: Methods = Methods(1);
    pub const INDEX_SCAN: Methods = Methods(1 << 1);
    pub const INDEX_ONLY_SCAN: Methods = Methods(1 << 2);
    pub const BITMAP_SCAN: Methods = Methods(1 << 3);
    pub const TID_SCAN: Methods = Methods(1 << 4);
    pub const NESTED_LOOP: Methods = Methods(1 << 5);
    pub const HASH_JOIN: Methods = Methods(1 << 6);
    pub const MERGE_JOIN: Methods = Methods(1 << 7);
    pub const SORT: Methods = Methods(1 << 8);
    pub const INCREMENTAL_SORT: Methods = Methods(1 << 9);
    pub const HASH_AGGREGATE: Methods = Methods(1 << 10);
    pub const MATERIALIZE: Methods = Methods(1 << 11);
    pub const PARALLEL_JOIN: Methods = Methods(1 << 12);
    pub const JOIN_REORDERING: Methods = Methods(1 << 13);
    pub const PARTITION_PRUNING: Methods = Methods(1 << 14);
    pub const PARALLEL_APPEND: Methods = Methods(1 << 15);
    pub const GATHER_MERGE: Methods = Methods(1 << 16);

    pub const SCANS: Methods = Methods(0b1_1111);
    pub const JOINS: Methods = Methods(0b111 << 5);

    /// What a parameter controls, and whether this canonical value turns that off.
    pub fn of_parameter(name: &str, value: &str) -> Option<(Methods, bool)> {
        let method = match name {
            "enable_seqscan" => Methods::SEQ_SCAN,
            "enable_indexscan" => Methods::INDEX_SCAN,
            "enable_indexonlyscan" => Methods::INDEX_ONLY_SCAN,
            "enable_bitmapscan" => Methods::BITMAP_SCAN,
            "enable_tidscan" => Methods::TID_SCAN,
            "enable_nestloop" => Methods::NESTED_LOOP,
            "enable_hashjoin" => Methods::HASH_JOIN,
            "enable_mergejoin" => Methods::MERGE_JOIN,

            "enable_sort" => Methods::SORT,
            "enable_incremental_sort" => Methods::INCREMENTAL_SORT,
            "enable_hashagg" => Methods::HASH_AGGREGATE,
            "enable_material" => Methods::MATERIALIZE,
            "enable_parallel_hash" => Methods::PARALLEL_JOIN,
            "enable_parallel_append" => Methods::PARALLEL_APPEND,
            "enable_gathermerge" => Methods::GATHER_MERGE,
            "enable_partition_pruning" => Methods::PARTITION_PRUNING,
            "join_collapse_limit" => return Some((Methods::JOIN_REORDERING, value == "1")),
            _ => return None,
        };
        Some((method, value == "off"))
    }

    /// True if they have a method in common.
    pub fn has(self, other: Methods) -> bool {
        self.0 & other.0 != 0
    }

    pub fn with(self, other: Methods) -> Methods {
        Methods(self.0 | other.0)
    }

    pub fn without(self, other: Methods) -> Methods {
        Methods(self.0 & !other.0)
    }
}

/// What a statement is planned under, if that is not the default.
#[derive(Debug, Default)]
pub struct PlanOptions {
    /// Used only where there is no other way.
    pub disabled: Methods,
    /// They override `disabled`, and later ones override earlier ones.
    pub hints: Vec<Hint>,
    /// For EXPLAIN VERBOSE and the log.
    pub query_id: Option<i64>,
    /// With the text of the statement.
    pub auto_explain: Option<(AutoExplain, String)>,
}

impl PlanOptions {
    /// False if the plan is the same as without them.
    pub fn affect_plan(&self) -> bool {
        self.disabled != Methods::default() || !self.hints.is_empty()
    }
}

/// When and how the plan of a slow run is logged.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct AutoExplain {
    pub min_micros: i64,
    pub sample_rate: f64,
    pub explain: ExplainOptions,
    pub level: Severity,
}

#[derive(Debug)]
pub struct Hint {
    pub kind: HintKind,
    /// As it was written.
    pub text: String,
    is_used: AtomicBool,
}

impl Hint {
    /// Whether a plan of the statement has followed it.
    pub fn is_used(&self) -> bool {
        self.is_used.load(Ordering::Relaxed)
    }

    pub fn mark_used(&self) {
        self.is_used.store(true, Ordering::Relaxed);
    }
}

/// Tables are named by their aliases.
#[derive(Debug)]
pub enum HintKind {
    /// Without indexes, any will do.
    Scan {
        table: String,
        allowed: Methods,
        indexes: Vec<String>,
        is_regexp: bool,
    },
    Join {
        tables: Vec<String>,
        allowed: Methods,
    },
    /// `is_directed`: the first of each pair is the outer side.
    Leading {
        tree: JoinTree,
        is_directed: bool,
    },
    /// The estimate of a join becomes `rows * factor + addend`.
    Rows {
        tables: Vec<String>,
        factor: f64,
        addend: f64,
    },
    Set {
        name: String,
        value: String,
    },
    /// About an operator that only PostgreSQL has.
    Inapplicable,
}

#[derive(Debug)]
pub enum JoinTree {
    Table(String),
    Pair(Box<[JoinTree; 2]>),
}

impl JoinTree {
    pub fn tables(&self) -> Vec<&str> {
        match self {
            JoinTree::Table(name) => vec![name.as_str()],
            JoinTree::Pair(sides) => sides.iter().flat_map(JoinTree::tables).collect(),
        }
    }
}
