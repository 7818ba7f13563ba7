//! Mutual TLS between nodes.
//!
//! A certificate proves a node's name with the DNS name `NODE.CLUSTER.schism`. The bare node name would
//! not do: a node may join under any name, so every certificate of the CA, even a client's, could join.

use std::io;
use std::sync::Arc;

use resp::{Stream, tls};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::{NoServerSessionStorage, ParsedCertificate, WebPkiClientVerifier};
use rustls::{ClientConfig, ServerConfig};
use tokio::net::TcpStream;

use crate::config::{Config, TlsMode};

/// How a node secures its connections with other nodes. The default is plaintext.
#[derive(Clone, Default)]
pub(crate) struct Transport(Option<Arc<MutualTls>>);

struct MutualTls {
    cluster: String,
    mode: TlsMode,
    client: Arc<ClientConfig>,
    server: Arc<ServerConfig>,
}

impl Transport {
    /// Reads the files of `tls.peers`. Fails if other nodes with the same CA would refuse the certificate.
    pub(crate) fn load(config: &Config) -> Result<Transport, String> {
        let Some(files) = &config.tls.peers else { return Ok(Transport(None)) };
        let roots = tls::read_roots(&files.ca)?;
        let identity = tls::read_identity(&files.certificate, &files.key)?;
        let verifier = WebPkiClientVerifier::builder_with_provider(roots.clone(), tls::provider());
        let verifier = verifier.build().map_err(|error| tls::unusable(&files.ca, &error))?;
        let verify = || -> Result<(), Box<dyn std::error::Error>> {
            let (own, chain, now) = (&identity.cert[0], &identity.cert[1..], UnixTime::now());
            verifier.verify_client_cert(own, chain, now)?;
            let algorithms = tls::provider().signature_verification_algorithms.all;
            verify_server_cert_signed_by_trust_anchor(
                &own.try_into()?,
                &roots,
                chain,
                now,
                algorithms,
            )?;
            Ok(verify_name(own, &config.cluster, &config.node)?)
        };
        verify().map_err(|error| tls::unusable(&files.certificate, &tls::explain(&error)))?;
        let mut server = tls::server(identity.clone(), verifier);
        // A resumed session would not notice that a certificate has expired.
        server.session_storage = Arc::new(NoServerSessionStorage {});
        Ok(Transport(Some(Arc::new(MutualTls {
            cluster: config.cluster.clone(),
            mode: files.mode,
            client: tls::client(roots, Some(identity)),
            server: Arc::new(server),
        }))))
    }

    fn outgoing(&self) -> Option<&MutualTls> {
        self.0.as_deref().filter(|it| it.mode != TlsMode::Allow)
    }

    /// The factor for timeouts of handshakes, to which TLS adds a round trip and signatures.
    pub(crate) fn timeout_factor(&self) -> u32 {
        if self.outgoing().is_some() { 2 } else { 1 }
    }

    /// Secures a connection to `node`.
    pub(crate) async fn connect(&self, tcp: TcpStream, node: &str) -> io::Result<Stream> {
        let tls = match self.outgoing() {
            Some(it) => Some((it.client.clone(), certified_name(&it.cluster, node)?)),
            None => None,
        };
        Stream::connect(tcp, tls).await
    }

    /// Secures an incoming connection. The caller must [authenticate](Transport::authenticate) it.
    pub(super) async fn accept(&self, tcp: TcpStream) -> io::Result<Stream> {
        Stream::accept(tcp, self.0.as_ref().map(|it| it.server.clone())).await
    }

    /// Fails unless a dialler with this `certificate` may act as `node`.
    pub(super) fn authenticate(
        &self,
        certificate: Option<&CertificateDer<'_>>,
        node: &str,
    ) -> Result<(), String> {
        match (&self.0, certificate) {
            (Some(tls), Some(certificate)) => verify_name(certificate, &tls.cluster, node)
                .map_err(|_| format!("its certificate is not that of `{node}` in this cluster")),
            (Some(tls), None) if tls.mode == TlsMode::Require => {
                Err("this node requires TLS: set `tls.peers`, in mode `prefer` or `require`".into())
            }
            _ => Ok(()),
        }
    }
}

fn verify_name(certificate: &CertificateDer<'_>, cluster: &str, node: &str) -> io::Result<()> {
    let name = certified_name(cluster, node)?;
    let parsed = ParsedCertificate::try_from(certificate);
    parsed.and_then(|it| verify_server_name(&it, &name)).map_err(io::Error::other)
}

fn certified_name(cluster: &str, node: &str) -> io::Result<ServerName<'static>> {
    // One label, or node `a` of cluster `b.c` could join cluster `c` as `a.b`.
    let cluster = cluster.replace(|it: char| !it.is_ascii_alphanumeric() && it != '_', "-");
    let name = format!("{node}.{cluster}.schism");
    let invalid = format!("`{name}` is not a valid DNS name for a certificate");
    name.try_into().map_err(|_| io::Error::new(io::ErrorKind::InvalidData, invalid))
}
