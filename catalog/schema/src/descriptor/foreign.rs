//! Foreign data: wrappers, servers, user mappings, and what makes a table foreign. Since cluster version 9.

use super::object::kind_of;
use super::{Header, Object, Oid};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, record};
use crate::wire::{Input, Malformed, Wire};

/// What OPTIONS has said: names and values, in their order.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ForeignOptions(pub Vec<(String, String)>);

impl ForeignOptions {
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(own, _)| own == name).map(|(_, value)| value.as_str())
    }

    /// Each as `name=value`.
    pub fn shown(&self) -> Vec<String> {
        self.0.iter().map(|(name, value)| format!("{name}={value}")).collect()
    }
}

impl Wire for ForeignOptions {
    fn put(&self, out: &mut Vec<u8>) {
        self.0.put(out);
    }

    fn get(input: &mut Input<'_>) -> Result<Self, Malformed> {
        Wire::get(input).map(ForeignOptions)
    }

    fn absent() -> Option<Self> {
        Some(Self::default())
    }

    fn is_absent(&self) -> bool {
        self.0.is_empty()
    }
}

/// A foreign-data wrapper.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ForeignWrapper {
    pub header: Header,
    pub database: Oid,
    /// 0 if its tables cannot be read.
    pub handler: Oid,
    /// 0 if it takes any option.
    pub validator: Oid,
    pub options: ForeignOptions,
    pub unknown: UnknownFields,
}
record!(ForeignWrapper { 1: header, 2: database, 3: handler, 4: validator, 5: options });

impl Object for ForeignWrapper {
    const CLASS: Oid = 2328;
    kind_of!(ForeignWrapper);

    fn names(&self) -> Vec<Name> {
        vec![Name::new(NameKind::ForeignWrapper, self.database, &self.name)]
    }
}

/// A foreign server.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ForeignServer {
    pub header: Header,
    pub database: Oid,
    pub wrapper: Oid,
    /// TYPE and VERSION, which are only shown.
    pub kind: Option<String>,
    pub release: Option<String>,
    pub options: ForeignOptions,
    pub unknown: UnknownFields,
}
record!(ForeignServer { 1: header, 2: database, 3: wrapper, 4: kind, 5: release, 6: options });

impl Object for ForeignServer {
    const CLASS: Oid = 1417;
    kind_of!(ForeignServer);

    fn names(&self) -> Vec<Name> {
        vec![Name::new(NameKind::ForeignServer, self.database, &self.name)]
    }
}

/// How a role logs in at a server. That role is its owner, 0 for PUBLIC. It has no name.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct UserMapping {
    pub header: Header,
    pub database: Oid,
    pub server: Oid,
    pub options: ForeignOptions,
    pub unknown: UnknownFields,
}
record!(UserMapping { 1: header, 2: database, 3: server, 4: options });

impl Object for UserMapping {
    const CLASS: Oid = 1418;
    kind_of!(UserMapping);

    fn names(&self) -> Vec<Name> {
        vec![Name::new(NameKind::UserMapping, self.server, &self.owner.to_string())]
    }
}

/// Where the rows of a foreign table are. Its own storage stays empty.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ForeignSource {
    pub server: Oid,
    pub options: ForeignOptions,
    pub unknown: UnknownFields,
}
record!(ForeignSource { 1: server, 2: options });
