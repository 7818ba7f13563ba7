//! Passes the optimization level to `src/cli/profile.rs`.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let level = std::env::var("OPT_LEVEL").expect("cargo sets OPT_LEVEL for build scripts");
    println!("cargo::rustc-env=SCHISM_OPT_LEVEL={level}");
}
