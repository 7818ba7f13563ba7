//! Tests that a client closes its connection when it is dropped, although a reply is pending.

use std::net::SocketAddr;

use checker::Function;
use tokio::io::{self, AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use workloads::Protocol;

use super::{TIMEOUT, connect, invoke, postgres};

/// Abandons a write once `marker` has arrived. `backend` answers the requests before it.
async fn assert_closes(protocol: Protocol, marker: &str, backend: SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let write =
        async { invoke(&mut *connect(protocol, "register", address).await, Function::Write).await };
    let mut stream = tokio::select! {
        outcome = write => panic!("the write ended: {outcome}"),
        stream = relay_until(marker, listener, backend) => stream.unwrap(),
    };
    let end = tokio::time::timeout(TIMEOUT, stream.read_to_end(&mut Vec::new())).await;
    assert!(end.is_ok(), "the connection is still open after {marker}");
}

async fn relay_until(
    marker: &str,
    listener: TcpListener,
    backend: SocketAddr,
) -> io::Result<TcpStream> {
    let (mut client, _) = listener.accept().await?;
    let mut backend = TcpStream::connect(backend).await?;
    let mut requests = Vec::new();
    while !String::from_utf8_lossy(&requests).contains(marker) {
        tokio::select! {
            byte = backend.read_u8() => client.write_u8(byte?).await?,
            byte = client.read_u8() => {
                let byte = byte?;
                requests.push(byte);
                backend.write_u8(byte).await?;
            }
        }
    }
    Ok(client)
}

/// These clients leave their socket to a background task.
#[tokio::test]
async fn dropping_a_client_closes_its_connection_in_mid_request() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let silent = listener.local_addr().unwrap();
    assert_closes(Protocol::S3, "PUT", silent).await;
    assert_closes(Protocol::Etcd, "k:1", silent).await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let primary = listener.local_addr().unwrap();
    tokio::spawn(postgres::serve(listener, Vec::new()));
    assert_closes(Protocol::Postgres, "INSERT", primary).await;
}
