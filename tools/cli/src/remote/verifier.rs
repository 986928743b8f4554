//! Checks a server's certificate as libpq does.
//!
//! `webpki` refuses three things that the recipes in PostgreSQL's manual produce: certificates of X.509 version 1, a
//! self-signed one that is its own root, and a host that is named only in the common name. All others go through it.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::{
    WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature_with_raw_key,
};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use std::net::IpAddr;
use x509_parser::prelude::{FromDer, GeneralName, ParsedExtension, X509Certificate, X509Version};

/// Most authorities between a certificate of version 1 and its root.
const INTERMEDIATES_MAX: u32 = 6;

/// The chain is checked whenever there are authorities.
#[derive(Debug)]
pub(super) struct Verifier {
    pub(super) roots: Option<(RootCertStore, Vec<CertificateDer<'static>>)>,
    pub(super) checks_name: bool,
    pub(super) algorithms: WebPkiSupportedAlgorithms,
}

fn parse(der: &[u8]) -> Result<X509Certificate<'_>, Error> {
    Ok(X509Certificate::from_der(der).map_err(|_| CertificateError::BadEncoding)?.1)
}

fn parse_all<'a>(all: &'a [CertificateDer<'_>]) -> Result<Vec<X509Certificate<'a>>, Error> {
    all.iter().map(|der| parse(der)).collect()
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        der: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let Some((store, trusted)) = &self.roots else {
            return Ok(ServerCertVerified::assertion());
        };
        let (own, sent, roots) = (parse(der)?, parse_all(intermediates)?, parse_all(trusted)?);
        check_time(&own, now)?;

        let is_root =
            own.subject() == own.issuer() && trusted.iter().any(|root| root[..] == der[..]);
        match own.version() {
            _ if is_root => {}
            X509Version::V1 => check_chain(&own, &sent, &roots, now)?,
            _ => {
                let parsed = ParsedCertificate::try_from(der)?;
                verify_server_cert_signed_by_trust_anchor(
                    &parsed,
                    store,
                    intermediates,
                    now,
                    self.algorithms.all,
                )?;
            }
        }

        // Name constraints have been applied only to the alternative names.
        let is_unconstrained =
            sent.iter().chain(&roots).all(|ca| matches!(ca.name_constraints(), Ok(None)));
        match !self.checks_name || names_host(&own, &name.to_str(), is_unconstrained) {
            true => Ok(ServerCertVerified::assertion()),
            false => Err(CertificateError::NotValidForName.into()),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        der: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let own = parse(der)?;
        if own.version() != X509Version::V1 {
            return verify_tls12_signature(message, der, signed, &self.algorithms);
        }

        let key = &own.public_key().subject_public_key.data;
        let schemes = self.algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signed.scheme);
        let mut algorithms = schemes.flat_map(|(_, algorithms)| algorithms.iter());
        match algorithms
            .any(|algorithm| algorithm.verify_signature(key, message, signed.signature()).is_ok())
        {
            true => Ok(HandshakeSignatureValid::assertion()),
            false => Err(CertificateError::BadSignature.into()),
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        der: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = parse(der)?.public_key().raw.to_vec();
        verify_tls13_signature_with_raw_key(message, &key.into(), signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

fn check_time(certificate: &X509Certificate<'_>, now: UnixTime) -> Result<(), CertificateError> {
    match now.as_secs() as i64 {
        now if now < certificate.validity().not_before.timestamp() => {
            Err(CertificateError::NotValidYet)
        }
        now if now > certificate.validity().not_after.timestamp() => Err(CertificateError::Expired),
        _ => Ok(()),
    }
}

/// Follows the issuers of a certificate of version 1 up to a root.
fn check_chain<'a>(
    mut own: &'a X509Certificate<'a>,
    intermediates: &'a [X509Certificate<'a>],
    roots: &[X509Certificate<'a>],
    now: UnixTime,
) -> Result<(), CertificateError> {
    for depth in 0..=INTERMEDIATES_MAX {
        let algorithm = own.signature_algorithm.algorithm.to_id_string();
        let is_sha1 = ["1.2.840.113549.1.1.5", "1.3.14.3.2.29"].contains(&algorithm.as_str());
        let has_signed = |issuer: &X509Certificate<'a>| {
            !is_sha1
                && issuer.subject() == own.issuer()
                && may_sign(issuer, depth)
                && check_time(issuer, now).is_ok()
                && own.verify_signature(Some(issuer.public_key())).is_ok()
        };

        if roots.iter().any(has_signed) {
            return Ok(());
        }
        let issuer = intermediates.iter().find(|issuer| issuer.is_ca() && has_signed(issuer));
        own = issuer.ok_or(CertificateError::UnknownIssuer)?;
    }
    Err(CertificateError::UnknownIssuer)
}

/// False if an extension forbids so many authorities and a server below it, or is not understood.
fn may_sign(issuer: &X509Certificate<'_>, depth: u32) -> bool {
    issuer.extensions().iter().all(|extension| match extension.parsed_extension() {
        ParsedExtension::BasicConstraints(own) => {
            own.ca && own.path_len_constraint.is_none_or(|most| depth <= most)
        }
        ParsedExtension::KeyUsage(usage) => usage.key_cert_sign(),
        ParsedExtension::ExtendedKeyUsage(usage) => usage.server_auth,
        ParsedExtension::NameConstraints(_) | ParsedExtension::ParseError { .. } => false,
        _ => !extension.critical,
    })
}

/// The common name counts only without an alternative name of the host's kind.
fn names_host(certificate: &X509Certificate<'_>, host: &str, is_unconstrained: bool) -> bool {
    let Ok(names) = certificate.subject_alternative_name() else { return false };
    let address = host.parse().ok().map(|address| match address {
        IpAddr::V4(address) => address.octets().to_vec(),
        IpAddr::V6(address) => address.octets().to_vec(),
    });
    let fits = |pattern: &str| match (pattern.strip_prefix("*."), &address) {
        (Some(domain), None) => {
            host.split_once('.').is_some_and(|(_, rest)| rest.eq_ignore_ascii_case(domain))
        }
        _ => pattern.eq_ignore_ascii_case(host),
    };

    let mut has_kind = false;
    for name in names.iter().flat_map(|names| &names.value.general_names) {
        match (name, &address) {
            (GeneralName::DNSName(name), _)
                if fits(name) && (address.is_none() || is_unconstrained) =>
            {
                return true;
            }
            (GeneralName::IPAddress(own), Some(address)) if own[..] == address[..] => return true,
            (GeneralName::DNSName(_), None) | (GeneralName::IPAddress(_), Some(_)) => {
                has_kind = true
            }
            _ => {}
        }
    }
    let common =
        certificate.subject().iter_common_name().next().and_then(|name| name.as_str().ok());
    is_unconstrained && !has_kind && common.is_some_and(fits)
}
