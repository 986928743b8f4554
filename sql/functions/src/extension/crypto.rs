//! `pgcrypto`: digests, keyed digests, secret bytes and hashes of passwords.

use super::digest_crypt::{self, DIGITS, InterruptCheck, digits};
use super::{bcrypt, des_crypt};
use crate::errors::invalid_parameter;
use crate::native::{Native, bytes_of, int4_of, text_of};
use crate::{EvalContext, Function};
use bytes::Bytes;
use hmac::{EagerHash, Hmac, KeyInit, Mac};
use md5::Md5;
use sha1::Sha1;
use sha2::{Digest, Sha224, Sha256, Sha384, Sha512};
use std::ops::RangeInclusive;
use types::oid::*;
use types::{Datum, SqlError, SqlResult, sqlstate};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// Most bytes that `gen_random_bytes` gives.
const RANDOM_BYTES_MAX: i32 = 1024;

/// Letters of `$2a$06$` and a salt.
const SALT_LEN: usize = 29;
/// How expensive a hash can be, as a power of two, and how expensive it usually is.
const COSTS: RangeInclusive<i32> = 4..=31;
const COST: i32 = 6;

/// The same for the rounds of SHA-crypt.
const SHA_ROUNDS: RangeInclusive<i32> = 1000..=999_999_999;
const USUAL_SHA_ROUNDS: i32 = 5000;

/// A digest by its name.
#[derive(Clone, Copy)]
enum Algorithm {
    Md5,
    Sha1,
    Sha224,
    Sha256,
    Sha384,
    Sha512,
}

impl Algorithm {
    fn named(name: &str) -> SqlResult<Algorithm> {
        // PostgreSQL takes `SHA256` as well as `sha256`.
        Ok(match name.to_lowercase().as_str() {
            "md5" => Algorithm::Md5,
            "sha1" => Algorithm::Sha1,
            "sha224" => Algorithm::Sha224,
            "sha256" => Algorithm::Sha256,
            "sha384" => Algorithm::Sha384,
            "sha512" => Algorithm::Sha512,
            _ => {
                let message = format!("Cannot use \"{name}\": No such hash algorithm");
                return Err(invalid_parameter(message));
            }
        })
    }

    fn digest(self, message: &[u8]) -> Vec<u8> {
        match self {
            Algorithm::Md5 => Md5::digest(message).to_vec(),
            Algorithm::Sha1 => Sha1::digest(message).to_vec(),
            Algorithm::Sha224 => Sha224::digest(message).to_vec(),
            Algorithm::Sha256 => Sha256::digest(message).to_vec(),
            Algorithm::Sha384 => Sha384::digest(message).to_vec(),
            Algorithm::Sha512 => Sha512::digest(message).to_vec(),
        }
    }

    fn keyed(self, message: &[u8], key: &[u8]) -> Vec<u8> {
        match self {
            Algorithm::Md5 => keyed::<Md5>(message, key),
            Algorithm::Sha1 => keyed::<Sha1>(message, key),
            Algorithm::Sha224 => keyed::<Sha224>(message, key),
            Algorithm::Sha256 => keyed::<Sha256>(message, key),
            Algorithm::Sha384 => keyed::<Sha384>(message, key),
            Algorithm::Sha512 => keyed::<Sha512>(message, key),
        }
    }
}

fn keyed<D: EagerHash>(message: &[u8], key: &[u8]) -> Vec<u8> {
    let mac = Hmac::<D>::new_from_slice(key).expect("HMAC takes a key of any length");
    mac.chain_update(message).finalize().into_bytes().to_vec()
}

fn digest(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let algorithm = Algorithm::named(text_of(&args[1])?)?;
    Ok(Bytes::from(algorithm.digest(bytes_of(&args[0])?)).put())
}

fn hmac(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let algorithm = Algorithm::named(text_of(&args[2])?)?;
    Ok(Bytes::from(algorithm.keyed(bytes_of(&args[0])?, bytes_of(&args[1])?)).put())
}

fn random_bytes(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let count = int4_of(&args[0])?;
    if !(1..=RANDOM_BYTES_MAX).contains(&count) {
        let code = sqlstate::EXTERNAL_ROUTINE_INVOCATION_EXCEPTION;
        return Err(SqlError::new(code, "Length not in range"));
    }
    let words = std::iter::repeat_with(|| context.env.secret_u64().to_le_bytes());
    Ok(words.flatten().take(count as usize).collect::<Bytes>().put())
}

/// `crypt`: the salt says how the password is hashed, and stands in front of the hash.
fn crypt(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let (password, salt) = (text_of(&args[0])?, text_of(&args[1])?);
    let invalid = || invalid_parameter("invalid salt");
    // A high cost takes long, and the user may want to cancel the query.
    let go_on = || context.env.interrupted().map_or(Ok(()), Err);
    if !salt.starts_with("$2") {
        let hash = match salt.get(..3) {
            Some("$1$") => md5_crypt(password.as_bytes(), &salt[3..], &go_on),
            Some("$5$" | "$6$") => sha_crypt(password.as_bytes(), salt, &go_on),
            _ => des_crypt::hash(password.as_bytes(), salt, &go_on),
        };
        return hash?.map(|hash| Datum::Text(hash.into())).ok_or_else(invalid);
    }

    // The salt may be a stored hash: `crypt(password, hash) = hash` checks a password.
    let prefix = salt.get(..SALT_LEN).ok_or_else(invalid)?;
    let cost = cost_of(prefix).ok_or_else(invalid)?;
    let bytes = bcrypt::decode(&prefix.as_bytes()[7..]).ok_or_else(invalid)?;

    let hash = bcrypt::hash(password.as_bytes(), &bytes, cost, go_on)?;
    // The last letter of a salt has bits that say nothing.
    let text = format!("{}{}{}", &prefix[..7], bcrypt::encode(&bytes), bcrypt::encode(&hash));
    Ok(Datum::Text(text.into()))
}

/// The salt in front of a hash, cut to so many bytes.
fn salt_letters(text: &str, len_max: usize) -> Option<&str> {
    text.get(..text.find('$').unwrap_or(text.len()).min(len_max))
}

fn md5_crypt(password: &[u8], salt: &str, check: InterruptCheck<'_>) -> SqlResult<Option<String>> {
    let Some(salt) = salt_letters(salt, 8) else { return Ok(None) };
    Ok(Some(format!("$1${salt}${}", digest_crypt::md5(password, salt.as_bytes(), check)?)))
}

/// For a salt such as `$5$rounds=5000$letters`.
fn sha_crypt(password: &[u8], salt: &str, check: InterruptCheck<'_>) -> SqlResult<Option<String>> {
    let (kind, mut rest) = salt.split_at(3);
    let (mut rounds, mut option) = (USUAL_SHA_ROUNDS as u32, String::new());
    if let Some(given) = rest.strip_prefix("rounds=") {
        let given = given
            .split_once('$')
            .and_then(|(count, rest)| Some((count.parse::<u32>().ok()?, rest)));
        (rounds, rest) = given
            .ok_or_else(|| SqlError::new(sqlstate::SYNTAX_ERROR, "could not parse salt options"))?;
        rounds = rounds.clamp(*SHA_ROUNDS.start() as u32, *SHA_ROUNDS.end() as u32);
        option = format!("rounds={rounds}$");
    }

    let salt = salt_letters(rest, 16).filter(|salt| salt.bytes().all(|own| DIGITS.contains(&own)));
    let Some(salt) = salt else { return Ok(None) };
    let hash = match kind {
        "$5$" => digest_crypt::sha256(password, salt.as_bytes(), rounds, check)?,
        _ => digest_crypt::sha512(password, salt.as_bytes(), rounds, check)?,
    };
    Ok(Some(format!("{kind}{option}{salt}${hash}")))
}

/// The 6 of a salt that begins with `$2a$06$`; `None` if the salt has no valid cost.
fn cost_of(salt: &str) -> Option<u32> {
    let digits = salt.strip_prefix("$2a$")?.get(..3)?.strip_suffix('$')?;
    digits.parse::<u32>().ok().filter(|cost| COSTS.contains(&(*cost as i32)))
}

fn salt(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let invalid = |what: &str| invalid_parameter(format!("gen_salt: {what}"));
    match text_of(&args[0])?.to_lowercase().as_str() {
        "bf" => {}
        kind @ ("md5" | "des" | "xdes") => {
            let rounds = args.get(1).map(int4_of).transpose()?;
            return older_salt(kind, rounds, context.env.secret_u64())
                .ok_or_else(|| invalid("Incorrect number of rounds"));
        }
        kind @ ("sha256crypt" | "sha512crypt") => {
            let rounds = match args.get(1).map_or(Ok(0), int4_of)? {
                0 => USUAL_SHA_ROUNDS,
                rounds if SHA_ROUNDS.contains(&rounds) => rounds,
                _ => return Err(invalid("Incorrect number of rounds")),
            };
            let id = if kind == "sha256crypt" { 5 } else { 6 };
            let letters = [(); 2].map(|()| digits(context.env.secret_u64(), 8)).concat();
            return Ok(Datum::Text(format!("${id}$rounds={rounds}${letters}").into()));
        }
        _ => return Err(invalid("Unknown salt algorithm")),
    }

    // The cost is a power of two: each step doubles the time of a guess.
    let cost = args.get(1).map_or(Ok(COST), int4_of)?;
    if !COSTS.contains(&cost) {
        return Err(invalid("Incorrect number of rounds"));
    }

    // A salt must not be predictable, so `random()` is not good enough.
    let words = [context.env.secret_u64(), context.env.secret_u64()];
    let bytes: Vec<u8> = words.into_iter().flat_map(u64::to_le_bytes).collect();
    Ok(Datum::Text(format!("$2a${cost:02}${}", bcrypt::encode(&bytes)).into()))
}

fn older_salt(kind: &str, rounds: Option<i32>, random: u64) -> Option<Datum> {
    let salt = match (kind, rounds) {
        ("md5", None | Some(0 | 1000)) => format!("$1${}", digits(random, 8)),
        ("des", None | Some(0 | 25)) => digits(random, 2),
        ("xdes", None | Some(0)) => format!("_{}{}", digits(725, 4), digits(random, 4)),
        ("xdes", Some(rounds @ 1..=0xff_ffff)) if rounds % 2 == 1 => {
            format!("_{}{}", digits(rounds as u64, 4), digits(random, 4))
        }
        _ => return None,
    };
    Some(Datum::Text(salt.into()))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("pgcrypto.digest", &[BYTEA, TEXT], BYTEA, digest),
    Function::new("pgcrypto.hmac", &[BYTEA, BYTEA, TEXT], BYTEA, hmac),
    Function::new("pgcrypto.gen_random_bytes", &[INT4], BYTEA, random_bytes).volatile(),
    Function::new("pgcrypto.crypt", &[TEXT, TEXT], TEXT, crypt),
    Function::new("pgcrypto.gen_salt", &[TEXT], TEXT, salt).volatile(),
    Function::new("pgcrypto.gen_salt", &[TEXT, INT4], TEXT, salt).volatile(),
];

#[cfg(test)]
mod tests {
    use super::*;
    use const_hex::encode as hex;

    /// The first test of RFC 2202.
    #[test]
    fn keyed_digests_are_those_of_the_standard() {
        let keyed = Algorithm::Sha1.keyed(b"Hi There", &[0x0b; 20]);
        assert_eq!(hex(keyed), "b617318655057264e28bc0b6fb378c8ef146be00");
    }

    #[test]
    fn digests_are_those_of_the_standard() {
        let digest = |name: &str| hex(Algorithm::named(name).expect("a name").digest(b"abc"));
        assert_eq!(digest("SHA1"), "a9993e364706816aba3e25717850c26c9cd0d89d");
        assert_eq!(digest("md5"), "900150983cd24fb0d6963f7d28e17f72");
        assert!(Algorithm::named("sha3").is_err());
    }
}
