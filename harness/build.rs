//! Passes the optimization level to `src/output/profile.rs`, and makes unoptimized programs start faster.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let level = std::env::var("OPT_LEVEL").expect("cargo sets OPT_LEVEL for build scripts");
    println!("cargo::rustc-env=SCHISM_OPT_LEVEL={level}");
    // Tests start thousands of processes, and relocating an unoptimized program slows each start.
    let has = |name, part| std::env::var(name).is_ok_and(|it| it.contains(part));
    if level == "0"
        && has("TARGET", "x86_64-unknown-linux-gnu")
        && !has("CARGO_CFG_TARGET_FEATURE", "crt-static")
    {
        println!("cargo::rustc-link-arg=-no-pie");
    }
}
