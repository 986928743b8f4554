//! The extensions that there are scripts for.

use catalog::Oid;

/// An extension that there is a script for.
pub(crate) struct Available {
    pub(crate) name: &'static str,
    pub(crate) release: &'static str,
    pub(crate) comment: &'static str,
    pub(super) script: &'static str,
}

/// All of them.
pub(crate) const AVAILABLE: &[Available] = &[
    Available {
        name: "btree_gin",
        release: "1.3",
        comment: "support for indexing common datatypes in GIN",
        script: "",
    },
    Available {
        name: "btree_gist",
        release: "1.7",
        comment: "support for indexing common datatypes in GiST",
        script: "",
    },
    Available {
        name: "citext",
        release: "1.6",
        comment: "data type for case-insensitive character strings",
        script: include_str!("citext.sql"),
    },
    Available {
        name: "fuzzystrmatch",
        release: "1.1",
        comment: "determine similarities and distance between strings",
        script: include_str!("fuzzystrmatch.sql"),
    },
    Available {
        name: "hstore",
        release: "1.8",
        comment: "data type for storing sets of (key, value) pairs",
        script: include_str!("hstore.sql"),
    },
    Available {
        name: "intarray",
        release: "1.5",
        comment: "functions, operators, and index support for 1-D arrays of integers",
        script: include_str!("intarray.sql"),
    },
    Available {
        name: "ltree",
        release: "1.2",
        comment: "data type for hierarchical tree-like structures",
        script: include_str!("ltree.sql"),
    },
    Available {
        name: "pg_trgm",
        release: "1.6",
        comment: "text similarity measurement and index searching based on trigrams",
        script: include_str!("pg_trgm.sql"),
    },
    Available {
        name: "pgcrypto",
        release: "1.3",
        comment: "cryptographic functions",
        script: include_str!("pgcrypto.sql"),
    },
    Available {
        name: "tablefunc",
        release: "1.0",
        comment: "functions that manipulate whole tables, including crosstab",
        script: include_str!("tablefunc.sql"),
    },
    Available {
        name: "unaccent",
        release: "1.1",
        comment: "text search dictionary that removes accents",
        script: include_str!("unaccent.sql"),
    },
    Available {
        name: "uuid-ossp",
        release: "1.1",
        comment: "generate universally unique identifiers (UUIDs)",
        script: include_str!("uuid-ossp.sql"),
    },
];

/// The extension that every database has.
pub(crate) const PLPGSQL: Available = Available {
    name: "plpgsql",
    release: "1.0",
    comment: "PL/pgSQL procedural language",
    script: "",
};

/// OID of `plpgsql` in `pg_extension`.
pub(crate) const PLPGSQL_OID: Oid = 13_559;

pub(super) fn available_named(name: &str) -> Option<&'static Available> {
    AVAILABLE.iter().find(|available| available.name == name)
}
