//! Clock skew for Go and statically linked servers, which ignore the preloaded library.
//!
//! They read the time from the vDSO. A write through `/proc/PID/mem` gives one process a private copy of that
//! page, as a debugger's breakpoint does. The stub goes over the section headers, which no program needs at run
//! time, and counts in the last word of the initial stack, which the kernel leaves unused.
//!
//! Source: vdso(7), `proc_pid_mem(5)`, `proc_pid_syscall(5)`. Chaos Mesh skews clocks at the same place.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use object::elf::SHT_DYNSYM;
use object::read::elf::{FileHeader as _, Sym as _};
use object::{NativeEndian, ReadCache};
use procfs::process::{MMapPath, Process};

use super::format::{SKEWS_MAX, Slots};
use super::linkage::{ElfHeader, is_static};
use super::stub::{CODE, CODE_AT, COUNT_BYTES, ENABLED_AT, ENTRIES, SLOT_BYTES, SLOTS_AT};
use crate::clock::skew::ClockFunction;
use crate::process::proc_stat::{directory_of, listens, states};

/// The length of `jmp rel32`.
const JUMP_BYTES: u64 = 5;
const SECTION_HEADER_BYTES: u64 = 64;

/// The clock of those processes of a node that need a patch.
pub struct VdsoClock {
    /// Only processes that listen here are counted, so that a helper's readings are no evidence.
    port: u16,
    /// The skews that the next update applies.
    slots: Slots,
    /// The count of each server process at its last update.
    counts: BTreeMap<Pid, u64>,
    /// For each slot, the skewed times that were counted once its skew had contributed to one.
    skewed_reads: [u64; SKEWS_MAX],
}

impl VdsoClock {
    /// Returns an unskewed clock for the server on `port`.
    pub fn new(port: u16) -> VdsoClock {
        VdsoClock {
            port,
            slots: [ClockFunction::NONE; SKEWS_MAX],
            counts: BTreeMap::new(),
            skewed_reads: [0; SKEWS_MAX],
        }
    }

    /// Sets the skews that the next update applies.
    pub fn set(&mut self, slots: &Slots) {
        for ((function, new), reads) in self.slots.iter_mut().zip(slots).zip(&mut self.skewed_reads)
        {
            if function != new {
                *function = *new;
                *reads = 0;
            }
        }
    }

    /// Returns how many skewed times the processes have read since the skew in `slot` first changed one.
    pub fn skewed_reads(&self, slot: usize) -> u64 {
        self.skewed_reads[slot]
    }

    fn skews(&self) -> Vec<(usize, ClockFunction)> {
        self.slots.into_iter().enumerate().filter(|(_, it)| *it != ClockFunction::NONE).collect()
    }

    /// Gives a process of the node the current functions, and patches it first if necessary.
    pub fn update(&mut self, pid: Pid) -> Result<()> {
        let directory = directory_of(pid)?;
        // A process that has ended needs no patch.
        let Ok(process) = Process::new_with_root(directory.clone()) else { return Ok(()) };
        let is_server = || self.counts.contains_key(&pid) || listens(pid, self.port);
        // The library maps the clock's file. A process that does not listen may still be loading it.
        let is_clock =
            |path: &MMapPath| matches!(path, MMapPath::Path(it) if it.ends_with("clock"));
        let lacks_library =
            || process.maps().is_ok_and(|all| !all.iter().any(|it| is_clock(&it.pathname)));
        if !bypasses_preload(&directory.join("exe"))
            .is_ok_and(|it| it || lacks_library() && is_server())
        {
            return Ok(());
        }
        ensure!(cfg!(target_arch = "x86_64"), "that works only on x86-64");
        // The file stays bound to this address space, so no write can reach a program that `exec` loads later.
        let memory = File::options()
            .read(true)
            .write(true)
            .open(directory.join("mem"))
            .context("the kernel refuses access to /proc/PID/mem")?;
        let write = |bytes: &[u8], at| {
            memory.write_all_at(bytes, at).context("the kernel refuses writes to /proc/PID/mem")
        };
        let (base, counter) = (
            mapping(&process, &MMapPath::Vdso)?.start,
            mapping(&process, &MMapPath::Stack)?.end - 8,
        );
        let skews = self.skews();
        let (entries, stub) = layout(base, skews.last().map_or(0, |(slot, _)| slot + 1))?;
        let jump = |&(entry, code): &(u64, u64)| {
            let distance = (stub + CODE_AT + code).wrapping_sub(entry + JUMP_BYTES).to_le_bytes();
            [&[0xe9], &distance[..4]].concat()
        };
        let is_new = read(&memory, entries[0].0, JUMP_BYTES)? != jump(&entries[0]);
        if is_new {
            if skews.is_empty() {
                return Ok(());
            }
            write(&[&counter.to_le_bytes()[..], &[0; 8], CODE].concat(), stub)?;
            let replaced: Vec<_> = entries.iter().map(|(at, _)| at + 1..at + JUMP_BYTES).collect();
            while_stopped(pid, &replaced, &|| {
                entries.iter().try_for_each(|it| write(&jump(it), it.0))
            })?;
        }
        let mut enabled = number(&memory, stub + ENABLED_AT, 2)? as u16;
        for (slot, function) in &skews {
            let at = stub + SLOTS_AT + *slot as u64 * SLOT_BYTES;
            let parameters = &function.to_bytes()[..SLOT_BYTES as usize];
            if enabled >> slot & 1 == 1 && read(&memory, at, SLOT_BYTES)? == parameters {
                continue;
            }
            enabled &= !(1 << slot);
            write(&enabled.to_le_bytes(), stub + ENABLED_AT)?;
            // What an earlier skew in this slot did is no evidence for this one.
            let acted = number(&memory, counter + COUNT_BYTES, 2)? as u16;
            write(&(acted & !(1 << slot)).to_le_bytes(), counter + COUNT_BYTES)?;
            write(parameters, at)?;
        }
        let enabled = skews.iter().fold(0_u16, |bits, (slot, _)| bits | 1 << slot);
        write(&enabled.to_le_bytes(), stub + ENABLED_AT)?;
        if is_server() {
            let count = number(&memory, counter, COUNT_BYTES)?;
            let acted = number(&memory, counter + COUNT_BYTES, 2)?;
            // `exec` begins a new count.
            let before = self.counts.insert(pid, count).filter(|_| !is_new).unwrap_or(0);
            for (slot, _) in skews.iter().filter(|(slot, _)| acted >> slot & 1 == 1) {
                self.skewed_reads[*slot] += count.saturating_sub(before);
            }
        }
        Ok(())
    }
}

/// Calls `patch` while all threads are stopped outside `code`. A paused process stays paused.
fn while_stopped(pid: Pid, code: &[Range<u64>], patch: &dyn Fn() -> Result<()>) -> Result<()> {
    let is_stopped = || states(pid).is_ok_and(|it| it.chars().all(|state| state == 'T'));
    let attempt = || {
        for _ in (0..200).take_while(|_| !is_stopped()) {
            std::thread::sleep(Duration::from_millis(1));
        }
        ensure!(is_stopped(), "the process did not stop in time");
        for thread in fs::read_dir(directory_of(pid)?.join("task"))? {
            let registers = fs::read_to_string(thread?.path().join("syscall"))?;
            let instruction =
                u64::from_str_radix(registers.trim().rsplit("0x").next().unwrap_or_default(), 16)?;
            ensure!(
                !code.iter().any(|it| it.contains(&instruction)),
                "a thread was executing the code to replace"
            );
        }
        patch()
    };
    if is_stopped() {
        return attempt();
    }
    kill(pid, Signal::SIGSTOP)?;
    let result = attempt();
    kill(pid, Signal::SIGCONT)?;
    result
}

fn mapping(process: &Process, name: &MMapPath) -> Result<Range<u64>> {
    let found = process.maps()?.into_iter().find(|it| it.pathname == *name);
    let (start, end) =
        found.with_context(|| format!("the process has no mapping {name:?}"))?.address;
    Ok(start..end)
}

/// Whether `program` is a 64-bit ELF file that is static, or has the section of Go's runtime.
fn bypasses_preload(program: &Path) -> Result<bool> {
    if is_static(program)? {
        return Ok(true);
    }
    let file = &ReadCache::new(File::open(program)?);
    let sections = ElfHeader::parse(file)?.sections(NativeEndian, file)?;
    let mut names = sections.iter().filter_map(|it| sections.section_name(NativeEndian, it).ok());
    Ok(names.any(|it| it.ends_with(b".gopclntab")))
}

/// Returns the address of each of [`ENTRIES`] with the offset of its replacement, and the address of the section
/// headers, for a vDSO at `base`. It reads the harness's own copy, which must have room for so many `slots`.
fn layout(base: u64, slots: usize) -> Result<(Vec<(u64, u64)>, u64)> {
    let own = Process::myself()?;
    let vdso = mapping(&own, &MMapPath::Vdso)?;
    let image = &*read(&own.mem()?, vdso.start, vdso.end - vdso.start)?;
    let header = ElfHeader::parse(image)?;
    let sections = header.sections(NativeEndian, image)?;
    ensure!(
        sections.len() as u64 * SECTION_HEADER_BYTES >= SLOTS_AT + slots as u64 * SLOT_BYTES,
        "the vDSO has no room for a patch"
    );
    let symbols = sections.symbols(NativeEndian, image, SHT_DYNSYM)?;
    let find = |&(name, code): &(&str, u64)| {
        let wanted = format!("__vdso_{name}");
        let symbol = symbols
            .iter()
            .find(|it| symbols.symbol_name(NativeEndian, it) == Ok(wanted.as_bytes()));
        let symbol = symbol.with_context(|| format!("the vDSO has no `{name}`"))?;
        Ok((base + symbol.st_value(NativeEndian), code))
    };
    Ok((ENTRIES.iter().map(find).collect::<Result<_>>()?, base + header.e_shoff(NativeEndian)))
}

fn read(file: &File, at: u64, count: u64) -> Result<Vec<u8>> {
    let mut bytes = vec![0; count as usize];
    file.read_exact_at(&mut bytes, at)?;
    Ok(bytes)
}

fn number(file: &File, at: u64, bytes: u64) -> Result<u64> {
    Ok(read(file, at, bytes)?.iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte)))
}
