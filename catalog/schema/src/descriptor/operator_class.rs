//! Operator classes that users have made.

use super::object::kind_of;
use super::{Header, IndexMethod, Object, Oid};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, record};

/// How an index or a partition key treats values of a type.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct OperatorClass {
    pub header: Header,
    pub method: IndexMethod,
    /// The type of the values.
    pub input: Oid,
    /// DEFAULT: for indexes that name no class.
    pub is_default: bool,
    /// A function of a user that hashes a value with a seed (`FUNCTION 2` of `hash`); 0 for the
    /// type's own.
    pub hash: Oid,
    /// A function of a user that compares two values (`FUNCTION 1` of `btree`); 0 for the order of
    /// their bytes.
    pub compare: Oid,
    pub unknown: UnknownFields,
}
record!(OperatorClass { 1: header, 2: method, 3: input, 4: is_default, 5: hash, 6: compare });

impl Object for OperatorClass {
    const CLASS: Oid = 2616;
    kind_of!(OperatorClass);

    fn names(&self) -> Vec<Name> {
        let name = Name::new(NameKind::OperatorClass, self.schema, &self.name);
        vec![Name { arguments: vec![self.method.oid()], ..name }]
    }

    fn refers_to(&self) -> Vec<Oid> {
        let all = [self.input, self.hash, self.compare].into_iter();
        all.filter(|oid| *oid > types::BUILT_IN_MAX).collect()
    }
}
