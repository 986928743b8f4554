//! Keys of OpenPGP: those made of a password, and the subkeys for encryption, RSA or ElGamal.

use super::packet::{self, Reader, corrupt, number_of, packets, put_number};
use super::{Context, Options, cipher, cipher_of, random};
use crate::extension::cipher::failure;
use crypto_bigint::BoxedUint;
use crypto_bigint::modular::{BoxedMontyForm, BoxedMontyParams};
use ctutils::{Choice, CtEq, CtGt, CtSelect};
use sha1::digest::DynDigest;
use sha1::{Digest, Sha1};
use types::SqlResult;

pub(super) fn digest_named(name: &str) -> SqlResult<u8> {
    let all = [("md5", 1), ("sha1", 2), ("sha-1", 2), ("sha256", 8), ("sha384", 9), ("sha512", 10)];
    all.iter()
        .find(|(known, _)| *known == name)
        .map(|(_, number)| *number)
        .ok_or_else(|| failure("Unsupported digest algorithm"))
}

/// How a password becomes a key.
pub(super) struct StringToKey {
    /// 0: hashed, 1: with a salt, 3: repeatedly.
    mode: u8,
    digest: u8,
    salt: Vec<u8>,
    /// The bytes that are hashed, as a small float.
    count: Option<u8>,
}

fn count_of(coded: u8) -> usize {
    (16 + usize::from(coded & 15)) << ((coded >> 4) + 6)
}

impl StringToKey {
    pub(super) fn new(options: &Options, context: Context<'_, '_>) -> StringToKey {
        let count = (0..=u8::MAX)
            .find(|coded| count_of(*coded) >= options.count)
            .filter(|_| options.mode == 3);
        StringToKey {
            mode: options.mode,
            digest: options.digest,
            salt: random(if options.mode == 0 { 0 } else { 8 }, context),
            count,
        }
    }

    pub(super) fn read(rest: &mut Reader<'_>) -> SqlResult<StringToKey> {
        let &[mode @ (0 | 1 | 3), digest] = rest.take(2)? else { return Err(corrupt()) };
        let salt = rest.take(if mode == 0 { 0 } else { 8 })?.to_vec();
        Ok(StringToKey {
            mode,
            digest,
            salt,
            count: rest.take(usize::from(mode == 3))?.first().copied(),
        })
    }

    pub(super) fn bytes(&self) -> Vec<u8> {
        [&[self.mode, self.digest][..], &self.salt, self.count.as_slice()].concat()
    }

    pub(super) fn derive(
        &self,
        password: &[u8],
        length: usize,
        context: Context<'_, '_>,
    ) -> SqlResult<Vec<u8>> {
        let once = [&self.salt[..], password].concat();
        let (total, many) = (
            self.count.map_or(0, count_of).max(once.len()),
            once.repeat(1 + 4096 / once.len().max(1)),
        );
        let mut key = Vec::new();
        for zeros in 0..2 {
            let mut digest: Box<dyn DynDigest> = match self.digest {
                1 => Box::new(md5::Md5::new()),
                2 => Box::new(Sha1::new()),
                8 => Box::new(sha2::Sha256::new()),
                9 => Box::new(sha2::Sha384::new()),
                10 => Box::new(sha2::Sha512::new()),
                _ => return Err(failure("Unsupported digest algorithm")),
            };
            digest.update(&[0][..zeros]);
            for done in (0..total).step_by(many.len().max(1)).filter(|_| key.len() < length) {
                context.env.interrupted().map_or(Ok(()), Err)?;
                digest.update(&many[..many.len().min(total - done)]);
            }

            let mut part = vec![0; digest.output_size()];
            digest.finalize_into_reset(&mut part).map_err(|_| corrupt())?;
            key.extend(part);
        }
        key.truncate(length);
        Ok(key)
    }
}

const ELGAMAL: u8 = 16;

pub(super) struct Key {
    pub(super) id: Vec<u8>,
    algorithm: u8,
    /// The modulus, and then RSA's exponent, or ElGamal's generator and power.
    public: Vec<BoxedUint>,
    /// The secret exponent.
    secret: BoxedUint,
}

fn checksum(bytes: &[u8]) -> [u8; 2] {
    bytes.iter().fold(0u16, |sum, byte| sum.wrapping_add((*byte).into())).to_be_bytes()
}

impl Key {
    /// The one subkey that can encrypt, and its secret part if it has one.
    pub(super) fn for_encryption(all: &[(u8, Vec<u8>)]) -> SqlResult<(Key, Option<&[u8]>)> {
        let mut found = all.iter().filter(|(tag, body)| {
            matches!(*tag, packet::PUBLIC_SUBKEY | packet::SECRET_SUBKEY)
                && matches!(body[..], [4, _, _, _, _, 1 | 2 | ELGAMAL, ..])
        });
        let (tag, body) = found.next().ok_or_else(|| failure("No encryption key found"))?;
        if found.next().is_some() {
            return Err(failure("Several subkeys not supported"));
        }

        let (algorithm, mut rest) = (body[5], Reader(&body[6..]));
        let public = (0..if algorithm == ELGAMAL { 3 } else { 2 })
            .map(|_| rest.number())
            .collect::<SqlResult<Vec<_>>>()?;
        if public[0].bit_width_vartime() < 512 {
            return Err(failure("Public key too short"));
        }
        let own = &body[..body.len() - rest.0.len()];
        let id = Sha1::digest([&[0x99][..], &(own.len() as u16).to_be_bytes(), own].concat())[12..]
            .to_vec();
        Ok((
            Key { id, algorithm, public, secret: BoxedUint::zero() },
            (*tag == packet::SECRET_SUBKEY).then_some(rest.0),
        ))
    }

    /// A secret key with its password, or a public one.
    pub(super) fn of(
        bytes: &[u8],
        password: Option<&[u8]>,
        context: Context<'_, '_>,
    ) -> SqlResult<Key> {
        let all = packets(bytes)?;
        let (key, mut rest, password) = match (Key::for_encryption(&all)?, password) {
            ((key, None), None) => return Ok(key),
            ((_, None), Some(_)) => return Err(failure("Cannot decrypt with public key")),
            ((_, Some(_)), None) => return Err(failure("Refusing to encrypt with secret key")),
            ((key, Some(secret)), Some(password)) => (key, Reader(secret), password),
        };

        let (usage, mut plain) = (rest.length(1)?, rest.0.to_vec());
        if usage != 0 {
            if password.is_empty() {
                return Err(failure("Need password for secret key"));
            }
            let number = rest.take(1)?[0];
            let cipher = cipher(
                number,
                &StringToKey::read(&mut rest)?.derive(password, cipher_of(number)?.1, context)?,
            )?;
            let vector = rest.take(cipher.block_bytes)?;
            plain = rest.0.to_vec();
            cipher.feed_back(vector, &mut plain, true);
        }
        let (numbers, check) =
            plain.split_at(plain.len().saturating_sub(if usage == 254 { 20 } else { 2 }));
        if check != checksum(numbers) && check != &Sha1::digest(numbers)[..] {
            return Err(corrupt());
        }
        Ok(Key { secret: Reader(numbers).number()?, ..key })
    }

    /// The body of the packet with the key of a message.
    pub(super) fn seal(
        &self,
        cipher: u8,
        session: &[u8],
        context: Context<'_, '_>,
    ) -> SqlResult<Vec<u8>> {
        let (modulus, mut out) =
            (self.modulus()?, [&[3][..], &self.id, &[self.algorithm]].concat());
        let bytes = self.modulus_bytes();

        // As PKCS #1 pads it.
        let padding: Vec<u8> = std::iter::repeat_with(|| random(8, context))
            .take(bytes)
            .flatten()
            .filter(|byte| *byte != 0)
            .take(bytes - session.len() - 6)
            .collect();
        if padding.len() < 8 {
            return Err(failure("Failed to generate strong random bits"));
        }
        let plain =
            number_of(&[&[2][..], &padding, &[0, cipher], session, &checksum(session)].concat());
        let plain = residue(&plain, &modulus);
        if self.algorithm == ELGAMAL {
            let exponent = number_of(&random(bytes - 1, context));
            let power = |base| residue(base, &modulus).pow(&exponent);
            put_number(&power(&self.public[1]).retrieve(), &mut out);
            put_number(&(power(&self.public[2]) * plain).retrieve(), &mut out);
        } else {
            put_number(&plain.pow(&self.public[1]).retrieve(), &mut out);
        }
        Ok(out)
    }

    /// The number of the cipher and the key in such a body; `None` if it is for another key.
    pub(super) fn open(&self, body: &[u8]) -> SqlResult<Option<(u8, Vec<u8>)>> {
        let (modulus, mut rest) = (self.modulus()?, Reader(body));
        let id = &rest.take(10)?[1..9];
        if id != self.id && id != [0; 8] {
            return Ok(None);
        }
        let mut plain = residue(&rest.number()?, &modulus).pow(&self.secret);
        if self.algorithm == ELGAMAL {
            let inverse = plain.invert().into_option().ok_or_else(corrupt)?;
            plain = inverse * residue(&rest.number()?, &modulus);
        }

        let plain = plain.retrieve().to_be_bytes();
        match unpad(&plain[plain.len() - self.modulus_bytes()..]) {
            Some([cipher, key @ ..]) => Ok(Some((*cipher, key.to_vec()))),
            _ => Err(failure("Wrong key")),
        }
    }

    fn modulus(&self) -> SqlResult<BoxedMontyParams> {
        let odd = self.public[0].to_odd().into_option();
        odd.map(BoxedMontyParams::new_vartime).ok_or_else(|| failure("Math operation failed"))
    }

    fn modulus_bytes(&self) -> usize {
        self.public[0].bit_width_vartime().div_ceil(8) as usize
    }
}

fn residue(number: &BoxedUint, modulus: &BoxedMontyParams) -> BoxedMontyForm {
    BoxedMontyForm::new(number.rem(modulus.modulus().as_nz_ref()), modulus)
}

/// The cipher and key of `0 | 2 | padding | 0 | cipher | key | checksum`. All faults take the same time:
/// whoever can tell bad padding from a bad checksum can decrypt (Bleichenbacher's attack).
fn unpad(block: &[u8]) -> Option<&[u8]> {
    let [zero, kind, body @ .., high, low] = block else { return None };
    let (mut is_message, mut is_key) = (Choice::FALSE, Choice::FALSE);
    let (mut start, mut sum) = (0u32, 0u16);
    for byte in body {
        sum = sum.wrapping_add(0u16.ct_select(&u16::from(*byte), is_key));
        start = start.wrapping_add(1u32.ct_select(&0, is_message));
        is_key = is_message;
        is_message |= byte.ct_eq(&0u8);
    }

    let is_padded = zero.ct_eq(&0u8) & kind.ct_eq(&2u8) & start.ct_gt(&8u32) & is_key;
    let is_valid = is_padded & sum.ct_eq(&u16::from_be_bytes([*high, *low]));
    is_valid.to_bool().then(|| &body[start as usize..])
}
