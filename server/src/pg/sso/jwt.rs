//! Verifies JSON Web Tokens. `jsonwebtoken` reads and validates them, and ring checks their signatures.

use super::SsoError;
use jsonwebtoken::crypto::{CryptoProvider, JwtVerifier, KeyUtils};
use jsonwebtoken::errors::{Error, ErrorKind};
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::signature::{Error as BadSignature, Verifier};
use jsonwebtoken::{Algorithm, AlgorithmFamily, DecodingKey, DecodingKeyKind, Header, Validation};
use ring::signature::{
    self, RsaParameters, RsaPublicKeyComponents, UnparsedPublicKey, VerificationAlgorithm,
};
use serde_json::Value;

/// By so much the provider's clock may be ahead. An expired token gets no such grace.
const SKEW_SECONDS: u64 = 60;

static RING: CryptoProvider = CryptoProvider {
    signer_factory: |_, _| Err(ErrorKind::UnsupportedAlgorithm.into()),
    verifier_factory: |algorithm, key| Ok(Box::new(RingVerifier(*algorithm, key.clone()))),
    key_utils: KeyUtils::new_unimplemented(),
};

/// A key that a provider has published.
pub(super) struct PublicKey {
    id: Option<String>,
    algorithm: Option<Algorithm>,
    key: DecodingKey,
}

impl PublicKey {
    /// `None` for a key of another use or of an unknown kind.
    pub(super) fn from_jwk(jwk: &Value) -> Option<PublicKey> {
        if jwk["use"].as_str().is_some_and(|purpose| purpose != "sig") {
            return None;
        }
        let algorithm = jwk["alg"].as_str().map(str::parse).transpose().ok()?;
        let jwk: Jwk = serde_json::from_value(jwk.clone()).ok()?;
        Some(PublicKey { key: DecodingKey::from_jwk(&jwk).ok()?, id: jwk.common.key_id, algorithm })
    }

    pub(super) fn fits(&self, header: &Header) -> bool {
        (header.kid.is_none() || header.kid == self.id)
            && self.key.family() == header.alg.family()
            && self.algorithm.is_none_or(|own| own == header.alg)
    }

    /// The claims of a token whose header it [fits](PublicKey::fits).
    pub(super) fn verify(
        &self,
        token: &str,
        header: &Header,
        issuer: &str,
        audiences: &[String],
    ) -> Result<Value, SsoError> {
        // Only the first call counts.
        let _ = RING.install_default();

        let mut validation = Validation::new(header.alg);
        validation.set_required_spec_claims(&["exp", "iss", "aud"]);
        validation.set_issuer(&[issuer]);
        validation.set_audience(audiences);
        validation.validate_nbf = true;
        validation.leeway = SKEW_SECONDS;
        validation.reject_tokens_expiring_in_less_than = SKEW_SECONDS + 1;
        Ok(jsonwebtoken::decode::<Value>(token, &self.key, &validation)?.claims)
    }
}

/// The header of a token, unless no public key can have signed it.
pub(super) fn header(token: &str) -> Result<Header, SsoError> {
    let header = jsonwebtoken::decode_header(token)?;
    if header.alg.family() == AlgorithmFamily::Hmac || header.crit.is_some() {
        return Err(Error::from(ErrorKind::InvalidAlgorithm).into());
    }
    Ok(header)
}

impl From<Error> for SsoError {
    fn from(error: Error) -> SsoError {
        // The other errors may quote what the client has sent, which may be a password.
        SsoError::Denied(match error.kind() {
            ErrorKind::ExpiredSignature => "the token has expired".into(),
            ErrorKind::ImmatureSignature => "the token is not valid yet".into(),
            ErrorKind::InvalidIssuer => "the token has another issuer".into(),
            ErrorKind::InvalidAudience => "the token has another audience".into(),
            ErrorKind::InvalidSignature => "the token's signature is wrong".into(),
            ErrorKind::InvalidAlgorithm => "the token's algorithm is not accepted".into(),
            ErrorKind::MissingRequiredClaim(name) => format!("the token lacks the claim {name}"),
            _ => "the token is no signed JWT".into(),
        })
    }
}

struct RingVerifier(Algorithm, DecodingKey);

impl JwtVerifier for RingVerifier {
    fn algorithm(&self) -> Algorithm {
        self.0
    }
}

impl Verifier<Vec<u8>> for RingVerifier {
    fn verify(&self, message: &[u8], signed: &Vec<u8>) -> Result<(), BadSignature> {
        let verdict = match self.1.kind() {
            DecodingKeyKind::RsaModulusExponent { n, e } => {
                // Some providers write a sign byte, which ring refuses.
                let key = RsaPublicKeyComponents {
                    n: n.strip_prefix(&[0]).unwrap_or(n),
                    e: e.as_slice(),
                };
                padding(self.0).map(|padding| key.verify(padding, message, signed))
            }
            DecodingKeyKind::SecretOrDer(point) => curve(self.0)
                .map(|curve| UnparsedPublicKey::new(curve, point).verify(message, signed)),
        };
        verdict.and_then(Result::ok).ok_or_else(BadSignature::new)
    }
}

fn padding(algorithm: Algorithm) -> Option<&'static RsaParameters> {
    match algorithm {
        Algorithm::RS256 => Some(&signature::RSA_PKCS1_2048_8192_SHA256),
        Algorithm::RS384 => Some(&signature::RSA_PKCS1_2048_8192_SHA384),
        Algorithm::RS512 => Some(&signature::RSA_PKCS1_2048_8192_SHA512),
        Algorithm::PS256 => Some(&signature::RSA_PSS_2048_8192_SHA256),
        Algorithm::PS384 => Some(&signature::RSA_PSS_2048_8192_SHA384),
        Algorithm::PS512 => Some(&signature::RSA_PSS_2048_8192_SHA512),
        _ => None,
    }
}

fn curve(algorithm: Algorithm) -> Option<&'static dyn VerificationAlgorithm> {
    match algorithm {
        Algorithm::ES256 => Some(&signature::ECDSA_P256_SHA256_FIXED),
        Algorithm::ES384 => Some(&signature::ECDSA_P384_SHA384_FIXED),
        Algorithm::EdDSA => Some(&signature::ED25519),
        _ => None,
    }
}
