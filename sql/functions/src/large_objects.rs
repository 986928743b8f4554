//! Functions of large objects: the session has them.

use super::Function;
use types::oid::*;

pub(super) const FUNCTIONS: &[Function] = &[
    Function::session("has_largeobject_privilege", &[OID, TEXT], BOOL).stable(),
    Function::session("has_largeobject_privilege", &[NAME, OID, TEXT], BOOL).stable(),
    Function::session("has_largeobject_privilege", &[OID, OID, TEXT], BOOL).stable(),
    Function::session("lo_creat", &[INT4], OID),
    Function::session("lo_create", &[OID], OID),
    Function::session("lo_open", &[OID, INT4], INT4),
    Function::session("lo_close", &[INT4], INT4),
    Function::session("loread", &[INT4, INT4], BYTEA),
    Function::session("lowrite", &[INT4, BYTEA], INT4),
    Function::session("lo_lseek", &[INT4, INT4, INT4], INT4),
    Function::session("lo_lseek64", &[INT4, INT8, INT4], INT8),
    Function::session("lo_tell", &[INT4], INT4),
    Function::session("lo_tell64", &[INT4], INT8),
    Function::session("lo_truncate", &[INT4, INT4], INT4),
    Function::session("lo_truncate64", &[INT4, INT8], INT4),
    Function::session("lo_unlink", &[OID], INT4),
    Function::session("lo_from_bytea", &[OID, BYTEA], OID),
    Function::session("lo_get", &[OID], BYTEA),
    Function::session("lo_get", &[OID, INT8, INT4], BYTEA),
    Function::session("lo_put", &[OID, INT8, BYTEA], VOID),
    Function::session("lo_import", &[TEXT], OID),
    Function::session("lo_import", &[TEXT, OID], OID),
    Function::session("lo_export", &[OID, TEXT], INT4),
];
