//! `pg_partitioned_table`: how partitioned tables are divided.

use crate::cell::{id, int2, letter, opt_text};
use crate::own;
use crate::source::{Items, ScanRequest, source};
use catalog::{IndexMethod, PartitionKeyPart, PartitionStrategy, Table};
use sql::common::values::vector;
use sql::deparse::partition_text::hash_class;
use sql::resolve::operator_class::default_class;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{Datum, SqlType, oid};

source! {
    "pg_partitioned_table", Items::Now(partitioned), |table: Arc<Table>, view| {
        partrelid => id(table.oid),
        partstrat => letter(match table.partition_key.as_ref().map(|key| key.strategy) {
            Some(PartitionStrategy::List) => 'l',
            Some(PartitionStrategy::Hash) => 'h',
            _ => 'r',
        }),
        partnatts => int2(parts(table).len() as i16),
        partdefid => id(default_partition(view, table)),
        partattrs => {
            let number = |part: &PartitionKeyPart| {
                Datum::Int2(table.column(part.column).map_or(0, |column| column.attnum))
            };
            vector(oid::INT2, parts(table).iter().map(number).collect())
        },
        partclass => vector(oid::OID, parts(table).iter().map(|part| id(class(view, table, part))).collect()),
        partcollation => {
            let collation = |part: &PartitionKeyPart| id(view.effective_collation(part.collation, part.ty.oid));
            vector(oid::OID, parts(table).iter().map(collation).collect())
        },
        partexprs => {
            let expressions = parts(table).iter().filter_map(|part| part.expression.clone());
            let expressions: Vec<String> = expressions.collect();
            opt_text((!expressions.is_empty()).then(|| expressions.join(", ")))
        },
    }
}

fn parts(table: &Table) -> &[PartitionKeyPart] {
    table.partition_key.as_ref().map_or(&[], |key| &key.parts)
}

fn class(view: &StatementContext, table: &Table, part: &PartitionKeyPart) -> catalog::Oid {
    if part.pattern_class != 0 {
        return part.pattern_class;
    }
    if table.partition_key.as_ref().is_none_or(|key| key.strategy != PartitionStrategy::Hash) {
        return default_class(IndexMethod::Btree, part.ty);
    }
    if let Some(class) = hash_class(view, part) {
        return class.oid;
    }

    // `enum_ops` makes pg_dump load the rows through the root. Arrays and ranges of enums need that too.
    let ty = if types::has_labels(part.ty.oid) { SqlType::new(oid::ANYENUM) } else { part.ty };
    default_class(IndexMethod::Hash, ty)
}

fn default_partition(view: &StatementContext, table: &Table) -> catalog::Oid {
    let children = view.catalog.children(table);
    let is_default =
        |child: &&Arc<Table>| child.bound.as_ref().is_some_and(|bound| bound.is_default);
    children.into_iter().find(is_default).map_or(0, |child| child.oid)
}

fn partitioned(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Arc<Table>> {
    let mut tables = own::tables(view, wanted.oids("partrelid").as_deref());
    tables.retain(|table| table.is_partitioned());
    tables
}
