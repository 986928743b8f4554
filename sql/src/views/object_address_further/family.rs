//! What belongs to access methods: operator families with their members, and operator classes.

use super::super::missing::missing_object;
use super::super::object_address::{too_few_names, undefined};
use super::recorded::row;
use super::typed::type_named;
use crate::depend::{Address, OPERATOR_CLASS};
use crate::session::view::SessionView;
use catalog::{IndexMethod, Oid, OperatorClass};
use types::{SqlError, SqlResult};

/// An operator or a function of an operator family: `{btree, integer_ops, 1}` with the types of its operands.
pub(super) fn member(
    view: &SessionView,
    word: &str,
    names: &[String],
    types: &[String],
) -> SqlResult<Address> {
    let [method, path @ .., number] = names else {
        return Err(too_few_names(3));
    };
    let name = path.join(".");
    let family = family(method, &name)?.to_string();
    let left = type_named(view, &types[0])?.to_string();
    let right = type_named(view, &types[1])?.to_string();

    let (class, relation, columns) = match word {
        "operator" => (2602, "pg_amop", AMOP),
        _ => (2603, "pg_amproc", AMPROC),
    };
    let values = [family.as_str(), &left, &right, number];
    let wanted: Vec<(&str, &str)> = columns.into_iter().zip(values).collect();
    row(relation, &wanted).map(|found| Address::new(class, found)).ok_or_else(|| {
        let types = types.join(", ");
        undefined(format!(
            "{word} {number} ({types}) of operator family {name} for access method {method} does not exist"
        ))
    })
}

const AMOP: [&str; 4] = ["amopfamily", "amoplefttype", "amoprighttype", "amopstrategy"];
const AMPROC: [&str; 4] = ["amprocfamily", "amproclefttype", "amprocrighttype", "amprocnum"];

fn method(name: &str) -> SqlResult<Oid> {
    row("pg_am", &[("amname", name)]).ok_or_else(|| missing_object("access method", name))
}

pub(super) fn family(of: &str, name: &str) -> SqlResult<Oid> {
    let found = row("pg_opfamily", &[("opfmethod", &method(of)?.to_string()), ("opfname", name)]);
    found.ok_or_else(|| missing_for_method("operator family", name, of))
}

pub(super) fn class(view: &SessionView, of: &str, name: &str) -> SqlResult<Address> {
    let method = method(of)?;
    let is_written = |class: &&std::sync::Arc<OperatorClass>| {
        IndexMethod::oid(class.method) == method
            && class.name == name
            && view.path.contains(&class.schema)
    };
    let written = view.catalog.all::<OperatorClass>().find(is_written).map(|class| class.oid);
    let builtin = || row("pg_opclass", &[("opcmethod", &method.to_string()), ("opcname", name)]);
    let found = written.or_else(builtin);
    found
        .map(|found| Address::new(OPERATOR_CLASS, found))
        .ok_or_else(|| missing_for_method("operator class", name, of))
}

fn missing_for_method(kind: &str, name: &str, method: &str) -> SqlError {
    undefined(format!("{kind} \"{name}\" does not exist for access method \"{method}\""))
}
