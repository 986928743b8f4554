//! `md5`, the `sha` family and checksums.

use crate::native::{Native, bytes_of};
use crate::{Call, EvalContext, Function, Value};
use bytes::Bytes;
use md5::Md5;
use sha1::Sha1;
use sha2::{Digest, Sha224, Sha256, Sha384, Sha512};
use types::oid::*;
use types::{Datum, SqlResult, bytea};

fn md5_text(Call { args, out, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    bytea::encode_hex(&md5(args.text(0)?.as_bytes()), out);
    Ok(Value::Text(out))
}

fn md5_bytea(Call { args, out, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    bytea::encode_hex(&md5(args.bytes(0)?), out);
    Ok(Value::Text(out))
}

fn sha224_bytea(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(Bytes::copy_from_slice(&Sha224::digest(bytes_of(&args[0])?)).put())
}

fn sha256_bytea(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(Bytes::copy_from_slice(&Sha256::digest(bytes_of(&args[0])?)).put())
}

fn sha384_bytea(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(Bytes::copy_from_slice(&Sha384::digest(bytes_of(&args[0])?)).put())
}

fn sha512_bytea(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(Bytes::copy_from_slice(&Sha512::digest(bytes_of(&args[0])?)).put())
}

/// The remainder of each byte, for a polynomial with its lowest power in the highest bit.
const fn crc_table(polynomial: u32) -> [u32; 256] {
    let (mut table, mut step) = ([0u32; 256], 0usize);
    while step < 256 * 8 {
        let rest = if step.is_multiple_of(8) { (step / 8) as u32 } else { table[step / 8] };
        table[step / 8] = (rest >> 1) ^ ((rest & 1) * polynomial);
        step += 1;
    }
    table
}

fn crc<const POLYNOMIAL: u32>(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    let table = &const { crc_table(POLYNOMIAL) };
    let step = |rest: u32, byte: &u8| table[usize::from(rest as u8 ^ byte)] ^ (rest >> 8);
    Ok(Datum::Int8(i64::from(!bytes_of(&args[0])?.iter().fold(u32::MAX, step))))
}

/// The MD5 digest of a message.
pub fn md5(message: &[u8]) -> [u8; 16] {
    Md5::digest(message).into()
}

/// The SHA-1 digest of a message.
pub(crate) fn sha1(message: &[u8]) -> [u8; 20] {
    Sha1::digest(message).into()
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("crc32", &[BYTEA], INT8, crc::<0xedb8_8320>),
    Function::new("crc32c", &[BYTEA], INT8, crc::<0x82f6_3b78>),
    Function::borrowing("md5", &[TEXT], TEXT, md5_text),
    Function::borrowing("md5", &[BYTEA], TEXT, md5_bytea),
    Function::new("sha224", &[BYTEA], BYTEA, sha224_bytea),
    Function::new("sha256", &[BYTEA], BYTEA, sha256_bytea),
    Function::new("sha384", &[BYTEA], BYTEA, sha384_bytea),
    Function::new("sha512", &[BYTEA], BYTEA, sha512_bytea),
];
