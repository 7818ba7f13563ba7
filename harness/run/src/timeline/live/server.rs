//! Serves the Unix socket through which `schism ctl` controls a cluster that `schism up` started. A connection carries
//! one request line (`VERSION JSON`) and one JSON reply. Every connection has its own task, so none can block another.

use anyhow::Result;
use cluster::tasks::JoinSet;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;

use crate::POLL_INTERVAL;
use crate::nemesis::control::{
    CallError, ControlCall, ControlRequest, PROTOCOL_VERSION, Responder,
};

const REQUEST_BYTES_MAX: u64 = 1 << 20;

/// Spawns the accept loop on `tasks`, and returns the channel on which requests arrive until `tasks` is dropped.
pub(super) fn listen(
    listener: &std::os::unix::net::UnixListener,
    tasks: &mut JoinSet<()>,
) -> Result<UnboundedReceiver<ControlCall>> {
    listener.set_nonblocking(true)?;
    let listener = UnixListener::from_std(listener.try_clone()?)?;
    let (sender, calls) = unbounded_channel();
    tasks.spawn(async move {
        let mut connections = JoinSet::default();
        loop {
            match listener.accept().await {
                Ok((stream, _)) => connections.spawn(serve(stream, sender.clone())),
                // `accept` fails if the process is out of file descriptors, so wait and retry.
                Err(_) => tokio::time::sleep(POLL_INTERVAL).await,
            }
            while connections.try_join_next().is_some() {}
        }
    });
    Ok(calls)
}

/// Reads one request, forwards it to `calls`, and writes the reply. The `Option` only lets `?` end a broken connection.
async fn serve(stream: UnixStream, calls: UnboundedSender<ControlCall>) -> Option<()> {
    let mut stream = BufReader::new(stream);
    let mut line = String::new();
    (&mut stream).take(REQUEST_BYTES_MAX).read_line(&mut line).await.ok()?;
    let (sender, receiver) = oneshot::channel();
    let responder = Responder(sender);
    match parse(&line) {
        Ok(request) => calls.send(ControlCall { request, responder }).ok()?,
        Err(reason) => responder.send(Err(CallError::Refused(reason))),
    }
    let reply = tokio::select! {
        reply = receiver => reply.ok()?,
        _ = stream.read_u8() => return None, // The client sends nothing more, so it has disconnected.
    };
    let reply_line = serde_json::to_string(&reply).ok()? + "\n";
    stream.write_all(reply_line.as_bytes()).await.ok()?;
    // Keep the connection open until the client closes it.
    stream.read_u8().await.ok().map(drop)
}

fn parse(line: &str) -> Result<ControlRequest, String> {
    let Some((PROTOCOL_VERSION, request)) = line.split_once(' ') else {
        return Err("another version of schism has started this cluster".to_owned());
    };
    serde_json::from_str(request).map_err(|error| format!("malformed request: {error}"))
}
