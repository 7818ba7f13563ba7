//! Tells users when a binary built by plain `cargo run` is too slow for what they ask of it.

use std::sync::Once;

use super::console::print_error;

/// Whether this binary was compiled with optimizations.
pub(crate) const IS_OPTIMIZED: bool = !matches!(env!("SCHISM_OPT_LEVEL").as_bytes(), b"0");

/// Warns that latencies and throughput say little, unless this binary is optimized.
pub(crate) fn warn_about_measurements() {
    warn("the latencies and throughput that it measures are not representative");
}

/// Warns that a large history takes long, unless this binary is optimized.
pub(crate) fn warn_about_large_history() {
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
