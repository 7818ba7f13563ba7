//! Measures the generator of `schism bench`: its accuracy against known delays, and its speed against a server that
//! does nothing and against Redis, in turns with `redis-benchmark`.
//! Servers get the first core and generators the second.
//!
//! ```text
//! cargo bench -p schism --bench generator
//! ```

#![expect(clippy::print_stdout, reason = "a benchmark prints its results")]

mod echo;
mod known_delays;

use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use nix::sched::{CpuSet, sched_setaffinity};
use nix::unistd::Pid;
use results::bench::{Bench, Step};

const ROUNDS: usize = 9;

fn main() -> Result<()> {
    let mut first = CpuSet::new();
    first.set(0)?;
    sched_setaffinity(Pid::from_raw(0), &first)?;
    let latency = measure(known_delays::serve()?, known_delays::LOAD)?.latency_us;
    for (percentile, expected_us) in known_delays::EXPECTED_US {
        let us = latency.at(percentile).context("too few operations were answered")?;
        println!(
            "known delays, {percentile}: {us} µs, {:.3} of the true value",
            us as f64 / expected_us as f64
        );
    }
    let echo = echo::serve(|_| Some("+OK\r\n"))?;
    for rate in ["closed-loop", "200000"] {
        let options = format!("--connections 8 --pipeline 16 --rates {rate}");
        let rates = (0..3).map(|_| Ok(ours(echo, &options)?.ok_per_second));
        let rate = results::median(rates.collect::<Result<Vec<_>>>()?).unwrap_or(f64::NAN);
        println!("echo, {options}: {rate:.0}/s");
    }
    let address = TcpListener::bind("127.0.0.1:0")?.local_addr()?;
    let mut redis = Command::new("redis-server");
    redis.args(["--bind", "127.0.0.1", "--save", "", "--port", &address.port().to_string()]);
    let mut redis = redis.stdout(Stdio::null()).spawn().context("failed to start redis-server")?;
    let compared = beside_redis_benchmark(address);
    redis.kill().and_then(|()| redis.wait())?;
    compared
}

fn beside_redis_benchmark(server: SocketAddr) -> Result<()> {
    let deadline = Instant::now() + Duration::from_secs(10);
    while TcpStream::connect(server).is_err() {
        ensure!(Instant::now() < deadline, "redis-server does not listen at {server}");
        std::thread::sleep(Duration::from_millis(10));
    }
    for (command, kind, depth) in
        [("get", "read", 1), ("set", "update", 1), ("get", "read", 16), ("set", "update", 16)]
    {
        // These are the keys that redis-benchmark uses.
        let keys = "--keyspace key --distribution uniform";
        let options = format!(
            "{keys} --mix {kind}=1 --connections 50 --pipeline {depth} --rates closed-loop"
        );
        let (mut rates, mut ratios) = (Vec::new(), Vec::new());
        for _ in 0..ROUNDS {
            let rate = ours(server, &options)?.ok_per_second;
            rates.push(rate);
            ratios.push(rate / theirs(server, &format!("-t {command} -P {depth} -n {rate:.0}"))?);
        }
        let [rate, ratio] = [rates, ratios].map(|it| results::median(it).unwrap_or(f64::NAN));
        println!("redis, {command}, {depth} in flight: {rate:.0}/s, {ratio:.2} of redis-benchmark");
    }
    Ok(())
}

fn ours(server: SocketAddr, options: &str) -> Result<Step> {
    measure(server, &format!("--warm-up 100ms --duration 1s {options}"))
}

fn measure(server: SocketAddr, options: &str) -> Result<Step> {
    let runs = tempfile::tempdir()?;
    let line = format!("bench redis --address {server} {options} --runs");
    output(on_second_core(env!("CARGO_BIN_EXE_schism"), &line).arg(runs.path()))?;
    let json = std::fs::read(runs.path().join("redis/latest").join(Bench::FILE))?;
    Ok(serde_json::from_slice::<Bench>(&json)?.steps.remove(0))
}

/// Returns the requests a second of `redis-benchmark`.
fn theirs(server: SocketAddr, options: &str) -> Result<f64> {
    let line = format!("-p {} -c 50 -r 10000 -d 100 --csv {options}", server.port());
    let csv = output(&mut on_second_core("redis-benchmark", &line))?;
    let rate = csv.lines().last().and_then(|line| line.split('"').nth(3)?.parse().ok());
    rate.with_context(|| format!("redis-benchmark printed no rate: {csv}"))
}

fn on_second_core(program: &str, line: &str) -> Command {
    let mut command = Command::new("taskset");
    command.args(["--cpu-list", "1", program]).args(line.split(' '));
    command
}

fn output(command: &mut Command) -> Result<String> {
    let output = command.output().context("failed to start taskset (Debian: util-linux)")?;
    ensure!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?)
}
