//! `pg_attribute`: the columns of all relations.

use crate::cell::{id, int2, int4, letter, opt_text, text, texts, yes};
use crate::source::{Items, ScanRequest, source};
use crate::{not_null, older_dump, own, view_text};
use catalog::{Column, ColumnId, Descriptor, Identity, Oid, Table, View};
use sql::access::acl_value;
use sql::deparse::index_text::index_column_names;
use sql::resolve::operator_class::key_type;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{Datum, SqlType};

/// The columns of every sequence.
const SEQUENCE: [(&str, SqlType); 3] =
    [("last_value", SqlType::INT8), ("log_cnt", SqlType::INT8), ("is_called", SqlType::BOOL)];

/// A column of a relation.
pub(crate) struct Attribute {
    relation: Oid,
    number: i16,
    of: AttributeOwner,
}

/// What kind of relation a column is of, with its place there.
enum AttributeOwner {
    Table(Arc<Table>, usize),
    /// The index repeats a column of its table.
    Index(Arc<Table>, ColumnId, String),
    /// With its collation.
    View(Arc<View>, usize, Oid),
    Sequence(usize),
}

impl Attribute {
    fn name(&self) -> &str {
        match &self.of {
            AttributeOwner::Table(table, place) => &table.columns[*place].name,
            AttributeOwner::Index(_, _, name) => name,
            AttributeOwner::View(view, place, _) => &view.columns[*place].name,
            AttributeOwner::Sequence(place) => SEQUENCE[*place].0,
        }
    }

    fn ty(&self) -> SqlType {
        match &self.of {
            AttributeOwner::Table(table, place) => table.columns[*place].ty,
            AttributeOwner::Index(table, column, _) => {
                let (ty, place) = (
                    table.column(*column).map_or(SqlType::TEXT, |c| c.ty),
                    self.number as usize - 1,
                );
                let index =
                    table.index_by_oid(self.relation).filter(|own| place < own.columns.len());
                index.map_or(ty, |index| key_type(index.method, index.class(place), ty))
            }
            AttributeOwner::View(view, place, _) => view.columns[*place].ty,
            AttributeOwner::Sequence(place) => SEQUENCE[*place].1,
        }
    }

    /// The column, if it is one of a table.
    fn own(&self) -> Option<&Column> {
        match &self.of {
            AttributeOwner::Table(table, place) => Some(&table.columns[*place]),
            _ => None,
        }
    }

    /// What SET STATISTICS has said. An index has targets of its own for expressions alone.
    fn target(&self) -> Option<i32> {
        match &self.of {
            AttributeOwner::Index(table, column, _) => {
                table.column(*column).filter(|c| c.is_hidden)?.statistics_target
            }
            _ => self.own()?.statistics_target,
        }
    }

    /// An index has those of its operator classes.
    fn options(&self) -> &[String] {
        match &self.of {
            AttributeOwner::Index(table, ..) => {
                let index = table.index_by_oid(self.relation);
                index.map_or(&[], |index| index.options_of_class(self.number as usize - 1))
            }
            _ => self.own().map_or(&[], |column| &column.options),
        }
    }

    fn identity(&self, view: &StatementContext) -> Option<Identity> {
        let AttributeOwner::Table(table, place) = &self.of else { return None };
        let column = &table.columns[*place];
        column.identity.or_else(|| own::with_inherited_identity(view, table, column)?.identity)
    }

    /// Clients of version 15 would take the expression of a virtual column for a default.
    fn generation(&self, view: &StatementContext) -> char {
        let AttributeOwner::Table(table, place) = &self.of else { return '\0' };
        let column = &table.columns[*place];
        older_dump::warn_of_changes(view, table, column);

        match column.generated {
            Some(_) if column.is_virtual && view.version.is_18() => 'v',
            Some(_) => 's',
            None => '\0',
        }
    }

    fn is(&self, test: impl Fn(&Column) -> bool) -> bool {
        self.own().is_some_and(test)
    }

    fn facts(&self) -> Option<types::TypeRef> {
        types::type_by_oid(self.ty().oid)
    }
}

source! {
    "pg_attribute", Items::Now(attributes), |attribute: Attribute, view| {
        attrelid => id(attribute.relation),
        attname => text(attribute.name()),
        atttypid => id(if attribute.is(|c| c.is_dropped) { 0 } else { attribute.ty().oid }),
        attstattarget => statistics_target(view, attribute.target()),
        attlen => int2(attribute.facts().map_or(-1, |facts| facts.len)),
        attnum => int2(attribute.number),
        attndims => int4(i32::from(types::element_of(attribute.ty().oid).is_some())),
        attcacheoff => int4(-1),
        atttypmod => int4(attribute.ty().typmod),
        attbyval => yes(attribute.facts().is_some_and(|facts| facts.by_value)),
        attalign => letter(attribute.facts().map_or('i', |facts| facts.alignment())),
        attstorage => letter(match attribute.own() {
            Some(column) if column.storage != 0 => char::from(column.storage),
            _ => attribute.facts().map_or('p', |facts| facts.storage),
        }),
        attcompression => letter(attribute.own().map_or('\0', |c| char::from(c.compression))),
        attnotnull => yes(match &attribute.of {
            AttributeOwner::Sequence(_) => true,
            _ => attribute.is(|column| not_null::is_marked(view, column)),
        }),
        atthasdef => yes(match &attribute.of {
            AttributeOwner::View(view, place, _) => view.columns[*place].default.is_some(),
            _ => attribute.is(|column| {
                !column.is_dropped && (column.default.is_some() || column.generated.is_some())
            }),
        }),
        atthasmissing => yes(attribute.is(|column| column.missing.is_some())),
        attidentity => letter(match attribute.identity(view) {
            Some(Identity::Always) => 'a',
            Some(Identity::ByDefault) => 'd',
            None => '\0',
        }),
        attgenerated => letter(attribute.generation(view)),
        attisdropped => yes(attribute.is(|column| column.is_dropped)),
        attislocal => yes(!attribute.is(|column| column.is_inherited)),
        attinhcount => int4(match &attribute.of {
            AttributeOwner::Table(table, place) => {
                let name = &table.columns[*place].name;
                let parents = table.parents.iter().filter_map(|oid| view.catalog.table(*oid));
                parents.filter(|parent| parent.column_named(name).is_some()).count()
            }
            _ => 0,
        }),
        attcollation => {
            let named = match &attribute.of {
                AttributeOwner::View(_, _, collation) => *collation,
                _ => attribute.own().map_or(0, |column| column.collation),
            };
            id(view.effective_collation(named, attribute.ty().oid))
        },
        attacl => acl_value(view, {
            let changed = view.changed_column_acl(attribute.relation, attribute.name());
            changed.unwrap_or(match &attribute.of {
                AttributeOwner::Table(table, place) => table.columns[*place].acl.as_ref(),
                AttributeOwner::View(view, place, _) => view.columns[*place].acl.as_ref(),
                _ => None,
            })
        }),
        attoptions => texts(attribute.options()),
        attfdwoptions => texts(&attribute.own().map_or(Vec::new(), |own| own.foreign_options.shown())),
        attmissingval => opt_text(attribute.own().and_then(missing_text)),
    }
}

/// The default target is NULL in version 18.
pub(super) fn statistics_target(view: &StatementContext, target: Option<i32>) -> Datum {
    if target.is_none() && view.version.is_18() { Datum::Null } else { int4(target.unwrap_or(-1)) }
}

fn attributes(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Attribute> {
    let relations = wanted.oids("attrelid");
    let mut out = Vec::new();

    // In PostgreSQL a composite type is a relation with columns.
    for composite in own::composites(view, relations.as_deref()) {
        add_table(&composite, &mut out);
    }
    for object in own::objects(view, relations.as_deref()) {
        match &object {
            Descriptor::Table(table) => add_table(table, &mut out),
            Descriptor::View(found) => {
                let collations = view_text::collations(view, found, wanted.reads("attcollation"));
                let column =
                    |place: usize| AttributeOwner::View(found.clone(), place, collations[place]);
                add(found.oid, (0..found.columns.len()).map(column), &mut out);
            }
            // A sequence can be read like a table, so it has columns.
            Descriptor::Sequence(sequence) => {
                add(sequence.oid, (0..SEQUENCE.len()).map(AttributeOwner::Sequence), &mut out);
            }
            _ => {}
        }
    }
    // A table is looked up by the OID of its index too.
    if let Some(relations) = relations {
        out.retain(|attribute| relations.binary_search(&attribute.relation).is_ok());
    }
    out
}

fn add_table(table: &Arc<Table>, out: &mut Vec<Attribute>) {
    for (place, column) in table.columns.iter().enumerate().filter(|(_, c)| c.attnum > 0) {
        let of = AttributeOwner::Table(table.clone(), place);
        out.push(Attribute { relation: table.oid, number: column.attnum, of });
    }
    for index in table.all_indexes() {
        let key = index.columns.iter().map(|column| column.column);
        let all: Vec<ColumnId> = key.chain(index.include.iter().copied()).collect();
        let names = index_column_names(table, all.iter().copied());
        let of = |(column, name)| AttributeOwner::Index(table.clone(), column, name);
        add(index.oid, all.into_iter().zip(names).map(of), out);
    }
}

fn add(relation: Oid, columns: impl Iterator<Item = AttributeOwner>, out: &mut Vec<Attribute>) {
    out.extend(columns.zip(1i16..).map(|(of, number)| Attribute { relation, number, of }));
}

/// The missing value of an added column, as an array of one element.
fn missing_text(column: &catalog::Column) -> Option<String> {
    use types::{Array, Datum, SqlType, descriptor_text, oid};
    column.missing.as_ref()?;
    let value = descriptor_text(&column.missing_value().ok()?, column.ty);
    let array = Array::one_dimensional(oid::TEXT, vec![Datum::Text(value.into())]);
    Some(descriptor_text(&Datum::Array(array.into()), SqlType::new(oid::TEXT_ARRAY)))
}
