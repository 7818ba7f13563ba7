//! The files of a recording, version 1.
//!
//! ```text
//! RUN/recording/
//!   manifest.json     written last; it has the digests of the other files
//!   execution         QEMU's log of interrupts and random numbers
//!   replies           a line for each request of the guest: its XXH3 in hex, a space, and the reply in JSON
//!   processes.json    the nodes' processes, for a debugger
//!   files/SHA256      copies of files that the guest read
//! ```
//!
//! The version also covers the protocol, the layout of the initramfs and the options of QEMU.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::protocol::{Frame, Job};

pub(crate) const VERSION: u64 = 1;
pub(crate) const DIRECTORY: &str = "recording";
pub(crate) const MANIFEST: &str = "manifest.json";
pub(crate) const EXECUTION: &str = "execution";
pub(crate) const REPLIES: &str = "replies";
pub(crate) const PROCESSES: &str = "processes.json";
pub(crate) const COPIES: &str = "files";
pub(crate) const PARTS: [&str; 3] = [EXECUTION, REPLIES, PROCESSES];

/// SHA-256 digests, by file name or path.
pub(crate) type Digests = BTreeMap<String, String>;

#[derive(Serialize, Deserialize)]
pub(crate) struct Manifest {
    pub(crate) version: u64,
    pub(crate) qemu_version: String,
    /// The emulator and its firmware.
    pub(crate) qemu: Digests,
    pub(crate) boot: Boot,
    pub(crate) job: Job,
    pub(crate) parts: Digests,
    /// Every file of the host that the guest has read.
    pub(crate) files: Digests,
    /// Those of them that needed the consent of the suite.
    pub(crate) private_files: Vec<String>,
    /// The variables that the guest did not get, for a reader who compares it with a native run.
    pub(crate) unset_variables: Vec<String>,
}

/// The initial state of the guest.
#[derive(Serialize, Deserialize)]
pub(crate) struct Boot {
    pub(crate) time: Timestamp,
    pub(crate) memory_mb: u32,
    pub(crate) kernel: PathBuf,
    /// The path on the host of each file in the initramfs.
    pub(crate) initramfs: BTreeMap<String, String>,
}

pub(crate) fn hash_request(request: &Frame) -> String {
    format!("{:016x}", xxh3_64_with_seed(&request.data, xxh3_64(&request.message)))
}

pub(crate) fn digest_file(path: &Path) -> io::Result<String> {
    let (mut file, mut hasher, mut buffer) = (File::open(path)?, Sha256::new(), vec![0; 1 << 16]);
    while let length @ 1.. = file.read(&mut buffer)? {
        hasher.update(&buffer[..length]);
    }
    let mut digest = String::new();
    for byte in hasher.finalize() {
        write!(digest, "{byte:02x}").map_err(io::Error::other)?;
    }
    Ok(digest)
}
