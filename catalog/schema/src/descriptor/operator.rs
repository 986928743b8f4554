//! Operators that users have made.

use super::object::kind_of;
use super::{Header, Object, Oid};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, record};

/// An operator: a symbol between two operands, or in front of one, for a call of a function. Its
/// name is the symbol.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Operator {
    pub header: Header,
    /// Type of the left operand; 0 for an operator in front of its operand.
    pub left: Oid,
    pub right: Oid,
    pub returns: Oid,
    /// The function: one of a user or a built-in one.
    pub function: Oid,
    /// The operator that means the same with its operands exchanged; 0 without.
    pub commutator: Oid,
    /// The operator that is true where this one is false; 0 without.
    pub negator: Oid,
    pub can_merge: bool,
    pub can_hash: bool,
    /// The estimators of RESTRICT and JOIN; 0 without. They are shown and never called.
    pub restrict: Oid,
    pub join: Oid,
    pub unknown: UnknownFields,
}
record!(Operator {
    1: header,
    2: left,
    3: right,
    4: returns,
    5: function,
    6: commutator,
    7: negator,
    8: can_merge,
    9: can_hash,
    10: restrict,
    11: join,
});

impl Object for Operator {
    const CLASS: Oid = 2617;
    kind_of!(Operator);

    fn names(&self) -> Vec<Name> {
        let arguments = vec![self.left, self.right];
        let name = Name::new(NameKind::Operator, self.schema, &self.name);
        vec![Name { arguments, ..name }]
    }

    fn refers_to(&self) -> Vec<Oid> {
        let all = [self.left, self.right, self.returns, self.function];
        all.into_iter().filter(|oid| *oid > types::BUILT_IN_MAX).collect()
    }
}
