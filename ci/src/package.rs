//! `cargo ci package`: builds an archive and a wheel for users who do not want to compile.
//!
//! ```text
//! target/package/schism_harness-VERSION-py3-none-PLATFORM.whl
//! target/package/schism-VERSION-TARGET.tar.gz.sha256
//! target/package/schism-VERSION-TARGET.tar.gz
//!   schism-VERSION-TARGET/
//!     schism  README.md  CHANGELOG.md  LICENSE-APACHE  LICENSE-MIT
//!     ARCHITECTURE.md  docs/  ci/examples/    the manual
//!     man/        schism.1, and a page for each command
//!     completions/  for bash, fish and zsh
//! ```

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result};

use crate::command::{cargo, output, run, target_directory};

/// The cargo profile of packages: link-time optimisation, and no debug symbols.
pub const PROFILE: &str = "dist";

const DOCUMENTS: [&str; 7] = [
    "README.md",
    "CHANGELOG.md",
    "LICENSE-APACHE",
    "LICENSE-MIT",
    "ARCHITECTURE.md",
    "docs",
    "ci/examples",
];
/// What building and running the examples leaves among them.
const NOT_PACKED: [&str; 7] =
    ["target", "runs", "results", "secrets", "__pycache__", "Cargo.lock", ".env"];
const SHELLS: [&str; 3] = ["bash", "fish", "zsh"];

/// Builds the archive with this cargo profile. *Returns* its path.
///
/// A static binary runs on any Linux, and differs only in the last step of the build. It links glibc
/// and not musl, because nodes tune glibc's allocator.
pub fn package(root: &Path, profile: &str, is_static: bool) -> Result<PathBuf> {
    if is_static {
        let mut build = cargo(root, "rustc --package schism --bin schism --profile");
        run(build.args([profile, "--", "-C", "target-feature=+crt-static"]))?;
    } else {
        run(cargo(root, "build --package schism --bin schism --profile").arg(profile))?;
    }
    let target = target_directory(root);
    let folder = match profile {
        "dev" | "test" => "debug",
        "bench" => "release",
        other => other,
    };
    pack(root, &target.join(folder).join("schism"), &target.join("package"))
}

/// Makes an archive of `binary` and the documents in `root`, in the directory `packages`. *Returns* its path.
pub fn pack(root: &Path, binary: &Path, packages: &Path) -> Result<PathBuf> {
    let name =
        format!("{}-{}", output(Command::new(binary).arg("--version"))?.replace(' ', "-"), host()?);
    let folder = packages.join(&name);
    if folder.exists() {
        fs::remove_dir_all(&folder)
            .with_context(|| format!("failed to remove {}", folder.display()))?;
    }
    let completions = folder.join("completions");
    fs::create_dir_all(&completions)
        .with_context(|| format!("failed to create {}", completions.display()))?;
    copy(binary, &folder.join("schism"))?;
    for document in DOCUMENTS {
        copy(&root.join(document), &folder.join(document))?;
    }
    run(Command::new(binary).arg("man").arg(folder.join("man")))?;
    for shell in SHELLS {
        let text = output(Command::new(binary).args(["completions", shell]))?;
        let file = completions.join(format!("schism.{shell}"));
        fs::write(&file, text + "\n")
            .with_context(|| format!("failed to write {}", file.display()))?;
    }
    let archive = packages.join(format!("{name}.tar.gz"));
    run(Command::new("tar").arg("-czf").arg(&archive).arg("-C").arg(packages).arg(&name))?;
    let checksum =
        output(Command::new("sha256sum").arg(format!("{name}.tar.gz")).current_dir(packages))?;
    fs::write(archive.with_added_extension("sha256"), checksum + "\n")
        .context("failed to write the checksum")?;
    Ok(archive)
}

/// Makes a wheel of the program that [`pack`] has put into `archive`. *Returns* its path, or `None` without Python.
pub fn pack_wheel(root: &Path, archive: &Path) -> Result<Option<PathBuf>> {
    if output(Command::new("python3").arg("--version")).is_err() {
        return Ok(None);
    }
    let folder = archive.with_extension("").with_extension("");
    let mut build = Command::new("python3");
    build.arg(root.join("ci/wheel/build.py")).arg(folder.join("schism")).args(archive.parent());
    Ok(Some(output(build.stderr(Stdio::inherit()))?.into()))
}

/// Returns the platform for which binaries are built, such as `x86_64-unknown-linux-gnu`.
fn host() -> Result<String> {
    let rustc = std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into());
    let about = output(Command::new(rustc).arg("-vV"))?;
    let host = about.lines().find_map(|line| line.strip_prefix("host: "));
    host.map(str::to_owned).context("rustc does not name its host")
}

fn copy(from: &Path, to: &Path) -> Result<()> {
    if from.is_dir() {
        fs::create_dir_all(to).with_context(|| format!("failed to create {}", to.display()))?;
        let entries =
            fs::read_dir(from).with_context(|| format!("failed to read {}", from.display()))?;
        let names = entries.map(|it| Ok(it?.file_name())).collect::<Result<Vec<_>>>()?;
        let mut packed = names.iter().filter(|name| NOT_PACKED.iter().all(|it| name != it));
        return packed.try_for_each(|name| copy(&from.join(name), &to.join(name)));
    }
    fs::copy(from, to)
        .with_context(|| format!("failed to copy {} to {}", from.display(), to.display()))?;
    Ok(())
}
