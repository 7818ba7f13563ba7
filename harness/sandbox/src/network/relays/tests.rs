//! Tests what two nodes see of the relays between them.

use std::collections::BTreeMap;
use std::io::{ErrorKind, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::thread;
use std::time::{Duration, Instant};

use super::*;

/// How long to wait for data that must arrive.
const DEADLINE: Duration = Duration::from_secs(20);
/// How long to wait for data that must not arrive, long enough for it to arrive without a cut.
const SILENCE: Duration = Duration::from_millis(200);

fn build() -> Relays {
    Relays::build(&["n1".to_owned(), "n2".to_owned()], Seed(1)).unwrap()
}

/// Two nodes: the test acts as n1, and n2 echoes what it receives.
struct Two(Relays);

impl Two {
    fn new() -> Two {
        let relays = build();
        let n2 = TcpListener::bind(relays.peer("n2", "n2")).unwrap();
        thread::spawn(move || {
            for stream in n2.incoming() {
                let mut stream = stream.unwrap();
                thread::spawn(move || {
                    let _ = std::io::copy(&mut stream.try_clone().unwrap(), &mut stream);
                });
            }
        });
        Two(relays)
    }

    fn dial(&self) -> TcpStream {
        let stream = TcpStream::connect(self.0.peer("n2", "n1")).unwrap();
        stream.set_read_timeout(Some(DEADLINE)).unwrap();
        stream
    }

    fn cut(&self, from: &str, to: &str) {
        self.0.set_cut(&Grudge::one_way(&[from.to_owned()], &[to.to_owned()])).unwrap();
    }

    fn heal(&self) {
        self.0.set_cut(&Grudge::none()).unwrap();
    }

    fn held(&self, from: &str, to: &str) -> u64 {
        self.0.dropped().get(&(from.to_owned(), to.to_owned())).copied().unwrap_or(0)
    }

    fn await_held(&self, from: &str, to: &str) {
        let deadline = Instant::now() + DEADLINE;
        while self.held(from, to) == 0 {
            assert!(
                Instant::now() < deadline,
                "the relay from {from} to {to} must hold something back"
            );
            thread::yield_now();
        }
    }
}

fn assert_answers(stream: &mut TcpStream, said: &[u8]) {
    let mut heard = vec![0; said.len()];
    stream.read_exact(&mut heard).unwrap();
    assert!(heard == said, "the echo of {} bytes differs", said.len());
}

fn assert_silent(stream: &mut TcpStream) {
    stream.set_read_timeout(Some(SILENCE)).unwrap();
    let heard = stream.read(&mut [0]);
    assert!(heard.as_ref().is_err_and(|error| error.kind() == ErrorKind::WouldBlock), "{heard:?}");
    stream.set_read_timeout(Some(DEADLINE)).unwrap();
}

#[test]
fn what_is_said_in_a_cut_arrives_in_order_after_it() {
    let two = Two::new();
    for (from, to) in [("n1", "n2"), ("n2", "n1")] {
        let mut stream = two.dial();
        stream.write_all(b"before").unwrap();
        assert_answers(&mut stream, b"before");
        two.cut(from, to);
        // More than a relay reads at once, but less than the socket buffers hold.
        let said: Vec<u8> = (0..100_000u32).map(|at| (at % 251) as u8).collect();
        stream.write_all(&said).unwrap();
        assert_silent(&mut stream);
        two.await_held(from, to);
        two.heal();
        assert_answers(&mut stream, &said);
    }
}

#[test]
fn one_way_is_cut_and_the_other_is_not() {
    let two = Two::new();
    let mut stream = two.dial();
    stream.write_all(b"a").unwrap();
    assert_answers(&mut stream, b"a");
    two.cut("n2", "n1");
    stream.write_all(b"b").unwrap();
    // The reply was held back, so the request has arrived.
    two.await_held("n2", "n1");
    assert_eq!(two.0.dropped(), BTreeMap::from([(("n2".to_owned(), "n1".to_owned()), 1)]));
}

#[test]
fn a_new_connection_gets_no_answer_while_either_way_is_cut() {
    for (from, to) in [("n1", "n2"), ("n2", "n1")] {
        let two = Two::new();
        two.cut(from, to);
        let mut stream = two.dial();
        stream.write_all(b"hello").unwrap();
        assert_silent(&mut stream);
        assert_eq!(two.held(from, to), 1);
        two.heal();
        assert_answers(&mut stream, b"hello");
    }
}

#[test]
fn a_dial_given_up_in_a_cut_never_arrives() {
    let relays = build();
    let n2 = TcpListener::bind(relays.peer("n2", "n2")).unwrap();
    relays.set_cut(&Grudge::one_way(&["n1".to_owned()], &["n2".to_owned()])).unwrap();
    let dial = || TcpStream::connect(relays.peer("n2", "n1")).unwrap();
    let mut given_up = dial();
    given_up.write_all(b"given up").unwrap();
    drop(given_up);
    let mut patient = dial();
    patient.write_all(b"patient").unwrap();
    relays.set_cut(&Grudge::none()).unwrap();
    let mut heard = [0; 7];
    n2.accept().unwrap().0.read_exact(&mut heard).unwrap();
    assert_eq!(&heard, b"patient");
}

#[test]
fn who_hangs_up_in_a_cut_is_heard_of_after_it() {
    let relays = build();
    let n2 = TcpListener::bind(relays.peer("n2", "n2")).unwrap();
    let mut stream = TcpStream::connect(relays.peer("n2", "n1")).unwrap();
    let mut there = n2.accept().unwrap().0;
    relays.set_cut(&Grudge::one_way(&["n1".to_owned()], &["n2".to_owned()])).unwrap();
    stream.write_all(b"last words").unwrap();
    stream.shutdown(Shutdown::Both).unwrap();
    drop(stream);
    assert_silent(&mut there);
    relays.set_cut(&Grudge::none()).unwrap();
    let mut heard = Vec::new();
    there.read_to_end(&mut heard).unwrap();
    assert_eq!(heard, b"last words");
}

#[test]
fn a_node_that_is_not_there_hangs_up() {
    let relays = build();
    let mut stream = TcpStream::connect(relays.peer("n2", "n1")).unwrap();
    stream.set_read_timeout(Some(DEADLINE)).unwrap();
    assert_eq!(stream.read(&mut [0]).unwrap(), 0);
}

#[test]
fn relays_end_with_their_run_and_leave_its_addresses_free() {
    let two = Two::new();
    let mut stream = two.dial();
    stream.write_all(b"a").unwrap();
    assert_answers(&mut stream, b"a");
    let door = two.0.peer("n2", "n1");
    drop(two);
    assert!(matches!(stream.read(&mut [0]), Ok(0) | Err(_)));
    TcpListener::bind(door).unwrap();
}

#[test]
fn a_bad_link_is_late_each_way_on_its_own_and_keeps_the_order() {
    let two = Two::new();
    let link = |from: &str, to: &str| (from.to_owned(), to.to_owned());
    let delay = |ms| Impairment { delay: Duration::from_millis(ms), ..Impairment::default() };
    let both = BTreeMap::from([(link("n1", "n2"), delay(60)), (link("n2", "n1"), delay(40))]);
    two.0.set_impairments(&both).unwrap();
    let mut stream = two.dial();
    let begun = Instant::now();
    let said: Vec<u8> = (0..100_000u32).map(|at| (at % 251) as u8).collect();
    stream.write_all(&said).unwrap();
    assert_answers(&mut stream, &said);
    assert!(begun.elapsed() >= Duration::from_millis(100), "{:?}", begun.elapsed());
    let there = two.0.carried()[&link("n1", "n2")];
    assert!(there.packets >= 70 && there.delay_us / there.delivered >= 60_000, "{there:?}");

    two.0.set_impairments(&BTreeMap::new()).unwrap();
    stream.write_all(b"good again").unwrap();
    assert_answers(&mut stream, b"good again");
    assert_eq!(two.0.carried()[&link("n1", "n2")].packets, there.packets);
}

#[test]
fn what_relays_cannot_show_is_refused_and_changes_nothing() {
    let relays = build();
    let twice = Impairment { duplicate: 0.1, ..Impairment::default() };
    let links = BTreeMap::from([(("n1".to_owned(), "n2".to_owned()), twice)]);
    let refused = relays.set_impairments(&links).unwrap_err().to_string();
    assert!(
        refused.contains("cannot duplicate packets") && refused.contains("remedy"),
        "{refused}"
    );
    assert!(relays.carried().is_empty());
}

#[test]
fn more_nodes_than_open_files_allow_are_refused_with_the_remedy() {
    assert!(files_allowed().is_none_or(|files| files > 0));
    assert!(require_files(5, Some(1024)).is_ok());
    assert!(require_files(30, None).is_ok());
    let refused = require_files(30, Some(1024)).unwrap_err().to_string();
    assert!(refused.contains("remedy: `ulimit -n 2910`"), "{refused}");
}
