//! The native functions. A name is `postgis.`, the name in SQL, a dot and a letter for each argument.
//! Catalogs store these names in the bodies of wrappers, so none may change or go.

use super::{
    Postgis, accessors, aggregates, constructors, conversions, editors, geography, measures,
    outputs, overlays, predicates,
};
use functions::{Aggregate, Begin, Eval, Function, Library, SetEval};
use rustc_hash::FxHashMap;
use std::sync::LazyLock;
use types::extension::spatial::PREFIX;
use types::{Oid, oid};

#[derive(Clone, Copy)]
pub(super) enum Code {
    Scalar(Eval),
    /// The columns of its rows.
    Set(&'static [(&'static str, Oid)], SetEval),
    /// Whether its states can be merged.
    Aggregate(bool, fn() -> Begin),
}

/// The signature is `name|alias(parameters) result`, as in `CREATE FUNCTION`. A `?` behind it means that NULLs reach the code.
/// A name that begins with a dot has no wrapper: the script calls it.
pub(super) struct Declaration(pub(super) &'static str, pub(super) Code);

/// Declares scalar functions: each signature is followed by a closure of the [`Arguments`](super::arguments::Arguments).
macro_rules! declare {
    ($($signature:literal => |$a:pat_param| $value:expr;)*) => {
        &[$($crate::sql::registry::Declaration($signature, $crate::sql::registry::Code::Scalar(|values, context| {
            $crate::sql::arguments::call(values, context, |$a| $crate::sql::arguments::Value::datum($value))
        }))),*]
    };
}
pub(super) use declare;

const FAMILIES: &[&[Declaration]] = &[
    constructors::FUNCTIONS,
    conversions::FUNCTIONS,
    conversions::SYSTEMS,
    outputs::FUNCTIONS,
    accessors::FUNCTIONS,
    accessors::SETS,
    predicates::FUNCTIONS,
    measures::FUNCTIONS,
    editors::FUNCTIONS,
    overlays::FUNCTIONS,
    geography::FUNCTIONS,
    aggregates::AGGREGATES,
];

/// A type's name, its letter, what a native function takes for it, and what one returns.
#[rustfmt::skip]
const TYPES: &[(&str, char, Oid, Oid)] = &[
    ("geometry", 'g', oid::ANY, oid::GEOMETRY), ("geography", 'h', oid::ANY, oid::GEOGRAPHY),
    ("box2d", 'b', oid::ANY, oid::BOX2D), ("box3d", 'c', oid::ANY, oid::BOX3D),
    ("spheroid", 'o', oid::ANY, oid::SPHEROID), ("geometry[]", 'a', oid::ANY, oid::ANY),
    ("float8", 'f', oid::FLOAT8, oid::FLOAT8), ("integer", 'i', oid::INT4, oid::INT4),
    ("smallint", 's', oid::INT2, oid::INT2), ("boolean", 'l', oid::BOOL, oid::BOOL),
    ("text", 't', oid::TEXT, oid::TEXT), ("bytea", 'y', oid::BYTEA, oid::BYTEA),
    ("anyelement", 'e', oid::ANY, oid::ANY), ("record", 'r', oid::ANY, oid::RECORD),
];

/// A declaration, taken apart.
pub(super) struct Signature {
    pub(super) names: Vec<&'static str>,
    /// With their names and defaults.
    pub(super) parameters: &'static str,
    pub(super) types: Vec<&'static str>,
    pub(super) result: &'static str,
    pub(super) is_strict: bool,
    pub(super) native: String,
    pub(super) code: Code,
}

fn type_named(name: &str) -> &'static (&'static str, char, Oid, Oid) {
    TYPES.iter().find(|own| own.0 == name).expect("a signature has known types")
}

impl Signature {
    fn parse(&Declaration(text, code): &Declaration) -> Option<Signature> {
        let (names, rest) = text.split_once('(')?;
        let (parameters, result) = rest.rsplit_once(") ")?;
        let type_of =
            |parameter: &'static str| parameter.split(" = ").next()?.split_whitespace().last();
        let types: Vec<&str> = parameters.split(", ").filter_map(type_of).collect();

        let names: Vec<&str> = names.split('|').collect();
        let letters: String = types.iter().map(|own| type_named(own).1).collect();
        let native = format!("{PREFIX}{}.{letters}", names[0].trim_start_matches('.'));
        let (is_strict, result) = (!result.ends_with('?'), result.trim_end_matches('?'));
        Some(Signature { names, parameters, types, result, is_strict, native, code })
    }
}

pub(super) static SIGNATURES: LazyLock<Vec<Signature>> = LazyLock::new(|| {
    let parse = |own| Signature::parse(own).expect("a signature has parameters and a result");
    FAMILIES.iter().copied().flatten().map(parse).collect()
});

#[derive(Default)]
struct Natives {
    functions: FxHashMap<&'static str, &'static Function>,
    aggregates: FxHashMap<&'static str, &'static Aggregate>,
}

static NATIVES: LazyLock<Natives> = LazyLock::new(|| {
    let mut natives = Natives::default();
    for own in SIGNATURES.iter() {
        let (name, returns, strict) =
            (own.native.as_str(), type_named(own.result).3, own.is_strict);
        let args = &*Vec::from_iter(own.types.iter().map(|own| type_named(own).2)).leak();
        let function = match own.code {
            Code::Scalar(eval) => Function::new(name, args, returns, eval),
            Code::Set(columns, eval) => Function::set(name, args, returns, eval).columns(columns),
            Code::Aggregate(splittable, state) => {
                let aggregate = Aggregate {
                    name,
                    args,
                    returns,
                    strict,
                    splittable,
                    state: Some(state),
                    proc: None,
                };
                natives.aggregates.insert(name, Box::leak(Box::new(aggregate)));
                continue;
            }
        };

        // The fields of a row are shown as the settings say.
        let function = if own.types.contains(&"record") { function.stable() } else { function };
        natives.functions.insert(name, Box::leak(Box::new(Function { strict, ..function })));
    }
    natives
});

impl Library for Postgis {
    fn functions(&self, name: &str) -> &'static [&'static Function] {
        NATIVES.functions.get(name).map_or(&[], std::slice::from_ref)
    }

    fn aggregates(&self, name: &str) -> &'static [&'static Aggregate] {
        NATIVES.aggregates.get(name).map_or(&[], std::slice::from_ref)
    }
}
