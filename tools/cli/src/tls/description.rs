//! What a certificate says.

use sha2::{Digest, Sha256, Sha384, Sha512};
use std::net::IpAddr;
use x509_parser::objects::{oid_registry, oid2abbrev};
use x509_parser::prelude::{ASN1Time, FromDer, GeneralName, X509Certificate, X509Name};
use x509_parser::signature_algorithm::SignatureAlgorithm;

/// The fields of a certificate that are used. Nothing in it is verified.
#[derive(Clone, Debug)]
pub struct Description {
    /// In the form of `pg_stat_ssl`: `/O=Shop/CN=alice`.
    pub subject: String,
    pub issuer: String,
    /// In decimal.
    pub serial: String,
    pub common_name: Option<String>,
    /// The DNS names and IP addresses.
    pub hosts: Vec<String>,
    /// Whether serverAuth is among its extended key usages; `None` if it names none.
    pub is_for_servers: Option<bool>,
    pub start: ASN1Time,
    pub end: ASN1Time,
    /// The channel binding `tls-server-end-point` (RFC 5929). Signatures such as Ed25519 have none.
    pub end_point: Option<Vec<u8>>,
}

impl Description {
    /// `None` if the bytes are no certificate.
    pub fn of(der: &[u8]) -> Option<Description> {
        let (_, certificate) = X509Certificate::from_der(der).ok()?;
        let names = certificate.subject_alternative_name().ok()?;
        let names = names.iter().flat_map(|names| &names.value.general_names);
        let usage = certificate.extended_key_usage().ok()?;
        let common_name = certificate.subject().iter_common_name().next();

        Some(Description {
            subject: with_slashes(certificate.subject()),
            issuer: with_slashes(certificate.issuer()),
            serial: certificate.serial.to_string(),
            common_name: common_name.and_then(|name| name.as_str().ok()).map(str::to_owned),
            hosts: names.filter_map(host).collect(),
            is_for_servers: usage.map(|usage| usage.value.server_auth),
            start: certificate.validity().not_before,
            end: certificate.validity().not_after,
            end_point: end_point(&certificate, der),
        })
    }

    /// Fails outside of the time of validity.
    pub fn check_time(&self) -> Result<(), String> {
        let now = ASN1Time::now();
        if now > self.end {
            return Err(format!("the certificate {} expired on {}", self.subject, self.end));
        }
        if now < self.start {
            return Err(format!(
                "the certificate {} is not valid before {}",
                self.subject, self.start
            ));
        }
        Ok(())
    }
}

fn with_slashes(name: &X509Name<'_>) -> String {
    let parts = name.iter_attributes().map(|part| {
        let kind = oid2abbrev(part.attr_type(), oid_registry());
        let kind = kind.map_or_else(|_| part.attr_type().to_id_string(), str::to_owned);
        let value = String::from_utf8_lossy(part.as_slice()).replace('\0', "");
        format!("/{kind}={value}")
    });
    parts.collect()
}

fn host(name: &GeneralName<'_>) -> Option<String> {
    match *name {
        GeneralName::DNSName(name) => Some(name.to_owned()),
        GeneralName::IPAddress(bytes) => {
            let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
            let address = v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from));
            address.ok().map(|address| address.to_string())
        }
        _ => None,
    }
}

/// The digest of the certificate by the hash function of its signature.
fn end_point(certificate: &X509Certificate<'_>, der: &[u8]) -> Option<Vec<u8>> {
    let algorithm = &certificate.signature_algorithm;
    let id = match SignatureAlgorithm::try_from(algorithm) {
        Ok(SignatureAlgorithm::RSASSA_PSS(pss)) => pss.hash_algorithm_oid().to_id_string(),
        _ => algorithm.algorithm.to_id_string(),
    };

    // With RSA, with ECDSA, and alone. rustls accepts no signature with a weaker function.
    Some(match id.as_str() {
        "1.2.840.113549.1.1.11" | "1.2.840.10045.4.3.2" | "2.16.840.1.101.3.4.2.1" => {
            Sha256::digest(der).to_vec()
        }
        "1.2.840.113549.1.1.12" | "1.2.840.10045.4.3.3" | "2.16.840.1.101.3.4.2.2" => {
            Sha384::digest(der).to_vec()
        }
        "1.2.840.113549.1.1.13" | "1.2.840.10045.4.3.4" | "2.16.840.1.101.3.4.2.3" => {
            Sha512::digest(der).to_vec()
        }
        _ => return None,
    })
}
