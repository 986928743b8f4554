//! Configurations and dictionaries of text search that users have made.

use super::object::kind_of;
use super::{Header, Object, Oid};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, plain_record, record};
use types::textsearch::config::Definition;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct SearchConfiguration {
    pub header: Header,
    /// Those of one kind of token in the order in which they are asked.
    pub mappings: Vec<Mapping>,
    pub unknown: UnknownFields,
}
record!(SearchConfiguration { 1: header, 2: mappings });

/// A dictionary for a kind of token.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Mapping {
    pub token: u8,
    pub dictionary: Oid,
}
plain_record!(Mapping { 1: token, 2: dictionary });

impl Object for SearchConfiguration {
    const CLASS: Oid = 3602;
    kind_of!(SearchConfiguration);

    fn names(&self) -> Vec<Name> {
        vec![Name::new(NameKind::SearchConfiguration, self.schema, &self.name)]
    }

    fn refers_to(&self) -> Vec<Oid> {
        self.mappings
            .iter()
            .map(|mapping| mapping.dictionary)
            .filter(|oid| *oid > types::BUILT_IN_MAX)
            .collect()
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct SearchDictionary {
    pub header: Header,
    pub template: Oid,
    /// `language=german`.
    pub options: Vec<String>,
    /// These three: see [`Definition`].
    pub files: Vec<String>,
    pub digest: bytes::Bytes,
    pub base: Oid,
    pub unknown: UnknownFields,
}
record!(SearchDictionary { 1: header, 2: template, 3: options, 4: files, 5: digest, 6: base });

impl SearchDictionary {
    pub fn definition(&self) -> Definition<'_> {
        let SearchDictionary { template, options, files, digest, base, .. } = self;
        Definition { template: *template, options, files, digest, base: *base }
    }
}

impl Object for SearchDictionary {
    const CLASS: Oid = 3600;
    kind_of!(SearchDictionary);

    fn names(&self) -> Vec<Name> {
        vec![Name::new(NameKind::SearchDictionary, self.schema, &self.name)]
    }

    fn refers_to(&self) -> Vec<Oid> {
        Some(self.base).filter(|oid| *oid > types::BUILT_IN_MAX).into_iter().collect()
    }
}
