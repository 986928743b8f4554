//! Functions about any object: what it is called, what is said about it and what it can do.

use super::cell::{opt_text, text};
use super::describe::{as_text, int_of, is_set, oid_of, property, text_of};
use super::pg_catalog::comments;
use super::{index_property, writable};
use catalog::{Descriptor, Oid, Relation};
use sql::deparse::identity;
use sql::deparse::sql_names::with_schema;
use sql::depend::{Address, Graph, describe};
use sql::resolve::statement_context::StatementContext;
use sql::routine::events;
use types::{Datum, oid};

/// What an object is called, what is said about it and what it can do.
pub(super) fn of_object(view: &StatementContext, name: &str, args: &[Datum]) -> Option<Datum> {
    let catalog = &view.catalog;
    let first = oid_of(args.first());

    Some(match name {
        "pg_index_has_property" => {
            property(index_property::of_index(view, first, text_of(args.get(1))))
        }
        "pg_index_column_has_property" => {
            let number = int_of(args.get(1)).unwrap_or(0);
            property(index_property::of_column(view, first, number, text_of(args.get(2))))
        }
        "pg_get_userbyid" => {
            let role = catalog.role(first).map(|role| role.name.clone());

            // PostgreSQL shows a role that was dropped by its OID.
            text(role.unwrap_or_else(|| format!("unknown (OID={first})")))
        }
        "pg_get_serial_sequence" => serial_sequence(view, args),
        "pg_describe_object" => opt_text(described(view, args)),
        "pg_identify_object" | "pg_identify_object_as_address" => identified(view, name, args),
        "obj_description" => opt_text(comment(view, first, args.get(1), false)),
        "shobj_description" => opt_text(comment(view, first, args.get(1), true)),
        "col_description" => {
            opt_text(comments::on_column(view, first, int_of(args.get(1)).unwrap_or(0)))
        }
        "pg_relation_is_updatable" => {
            Datum::Int4(writable::events(view, first, is_set(args.get(1))))
        }
        "pg_column_is_updatable" => {
            let column = int_of(args.get(1)).unwrap_or(0);
            Datum::Bool(writable::column(view, first, column, is_set(args.get(2))))
        }
        "pg_relation_is_publishable" => Datum::Bool(
            catalog
                .table(first)
                .is_some_and(|table| replication::publication::is_publishable(table)),
        ),
        "pg_sequence_parameters" => sequence_parameters(view, first)?,
        _ => return None,
    })
}

fn sequence_parameters(view: &StatementContext, sequence: Oid) -> Option<Datum> {
    let Some(Relation::Sequence(found)) = view.catalog.relation_by_oid(sequence) else {
        return None;
    };
    Some(events::records(&[vec![
        Datum::Int8(found.start),
        Datum::Int8(found.min),
        Datum::Int8(found.max),
        Datum::Int8(found.increment),
        Datum::Bool(found.cycle),
        Datum::Int8(found.cache),
        Datum::Oid(found.ty.oid),
    ]]))
}

/// The comment on an object in the catalog with this name, or in any.
fn comment(
    view: &StatementContext,
    object: Oid,
    class: Option<&Datum>,
    is_shared: bool,
) -> Option<String> {
    let class = class.and_then(as_text);

    // Objects of several catalogs may have the same OID.
    let found = comments::on_object(view, object, |found| {
        let name = view.catalog.table(found).map(|table| table.name.as_str());
        comments::is_shared(found) == is_shared && class.is_none_or(|class| name == Some(class))
    });
    found.map(|found| found.text)
}

/// The row of `pg_identify_object` or `pg_identify_object_as_address`.
fn identified(view: &StatementContext, function: &str, args: &[Datum]) -> Datum {
    let part = int_of(args.get(2)).and_then(|part| i16::try_from(part).ok()).unwrap_or_default();
    let found = identity::identify(view, address_of(args, part));
    let row = match (found, function) {
        // PostgreSQL answers with a row of NULLs for an object that does not exist.
        (None, "pg_identify_object") => vec![Datum::Null; 4],
        (None, _) => vec![Datum::Null; 3],
        (Some(found), "pg_identify_object") => vec![
            text(found.kind),
            opt_text(found.schema),
            opt_text(found.name),
            text(found.identity),
        ],
        (Some(found), _) => {
            vec![text(found.kind), events::texts(&found.names), events::texts(&found.arguments)]
        }
    };
    events::records(&[row])
}

/// `pg_describe_object`: an object by its catalog, its OID there, and the number of a column.
fn described(view: &StatementContext, args: &[Datum]) -> Option<String> {
    let part = i16::try_from(int_of(args.get(2))?).ok()?;
    describe(view, &Graph::new(&view.catalog), address_of(args, part))
}

/// The first two arguments are a catalog and an OID there.
fn address_of(args: &[Datum], part: i16) -> Address {
    Address { class: oid_of(args.first()), oid: oid_of(args.get(1)), part }
}

fn serial_sequence(view: &StatementContext, args: &[Datum]) -> Datum {
    use plan::CatalogView;
    let (Some(Datum::Text(table)), Some(Datum::Text(column))) = (args.first(), args.get(1)) else {
        return Datum::Null;
    };

    let table = view.reg_oid(oid::REGCLASS, table).and_then(|oid| view.catalog.table(oid));
    let sequence = table.and_then(|table| {
        let column = table.column_named(column)?;
        if column.identity.is_some() {
            return column.sequence;
        }

        // A dump ties a sequence to its column by OWNED BY, which only the sequence records.
        view.catalog.referencing(table.oid).find_map(|object| {
            let Descriptor::Sequence(sequence) = object else { return None };
            let owner = sequence.owned_by?;
            (owner.table == table.oid && owner.column == column.id).then_some(sequence.oid)
        })
    });

    // A column without a sequence is no error.
    let Some(sequence) = sequence.and_then(|oid| view.catalog.sequence(oid)) else {
        return Datum::Null;
    };

    // The text is for `nextval`, so it has the schema.
    text(with_schema(view, sequence.schema, &sequence.name))
}

/// The texts of an array; `None` for NULL.
pub(super) fn texts_of(value: &Datum) -> Vec<Option<String>> {
    let Datum::Array(array) = value else { return Vec::new() };
    array.values.iter().map(|value| as_text(value).map(str::to_owned)).collect()
}
