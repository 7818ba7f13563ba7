//! Notes where the nodes' processes have their code. A replay cannot ask later, because the question would change it.

use std::fs;
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use nix::libc::AT_RANDOM;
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
            let is_thread = read_status(id, "Tgid:") != Some(id);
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
        for tracked in self.running {
            self.ended.push(tracked.process);
        }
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
        let parent = read_status(id, "PPid:")?;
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
        let read = |name| fs::read_to_string(directory.join(name)).ok();
        if read("cmdline")?.split('\0').nth(1) == Some(container::COMMAND) {
            return None;
        }
        let vector = fs::read(directory.join("auxv")).ok()?;
        let random =
            vector.chunks_exact(16).find_map(|it| it.strip_prefix(&AT_RANDOM.to_le_bytes()))?;
        let process = &mut self.process;
        process.tag_address = u64::from_le_bytes(random.try_into().ok()?);
        process.tag = u64::from_le_bytes(
            read_range(&directory.join("mem"), process.tag_address, 8).ok()?.try_into().ok()?,
        );
        process.resident_pages = read("statm")?.split(' ').nth(1)?.parse().ok()?;
        process.objects = parse_maps(&read("maps")?, &directory.join("root"), &self.program)?;
        Some(())
    }
}

/// Returns the files that have executable mappings, with `program` first. See proc_pid_maps(5).
fn parse_maps(maps: &str, root: &Path, program: &Path) -> Option<Vec<MappedFile>> {
    let (mut objects, mut address) = (Vec::new(), 0);
    for line in maps.lines() {
        let Some((fields, path)) = line.split_once('/') else { continue };
        let mut fields = fields.split(' ');
        let (range, permissions, offset) = (fields.next()?, fields.next()?, fields.next()?);
        if offset == "00000000" {
            address = u64::from_str_radix(range.split('-').next()?, 16).ok()?;
        }
        if permissions.contains('x')
            && let Ok(metadata) = root.join(path).metadata()
        {
            let path = Path::new("/").join(path);
            let place = if path == program { 0 } else { objects.len() };
            objects.insert(place, MappedFile { path, size: metadata.len(), address });
        }
    }
    Some(objects)
}

/// Returns the id of the newest process or thread.
fn read_last_id() -> u32 {
    let load = fs::read_to_string("/proc/loadavg").unwrap_or_default();
    load.trim().rsplit(' ').next().and_then(|it| it.parse().ok()).unwrap_or(0)
}

fn read_status(id: u32, field: &str) -> Option<u32> {
    let status = fs::read_to_string(format!("/proc/{id}/status")).ok()?;
    status.lines().find_map(|line| line.strip_prefix(field))?.trim().parse().ok()
}
