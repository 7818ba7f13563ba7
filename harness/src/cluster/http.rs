//! A minimal HTTP/1.0 client for health checks and metrics.

use anyhow::{Context, Result, ensure};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// Returns the first `bytes` of the answer to `GET` of `url`, or an error unless its status is 200.
pub(crate) async fn get(url: &str, bytes: u64) -> Result<String> {
    let rest =
        url.strip_prefix("http://").with_context(|| format!("{url} is not an http:// URL"))?;
    let (host, path) = rest.split_once('/').unwrap_or((rest, ""));
    let mut stream = TcpStream::connect(host).await.with_context(|| format!("no answer: {url}"))?;
    let request = format!("GET /{path} HTTP/1.0\r\nHost: {host}\r\n\r\n");
    stream.write_all(request.as_bytes()).await?;
    let mut answer = Vec::new();
    stream.take(bytes).read_to_end(&mut answer).await?;
    let answer = String::from_utf8_lossy(&answer);
    let status = answer.split(' ').nth(1).unwrap_or_default();
    ensure!(status == "200", "{url}: {}", answer.lines().next().unwrap_or("no answer"));
    Ok(answer.into_owned())
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    /// Serves one request with `answer`.
    async fn answered(answer: &'static str) -> Result<()> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let address = listener.local_addr()?;
        let served = tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await?;
            let mut asked = [0; 256];
            let read = stream.read(&mut asked).await?;
            stream.write_all(answer.as_bytes()).await?;
            anyhow::Ok(String::from_utf8_lossy(&asked[..read]).into_owned())
        });
        let got = get(&format!("http://{address}/health?x=1"), 1024).await.map(drop);
        assert!(served.await??.starts_with("GET /health?x=1 HTTP/1.0\r\n"));
        got
    }

    #[tokio::test]
    async fn only_status_200_is_ready() {
        answered("HTTP/1.1 200 OK\r\n\r\n{}").await.unwrap();
        let refused = answered("HTTP/1.1 503 Service Unavailable\r\n\r\n").await.unwrap_err();
        assert!(refused.to_string().ends_with("HTTP/1.1 503 Service Unavailable"), "{refused}");
        assert!(answered("hello").await.is_err());
    }
}
