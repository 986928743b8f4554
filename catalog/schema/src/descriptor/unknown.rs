//! Objects of kinds that only newer programs know.

use super::object::kind_of;
use super::{Descriptor, Header, Object, Oid};
use crate::names::Name;
use crate::record::{UnknownFields, put_field, record};
use crate::wire::{Input, Malformed, Wire};
use std::sync::Arc;

/// An object of a kind that this program does not know. Nothing here finds it by name. It can
/// neither be changed nor dropped, because it is not known which names it takes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Unknown {
    pub header: Header,
    /// The kind's number on disk.
    kind: u8,
    unknown: UnknownFields,
}

/// What the records of all kinds begin with.
struct Known {
    header: Header,
    unknown: UnknownFields,
}
record!(Known { 1: header });

impl Unknown {
    pub(super) fn kind(&self) -> u8 {
        self.kind
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        put_field(1, &self.header, out);
        self.unknown.put(out);
        out.push(0);
    }

    pub(super) fn get(kind: u8, input: &mut Input<'_>) -> Result<Descriptor, Malformed> {
        let Known { header, unknown } = Known::get(input)?;
        Ok(Descriptor::Unknown(Arc::new(Unknown { header, kind, unknown })))
    }
}

impl Object for Unknown {
    const CLASS: Oid = 0;
    kind_of!(Unknown);

    fn names(&self) -> Vec<Name> {
        Vec::new()
    }
}
