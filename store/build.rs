//! Sets how many tests run at once.

/// Tests of clusters mostly wait, so even a small machine runs this many at once.
const MIN_TEST_THREADS: usize = 6;

fn main() {
    // Cargo passes this to the tests of this package only. `--test-threads` overrides it.
    if std::thread::available_parallelism().is_ok_and(|cpus| cpus.get() < MIN_TEST_THREADS) {
        println!("cargo::rustc-env=RUST_TEST_THREADS={MIN_TEST_THREADS}");
    }
    println!("cargo::rerun-if-changed=build.rs");
}
