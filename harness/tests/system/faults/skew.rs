//! Tests wrong clocks in real processes: nodes of the store, and other programs.

use std::net::SocketAddr;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use bundled::control;
use jiff::SignedDuration;
use plan::skew::{ClockFunction, Skew};
use resp::Reply;
use sandbox::clock::{ClockController, Reading, preload, true_micros};
use workloads::connection::Connection;

use crate::require;
use crate::workspace::{Workspace, assert_has};

/// A deadline that is only reached if the expected event never happens.
const PATIENCE: Duration = Duration::from_secs(30);

/// A server that is killed at the end of the test.
struct Server {
    child: Child,
    address: SocketAddr,
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Server {
    /// Starts the server, and waits until it answers.
    async fn start(command: &mut Command, address: SocketAddr) -> Server {
        let child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        let server = Server { child: child.expect("a program that can be started"), address };
        let deadline = Instant::now() + PATIENCE;
        while let Err(error) = control::ping(address, Duration::from_secs(1)).await {
            assert!(Instant::now() < deadline, "no answer from {address}: {error}");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        server
    }

    async fn ask(&self, request: &[&str]) -> Reply {
        let mut connection = Connection::open(self.address, PATIENCE).await.expect("a connection");
        connection.request(request).await.expect("a reply")
    }

    async fn clock(&self) -> Reading {
        control::clock(self.address, PATIENCE).await.expect("the time")
    }
}

/// Returns an address of the loopback range that no other test uses, because it contains the
/// process id.
fn loopback(last: u8) -> SocketAddr {
    let pid = std::process::id();
    format!("127.{}.{}.{last}:6379", (pid >> 8) & 0xff, pid & 0xff).parse().expect("an address")
}

/// Starts one node whose default keyspace orders writes by the wall clock.
async fn node(hand: &ClockController, last: u8, workspace: &Workspace) -> Server {
    let address = loopback(last);
    let config = format!(
        "cluster: skew\nnode: n1\ndata: data\nsync: 100ms\n\
         members: [{{ node: n1, client: \"{address}\", peer: \"{}:0\" }}]\n\
         default: {{ policy: lww, n: 1, r: 1, w: 1 }}\n",
        address.ip()
    );
    workspace.write("node.yaml", &config);
    Server::start(workspace.command("node --config node.yaml --clock").arg(hand.path()), address)
        .await
}

fn millis(ms: i64) -> SignedDuration {
    SignedDuration::from_millis(ms)
}

/// Compares the clock that a server reports with the one it is shown, for every kind of error.
async fn shows_every_skew(server: &Server, hand: &ClockController) {
    assert!(server.clock().await.admits(0), "the clock must be right at first");
    for by in [millis(90_000), millis(-3_600_000)] {
        for skew in [Skew::Offset { by }, Skew::Jump { by, after: Duration::ZERO }] {
            hand.set(&skew).expect("a file that can be written");
            let reading = server.clock().await;
            assert!(reading.admits(by.as_micros() as i64), "{skew}, and it is {reading}");
        }
    }
    let jump = Skew::Jump { by: millis(60_000), after: Duration::from_millis(300) };
    let bend = hand.set(&jump).expect("a file that can be written");
    until(server, |reading| reading.admits(60_000_000)).await;
    assert!(true_micros() >= bend.since_micros, "the clock must not jump before its time");

    // A clock that runs ten times as fast is further ahead the longer the request takes.
    let drift = hand.set(&Skew::Drift { ppm: 9_000_000 }).expect("a file that can be written");
    for _ in 0..3 {
        tokio::time::sleep(Duration::from_millis(20)).await;
        let least = drift.ahead(true_micros());
        let offset = server.clock().await.offset_micros;
        let most = drift.ahead(true_micros());
        // The drift during the request is larger than the uncertainty of the reading.
        let gained = most - least;
        assert!((least - gained..=most + gained).contains(&offset), "{least}, {offset}, {most}");
    }

    let (by, back_to, every) = (millis(70_000), millis(-70_000), Duration::from_millis(3));
    hand.set(&Skew::Strobe { by, back_to, every }).expect("a file that can be written");
    for side in [70_000_000, -70_000_000, 70_000_000] {
        until(server, |reading| reading.admits(side)).await;
    }
    hand.heal().expect("a file that can be written");
    assert!(server.clock().await.admits(0), "the clock must be right after healing");
}

/// Reads the clock of `server` until `expected` accepts the reading.
async fn until(server: &Server, expected: impl Fn(&Reading) -> bool) {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let reading = server.clock().await;
        if expected(&reading) {
            return;
        }
        assert!(Instant::now() < deadline, "after {PATIENCE:?} its clock is {reading}");
    }
}

#[test]
async fn a_node_shows_every_skew() {
    let workspace = Workspace::empty();
    let hand = ClockController::create(&workspace.path("clock")).expect("a clock");
    let node = node(&hand, 1, &workspace).await;
    shows_every_skew(&node, &hand).await;
}

#[test]
async fn a_single_node_keeps_a_write_after_a_jump_back() {
    let workspace = Workspace::empty();
    let hand = ClockController::create(&workspace.path("clock")).expect("a clock");
    let node = node(&hand, 2, &workspace).await;
    for value in ["first", "second"] {
        assert_eq!(node.ask(&["SET", "k", value]).await, Reply::OK);
        assert_eq!(node.ask(&["GET", "k"]).await, Reply::bulk(value), "an honest clock");
    }
    let back = Skew::Jump { by: millis(-60_000), after: Duration::ZERO };
    hand.set(&back).expect("a file that can be written");
    assert_eq!(node.ask(&["SET", "k", "late"]).await, Reply::OK);
    assert_eq!(node.ask(&["GET", "k"]).await, Reply::bulk("late"));
    hand.heal().expect("a file that can be written");
    assert_eq!(node.ask(&["SET", "k", "third"]).await, Reply::OK);
    assert_eq!(node.ask(&["GET", "k"]).await, Reply::bulk("third"));
}

#[test]
fn a_node_does_not_start_on_a_clock_that_is_none() {
    let error = Workspace::empty().schism("node --clock nowhere", 254).err;
    assert_has(&error, "failed to open the clock control file nowhere");
}

/// Returns the time that `date` prints, in microseconds since 1970.
fn date(hand: &ClockController) -> u64 {
    let mut command = Command::new("date");
    command.args(["-u", "+%s%N"]);
    preload(&mut command, hand.path()).expect("a shim");
    let output = command.output().expect("date can be started");
    let text = String::from_utf8_lossy(&output.stdout);
    let nanos: u128 = text.trim().parse().expect("a number");
    u64::try_from(nanos / 1000).expect("microseconds fit")
}

/// The formula is implemented in Rust and in C. Clocks that hardly move, or not at all, show to the
/// microsecond whether both agree.
#[test]
fn a_foreign_program_is_shown_what_a_node_is_shown() {
    const HOUR: u64 = 3_600_000_000;
    let workspace = Workspace::empty();
    let hand = ClockController::create(&workspace.path("clock")).expect("a clock");
    let now = true_micros();
    let stopped =
        ClockFunction { since_micros: now - HOUR, ppm: -1_000_000, ..ClockFunction::NONE };
    let strobe = ClockFunction { by_micros: 5, other_micros: -7, ..stopped };
    let table = [
        ClockFunction::NONE,
        ClockFunction { by_micros: 90_000_000, ..ClockFunction::NONE },
        ClockFunction { by_micros: -90_000_001, ..ClockFunction::NONE },
        // An error that begins later.
        ClockFunction { since_micros: now + HOUR, by_micros: 90_000_000, ..ClockFunction::NONE },
        stopped,
        ClockFunction { by_micros: -123_456_789, ..stopped },
        // The first, second and third period of a strobe.
        ClockFunction { spell_micros: 2 * HOUR, ..strobe },
        ClockFunction { spell_micros: 2 * HOUR / 3, ..strobe },
        ClockFunction { spell_micros: HOUR * 2 / 5, ..strobe },
        // The drift is rounded towards zero, whether it is positive or negative.
        ClockFunction { ppm: 3, ..ClockFunction::NONE },
        ClockFunction { ppm: -999_999, ..ClockFunction::NONE },
        ClockFunction { ppm: -1_000_001, ..stopped },
        // The shown time is never before 1970, and never overflows.
        ClockFunction { by_micros: i64::MIN, ..ClockFunction::NONE },
        ClockFunction { ppm: i64::MIN, ..ClockFunction::NONE },
        ClockFunction { by_micros: i64::MAX, other_micros: i64::MAX, ..stopped },
        ClockFunction { by_micros: i64::MAX, ppm: i64::MAX, ..ClockFunction::NONE },
    ];
    for bend in table {
        hand.turn(bend).expect("a file that can be written");
        let before = bend.shown(true_micros());
        let shown = date(&hand);
        let after = bend.shown(true_micros());
        let (least, most) = (before.min(after), before.max(after));
        assert!((least..=most).contains(&shown), "{least} <= {shown} <= {most}: {bend:?}");
    }
}

#[test]
#[ignore = "slow tier"]
async fn a_redis_shows_every_skew() {
    require::programs(&["redis-server"]);
    let workspace = Workspace::empty();
    let hand = ClockController::create(&workspace.path("clock")).expect("a clock");
    let address = loopback(3);
    let (ip, port) = (address.ip().to_string(), address.port().to_string());
    let mut command = workspace.program("redis-server");
    command.args(["--bind", &ip, "--port", &port, "--save", "", "--appendonly", "no"]);
    preload(&mut command, hand.path()).expect("a shim");
    let redis = Server::start(&mut command, address).await;
    shows_every_skew(&redis, &hand).await;
}
