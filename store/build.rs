//! Stops the build on operating systems other than Linux. Every crate that needs Linux depends on this one.
//! Also sets how many tests run at once.

/// Tests of clusters mostly wait, so even a small machine runs this many at once.
const MIN_TEST_THREADS: usize = 6;

fn main() {
    // Cargo passes this to the tests of this package only. `--test-threads` overrides it.
    if std::thread::available_parallelism().is_ok_and(|cpus| cpus.get() < MIN_TEST_THREADS) {
        println!("cargo::rustc-env=RUST_TEST_THREADS={MIN_TEST_THREADS}");
    }
    println!("cargo::rerun-if-changed=build.rs");
    if std::env::var("CARGO_CFG_TARGET_OS").is_ok_and(|system| system != "linux") {
        println!(
            "cargo::error=schism needs Linux, so run it in a container: \
             `docker build -t schism . && docker run --rm --init schism` (see docs/guides/containers.md)."
        );
    }
}
