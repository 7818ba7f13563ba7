//! A server that answers every RESP request at once, with a thread for each connection.

use std::io::{self, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::thread;

use bytes::BytesMut;
use resp::{Reply, ReplyDecoder};
use tokio_util::codec::Decoder as _;

/// Serves on loopback until the process ends. `answer` gets the words of each request, and returns the reply, or `None`
/// to close the connection.
pub(crate) fn serve(
    answer: impl Fn(&[Reply]) -> Option<&'static str> + Send + Sync + 'static,
) -> io::Result<SocketAddr> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let (address, answer) = (listener.local_addr()?, Arc::new(answer));
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let answer = Arc::clone(&answer);
            thread::spawn(move || converse(stream, &*answer));
        }
    });
    Ok(address)
}

fn converse(
    mut stream: TcpStream,
    answer: impl Fn(&[Reply]) -> Option<&'static str>,
) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let (mut received, mut decoder, mut piece) =
        (BytesMut::new(), ReplyDecoder::default(), [0; 8192]);
    while let length @ 1.. = stream.read(&mut piece)? {
        received.extend_from_slice(&piece[..length]);
        let mut replies = String::new();
        // A request has the form of a reply with an array.
        while let Some(Reply::Array(words)) =
            decoder.decode(&mut received).map_err(io::Error::other)?
        {
            replies += answer(&words).ok_or(io::ErrorKind::ConnectionAborted)?;
        }
        stream.write_all(replies.as_bytes())?;
    }
    Ok(())
}
