//! Captures the frames that a node sends and receives, as a pcap file.
//!
//! The socket is on the bridge's end of the node's veth pair. So a delayed frame appears when it is delivered, and a
//! dropped one only in the file of its sender.
//!
//! Source: pcap-savefile(5).

use std::fs::File;
use std::io::{self, BufWriter, IoSliceMut, Write};
use std::os::fd::{AsFd, AsRawFd};
use std::path::Path;
use std::sync::{Arc, Weak};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use nix::errno::Errno;
use nix::sys::socket::{ControlMessageOwned, MsgFlags, recvmsg};
use nix::sys::time::TimeVal;

use super::Fabric;
use super::tap::Tap;

const FRAME_BYTES_MAX: u32 = 256 << 10;
const FILE_BYTES_MAX: usize = 1 << 30;
const LINKTYPE_ETHERNET: u32 = 1;
const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// A running capture. Dropping it ends the capture.
pub struct Capture {
    running: Arc<()>,
    thread: JoinHandle<io::Result<u64>>,
}

impl Capture {
    /// Starts to write the traffic of `node` to `path`.
    pub fn start(fabric: &Fabric, node: &str, path: &Path) -> io::Result<Capture> {
        let (tap, mut file) = (
            Tap::open_unfiltered(fabric.place(node).attachment.tap)?,
            BufWriter::new(File::create(path)?),
        );
        write_words(
            &mut file,
            &[0xa1b2_c3d4, 0x0004_0002, 0, 0, FRAME_BYTES_MAX, LINKTYPE_ETHERNET],
        )?;
        let running = Arc::new(());
        let watched = Arc::downgrade(&running);
        let thread = thread::Builder::new()
            .name("capture".into())
            .spawn(move || copy_frames(&tap, file, &watched))?;
        Ok(Capture { running, thread })
    }

    /// Completes the file, and returns the number of frames that it lacks.
    pub fn finish(self) -> io::Result<u64> {
        drop(self.running);
        self.thread.join().expect("a capture does not panic")
    }
}

fn copy_frames(tap: &Tap, mut file: BufWriter<File>, running: &Weak<()>) -> io::Result<u64> {
    let (mut frame, mut control) = (vec![0; FRAME_BYTES_MAX as usize], nix::cmsg_space!(TimeVal));
    let (mut total_bytes, mut skipped) = (0, 0);
    loop {
        let mut buffers = [IoSliceMut::new(&mut frame)];
        let message = match recvmsg::<()>(
            tap.as_fd().as_raw_fd(),
            &mut buffers,
            Some(&mut control),
            MsgFlags::empty(),
        ) {
            Err(Errno::EAGAIN | Errno::ENETDOWN) => {
                file.flush()?;
                if running.strong_count() == 0 {
                    return Ok(skipped + tap.missed());
                }
                thread::sleep(POLL_INTERVAL);
                continue;
            }
            message => message?,
        };
        let (bytes, timestamp) = (message.bytes, message.cmsgs()?.next());
        total_bytes += bytes;
        match timestamp {
            Some(ControlMessageOwned::ScmTimestamp(time)) if total_bytes <= FILE_BYTES_MAX => {
                write_words(
                    &mut file,
                    &[time.tv_sec() as u32, time.tv_usec() as u32, bytes as u32, bytes as u32],
                )?;
                file.write_all(&frame[..bytes])?;
            }
            _ => skipped += 1,
        }
    }
}

fn write_words(file: &mut BufWriter<File>, words: &[u32]) -> io::Result<()> {
    words.iter().try_for_each(|word| file.write_all(&word.to_le_bytes()))
}
