//! Starts additional tests while the running ones leave CPUs idle.
//!
//! A fixed, higher concurrency would starve the nodes on a slow or loaded machine.

use std::sync::Mutex;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};
use std::{fs, thread};

/// The share of the CPUs in use above which no additional test starts.
const MAX_UTILIZATION: f64 = 0.85;
const SAMPLE_INTERVAL: Duration = Duration::from_millis(150);
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// The unit of `/proc/stat`.
const TICKS_PER_SECOND: f64 = 100.0;

static RUNNING: AtomicUsize = AtomicUsize::new(0);
/// Held by the test that starts next, so that one idle interval admits only one test.
static NEXT: Mutex<()> = Mutex::new(());

/// Calls `test` once fewer than `guaranteed` tests are running, or the CPUs have spare capacity.
pub(crate) fn when_admitted<T>(guaranteed: usize, test: impl FnOnce() -> T) -> T {
    let turn = NEXT.lock().unwrap();
    let mut sample = Sample::now();
    while RUNNING.load(Relaxed) >= guaranteed {
        thread::sleep(POLL_INTERVAL);
        if sample.time.elapsed() >= SAMPLE_INTERVAL {
            let earlier = std::mem::replace(&mut sample, Sample::now());
            if sample.has_spare_capacity(&earlier, cpus()) {
                break;
            }
        }
    }
    RUNNING.fetch_add(1, Relaxed);
    drop(turn);
    let result = test();
    RUNNING.fetch_sub(1, Relaxed);
    result
}

pub(crate) fn cpus() -> usize {
    thread::available_parallelism().map_or(1, usize::from)
}

/// The CPU time that the whole machine has used. Its idle time would include CPUs that a container may not use.
struct Sample {
    time: Instant,
    busy_ticks: f64,
}

impl Sample {
    fn now() -> Sample {
        Sample::parse(&fs::read_to_string("/proc/stat").unwrap_or_default(), Instant::now())
    }

    fn parse(stat: &str, time: Instant) -> Sample {
        // Column 4 is idle time. Waiting for the disk and stolen time count as busy.
        let column = |index| stat.split_whitespace().nth(index)?.parse::<f64>().ok();
        Sample { time, busy_ticks: [1, 2, 3, 5, 6, 7, 8].into_iter().filter_map(column).sum() }
    }

    fn has_spare_capacity(&self, earlier: &Sample, cpus: usize) -> bool {
        let capacity = (self.time - earlier.time).as_secs_f64() * TICKS_PER_SECOND * cpus as f64;
        self.busy_ticks > 0.0 && self.busy_ticks - earlier.busy_ticks < capacity * MAX_UTILIZATION
    }
}

#[test]
fn a_busy_or_unknown_machine_admits_no_additional_test() {
    let earlier = Sample::parse("cpu 10 0 0 0 0 0 0 0", Instant::now());
    let admits = |stat| {
        Sample::parse(stat, earlier.time + Duration::from_secs(1)).has_spare_capacity(&earlier, 2)
    };
    assert!(admits("cpu 110 0 0 100 0 0 0 0"));
    for stat in ["cpu 110 0 50 0 0 0 0 50", "cpu 210 0 0 6200 0 0 0 0", ""] {
        assert!(!admits(stat), "{stat}");
    }
}
