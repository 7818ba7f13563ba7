//! The messages between the guest's init and the host. They are part of the format of recordings.
//!
//! The guest writes a request to the start of a shared memory and rings a doorbell. The host replaces it with a reply:
//!
//! ```text
//! | message length: u32 LE | data length: u32 LE | message: JSON | data |
//! ```

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Result, ensure};
use checker::Finding;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

pub(crate) const MEMORY_BYTES: usize = 32 << 20;
/// The PCI slot of the shared memory.
pub(crate) const MEMORY_SLOT: u8 = 4;
pub(crate) const DATA_BYTES_MAX: u64 = 1 << 20;
/// The I/O port of QEMU's debug console.
pub(crate) const DOORBELL_PORT: u16 = 0xe9;
/// The length of one ring. It exceeds the capacity of the console's socket, so QEMU blocks until the host reads it.
pub(crate) const DOORBELL_BYTES: usize = 12;
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The harness reads the byte at this address plus N before it records line N of the history, counted from zero.
pub(crate) const MARKER_ADDRESS: usize = 0x3c41_0000_0000;
/// Begins a line of output that is a status: the prefix, the seconds of silence, a space and the text.
pub(crate) const STATUS_PREFIX: char = '\u{1}';

#[derive(Serialize, Deserialize)]
pub(crate) enum Request {
    Job,
    Stat(PathBuf),
    List(PathBuf),
    Read {
        path: PathBuf,
        offset: u64,
        length: u32,
    },
    /// Creates an entry of the run directory if it is missing, and sets its attributes.
    Create(PathBuf, Attributes),
    /// Writes the data to a file in the run directory, at an offset.
    Write(PathBuf, u64),
    /// Reports the guest's time. The data is the new output of the harness.
    Poll(Timestamp),
    /// The data is a JSON list of [`Process`].
    Exit(RunEnd),
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Reply {
    Done,
    Errno(i32),
    Job(Job),
    Attributes(Attributes),
    /// The file type bits of each entry, by name.
    Entries(BTreeMap<String, u32>),
    /// The guest must stop the run as after Ctrl-C.
    Interrupt,
}

/// What the guest runs. Paths are the same as on the host.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Job {
    pub(crate) program: PathBuf,
    pub(crate) arguments: Vec<String>,
    pub(crate) environment: BTreeMap<String, String>,
    pub(crate) working_directory: PathBuf,
    pub(crate) run: PathBuf,
    /// The directory of each unpacked image, by name.
    pub(crate) images: BTreeMap<String, String>,
}

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Attributes {
    pub(crate) mode: u32,
    pub(crate) size: u64,
    pub(crate) modified: Timestamp,
    pub(crate) link_target: Option<PathBuf>,
}

impl Attributes {
    pub(crate) fn of(path: &Path) -> std::io::Result<Attributes> {
        let metadata = path.symlink_metadata()?;
        let link_target = metadata.is_symlink().then(|| path.read_link()).transpose()?;
        Ok(Attributes {
            mode: metadata.mode(),
            size: metadata.len(),
            modified: metadata.modified()?.try_into().unwrap_or_default(),
            link_target: link_target.map(|it| it.to_string_lossy().into_owned().into()),
        })
    }

    pub(crate) fn file_type(&self) -> u32 {
        self.mode & nix::libc::S_IFMT
    }
}

/// How a cluster's run has ended, before its history is checked.
#[derive(Default, Serialize, Deserialize)]
pub struct RunEnd {
    /// The network mode, as reports name it.
    pub network_mode: String,
    /// When the history began. `None`: there is no history to check.
    pub origin: Option<Timestamp>,
    /// Why the run did not complete.
    pub error: Option<String>,
    /// Whether that error is a signal.
    pub is_interrupted: bool,
    /// The findings of the plan's checker commands. `None`: they are still to be run.
    pub command_findings: Option<Vec<Finding>>,
}

/// What a debugger must know about a process of a node.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Process {
    pub(crate) node: String,
    pub(crate) first_seen: Timestamp,
    pub(crate) last_seen: Timestamp,
    pub(crate) resident_pages: u64,
    /// The place and value of random bytes in its memory, which distinguish it from other processes.
    pub(crate) tag_address: u64,
    pub(crate) tag: u64,
    /// Its executable, and then its libraries.
    pub(crate) objects: Vec<MappedFile>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct MappedFile {
    /// In an image, this is the path inside it.
    pub(crate) path: PathBuf,
    pub(crate) size: u64,
    pub(crate) address: u64,
}

/// A message in JSON, with its data.
pub(crate) struct Frame {
    pub(crate) message: Vec<u8>,
    pub(crate) data: Vec<u8>,
}

/// The shared memory, as one side sees it.
pub(crate) trait Memory {
    fn load(&self, offset: usize, length: usize) -> Result<Vec<u8>>;
    fn store(&self, offset: usize, bytes: &[u8]) -> Result<()>;

    fn read_frame(&self) -> Result<Frame> {
        let header = self.load(0, 8)?;
        let message_bytes = u32::from_le_bytes(header[..4].try_into()?) as usize;
        let data_bytes = u32::from_le_bytes(header[4..].try_into()?) as usize;
        ensure!(8 + message_bytes + data_bytes <= MEMORY_BYTES, "a message is too long");
        Ok(Frame {
            message: self.load(8, message_bytes)?,
            data: self.load(8 + message_bytes, data_bytes)?,
        })
    }

    fn write_frame(&self, message: &[u8], data: &[u8]) -> Result<()> {
        ensure!(8 + message.len() + data.len() <= MEMORY_BYTES, "a message is too long");
        self.store(0, &(message.len() as u32).to_le_bytes())?;
        self.store(4, &(data.len() as u32).to_le_bytes())?;
        self.store(8, message)?;
        self.store(8 + message.len(), data)
    }
}
