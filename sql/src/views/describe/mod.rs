//! The functions of `pg_catalog` that ask for definitions, comments and other facts of objects.

mod argument;
mod definition;
mod shown;

use super::cell::text;
use super::describe_object::{of_object, texts_of};
use super::describe_storage::{of_server, of_storage};
use super::{found, object_address, partition_text};
use crate::access::{default_value, inquire};
use crate::depend::Address;
use crate::session::events;
use crate::session::view::SessionView;
pub(super) use argument::{as_text, int_of, is_set, oid_of, property, text_of};
use catalog::Oid;
use definition::{definition, of_routine};
pub(super) use shown::EXPRESSIONS_SEPARATOR;
pub(crate) use shown::expression;
use types::{Datum, SqlError, SqlResult};

/// A function about the catalog by name; `None` when there is no such function here.
pub(crate) fn call(view: &SessionView, name: &str, args: &[Datum]) -> Option<SqlResult<Datum>> {
    // In PostgreSQL all of these functions are strict.
    if args.iter().any(|arg| matches!(arg, Datum::Null)) {
        return Some(Ok(Datum::Null));
    }

    if let Some(answer) = found::ask(view, name, args).or_else(|| inquire(view, name, args)) {
        return Some(answer);
    }

    // These are for the code of event triggers.
    if let Some(answer) = events::told(&view.shared, name) {
        return Some(answer);
    }

    // For example `acldefault('r', 10)`: the privileges of a table for which none were granted.
    if let ("acldefault", [Datum::Char(kind), Datum::Oid(owner)]) = (name, args) {
        return Some(default_privileges(view, *kind, *owner));
    }

    if let ("pg_get_object_address", [Datum::Text(kind), names, arguments]) = (name, args) {
        let found = object_address::find(view, kind, &texts_of(names), &texts_of(arguments));
        return Some(found.map(address_row));
    }

    // An aggregate has no definition of this kind, which is an error.
    if name == "pg_get_functiondef" {
        let found = super::routine::find(view, oid_of(args.first()));
        return Some(found.map_or(Ok(Datum::Null), |found| found.definition(view).map(text)));
    }

    // The condition of a partition by HASH needs the types of the key to compute the hash.
    if name == "satisfies_hash_partition" {
        return Some(partition_text::hashed_types(&view.catalog, oid_of(args.first())));
    }
    answer(view, name, args).map(Ok)
}

fn default_privileges(view: &SessionView, kind: u8, owner: Oid) -> SqlResult<Datum> {
    default_value(view, kind, owner).ok_or_else(|| {
        SqlError::internal(format!("unrecognized objtype abbreviation: {}", char::from(kind)))
    })
}

/// The row of `pg_get_object_address`.
fn address_row(address: Address) -> Datum {
    let part = Datum::Int4(i32::from(address.part));
    events::records(&[vec![Datum::Oid(address.class), Datum::Oid(address.oid), part]])
}

fn answer(view: &SessionView, name: &str, args: &[Datum]) -> Option<Datum> {
    let families = [definition, of_routine, of_object, of_storage, of_server];
    families.iter().find_map(|family| family(view, name, args))
}
