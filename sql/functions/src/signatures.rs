//! The signatures by which PostgreSQL's rows find the functions and operators that are declared here.

use super::postgres::Proc;
use super::registry::{declared_functions, declared_operators};
use super::{Function, Operator};
use std::collections::HashMap;
use types::Oid;

/// Name, arguments, and whether the last one may be repeated.
pub(super) type Signature<'a> = (&'a str, &'a [Oid], bool);

/// The symbol, and the types on its left and on its right.
pub(super) type OperatorSignature = (&'static str, Oid, Oid);

pub(super) fn signature(function: &Function) -> Signature<'static> {
    (function.name, function.args, function.variadic)
}

pub(super) fn proc_signature(proc: &'static Proc) -> Signature<'static> {
    (proc.name, &proc.args, proc.variadic != 0)
}

pub(super) fn operator_signature(operator: &Operator) -> OperatorSignature {
    (operator.symbol, operator.left, operator.right)
}

pub(super) fn functions_by_signature() -> HashMap<Signature<'static>, &'static Function> {
    declared_functions().map(|function| (signature(function), function)).collect()
}

pub(super) fn operators_by_signature() -> HashMap<OperatorSignature, &'static Operator> {
    declared_operators().map(|operator| (operator_signature(operator), operator)).collect()
}
