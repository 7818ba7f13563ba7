//! Passwords, TLS, and the limits before authentication.

mod clients;
mod newcomers;
mod peers;

use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::Duration;

use store::config::PasswordHash;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// Much longer than any test needs.
const TIMEOUT: Duration = Duration::from_secs(30);

/// A file that `generate.sh` has written.
fn pem(name: &str) -> PathBuf {
    format!("{}/testdata/tls/{name}.pem", env!("CARGO_MANIFEST_DIR")).into()
}

/// The settings for a certificate and its key.
fn identity(name: &str) -> String {
    format!("certificate: '{}', key: '{}'", pem(name).display(), pem("key").display())
}

/// The setting `users`. Each has the passwords `old` and its own name.
fn users() -> String {
    let hash = |password: &str| PasswordHash::new(password.as_bytes(), NonZeroU32::MIN).unwrap();
    let users =
        [("default", "read"), ("writer", "write"), ("root", "admin")].map(|(name, right)| {
            format!("{name}: {{ passwords: [{}, {}], rights: [{right}] }}", hash("old"), hash(name))
        });
    format!("users: {{ {} }}", users.join(", "))
}

/// Sends all of `input`, and then reads until the node closes the connection.
async fn exchange(mut stream: impl AsyncRead + AsyncWrite + Unpin, input: &str) -> String {
    let mut output = Vec::new();
    let exchange = async {
        stream.write_all(input.as_bytes()).await?;
        stream.flush().await?;
        stream.read_to_end(&mut output).await
    };
    let _ = tokio::time::timeout(TIMEOUT, exchange).await.expect("the node closes the connection");
    String::from_utf8(output).unwrap()
}

#[track_caller]
fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "{part:?} is not in {text:?}");
}
