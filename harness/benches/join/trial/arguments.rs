//! The command line of the benchmark.

use std::path::PathBuf;

use clap::Parser;

/// Lets a node join a cluster with data, and measures how long that takes and what clients notice.
#[derive(Debug, Parser)]
#[command(name = "join")]
pub(crate) struct Arguments {
    /// How much data the new node gets, such as `200MB` or `1GB`.
    #[arg(long, value_name = "SIZE", default_value = "1GB", value_parser = bytes)]
    size: u64,
    /// Size of every value in bytes.
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u16).range(40..=8192))]
    pub(crate) value_bytes: u16,
    /// Requests a second of all clients together, half of them writes.
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u32).range(16..=100_000))]
    pub(crate) rate: u32,
    /// When a write is durable: `always`, `never` or an interval such as `1s`.
    #[arg(long, default_value_t = store::Sync::Always)]
    pub(crate) sync: store::Sync,
    /// How often the new node is killed while it joins.
    #[arg(long, default_value_t = 0)]
    pub(crate) kill: u32,
    /// Seed of the moments at which it is killed.
    #[arg(long, default_value_t = 0)]
    pub(crate) seed: u64,
    /// How long the clients are measured before the node joins, in seconds.
    #[arg(long, default_value_t = 10)]
    pub(crate) before_seconds: usize,
    /// The `schism` program of the nodes, such as that of another release that has `store up`.
    #[arg(long, value_name = "PROGRAM", default_value = crate::commands::SCHISM)]
    pub(crate) program: PathBuf,
    /// Where a temporary directory for the data is created; should not be in memory.
    #[arg(long, value_name = "DIRECTORY", default_value_os_t = std::env::temp_dir())]
    pub(crate) dir: PathBuf,
    /// Keeps the filled data here, and starts from it if it is there; needs the same sizes, and the disk of --dir.
    #[arg(long, value_name = "DIRECTORY")]
    pub(crate) filled: Option<PathBuf>,
    /// An option that `cargo bench` adds.
    #[arg(long, hide = true)]
    bench: bool,
}

impl Arguments {
    /// The number of keys of the cluster, of which the new node gets three quarters.
    pub(crate) fn keys(&self) -> u64 {
        (self.size / u64::from(self.value_bytes) * 4 / 3).max(1)
    }

    /// Returns the options of `schism bench` that describe the records.
    pub(crate) fn record_options(&self) -> String {
        format!("--records {} --value-bytes {}", self.keys(), self.value_bytes)
    }
}

fn bytes(text: &str) -> Result<u64, String> {
    let wrong = || format!("`{text}` is no size such as 200MB or 1GB");
    let (number, unit) = match (text.strip_suffix("MB"), text.strip_suffix("GB")) {
        (Some(number), _) => (number, 1_000_000),
        (_, Some(number)) => (number, 1_000_000_000),
        _ => return Err(wrong()),
    };
    let number: u64 = number.trim().parse().map_err(|_| wrong())?;
    if (1..=1000).contains(&number) { Ok(number * unit) } else { Err(wrong()) }
}
