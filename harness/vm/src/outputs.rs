//! Writes what the guest sends: files into the run directory, and the harness's output to the console.
//!
//! A recording may come from a stranger, so no path leaves the run directory or passes through a symbolic link.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::{FileExt, PermissionsExt, symlink};
use std::path::{Component, Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use nix::libc::S_IFDIR;

use crate::protocol::{Attributes, Request, STATUS_PREFIX};
use crate::{Console, format};

pub(crate) struct Outputs<'a> {
    pub(crate) run: &'a Path,
    pub(crate) console: &'a dyn Console,
}

impl Outputs<'_> {
    /// Handles `request` if it has output.
    pub(crate) fn accept(&self, request: &Request, data: &[u8]) -> Result<()> {
        let (path, result) = match request {
            Request::Create(path, attributes) => (path, self.create(path, attributes)),
            Request::Write(path, offset) => (path, self.write(path, *offset, data)),
            Request::Poll(_) => {
                String::from_utf8_lossy(data).lines().for_each(|line| self.show(line));
                return Ok(());
            }
            _ => return Ok(()),
        };
        result.with_context(|| format!("failed to write {}", self.run.join(path).display()))
    }

    fn show(&self, line: &str) {
        match line.strip_prefix(STATUS_PREFIX).and_then(|it| it.split_once(' ')) {
            Some((seconds, text)) => {
                self.console.status(Duration::from_secs(seconds.parse().unwrap_or(0)), text);
            }
            None => self.console.print(line),
        }
    }

    fn create(&self, relative: &Path, attributes: &Attributes) -> Result<()> {
        let path = self.prepare(relative)?;
        if let Some(target) = &attributes.link_target {
            // The host writes its reports above this depth, and reads the logs.
            if relative.iter().count() > 2 && !relative.ends_with(sandbox::home::LOG_FILE) {
                symlink(target, path)?;
            }
            return Ok(());
        }
        let owner = if attributes.file_type() == S_IFDIR {
            fs::create_dir_all(&path).map(|()| 0o700)
        } else {
            open(&path)?.set_len(attributes.size).map(|()| 0o600)
        };
        fs::set_permissions(&path, Permissions::from_mode(attributes.mode & 0o755 | owner?))?;
        Ok(File::open(path)?.set_modified(attributes.modified.try_into()?)?)
    }

    fn write(&self, relative: &Path, offset: u64, data: &[u8]) -> Result<()> {
        Ok(open(&self.prepare(relative)?)?.write_all_at(data, offset)?)
    }

    /// Returns the path on the host, and creates the directories above it.
    fn prepare(&self, relative: &Path) -> Result<PathBuf> {
        ensure!(!relative.starts_with(format::DIRECTORY), "that name is reserved");
        let mut path = self.run.to_owned();
        for component in relative.components() {
            fs::create_dir_all(&path)?;
            path.push(component);
            ensure!(
                matches!(component, Component::Normal(_)) && !path.is_symlink(),
                "it is outside the run directory"
            );
        }
        Ok(path)
    }
}

fn open(path: &Path) -> std::io::Result<File> {
    File::options().write(true).create(true).truncate(false).open(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Silent;

    impl Console for Silent {
        fn print(&self, _: &str) {}
        fn status(&self, _: Duration, _: &str) {}
        fn signal_count(&self) -> u8 {
            0
        }
    }

    #[test]
    fn a_guest_writes_only_inside_its_run_directory() {
        let parent = tempfile::tempdir().unwrap();
        let run = parent.path().join("run");
        let outside = parent.path().join("file");
        let outputs = Outputs { run: &run, console: &Silent };
        let write = |path: &str| outputs.accept(&Request::Write(path.into(), 0), b"data");
        let link = Attributes { link_target: Some(parent.path().into()), ..Attributes::default() };
        outputs.accept(&Request::Create("nodes/n1/link".into(), link), &[]).unwrap();

        for path in ["../file", outside.to_str().unwrap(), "nodes/n1/link/file", format::DIRECTORY]
        {
            assert!(write(path).is_err(), "{path}");
        }
        assert!(!outside.exists());
        write("nodes/n1/file").unwrap();
        assert_eq!(fs::read(run.join("nodes/n1/file")).unwrap(), b"data");
    }
}
