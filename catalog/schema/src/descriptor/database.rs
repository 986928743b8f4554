//! Databases.

use super::object::kind_of;
use super::{AclItem, Header, Locale, Object, Oid};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, record};
use types::textsearch::config::Stems;

/// A database: a namespace of schemas, chosen when a client connects.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Database {
    pub header: Header,
    /// How many sessions a node may have in it; `None` for any number.
    pub connection_limit: Option<i32>,
    /// No session may begin in it.
    pub is_closed: bool,
    /// Every role that may make databases may copy it.
    pub is_template: bool,
    /// Privileges for relations, functions, types and languages of the system, where they were changed.
    pub built_in: Vec<BuiltInAcl>,
    /// What the collation `default` stands for.
    pub locale: Locale,
    /// It was made under cluster version 7 or later: see [`types::textsearch::config::is_revised`].
    pub has_revised_stems: bool,
    /// Since cluster version 8.
    pub has_stems_of_18: bool,
    /// Since [`base::Version::REVISED_TEXT_RULES`]: the collation `C` knows only the letters of ASCII, French and Turkish
    /// words have PostgreSQL's stems, and a literal with COLLATE has the type of its place in all functions. Rows and index
    /// entries rest on these rules, so an older database keeps its own.
    pub has_revised_text_rules: bool,
    /// That of its tables unless they name another; 0 for `pg_default`. Since cluster version 9.
    pub tablespace: Oid,
    /// One of its large objects has got a comment, so a list of all comments has to read those objects.
    pub has_large_object_comments: bool,
    /// No comment lacks that note, as those of earlier releases do. Since [`base::Version::LARGE_OBJECT_COMMENTS`].
    pub notes_comments: bool,
    /// It has a slot that needs no publication, so writers log the changes of all its tables. Since
    /// [`base::Version::OUTPUT_PLUGINS`].
    pub logs_all_tables: bool,
    pub unknown: UnknownFields,
}
record!(Database {
    1: header,
    2: connection_limit,
    3: is_closed,
    4: is_template,
    5: built_in,
    6: locale,
    7: has_revised_stems,
    8: has_stems_of_18,
    9: tablespace,
    10: has_revised_text_rules,
    20: has_large_object_comments,
    21: notes_comments,
    30: logs_all_tables
});

impl Database {
    /// One that is no copy of another, in a cluster whose version is `active`.
    pub fn first(active: base::Version) -> Database {
        Database {
            has_revised_stems: true,
            has_revised_text_rules: active >= base::Version::REVISED_TEXT_RULES,
            notes_comments: active >= base::Version::LARGE_OBJECT_COMMENTS,
            ..Database::default()
        }
    }

    pub fn stems(&self) -> Stems {
        match (self.has_stems_of_18, self.has_revised_stems) {
            (true, _) if self.has_revised_text_rules => Stems::Revised18,
            (_, true) if self.has_revised_text_rules => Stems::Revised15,
            (true, _) => Stems::Postgres18,
            (_, true) => Stems::Postgres15,
            _ => Stems::Legacy,
        }
    }
}

/// The privileges for an object of the system, which has no descriptor.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct BuiltInAcl {
    /// OID of the catalog relation that lists it.
    pub class: Oid,
    pub oid: Oid,
    pub acl: Vec<AclItem>,
    /// For the class `pg_attribute`: a column of the relation `oid`. Its number would depend on the version of PostgreSQL.
    pub column: String,
    pub unknown: UnknownFields,
}
record!(BuiltInAcl { 1: class, 2: oid, 3: acl, 4: column });

impl Object for Database {
    const CLASS: Oid = 1262;
    kind_of!(Database);

    fn names(&self) -> Vec<Name> {
        vec![Name::new(NameKind::Database, 0, &self.name)]
    }

    fn refers_to(&self) -> Vec<Oid> {
        vec![self.tablespace]
    }
}
