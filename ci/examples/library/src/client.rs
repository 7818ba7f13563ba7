//! The client of the server's line protocol.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use harness::api::{
    BoxFuture, Client, Completion, Connector, Datatype, Driver, Function, Invocation, Operations,
    Value,
};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

pub struct CounterDriver;

impl Driver for CounterDriver {
    fn supports(&self, datatype: Datatype, f: &Function) -> bool {
        datatype == Datatype::Custom && ["increment", "read"].contains(&f.name())
    }

    fn connector(&self, _: &Operations) -> Arc<dyn Connector> {
        Arc::new(CounterDriver)
    }
}

impl Connector for CounterDriver {
    fn connect(
        &self,
        address: SocketAddr,
        timeout: Duration,
    ) -> BoxFuture<'_, io::Result<Box<dyn Client>>> {
        Box::pin(async move { Ok(Box::new(Connection::open(address, timeout).await?) as _) })
    }
}

pub struct Connection {
    stream: BufReader<TcpStream>,
    timeout: Duration,
    /// Whether a reply is missing. It could be taken for that of the next request.
    awaits_reply: bool,
}

impl Connection {
    pub async fn open(address: SocketAddr, timeout: Duration) -> io::Result<Connection> {
        let stream = tokio::time::timeout(timeout, TcpStream::connect(address)).await??;
        Ok(Connection { stream: BufReader::new(stream), timeout, awaits_reply: false })
    }

    pub async fn request(&mut self, line: &str) -> anyhow::Result<i64> {
        self.awaits_reply = true;
        self.stream.write_all(format!("{line}\n").as_bytes()).await?;
        let mut reply = String::new();
        tokio::time::timeout(self.timeout, self.stream.read_line(&mut reply)).await??;
        let number = reply.trim_end().parse()?;
        self.awaits_reply = false;
        Ok(number)
    }
}

impl Client for Connection {
    fn invoke<'a>(
        &'a mut self,
        Invocation { f, key, value }: &'a Invocation,
    ) -> BoxFuture<'a, Completion> {
        Box::pin(async move {
            let argument = value.number().map(|it| format!(" {it}")).unwrap_or_default();
            match self.request(&format!("{f} {key}{argument}")).await {
                Ok(number) => Completion::Ok(Value::Int(number), None),
                // The request may have arrived, so this is not `Fail`.
                Err(error) => Completion::Info(error.to_string()),
            }
        })
    }

    fn is_usable(&self) -> bool {
        !self.awaits_reply
    }
}
