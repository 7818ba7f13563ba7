//! Sends the run directory to the host. Logs are sent as they grow, so that they survive a failure of the guest.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};

use anyhow::Result;
use nix::libc::{S_IFDIR, S_IFLNK, S_IFREG};
use rustix::fs::{SeekFrom, seek};
use walkdir::WalkDir;

use super::OUTPUT_FILE;
use super::channel::Channel;
use crate::files::{list_logs, read_range};
use crate::protocol::{Attributes, DATA_BYTES_MAX, Request};

pub(super) struct Uploads<'a> {
    channel: &'a Channel,
    run: &'a Path,
    /// By the path of each log.
    sent_bytes: BTreeMap<String, u64>,
    output_bytes: u64,
}

impl<'a> Uploads<'a> {
    pub(super) fn new(channel: &'a Channel, run: &'a Path) -> Uploads<'a> {
        Uploads { channel, run, sent_bytes: BTreeMap::new(), output_bytes: 0 }
    }

    /// Returns the complete lines that the harness has printed since the last call.
    pub(super) fn take_output(&mut self) -> Result<Vec<u8>> {
        let mut output = read_range(OUTPUT_FILE.as_ref(), self.output_bytes, DATA_BYTES_MAX)?;
        if (output.len() as u64) < DATA_BYTES_MAX {
            output
                .truncate(output.iter().rposition(|&byte| byte == b'\n').map_or(0, |end| end + 1));
        }
        self.output_bytes += output.len() as u64;
        Ok(output)
    }

    pub(super) fn send_logs(&mut self) -> Result<()> {
        for name in list_logs(self.run) {
            let Ok(metadata) = self.run.join(&name).metadata() else { continue };
            let start = self.sent_bytes.insert(name.clone(), metadata.len()).unwrap_or(0);
            self.send_range(name.as_ref(), start, metadata.len())?;
        }
        Ok(())
    }

    pub(super) fn send_run_directory(&self) -> Result<()> {
        for entry in WalkDir::new(self.run).min_depth(1).contents_first(true) {
            let path = entry?.relative_path().to_owned();
            let attributes = Attributes::of(&self.run.join(&path))?;
            match attributes.file_type() {
                S_IFREG => self.send_file(&path)?,
                S_IFDIR | S_IFLNK => {}
                _ => continue,
            }
            self.channel.call(&Request::Create(as_unicode(&path), attributes), &[])?;
        }
        Ok(())
    }

    /// Skips holes, such as those of a preallocated log.
    fn send_file(&self, path: &Path) -> Result<()> {
        let (file, mut end) = (File::open(self.run.join(path))?, 0);
        while let Ok(start) = seek(&file, SeekFrom::Data(end)) {
            end = seek(&file, SeekFrom::Hole(start))?;
            self.send_range(path, start, end)?;
        }
        Ok(())
    }

    fn send_range(&self, path: &Path, start: u64, end: u64) -> Result<()> {
        for offset in (start..end).step_by(DATA_BYTES_MAX as usize) {
            let data = read_range(&self.run.join(path), offset, DATA_BYTES_MAX.min(end - offset))?;
            self.channel.call(&Request::Write(as_unicode(path), offset), &data)?;
        }
        Ok(())
    }
}

/// JSON has only Unicode, so other names are escaped.
fn as_unicode(path: &Path) -> PathBuf {
    let escape = || path.as_os_str().as_encoded_bytes().escape_ascii().to_string().into();
    path.to_str().map_or_else(escape, PathBuf::from)
}
