//! Tests how the client of PostgreSQL classifies errors and warnings, in any language.

use std::io;

use checker::Function;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use workloads::Protocol;

use super::{connect, invoke};

fn frame(tag: u8, body: &[u8]) -> Vec<u8> {
    [&[tag], &(body.len() as u32 + 4).to_be_bytes()[..], body].concat()
}

/// Serves one connection as a primary that answers an `INSERT` with `result`.
pub(super) async fn serve(listener: TcpListener, result: Vec<u8>) -> io::Result<()> {
    const STARTUP: u8 = 0;
    // The query for the server's role has a `bool` and two `bigint` columns: false, null, null.
    let column = |oid: u8| [&b"c\0"[..], &[0; 9], &[oid], &[0; 8]].concat();
    let columns = frame(b'T', &[vec![0, 3], column(16), column(20), column(20)].concat());
    let row = frame(b'D', &[&[0, 3, 0, 0, 0, 1, 0], &[0xff; 8][..]].concat());
    let (mut stream, _) = listener.accept().await?;
    stream.set_nodelay(true)?;
    let (mut tag, mut is_insert) = (STARTUP, false);
    loop {
        let mut body = vec![0; stream.read_u32().await? as usize - 4];
        stream.read_exact(&mut body).await?;
        is_insert |= String::from_utf8_lossy(&body).contains("INSERT");
        let reply = match tag {
            STARTUP => [frame(b'R', &[0; 4]), frame(b'Z', b"I")].concat(),
            b'P' => frame(b'1', b""),
            b'B' => frame(b'2', b""),
            b'C' => frame(b'3', b""),
            b'D' => [frame(b't', &[0; 2]), columns.clone()].concat(),
            b'E' if is_insert => result.clone(),
            b'E' => row.clone(),
            _ => frame(b'Z', b"I"),
        };
        stream.write_all(&reply).await?;
        tag = stream.read_u8().await?;
    }
}

/// Returns the outcome of a write that gets an error (`E`) or a notice (`N`) with these fields.
async fn write(tag: u8, fields: &str) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let fields = format!("{}\0Mtext\0\0", fields.replace(' ', "\0"));
    tokio::spawn(serve(listener, frame(tag, fields.as_bytes())));
    invoke(&mut *connect(Protocol::Postgres, "register", address).await, Function::Write).await
}

#[tokio::test]
async fn the_sqlstate_decides_whether_a_write_has_failed() {
    for severity in ["ERROR", "FEHLER"] {
        for (codes, outcome) in [
            ("40001 40P01 25006 42P01", "fail text"),
            ("40003 08007 08006 57014 XX000", "info text"),
        ] {
            for code in codes.split(' ') {
                assert_eq!(write(b'E', &format!("S{severity} C{code}")).await, outcome, "{code}");
            }
        }
    }
}

#[tokio::test]
async fn a_translated_replication_warning_makes_a_write_indefinite() {
    let outcome = write(b'N', "SWARNUNG C01000 RSyncRepWaitForLSN").await;
    assert_eq!(outcome, "info committed, but perhaps not replicated");
    assert_eq!(write(b'N', "SWARNUNG C01000 RGetNewTransactionId").await, "ok 7");
}
