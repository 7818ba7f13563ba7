//! Compares linearizability with porcupine: on its etcd histories, and on a register with 50
//! clients in which one value repeats.
//!
//! `cargo bench -p checker --bench porcupine -- DIRECTORY`, where the directory is porcupine's
//! repository after `go test -c`. Both tools parse the same logs, in one process for each row. The
//! benchmark fails if a verdict differs from the one that porcupine's tests expect.

#![expect(clippy::print_stdout, reason = "a benchmark prints what it measured")]
#![expect(clippy::unwrap_used, reason = "a benchmark stops at the first error")]

mod cpu_time;
#[expect(dead_code, reason = "other benchmarks use the rest")]
mod simulator;

use std::fs::{self, File};
use std::io::BufReader;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use checker::model::{FailedCas, ModelName};
use checker::{Checker, Event, Function, History, Keyspace, Kind, Linearizability, Options};
use checker::{Process, Value, Verdict};
use cpu_time::cpu_of_children;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use simulator::{Request, System, Workload};

/// The first argument of a process that checks files.
const CHECK: &str = "check";

/// Porcupine's test of this file expects a linearizable history.
const VALID_LOG: &str = "test_data/jepsen/etcd_002.log";

/// A register to which every write gives a new value, except that one repeats the first.
#[derive(Default)]
struct Register(Value);

impl System for Register {
    fn request(&self, id: i64, rng: &mut ChaCha8Rng) -> Request {
        match id {
            1 | 800 => Request { f: Function::Write, argument: Value::Int(1) },
            _ if rng.random() => Request { f: Function::Write, argument: Value::Int(id) },
            _ => Request { f: Function::Read, argument: Value::Nil },
        }
    }

    fn execute(&mut self, _: usize, request: &Request, _: &mut ChaCha8Rng) -> Value {
        if request.f == Function::Write {
            self.0 = request.argument.clone();
        }
        self.0.clone()
    }
}

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).filter(|it| it != "--bench").collect();
    match &arguments[..] {
        [word, cases @ ..] if word == CHECK => cases.iter().for_each(|case| check(case)),
        [directory] => compare_all(&Path::new(directory).canonicalize().unwrap()),
        _ => println!("name porcupine's directory, after `go test -c` in it"),
    }
}

fn compare_all(repository: &Path) {
    let program = repository.join("porcupine.test");
    let tests = fs::read_to_string(repository.join("porcupine_test.go")).unwrap();
    let calls = tests.lines().filter_map(|line| line.trim().strip_prefix("checkJepsen(t, "));
    let cases = calls.map(|call| {
        let (number, is_valid) = call.trim_end_matches(')').split_once(", ").unwrap();
        format!("test_data/jepsen/etcd_{number:0>3}.log={is_valid}")
    });
    let cases: Vec<String> = cases.collect();
    println!("CPU seconds                   porcupine    schism");
    let name = format!("{} etcd histories", cases.len());
    compare(&name, &program, repository, "^TestEtcdJepsen", &cases);

    let scratch = std::env::temp_dir().join(format!("schism-porcupine-{}", std::process::id()));
    fs::create_dir_all(scratch.join(VALID_LOG).parent().unwrap()).unwrap();
    for clients in [10, 20, 50] {
        let workload = Workload { seed: 1, operations: 2_000, clients, timeouts: 0.0 };
        let log: String = workload.run(Register::default()).iter().map(log_line).collect();
        fs::write(scratch.join(VALID_LOG), log).unwrap();
        let name = format!("one repeat, {clients} clients");
        compare(&name, &program, &scratch, "^TestEtcdJepsen002$", &[format!("{VALID_LOG}=true")]);
    }
    fs::remove_dir_all(scratch).unwrap();
}

fn log_line(event: &Event) -> String {
    let Process::Client(process) = event.process else { unreachable!("there is no nemesis") };
    let kind = if event.kind == Kind::Invoke { "invoke" } else { "ok" };
    let value = if let Value::Int(value) = event.value { value.to_string() } else { "nil".into() };
    format!("INFO  jepsen.util - {process}\t:{kind}\t:{}\t{value}\n", event.f)
}

/// Prints the CPU times of porcupine's `tests`, and of schism for the same `cases`.
fn compare(name: &str, porcupine: &Path, directory: &Path, tests: &str, cases: &[String]) {
    let mut peer = Command::new(porcupine);
    peer.args(["-test.run", tests, "-test.timeout", "20s"]).current_dir(directory);
    let mut own = Command::new(std::env::current_exe().unwrap());
    own.arg(CHECK).args(cases).current_dir(directory);
    let ((peer, has_finished), (own, has_agreed)) = (measure(&mut peer), measure(&mut own));
    assert!(has_agreed, "schism has another verdict than porcupine on {name}");
    let remark = if has_finished { "" } else { ", and porcupine was stopped undecided" };
    println!("{name:<28} {peer:>10.4} {own:>9.4}  {:.1} times as fast{remark}", peer / own);
}

/// Repeats `command` for a second. Returns its mean CPU time, and whether it succeeded.
fn measure(command: &mut Command) -> (f64, bool) {
    let (start, cpu_before) = (Instant::now(), cpu_of_children());
    let (mut runs, mut has_succeeded) = (0, true);
    while start.elapsed() < Duration::from_secs(1) {
        has_succeeded &= command.output().unwrap().status.success();
        runs += 1;
    }
    ((cpu_of_children() - cpu_before) / f64::from(runs), has_succeeded)
}

/// Checks a case `FILE=IS_VALID` with porcupine's model, in which a failed compare-and-set is a read.
fn check(case: &str) {
    let (file, is_valid) = case.split_once('=').unwrap();
    let reader = BufReader::new(File::open(file).unwrap());
    let history = History::read(reader, &Options::default()).unwrap().starting_with(&Value::Nil);
    let checker = Linearizability::of(ModelName::Register, Keyspace::all());
    let verdict = checker.where_failed_cas(FailedCas::ObservedDifference).check(&history).verdict();
    assert_eq!(
        verdict,
        if is_valid == "true" { Verdict::Valid } else { Verdict::Invalid },
        "{file}"
    );
}
