//! Lends the console and the RESP client of this program to the commands of the store.

use std::io::Read;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use futures_util::future::LocalBoxFuture;
use store_cli::{Endpoint, Failure, Host, Reply};
use workloads::connection::Connection;

use crate::output::console::{print_error, print_text};

pub(crate) struct StoreHost;

impl Host for StoreHost {
    fn print(&self, text: &str) -> Result<(), Failure> {
        print_text(text)
    }

    fn print_error(&self, text: &str) {
        print_error(text);
    }

    fn align_columns(&self, rows: &[Vec<String>]) -> String {
        results::align_columns("", rows, 0..0)
    }

    fn log_lines(&self, output: Box<dyn Read>) -> Box<dyn Iterator<Item = String>> {
        Box::new(logs::LogReader::new(output).map_while(Result::ok).map(|line| line.text))
    }

    fn request<'a>(
        &self,
        server: &'a Endpoint,
        request: &'a [&str],
        timeout: Duration,
    ) -> LocalBoxFuture<'a, Result<Reply>> {
        Box::pin(async move {
            let connection = Connection::open_to(server, timeout).await;
            let mut connection = connection.with_context(|| format!("failed to reach {server}"))?;
            connection.request(request).await.map_err(|error| {
                let message = error.to_string();
                anyhow!("{server}: {}", message.strip_prefix("ERR ").unwrap_or(&message))
            })
        })
    }
}
