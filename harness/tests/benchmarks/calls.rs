//! Tests how the benchmarks call `schism`: no failure may pass as a measurement.

use std::env::temp_dir;
use std::path::Path;

use anyhow::Result;

use crate::commands::SCHISM;
use crate::commands::bench::{BenchRun, Measurement};
use crate::commands::local_cluster::LocalCluster;
use crate::commands::process::{Process, command};

/// Measures 20 reads from a server that always gives this `reply`.
async fn measure(reply: &'static str) -> Result<Measurement> {
    let server = crate::echo::serve(move |_| Some(reply))?;
    let load = "--skip-load --mix c --rates 10 --warm-up 0s --duration 2s";
    BenchRun::start(SCHISM, "bench", &format!("--address {server} {load}"), &temp_dir())?
        .finish()
        .await
}

#[tokio::test]
async fn the_histogram_of_a_step_has_each_operation_once() {
    let Measurement { step, latencies } = measure("$1\r\na\r\n").await.unwrap();
    assert_eq!(latencies.len(), 20);
    assert_eq!(Some(latencies.max().div_ceil(1000)), step.latency_us.max);
}

#[tokio::test]
async fn a_lost_key_or_an_error_reply_ends_the_benchmark() {
    for (reply, expected) in
        [("$-1\r\n", "20 reads found no record"), ("-ERR no quorum\r\n", "no quorum")]
    {
        let error = measure(reply).await.err().unwrap().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[tokio::test]
async fn an_unexpected_exit_is_an_error_with_the_output() {
    let mut process =
        Process::spawn(command("sh").args(["-c", "echo no disk >&2; exit 3"])).unwrap();
    let error = process.await_output(|_| false).await.unwrap_err().to_string();
    assert!(error.contains("exit status: 3") && error.contains("no disk"), "{error}");
    assert!(process.await_exit(&[0]).await.is_err());
}

#[tokio::test]
async fn a_process_ends_with_its_handle() {
    let mut process =
        Process::spawn(command("sh").args(["-c", "echo $$; exec sleep 600"])).unwrap();
    process.await_output(|output| output.ends_with('\n')).await.unwrap();
    let entry = Path::new("/proc").join(process.output().unwrap().trim());
    assert!(entry.exists());
    drop(process);
    assert!(!entry.exists());
}

#[test]
fn two_clusters_share_no_address_and_no_directory() {
    let create =
        || LocalCluster::new(&temp_dir(), store::Policy::Lww, store::Sync::Always).unwrap();
    let (one, other) = (create(), create());
    assert_ne!(one.address(1), other.address(1));
    assert_ne!(one.path(), other.path());
}
