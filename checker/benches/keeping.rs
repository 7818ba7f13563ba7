//! Measures the checkers of durability, staleness and convergence: operations a second from the
//! ledger to the finding, on one core.
//!
//! `cargo bench -p checker --bench keeping`. The histories are valid and seeded. Each checker runs
//! three times on each, and the fastest run counts. For staleness there is also a history in which
//! all reads are behind.

#![expect(clippy::print_stdout, reason = "a benchmark prints what it measured")]

use std::fmt::Write;
use std::time::{Duration, Instant};

use checker::{
    Checker, Convergence, History, Liveness, LostWrites, Resurrection, Service, SetFull, Staleness,
    Verdict,
};

const CLIENTS: usize = 50;

/// Builds a history without concurrency, in which processes take turns.
#[derive(Default)]
struct Script {
    text: String,
    operations: usize,
}

impl Script {
    /// Adds an acknowledged operation; `argument` and `reply` are JSON.
    fn did(&mut self, f: &str, key: &str, node: usize, argument: &str, reply: &str) {
        let process = self.operations % CLIENTS;
        for (step, (kind, value)) in [("invoke", argument), ("ok", reply)].into_iter().enumerate() {
            let time = (2 * self.operations + step) * 1_000;
            writeln!(
                self.text,
                r#"{{"time":{time},"process":{process},"type":"{kind}","f":"{f}","key":"{key}","value":{value},"node":"n{node}"}}"#
            )
            .expect("a text takes all that is written");
        }
        self.operations += 1;
    }

    fn heal(&mut self) {
        let time = 2 * self.operations * 1_000;
        for f in ["begin", "end"] {
            writeln!(
                self.text,
                r#"{{"time":{time},"process":"nemesis","type":"info","f":"{f}","value":{{"fault":1,"kind":"kill"}}}}"#
            )
            .expect("a text takes all that is written");
        }
    }

    fn read_replicas(&mut self, key: &str, value: &str) {
        (1..4).for_each(|node| self.did("read-replica", key, node, "null", value));
    }

    fn history(&self) -> History {
        History::parse(self.text.as_bytes()).expect("a script is a well-formed history")
    }
}

/// Registers that are written and read alternately. Every read returns the value from `versions`
/// writes before the last.
fn behind(keys: usize, operations: usize, versions: usize) -> Script {
    let mut script = Script::default();
    for number in 0..operations {
        let (turn, key) = (number / keys, format!("k:{}", number % keys));
        if turn % 2 == 0 {
            let value = turn.to_string();
            script.did("write", &key, 1, &value, &value);
        } else {
            let shown = (turn - 1).checked_sub(2 * versions);
            let shown = shown.map_or_else(|| "null".to_owned(), |turn| turn.to_string());
            script.did("read", &key, 2, "null", &shown);
        }
    }
    script
}

/// Registers that are written and read alternately; `name` formats the values.
fn registers(keys: usize, operations: usize, name: fn(usize) -> String) -> Script {
    let mut script = Script::default();
    let mut held = vec!["null".to_owned(); keys];
    for number in 0..operations {
        let (at, key) = (number % keys, format!("k:{}", number % keys));
        if (number / keys).is_multiple_of(2) {
            held[at] = name(number);
            script.did("write", &key, number % 3 + 1, &held[at], &held[at]);
        } else {
            script.did("read", &key, number % 3 + 1, "null", &held[at]);
        }
        if number == operations / 2 {
            script.heal();
        }
    }
    for (at, value) in held.iter().enumerate() {
        script.read_replicas(&format!("k:{at}"), value);
    }
    script
}

/// Siblings: two blind writes, a read of both, then a write that had read both.
fn siblings(keys: usize, operations: usize) -> Script {
    let mut script = Script::default();
    let mut held = vec![Vec::<usize>::new(); keys];
    for number in 0..operations {
        let (at, key) = (number % keys, format!("k:{}", number % keys));
        let shown = format!("{:?}", held[at]);
        match number / keys % 4 {
            0 | 1 => {
                let value = number.to_string();
                script.did("write", &key, 1, &value, &value);
                held[at].push(number);
            }
            2 => script.did("read", &key, 2, "null", &shown),
            _ => {
                script.did("write", &key, 3, &number.to_string(), &shown);
                held[at] = vec![number];
            }
        }
    }
    for (at, values) in held.iter().enumerate() {
        script.read_replicas(&format!("k:{at}"), &format!("{values:?}"));
    }
    script
}

/// One set with this many elements. Each is added and then all are read, for this many reads in
/// total.
fn set(elements: usize, reads: usize) -> Script {
    let mut script = Script::default();
    let mut shown = String::from("[");
    for element in 0..elements {
        script.did("add", "k:0", 1, &element.to_string(), &element.to_string());
        write!(shown, "{}{element}", if element == 0 { "" } else { "," }).expect("as above");
        if element % (elements / reads) == 0 {
            script.did("read", "k:0", 2, "null", &format!("{shown}]"));
        }
    }
    script
}

fn fastest(judge: &dyn Checker, history: &History) -> Duration {
    let timed = |_| {
        let began = Instant::now();
        let finding = judge.check(history);
        assert_eq!(finding.verdict(), Verdict::Valid, "{}: {}", finding.checker, finding.summary);
        began.elapsed()
    };
    (0..3).map(timed).min().unwrap_or_default()
}

fn report(name: &str, script: &Script, judges: &[&dyn Checker], observations: usize) {
    let history = script.history();
    for judge in judges {
        let took = fastest(*judge, &history).as_secs_f64();
        println!(
            "{name:<34} {:<13} {:>9} operations {:>8.1} ms {:>7.2} M operations/s {:>8.1} M looks/s",
            judge.name(),
            script.operations,
            took * 1e3,
            script.operations as f64 / took / 1e6,
            observations as f64 / took / 1e6,
        );
    }
}

fn main() {
    let one = rayon::ThreadPoolBuilder::new().num_threads(1).build_global();
    one.expect("nobody has asked for threads before");
    let lost = LostWrites::new("k").with_replicas(3);
    let resurrection = Resurrection::new("k").with_replicas(3);
    let convergence = Convergence::new("k").with_replicas(3);
    let (service, liveness) = (Service::new("k"), Liveness::new("k", Duration::ZERO));
    let number: fn(usize) -> String = |number| number.to_string();
    let text: fn(usize) -> String = |number| format!("\"v{number}\"");
    for (name, keys, value) in [
        ("registers, 1 000 keys", 1_000, number),
        ("registers, 1 key", 1, number),
        ("registers of texts, 1 000 keys", 1_000, text),
    ] {
        let judges: [&dyn Checker; 4] = [&lost, &convergence, &service, &liveness];
        report(name, &registers(keys, 1_000_000, value), &judges, 0);
    }
    let staleness = Staleness::new("k");
    for (name, keys, versions) in [
        ("fresh reads, 1 000 keys", 1_000, 0),
        ("reads 3 behind, 1 000 keys", 1_000, 3),
        ("reads 3 behind, 1 key", 1, 3),
        ("reads 1 000 behind, 1 key", 1, 1_000),
    ] {
        report(name, &behind(keys, 1_000_000, versions), &[&staleness], 0);
    }
    for (name, keys) in [("siblings, 1 000 keys", 1_000), ("siblings, 1 key", 1)] {
        let judges: [&dyn Checker; 3] = [&lost, &resurrection, &convergence];
        report(name, &siblings(keys, 1_000_000), &judges, 0);
    }
    report(
        "registers, 250 000 keys",
        &registers(250_000, 250_000, number),
        &[&lost, &convergence],
        0,
    );
    let full = SetFull::new("k");
    for (elements, reads) in [(500_000, 10), (10_000, 2_000), (10_000, 5_000)] {
        let name = format!("set of {elements}, {reads} reads");
        let script = set(elements, reads);
        report(&name, &script, &[&full], elements * reads / 2);
    }
}
