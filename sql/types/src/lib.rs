//! SQL values as PostgreSQL knows them: one file a type, text and binary input and output, casts,
//! comparison, order-preserving keys, row tuples, OIDs and SQLSTATEs.
//!
//! A value is a [`Datum`]; its type travels beside it as a [`SqlType`] (oid and typmod). What a
//! session may change about the meaning or the look of values (time zone, date style, ...) is one
//! struct, [`Settings`].
//!
//! **Nothing in here reads a clock, draws a random number or knows a table.**

pub mod aclitem;
pub mod array;
pub mod binary;
mod bits;
mod boolean;
pub mod bytea;
pub mod cast;
pub mod collation;
pub mod compare;
pub mod datetime;
mod datum;
pub mod digits;
mod domain;
mod enums;
mod error;
pub mod extension;
mod float;
mod float_digits;
mod freeing;
pub mod geometry;
pub mod gin;
mod inet;
mod int;
mod json;
pub mod jsonb;
pub mod jsonpath;
pub mod key;
pub mod locale;
pub mod lsn;
mod macaddr;
pub mod memory;
mod money;
pub mod numeric;
pub mod oid;
mod parse_cache;
pub mod range;
mod record;
mod reg;
mod registry;
mod settings;
pub mod size_limits;
mod snapshot;
mod sql_type;
pub mod sqlstate;
pub mod string;
pub mod text;
pub mod textsearch;
pub mod tid;
pub mod tuple;
pub mod typmod;
mod uuid;
pub mod xml;

pub use array::{Array, ArrayDimension};
pub use datetime::Interval;
pub use datum::Datum;
pub use domain::{DomainChecker, about_domain, check_domain, null_of, set_domain_checker};
pub use enums::{first_keys, has_labels, is_usable, key_between, label_of, type_in_sight};
pub use error::{ErrorFields, Origin, Severity, SqlError, SqlResult, SqlState};
pub use float::brief_float;
pub use freeing::set_freer;
pub use inet::Inet;
pub use jsonb::Jsonb;
pub use numeric::Numeric;
pub use oid::Oid;
pub use parse_cache::ParseCache;
pub use primitives::cache;
pub use primitives::codec::Direction;
pub use range::{Bound, Range};
pub use record::{Field, Record, RowType, map_fields, select_fields};
pub use reg::{descriptor_text, is_reg};
pub use registry::{
    BUILT_IN_MAX, BaseType, Composite, Definition, DefinitionKind, Domain, Drafts, EnumLabel,
    Shape, TypeInfo, TypeKind, TypeRef, all_types, array_of, base_oid, base_type, code_of,
    composite, define, define_for, domain_of, element_of, extension_code, fields_of, format_type,
    has_part, is_defined, is_extension_code, is_row_type, labels_of, multirange_of, own_base_type,
    plain_type, put_definitions, range_of, sql_name, subtype_of, take_definitions, type_by_name,
    type_by_oid, without_drafts,
};
pub use settings::{
    ByteaOutput, DateOrder, DateStyle, IntervalStyle, Names, ObjectNames, PostgresVersion,
    Settings, TimeZone,
};
pub use snapshot::Snapshot;
pub use sql_type::SqlType;
