//! Runs a replay to a stop point, and hands it over to gdb.
//!
//! This module is the first client of QEMU's gdb stub. It sets a watchpoint on the marker of the operation, and
//! disconnects when that is reached, which leaves the guest stopped.
//!
//! Source: the GDB manual, appendix "GDB Remote Serial Protocol".

mod stop_point;

use std::fs::{self, File, Permissions};
use std::io::{BufRead, BufReader, ErrorKind, Write};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;

pub use self::stop_point::StopPoint;
use crate::Console;
use crate::protocol::MARKER_ADDRESS;

pub(crate) const SOCKET: &str = "socket";
const SCRIPT: &str = "attach.py";
/// The script creates this file, and locks it while gdb runs.
const LOCK: &str = "lock";
const STUB_TIMEOUT: Duration = Duration::from_mins(1);

pub(crate) struct Debugger {
    /// Private, because the stub has no authentication.
    directory: TempDir,
    stop: StopPoint,
    /// Open until the stop point is reached.
    stub: Option<Stub>,
}

impl Debugger {
    pub(crate) fn new(stop: StopPoint) -> Result<Debugger> {
        let directory = tempfile::Builder::new()
            .prefix("schism-")
            .permissions(Permissions::from_mode(0o700))
            .tempdir()?;
        fs::write(directory.path().join(SCRIPT), include_str!("attach.py"))?;
        fs::write(directory.path().join("node.json"), &stop.node_json)?;
        Ok(Debugger { directory, stop, stub: None })
    }

    pub(crate) fn directory(&self) -> &Path {
        self.directory.path()
    }

    pub(crate) fn run_to_stop_point(&mut self) -> Result<()> {
        let mut stub = Stub::connect(&self.directory().join(SOCKET))?;
        stub.execute(&format!("Z3,{}", self.watchpoint()))?;
        stub.send("c")?;
        self.stub = Some(stub);
        Ok(())
    }

    /// Returns whether the user has control, which lasts until gdb has come and gone. At the stop point, prints how to attach.
    pub(crate) fn poll_handover(&mut self, console: &dyn Console) -> Result<bool> {
        let watchpoint = self.watchpoint();
        let Some(stub) = &mut self.stub else {
            let has_left = File::open(self.directory().join(LOCK))
                .is_ok_and(|it| it.try_lock_shared().is_ok());
            return Ok(!has_left);
        };
        if !stub.has_packet()? {
            return Ok(false);
        }
        let reason = stub.receive()?;
        ensure!(reason.contains("watch"), "QEMU stopped before the operation: {reason}");
        stub.execute(&format!("z3,{watchpoint}"))?;
        self.stub = None;
        console.print(&format!("stopped before {}", self.stop.description));
        console.print(&format!(
            "attach  gdb -q -x {}",
            results::shell_word(self.directory().join(SCRIPT))
        ));
        Ok(true)
    }

    fn watchpoint(&self) -> String {
        format!("{:x},1", MARKER_ADDRESS + self.stop.line_index)
    }
}

struct Stub(BufReader<UnixStream>);

impl Stub {
    fn connect(path: &Path) -> Result<Stub> {
        let start = Instant::now();
        let stream = loop {
            match UnixStream::connect(path) {
                Err(_) if start.elapsed() < STUB_TIMEOUT => {
                    std::thread::sleep(Duration::from_millis(20));
                }
                result => break result.context("failed to connect to QEMU's gdb stub")?,
            }
        };
        stream.set_read_timeout(Some(STUB_TIMEOUT))?;
        Ok(Stub(BufReader::new(stream)))
    }

    fn execute(&mut self, command: &str) -> Result<()> {
        self.send(command)?;
        let reply = self.receive()?;
        ensure!(reply == "OK", "QEMU's gdb stub answered `{reply}` to `{command}`");
        Ok(())
    }

    /// Also reads the acknowledgement.
    fn send(&mut self, command: &str) -> Result<()> {
        let checksum = command.bytes().fold(0, u8::wrapping_add);
        write!(self.0.get_ref(), "${command}#{checksum:02x}")?;
        Ok(self.0.skip_until(b'+').map(drop)?)
    }

    fn has_packet(&mut self) -> Result<bool> {
        self.0.get_ref().set_nonblocking(true)?;
        let is_empty = self.0.fill_buf().is_err_and(|error| error.kind() == ErrorKind::WouldBlock);
        self.0.get_ref().set_nonblocking(false)?;
        Ok(!is_empty)
    }

    fn receive(&mut self) -> Result<String> {
        let mut packet = Vec::new();
        self.0.skip_until(b'$')?;
        self.0.read_until(b'#', &mut packet)?;
        self.0.get_ref().write_all(b"+")?;
        Ok(String::from_utf8_lossy(&packet).trim_end_matches('#').to_owned())
    }
}
