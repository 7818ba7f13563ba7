//! Compiles the libraries that other programs load: one skews their clock, and one collects Antithesis assertions.
//!
//! The compiler is the one for the target, which zstd needs anyway. If it fails, the build continues with an
//! empty file in place of the library, and a run that needs it says so.

use std::env;
use std::path::Path;

const SHIM: &str = "src/clock/shim.c";
const VOIDSTAR: &str = "src/antithesis/voidstar.c";

/// The library must not depend on a C library.
const FREESTANDING: &[&str] =
    &["-nostdlib", "-ffreestanding", "-fno-stack-protector", "-Wl,-z,nodelete", "-s"];

/// Without symbol versions the library also loads into images with musl or an older glibc. The latter has
/// `dlsym` in libdl, which a minimal image of a newer one lacks. An auxiliary library is loaded only if it exists.
const PORTABLE: &[&str] =
    &["-U_FORTIFY_SOURCE", "-nostdlib", "-lgcc", "-Wl,--auxiliary=libdl.so.2"];

fn main() -> std::io::Result<()> {
    println!("cargo::rerun-if-changed={SHIM}");
    println!("cargo::rerun-if-changed={VOIDSTAR}");
    if env::var("CARGO_CFG_TARGET_OS").is_ok_and(|system| system != "linux") {
        // The build script of `vfs` reports this.
        return Ok(());
    }
    let folder = env::var_os("OUT_DIR").expect("cargo sets OUT_DIR for build scripts");
    let shim = Path::new(&folder).join("skew-shim.so");
    if let Err(why) = compile(SHIM, &shim, PORTABLE).or_else(|_| compile(SHIM, &shim, &["-ldl"])) {
        println!("cargo::warning=the clocks of other programs cannot be skewed: {why}");
        std::fs::write(&shim, "")?;
    }
    let voidstar = Path::new(&folder).join("voidstar.so");
    if let Err(why) = compile(VOIDSTAR, &voidstar, FREESTANDING) {
        println!("cargo::warning=assertions of instrumented images cannot be collected: {why}");
        std::fs::write(&voidstar, "")?;
    }
    Ok(())
}

fn compile(source: &str, library: &Path, options: &[&str]) -> Result<(), String> {
    let tool = cc::Build::new().try_get_compiler().map_err(|error| error.to_string())?;
    let (compiler, mut command) = (tool.path().display(), tool.to_command());
    command.args(["-shared", "-fPIC", "-O2", "-Wall", "-o"]).arg(library).arg(source).args(options);
    if env::var("CARGO_CFG_TARGET_ARCH").is_ok_and(|it| it == "aarch64") {
        // The atomics of libgcc call `__getauxval`, which musl does not export.
        command.arg("-mno-outline-atomics");
    }
    let output =
        command.output().map_err(|error| format!("failed to start {compiler}: {error}"))?;
    let said = String::from_utf8_lossy(&output.stderr);
    let first = said.lines().next().unwrap_or_default();
    if output.status.success() { Ok(()) } else { Err(format!("{compiler} failed: {first}")) }
}
