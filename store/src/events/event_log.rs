//! Writes the file of events.
//!
//! Invariant: listed and omitted events add up to all events at every moment, so a kill loses none.

use std::io;
use std::path::Path;

use super::Mechanism;
use super::format::{Line, hex};
use super::mapped_file::MappedFile;
use super::sampler::{SECOND_NS, Sampler, Subject};

/// From this size of the file on, only the handoffs of listed hints are listed. From twice the size on, each
/// process keeps one count for each mechanism. Four times the size is never exceeded.
pub(super) const LISTED_BYTES_MAX: usize = 2 << 20;
/// Omitted events share a line for this long.
const OMISSION_NS: u64 = SECOND_NS / 4;

pub(super) struct EventLog {
    file: MappedFile,
    listed_bytes_max: usize,
    line: Line,
    sampler: Sampler,
    omissions: [Option<Omission>; Mechanism::COUNT],
}

/// The latest line that counts omitted events of a mechanism.
#[derive(Clone, Copy)]
struct Omission {
    since_ns: u64,
    line_end: usize,
    count: u64,
}

impl EventLog {
    /// Opens the file, and learns from it which hints earlier processes have listed.
    pub(super) fn open(path: &Path, listed_bytes_max: usize, time_ns: u64) -> io::Result<EventLog> {
        let mut file = MappedFile::open(path, 4 * listed_bytes_max)?;
        let mut sampler = Sampler::default();
        for line in file.bytes().split_inclusive(|it| *it == b'\n') {
            let name = line.split(|it| *it == b' ').nth(1);
            for mechanism in [Mechanism::HintStored, Mechanism::HintHandedOff] {
                if name == Some(mechanism.name()) {
                    sampler.note_listed(mechanism, Subject::of_line(line));
                }
            }
        }
        let mut line = Line::default();
        file.append(line.header(time_ns))?;
        Ok(EventLog { file, listed_bytes_max, line, sampler, omissions: [None; _] })
    }

    pub(super) fn add(&mut self, time_ns: u64, mechanism: Mechanism, peer: &[u8], key: &[u8]) {
        if self.sampler.is_open(time_ns, mechanism) {
            let line = self.line.begin(time_ns).field(mechanism.name()).field(peer).key(key).end();
            let subject = Subject::of_line(line);
            let is_wanted = self.sampler.is_awaited(mechanism, subject)
                || (self.file.used() < self.listed_bytes_max
                    && self.sampler.admit(mechanism, subject));
            if is_wanted && self.file.append(line).is_ok() {
                return self.sampler.note_listed(mechanism, subject);
            }
        }
        self.count_omitted(time_ns, mechanism);
    }

    fn count_omitted(&mut self, time_ns: u64, mechanism: Mechanism) {
        let latest = &mut self.omissions[mechanism as usize];
        let has_room = self.file.used() < 2 * self.listed_bytes_max;
        if latest.is_none_or(|it| has_room && time_ns >= it.since_ns + OMISSION_NS) {
            let line = self.line.begin(time_ns).field(b"omitted").field(mechanism.name());
            if let Ok(line_end) = self.file.append(line.field(&hex::<16>(0)).end()) {
                *latest = Some(Omission { since_ns: time_ns, line_end, count: 0 });
            }
        }
        if let Some(omission) = latest {
            omission.count += 1;
            self.file.update(omission.line_end, &hex::<16>(omission.count));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use tempfile::NamedTempFile;

    use super::Mechanism::{HintHandedOff, HintStored, ReadRepair};
    use super::*;

    /// Returns the rest of each line that has `words` after its time.
    fn lines(file: &NamedTempFile, words: &str) -> Vec<String> {
        let text = fs::read_to_string(file).unwrap();
        text.lines().filter_map(|it| Some(it.get(17..)?.strip_prefix(words)?.to_owned())).collect()
    }

    fn total(file: &NamedTempFile, name: &str) -> usize {
        let counts = lines(file, &format!("omitted {name} "));
        let omitted: usize = counts.iter().map(|it| usize::from_str_radix(it, 16).unwrap()).sum();
        omitted + lines(file, name).len()
    }

    #[test]
    fn exactly_the_listed_hints_have_their_handoffs_listed_also_after_a_restart() {
        let file = NamedTempFile::new().unwrap();
        for (mechanism, gap_ns) in [(HintStored, SECOND_NS / 500), (HintHandedOff, 1)] {
            let mut log = EventLog::open(file.path(), LISTED_BYTES_MAX, 0).unwrap();
            for index in 0..1500 {
                log.add(index * gap_ns, mechanism, b"n3", format!("a\n {index}").as_bytes());
            }
        }
        assert_eq!(lines(&file, "hint-stored").len(), 300);
        assert_eq!(lines(&file, "hint-stored"), lines(&file, "hint-handed-off"));
        assert_eq!([total(&file, "hint-stored"), total(&file, "hint-handed-off")], [1500; 2]);
    }

    #[test]
    fn a_full_file_still_counts_every_event() {
        let file = NamedTempFile::new().unwrap();
        for process in 1..=3 {
            let mut log = EventLog::open(file.path(), 1000, 0).unwrap();
            for second in 0..500 {
                log.add(second * SECOND_NS, ReadRepair, b"n2", b"k");
            }
            assert_eq!(total(&file, "read-repair"), 500 * process);
        }
        assert_eq!(fs::read(&file).unwrap().len(), 4000);
    }

    #[test]
    fn a_hot_key_leaves_room_for_others_and_every_key_stays_on_its_line() {
        let file = NamedTempFile::new().unwrap();
        fs::write(&file, format!(" 000000000000000 read-repair n2 {}", "torn".repeat(400)))
            .unwrap();
        let mut log = EventLog::open(file.path(), LISTED_BYTES_MAX, 0).unwrap();
        for _ in 0..1000 {
            log.add(0, ReadRepair, b"n2", b"hot");
        }
        log.add(0, ReadRepair, b"n2", b"\xff\x1b\\\xc3\xa9\n0 sibling  k");
        log.add(0, ReadRepair, b"n2", &[b'x'; 1000]);
        let keys = lines(&file, "read-repair n2 ");
        assert_eq!(
            keys[4..],
            ["hot", r"\xff\x1b\\é\n0 sibling  k", &format!("{}…", "x".repeat(256))]
        );
        assert!(!fs::read_to_string(&file).unwrap().contains("torn"));
    }
}
