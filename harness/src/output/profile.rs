//! Warns once if this binary was built without optimizations, and is too slow for a benchmark or a large history.

use std::sync::Once;

use super::console::print_error;

pub(crate) const IS_OPTIMIZED: bool = !matches!(env!("SCHISM_OPT_LEVEL").as_bytes(), b"0");

pub(crate) fn warn_if_unoptimized() {
    warn("the latencies and throughput that it measures are not representative");
}

pub(crate) fn warn_if_unoptimized_for_large_history() {
    warn("it checks large histories many times more slowly");
}

fn warn(consequence: &str) {
    static WARNED: Once = Once::new();
    if !IS_OPTIMIZED {
        WARNED.call_once(|| {
            print_error(&format!(
                "warning: this build of schism is not optimized, so {consequence}; \
                 use `cargo run --release` or `cargo install`"
            ));
        });
    }
}
