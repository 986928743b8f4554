//! Functions that name and describe objects, and those that event triggers ask what has happened. The session
//! answers with records.

use super::catalog::ask;
use super::set_rows::no_rows;
use super::{EvalContext, Function, SetRows};
use types::oid::*;
use types::{Datum, Oid, SqlResult};

fn rows(name: &str, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<SetRows> {
    let answer = ask(name, args, context)?;
    let Datum::Array(rows) = answer else { return no_rows() };

    Ok(Box::new(rows.values.iter().map(columns_of).map(Ok).collect::<Vec<_>>().into_iter()))
}

fn columns_of(row: &Datum) -> Vec<Datum> {
    // A function with one column answers plain values, others answer records.
    match row {
        Datum::Record(record) => record.values.clone(),
        other => vec![other.clone()],
    }
}

const IDENTITY: &[(&str, Oid)] =
    &[("type", TEXT), ("schema", TEXT), ("name", TEXT), ("identity", TEXT)];
const ADDRESS: &[(&str, Oid)] =
    &[("type", TEXT), ("object_names", TEXT_ARRAY), ("object_args", TEXT_ARRAY)];
const SEQUENCE: &[(&str, Oid)] = &[
    ("start_value", INT8),
    ("minimum_value", INT8),
    ("maximum_value", INT8),
    ("increment", INT8),
    ("cycle_option", BOOL),
    ("cache_size", INT8),
    ("data_type", OID),
];
const COMMANDS: &[(&str, Oid)] = &[
    ("classid", OID),
    ("objid", OID),
    ("objsubid", INT4),
    ("command_tag", TEXT),
    ("object_type", TEXT),
    ("schema_name", TEXT),
    ("object_identity", TEXT),
    ("in_extension", BOOL),
    ("command", PG_DDL_COMMAND),
];
const DROPPED: &[(&str, Oid)] = &[
    ("classid", OID),
    ("objid", OID),
    ("objsubid", INT4),
    ("original", BOOL),
    ("normal", BOOL),
    ("is_temporary", BOOL),
    ("object_type", TEXT),
    ("schema_name", TEXT),
    ("object_name", TEXT),
    ("object_identity", TEXT),
    ("address_names", TEXT_ARRAY),
    ("address_args", TEXT_ARRAY),
];

/// `pg_get_acl(classid, objid, objsubid)`: a catalog has at most one column of privileges.
const ACL: &str = "
DECLARE
  acl_column name := (SELECT attname FROM pg_catalog.pg_attribute
                      WHERE attrelid = $1 AND atttypid = 'aclitem[]'::regtype);
  acl aclitem[];
BEGIN
  IF $1 = 'pg_catalog.pg_class'::regclass AND $3 <> 0 THEN
    acl := (SELECT attacl FROM pg_catalog.pg_attribute WHERE attrelid = $2 AND attnum = $3);
  ELSIF $1 = 'pg_catalog.pg_largeobject'::regclass THEN
    acl := (SELECT lomacl FROM pg_catalog.pg_largeobject_metadata WHERE oid = $2);
  ELSIF acl_column IS NOT NULL THEN
    EXECUTE pg_catalog.format('SELECT %I FROM %s WHERE oid = $1', acl_column, $1::regclass) INTO acl USING $2;
  END IF;
  RETURN acl;
END";

pub(super) const FUNCTIONS: &[Function] = &[
    Function::script("pg_get_acl", &[OID, OID, INT4], ACLITEM_ARRAY, ACL).stable(),
    Function::set("pg_identify_object", &[OID, OID, INT4], RECORD, |args, context| {
        rows("pg_identify_object", args, context)
    })
    .stable()
    .columns(IDENTITY),
    Function::set("pg_identify_object_as_address", &[OID, OID, INT4], RECORD, |args, context| {
        rows("pg_identify_object_as_address", args, context)
    })
    .stable()
    .columns(ADDRESS),
    Function::set(
        "pg_get_object_address",
        &[TEXT, TEXT_ARRAY, TEXT_ARRAY],
        RECORD,
        |args, context| rows("pg_get_object_address", args, context),
    )
    .stable()
    .columns(&[("classid", OID), ("objid", OID), ("objsubid", INT4)]),
    Function::set("pg_sequence_parameters", &[OID], RECORD, |args, context| {
        rows("pg_sequence_parameters", args, context)
    })
    .stable()
    .columns(SEQUENCE),
    Function::set("pg_event_trigger_ddl_commands", &[], RECORD, |args, context| {
        rows("pg_event_trigger_ddl_commands", args, context)
    })
    .volatile()
    .columns(COMMANDS),
    Function::set("pg_event_trigger_dropped_objects", &[], RECORD, |args, context| {
        rows("pg_event_trigger_dropped_objects", args, context)
    })
    .volatile()
    .columns(DROPPED),
];
