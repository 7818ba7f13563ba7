//! The per-user directory in which each `schism up` cluster has a Unix control socket, named after the cluster.
//!
//! Only its owner can enter it. A socket that refuses connections is stale, and the next listing removes it.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, ErrorKind};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{DirBuilderExt, FileTypeExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use nix::libc::{O_DIRECTORY, O_NOFOLLOW};
use nix::unistd::geteuid;

/// Overrides the directory. `up` and `exec` set it for the commands that they run, whose `TMPDIR` may differ.
pub(super) const SOCKET_DIR_ENV_VAR: &str = "SCHISM_SOCKETS";
const NAME_BYTES_MAX: usize = 64;
const NUMBER_SUFFIX_BYTES: usize = 8;

pub(super) struct SocketDirectory {
    pub(super) path: PathBuf,
    handle: File,
}

impl SocketDirectory {
    pub(super) fn open() -> Result<SocketDirectory> {
        let user = geteuid().as_raw();
        let default = || std::env::temp_dir().join(format!("schism-{user}"));
        let path = std::env::var_os(SOCKET_DIR_ENV_VAR).map_or_else(default, PathBuf::from);
        let open = || {
            DirBuilder::new().recursive(true).mode(0o700).create(&path)?;
            let handle =
                File::options().read(true).custom_flags(O_DIRECTORY | O_NOFOLLOW).open(&path)?;
            let metadata = handle.metadata()?;
            let is_private = metadata.uid() == user && metadata.mode() & 0o777 == 0o700;
            ensure!(is_private, "it must belong to you and have mode 700");
            Ok(SocketDirectory { path: std::path::absolute(&path)?, handle })
        };
        open().with_context(|| {
            format!("failed to use {} for control sockets ({SOCKET_DIR_ENV_VAR} names another directory)", path.display())
        })
    }

    /// Creates the socket `name`, and returns its name too. Without a name, it tries `default`, `default-2` and so on.
    pub(super) fn bind(&self, name: Option<&str>, default: &str) -> Result<(String, UnixListener)> {
        let _lock = self.lock()?;
        let taken = self.list_running_and_remove_stale()?;
        let stem: String = default.chars().take(NAME_BYTES_MAX - NUMBER_SUFFIX_BYTES).collect();
        let numbered = (2..taken.len() + 2).map(|number| format!("{stem}-{number}"));
        let free = std::iter::once(stem.clone()).chain(numbered).find(|name| !taken.contains(name));
        let name =
            name.map(str::to_owned).or(free).expect("there are more candidates than clusters");
        ensure!(!taken.contains(&name), "a cluster named {name} is already running");
        let listener = UnixListener::bind(self.address(&name))
            .with_context(|| format!("failed to create {}", self.path.join(&name).display()))?;
        fs::set_permissions(self.address(&name), Permissions::from_mode(0o600))?;
        Ok((name, listener))
    }

    pub(super) fn connect(&self, name: &str) -> io::Result<UnixStream> {
        UnixStream::connect(self.address(name))
    }

    /// Returns the names of the running clusters, and removes stale sockets.
    pub(super) fn running(&self) -> Result<Vec<String>> {
        let _lock = self.lock()?;
        self.list_running_and_remove_stale()
    }

    /// Locks the directory. Otherwise another process could remove a new socket as stale between `bind` and `listen`.
    fn lock(&self) -> io::Result<File> {
        let lock = File::open(self.address("."))?;
        lock.lock().map(|()| lock)
    }

    fn list_running_and_remove_stale(&self) -> Result<Vec<String>> {
        let mut running = Vec::new();
        for entry in fs::read_dir(self.address("."))? {
            let entry = entry?;
            let name = entry.file_name().to_string_lossy().into_owned();
            if !entry.file_type()?.is_socket() {
                continue;
            }
            match self.connect(&name) {
                Err(error) if error.kind() == ErrorKind::ConnectionRefused => {
                    fs::remove_file(entry.path())?;
                }
                _ => running.push(name),
            }
        }
        running.sort();
        Ok(running)
    }

    /// Returns a short path to `name` via the directory's descriptor, because a socket path has at most 108 bytes.
    fn address(&self, name: &str) -> String {
        format!("/proc/self/fd/{}/{name}", self.handle.as_raw_fd())
    }
}

pub(super) fn parse_name(text: &str) -> Result<String, String> {
    let is_plain = text.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
    if is_plain && (1..=NAME_BYTES_MAX).contains(&text.len()) {
        return Ok(text.to_owned());
    }
    Err(format!("a cluster's name has 1 to {NAME_BYTES_MAX} letters, digits, `-` and `_`"))
}
