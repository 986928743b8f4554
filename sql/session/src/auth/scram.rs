//! Passwords as SCRAM-SHA-256 keeps and checks them (RFC 5802, RFC 7677).
//!
//! ```text
//! SCRAM-SHA-256$4096:salt$StoredKey:ServerKey      what pg_authid keeps: no password can be read from it
//!
//! client  n,,n=,r=nonce
//! server  r=nonce+own,s=salt,i=4096
//! client  c=biws,r=nonce+own,p=proof               proves that it knows the password
//! server  v=signature                              proves that it knows the verifier
//! ```

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ctutils::CtEq;
use hmac::{Hmac, KeyInit, Mac};
use pbkdf2::pbkdf2_hmac_array;
use sha2::{Digest, Sha256};

/// The name of the method.
pub const MECHANISM: &str = "SCRAM-SHA-256";
/// The same with channel binding: the proof covers the certificate that the client has seen.
pub const MECHANISM_PLUS: &str = "SCRAM-SHA-256-PLUS";

const BOUND_HEADER: &str = "p=tls-server-end-point,,";

/// What became of channel binding when the client chose its mechanism.
#[derive(Clone, Copy, Debug)]
pub enum Binding<'a> {
    NotOffered,
    Declined,
    /// With the digest of the server's certificate.
    Chosen(&'a [u8]),
}

/// One client that proves its password. A role without a password, or one that does not exist, goes
/// through the same steps and fails at the end, so that no client learns which roles there are.
pub struct Exchange {
    verifier: Verifier,
    is_known: bool,
    /// What both sides have said so far, as it is signed.
    signed: String,
    nonce: String,
    /// The header of the client's first message and the data of the binding, which the last one repeats.
    header: String,
    is_bound: bool,
}

/// Why an exchange ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failure {
    /// The client does not follow the protocol; what is wrong.
    Malformed(&'static str),
    /// The proof is wrong.
    WrongPassword,
    /// The client could bind the channel, but somebody has taken the offer out of the server's message.
    Downgrade,
    /// The client has seen another certificate than the server's.
    WrongBinding,
}

impl Exchange {
    /// Reads the client's first message; the answer to it. `stored`: what is kept of the password.
    /// `nonce` has to be new and hard to guess; `seed` is a secret of the server, the same for every
    /// attempt, from which names without a password get a salt that looks like any other.
    pub fn begin(
        stored: Option<&str>,
        user: &str,
        first: &[u8],
        binding: Binding<'_>,
        nonce: &[u8],
        seed: &[u8],
    ) -> Result<(Exchange, String), Failure> {
        let (header, bare, theirs) = first_message(text(first)?, binding)?;

        let known = stored.and_then(Verifier::parse);
        let is_known = known.is_some();

        let verifier = known.unwrap_or_else(|| unknown_verifier(user, seed));

        // Both sides have chosen a part of it, so no earlier exchange can be played again.
        let nonce = format!("{theirs}{}", STANDARD.encode(nonce));
        let answer =
            format!("r={nonce},s={},i={}", STANDARD.encode(&verifier.salt), verifier.iterations);

        // The proofs sign all messages, so none of them can be changed on the way.
        let signed = format!("{bare},{answer}");
        let (data, is_bound) = match binding {
            Binding::Chosen(data) => (data, true),
            Binding::NotOffered | Binding::Declined => (&[][..], false),
        };
        let header = STANDARD.encode([header.as_bytes(), data].concat());
        Ok((Exchange { verifier, is_known, signed, nonce, header, is_bound }, answer))
    }

    /// Reads the client's last message; the answer to it if the password is right.
    pub fn finish(self, last: &[u8]) -> Result<String, Failure> {
        let last = text(last)?;
        let Some((without_proof, proof)) = last.rsplit_once(",p=") else {
            return Err(Failure::Malformed("the last message has no proof"));
        };

        // The message repeats what was said before, so a change on the way is noticed.
        let mut fields = without_proof.split(',');
        let header = next_value(&mut fields, "c=");
        let nonce = next_value(&mut fields, "r=");
        if header != Some(&self.header) {
            return Err(match self.is_bound {
                true => Failure::WrongBinding,
                false => Failure::Malformed("the channel binding has changed"),
            });
        }
        if nonce != Some(&self.nonce) {
            return Err(Failure::Malformed("the nonce is not that of this exchange"));
        }

        let proof: Option<Hash> =
            STANDARD.decode(proof).ok().and_then(|proof| proof.try_into().ok());
        let Some(proof) = proof else { return Err(Failure::Malformed("the proof is malformed")) };

        let signed = format!("{},{without_proof}", self.signed);
        let signature = hmac(&self.verifier.stored_key, &[signed.as_bytes()]);

        // The client has sent its key, hidden by the signature. Only the key's hash is kept here.
        let key: Hash = Sha256::digest(xor(proof, signature)).into();
        let is_right = key.ct_eq(&self.verifier.stored_key).to_bool();

        // An unknown role fails as late as a wrong password, so the client cannot tell them apart.
        if !is_right || !self.is_known {
            return Err(Failure::WrongPassword);
        }

        // With this the client sees that the server knows the password, too.
        let signature = hmac(&self.verifier.server_key, &[signed.as_bytes()]);
        Ok(format!("v={}", STANDARD.encode(signature)))
    }
}

fn text(message: &[u8]) -> Result<&str, Failure> {
    std::str::from_utf8(message).map_err(|_| Failure::Malformed("the message is not UTF-8"))
}

/// The header, the rest, and the client's part of the nonce.
fn first_message<'m>(
    first: &'m str,
    binding: Binding<'_>,
) -> Result<(&'static str, &'m str, &'m str), Failure> {
    let (header, bare) = split_header(first, binding)?;

    let mut fields = bare.split(',');
    let is_name = fields.next().is_some_and(|field| field.starts_with("n="));
    let theirs = next_value(&mut fields, "r=");
    let Some(theirs) = theirs.filter(|nonce| is_name && !nonce.is_empty()) else {
        return Err(Failure::Malformed("the first message has no name or nonce"));
    };
    Ok((header, bare, theirs))
}

/// The header of the client's first message, and the rest.
fn split_header<'m>(
    first: &'m str,
    binding: Binding<'_>,
) -> Result<(&'static str, &'m str), Failure> {
    // `n`: the client has no channel binding. `y`: it has one, and believes that the server has
    // none.
    let header = ["n,,", "y,,", BOUND_HEADER].into_iter().find(|header| first.starts_with(header));
    let Some(header) = header else {
        return Err(Failure::Malformed(
            "the header or its type of channel binding is not supported",
        ));
    };

    match (header == BOUND_HEADER, binding) {
        (true, Binding::NotOffered | Binding::Declined) | (false, Binding::Chosen(_)) => {
            Err(Failure::Malformed("the channel binding does not fit the selected mechanism"))
        }
        (false, Binding::Declined) if header == "y,," => Err(Failure::Downgrade),
        _ => Ok((header, &first[header.len()..])),
    }
}

/// What the next field of a message has behind this prefix.
fn next_value<'m>(fields: &mut impl Iterator<Item = &'m str>, prefix: &str) -> Option<&'m str> {
    fields.next()?.strip_prefix(prefix)
}

/// The exchange goes on for names without a password, so that it does not tell which roles there
/// are.
fn unknown_verifier(user: &str, seed: &[u8]) -> Verifier {
    let salt = hmac(seed, &[user.as_bytes()]);
    let keys = (hmac(seed, &[b"stored"]), hmac(seed, &[b"server"]));
    Verifier {
        iterations: ITERATIONS,
        salt: salt[..16].to_vec(),
        stored_key: keys.0,
        server_key: keys.1,
    }
}

// What is stored of a password, and the computations over it.

/// How often a password is hashed.
pub const ITERATIONS: u32 = 4096;

/// The most that the server computes, since hashing cannot be interrupted.
pub(crate) const ITERATIONS_MAX: u32 = 1_000_000;

type Hash = [u8; 32];

/// What is kept of a password.
#[derive(Clone, Debug, PartialEq)]
struct Verifier {
    iterations: u32,
    salt: Vec<u8>,
    stored_key: Hash,
    server_key: Hash,
}

/// The text that is kept of a password.
pub fn verifier(password: &str, salt: &[u8]) -> String {
    verifier_with(password, salt, ITERATIONS)
}

/// The same with the count of `scram_iterations`.
pub fn verifier_with(password: &str, salt: &[u8], iterations: u32) -> String {
    let verifier = Verifier::new(password, salt, iterations);
    let encode = |bytes: &[u8]| STANDARD.encode(bytes);
    format!(
        "{MECHANISM}${iterations}:{}${}:{}",
        encode(salt),
        encode(&verifier.stored_key),
        encode(&verifier.server_key)
    )
}

/// True for a text that was made by [`verifier`], here or by PostgreSQL.
pub fn is_verifier(text: &str) -> bool {
    Verifier::parse(text).is_some()
}

/// True if a text was made of this password.
pub fn is_verifier_of(text: &str, password: &str) -> bool {
    Verifier::parse(text)
        .filter(|known| known.iterations <= ITERATIONS_MAX)
        .is_some_and(|known| known == Verifier::new(password, &known.salt, known.iterations))
}

impl Verifier {
    fn new(password: &str, salt: &[u8], iterations: u32) -> Verifier {
        // As PostgreSQL does, a password that the preparation refuses is taken as it is.
        let prepared = stringprep::saslprep(password).unwrap_or(password.into());
        let salted: Hash = pbkdf2_hmac_array::<Sha256, 32>(prepared.as_bytes(), salt, iterations);
        Verifier {
            iterations,
            salt: salt.to_vec(),
            stored_key: Sha256::digest(hmac(&salted, &[b"Client Key"])).into(),
            server_key: hmac(&salted, &[b"Server Key"]),
        }
    }

    fn parse(text: &str) -> Option<Verifier> {
        // PostgreSQL keeps `SCRAM-SHA-256$iterations:salt$stored key:server key`.
        let mut parts = text.strip_prefix(MECHANISM)?.strip_prefix('$')?.split('$');
        let (first, second) = (parts.next()?, parts.next()?);
        let ((iterations, salt), (stored_key, server_key)) =
            (first.split_once(':')?, second.split_once(':')?);

        let key = |text: &str| -> Option<Hash> { STANDARD.decode(text).ok()?.try_into().ok() };
        parts.next().is_none().then_some(Verifier {
            iterations: iterations.parse().ok()?,
            salt: STANDARD.decode(salt).ok()?,
            stored_key: key(stored_key)?,
            server_key: key(server_key)?,
        })
    }
}

fn hmac(key: &[u8], message: &[&[u8]]) -> Hash {
    let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes a key of any length");
    message.iter().for_each(|part| mac.update(part));
    mac.finalize().into_bytes().into()
}

fn xor(a: Hash, b: Hash) -> Hash {
    std::array::from_fn(|at| a[at] ^ b[at])
}

#[cfg(test)]
mod tests {
    use super::*;
    use super::{is_verifier, verifier};

    /// The example of RFC 7677.
    #[test]
    fn the_example_of_the_standard_is_accepted() {
        let salt = STANDARD.decode("W22ZaJ0SNY7soEsUEjb6gQ==").unwrap();
        let stored = verifier("pencil", &salt);
        assert!(is_verifier(&stored) && !is_verifier("pencil"));
        let parsed = Verifier::parse(&stored).unwrap();
        let begun = Exchange {
            verifier: parsed,
            is_known: true,
            signed:
                "n=user,r=rOprNGfwEbeRWgbNEkqO,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$\
                 k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"
                    .into(),
            nonce: "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0".into(),
            header: "biws".into(),
            is_bound: false,
        };
        let last = "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,\
                    p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
        assert_eq!(
            begun.finish(last.as_bytes()),
            Ok("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=".into())
        );
    }

    #[test]
    fn who_has_no_password_gets_as_far_as_who_has_the_wrong_one() {
        let first = b"n,,n=,r=abc";
        for stored in [None, Some(verifier("right", b"salt"))] {
            let begun = Exchange::begin(
                stored.as_deref(),
                "u",
                first,
                Binding::NotOffered,
                b"nonce",
                b"seed",
            );
            let (exchange, answer) = begun.unwrap();
            assert!(answer.starts_with("r=abcbm9uY2U=,s="));
            let proof = STANDARD.encode([7u8; 32]);
            let last = format!("c=biws,r=abcbm9uY2U=,p={proof}");
            assert_eq!(exchange.finish(last.as_bytes()), Err(Failure::WrongPassword));
        }
    }

    #[test]
    fn the_header_must_fit_the_offer_and_the_choice() {
        let outcome = |header: &str, binding| {
            let first = format!("{header}n=,r=a");
            match Exchange::begin(None, "u", first.as_bytes(), binding, b"n", b"s") {
                Ok(_) => "begun",
                Err(Failure::Downgrade) => "downgrade",
                Err(_) => "malformed",
            }
        };
        for (binding, expected) in [
            (Binding::NotOffered, ["begun", "begun", "malformed"]),
            (Binding::Declined, ["begun", "downgrade", "malformed"]),
            (Binding::Chosen(b"digest"), ["malformed", "malformed", "begun"]),
        ] {
            assert_eq!(["n,,", "y,,", BOUND_HEADER].map(|h| outcome(h, binding)), expected);
        }
    }

    #[test]
    fn a_client_that_has_seen_another_certificate_fails_before_its_proof_counts() {
        for (seen, expected) in [("own", Failure::WrongPassword), ("other", Failure::WrongBinding)]
        {
            let first = format!("{BOUND_HEADER}n=,r=a");
            let binding = Binding::Chosen(b"own");
            let begun = Exchange::begin(None, "u", first.as_bytes(), binding, b"", b"s");
            let bound = STANDARD.encode(format!("{BOUND_HEADER}{seen}"));
            let last = format!("c={bound},r=a,p={}", STANDARD.encode([7u8; 32]));
            assert_eq!(begun.unwrap().0.finish(last.as_bytes()), Err(expected));
        }
    }

    #[test]
    fn what_is_malformed_is_refused() {
        let begin =
            |first: &[u8]| Exchange::begin(None, "u", first, Binding::NotOffered, b"n", b"s").err();
        for first in ["", "p=tls-unique,,n=,r=a", "n,,r=a", "n,,n=,r=", "n,,n="] {
            assert!(matches!(begin(first.as_bytes()), Some(Failure::Malformed(_))), "{first}");
        }
        assert!(begin(&[0xff]).is_some());
    }
}
