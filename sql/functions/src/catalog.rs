//! Functions about the catalog: declared here, answered by the session, which has the catalog.

use super::set_rows::one_column;
use super::{EvalContext, Function, SetRows};
use types::oid::*;
use types::{Datum, SqlError, SqlResult};

/// The session's answer to a call of the function of this name.
pub(super) fn ask(name: &str, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    match context.env.catalog_function(name, args) {
        Some(answer) => answer,
        None => Err(SqlError::not_supported(format!("{name} cannot be answered here"))),
    }
}

/// The numbers that the session answers with, one list for all rows.
fn numbers(name: &str, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Vec<i64>> {
    let Datum::Array(array) = ask(name, args, context)? else { return Ok(Vec::new()) };
    let number = |value: &Datum| if let Datum::Int8(number) = value { *number } else { 0 };
    Ok(array.values.iter().map(number).collect())
}

/// `pg_partition_ancestors(regclass)`: a partition and the tables above it.
fn ancestors(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<SetRows> {
    let found = numbers("pg_partition_ancestors", args, context)?;
    one_column(found.into_iter().map(|oid| Datum::Oid(oid as u32)))
}

/// `pg_partition_tree(regclass)`: a table and all below it; each row comes as four numbers.
fn tree(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<SetRows> {
    let found = numbers("pg_partition_tree", args, context)?;
    let rows: Vec<_> = found.as_chunks::<4>().0.iter().map(|row| Ok(tree_row(row))).collect();
    Ok(Box::new(rows.into_iter()))
}

fn tree_row(numbers: &[i64]) -> Vec<Datum> {
    // The answer has numbers only, so 0 stands for a table without a parent.
    let parent = if numbers[1] == 0 { Datum::Null } else { Datum::Oid(numbers[1] as u32) };
    let is_leaf = Datum::Bool(numbers[2] != 0);
    vec![Datum::Oid(numbers[0] as u32), parent, is_leaf, Datum::Int4(numbers[3] as i32)]
}

/// `pg_tablespace_databases(oid)`: the databases with something in a tablespace.
fn databases(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<SetRows> {
    let found = numbers("pg_tablespace_databases", args, context)?;
    one_column(found.into_iter().map(|oid| Datum::Oid(oid as u32)))
}

pub(super) const SETS: &[Function] = &[
    Function::set("pg_tablespace_databases", &[OID], OID, databases).stable(),
    Function::set("pg_partition_ancestors", &[REGCLASS], REGCLASS, ancestors)
        .stable()
        .columns(&[("relid", REGCLASS)]),
    Function::set("pg_partition_tree", &[REGCLASS], RECORD, tree).volatile().columns(&[
        ("relid", REGCLASS),
        ("parentrelid", REGCLASS),
        ("isleaf", BOOL),
        ("level", INT4),
    ]),
];

/// Declares functions of these names, arguments and results.
macro_rules! asks {
    ($( $name:literal ($($arg:ident),*) -> $returns:ident; )*) => {
        pub(super) const FUNCTIONS: &[Function] = &[ $(
            Function::new($name, &[$($arg),*], $returns, |args, context| ask($name, args, context))
                .stable(),
        )* ];
    };
}

asks! {
    "pg_table_is_visible"(OID) -> BOOL;
    "pg_type_is_visible"(OID) -> BOOL;
    "pg_function_is_visible"(OID) -> BOOL;
    "pg_operator_is_visible"(OID) -> BOOL;
    "pg_opclass_is_visible"(OID) -> BOOL;
    "pg_collation_is_visible"(OID) -> BOOL;
    "pg_opfamily_is_visible"(OID) -> BOOL;
    "pg_relation_is_updatable"(REGCLASS, BOOL) -> INT4;
    "pg_column_is_updatable"(REGCLASS, INT2, BOOL) -> BOOL;
    "pg_conversion_is_visible"(OID) -> BOOL;
    "pg_ts_config_is_visible"(OID) -> BOOL;
    "pg_ts_dict_is_visible"(OID) -> BOOL;
    "pg_ts_parser_is_visible"(OID) -> BOOL;
    "pg_ts_template_is_visible"(OID) -> BOOL;
    "pg_statistics_obj_is_visible"(OID) -> BOOL;
    "to_regclass"(TEXT) -> REGCLASS;
    "to_regtype"(TEXT) -> REGTYPE;
    "to_regproc"(TEXT) -> REGPROC;
    "to_regprocedure"(TEXT) -> REGPROCEDURE;
    "to_regnamespace"(TEXT) -> REGNAMESPACE;
    "to_regrole"(TEXT) -> REGROLE;
    "to_regcollation"(TEXT) -> REGCOLLATION;
    "to_regoper"(TEXT) -> REGOPER;
    "to_regoperator"(TEXT) -> REGOPERATOR;
    "pg_get_indexdef"(OID) -> TEXT;
    "pg_get_indexdef"(OID, INT4, BOOL) -> TEXT;
    "pg_index_has_property"(REGCLASS, TEXT) -> BOOL;
    "pg_index_column_has_property"(REGCLASS, INT4, TEXT) -> BOOL;
    "pg_get_constraintdef"(OID) -> TEXT;
    "pg_get_constraintdef"(OID, BOOL) -> TEXT;
    "pg_get_expr"(PG_NODE_TREE, OID) -> TEXT;
    "pg_get_expr"(PG_NODE_TREE, OID, BOOL) -> TEXT;
    "pg_get_viewdef"(OID) -> TEXT;
    "pg_get_viewdef"(OID, BOOL) -> TEXT;
    "pg_get_viewdef"(OID, INT4) -> TEXT;
    "pg_get_viewdef"(TEXT) -> TEXT;
    "pg_get_viewdef"(TEXT, BOOL) -> TEXT;
    "pg_get_userbyid"(OID) -> NAME;
    "pg_get_serial_sequence"(TEXT, TEXT) -> TEXT;
    "pg_get_statisticsobjdef"(OID) -> TEXT;
    "pg_get_statisticsobjdef_columns"(OID) -> TEXT;
    "pg_settings_get_flags"(TEXT) -> TEXT_ARRAY;
    "pg_get_statisticsobjdef_expressions"(OID) -> TEXT_ARRAY;
    "pg_partition_root"(REGCLASS) -> REGCLASS;
    "pg_get_partkeydef"(OID) -> TEXT;
    "pg_get_partition_constraintdef"(OID) -> TEXT;
    "pg_get_ruledef"(OID) -> TEXT;
    "pg_get_ruledef"(OID, BOOL) -> TEXT;
    "pg_get_triggerdef"(OID) -> TEXT;
    "pg_trigger_depth"() -> INT4;
    "pg_get_triggerdef"(OID, BOOL) -> TEXT;
    "pg_get_functiondef"(OID) -> TEXT;
    "pg_get_function_arguments"(OID) -> TEXT;
    "pg_get_function_identity_arguments"(OID) -> TEXT;
    "pg_get_function_result"(OID) -> TEXT;
    "pg_get_function_arg_default"(OID, INT4) -> TEXT;
    "pg_get_function_sqlbody"(OID) -> TEXT;
    "pg_describe_object"(OID, OID, INT4) -> TEXT;
    "obj_description"(OID, NAME) -> TEXT;
    "obj_description"(OID) -> TEXT;
    "shobj_description"(OID, NAME) -> TEXT;
    "col_description"(OID, INT4) -> TEXT;
    "pg_relation_filenode"(REGCLASS) -> OID;
    "pg_filenode_relation"(OID, OID) -> REGCLASS;
    "pg_relation_is_publishable"(REGCLASS) -> BOOL;
    "has_table_privilege"(NAME, TEXT, TEXT) -> BOOL;
    "has_table_privilege"(NAME, OID, TEXT) -> BOOL;
    "has_table_privilege"(OID, TEXT, TEXT) -> BOOL;
    "has_table_privilege"(OID, OID, TEXT) -> BOOL;
    "has_table_privilege"(TEXT, TEXT) -> BOOL;
    "has_table_privilege"(OID, TEXT) -> BOOL;
    "has_any_column_privilege"(NAME, TEXT, TEXT) -> BOOL;
    "has_any_column_privilege"(NAME, OID, TEXT) -> BOOL;
    "has_any_column_privilege"(OID, TEXT, TEXT) -> BOOL;
    "has_any_column_privilege"(OID, OID, TEXT) -> BOOL;
    "has_any_column_privilege"(TEXT, TEXT) -> BOOL;
    "has_any_column_privilege"(OID, TEXT) -> BOOL;
    "has_column_privilege"(NAME, TEXT, TEXT, TEXT) -> BOOL;
    "has_column_privilege"(NAME, TEXT, INT2, TEXT) -> BOOL;
    "has_column_privilege"(NAME, OID, TEXT, TEXT) -> BOOL;
    "has_column_privilege"(NAME, OID, INT2, TEXT) -> BOOL;
    "has_column_privilege"(OID, TEXT, TEXT, TEXT) -> BOOL;
    "has_column_privilege"(OID, TEXT, INT2, TEXT) -> BOOL;
    "has_column_privilege"(OID, OID, TEXT, TEXT) -> BOOL;
    "has_column_privilege"(OID, OID, INT2, TEXT) -> BOOL;
    "has_column_privilege"(TEXT, TEXT, TEXT) -> BOOL;
    "has_column_privilege"(TEXT, INT2, TEXT) -> BOOL;
    "has_column_privilege"(OID, TEXT, TEXT) -> BOOL;
    "has_column_privilege"(OID, INT2, TEXT) -> BOOL;
    "has_database_privilege"(NAME, TEXT, TEXT) -> BOOL;
    "has_database_privilege"(NAME, OID, TEXT) -> BOOL;
    "has_database_privilege"(OID, TEXT, TEXT) -> BOOL;
    "has_database_privilege"(OID, OID, TEXT) -> BOOL;
    "has_database_privilege"(TEXT, TEXT) -> BOOL;
    "has_database_privilege"(OID, TEXT) -> BOOL;
    "has_foreign_data_wrapper_privilege"(NAME, TEXT, TEXT) -> BOOL;
    "has_foreign_data_wrapper_privilege"(NAME, OID, TEXT) -> BOOL;
    "has_foreign_data_wrapper_privilege"(OID, TEXT, TEXT) -> BOOL;
    "has_foreign_data_wrapper_privilege"(OID, OID, TEXT) -> BOOL;
    "has_foreign_data_wrapper_privilege"(TEXT, TEXT) -> BOOL;
    "has_foreign_data_wrapper_privilege"(OID, TEXT) -> BOOL;
    "has_function_privilege"(NAME, TEXT, TEXT) -> BOOL;
    "has_function_privilege"(NAME, OID, TEXT) -> BOOL;
    "has_function_privilege"(OID, TEXT, TEXT) -> BOOL;
    "has_function_privilege"(OID, OID, TEXT) -> BOOL;
    "has_function_privilege"(TEXT, TEXT) -> BOOL;
    "has_function_privilege"(OID, TEXT) -> BOOL;
    "has_language_privilege"(NAME, TEXT, TEXT) -> BOOL;
    "has_language_privilege"(NAME, OID, TEXT) -> BOOL;
    "has_language_privilege"(OID, TEXT, TEXT) -> BOOL;
    "has_language_privilege"(OID, OID, TEXT) -> BOOL;
    "has_language_privilege"(TEXT, TEXT) -> BOOL;
    "has_language_privilege"(OID, TEXT) -> BOOL;
    "has_parameter_privilege"(NAME, TEXT, TEXT) -> BOOL;
    "has_parameter_privilege"(OID, TEXT, TEXT) -> BOOL;
    "has_parameter_privilege"(TEXT, TEXT) -> BOOL;
    "has_schema_privilege"(NAME, TEXT, TEXT) -> BOOL;
    "has_schema_privilege"(NAME, OID, TEXT) -> BOOL;
    "has_schema_privilege"(OID, TEXT, TEXT) -> BOOL;
    "has_schema_privilege"(OID, OID, TEXT) -> BOOL;
    "has_schema_privilege"(TEXT, TEXT) -> BOOL;
    "has_schema_privilege"(OID, TEXT) -> BOOL;
    "has_sequence_privilege"(NAME, TEXT, TEXT) -> BOOL;
    "has_sequence_privilege"(NAME, OID, TEXT) -> BOOL;
    "has_sequence_privilege"(OID, TEXT, TEXT) -> BOOL;
    "has_sequence_privilege"(OID, OID, TEXT) -> BOOL;
    "has_sequence_privilege"(TEXT, TEXT) -> BOOL;
    "has_sequence_privilege"(OID, TEXT) -> BOOL;
    "has_server_privilege"(NAME, TEXT, TEXT) -> BOOL;
    "has_server_privilege"(NAME, OID, TEXT) -> BOOL;
    "has_server_privilege"(OID, TEXT, TEXT) -> BOOL;
    "has_server_privilege"(OID, OID, TEXT) -> BOOL;
    "has_server_privilege"(TEXT, TEXT) -> BOOL;
    "has_server_privilege"(OID, TEXT) -> BOOL;
    "has_tablespace_privilege"(NAME, TEXT, TEXT) -> BOOL;
    "has_tablespace_privilege"(NAME, OID, TEXT) -> BOOL;
    "has_tablespace_privilege"(OID, TEXT, TEXT) -> BOOL;
    "has_tablespace_privilege"(OID, OID, TEXT) -> BOOL;
    "has_tablespace_privilege"(TEXT, TEXT) -> BOOL;
    "has_tablespace_privilege"(OID, TEXT) -> BOOL;
    "has_type_privilege"(NAME, TEXT, TEXT) -> BOOL;
    "has_type_privilege"(NAME, OID, TEXT) -> BOOL;
    "has_type_privilege"(OID, TEXT, TEXT) -> BOOL;
    "has_type_privilege"(OID, OID, TEXT) -> BOOL;
    "has_type_privilege"(TEXT, TEXT) -> BOOL;
    "has_type_privilege"(OID, TEXT) -> BOOL;
    "row_security_active"(OID) -> BOOL;
    "row_security_active"(TEXT) -> BOOL;
    "pg_has_role"(NAME, NAME, TEXT) -> BOOL;
    "pg_has_role"(NAME, OID, TEXT) -> BOOL;
    "pg_has_role"(OID, NAME, TEXT) -> BOOL;
    "pg_has_role"(OID, OID, TEXT) -> BOOL;
    "pg_has_role"(NAME, TEXT) -> BOOL;
    "pg_has_role"(OID, TEXT) -> BOOL;
    "pg_postmaster_start_time"() -> TIMESTAMPTZ;
    "pg_is_other_temp_schema"(OID) -> BOOL;
    "pg_my_temp_schema"() -> OID;
    "pg_tablespace_location"(OID) -> TEXT;
}
