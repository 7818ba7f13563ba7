//! Runs the system tests, with the options and the output of libtest.
//!
//! Unlike libtest, it reports tests that skip themselves at run time, and runs more tests at once
//! than there are CPUs, because clusters mostly wait. Each test has its own process, so it owns all
//! its descendants and may enter namespaces.

use std::collections::HashSet;
use std::process::{Command, ExitCode, Stdio};
use std::sync::Mutex;
use std::time::{Duration, Instant};
use std::{env, fs, panic};

use libtest_mimic::{Arguments, Completion, Failed, Trial};
use tempfile::NamedTempFile;
use xxhash_rust::xxh3::xxh3_64;

use crate::admission::{cpus, when_admitted};

/// Tells a child process which test to run.
const TEST_NAME: &str = "SCHISM_TEST_NAME";
/// Names the file in which a child process leaves its reason to skip.
const SKIP_FILE: &str = "SCHISM_TEST_SKIP_FILE";
/// If this variable is `1`, a skipped test fails.
const STRICT: &str = "SCHISM_TEST_STRICT";

/// Optimized nodes leave more of a CPU to others.
const TESTS_PER_CPU: usize = if test_size::IS_FULL { 3 } else { 2 };
/// The limit while CPUs are idle.
const MAX_TESTS_PER_CPU: usize = 3;
/// More clusters than this contend for the disk and for the kernel's network lock.
const MAX_CONCURRENT_TESTS: usize = 16;
/// A test that hangs is ended by SIGALRM.
const TIMEOUT_SECONDS: u32 = 20 * 60;

/// This slow test has so many runs that it selects its own third.
const CALIBRATION: &str =
    "verdicts::calibration::every_defect_is_found_and_every_control_run_is_valid";
/// How many tests are listed with their times at the end.
const SLOWEST_SHOWN: usize = 15;

static TIMES: Mutex<Vec<(Duration, &str)>> = Mutex::new(Vec::new());

/// A function with the `#[test]` attribute.
pub(crate) struct Test {
    pub(crate) path: &'static str,
    pub(crate) is_slow: bool,
    pub(crate) function: fn(),
}

inventory::collect!(Test);

/// The payload with which [`skip`] unwinds.
struct Skip(String);

/// Ends the current test as skipped. *Requires* the test's main thread.
pub(crate) fn skip(reason: impl Into<String>) -> ! {
    panic::resume_unwind(Box::new(Skip(reason.into())))
}

/// Gives the current test its whole timeout again. A long measurement calls this after each step.
pub(crate) fn restart_timeout() {
    nix::unistd::alarm::set(TIMEOUT_SECONDS);
}

/// Runs an `async` test.
pub(crate) fn block_on(test: impl Future<Output = ()>) {
    let mut runtime = tokio::runtime::Builder::new_multi_thread();
    runtime.worker_threads(2).enable_all().build().unwrap().block_on(test);
}

pub(crate) fn main() -> ExitCode {
    let mut tests: Vec<&Test> = inventory::iter::<Test>().collect();
    if let Ok(name) = env::var(TEST_NAME) {
        tests.iter().find(|test| test.name() == name).expect("the test exists").run_here();
        return ExitCode::SUCCESS;
    }
    tests.sort_by_key(|test| test.path);
    let slow = tests.iter().filter(|test| test.is_slow).map(|test| test.name());
    let due: HashSet<_> = test_size::third(slow).chain([CALIBRATION]).collect();
    tests.retain(|test| !test.is_slow || due.contains(test.name()));
    let mut arguments = Arguments::from_args();
    if !(arguments.list || arguments.ignored || arguments.include_ignored) {
        tests.sort_by_key(|test| test.start_order());
    }
    let requested =
        arguments.test_threads.or_else(|| env::var("RUST_TEST_THREADS").ok()?.parse().ok());
    let concurrency =
        |per_cpu: usize| requested.unwrap_or(MAX_CONCURRENT_TESTS.min(cpus() * per_cpu));
    arguments.test_threads = Some(concurrency(MAX_TESTS_PER_CPU));
    let guaranteed = concurrency(TESTS_PER_CPU);
    let trials = tests.into_iter().map(|test| test.trial(&arguments, guaranteed)).collect();
    let conclusion = libtest_mimic::run(&arguments, trials);
    if arguments.ignored {
        print_slowest();
    }
    conclusion.exit_code()
}

fn print_slowest() {
    let mut times = TIMES.lock().unwrap();
    times.sort();
    for (time, name) in times.iter().rev().take(SLOWEST_SHOWN) {
        eprintln!("{:5} s  {name}", time.as_secs());
    }
}

impl Test {
    /// Returns the path without the crate.
    fn name(&self) -> &'static str {
        self.path.split_once("::").unwrap().1
    }

    /// Mixes the modules, so that tests with busy clusters run beside tests that wait. The modules with the
    /// longest tests start within the first three quarters, so that none of these runs alone at the end.
    fn start_order(&self) -> u64 {
        let is_long = ["faults::", "runs::"].iter().any(|module| self.name().starts_with(module));
        xxh3_64(self.path.as_bytes()) / 4 * if is_long { 3 } else { 4 }
    }

    fn trial(&'static self, arguments: &Arguments, guaranteed: usize) -> Trial {
        // The flag `ignored` of a trial cannot carry a reason.
        if self.is_slow && !(arguments.ignored || arguments.include_ignored) {
            return Trial::ignorable_test(self.name(), || {
                Ok(Completion::ignored_with("slow tier"))
            });
        }
        let capture = !arguments.nocapture;
        let run = move || when_admitted(guaranteed, || self.run_in_child(capture));
        Trial::ignorable_test(self.name(), run).with_ignored_flag(self.is_slow)
    }

    fn run_in_child(&self, capture: bool) -> Result<Completion, Failed> {
        // Files, because a process that the test has leaked would keep a pipe open.
        let (output, skip_file) = (NamedTempFile::new()?, NamedTempFile::new()?);
        let mut child = Command::new(env::current_exe()?);
        child.env(TEST_NAME, self.name()).env(SKIP_FILE, skip_file.path()).stdin(Stdio::null());
        // Violations that tests provoke do not belong in the job summary of the project's own CI.
        child.env_remove("GITHUB_ACTIONS");
        if capture {
            child.stdout(output.as_file().try_clone()?).stderr(output.as_file().try_clone()?);
        }
        let start = Instant::now();
        let status = child.status()?;
        TIMES.lock().unwrap().push((start.elapsed(), self.name()));
        let reason = fs::read_to_string(&skip_file)?;
        if !status.success() {
            Err(format!("{}{status}", String::from_utf8_lossy(&fs::read(&output)?)).into())
        } else if reason.is_empty() {
            Ok(Completion::Completed)
        } else if env::var_os(STRICT).is_some_and(|value| value == "1") {
            Err(format!("{reason}, and {STRICT}=1 forbids skipping").into())
        } else {
            Ok(Completion::ignored_with(format!("skipped: {reason}")))
        }
    }

    fn run_here(&self) {
        restart_timeout();
        if let Err(payload) = panic::catch_unwind(self.function) {
            let skip = payload.downcast::<Skip>().unwrap_or_else(|it| panic::resume_unwind(it));
            fs::write(env::var_os(SKIP_FILE).unwrap(), skip.0).unwrap();
        }
    }
}

/// Runs the tests that match `filter` on a machine without programs. Returns exit code and output.
fn run_without_programs(filter: &str, strict: &str) -> (Option<i32>, String) {
    let mut runner = Command::new(env::current_exe().unwrap());
    runner.args([filter, "--include-ignored"]).env_remove(TEST_NAME).env_remove(test_size::THIRD);
    let output = runner.env("PATH", "/nonexistent").env(STRICT, strict).output().unwrap();
    (output.status.code(), String::from_utf8(output.stdout).unwrap())
}

#[test]
fn a_skipped_test_is_reported_with_its_reason_and_fails_in_strict_mode() {
    let (code, output) = run_without_programs("shellcheck_accepts", "0");
    assert_eq!(code, Some(0), "{output}");
    assert!(output.contains("skipped: shellcheck is not installed"), "{output}");
    assert!(output.contains("0 passed; 0 failed; 1 ignored"), "{output}");
    let (code, output) = run_without_programs("shellcheck_accepts", "1");
    assert_eq!(code, Some(101), "{output}");
}

#[test]
fn a_test_that_panics_fails_with_its_output() {
    // This test expects `date` on the path.
    let (code, output) = run_without_programs("a_foreign_program_is_shown", "0");
    assert_eq!(code, Some(101), "{output}");
    assert!(output.contains("panicked at") && output.contains("0 passed; 1 failed"), "{output}");
}
