//! The available extensions: the built-in ones with their scripts and operator classes, and those that the cluster stores.

pub mod cron_schedule;
mod files;
mod isn;
mod package;
mod script_text;
mod symbols;
mod updates;
mod versions;

pub use files::checked_files;
pub use grammar::control::Control;
pub use package::{Package, Script};
pub use script_text::Placeholders;
pub use symbols::functions_of_symbol;
pub use versions::{Step, check_version_name};

use catalog::IndexMethod::{Bloom, Brin, Btree, Gin, Gist, Hash, Hnsw, Ivfflat, Spgist};
use catalog::{IndexMethod, Oid};
use types::oid::*;

/// A built-in extension.
pub struct Available {
    pub name: &'static str,
    pub release: &'static str,
    pub comment: &'static str,
    /// `CREATE TYPE name` without a form, `LANGUAGE c` and casts without a function name code of this program there.
    pub script: fn() -> &'static str,
    /// False if only superusers may create it. The script runs as the role that does, in either case.
    pub is_trusted: bool,
    /// If false, `@extschema@` in the script stands for its schema.
    pub is_relocatable: bool,
    /// The schema that it has to be in.
    pub schema: Option<&'static str>,
    pub requires: &'static [&'static str],
}

/// What holds for most.
const PLAIN: Available = Available {
    name: "",
    release: "",
    comment: "",
    script: || "",
    is_trusted: true,
    is_relocatable: true,
    schema: None,
    requires: &[],
};

/// All of them.
pub const AVAILABLE: &[Available] = &[
    Available {
        name: "bloom",
        release: "1.0",
        comment: "bloom access method - signature file based index",
        is_trusted: false,
        ..PLAIN
    },
    Available {
        name: "btree_gin",
        release: "1.3",
        comment: "support for indexing common datatypes in GIN",
        ..PLAIN
    },
    Available {
        name: "btree_gist",
        release: "1.7",
        comment: "support for indexing common datatypes in GiST",
        script: || include_str!("btree_gist.sql"),
        ..PLAIN
    },
    Available {
        name: "citext",
        release: "1.6",
        comment: "data type for case-insensitive character strings",
        script: || include_str!("citext.sql"),
        ..PLAIN
    },
    Available {
        name: "cube",
        release: "1.5",
        comment: "data type for multidimensional cubes",
        script: || include_str!("cube.sql"),
        ..PLAIN
    },
    Available {
        name: "dblink",
        release: "1.2",
        comment: "connect to other PostgreSQL databases from within a database",
        script: || include_str!("dblink.sql"),
        is_trusted: false,
        ..PLAIN
    },
    Available {
        name: "earthdistance",
        release: "1.1",
        comment: "calculate great-circle distances on the surface of the Earth",
        script: || include_str!("earthdistance.sql"),
        requires: &["cube"],
        is_trusted: false,
        ..PLAIN
    },
    Available {
        name: "fuzzystrmatch",
        release: "1.1",
        comment: "determine similarities and distance between strings",
        script: || include_str!("fuzzystrmatch.sql"),
        ..PLAIN
    },
    Available {
        name: "hstore",
        release: "1.8",
        comment: "data type for storing sets of (key, value) pairs",
        script: || include_str!("hstore.sql"),
        ..PLAIN
    },
    Available {
        name: "intarray",
        release: "1.5",
        comment: "functions, operators, and index support for 1-D arrays of integers",
        script: || include_str!("intarray.sql"),
        ..PLAIN
    },
    Available {
        name: "isn",
        release: "1.2",
        comment: "data types for international product numbering standards",
        script: || isn::SCRIPT,
        ..PLAIN
    },
    Available {
        name: "lo",
        release: "1.1",
        comment: "Large Object maintenance",
        script: || include_str!("lo.sql"),
        ..PLAIN
    },
    Available {
        name: "ltree",
        release: "1.2",
        comment: "data type for hierarchical tree-like structures",
        script: || include_str!("ltree.sql"),
        ..PLAIN
    },
    Available {
        name: "moddatetime",
        release: "1.0",
        comment: "functions for tracking last modification time",
        script: || include_str!("moddatetime.sql"),
        is_trusted: false,
        ..PLAIN
    },
    Available {
        name: "pg_hint_plan",
        release: "1.7.0",
        comment: "optimizer hints for queries, by their identifiers",
        script: || include_str!("pg_hint_plan.sql"),
        is_trusted: false,
        ..PLAIN
    },
    Available {
        name: PG_CRON,
        release: "1.6",
        comment: "Job scheduler for PostgreSQL",
        script: || include_str!("pg_cron.sql"),
        // The owner of `cron.job` can run anything as any role.
        is_trusted: false,
        is_relocatable: false,
        schema: Some("pg_catalog"),
        ..PLAIN
    },
    Available {
        name: "pg_stat_statements",
        release: "1.10",
        comment: "track planning and execution statistics of all SQL statements executed",
        script: || include_str!("pg_stat_statements.sql"),
        is_trusted: false,
        ..PLAIN
    },
    Available {
        name: "pg_trgm",
        release: "1.6",
        comment: "text similarity measurement and index searching based on trigrams",
        script: || include_str!("pg_trgm.sql"),
        ..PLAIN
    },
    Available {
        name: "pgaudit",
        release: "1.7",
        comment: "provides auditing functionality",
        is_trusted: false,
        ..PLAIN
    },
    Available {
        name: "pgcrypto",
        release: "1.3",
        comment: "cryptographic functions",
        script: || include_str!("pgcrypto.sql"),
        ..PLAIN
    },
    Available {
        name: "pgstattuple",
        release: "1.5",
        comment: "show tuple-level statistics",
        script: || include_str!("pgstattuple.sql"),
        is_trusted: false,
        ..PLAIN
    },
    Available {
        name: "postgis",
        release: "3.3.2",
        comment: "PostGIS geometry and geography spatial types and functions",
        script: || types::extension::spatial::installed().map_or("", |own| own.script()),
        is_trusted: false,
        is_relocatable: false,
        ..PLAIN
    },
    Available {
        name: "postgres_fdw",
        release: "1.1",
        comment: "foreign-data wrapper for remote PostgreSQL servers",
        script: || include_str!("postgres_fdw.sql"),
        is_trusted: false,
        ..PLAIN
    },
    Available {
        name: "tablefunc",
        release: "1.0",
        comment: "functions that manipulate whole tables, including crosstab",
        script: || include_str!("tablefunc.sql"),
        ..PLAIN
    },
    Available {
        name: "tsm_system_rows",
        release: "1.0",
        comment: "TABLESAMPLE method which accepts number of rows as a limit",
        script: || include_str!("tsm_system_rows.sql"),
        ..PLAIN
    },
    Available {
        name: "unaccent",
        release: "1.1",
        comment: "text search dictionary that removes accents",
        script: || include_str!("unaccent.sql"),
        ..PLAIN
    },
    Available {
        name: "uuid-ossp",
        release: "1.1",
        comment: "generate universally unique identifiers (UUIDs)",
        script: || include_str!("uuid-ossp.sql"),
        ..PLAIN
    },
    Available {
        name: "vector",
        release: "0.8.0",
        comment: "vector data type and ivfflat and hnsw access methods",
        script: || include_str!("vector.sql"),
        ..PLAIN
    },
];

/// The extension whose objects have a schema of their own.
pub const PG_CRON: &str = "pg_cron";

/// The extension that every database has.
pub const PLPGSQL: Available = Available {
    name: "plpgsql",
    release: "1.0",
    comment: "PL/pgSQL procedural language",
    is_relocatable: false,
    schema: Some("pg_catalog"),
    ..PLAIN
};

/// OID of `plpgsql` in `pg_extension`.
pub const PLPGSQL_OID: Oid = 13_559;

pub fn available_named(name: &str) -> Option<&'static Available> {
    AVAILABLE.iter().find(|available| available.name == name)
}

/// Whether SET SCHEMA may move an extension of a database.
pub fn is_relocatable(extension: &catalog::Extension) -> bool {
    let built_in = available_named(&extension.name).filter(|_| !extension.is_stored);
    built_in.map_or(extension.is_relocatable, |own| own.is_relocatable)
}

// Operator classes that extensions bring.

/// An operator class: its method, name, type of values, and whether it is the type's default.
type Class = (IndexMethod, &'static str, Oid, bool);

/// The first class has this OID and the others follow, so new ones go to the end.
pub(crate) const FIRST: Oid = 13_601;

/// By extension.
#[rustfmt::skip]
pub(crate) const CLASSES: &[(&str, &[Class])] = &[
    // The code of indexes knows the first one by its OID.
    ("pg_trgm", &[(Gin, "gin_trgm_ops", TEXT, false), (Gist, "gist_trgm_ops", TEXT, false)]),
    ("citext", &[
        (Btree, "citext_ops", CITEXT, true),
        (Hash, "citext_ops", CITEXT, true),
        (Btree, "citext_pattern_ops", CITEXT, false),
    ]),
    ("hstore", &[
        (Btree, "btree_hstore_ops", HSTORE, true),
        (Hash, "hash_hstore_ops", HSTORE, true),
        (Gist, "gist_hstore_ops", HSTORE, true),
        (Gin, "gin_hstore_ops", HSTORE, true),
    ]),
    ("btree_gin", &[
        (Gin, "int2_ops", INT2, true), (Gin, "int4_ops", INT4, true), (Gin, "int8_ops", INT8, true),
        (Gin, "float4_ops", FLOAT4, true), (Gin, "float8_ops", FLOAT8, true),
        (Gin, "money_ops", MONEY, true), (Gin, "oid_ops", OID, true),
        (Gin, "timestamp_ops", TIMESTAMP, true), (Gin, "timestamptz_ops", TIMESTAMPTZ, true),
        (Gin, "time_ops", TIME, true), (Gin, "timetz_ops", TIMETZ, true),
        (Gin, "date_ops", DATE, true), (Gin, "interval_ops", INTERVAL, true),
        (Gin, "macaddr_ops", MACADDR, true), (Gin, "macaddr8_ops", MACADDR8, true),
        (Gin, "inet_ops", INET, true), (Gin, "cidr_ops", CIDR, true), (Gin, "text_ops", TEXT, true),
        (Gin, "varchar_ops", VARCHAR, true), (Gin, "char_ops", CHAR, true),
        (Gin, "bytea_ops", BYTEA, true), (Gin, "bit_ops", BIT, true),
        (Gin, "varbit_ops", VARBIT, true), (Gin, "numeric_ops", NUMERIC, true),
        (Gin, "enum_ops", ANYENUM, true), (Gin, "uuid_ops", UUID, true),
        (Gin, "name_ops", NAME, true), (Gin, "bool_ops", BOOL, true),
        (Gin, "bpchar_ops", BPCHAR, true),
    ]),
    ("btree_gist", &[
        (Gist, "gist_oid_ops", OID, true), (Gist, "gist_int2_ops", INT2, true),
        (Gist, "gist_int4_ops", INT4, true), (Gist, "gist_int8_ops", INT8, true),
        (Gist, "gist_float4_ops", FLOAT4, true), (Gist, "gist_float8_ops", FLOAT8, true),
        (Gist, "gist_timestamp_ops", TIMESTAMP, true),
        (Gist, "gist_timestamptz_ops", TIMESTAMPTZ, true), (Gist, "gist_time_ops", TIME, true),
        (Gist, "gist_timetz_ops", TIMETZ, true), (Gist, "gist_date_ops", DATE, true),
        (Gist, "gist_interval_ops", INTERVAL, true), (Gist, "gist_cash_ops", MONEY, true),
        (Gist, "gist_macaddr_ops", MACADDR, true), (Gist, "gist_macaddr8_ops", MACADDR8, true),
        (Gist, "gist_text_ops", TEXT, true), (Gist, "gist_bpchar_ops", BPCHAR, true),
        (Gist, "gist_bytea_ops", BYTEA, true), (Gist, "gist_numeric_ops", NUMERIC, true),
        (Gist, "gist_bit_ops", BIT, true), (Gist, "gist_vbit_ops", VARBIT, true),
        (Gist, "gist_inet_ops", INET, true), (Gist, "gist_cidr_ops", CIDR, true),
        (Gist, "gist_uuid_ops", UUID, true), (Gist, "gist_enum_ops", ANYENUM, true),
        (Gist, "gist_bool_ops", BOOL, true),
    ]),
    ("ltree", &[
        (Btree, "ltree_ops", LTREE, true), (Gist, "gist_ltree_ops", LTREE, true),
        (Gist, "gist__ltree_ops", ANYARRAY, false),
    ]),
    ("intarray", &[
        (Gist, "gist__int_ops", INT4_ARRAY, true), (Gist, "gist__intbig_ops", INT4_ARRAY, false),
        (Gin, "gin__int_ops", INT4_ARRAY, false),
    ]),
    ("vector", &[
        (Hnsw, "vector_l2_ops", VECTOR, false), (Hnsw, "vector_ip_ops", VECTOR, false),
        (Hnsw, "vector_cosine_ops", VECTOR, false), (Hnsw, "vector_l1_ops", VECTOR, false),
        (Hnsw, "halfvec_l2_ops", HALFVEC, false), (Hnsw, "halfvec_ip_ops", HALFVEC, false),
        (Hnsw, "halfvec_cosine_ops", HALFVEC, false), (Hnsw, "halfvec_l1_ops", HALFVEC, false),
        (Ivfflat, "vector_l2_ops", VECTOR, true), (Ivfflat, "vector_ip_ops", VECTOR, false),
        (Ivfflat, "vector_cosine_ops", VECTOR, false),
        (Ivfflat, "halfvec_l2_ops", HALFVEC, false), (Ivfflat, "halfvec_ip_ops", HALFVEC, false),
        (Ivfflat, "halfvec_cosine_ops", HALFVEC, false),
        (Hnsw, "bit_hamming_ops", BIT, false), (Hnsw, "bit_jaccard_ops", BIT, false),
        (Ivfflat, "bit_hamming_ops", BIT, false),
        (Btree, "vector_ops", VECTOR, true), (Btree, "halfvec_ops", HALFVEC, true),
    ]),
    ("bloom", &[(Bloom, "int4_ops", INT4, true), (Bloom, "text_ops", TEXT, true)]),
    ("cube", &[(Btree, "cube_ops", CUBE, true), (Gist, "gist_cube_ops", CUBE, true)]),
    ("isn", &[
        (Btree, "ean13_ops", EAN13, true), (Hash, "ean13_ops", EAN13, true),
        (Btree, "isbn13_ops", ISBN13, true), (Hash, "isbn13_ops", ISBN13, true),
        (Btree, "ismn13_ops", ISMN13, true), (Hash, "ismn13_ops", ISMN13, true),
        (Btree, "issn13_ops", ISSN13, true), (Hash, "issn13_ops", ISSN13, true),
        (Btree, "isbn_ops", ISBN, true), (Hash, "isbn_ops", ISBN, true),
        (Btree, "ismn_ops", ISMN, true), (Hash, "ismn_ops", ISMN, true),
        (Btree, "issn_ops", ISSN, true), (Hash, "issn_ops", ISSN, true),
        (Btree, "upc_ops", UPC, true), (Hash, "upc_ops", UPC, true),
    ]),
    ("postgis", &[
        (Btree, "btree_geometry_ops", GEOMETRY, true), (Hash, "hash_geometry_ops", GEOMETRY, true),
        (Gist, "gist_geometry_ops_2d", GEOMETRY, true), (Gist, "gist_geometry_ops_nd", GEOMETRY, false),
        (Spgist, "spgist_geometry_ops_2d", GEOMETRY, true), (Spgist, "spgist_geometry_ops_3d", GEOMETRY, false),
        (Spgist, "spgist_geometry_ops_nd", GEOMETRY, false),
        (Brin, "brin_geometry_inclusion_ops_2d", GEOMETRY, true), (Brin, "brin_geometry_inclusion_ops_3d", GEOMETRY, false),
        (Brin, "brin_geometry_inclusion_ops_4d", GEOMETRY, false),
        (Btree, "btree_geography_ops", GEOGRAPHY, true), (Gist, "gist_geography_ops", GEOGRAPHY, true),
        (Spgist, "spgist_geography_ops_nd", GEOGRAPHY, true), (Brin, "brin_geography_inclusion_ops", GEOGRAPHY, true),
    ]),
];
