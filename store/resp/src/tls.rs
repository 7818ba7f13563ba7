//! Reads PEM files, and begins configurations of `rustls`. Errors are messages for the operator.

use std::fmt::Display;
use std::io;
use std::path::Path;
use std::sync::Arc;

use rustls::CertificateError::{ExpiredContext, NotValidYetContext};
use rustls::client::{Resumption, verify_server_cert_signed_by_trust_anchor};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::danger::ClientCertVerifier;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConfig, RootCertStore, ServerConfig};

/// Named explicitly, because the process has no default if another crate enables a second provider.
#[expect(
    deprecated,
    reason = "ring lacks post-quantum key exchange, but builds much faster than aws-lc"
)]
pub fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// The configuration of a server that presents `identity`.
pub fn server(identity: CertifiedKey, clients: Arc<dyn ClientCertVerifier>) -> ServerConfig {
    ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .expect("ring supports the default versions")
        .with_client_cert_verifier(clients)
        .with_cert_resolver(Arc::new(SingleCertAndKey::from(identity)))
}

/// The configuration of a client that trusts `roots`, and presents `identity` if it has one.
pub fn client(roots: Arc<RootCertStore>, identity: Option<CertifiedKey>) -> Arc<ClientConfig> {
    let builder = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .expect("ring supports the default versions")
        .with_root_certificates(roots);
    let mut config = match identity {
        Some(it) => builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(it))),
        None => builder.with_no_client_auth(),
    };
    // A resumed session would not notice that a certificate has expired.
    config.resumption = Resumption::disabled();
    Arc::new(config)
}

/// Reads the certificates of one or more CAs.
pub fn read_roots(path: &Path) -> Result<Arc<RootCertStore>, String> {
    let mut roots = RootCertStore::empty();
    for certificate in read_certificates(path)? {
        roots.add(certificate).map_err(|error| unusable(path, &error))?;
    }
    Ok(Arc::new(roots))
}

/// Reads a certificate chain and its private key. Refuses a certificate outside its validity period.
pub fn read_identity(certificate: &Path, key: &Path) -> Result<CertifiedKey, String> {
    let chain = read_certificates(certificate)?;
    check_dates(&chain[0]).map_err(|error| unusable(certificate, &error))?;
    // The parser's error may quote the file.
    let secret = PrivateKeyDer::from_pem_slice(&read(key)?)
        .map_err(|_| unusable(key, &"it has no unencrypted private key in PEM format"))?;
    CertifiedKey::from_der(chain, secret, &provider()).map_err(|error| {
        format!("failed to use {} with {}: {error}", certificate.display(), key.display())
    })
}

fn check_dates(certificate: &CertificateDer<'_>) -> Result<(), rustls::Error> {
    // Verification looks at the dates before it fails for lack of a CA.
    let (parsed, roots) = (certificate.try_into()?, RootCertStore::empty());
    match verify_server_cert_signed_by_trust_anchor(&parsed, &roots, &[], UnixTime::now(), &[]) {
        Err(rustls::Error::InvalidCertificate(
            error @ (ExpiredContext { .. } | NotValidYetContext { .. }),
        )) => Err(error.into()),
        _ => Ok(()),
    }
}

/// Describes an error of `rustls`, with advice for the common mistakes that it reports only by a code.
pub fn explain(error: &dyn Display) -> String {
    const ADVICE: [(&str, &str); 2] = [
        ("CaUsedAsEndEntity", "it is a CA certificate; issue one with basicConstraints=CA:false"),
        ("UnknownIssuer", "no certificate in the CA file has signed it"),
    ];
    let message = error.to_string();
    let advice = ADVICE.iter().find(|(code, _)| message.contains(code));
    advice.map_or(message, |(code, advice)| format!("invalid certificate ({code}): {advice}"))
}

/// Converts the error of a client's handshake.
pub(crate) fn handshake_error(error: &io::Error) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("TLS failed: {}", explain(error)))
}

fn read_certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let parsed: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&read(path)?).collect();
    let certificates = parsed.ok().filter(|it| !it.is_empty());
    certificates.ok_or_else(|| unusable(path, &"it has no certificates in PEM format"))
}

fn read(path: &Path) -> Result<Vec<u8>, String> {
    decoding::read(path).map_err(|error| unusable(path, &error))
}

/// Returns the message for a file that cannot be used.
pub fn unusable(path: &Path, why: &dyn Display) -> String {
    format!("failed to use {}: {why}", path.display())
}
