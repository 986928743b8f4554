//! The names of the hash functions.

use super::hash_value;
use crate::native::Native;
use crate::{EvalContext, Function};
use ::types::oid::*;
use ::types::{Datum, SqlResult};

/// Declares for each type the function of one argument and the one with a seed.
macro_rules! hashes {
    ($($name:literal, $extended:literal: $type:ident;)*) => {
        pub(crate) const FUNCTIONS: &[Function] = &[ $(
            Function::new($name, &[$type], INT4, |args, context| {
                Ok(Datum::Int4(hash(args, context, $type, 0)? as i32))
            }),
            Function::new($extended, &[$type, INT8], INT8, |args, context| {
                let seed = i64::get(&args[1])? as u64;
                Ok(Datum::Int8(hash(args, context, $type, seed)? as i64))
            }),
        )* ];
    };
}

/// Polymorphic functions hash by the type of the value.
fn hash(args: &[Datum], context: &EvalContext<'_>, declared: u32, seed: u64) -> SqlResult<u64> {
    let is_polymorphic = matches!(declared, ANYARRAY | ANYENUM | ANYRANGE | ANYMULTIRANGE | RECORD);
    let ty = if is_polymorphic { context.arg_type(0, &args[0]).oid } else { declared };
    hash_value(ty, &args[0], seed)
}

hashes! {
    "hashint2", "hashint2extended": INT2;
    "hashint4", "hashint4extended": INT4;
    "hashint8", "hashint8extended": INT8;
    "hashbool", "hashboolextended": BOOL;
    "hashbytea", "hashbyteaextended": BYTEA;
    "hashdate", "hashdateextended": DATE;
    "hashcid", "hashcidextended": CID;
    "hashxid", "hashxidextended": XID;
    "hashxid8", "hashxid8extended": XID8;
    "timestamptz_hash", "timestamptz_hash_extended": TIMESTAMPTZ;
    "hashoid", "hashoidextended": OID;
    "hashoidvector", "hashoidvectorextended": OIDVECTOR;
    "hashchar", "hashcharextended": CHAR;
    "hashname", "hashnameextended": NAME;
    "hashtext", "hashtextextended": TEXT;
    "hstore.hash", "hstore.hashextended": HSTORE;
    "hashbpchar", "hashbpcharextended": BPCHAR;
    "hashfloat4", "hashfloat4extended": FLOAT4;
    "hashfloat8", "hashfloat8extended": FLOAT8;
    "hash_numeric", "hash_numeric_extended": NUMERIC;
    "uuid_hash", "uuid_hash_extended": UUID;
    "time_hash", "time_hash_extended": TIME;
    "timetz_hash", "timetz_hash_extended": TIMETZ;
    "timestamp_hash", "timestamp_hash_extended": TIMESTAMP;
    "interval_hash", "interval_hash_extended": INTERVAL;
    "hashinet", "hashinetextended": INET;
    "hashmacaddr", "hashmacaddrextended": MACADDR;
    "hashmacaddr8", "hashmacaddr8extended": MACADDR8;
    "pg_lsn_hash", "pg_lsn_hash_extended": PG_LSN;
    "jsonb_hash", "jsonb_hash_extended": JSONB;
    "hash_array", "hash_array_extended": ANYARRAY;
    "hashenum", "hashenumextended": ANYENUM;
    "hash_range", "hash_range_extended": ANYRANGE;
    "hash_multirange", "hash_multirange_extended": ANYMULTIRANGE;
    "hash_record", "hash_record_extended": RECORD;
}
