//! Replaces `libvoidstar.so` in containers, and detects SDKs whose events do not reach the harness.
//!
//! An SDK that finds this library ignores its environment variable, and the placeholder in instrumented images
//! discards all events. A container without the library gets it only if it was made for Antithesis, because the Go and
//! C++ SDKs abort in programs that cannot load libraries.
//!
//! Source: the handlers of the SDKs for Python, Go, Rust, C++ and Java.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use procfs::process::{MMapPath, Process, all_processes};

use super::{LOST_FLAG, MOUNT_POINT, OUTPUT_VARIABLE, shared_directory};
use crate::home::resolve;
use crate::isolation::exec::process_directory;

/// Where all SDKs look for the library.
const PATH: &str = "/usr/lib/libvoidstar.so";
/// `voidstar.c`. It is empty if that failed to compile.
const REPLACEMENT: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/voidstar.so"));
/// Programs that link the library may find it in any of these.
const DIRECTORIES: [&str; 5] = ["/usr/lib", "/lib", "/usr/local/lib", "/usr/lib64", "/lib64"];

/// Overwrites each copy of the library below `root`, where all files are the run's own. A mount would break
/// entrypoints that move or link the file.
pub(super) fn replace(root: &Path, search_path: &str) -> Result<()> {
    let standard = resolve(root, PATH.as_ref())?;
    if !REPLACEMENT.is_empty()
        && !standard.exists()
        && resolve(root, "/opt/antithesis".as_ref())?.is_dir()
    {
        crate::home::write_file(&standard, "")?;
        fs::set_permissions(&standard, fs::Permissions::from_mode(0o755))?;
        overwrite(&standard)?;
    }
    for directory in DIRECTORIES.into_iter().chain(search_path.split(':')) {
        let path = resolve(root, &Path::new(directory).join("libvoidstar.so"))?;
        if is_foreign(&path) && !REPLACEMENT.is_empty() {
            overwrite(&path)
                .with_context(|| format!("failed to replace libvoidstar.so in {directory}"))?;
        }
    }
    Ok(())
}

fn overwrite(path: &Path) -> std::io::Result<()> {
    // Without truncation to zero, containers that share the file can do this concurrently.
    let mut file = File::options().write(true).open(path)?;
    file.write_all(REPLACEMENT)?;
    file.set_len(REPLACEMENT.len() as u64)?;
    file.sync_all()
}

/// Whether `path` is a library other than the replacement.
fn is_foreign(path: &Path) -> bool {
    let mut head = Vec::new();
    let limit = REPLACEMENT.len() as u64 + 4;
    path.is_file()
        && File::open(path).and_then(|it| it.take(limit).read_to_end(&mut head)).is_ok()
        && head.starts_with(b"\x7fELF")
        && head != REPLACEMENT
}

/// Returns why events of programs outside images do not arrive, if they do not.
pub fn find_assertion_loss_on_machine() -> Option<String> {
    is_foreign(PATH.as_ref())
        .then(|| format!("this machine has {PATH}, which schism replaces only in images"))
}

/// Returns why events of the container at `home` do not arrive, if there is a sign of that. `overlay` is its root
/// without its mounts.
pub fn find_assertion_loss_in_image(home: &Path, overlay: &Path) -> Option<String> {
    if fs::read(shared_directory(home).join(LOST_FLAG)).is_ok_and(|it| it == b"1") {
        return Some(format!("a process failed to write to {MOUNT_POINT}"));
    }
    let outer = process_directory(home).ok();
    let root = outer.as_ref().map_or(overlay.to_owned(), |it| it.join("root"));
    let library = resolve(&root, PATH.as_ref()).ok()?;
    if is_foreign(&library) {
        return Some(if REPLACEMENT.is_empty() {
            format!("this build of schism has no replacement for {PATH}")
        } else {
            format!(
                "it installs {PATH} while it runs; put the library into the image, where schism replaces it"
            )
        });
    }
    let outer = outer?;
    let namespace = file_id(&outer.join("ns/mnt"))?;
    let launcher = file_id(&outer.join("exe"));
    let processes =
        all_processes().ok()?.flatten().map(|it| PathBuf::from(format!("/proc/{}", it.pid)));
    processes
        .filter(|it| {
            file_id(&it.join("ns/mnt")) == Some(namespace) && file_id(&it.join("exe")) != launcher
        })
        .filter(|it| !library.is_file() || is_static(it))
        .find_map(|it| check_environment(&it))
}

fn file_id(path: &Path) -> Option<[u64; 2]> {
    path.metadata().ok().map(|it| [it.dev(), it.ino()])
}

fn is_static(process: &Path) -> bool {
    let Ok(maps) = Process::new_with_root(process.to_owned()).and_then(|it| it.maps()) else {
        return false;
    };
    let is_library = |path: &MMapPath| matches!(path, MMapPath::Path(it) if it.to_string_lossy().contains(".so"));
    maps.iter().any(|it| it.pathname == MMapPath::Vdso)
        && !maps.iter().any(|it| is_library(&it.pathname))
}

/// Describes a process whose SDK writes elsewhere, or nowhere.
fn check_environment(process: &Path) -> Option<String> {
    let name = fs::read_to_string(process.join("comm")).ok()?;
    let name = name.trim_end();
    let read_environment = || fs::read(process.join("environ")).ok();
    let environment = read_environment()?;
    let text = String::from_utf8_lossy(&environment);
    // A process that sets its title overwrites this memory, which then shows nothing.
    let variables: Vec<_> =
        text.split_terminator('\0').map(|it| it.split_once('=')).collect::<Option<_>>()?;
    if let Some((_, path)) = variables.iter().find(|(name, _)| *name == OUTPUT_VARIABLE) {
        let is_collected = path.starts_with(MOUNT_POINT) && path.ends_with("/sdk.jsonl");
        return (!is_collected).then(|| {
            format!("{name} runs with a different {OUTPUT_VARIABLE}; leave it unchanged")
        });
    }
    let strings = BufReader::new(File::open(process.join("exe")).ok()?).split(0);
    let has_sdk = strings.map_while(Result::ok).any(|it| {
        it.len() >= OUTPUT_VARIABLE.len() && String::from_utf8_lossy(&it).contains(OUTPUT_VARIABLE)
    });
    // The environment also reads as empty during execve(2) and after an exit. So does the command line.
    let is_settled = || fs::read(process.join("cmdline")).is_ok_and(|it| !it.is_empty());
    (has_sdk && is_settled() && read_environment()? == environment && is_settled()).then(|| {
        format!("{name} has an SDK, but runs without {OUTPUT_VARIABLE}; pass the variable on")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_library_is_added_only_to_containers_for_antithesis() {
        for (directory, expected) in [("opt/other", false), ("opt/antithesis/catalog", true)] {
            let root = tempfile::tempdir().unwrap();
            fs::create_dir_all(root.path().join(directory)).unwrap();
            replace(root.path(), "").unwrap();
            let added = fs::read(root.path().join("usr/lib/libvoidstar.so"));
            assert_eq!(added.is_ok_and(|it| it == REPLACEMENT), expected, "{directory}");
        }
    }

    #[test]
    fn the_library_is_replaced_behind_a_link_and_depends_on_no_libc() {
        let root = tempfile::tempdir().unwrap();
        let path = |file: &str| root.path().join(file);
        crate::home::write_file(&path("opt/placeholder"), "\x7fELF").unwrap();
        crate::home::write_file(&path("lib/libvoidstar.so"), "no library").unwrap();
        fs::create_dir_all(path("usr/lib")).unwrap();
        std::os::unix::fs::symlink("/opt/placeholder", path("usr/lib/libvoidstar.so")).unwrap();
        assert!(find_assertion_loss_in_image(root.path(), root.path()).is_some());
        replace(root.path(), "").unwrap();
        assert_eq!(find_assertion_loss_in_image(root.path(), root.path()), None);
        assert_eq!(fs::read(path("lib/libvoidstar.so")).unwrap(), b"no library");
        assert!(!String::from_utf8_lossy(REPLACEMENT).contains("libc.so"));
    }
}
