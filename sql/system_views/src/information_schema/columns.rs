//! `information_schema.columns`.

use super::parts::relations;
use crate::cell::{int4, opt_text, text, yes_no};
use crate::shape::is_view;
use crate::source::{Items, ScanRequest, source};
use crate::{not_null, own, view_text, writable};
use catalog::{Column, Descriptor, Header, Identity, Oid, ViewColumn};
use grammar::utility::definition::DefinedKind;
use sql::deparse::sql_names::schema_name;
use sql::resolve::statement_context::StatementContext;
use sql::resolve::stored::expression;
use std::sync::Arc;
use types::{Datum, SqlType, oid};

/// A column of a table or view.
pub(crate) struct ColumnRow {
    relation: Arc<Header>,
    column: Column,
    is_of_table: bool,
}

impl ColumnRow {
    /// A default or generation expression of the column as SQL text.
    fn expression(&self, view: &StatementContext, stored: &Option<String>) -> Option<String> {
        let table = view.catalog.table(self.relation.oid).map(|table| &**table);
        stored.as_deref().map(|stored| expression(view, stored, table, false))
    }

    /// What a domain is declared over; any other type itself.
    fn base(&self) -> SqlType {
        types::plain_type(self.column.ty)
    }

    /// The collation, unless it is the database's own.
    fn collation(&self) -> Option<Oid> {
        /// OID of the collation `default`.
        const DEFAULT: Oid = 100;
        let own = own::collation(self.column.collation, self.base().oid);
        (own != 0 && own != DEFAULT).then_some(own)
    }

    fn has_not_null_domain(&self) -> bool {
        types::domain_of(self.column.ty.oid).is_some_and(|domain| domain.is_not_null)
    }

    fn domain(&self) -> Option<Oid> {
        let ty = self.column.ty.oid;
        types::domain_of(ty).map(|_| ty)
    }
}

source! {
    "columns", Items::Now(columns), |found: ColumnRow, view| {
        table_catalog => text(&view.shared.database_name),
        table_schema => text(schema_name(view, found.relation.schema)),
        table_name => text(&found.relation.name),
        column_name => text(&found.column.name),
        ordinal_position => int4(found.column.attnum),
        column_default => opt_text(found.expression(view, &found.column.default)),
        is_nullable => yes_no(!not_null::is_marked(view, &found.column) && !found.has_not_null_domain()),
        data_type => match types::element_of(found.base().oid) {
            Some(_) => text("ARRAY"),
            None if found.base().oid > types::BUILT_IN_MAX => text("USER-DEFINED"),
            None => text(types::sql_name(found.base().oid)),
        },
        character_maximum_length => character_length(found.base()),
        character_octet_length => octet_length(found.base()),
        numeric_precision => numeric_facts(found.base()).0,
        numeric_precision_radix => numeric_facts(found.base()).1,
        numeric_scale => numeric_facts(found.base()).2,
        datetime_precision => time_precision(found.base()),
        interval_type => opt_text(interval_fields(found.base())),
        interval_precision => Datum::Null,
        maximum_cardinality => Datum::Null,
        collation_catalog => opt_text(found.collation().map(|_| &view.shared.database_name)),
        collation_schema => opt_text(found.collation().and_then(|own| Some(&view.catalog.schema(view.defined_name(DefinedKind::Collation, own)?.0)?.name))),
        collation_name => opt_text(found.collation().and_then(|own| Some(view.defined_name(DefinedKind::Collation, own)?.1))),
        udt_catalog => text(&view.shared.database_name),
        domain_catalog => opt_text(found.domain().map(|_| &view.shared.database_name)),
        domain_schema => opt_text(found.domain().map(|domain| type_schema(view, domain))),
        domain_name => opt_text(found.domain().and_then(type_name)),
        udt_schema => text(type_schema(view, found.base().oid)),
        udt_name => opt_text(type_name(found.base().oid)),
        dtd_identifier => text(found.column.attnum.to_string()),
        is_self_referencing => yes_no(false),
        is_identity => yes_no(found.column.identity.is_some()),
        identity_generation => match found.column.identity {
            Some(Identity::Always) => text("ALWAYS"),
            Some(Identity::ByDefault) => text("BY DEFAULT"),
            None => Datum::Null,
        },
        identity_start => sequence_fact(view, found, |sequence| sequence.start),
        identity_increment => sequence_fact(view, found, |sequence| sequence.increment),
        identity_maximum => sequence_fact(view, found, |sequence| sequence.max),
        identity_minimum => sequence_fact(view, found, |sequence| sequence.min),
        identity_cycle => yes_no(
            identity_sequence(view, found).is_some_and(|sequence| sequence.cycle)
        ),
        is_generated => text(if found.column.generated.is_some() { "ALWAYS" } else { "NEVER" }),
        generation_expression => opt_text(found.expression(view, &found.column.generated)),
        is_updatable => yes_no(found.is_of_table || {
            let number = i64::from(found.column.attnum);
            writable::column(view, found.relation.oid, number, false)
        }),
    }
}

fn columns(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<ColumnRow> {
    let mut out = Vec::new();
    for object in relations(view, wanted, "table_schema", "table_name") {
        let relation = Arc::new(object.header().clone());
        match &object {
            Descriptor::Table(table) => {
                let is_of_table = !is_view(table);
                let columns = table.columns.iter().enumerate();

                // As in PostgreSQL, a role sees only the columns for which it has a privilege.
                let columns = columns
                    .filter(|(at, column)| column.is_visible() && view.may_use_column(&object, *at))
                    .map(|(_, column)| match own::with_inherited_identity(view, table, column) {
                        // The sequence belongs to the table above.
                        Some(column) => Column { sequence: None, ..column },
                        None => column.clone(),
                    });
                let found = |column| ColumnRow { relation: relation.clone(), column, is_of_table };
                out.extend(columns.map(found));
            }
            Descriptor::View(found) => {
                let is_wanted = ["collation_catalog", "collation_schema", "collation_name"]
                    .iter()
                    .any(|name| wanted.reads(name));
                let collations = view_text::collations(view, found, is_wanted);
                let columns = found.columns.iter().enumerate();
                let columns = columns.filter(|(at, _)| view.may_use_column(&object, *at)).map(
                    |(at, column)| Column { collation: collations[at], ..as_column(at, column) },
                );
                let found =
                    |column| ColumnRow { relation: relation.clone(), column, is_of_table: false };
                out.extend(columns.map(found));
            }
            _ => {}
        }
    }

    out
}

/// The column of a view at this place, as a table would have it.
fn as_column(place: usize, column: &ViewColumn) -> Column {
    let number = place as i16 + 1;
    let plain = Column::new(number as u32, number, &column.name, column.ty);
    Column { default: column.default.clone(), ..plain }
}

/// The sequence behind an identity column.
fn identity_sequence<'v>(
    view: &'v StatementContext,
    found: &ColumnRow,
) -> Option<&'v catalog::Sequence> {
    found.column.identity?;
    view.catalog.sequence(found.column.sequence?).map(|sequence| &**sequence)
}

fn sequence_fact(
    view: &StatementContext,
    found: &ColumnRow,
    fact: fn(&catalog::Sequence) -> i64,
) -> Datum {
    opt_text(identity_sequence(view, found).map(|sequence| fact(sequence).to_string()))
}

fn type_name(type_oid: Oid) -> Option<String> {
    types::type_by_oid(type_oid).map(|info| info.name.to_string())
}

fn type_schema(view: &StatementContext, type_oid: Oid) -> &str {
    let found = view.catalog.object_with(type_oid).filter(|_| types::is_defined(type_oid));
    found.map_or("pg_catalog", |object| schema_name(view, object.header().schema))
}

/// `DAY TO SECOND(2)` of an interval with these fields only.
fn interval_fields(ty: SqlType) -> Option<String> {
    let is_limited = ty.oid == oid::INTERVAL && ty.typmod >= 0;
    let name = types::format_type(oid::INTERVAL, ty.typmod).to_uppercase();
    name.strip_prefix("INTERVAL ").filter(|_| is_limited).map(str::to_owned)
}

fn character_length(ty: SqlType) -> Datum {
    match ty.oid {
        oid::BIT | oid::VARBIT if ty.typmod > 0 => int4(ty.typmod),
        oid::VARCHAR | oid::BPCHAR if ty.typmod > 4 => int4(ty.typmod - 4),
        _ => Datum::Null,
    }
}

fn octet_length(ty: SqlType) -> Datum {
    match ty.oid {
        oid::VARCHAR | oid::BPCHAR if ty.typmod > 4 => int4((ty.typmod - 4) * 4),
        oid::TEXT | oid::VARCHAR => int4(1 << 30),
        _ => Datum::Null,
    }
}

/// Precision, the base that it counts in, and scale.
fn numeric_facts(ty: SqlType) -> (Datum, Datum, Datum) {
    let binary = |bits: i32, scale: Datum| (int4(bits), int4(2), scale);
    match ty.oid {
        oid::INT2 => binary(16, int4(0)),
        oid::INT4 => binary(32, int4(0)),
        oid::INT8 => binary(64, int4(0)),
        oid::FLOAT4 => binary(24, Datum::Null),
        oid::FLOAT8 => binary(53, Datum::Null),
        oid::NUMERIC if ty.typmod >= 4 => {
            // The modifier of `numeric(p, s)` holds both numbers. The scale has eleven bits, one of
            // them for the sign.
            let packed = ty.typmod - 4;
            let scale = ((packed & 0x7ff) ^ 1024) - 1024;
            (int4((packed >> 16) & 0xffff), int4(10), int4(scale))
        }
        oid::NUMERIC => (Datum::Null, int4(10), Datum::Null),
        _ => (Datum::Null, Datum::Null, Datum::Null),
    }
}

fn time_precision(ty: SqlType) -> Datum {
    match ty.oid {
        oid::DATE => int4(0),
        oid::TIME | oid::TIMETZ | oid::TIMESTAMP | oid::TIMESTAMPTZ | oid::INTERVAL => {
            // The lower half of the modifier has all bits set if no precision was given, also in
            // `interval day`, whose upper half names the fields.
            int4((ty.typmod & 0xffff).min(6))
        }
        _ => Datum::Null,
    }
}
