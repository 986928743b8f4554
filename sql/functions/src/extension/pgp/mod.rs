//! pgcrypto's OpenPGP (RFC 4880): messages under a password or a public key.
//!
//! The crates for OpenPGP lack ElGamal, with which pgcrypto's manual makes keys, or need a library of the system.

mod armor;
mod key;
mod packet;

use super::cipher::{CIPHERS, Cipher, failure};
use crate::native::{bytes_of, text, text_of};
use crate::{EvalContext, Function};
use key::{Key, StringToKey};
use packet::{Reader, corrupt, packets, put};
use sha1::{Digest, Sha1};
use types::oid::*;
use types::{Datum, SqlResult};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// What a message may unpack to.
const PLAIN_BYTES_MAX: usize = 1 << 28;

/// The head of the packet that detects changes.
const CHECK: [u8; 2] = [0xd3, 0x14];

fn random(count: usize, context: Context<'_, '_>) -> Vec<u8> {
    std::iter::repeat_with(|| context.env.secret_u64().to_le_bytes())
        .flatten()
        .take(count)
        .collect()
}

/// The name and the bytes of a key.
fn cipher_of(number: u8) -> SqlResult<(&'static str, usize)> {
    CIPHERS.iter().find(|own| own.0 == number).map(|own| (own.1, own.2)).ok_or_else(corrupt)
}

fn cipher(number: u8, key: &[u8]) -> SqlResult<Cipher> {
    Cipher::new(cipher_of(number)?.0, key).ok_or_else(corrupt)
}

struct Options {
    cipher: u8,
    key_cipher: Option<u8>,
    digest: u8,
    mode: u8,
    count: usize,
    compression: u8,
    level: u8,
    converts_lines: bool,
    is_checked: bool,
    has_session_key: bool,
    is_unicode: bool,
}

impl Options {
    /// Of `compress-algo=1, cipher-algo=aes256`.
    fn of(text: &str) -> SqlResult<Options> {
        let mut own = Options {
            cipher: 7,
            key_cipher: None,
            digest: 2,
            mode: 3,
            count: 65_536,
            compression: 0,
            level: 6,
            converts_lines: false,
            is_checked: true,
            has_session_key: false,
            is_unicode: false,
        };

        let illegal = || failure("Illegal argument to function");
        for option in
            text.to_ascii_lowercase().split(',').filter(|option| !option.trim().is_empty())
        {
            let (name, value) = option
                .split_once('=')
                .map(|(name, value)| (name.trim(), value.trim()))
                .ok_or_else(illegal)?;
            let number = |least: usize, most: usize| {
                value
                    .parse()
                    .ok()
                    .filter(|number| (least..=most).contains(number))
                    .ok_or_else(illegal)
            };
            let named = || {
                let value = [("aes", "aes128"), ("blowfish", "bf")]
                    .iter()
                    .find(|(other, _)| *other == value)
                    .map_or(value, |(_, own)| own);
                CIPHERS
                    .iter()
                    .find(|own| own.1 == value)
                    .map(|own| own.0)
                    .ok_or_else(|| failure("Unsupported cipher algorithm"))
            };
            match name {
                "cipher-algo" => own.cipher = named()?,
                "s2k-cipher-algo" => own.key_cipher = Some(named()?),
                "s2k-digest-algo" => own.digest = key::digest_named(value)?,
                "s2k-mode" if value != "2" => own.mode = number(0, 3)? as u8,
                "s2k-count" => own.count = number(1024, 65_011_712)?,
                "compress-algo" => own.compression = number(0, 2)? as u8,
                "compress-level" => own.level = number(0, 9)? as u8,
                "convert-crlf" => own.converts_lines = number(0, 1)? == 1,
                "disable-mdc" => own.is_checked = number(0, 1)? == 0,
                "sess-key" => own.has_session_key = number(0, 1)? == 1,
                "unicode-mode" => own.is_unicode = number(0, 1)? == 1,
                _ => return Err(illegal()),
            }
        }
        Ok(own)
    }
}

/// The data, the password or the public key, the options, whether the data is text, and whether the key is public.
fn encrypt(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let (options, secret, mut out) =
        (Options::of(text_of(&args[2])?)?, bytes_of(&args[1])?, Vec::new());
    let mut session = random(cipher_of(options.cipher)?.1, context);
    if matches!(args[4], Datum::Bool(true)) {
        put(
            packet::PUBLIC_SESSION_KEY,
            &Key::of(secret, None, context)?.seal(options.cipher, &session, context)?,
            &mut out,
        );
    } else {
        let number =
            options.key_cipher.filter(|_| options.has_session_key).unwrap_or(options.cipher);
        let derivation = StringToKey::new(&options, context);
        let (key, mut sealed) =
            (derivation.derive(secret, cipher_of(number)?.1, context)?, Vec::new());
        if options.has_session_key {
            sealed = [&[options.cipher][..], &session].concat();
            cipher(number, &key)?.feed_back(&[], &mut sealed, false);
        } else {
            session = key;
        }
        put(
            packet::SESSION_KEY,
            &[&[4, number][..], &derivation.bytes(), &sealed].concat(),
            &mut out,
        );
    }

    // A random block, whose last two bytes are repeated, stands in the place of an initial vector.
    let cipher = cipher(options.cipher, &session)?;
    let (size, mut data) = (cipher.block_bytes, random(cipher.block_bytes, context));
    data.extend_from_within(size - 2..);
    data.extend(content(bytes_of(&args[0])?, matches!(args[3], Datum::Bool(true)), &options));
    if options.is_checked {
        data.extend(CHECK);
        data.extend(Sha1::digest(&data));
        cipher.feed_back(&[], &mut data, false);
        put(packet::CHECKED_DATA, &[&[1][..], &data].concat(), &mut out);
    } else {
        let (head, rest) = data.split_at_mut(size + 2);
        cipher.feed_back(&[], head, false);
        cipher.feed_back(&head[2..], rest, false);
        put(packet::DATA, &data, &mut out);
    }
    Ok(Datum::Bytea(out.into()))
}

/// The packet with the data, without a name and a time.
fn content(data: &[u8], is_text: bool, options: &Options) -> Vec<u8> {
    let mut literal = vec![
        if !is_text {
            b'b'
        } else if options.is_unicode {
            b'u'
        } else {
            b't'
        },
        0,
        0,
        0,
        0,
        0,
    ];
    for byte in data {
        literal.extend(
            (*byte == b'\n' && is_text && options.converts_lines)
                .then_some(b'\r')
                .into_iter()
                .chain([*byte]),
        );
    }
    let (mut plain, mut out) = (Vec::new(), Vec::new());
    put(packet::LITERAL, &literal, &mut plain);

    let packed = match options.compression {
        0 => return plain,
        1 => miniz_oxide::deflate::compress_to_vec(&plain, options.level),
        _ => miniz_oxide::deflate::compress_to_vec_zlib(&plain, options.level),
    };
    put(packet::COMPRESSED, &[&[options.compression][..], &packed].concat(), &mut out);
    out
}

/// The message, the password, the options, whether text is wanted, and the secret key or NULL.
fn decrypt(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let (options, password) = (Options::of(text_of(&args[2])?)?, bytes_of(&args[1])?);
    let key =
        bytes_of(&args[4]).ok().map(|key| Key::of(key, Some(password), context)).transpose()?;

    let mut session: Option<(u8, Vec<u8>)> = None;
    for (tag, body) in packets(bytes_of(&args[0])?)? {
        match (tag, &key) {
            (packet::SESSION_KEY, None) => {
                session = Some(open_with_password(&body, password, context)?)
            }
            (packet::PUBLIC_SESSION_KEY, Some(key)) if session.is_none() => {
                session = key.open(&body)?
            }
            (packet::DATA | packet::CHECKED_DATA, _) => {
                let (number, session) = session
                    .ok_or_else(|| if key.is_some() { failure("Wrong key") } else { corrupt() })?;
                let plain = open(&cipher(number, &session)?, body, tag == packet::CHECKED_DATA)?;
                return literal(&plain, matches!(args[3], Datum::Bool(true)), &options, true);
            }
            _ => {}
        }
    }
    Err(corrupt())
}

/// The number of the cipher for the data, and its key.
fn open_with_password(
    body: &[u8],
    password: &[u8],
    context: Context<'_, '_>,
) -> SqlResult<(u8, Vec<u8>)> {
    let mut rest = Reader(body);
    let &[4, number] = rest.take(2)? else { return Err(corrupt()) };
    let key = StringToKey::read(&mut rest)?.derive(password, cipher_of(number)?.1, context)?;
    let mut sealed = rest.0.to_vec();
    cipher(number, &key)?.feed_back(&[], &mut sealed, true);
    Ok(sealed.split_first().map_or((number, key), |(number, key)| (*number, key.to_vec())))
}

fn open(cipher: &Cipher, mut data: Vec<u8>, is_checked: bool) -> SqlResult<Vec<u8>> {
    let size = cipher.block_bytes;
    if data.len() < size + if is_checked { 25 } else { 2 } || (is_checked && data.remove(0) != 1) {
        return Err(corrupt());
    }

    if is_checked {
        cipher.feed_back(&[], &mut data, true);
        let digest = data.split_off(data.len() - 20);
        if Sha1::digest(&data)[..] != digest || data.split_off(data.len() - 2) != CHECK {
            return Err(corrupt());
        }
    } else {
        let (head, rest) = data.split_at_mut(size + 2);
        cipher.feed_back(&head[2..], rest, true);
        cipher.feed_back(&[], head, true);
    }
    if data[size - 2..size] == data[size..size + 2] {
        Ok(data.split_off(size + 2))
    } else {
        Err(corrupt())
    }
}

fn literal(
    plain: &[u8],
    is_text: bool,
    options: &Options,
    may_be_packed: bool,
) -> SqlResult<Datum> {
    use miniz_oxide::inflate::{decompress_to_vec_with_limit, decompress_to_vec_zlib_with_limit};
    let found = packets(plain)?
        .into_iter()
        .find(|(tag, _)| matches!(*tag, packet::LITERAL | packet::COMPRESSED));
    let (kind, data) = match found.as_ref().map(|(tag, body)| (*tag, &body[..])) {
        Some((packet::COMPRESSED, [algorithm, packed @ ..])) if may_be_packed => {
            let plain = match algorithm {
                0 => Ok(packed.to_vec()),
                1 => decompress_to_vec_with_limit(packed, PLAIN_BYTES_MAX),
                2 => decompress_to_vec_zlib_with_limit(packed, PLAIN_BYTES_MAX),
                _ => return Err(failure("Unsupported compression algorithm")),
            };
            return literal(&plain.map_err(|_| corrupt())?, is_text, options, false);
        }
        Some((packet::LITERAL, [kind, name, rest @ ..])) => {
            (*kind, rest.get(usize::from(*name) + 4..).ok_or_else(corrupt)?)
        }
        _ => return Err(corrupt()),
    };

    if is_text && kind == b'b' {
        return Err(failure("Not text data"));
    }
    let is_kept = |(at, _): &(usize, &u8)| {
        !(is_text && options.converts_lines && data[*at..].starts_with(b"\r\n"))
    };
    Ok(Datum::Bytea(data.iter().enumerate().filter(is_kept).map(|(_, byte)| *byte).collect()))
}

fn key_id(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let all = packets(bytes_of(&args[0])?)?;
    match all.first().map(|(tag, body)| (*tag, body.get(1..9).unwrap_or_default())) {
        Some((packet::SESSION_KEY, _)) => text("SYMKEY"),
        Some((packet::PUBLIC_SESSION_KEY, [0, 0, 0, 0, 0, 0, 0, 0])) => text("ANYKEY"),
        Some((packet::PUBLIC_SESSION_KEY, id)) => text(const_hex::encode_upper(id)),
        _ => text(const_hex::encode_upper(Key::for_encryption(&all)?.0.id)),
    }
}

const MESSAGES: &[Function] = &[
    Function::new("pgcrypto.pgp_encrypt", &[BYTEA, BYTEA, TEXT, BOOL, BOOL], BYTEA, encrypt)
        .volatile(),
    Function::new(
        "pgcrypto.pgp_decrypt",
        &[BYTEA, BYTEA, TEXT, BOOL, BYTEA],
        BYTEA,
        |args, context| {
            if args[..4].iter().any(|arg| matches!(arg, Datum::Null)) {
                Ok(Datum::Null)
            } else {
                decrypt(args, context)
            }
        },
    )
    .null_aware(),
    Function::new("pgcrypto.pgp_key_id", &[BYTEA], TEXT, key_id),
];

pub(super) const FUNCTIONS: [&[Function]; 2] = [MESSAGES, armor::FUNCTIONS];
