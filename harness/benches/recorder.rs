//! Measures how many operations a second the harness can record: `cargo bench -p schism --bench
//! recorder`.
//!
//! The program starts itself as a second process: a server that answers `GET` and `SET` immediately
//! and stores nothing. Workers use it through all parts of a run (generator, client, worker and
//! recorder), and record to a real file. So the result is an upper bound for the load on a store,
//! and must be well above what a store can serve: at least 50,000 operations a second. Otherwise
//! the harness would limit what it measures.
//!
//! Each round also runs the same clients without a recorder. The ratio of both is the cost of
//! recording. Unlike the absolute numbers, it is comparable between machines and under load, and so
//! is the processor time of the recording process for each operation.
#![expect(clippy::print_stdout, reason = "what a benchmark prints is its result")]

use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use plan::seed::Seed;
use run::clients::pacing::Pacing;
use run::clients::slot::ClientSlot;
use run::clients::worker::{SharedGenerator, Worker};
use run::history::clock::RunClock;
use run::history::recorder::Recorder;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use workloads::{Connector, RegisterOptions, WorkloadSpec};

const WORKERS: u32 = 64;
const ROUNDS: usize = 5;
const TIMEOUT: Duration = Duration::from_secs(5);

fn main() -> std::io::Result<()> {
    let arguments: Vec<String> = std::env::args().collect();
    if arguments.iter().any(|argument| argument == "--serve") {
        return tokio::runtime::Builder::new_current_thread()
            .enable_io()
            .build()?
            .block_on(serve());
    }
    // When run as a test, it only checks that the benchmark works.
    let is_bench = arguments.iter().any(|argument| argument == "--bench");
    let (rounds, length) =
        if is_bench { (ROUNDS, Duration::from_secs(2)) } else { (1, Duration::from_millis(50)) };
    let (server, address) = start_server()?;
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
    let mut rates = Vec::new();
    for round in 0..rounds {
        let bare = runtime.block_on(bare_round(address, length));
        let before = processor_seconds()?;
        let (operations, seconds) = runtime.block_on(recorded_round(address, length));
        let micros = (processor_seconds()? - before) * 1e6 / operations;
        let recorded = operations / seconds;
        println!(
            "round {round}: recorded {recorded:>8.0} op/s, {micros:>5.1} us each, bare {bare:>8.0} op/s"
        );
        rates.push((recorded, bare, micros));
    }
    drop(server);
    let recorded =
        results::median(rates.iter().map(|(recorded, ..)| *recorded)).unwrap_or(f64::NAN);
    let ratio = results::median(rates.iter().map(|(recorded, bare, _)| recorded / bare))
        .unwrap_or(f64::NAN);
    let micros = results::median(rates.iter().map(|(.., micros)| *micros)).unwrap_or(f64::NAN);
    println!(
        "median of {rounds}: {recorded:.0} recorded op/s, {micros:.1} us of processor time each, \
         {ratio:.2} of the same without recorder"
    );
    Ok(())
}

/// Returns the processor time of this process in seconds, over all threads, user and system: fields
/// 14 and 15 of proc(5)'s stat, in hundredths of a second.
fn processor_seconds() -> std::io::Result<f64> {
    let stat = std::fs::read_to_string("/proc/self/stat")?;
    let (_, after_name) = stat.rsplit_once(") ").unwrap_or_default();
    let ticks =
        after_name.split(' ').skip(11).take(2).filter_map(|field| field.parse::<f64>().ok());
    Ok(ticks.sum::<f64>() / 100.0)
}

/// Runs workers that record to a file. Returns the number of operations, and the seconds they took.
async fn recorded_round(address: SocketAddr, length: Duration) -> (f64, f64) {
    let dir = tempfile::tempdir().expect("a temporary directory can be made");
    let clock = RunClock::start();
    let recorder = Recorder::create(&dir.path().join("history.jsonl"), clock).expect("a new file");
    let (generator, connector) = workload();
    let (stop, stopping) = watch::channel(false);
    let workers: Vec<_> = (0..WORKERS)
        .map(|number| Worker {
            number,
            workers: WORKERS,
            slot: ClientSlot::new(vec![("n1".into(), address)], 0, connector.clone(), TIMEOUT),
            generator: generator.clone(),
            recorder: recorder.clone(),
            pacing: Pacing::BackToBack,
            stop: stopping.clone(),
        })
        .map(|worker| tokio::spawn(worker.run()))
        .collect();
    tokio::time::sleep(length).await;
    stop.send_replace(true);
    for worker in workers {
        worker.await.expect("a worker ends").expect("every event is recorded");
    }
    let tally = recorder.finish().expect("the history is synced");
    assert_eq!(tally.invoked, tally.ok, "the echo server answers everything");
    (tally.ok as f64, clock.elapsed().as_secs_f64())
}

/// Returns the operations a second of the same clients and generator without recording.
async fn bare_round(address: SocketAddr, length: Duration) -> f64 {
    let (generator, connector) = workload();
    let start = Instant::now();
    let clients: Vec<_> = (0..WORKERS)
        .map(|number| {
            let (generator, connector) = (generator.clone(), connector.clone());
            tokio::spawn(async move {
                let mut client = connector.connect(address, TIMEOUT).await.expect("it listens");
                let mut operations = 0_u64;
                while start.elapsed() < length {
                    let next = generator
                        .lock()
                        .expect("the generator's lock is not poisoned")
                        .next(number);
                    let invocation = next.expect("registers never end");
                    client.invoke(&invocation).await;
                    operations += 1;
                }
                operations
            })
        })
        .collect();
    let mut operations = 0;
    for client in clients {
        operations += client.await.expect("a client ends");
    }
    operations as f64 / start.elapsed().as_secs_f64()
}

fn workload() -> (SharedGenerator, Arc<dyn Connector>) {
    let workload = WorkloadSpec::Register(RegisterOptions::default()).build();
    let generator = workload.generator(Seed(1).stream("workload/register"));
    (
        Arc::new(Mutex::new(generator)),
        workloads::connector(&*workload, &bundled::clients::StoreDriver, &[])
            .expect("the store runs it"),
    )
}

/// The echo server, which ends with the benchmark.
struct Server(Child);

impl Drop for Server {
    fn drop(&mut self) {
        // Both calls fail only if the server has already ended.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn start_server() -> std::io::Result<(Server, SocketAddr)> {
    let mut child = Command::new(std::env::current_exe()?)
        .arg("--serve")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()?;
    let mut line = String::new();
    BufReader::new(child.stdout.take().expect("it is piped")).read_line(&mut line)?;
    let address = line.trim().parse().map_err(std::io::Error::other)?;
    Ok((Server(child), address))
}

/// Prints its address, and answers requests until standard input closes, which happens when the
/// benchmark ends.
async fn serve() -> std::io::Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    println!("{}", listener.local_addr()?);
    std::thread::spawn(|| {
        let _ = std::io::copy(&mut std::io::stdin(), &mut std::io::sink());
        std::process::exit(0);
    });
    loop {
        let (stream, _) = listener.accept().await?;
        stream.set_nodelay(true)?;
        tokio::spawn(answer(stream));
    }
}

/// Answers one client. Clients have one request in flight, so each read returns one request: an
/// array of two elements is a `GET`, one of three a `SET`.
async fn answer(mut stream: TcpStream) {
    let mut request = [0; 1024];
    while let Ok(1..) = stream.read(&mut request).await {
        let reply: &[u8] = if request[1] == b'2' { b"$1\r\n1\r\n" } else { b"+OK\r\n" };
        if stream.write_all(reply).await.is_err() {
            break;
        }
    }
}
