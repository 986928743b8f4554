//! Tablespaces: the regions in which tables belong. Since cluster version 9.

use super::object::kind_of;
use super::{Header, Object, Oid};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, record};
use base::regions::{DEFAULT_TABLESPACE, PlacementRule};

/// It has a descriptor from its first change on.
pub const PG_DEFAULT: Oid = 1663;
/// It never has one.
pub const PG_GLOBAL: Oid = 1664;

/// A tablespace. One without regions follows `pg_default`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Tablespace {
    pub header: Header,
    /// Shown, and of no other use.
    pub location: String,
    /// PostgreSQL's parameters, kept to be shown (`seq_page_cost=2`).
    pub options: Vec<String>,
    /// See [`PlacementRule`].
    pub regions: Vec<String>,
    pub read_regions: Vec<String>,
    pub unknown: UnknownFields,
}
record!(Tablespace { 1: header, 2: location, 3: options, 4: regions, 5: read_regions });

impl Tablespace {
    /// `pg_default` before its first change, or `pg_global`.
    pub fn built_in(oid: Oid) -> Tablespace {
        let name = if oid == PG_GLOBAL { "pg_global" } else { "pg_default" };
        Tablespace { header: Header::new(oid, 0, name), ..Tablespace::default() }
    }

    pub fn rule(&self) -> PlacementRule {
        PlacementRule {
            tablespace: if self.oid == PG_DEFAULT { DEFAULT_TABLESPACE } else { self.oid },
            version: self.version,
            regions: self.regions.clone(),
            read_regions: self.read_regions.clone(),
        }
    }

    /// `pg_dumpall` writes these into a statement as they are, so the lists have quotes.
    pub fn shown_options(&self) -> Vec<String> {
        let lists = [("regions", &self.regions), ("read_regions", &self.read_regions)];
        let lists = lists.into_iter().filter(|(_, list)| !list.is_empty());
        let lists = lists.map(|(name, list)| format!("{name}='{}'", list.join(",")));
        self.options.iter().cloned().chain(lists).collect()
    }
}

impl Object for Tablespace {
    const CLASS: Oid = 1213;
    kind_of!(Tablespace);

    fn names(&self) -> Vec<Name> {
        vec![Name::new(NameKind::Tablespace, 0, &self.name)]
    }
}
