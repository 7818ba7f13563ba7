//! The peer port.

use std::sync::Arc;

use resp::Reply;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore};
use store::Config;
use store::peer::frame::{HandshakeError, Hello, ask_to_join};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use super::{assert_has, identity, pem};
use crate::cluster::fleet::{Fleet, bulk};

fn set_tls(config: &mut Config, certificate: &str, trusted: &str, mode: &str) {
    let ca = pem(&format!("{trusted}-ca"));
    let yaml = format!("{{ {}, ca: '{}', mode: {mode} }}", identity(certificate), ca.display());
    config.tls.peers = Some(serde_yaml::from_str(&yaml).unwrap());
}

/// Sends `hello` to n1 over TLS, and returns the outcome as text.
async fn greet(fleet: &Fleet, certificate: Option<&str>, hello: &Hello) -> String {
    let read = |name| CertificateDer::from_pem_file(pem(name)).unwrap();
    let mut roots = RootCertStore::empty();
    roots.add(read("a-ca")).unwrap();
    #[expect(deprecated, reason = "the alternative, naming the provider ring, is deprecated too")]
    let config = ClientConfig::builder().with_root_certificates(roots);
    let key = PrivateKeyDer::from_pem_file(pem("key")).unwrap();
    let config = match certificate {
        Some(name) => config.with_client_auth_cert(vec![read(name)], key).unwrap(),
        None => config.with_no_client_auth(),
    };
    let name = "n1.test.schism".try_into().unwrap();
    let stream = TlsConnector::from(Arc::new(config)).connect(name, connect(fleet).await).await;
    match ask_to_join(stream.unwrap(), hello).await {
        // A reset may overtake the alert with the reason.
        Err(HandshakeError::Io(_) | HandshakeError::Closed) => "TLS failed".to_owned(),
        outcome => format!("{outcome:?}"),
    }
}

async fn connect(fleet: &Fleet) -> TcpStream {
    TcpStream::connect(fleet.config(1).members[0].peer).await.unwrap()
}

#[tokio::test]
async fn only_a_node_with_its_own_certificate_connects_queries_or_joins() {
    let mut fleet = Fleet::prepare(2, "sync: never").await;
    fleet.reconfigure(|it| set_tls(it, &format!("a-{}", it.node), "a", "require"));
    fleet.reconfigure_one(1, |config| config.members.truncate(1));
    fleet.reconfigure_one(2, |config| config.join = true);
    fleet.begin(1).await;
    let mut idle = Vec::new();
    for _ in 0..70 {
        idle.push(connect(&fleet).await);
    }
    fleet.begin(2).await;
    fleet.until_info(2, "nodes_connected", "1").await;

    let entry = serde_yaml::to_string(&fleet.config(2).members[1]).unwrap();
    for joins in [None, Some(String::new()), Some(entry.clone())] {
        let hello = Hello { joins, ..Hello::new("test", "n2", "n1") };
        assert_has(
            &format!("{:?}", ask_to_join(connect(&fleet).await, &hello).await),
            "requires TLS",
        );
        for certificate in [None, Some("a-expired"), Some("b-n2")] {
            assert_has(&greet(&fleet, certificate, &hello).await, "TLS failed");
        }
        for certificate in ["a-client", "a-n3"] {
            assert_has(&greet(&fleet, Some(certificate), &hello).await, "is not that of `n2`");
        }
    }
    let mut introduction = fleet.introduction(1);
    introduction.credentials = serde_yaml::from_str("lists_you: true").unwrap();
    let hello = Hello { introduction: Some(introduction), ..Hello::new("test", "n3", "n1") };
    assert_has(&greet(&fleet, Some("a-n3"), &hello).await, "is no other member");
    let hello = Hello { joins: Some(entry), ..hello };
    assert_has(&greet(&fleet, Some("a-n3"), &hello).await, "cannot join as `n2`");
}

#[tokio::test]
async fn a_node_does_not_start_with_a_certificate_that_members_would_refuse() {
    let mut fleet = Fleet::prepare(2, "").await;
    for (certificate, error) in [
        ("a-expired", "certificate expired"),
        ("a-n1", "n2.test.schism"),
        ("b-n2", "UnknownIssuer"),
        ("a-ca", "KeyMismatch"),
        ("key", "no certificates"),
        ("missing", "No such file"),
    ] {
        fleet.reconfigure(|config| set_tls(config, certificate, "a", "require"));
        assert_has(&fleet.refusal(2).await, error);
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_cluster_turns_on_tls_and_replaces_its_ca_without_a_failed_request() {
    let mut fleet = Fleet::start(3, "default: { policy: register, n: 3, r: 2, w: 2 }").await;
    for (issuer, trusted, mode) in [
        ("a", "a", "allow"),
        ("a", "a", "prefer"),
        ("a", "a", "require"),
        ("a", "ab", "require"),
        ("b", "ab", "require"),
        ("b", "b", "require"),
    ] {
        for node in 1..=3 {
            let value = format!("{issuer} {trusted} {mode} {node}");
            fleet.stop(node).await;
            for other in (1..=3).filter(|other| *other != node) {
                assert_eq!(fleet.ask(other, &["SET", "k", &value]).await, Reply::OK, "{value}");
            }
            fleet.reconfigure_one(node, |it| {
                set_tls(it, &format!("{issuer}-n{node}"), trusted, mode);
            });
            fleet.begin(node).await;
            for member in 1..=3 {
                fleet.until_info(member, "nodes_connected", "2").await;
                fleet.until_info(member, "nodes_down", "0").await;
                assert_eq!(fleet.ask(member, &["GET", "k"]).await, bulk(&value));
            }
        }
    }
}
