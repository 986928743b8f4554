//! The built-in functions, operators and aggregates: a registry in which each is declared once, its
//! SQL signature beside its code, one family a file.
//!
//! Which of several candidates a call means is the binder's question (PostgreSQL's overload
//! resolution); the registry only lists them. Arguments arrive converted to the declared types;
//! of strict functions the caller answers NULL itself when an argument is NULL.

mod acl;
mod aggregate;
mod arithmetic;
mod array;
mod array_assign;
mod attach;
mod bit_string;
mod casts;
mod catalog;
pub mod collation;
mod comparison;
mod context;
pub mod cumulative;
mod datetime;
mod declare;
mod enums;
mod errors;
mod extension;
mod geometry;
mod hash;
mod identity;
mod input;
mod json;
mod keywords;
mod large_objects;
mod long_work;
mod lsn;
mod macaddr;
mod math;
mod money;
mod money_words;
mod native;
mod network;
mod network_masks;
mod number_reader;
mod number_template;
mod numeric_ops;
mod partition_hash;
pub mod postgres;
mod random;
mod range;
mod registry;
mod sample;
mod series;
mod server;
mod set_rows;
mod signatures;
mod size;
mod snapshot;
pub mod statistics;
mod support;
mod system;
mod text;
mod textsearch;
mod typmod;
mod uuid;
pub mod vector;
mod waiter;
mod xml;

pub use aggregate::collect::{array_of_arrays, weight};
pub use aggregate::hypothetical::{DESCENDING, NULLS_FIRST};
pub use aggregate::start as start_aggregate;
pub use array::{ARRAY_SLICE, NAME_ELEMENT, UNNEST_SEVERAL};
pub use array_assign::{ARRAY_ASSIGN, ARRAY_ASSIGN_SLICE, POINT_ASSIGN};
pub use casts::cast_code;
pub use comparison::SORTABLE;
pub use context::{EvalContext, FunctionEnv, NoEnv};
pub use declare::{
    AggState, AggStates, Aggregate, Begin, Body, Borrowing, Call, Calls, Code, Eval, Function,
    Operator, SetEval, SetRows, Value, Volatility,
};
pub use hash::hash_value;
pub use input::{input_error_info, soft_error};
pub use json::{JSONB_ASSIGN, sql_json};
pub use long_work::{
    Effort, cast_value, copy_in_parts, effort, is_huge, is_large, is_small_throughout,
    may_run_user_code, offload, offload_change, reserve_call,
};
pub use partition_hash::{KeyHash, SEED as PARTITION_SEED, has_partition_hash, partition_hash};
pub use range::{MULTIRANGE, RANGE};
pub use registry::{
    Library, aggregates, all_aggregates, all_functions, all_operators, function_by_oid,
    function_by_source, install_library, is_known, lookup, operator, operators, taking_array,
    with_catalog,
};
pub use sample::{SAMPLE_ROWS, SAMPLE_SEED, SAMPLE_SHARE, SAMPLE_SYSTEM};
pub use server::COLLATED;
pub use system::{
    LABELLED, ROW_PLACE, ROW_VERSION, UNDIGESTED_BYTES_MAX, UPDATE_STAMP, format_type, row_version,
    update_stamp, with_modifier,
};
pub use text::{Charset, md5, quote_identifier, regex_first_group, regex_matches};
pub use textsearch::{Dictionary, KINDS as TOKEN_KINDS};
pub use waiter::{BoxedCall, Waiter, waiter_interrupted, with_waiter};
