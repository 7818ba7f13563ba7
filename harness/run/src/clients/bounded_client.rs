//! Wraps third-party clients with a hard timeout, so that a client that ignores its own timeout cannot hang a run.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::timeout;
use workloads::{BoxFuture, BrokenClient, Client, Completion, Connector, Invocation};

/// The extra time that a client gets to report its own timeout, before its call is cancelled.
const GRACE: Duration = Duration::from_secs(2);

pub(crate) struct BoundedConnector(pub(crate) Arc<dyn Connector>);

impl Connector for BoundedConnector {
    fn connect(
        &self,
        address: SocketAddr,
        client_timeout: Duration,
    ) -> BoxFuture<'_, io::Result<Box<dyn Client>>> {
        Box::pin(async move {
            let inner =
                timeout(client_timeout + GRACE, self.0.connect(address, client_timeout)).await??;
            Ok(Box::new(BoundedClient { inner, client_timeout, was_cancelled: false }) as _)
        })
    }

    fn for_abandoning(&self) -> Option<Arc<dyn Connector>> {
        Some(Arc::new(BoundedConnector(self.0.for_abandoning()?)))
    }
}

struct BoundedClient {
    inner: Box<dyn Client>,
    client_timeout: Duration,
    was_cancelled: bool,
}

impl Client for BoundedClient {
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> BoxFuture<'a, Completion> {
        Box::pin(async move {
            let result = timeout(self.client_timeout + GRACE, self.inner.invoke(invocation)).await;
            self.was_cancelled |= result.is_err();
            result.unwrap_or_else(|_| {
                Completion::Info("the client has ignored its timeout".to_owned()) // The outcome is unknown.
            })
        })
    }

    fn queue_read(&mut self, read: &Invocation) -> bool {
        self.inner.queue_read(read)
    }

    fn is_usable(&self) -> bool {
        !self.was_cancelled && self.inner.is_usable()
    }

    fn should_switch_node(&self) -> bool {
        self.inner.should_switch_node()
    }

    fn is_read_only(&self) -> bool {
        self.inner.is_read_only()
    }

    fn fatal_error(&self) -> Option<&BrokenClient> {
        self.inner.fatal_error()
    }
}

#[cfg(test)]
mod tests {
    use checker::{Function, Value};

    use super::*;
    use crate::clients::fakes::{Fake, ToFake, node};

    #[tokio::test(start_paused = true)]
    async fn an_operation_that_hangs_is_indeterminate_and_ends_its_connection() {
        let connector =
            BoundedConnector(Arc::new(ToFake(Fake::with_permits(0, |_, _| unreachable!()))));
        let mut client = connector.connect(node(1).1, GRACE).await.unwrap();
        let write = Invocation { f: Function::Write, key: "k".to_owned(), value: Value::Int(1) };
        assert!(matches!(client.invoke(&write).await, Completion::Info(_)));
        assert!(!client.is_usable());
    }
}
