//! Code behind the functions of extensions: `pgcrypto`, `pg_trgm`, `hstore` and others. CREATE EXTENSION makes
//! functions in SQL that call these by names that have the extension's in front of them.

mod bcrypt;
mod cipher;
mod crypto;
mod cube;
mod des_crypt;
mod digest_crypt;
mod fuzzy;
mod hstore;
mod hstore_json;
mod hstore_rows;
mod intarray;
mod isn;
mod ltree;
mod metaphone;
mod pgp;
mod trigram;
mod unaccent;
mod uuid;
mod vector;

pub(crate) use hstore_json::json_of as hstore_as_json;
pub(crate) use unaccent::unaccented;

use super::Function;

pub(super) const FUNCTIONS: &[&[Function]] = &[
    crypto::FUNCTIONS,
    cipher::FUNCTIONS,
    pgp::FUNCTIONS[0],
    pgp::FUNCTIONS[1],
    fuzzy::FUNCTIONS,
    hstore::FUNCTIONS,
    hstore_rows::FUNCTIONS,
    hstore_json::FUNCTIONS,
    intarray::FUNCTIONS,
    isn::FUNCTIONS,
    ltree::FUNCTIONS,
    trigram::FUNCTIONS,
    unaccent::FUNCTIONS,
    uuid::FUNCTIONS,
    cube::FUNCTIONS,
    vector::FUNCTIONS,
    vector::OF_VECTOR,
    vector::OF_HALFVEC,
];
