//! Finds what is declared.

use super::{Aggregate, Body, Function, Operator};
use super::{
    acl, aggregate, arithmetic, array, attach, bit_string, catalog, comparison, datetime, enums,
    extension, geometry, hash, identity, json, keywords, large_objects, lsn, macaddr, math, money,
    money_words, network, network_masks, number_reader, number_template, numeric_ops,
    partition_hash, range, series, server, size, snapshot, statistics, system, text, textsearch,
};
use std::collections::HashMap;
use std::sync::{LazyLock, OnceLock};
use types::Oid;
use types::extension::spatial::PREFIX;

/// The families of functions.
const FUNCTIONS: &[&[&[Function]]] = &[
    &[
        aggregate::steps::FUNCTIONS,
        math::FUNCTIONS,
        math::trigonometry::FUNCTIONS,
        math::bucket::FUNCTIONS,
        math::special::FUNCTIONS,
        crate::random::FUNCTIONS,
        crate::uuid::FUNCTIONS,
        crate::input::FUNCTIONS,
        array::order::FUNCTIONS,
        number_reader::FUNCTIONS,
        number_template::FUNCTIONS,
        array::shape::FUNCTIONS,
        array::join::FUNCTIONS,
        array::text::FUNCTIONS,
        array::search::FUNCTIONS,
        array::fill::FUNCTIONS,
        array::rows::FUNCTIONS,
        series::FUNCTIONS,
        server::FUNCTIONS,
        statistics::SETS,
        large_objects::FUNCTIONS,
        money_words::FUNCTIONS,
        system::FUNCTIONS,
        system::ADVISORY,
        identity::FUNCTIONS,
        acl::FUNCTIONS,
        acl::SETS,
        catalog::FUNCTIONS,
        catalog::SETS,
        keywords::FUNCTIONS,
        partition_hash::FUNCTIONS,
        network::FUNCTIONS,
        macaddr::FUNCTIONS,
        lsn::FUNCTIONS,
        network_masks::FUNCTIONS,
        size::FUNCTIONS,
        crate::typmod::FUNCTIONS,
        snapshot::FUNCTIONS,
        hash::FUNCTIONS,
        enums::FUNCTIONS,
        bit_string::FUNCTIONS,
        crate::collation::FUNCTIONS,
    ],
    geometry::FUNCTIONS,
    extension::FUNCTIONS,
    range::FUNCTIONS,
    text::FUNCTIONS,
    datetime::FUNCTIONS,
    json::FUNCTIONS,
    textsearch::FUNCTIONS,
    crate::xml::FUNCTIONS,
];
/// The families of operators.
const OPERATORS: &[&[&[Operator]]] = &[
    arithmetic::OPERATORS,
    comparison::OPERATORS,
    range::OPERATORS,
    money::OPERATORS,
    geometry::OPERATORS,
    &[
        bit_string::OPERATORS,
        numeric_ops::OPERATORS,
        math::OPERATORS,
        array::join::OPERATORS,
        array::search::OPERATORS,
        network::OPERATORS,
        macaddr::OPERATORS,
        lsn::OPERATORS,
        network_masks::OPERATORS,
    ],
    text::OPERATORS,
    datetime::OPERATORS,
    json::OPERATORS,
    textsearch::OPERATORS,
];

struct Index {
    functions: HashMap<&'static str, Vec<&'static Function>>,
    by_oid: HashMap<Oid, &'static Function>,
    by_source: HashMap<&'static str, &'static Function>,
    operators: HashMap<&'static str, Vec<&'static Operator>>,
    exact: HashMap<(&'static str, Oid, Oid), &'static Operator>,
    aggregates: HashMap<&'static str, Vec<&'static Aggregate>>,
}

static ALL_FUNCTIONS: LazyLock<Vec<Function>> = LazyLock::new(attach::functions);
static ALL_OPERATORS: LazyLock<Vec<Operator>> = LazyLock::new(|| attach::operators(&ALL_FUNCTIONS));
static ALL_AGGREGATES: LazyLock<Vec<Aggregate>> = LazyLock::new(attach::aggregates);

/// Functions whose last argument is an array in the place of many, each beside the variadic one.
static TAKING_ARRAYS: LazyLock<Vec<(&'static Function, Function)>> = LazyLock::new(|| {
    let variadic = all_functions().filter(|function| function.variadic);
    let taking = variadic.map(|function| {
        let args = function.proc.map_or(function.args, |proc| &proc.arg_types);
        (function, Function { args, body: Body::Elements(function), ..*function })
    });
    taking.collect()
});

/// Names are only looked up here, never walked in hash order.
static INDEX: LazyLock<Index> = LazyLock::new(|| {
    let mut index = Index {
        functions: HashMap::new(),
        by_oid: HashMap::new(),
        by_source: HashMap::new(),
        operators: HashMap::new(),
        exact: HashMap::new(),
        aggregates: HashMap::new(),
    };
    for function in all_functions() {
        index.functions.entry(function.name).or_default().push(function);

        // Stored definitions go on to mean the function that has an OID in PostgreSQL 15.
        if function.is_newer() {
            index.by_oid.entry(function.oid()).or_insert(function);
            continue;
        }
        index.by_oid.insert(function.oid(), function);
        if let Some(proc) = function.proc.filter(|proc| proc.sql.is_none()) {
            index.by_source.entry(&proc.source).or_insert(function);
        }
    }
    for operator in all_operators() {
        index.operators.entry(operator.symbol).or_default().push(operator);
        index.exact.insert((operator.symbol, operator.left, operator.right), operator);
    }
    for aggregate in all_aggregates() {
        index.aggregates.entry(aggregate.name).or_default().push(aggregate);
    }
    index
});

/// Functions and aggregates whose code is in a crate above this one. Their names begin with [`PREFIX`].
pub trait Library: Sync {
    fn functions(&self, name: &str) -> &'static [&'static Function];
    fn aggregates(&self, name: &str) -> &'static [&'static Aggregate];
}

static LIBRARY: OnceLock<&'static dyn Library> = OnceLock::new();

pub fn install_library(library: &'static dyn Library) {
    LIBRARY.get_or_init(|| library);
}

fn library_of(name: &str) -> Option<&'static dyn Library> {
    LIBRARY.get().copied().filter(|_| name.starts_with(PREFIX))
}

/// The functions of this name.
pub fn lookup(name: &str) -> &'static [&'static Function] {
    match INDEX.functions.get(name) {
        Some(found) => found,
        None => library_of(name).map_or(&[], |library| library.functions(name)),
    }
}

/// The function with this OID in `pg_proc`.
pub fn function_by_oid(oid: Oid) -> Option<&'static Function> {
    INDEX.by_oid.get(&oid).copied().filter(|_| oid != 0)
}

/// The function whose code has this name in PostgreSQL (`pg_proc.prosrc`), as functions of LANGUAGE
/// internal name it.
pub fn function_by_source(source: &str) -> Option<&'static Function> {
    INDEX.by_source.get(source).copied()
}

/// A variadic function as a call with VARIADIC means it: its last argument is an array.
pub fn taking_array(function: &'static Function) -> &'static Function {
    let found = TAKING_ARRAYS.iter().find(|(variadic, _)| std::ptr::eq(*variadic, function));
    found.map_or(function, |(_, taking)| taking)
}

/// A function of text search as a call with a user's configuration means it: it reads the session's catalog.
pub fn with_catalog(function: &'static Function) -> &'static Function {
    static ALL: LazyLock<Vec<Function>> = LazyLock::new(|| {
        let is_configured = |function: &&Function| {
            matches!(
                function.args.first(),
                Some(&(types::oid::REGCONFIG | types::oid::REGDICTIONARY))
            )
        };
        all_functions().filter(is_configured).map(|function| function.stable()).collect()
    });
    ALL.iter()
        .find(|own| (own.name, own.args) == (function.name, function.args))
        .unwrap_or(function)
}

/// The operators of this symbol, infix and prefix.
pub fn operators(symbol: &str) -> &'static [&'static Operator] {
    INDEX.operators.get(symbol).map_or(&[], Vec::as_slice)
}

/// The operator declared for exactly these types; left is 0 for prefix operators.
pub fn operator(symbol: &str, left: Oid, right: Oid) -> Option<&'static Operator> {
    if (left, right) == (types::oid::ANY, types::oid::ANY) {
        return crate::collation::operator(symbol);
    }
    let candidates = operators(symbol);
    let symbol = candidates.first()?.symbol;
    INDEX.exact.get(&(symbol, left, right)).copied()
}

/// The aggregates of this name.
pub fn aggregates(name: &str) -> &'static [&'static Aggregate] {
    match INDEX.aggregates.get(name) {
        Some(found) => found,
        None => library_of(name).map_or(&[], |library| library.aggregates(name)),
    }
}

/// Whether a function or an aggregate has this name.
pub fn is_known(name: &str) -> bool {
    !lookup(name).is_empty() || !aggregates(name).is_empty()
}

/// Every function, in a fixed order.
pub fn all_functions() -> impl Iterator<Item = &'static Function> {
    ALL_FUNCTIONS.iter()
}

/// Every operator, in a fixed order.
pub fn all_operators() -> impl Iterator<Item = &'static Operator> {
    ALL_OPERATORS.iter()
}

/// Every aggregate, in a fixed order.
pub fn all_aggregates() -> impl Iterator<Item = &'static Aggregate> {
    ALL_AGGREGATES.iter()
}

/// The functions with code in this crate.
pub(super) fn declared_functions() -> impl Iterator<Item = &'static Function> {
    FUNCTIONS.iter().flat_map(|families| families.iter()).flat_map(|family| family.iter())
}

/// The operators with code in this crate.
pub(super) fn declared_operators() -> impl Iterator<Item = &'static Operator> {
    OPERATORS.iter().flat_map(|families| families.iter()).flat_map(|family| family.iter())
}

/// The aggregates with code in this crate.
pub(super) fn declared_aggregates() -> impl Iterator<Item = &'static Aggregate> {
    aggregate::AGGREGATES.iter().flat_map(|family| family.iter())
}
