//! Stops the build on operating systems other than Linux, before a compiler error can hide the advice.
//! Every crate that needs Linux depends on this one.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    if std::env::var("CARGO_CFG_TARGET_OS").is_ok_and(|system| system != "linux") {
        println!(
            "cargo::error=schism needs Linux, so run it in a container: \
             `docker build -t schism . && docker run --rm --init schism` (see docs/guides/containers.md)."
        );
    }
}
