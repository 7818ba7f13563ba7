//! `cargo ci package`: builds an archive for users who do not want to compile.
//!
//! ```text
//! target/package/schism-VERSION-TARGET.tar.gz
//!   schism-VERSION-TARGET/
//!     schism  README.md  LICENSE-APACHE  LICENSE-MIT
//!     man/        schism.1, and a page for each command
//!     completions/  for bash, fish and zsh
//! ```

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};

/// The cargo profile of packages: link-time optimisation, and no debug symbols.
pub const PROFILE: &str = "dist";

const DOCUMENTS: [&str; 3] = ["README.md", "LICENSE-APACHE", "LICENSE-MIT"];
const SHELLS: [&str; 3] = ["bash", "fish", "zsh"];

/// Builds the archive with this cargo profile. *Returns* its path.
pub fn package(root: &Path, profile: &str) -> Result<PathBuf> {
    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    run(Command::new(cargo)
        .args(["build", "--package", "schism", "--bin", "schism", "--profile", profile])
        .current_dir(root))?;
    let target =
        std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| root.join("target"), PathBuf::from);
    pack(root, &target.join(profile).join("schism"), &target.join("package"))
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
    Ok(archive)
}

/// Returns the platform for which binaries are built, such as `x86_64-unknown-linux-gnu`.
fn host() -> Result<String> {
    let rustc = std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into());
    let about = output(Command::new(rustc).arg("-vV"))?;
    let host = about.lines().find_map(|line| line.strip_prefix("host: "));
    host.map(str::to_owned).context("rustc does not name its host")
}

fn copy(from: &Path, to: &Path) -> Result<()> {
    fs::copy(from, to)
        .with_context(|| format!("failed to copy {} to {}", from.display(), to.display()))?;
    Ok(())
}

fn run(command: &mut Command) -> Result<()> {
    let status = command.status().with_context(|| format!("failed to start {command:?}"))?;
    ensure!(status.success(), "{command:?} ended with {status}");
    Ok(())
}

fn output(command: &mut Command) -> Result<String> {
    let output = command.output().with_context(|| format!("failed to start {command:?}"))?;
    if !output.status.success() {
        bail!("{command:?} ended with {}", output.status);
    }
    Ok(String::from_utf8_lossy(&output.stdout).trim_end().to_owned())
}
