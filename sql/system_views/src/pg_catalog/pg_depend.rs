//! `pg_depend`: what needs what.

use super::{pg_amproc, pg_opclass};
use crate::cell::{id, int4, letter};
use crate::source::{Items, ScanRequest, source};
use crate::trigger::triggers;
use crate::{not_null, own};
use catalog::{Descriptor, Extension, TableKind, Trigger};
use rustc_hash::FxHashSet;
use sql::depend::{
    Address, CONSTRAINT, DICTIONARY, EXTENSION, Edge, Graph, Kind, OPERATOR_CLASS, OPERATOR_FAMILY,
    TRIGGER, TYPE,
};
use sql::resolve::operator_class::{extension_of, index_classes};
use sql::resolve::statement_context::StatementContext;
use types::Datum;
use types::textsearch::config::{UNACCENT_DICTIONARY, UNACCENT_TEMPLATE};

/// A row: the dependent object, the letter of the dependency, and what it needs.
pub(crate) type Row = (Address, char, Address);

source! {
    "pg_depend", Items::Now(rows), |row: Row, view| {
        classid => id(row.0.class),
        objid => id(row.0.oid),
        objsubid => int4(row.0.part),
        refclassid => id(row.2.class),
        refobjid => id(row.2.oid),
        refobjsubid => int4(row.2.part),
        deptype => letter(row.1),
    }
}

fn rows(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Row> {
    let mut out: Vec<Row> = Vec::new();
    for edge in edges(view, wanted) {
        let row = |on: Address| (edge.dependent, kind_letter(edge.kind), on);
        // An index needs an extension for its operator classes.
        if edge.on.class == EXTENSION
            && let Some((table, index)) = view.catalog.index(edge.dependent.oid)
        {
            let classes =
                index_classes(table, index).filter(|class| extension_of(*class).is_some());
            out.extend(classes.map(|class| row(Address::new(OPERATOR_CLASS, class))));
        } else {
            out.push(row(edge.on));
        }
    }

    // By these rows pg_dump finds the functions of an operator class.
    let classes = match wanted.oids("objid").or_else(|| wanted.oids("refobjid")) {
        Some(oids) => oids
            .iter()
            .filter(|oid| !view.is_in_other_database(**oid))
            .filter_map(|oid| view.catalog.get::<catalog::OperatorClass>(*oid))
            .cloned()
            .collect(),
        None => pg_opclass::written(view, wanted),
    };
    let listed = classes
        .iter()
        .filter(|class| pg_amproc::has_row(class) && own::schema(view, class.schema).is_some());
    out.extend(listed.map(|class| {
        (Address::new(pg_amproc::CLASS, class.oid), 'i', Address::new(OPERATOR_CLASS, class.oid))
    }));

    out.extend(built_in_members(view, wanted));
    out.extend(trigger_copies(view, wanted));
    if view.version.is_18() {
        out.extend(not_nulls(view, wanted));
    }

    // An object may need another one for several reasons.
    let mut known = FxHashSet::default();
    out.retain(|row| known.insert(*row));
    out
}

/// By these rows pg_dump leaves out the members of extensions that the catalog does not store.
fn built_in_members(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Row> {
    let is_extension = |oid: &u32| view.catalog.get::<Extension>(*oid).is_some();
    if wanted.oids("objid").is_some_and(|oids| oids.iter().all(|oid| *oid > types::BUILT_IN_MAX))
        || wanted.oids("refobjid").is_some_and(|oids| !oids.iter().any(is_extension))
    {
        return Vec::new();
    }

    let rows = view.extension_classes().into_iter().flat_map(|own| {
        let extension = Address::new(EXTENSION, own.extension);
        [OPERATOR_CLASS, OPERATOR_FAMILY]
            .map(|kind| (Address::new(kind, own.class.oid), 'e', extension))
    });
    let unaccent = view.unaccent().into_iter().flat_map(|extension| {
        [(DICTIONARY, UNACCENT_DICTIONARY), (sql::depend::TEMPLATE, UNACCENT_TEMPLATE)].map(
            |(class, oid)| (Address::new(class, oid), 'e', Address::new(EXTENSION, extension.oid)),
        )
    });
    rows.chain(unaccent).collect()
}

/// By these rows pg_dump enables or disables a partition's copy of a trigger only after the trigger is made.
fn trigger_copies(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Row> {
    let mut oids = wanted.oids("objid").or_else(|| wanted.oids("refobjid"));
    // The copies of a trigger belong to other tables.
    let is_trigger = |oid: &u32| match view.catalog.object_with(*oid) {
        Some(Descriptor::Table(table)) => {
            table.is_partitioned() && table.triggers.iter().any(|own| own.oid == *oid)
        }
        _ => false,
    };
    oids.take_if(|oids| oids.iter().any(is_trigger));

    let mut out = Vec::new();
    for found in triggers(view, oids.as_deref()) {
        let own = Address::new(TRIGGER, found.trigger.oid);
        if found.parent != 0 {
            out.push((own, 'P', Address::new(TRIGGER, found.parent)));
            out.push((own, 'S', Address::relation(found.table.oid)));
        }

        // pg_dump skips the copies in between if their state is the trigger's.
        for (partition, _) in &found.trigger.partition_firings {
            if view.catalog.table(*partition).is_some() {
                out.push((
                    Address::new(TRIGGER, Trigger::copied_oid(own.oid, *partition)),
                    'P',
                    own,
                ));
            }
        }
    }
    out
}

/// A not-null constraint goes with its column or domain.
fn not_nulls(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Row> {
    let mut out = Vec::new();
    if wanted.oids("classid").is_some_and(|classes| !classes.contains(&CONSTRAINT))
        || matches!(wanted.values("deptype"), Some([Datum::Char(kind)]) if *kind != b'a')
    {
        return out;
    }

    let oids = wanted.oids_of_either("objid", "refobjid").map(|oids| not_null::owners(view, &oids));
    for table in
        own::tables(view, oids.as_deref()).into_iter().chain(own::domains(view, oids.as_deref()))
    {
        for own in table.not_nulls() {
            let on = match table.kind {
                TableKind::Composite => Address::new(TYPE, table.row_type),
                _ => Address::column(table.oid, own.column.attnum),
            };
            out.push((Address::new(CONSTRAINT, own.oid), 'a', on));
        }
    }
    out
}

/// As `deptype` has it.
fn kind_letter(kind: Kind) -> char {
    match kind {
        Kind::Normal => 'n',
        Kind::Auto => 'a',
        Kind::Partition => 'P',
        Kind::OfPartition => 'S',
        Kind::Internal => 'i',
        Kind::Extension => 'e',
    }
}

/// All edges, or those of the objects that the query asks about.
fn edges(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Edge> {
    let graph = Graph::new(&view.catalog);

    // Tools ask for the members of extensions, to leave them out.
    let is_about_extensions =
        wanted.oids("refclassid").is_some_and(|classes| classes == [EXTENSION])
            || matches!(wanted.values("deptype"), Some([Datum::Char(b'e')]));
    let extensions = || view.catalog.all::<Extension>().map(|extension| extension.oid).collect();
    let needed = wanted.oids("refobjid").or_else(|| is_about_extensions.then(extensions));
    let needed = needed.filter(|oids| oids.iter().all(|oid| extension_of(*oid).is_none()));

    let mut found: Vec<Edge> = match (wanted.oids("objid"), needed) {
        (Some(dependents), _) => dependents.iter().flat_map(|oid| graph.needs_of(*oid)).collect(),
        (None, Some(needed)) => needed.iter().flat_map(|oid| graph.dependents(*oid)).collect(),
        (None, None) => return graph.all(view.shared.database),
    };

    // The graph knows the objects of all databases.
    let dependent = |edge: &Edge| view.catalog.object_with(edge.dependent.oid);
    found.retain(|edge| dependent(edge).is_some_and(|object| is_own(view, object)));
    found
}

/// True for objects of the session's database.
fn is_own(view: &StatementContext, object: &Descriptor) -> bool {
    match object {
        // These are in no schema.
        Descriptor::Cast(_)
        | Descriptor::Schema(_)
        | Descriptor::EventTrigger(_)
        | Descriptor::Publication(_)
        | Descriptor::ForeignWrapper(_)
        | Descriptor::ForeignServer(_)
        | Descriptor::UserMapping(_) => {
            view.catalog.database_of(object) == Some(view.shared.database)
        }
        other => own::has(view, other),
    }
}
