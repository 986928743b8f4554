//! Warnings about clauses that are read and have no effect: places of storage, and what `sqlparser` knows of other
//! dialects. Released versions accept them, so they cannot be errors.

use crate::lookahead::Lookahead;
use crate::words::{Parsed, Words, is_word};
use sqlparser::ast::{
    AlterTableOperation, CharLengthUnits, CharacterLength, CreateTable, DataType, ExactNumberInfo,
    HiveDistributionStyle, ObjectType, Statement,
};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;
use std::cell::RefCell;
use std::collections::BTreeSet;

thread_local! {
    /// The parser has no state of ours. A set, because it may read a clause twice.
    static CLAUSES: RefCell<Option<BTreeSet<String>>> = const { RefCell::new(None) };
}

/// Runs a parser, and returns the warnings for its text too.
pub fn with_warnings<T>(parse: impl FnOnce() -> T) -> (T, Vec<String>) {
    let outer = CLAUSES.replace(Some(BTreeSet::new()));
    let parsed = parse();
    let clauses = CLAUSES.replace(outer).unwrap_or_default();
    (parsed, clauses.into_iter().map(|clause| format!("{clause} has no effect")).collect())
}

fn note(clause: &str) {
    CLAUSES.with_borrow_mut(|all| all.as_mut().map(|all| all.insert(clause.to_owned())));
}

fn note_present(clauses: &[(&str, bool)]) {
    clauses.iter().filter(|(_, is_there)| *is_there).for_each(|(clause, _)| note(clause));
}

/// Notes the next token, unless it is one of the `usual` names.
pub(crate) fn check_name(parser: &Parser<'_>, kind: &str, usual: &[&str]) {
    let name = parser.ahead(0).to_string();
    let name = name.trim_matches(['"', '\'']);
    if !usual.iter().any(|own| own.eq_ignore_ascii_case(name)) {
        note(&format!("{kind} \"{name}\""));
    }
}

/// Reads the name of a tablespace.
pub(crate) fn tablespace(parser: &mut Parser<'_>) -> Parsed<()> {
    check_name(parser, "tablespace", &["pg_default"]);
    parser.name().map(drop)
}

/// Reads the name of a table access method.
pub(crate) fn access_method(parser: &mut Parser<'_>) -> Parsed<()> {
    check_name(parser, "access method", &["heap"]);
    parser.name().map(drop)
}

/// Notes the next column option if `sqlparser` is going to drop it.
pub(crate) fn check_column_option(parser: &Parser<'_>) {
    for word in
        ["auto_increment", "autoincrement", "asc", "desc", "on update", "as", "srid", "identity"]
    {
        if parser.are_ahead(0, word) {
            note(&word.to_ascii_uppercase());
        }
    }
    if parser.is_ahead(0, "generated") && !parser.is_ahead(1, "always") && !parser.is_ahead(1, "by")
    {
        note("GENERATED without ALWAYS or BY DEFAULT");
    }
}

/// Notes what a statement has that nothing looks at. The parser has just read it.
pub(crate) fn check(parser: &Parser<'_>, statement: &Statement) {
    if is_word(&parser.token_at(0).token, "create") {
        check_modifiers(parser, statement);
    }

    match statement {
        Statement::CreateTable(create) => check_table(create),
        Statement::AlterTable(alter) => alter.operations.iter().for_each(check_operation),
        Statement::CreateSchema { with, options, default_collate_spec, clone, .. } => {
            note_present(&[
                ("WITH", with.is_some()),
                ("OPTIONS", options.is_some()),
                ("DEFAULT COLLATE", default_collate_spec.is_some()),
                ("CLONE", clone.is_some()),
            ])
        }
        // The flag of an index stands for CONCURRENTLY.
        Statement::Drop { object_type, purge, table, .. } => note_present(&[
            ("PURGE", *purge && *object_type != ObjectType::Index),
            ("ON", table.is_some()),
        ]),
        Statement::Truncate(truncate) if truncate.on_cluster.is_some() => note("ON CLUSTER"),
        Statement::Comment { if_exists: true, .. } => note("IF EXISTS"),
        Statement::Execute { using, into, .. } => {
            note_present(&[("USING", !using.is_empty()), ("INTO", !into.is_empty())])
        }
        _ => {}
    }
}

/// The words between CREATE and the kind of object.
fn check_modifiers(parser: &Parser<'_>, statement: &Statement) {
    let is_view = matches!(statement, Statement::CreateView(_));
    let is_relation = is_view
        || matches!(statement, Statement::CreateTable(_) | Statement::CreateSequence { .. });

    let mut at = 1;
    while let Token::Word(word) = &parser.token_at(at).token {
        match word.value.to_ascii_uppercase().as_str() {
            "OR" => {}
            "REPLACE" if is_view => {}
            "GLOBAL" | "LOCAL" | "TEMP" | "TEMPORARY" | "UNLOGGED" if is_relation => {}
            word @ ("REPLACE" | "ALTER") => note(&format!("OR {word}")),
            word @ ("GLOBAL" | "LOCAL" | "TEMP" | "TEMPORARY" | "UNLOGGED" | "TRANSIENT"
            | "VOLATILE" | "EXTERNAL" | "SET" | "MULTISET" | "SNAPSHOT" | "SECURE"
            | "ALGORITHM" | "DEFINER") => note(word),
            "SQL" => note("SQL SECURITY"),
            _ => return,
        }
        at += 1;
    }
}

fn check_table(create: &CreateTable) {
    // Our own LIKE and OF are kept there as calls.
    let is_clone =
        create.clone.iter().flat_map(|name| &name.0).any(|part| part.as_ident().is_some());
    note_present(&[
        ("CLONE", is_clone),
        ("LIKE outside a list of columns", create.like.is_some()),
        ("PARTITION OF with a query", create.partition_of.is_some() && create.query.is_some()),
        ("ORDER BY", create.order_by.is_some()),
        ("ON CLUSTER", create.on_cluster.is_some()),
        ("CLUSTER BY", create.cluster_by.is_some() || create.clustered_by.is_some()),
        ("PARTITIONED BY", !matches!(create.hive_distribution, HiveDistributionStyle::NONE)),
        ("the storage format", create.hive_formats.is_some()),
        ("COMMENT", create.comment.is_some()),
        ("DISTSTYLE", create.diststyle.is_some()),
        ("DISTKEY", create.distkey.is_some()),
        ("SORTKEY", create.sortkey.is_some()),
        ("BACKUP", create.backup.is_some()),
        ("FALLBACK", create.fallback.is_some()),
    ]);

    create.columns.iter().filter_map(|column| ignored_modifier(&column.data_type)).for_each(note);
}

fn check_operation(operation: &AlterTableOperation) {
    match operation {
        AlterTableOperation::AddColumn { column_def, .. } => {
            ignored_modifier(&column_def.data_type).into_iter().for_each(note)
        }
        AlterTableOperation::SetTblProperties { table_properties }
            if crate::storage_change(table_properties).is_none() =>
        {
            note("SET TBLPROPERTIES")
        }
        _ => {}
    }
}

/// The part of a type's name that has no effect.
pub fn ignored_modifier(ty: &DataType) -> Option<&'static str> {
    match ty {
        DataType::Float(ExactNumberInfo::PrecisionAndScale(..))
        | DataType::Double(ExactNumberInfo::PrecisionAndScale(..)) => {
            Some("the scale of a floating-point type")
        }
        DataType::Char(length)
        | DataType::Character(length)
        | DataType::Varchar(length)
        | DataType::CharacterVarying(length) => matches!(
            length,
            Some(CharacterLength::IntegerLength { unit: Some(CharLengthUnits::Octets), .. })
        )
        .then_some("OCTETS"),
        _ => None,
    }
}
