//! Tells nodes from all others who connect to the RPC port.

use super::Description;
use rustls::client::danger::HandshakeSignatureValid;
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, RootCertStore,
    SignatureScheme,
};
use std::sync::Arc;

/// Accepts a client whose certificate would be valid for a server.
#[derive(Debug)]
pub(super) struct NodeVerifier {
    pub(super) roots: Arc<RootCertStore>,
    pub(super) algorithms: WebPkiSupportedAlgorithms,
    /// Whether a certificate without extended key usages passes. Where users share the nodes' authority, it may be a user's.
    pub(super) takes_any_usage: bool,
    /// They sign only users, even if an authority of the nodes has signed them.
    pub(super) user_authorities: Vec<CertificateDer<'static>>,
}

impl NodeVerifier {
    pub(super) fn is_of_node(&self, certificate: &Description) -> bool {
        certificate.is_for_servers.unwrap_or(self.takes_any_usage) && !certificate.hosts.is_empty()
    }
}

impl ClientCertVerifier for NodeVerifier {
    /// A node has one certificate, and a stranger need not learn the authorities' names.
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let parsed = ParsedCertificate::try_from(certificate)?;
        let (roots, algorithms) = (&self.roots, self.algorithms.all);
        verify_server_cert_signed_by_trust_anchor(&parsed, roots, intermediates, now, algorithms)?;

        // A certificate that names no usage at all has passed so far.
        let is_of_user = self
            .user_authorities
            .iter()
            .any(|own| intermediates.iter().any(|shown| shown[..] == own[..]));
        match !is_of_user && Description::of(certificate).is_some_and(|own| self.is_of_node(&own)) {
            true => Ok(ClientCertVerified::assertion()),
            false => Err(CertificateError::InvalidPurpose.into()),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
