//! Notes where the nodes' processes have their code. A replay cannot ask later, because the question would change it.

use std::fs;
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use nix::libc::AT_RANDOM;
use procfs::process::{MMPermissions, MMapPath, MemoryMaps, Status};
use procfs::{Current as _, FromRead as _, LoadAverage};
use sandbox::isolation::container;

use crate::files::read_range;
use crate::protocol::{Job, MappedFile, Process};

/// A process is inspected again when its age has grown by this factor, because it may have loaded libraries.
const AGE_FACTOR: u32 = 8;

pub(super) struct Processes<'a> {
    job: &'a Job,
    running: Vec<Tracked>,
    ended: Vec<Process>,
    last_id: u32,
}

#[derive(Default)]
struct Tracked {
    id: u32,
    program: PathBuf,
    /// Polls since it has started its program.
    age: u32,
    next_inspection: u32,
    process: Process,
}

impl<'a> Processes<'a> {
    pub(super) fn new(job: &'a Job) -> Processes<'a> {
        Processes { job, running: Vec::new(), ended: Vec::new(), last_id: read_last_id() }
    }

    pub(super) fn poll(&mut self) {
        let (now, last_id) = (Timestamp::now(), read_last_id());
        for id in self.last_id + 1..=last_id {
            let is_thread = read_status(id).is_none_or(|it| it.tgid.cast_unsigned() != id);
            if !is_thread {
                self.running.push(Tracked { id, ..Tracked::default() });
            }
        }
        self.last_id = last_id;
        for mut tracked in std::mem::take(&mut self.running) {
            let program = fs::read_link(format!("/proc/{}/exe", tracked.id)).unwrap_or_default();
            if program != tracked.program {
                let node = self.find_node(tracked.id, &program).unwrap_or_default();
                let process = Process { node, first_seen: now, ..Process::default() };
                self.ended.push(tracked.process);
                tracked = Tracked { id: tracked.id, program, process, ..Tracked::default() };
            }
            if tracked.program.is_absolute() {
                tracked.update(now);
                self.running.push(tracked);
            }
        }
    }

    pub(super) fn finish(mut self) -> Vec<Process> {
        self.ended.extend(self.running.into_iter().map(|it| it.process));
        self.ended.retain(|it| !it.objects.is_empty());
        self.ended
    }

    /// A node's processes descend from one of schism that has the node's directory in its arguments.
    fn find_node(&self, id: u32, program: &Path) -> Option<String> {
        if program == self.job.program {
            let arguments = fs::read_to_string(format!("/proc/{id}/cmdline")).ok()?;
            let (_, rest) = arguments.split_once(&format!("{}/nodes/", self.job.run.display()))?;
            return rest.split(['/', '\0']).next().map(str::to_owned);
        }
        let parent = read_status(id)?.ppid.cast_unsigned();
        self.find_node(parent, &fs::read_link(format!("/proc/{parent}/exe")).ok()?)
    }
}

impl Tracked {
    fn update(&mut self, now: Timestamp) {
        self.process.last_seen = now;
        self.age += 1;
        if self.age >= self.next_inspection && !self.process.node.is_empty() {
            self.next_inspection = self.age.saturating_mul(AGE_FACTOR);
            self.inspect();
        }
    }

    /// Returns `None` if the process has ended, or only runs a sandbox.
    fn inspect(&mut self) -> Option<()> {
        let directory = PathBuf::from(format!("/proc/{}", self.id));
        let inspected = procfs::process::Process::new_with_root(directory.clone()).ok()?;
        if inspected.cmdline().ok()?.get(1).is_some_and(|it| it == container::COMMAND) {
            return None;
        }
        let process = &mut self.process;
        process.tag_address = *inspected.auxv().ok()?.get(&AT_RANDOM)?;
        process.tag = u64::from_le_bytes(
            read_range(&directory.join("mem"), process.tag_address, 8).ok()?.try_into().ok()?,
        );
        process.resident_pages = inspected.statm().ok()?.resident;
        process.objects =
            mapped_files(inspected.maps().ok()?, &directory.join("root"), &self.program);
        Some(())
    }
}

/// Returns the files that have executable mappings, with `program` first.
fn mapped_files(maps: MemoryMaps, root: &Path, program: &Path) -> Vec<MappedFile> {
    let (mut objects, mut address) = (Vec::new(), 0);
    for map in maps {
        let MMapPath::Path(path) = map.pathname else { continue };
        if map.offset == 0 {
            address = map.address.0;
        }
        if map.perms.contains(MMPermissions::EXECUTE)
            && let Ok(relative) = path.strip_prefix("/")
            && let Ok(metadata) = root.join(relative).metadata()
        {
            let place = if path == program { 0 } else { objects.len() };
            objects.insert(place, MappedFile { path, size: metadata.len(), address });
        }
    }
    objects
}

/// Returns the id of the newest process or thread.
fn read_last_id() -> u32 {
    LoadAverage::current().map_or(0, |it| it.latest_pid)
}

fn read_status(id: u32) -> Option<Status> {
    Status::from_file(format!("/proc/{id}/status")).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_inspection_finds_the_program_first_among_the_mapped_files() {
        let (id, program) = (std::process::id(), std::env::current_exe().unwrap());
        let mut tracked = Tracked { id, program, ..Tracked::default() };
        tracked.inspect().unwrap();
        assert_eq!(tracked.process.objects[0].path, tracked.program);
        assert!(tracked.process.objects[0].address > 0 && tracked.process.resident_pages > 0);
        assert_eq!(read_status(id).unwrap().tgid.cast_unsigned(), id);
    }
}
