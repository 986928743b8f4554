//! `pg_class`: tables, indexes, sequences and views.

use crate::cell::{id, int2, int4, letter, opt_text, text, texts, yes};
use crate::shape::is_view;
use crate::source::{Items, ScanRequest, source};
use crate::trigger::triggers;
use crate::{not_null, own};
use catalog::{CheckOption, Header, Index, Oid, Relation, Sequence, Table, TableKind, View};
use sql::access::acl_value;
use sql::common::expiry::Expiry;
use sql::common::expiry_awaits;
use sql::deparse::partition_text::bound_text;
use sql::resolve::statement_context::StatementContext;
use sql::resolve::toast;
use types::Datum;

/// OID of the access method `heap`.
const HEAP: Oid = 2;
/// Rows that are taken to fit into a page of PostgreSQL's.
const ROWS_PER_PAGE: i64 = 50;

source! {
    "pg_class", Items::Now(relations), |relation: Relation, view| {
        oid => id(relation.oid()),
        relname => text(relation.name()),
        relnamespace => id(relation.schema()),
        reltype => id(match relation {
            Relation::Table(table) => table.row_type,
            Relation::View(view) => view.row_type,
            _ => 0,
        }),
        relowner => id(header(relation).owner),
        relam => id(match relation {
            Relation::Table(table) if table.kind == TableKind::Composite || table.is_foreign() => 0,
            Relation::Table(table) if !is_view(table) && !table.is_partitioned() => HEAP,
            Relation::Index(table, oid) => table.index_by_oid(*oid).map_or(0, |i| i.method.oid()),
            _ => 0,
        }),
        relfilenode => id(storage_of(relation)),
        reltablespace => id(match relation {
            Relation::Table(table) | Relation::Index(table, _) => Some(table.tablespace)
                .filter(|own| *own != view.catalog.tablespace_of_database(view.shared.database))
                .unwrap_or(0),
            _ => 0,
        }),
        relpages => int4(restored(view, relation, "relpages").unwrap_or_else(|| pages(row_count(view, relation)))),
        reltuples => Datum::Float4(
            restored(view, relation, "reltuples").unwrap_or_else(|| row_count(view, relation) as f32),
        ),
        relallvisible => Datum::Int4(restored(view, relation, "relallvisible").unwrap_or(0)),
        relallfrozen => Datum::Int4(restored(view, relation, "relallfrozen").unwrap_or(0)),
        reltoastrelid => id(match relation {
            Relation::Table(table) => toast::of(table).map_or(0, |toast| toast.oid()),
            _ => 0,
        }),
        relhasindex => yes(matches!(relation, Relation::Table(t) if t.all_indexes().next().is_some())),
        relpersistence => letter(match relation {
            Relation::Table(t) | Relation::Index(t, _) if t.kind == TableKind::Temporary => 't',
            Relation::View(_) | Relation::Sequence(_) if is_temporary(view, relation) => 't',
            Relation::Table(t) | Relation::Index(t, _) if t.is_unlogged => 'u',
            Relation::Sequence(s) if is_unlogged(view, s) => 'u',
            _ => 'p',
        }),
        relkind => letter(match relation {
            Relation::Table(table) if is_view(table) => 'v',
            Relation::Table(table) if table.kind == TableKind::Composite => 'c',
            Relation::Table(table) if table.materialized.is_some() => 'm',
            Relation::Table(table) if table.is_foreign() => 'f',
            Relation::Table(table) if table.is_partitioned() => 'p',
            Relation::Table(table) if table.schema == catalog::PG_TOAST => 't',
            Relation::Table(_) => 'r',
            Relation::View(_) => 'v',
            Relation::Sequence(_) => 'S',
            Relation::Index(table, _) if table.is_partitioned() => 'I',
            Relation::Index(..) => 'i',
        }),
        relnatts => int2(attributes(relation)),
        relchecks => int2(match relation {
            Relation::Table(table) => (table.checks.len() + not_null::shown_as_checks(view, table)) as i16,
            _ => 0,
        }),
        relhasrules => yes(match relation {
            Relation::Table(table) => table.materialized.is_some() || !table.rules.is_empty(),
            other => matches!(other, Relation::View(_)),
        }),
        relhastriggers => yes(match relation {
            Relation::Table(table) => has_triggers(view, table),
            Relation::View(view) => !view.triggers.is_empty(),
            _ => false,
        }),
        relispopulated => yes(match relation {
            Relation::Table(table) => table.materialized.as_ref().is_none_or(|m| m.is_populated),
            _ => true,
        }),
        relreplident => letter(match relation {
            Relation::Table(table) if table.replica_identity != 0 => {
                char::from(table.replica_identity)
            }
            Relation::Table(table) if table.kind != TableKind::Virtual && !table.is_foreign() => 'd',
            _ => 'n',
        }),
        relhassubclass => yes(match relation {
            Relation::Table(table) => !table.children.is_empty(),
            Relation::Index(table, index) => {
                let mut partitions = view.catalog.children(table);
                partitions.any(|table| table.indexes.iter().any(|own| own.parent == *index))
            }
            _ => false,
        }),
        reloftype => id(match relation {
            Relation::Table(table) => table.of_type,
            _ => 0,
        }),
        relispartition => yes(match relation {
            Relation::Table(table) => table.is_partition(),
            Relation::Index(table, oid) => table.index_by_oid(*oid).is_some_and(|i| i.parent != 0),
            _ => false,
        }),
        relpartbound => match relation {
            Relation::Table(table) => opt_text(bound_of(view, table)),
            _ => Datum::Null,
        },
        relrowsecurity => yes(matches!(relation, Relation::Table(t) if t.row_security)),
        relforcerowsecurity => yes(matches!(relation, Relation::Table(t) if t.force_row_security)),
        relacl => acl_value(view, match relation {
            Relation::Index(..) => None,
            other => view
                .changed_acl(sql::access::built_in::RELATIONS, other.oid())
                .or(header(other).acl.as_ref()),
        }),
        reloptions => match relation {
            Relation::Table(table) if is_dumped_with_expiry(view, table) => {
                texts(&expiry_awaits::dumped_options(&view.catalog, table))
            }
            Relation::Table(table) => texts(&table.options),
            Relation::View(view) => texts(&view_options(view)),
            Relation::Index(table, oid) => {
                table.index_by_oid(*oid).map_or(Datum::Null, |index| texts(&index.options))
            }
            Relation::Sequence(_) => Datum::Null,
        },
    }
}

fn relations(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Relation> {
    // A query for single relations need not look at the whole catalog.
    if let Some(oids) = wanted.oids("oid") {
        let of_oid = |oid: &Oid| match view.catalog.relation_by_oid(*oid) {
            Some(found) => own::schema(view, found.schema()).is_some().then_some(found),
            None => own::composites(view, Some(&[*oid]))
                .pop()
                .map(Relation::Table)
                .or_else(|| toast::by_oid(view, *oid)),
        };
        return oids.iter().filter_map(of_oid).collect();
    }

    // With a condition on the name, the other relations need not be looked at.
    if let Some(names) = wanted.names("relname") {
        let toasts = names.iter().filter_map(|name| toast::by_name(view, name));
        return own::named(view, &names).into_iter().chain(toasts).collect();
    }

    if let Some(types) = wanted.nonzero_oids("reltype") {
        let objects = own::objects(view, Some(&types));
        let composites = own::composites(view, Some(&types)).into_iter().map(Relation::Table);
        return composites.chain(objects.iter().filter_map(Relation::of)).collect();
    }

    // PostgreSQL lists composite types as relations, too.
    let composites = own::composites(view, None).into_iter();
    let mut out: Vec<Relation> = composites.map(Relation::Table).collect();
    for object in own::all(view) {
        out.extend(Relation::of(object));

        // In PostgreSQL an index is a relation, but here it is a part of its table.
        if let catalog::Descriptor::Table(table) = object {
            out.extend(toast::of(table));
            let indexes = table.all_indexes();
            out.extend(indexes.map(|index| Relation::Index(table.clone(), index.oid)));
        }
    }
    out
}

/// True for what goes with its session.
fn is_temporary(view: &StatementContext, relation: &Relation) -> bool {
    let schema = view.catalog.schema(relation.schema());
    schema.is_some_and(|schema| schema.name.starts_with("pg_temp"))
}

/// True for the sequence of a column of an unlogged table.
fn is_unlogged(view: &StatementContext, sequence: &Sequence) -> bool {
    let table = sequence.owned_by.and_then(|owned| view.catalog.table(owned.table));
    table.is_some_and(|table| table.is_unlogged)
}

/// FOR VALUES of a partition.
fn bound_of(view: &StatementContext, table: &Table) -> Option<String> {
    let parent = view.catalog.table(*table.parents.first()?)?;
    let (bound, key) = (table.bound.as_ref()?, parent.partition_key.as_ref()?);
    Some(sql::resolve::stored::with_style(view, false, 0, |style| {
        bound_text(bound, key, style.settings)
    }))
}

/// The options of a view, WITH CHECK OPTION among them.
fn view_options(view: &View) -> Vec<String> {
    let check = view.check_option.map(|option| match option {
        CheckOption::Local => "check_option=local",
        CheckOption::Cascaded => "check_option=cascaded",
    });
    view.options.iter().cloned().chain(check.map(str::to_owned)).collect()
}

fn header(relation: &Relation) -> &Header {
    match relation {
        Relation::Table(table) | Relation::Index(table, _) => &table.header,
        Relation::View(view) => &view.header,
        Relation::Sequence(sequence) => &sequence.header,
    }
}

/// Rows as ANALYZE has counted them; -1 before it has.
fn row_count(view: &StatementContext, relation: &Relation) -> i64 {
    match relation {
        Relation::Table(table) if is_view(table) => 0,
        Relation::Table(table) => view.counted_rows(table.oid).map_or(-1, |rows| rows as i64),
        Relation::Index(table, _) => view.counted_rows(table.oid).map_or(0, |rows| rows as i64),
        Relation::Sequence(_) => 1,
        Relation::View(_) => 0,
    }
}

fn is_dumped_with_expiry(view: &StatementContext, table: &catalog::Table) -> bool {
    Expiry::column_name(table).is_some()
        && view.is_of_pg_dump()
        && view.shared.engine.client().active_version() >= base::Version::EXPIRY_AWAITS
}

/// What `pg_restore_relation_stats` was given.
fn restored<T: std::str::FromStr>(
    view: &StatementContext,
    relation: &Relation,
    name: &str,
) -> Option<T> {
    let (table, index) = match relation {
        Relation::Table(table) => (table, None),
        Relation::Index(table, oid) => (table, Some(table.index_by_oid(*oid)?.id)),
        _ => return None,
    };
    view.statistics_of(table.oid)?.restored(index, None, name)?.parse().ok()
}

fn pages(rows: i64) -> i64 {
    if rows > 0 { rows / ROWS_PER_PAGE + 1 } else { 0 }
}

fn attributes(relation: &Relation) -> i16 {
    match relation {
        Relation::Table(table) => table.columns.iter().map(|c| c.attnum).max().unwrap_or(0),
        Relation::View(view) => view.columns.len() as i16,
        Relation::Sequence(_) => 3,
        Relation::Index(table, oid) => {
            let width = |index: &Index| index.columns.len() + index.include.len();
            table.index_by_oid(*oid).map_or(0, width) as i16
        }
    }
}

/// Foreign keys are triggers in PostgreSQL, on both tables. A partition has triggers of the tables above it.
fn has_triggers(view: &StatementContext, table: &Table) -> bool {
    !table.triggers.is_empty()
        || !table.foreign_keys.is_empty()
        || (table.is_partition() && !triggers(view, Some(&[table.oid])).is_empty())
        || view.catalog.referencing(table.oid).any(|other| match other {
            catalog::Descriptor::Table(other) => {
                other.foreign_keys.iter().any(|key| key.references == table.oid)
            }
            _ => false,
        })
}

/// What stands for the file of a relation; 0 for those that hold nothing themselves.
pub(crate) fn storage_of(relation: &Relation) -> Oid {
    match relation {
        Relation::Table(table) | Relation::Index(table, _) if table.is_partitioned() => 0,
        Relation::Table(table) if table.kind != TableKind::Virtual && !table.is_foreign() => {
            table.storage_id
        }
        Relation::Index(_, oid) => *oid,
        Relation::Sequence(sequence) => sequence.storage_id,
        _ => 0,
    }
}
