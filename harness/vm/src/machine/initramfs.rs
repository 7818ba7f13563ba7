//! Packs what the guest needs before it can ask for files: this program as its init, mke2fs, libraries and modules.
//!
//! Source: Linux, `Documentation/driver-api/early-userspace/buffer-format.rst`.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use nix::libc::{S_IFDIR, S_IFREG};
use sandbox::clock::find_program;

use super::kernel::{Kernel, decompress};
use crate::files::Files;
use crate::format::Boot;

/// Returns the path on the host of each file to pack, by its name in the archive.
pub(crate) fn select(program: &Path, kernel: &Kernel) -> Result<BTreeMap<String, String>> {
    let mut files = BTreeMap::new();
    add_program("init", program, &mut files)?;
    add_program("mke2fs", &find_mke2fs()?, &mut files)?;
    for (number, path) in kernel.modules()?.into_iter().enumerate() {
        let name = path.rsplit('/').next().unwrap_or_default();
        files.insert(format!("modules/{number:02}-{name}"), path);
    }
    Ok(files)
}

pub(crate) fn find_mke2fs() -> Result<PathBuf> {
    let path = find_program("mke2fs".as_ref()).unwrap_or_else(|| "/sbin/mke2fs".into());
    path.canonicalize().ok().context("there is no mke2fs")
}

fn add_program(name: &str, program: &Path, files: &mut BTreeMap<String, String>) -> Result<()> {
    files.insert(name.to_owned(), program.display().to_string());
    // The dynamic linker lists the libraries instead of running the program. A static one prints its version.
    let listing = Command::new(program).arg("-V").env("LD_TRACE_LOADED_OBJECTS", "1").output();
    let listing = listing.with_context(|| format!("failed to start {}", program.display()))?;
    for line in String::from_utf8_lossy(&listing.stdout).lines() {
        let Some((library, _)) = line.trim().rsplit_once(" (0x") else { continue };
        let (name, path) = library.split_once(" => ").unwrap_or((library, library));
        if path.contains('/') {
            let name = name.strip_prefix('/').map_or_else(|| format!("lib/{name}"), str::to_owned);
            files.insert(name, Path::new(path).canonicalize()?.display().to_string());
        }
    }
    Ok(())
}

pub(super) fn pack(boot: &Boot, files: &Files) -> Result<Vec<u8>> {
    let mut archive = Vec::new();
    for (name, path) in &boot.initramfs {
        for (end, _) in name.match_indices('/') {
            append(&mut archive, &name[..end], S_IFDIR, &[])?;
        }
        append(&mut archive, name, S_IFREG, &decompress(files.read(path.as_ref(), 0, u64::MAX)?)?)?;
    }
    append(&mut archive, "TRAILER!!!", 0, &[])?;
    Ok(archive)
}

fn append(archive: &mut Vec<u8>, name: &str, file_type: u32, content: &[u8]) -> Result<()> {
    let (mode, links) = (file_type as usize | 0o755, 1);
    write!(archive, "070701")?;
    for field in [0, mode, 0, 0, links, 0, content.len(), 0, 0, 0, 0, name.len() + 1, 0] {
        write!(archive, "{field:08x}")?;
    }
    for part in [format!("{name}\0").as_bytes(), content] {
        archive.extend_from_slice(part);
        archive.resize(archive.len().next_multiple_of(4), 0);
    }
    Ok(())
}
