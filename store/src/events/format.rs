//! The format of the files of events and traces, version 1.
//!
//! ```text
//! TIME start VERSION WALL-CLOCK                           both: the first line of each process
//! TIME MECHANISM PEER KEY                                 events
//! TIME omitted MECHANISM COUNT                            events: COUNT is updated in place
//! TIME until END                                          traces: END is set in place when the file is full
//! TIME read|write TOKEN REPLICAS FALLBACKS RESPONSES KEY  traces
//! ```
//!
//! Fields are separated by one space, and may be empty. Numbers are hexadecimal, and times are nanoseconds of
//! `CLOCK_MONOTONIC`. TOKEN is the first 16 bits of the key's position on the ring.
//!
//! Each item of a list ends with a comma. A response is `r:n1`, `w:n1` or `f:n1`, and `w:n4>n1`
//! if n4 was the fallback replica for n1. A line that begins with a space is padding or incomplete.

use std::time::SystemTime;

use crate::cluster::ring::NodeId;

const VERSION: &[u8] = b"1";
const KEY_BYTES_MAX: usize = 256;

/// What an event reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Mechanism {
    Suspected,
    MarkedDown,
    MarkedUp,
    HintStored,
    HintHandedOff,
    ReadRepair,
    MerkleSent,
    MerkleReceived,
    Sibling,
    CorruptionFound,
    CorruptionRepaired,
}

impl Mechanism {
    pub(super) const COUNT: usize = Mechanism::CorruptionRepaired as usize + 1;

    pub(super) fn name(self) -> &'static [u8] {
        match self {
            Mechanism::Suspected => b"suspected",
            Mechanism::MarkedDown => b"marked-down",
            Mechanism::MarkedUp => b"marked-up",
            Mechanism::HintStored => b"hint-stored",
            Mechanism::HintHandedOff => b"hint-handed-off",
            Mechanism::ReadRepair => b"read-repair",
            Mechanism::MerkleSent => b"merkle-sent",
            Mechanism::MerkleReceived => b"merkle-received",
            Mechanism::Sibling => b"sibling",
            Mechanism::CorruptionFound => b"corruption-found",
            Mechanism::CorruptionRepaired => b"corruption-repaired",
        }
    }
}

/// What the client of a traced request asked for.
#[derive(Clone, Copy)]
pub(crate) enum RequestKind {
    Read,
    Write,
}

/// What a node did for a request.
#[derive(Clone, Copy)]
#[repr(u8)]
pub(crate) enum Response {
    Answered = b'r',
    Acknowledged = b'w',
    /// It coordinated a forwarded write, and has a trace of its own.
    Coordinated = b'f',
}

/// A reusable buffer for one line. It avoids `fmt`, which would cost more than the rest of a trace.
#[derive(Default)]
pub(super) struct Line(Vec<u8>);

impl Line {
    pub(super) fn begin(&mut self, time_ns: u64) -> &mut Line {
        self.0.clear();
        self.0.extend_from_slice(&hex::<16>(time_ns));
        self
    }

    pub(super) fn header(&mut self, time_ns: u64) -> &[u8] {
        let wall_ns = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos() as u64;
        self.begin(time_ns).field(b"start").field(VERSION).field(&hex::<16>(wall_ns)).end()
    }

    pub(super) fn field(&mut self, text: &[u8]) -> &mut Line {
        self.0.push(b' ');
        self.0.extend_from_slice(text);
        self
    }

    pub(super) fn nodes(&mut self, nodes: &[NodeId]) -> &mut Line {
        self.0.push(b' ');
        for node in nodes {
            self.0.extend_from_slice(node.as_bytes());
            self.0.push(b',');
        }
        self
    }

    pub(super) fn key(&mut self, key: &[u8]) -> &mut Line {
        let is_plain = |byte: &u8| byte.is_ascii_graphic() && *byte != b'\\';
        if key.len() <= KEY_BYTES_MAX && key.iter().all(is_plain) {
            self.field(key)
        } else {
            self.field(to_text(key, KEY_BYTES_MAX).as_bytes())
        }
    }

    pub(super) fn end(&mut self) -> &[u8] {
        self.0.push(b'\n');
        &self.0
    }
}

/// Returns the last `DIGITS` hexadecimal digits of `number`.
pub(super) fn hex<const DIGITS: usize>(mut number: u64) -> [u8; DIGITS] {
    let mut digits = [0; DIGITS];
    for digit in digits.iter_mut().rev() {
        *digit = b"0123456789abcdef"[(number & 0xf) as usize];
        number >>= 4;
    }
    digits
}

/// Returns `bytes` as one line of text, with control characters, backslashes and invalid UTF-8 escaped. An ellipsis
/// replaces what follows the first `bytes_max`.
pub(crate) fn to_text(bytes: &[u8], bytes_max: usize) -> String {
    let mut text = String::new();
    for chunk in bytes[..bytes.len().min(bytes_max)].utf8_chunks() {
        for letter in chunk.valid().chars() {
            if letter.is_control() || letter == '\\' {
                text.extend(
                    letter.encode_utf8(&mut [0; 4]).as_bytes().escape_ascii().map(char::from),
                );
            } else {
                text.push(letter);
            }
        }
        text.extend(chunk.invalid().escape_ascii().map(char::from));
    }
    text.extend((bytes.len() > bytes_max).then_some('…'));
    text
}
