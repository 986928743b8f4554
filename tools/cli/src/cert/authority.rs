//! A certificate authority, and the certificates that it signs.

use super::output::{self, Access};
use crate::exit::{Failure, print_line};
use crate::tls::Description;
use crate::tls::files::{self, AUTHORITIES, CERTIFICATE, KEY, invalid};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, PublicKeyData,
};
use rustls::pki_types::CertificateDer;
use std::collections::BTreeSet;
use std::fmt;
use std::path::{Path, PathBuf};
use std::time::Duration;
use x509_parser::prelude::{ASN1Time, FromDer, X509Certificate};

const AUTHORITY_KEY: &str = "ca.key";
const AUTHORITY_DAYS: u32 = 3_650;
const DAY: Duration = Duration::from_secs(86_400);

/// The one whom a certificate names.
pub(super) enum Holder {
    Node { hosts: Vec<String> },
    User { name: String },
}

impl Holder {
    /// The files of its certificate and its key.
    pub(super) fn paths(&self, dir: &Path) -> (PathBuf, PathBuf) {
        match self {
            Holder::Node { .. } => (dir.join(CERTIFICATE), dir.join(KEY)),
            Holder::User { name } => files::of_user(dir, name),
        }
    }

    pub(super) fn is_named_in(&self, certificate: &Description) -> bool {
        match self {
            Holder::Node { hosts } => {
                BTreeSet::from_iter(hosts) == BTreeSet::from_iter(&certificate.hosts)
            }
            Holder::User { name } => certificate.common_name.as_ref() == Some(name),
        }
    }
}

impl fmt::Display for Holder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Holder::Node { hosts } => write!(f, "a node at {}", hosts.join(", ")),
            Holder::User { name } => write!(f, "the SQL user {name}"),
        }
    }
}

/// A new certificate and its key, in PEM format.
pub(super) struct Issued {
    pub(super) certificate: String,
    pub(super) key: String,
    pub(super) end: ASN1Time,
}

pub(super) struct Authority {
    pub(super) certificate: CertificateDer<'static>,
    pub(super) description: Description,
    issuer: Issuer<'static, KeyPair>,
    /// The certificate in PEM format, until it is written.
    unwritten: Option<String>,
}

impl Authority {
    pub(super) fn new() -> Result<Authority, Failure> {
        // The name is unique, so that a certificate of another cluster is refused as that of a stranger.
        let name = format!("ShardDB authority {:08x}", rand::random::<u32>());
        let mut params = params(&name, AUTHORITY_DAYS);
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];

        let key = KeyPair::generate().map_err(unsigned)?;
        let signed = params.self_signed(&key).map_err(unsigned)?;
        Ok(Authority { unwritten: Some(signed.pem()), ..Authority::of(signed.der().clone(), key)? })
    }

    /// The authority of a folder: the one of its certificates whose key is there. `None` if it has neither file.
    pub(super) fn read(dir: &Path) -> Result<Option<Authority>, Failure> {
        let (path, key_path) = (dir.join(AUTHORITIES), dir.join(AUTHORITY_KEY));
        if !key_path.exists() {
            let reason = format!("has no {AUTHORITY_KEY}: --dir must name the authority's folder");
            return if path.exists() { Err(invalid(dir, reason)) } else { Ok(None) };
        }

        let key = KeyPair::try_from(&files::key(&key_path)?);
        let key = key.map_err(|_| invalid(&key_path, "not a usable key in PKCS #8 format"))?;
        let has_key = |der: &CertificateDer<'_>| {
            X509Certificate::from_der(der)
                .is_ok_and(|(_, c)| c.public_key().subject_public_key.data == key.der_bytes())
        };
        let certificate = files::certificates(&path)?.into_iter().find(has_key);
        let certificate =
            certificate.ok_or_else(|| invalid(&key_path, format!("not a key of {AUTHORITIES}")))?;

        let authority = Authority::of(certificate, key)?;
        authority.description.check_time().map_err(|reason| invalid(&path, reason))?;
        Ok(Some(authority))
    }

    fn of(certificate: CertificateDer<'static>, key: KeyPair) -> Result<Authority, Failure> {
        let description = Description::of(&certificate);
        let description =
            description.ok_or_else(|| unsigned(rcgen::Error::CouldNotParseCertificate))?;
        let issuer = Issuer::from_ca_cert_der(&certificate, key).map_err(unsigned)?;
        Ok(Authority { certificate, description, issuer, unwritten: None })
    }

    /// Writes the files of an authority that is new.
    pub(super) fn write_if_new(&self, dir: &Path) -> Result<(), Failure> {
        let Some(certificate) = &self.unwritten else { return Ok(()) };
        let (path, key_path) = (dir.join(AUTHORITIES), dir.join(AUTHORITY_KEY));
        output::write(&key_path, self.issuer.key().serialize_pem().as_bytes(), Access::Private)?;
        output::write(&path, certificate.as_bytes(), Access::Public)?;

        let (path, end) = (path.display(), self.description.end.to_datetime().date());
        print_line(&format!(
            "{path}: a new authority, until {end}; no node needs its {AUTHORITY_KEY}"
        ));
        Ok(())
    }

    /// Signs a certificate with a new key. It does not outlive the authority.
    pub(super) fn issue(&self, holder: &Holder, days: u32) -> Result<Issued, Failure> {
        let mut params = match holder {
            Holder::Node { hosts } => {
                let mut params = params("ShardDB node", days);
                let named = CertificateParams::new(hosts.clone()).map_err(unsigned)?;
                params.subject_alt_names = named.subject_alt_names;
                params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
                params
            }
            Holder::User { name } => params(name, days),
        };

        params.not_after = params.not_after.min(self.description.end.to_datetime());
        params.is_ca = IsCa::ExplicitNoCa;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages.push(ExtendedKeyUsagePurpose::ClientAuth);
        params.use_authority_key_identifier_extension = true;

        let key = KeyPair::generate().map_err(unsigned)?;
        let certificate = params.signed_by(&key, &self.issuer).map_err(unsigned)?.pem();
        Ok(Issued { certificate, key: key.serialize_pem(), end: params.not_after.into() })
    }
}

fn params(name: &str, days: u32) -> CertificateParams {
    let now = ASN1Time::now().to_datetime();
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);

    // The clocks of other machines may be behind.
    params.not_before = now - DAY;
    params.not_after = now + DAY * days;
    params
}

fn unsigned(error: rcgen::Error) -> Failure {
    Failure::new(format!("cannot make a certificate: {error}"))
}
