//! Creates a node on the machine where it will run: writes its files, and installs clock and disk fault injection. The
//! bundled store injects these faults itself. Other servers get a preloaded clock library and a FUSE data directory.

use std::collections::BTreeMap;
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use nix::sys::signal::Signal;
use nix::unistd::{AccessFlags, access};
use plan::targets::StopSignal;
use sandbox::clock::{
    ClockController, PRELOAD, VdsoClock, can_preload_from, find_program, preloaded_environment,
};
use sandbox::disk::DataDirectory;
use sandbox::disk::recording::RecorderOptions;
use sandbox::image::Rootfs;
use sandbox::network::silence::PacketBlocker;
use sandbox::process::StartOptions;
use serde::{Deserialize, Serialize};
use tempfile::TempDir;

use super::{Footprint, Instance, data_directory_of, write_file};

/// What a machine must know to run a node. All paths are those of that machine.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct NodeSetup {
    pub(crate) name: String,
    /// The node's directory, which contains its data directory.
    pub(crate) home: PathBuf,
    pub(crate) start: StartOptions,
    /// The files to write into `home`: their names and contents.
    pub(crate) files: BTreeMap<String, String>,
    pub(crate) controls: FaultControls,
    /// Whether the plan skews clocks. Reading a skewable clock is slower than reading the system clock.
    pub(crate) has_clock_faults: bool,
    /// Whether the plan injects disk faults. Intercepting file operations slows them down.
    pub(crate) has_disk_faults: bool,
    /// Whether all file operations are recorded, to compute each state in which a crash could leave the disk.
    pub(crate) records_disk: bool,
}

/// How clock and disk faults are injected into a server.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum FaultControls {
    /// The server injects them itself. Its command-line options `--clock` and `--disk-faults` name the control files.
    Options,
    /// They come from outside an unmodified server: a clock library is preloaded, and its data directory is on FUSE.
    Outside {
        /// The server's executable. It differs from `start.program` if a shell starts the server.
        program: PathBuf,
        /// Advice for the error message if `program` is not installed.
        remedy: String,
        port: u16,
        /// The signal for a graceful stop. It defaults to that of the container image, or else SIGTERM.
        stop_signal: Option<StopSignal>,
    },
}

impl Instance {
    /// Writes the files of a node without starting it. It will run in the namespace `network` and the image `rootfs`.
    pub(crate) fn create(
        setup: NodeSetup,
        network: Option<OwnedFd>,
        rootfs: Option<Rootfs>,
    ) -> Result<Instance> {
        let NodeSetup { name, home, start, files, controls, has_disk_faults, .. } = setup;
        if let FaultControls::Outside { program, remedy, .. } = &controls {
            ensure_installed(&start.program, rootfs.as_ref(), remedy)?;
            ensure_installed(program, rootfs.as_ref(), remedy)?;
        }
        let data = DataDirectory::create(&home)
            .with_context(|| format!("failed to create {}", data_directory_of(&home).display()))?;
        // A `Footprint` records which files the server writes, so it must ignore those that the harness writes.
        let mut footprint =
            Footprint::new(home.canonicalize()?, rootfs.as_ref().map(Rootfs::overlay));
        for (file, text) in &files {
            footprint.ignore(file);
            write_file(&home.join(file), text)?;
        }
        let clock = setup.has_clock_faults.then(|| create_clock(&home)).transpose()?;
        let fault_dir = has_disk_faults.then(|| home.join("disk-faults"));
        // A power loss is a disk fault. The node's packets are dropped during one, so that peers see no FIN or RST.
        let namespace = network.as_ref().filter(|_| has_disk_faults);
        let packet_blocker = namespace
            .map(|netns| PacketBlocker::prepare(netns.as_fd()).map(Arc::new))
            .transpose()?;
        let mut instance = Instance {
            name,
            directory: home,
            start_options: start,
            network,
            packet_blocker,
            rootfs,
            clock,
            fault_dir,
            vdso_clock: None,
            link_directory: None,
            assertions: None,
            process: None,
            data,
            is_disk_new: true,
            footprint,
            port: None,
            stop_signal: Signal::SIGTERM,
            shutdown: None,
            initial_files: Vec::new(),
        };
        match controls {
            FaultControls::Options => instance.add_fault_arguments(),
            FaultControls::Outside { program, port, stop_signal, .. } => {
                let image_signal = instance.rootfs.as_ref().and_then(Rootfs::stop_signal);
                instance.stop_signal =
                    stop_signal.or(image_signal).map_or(Signal::SIGTERM, |signal| signal.0);
                instance.port = Some(port);
                instance.install_fault_injection(&program, port, setup.records_disk)?;
            }
        }
        for entry in std::fs::read_dir(&instance.directory)? {
            instance.initial_files.push(entry?.path());
        }
        Ok(instance)
    }

    /// Resets a stopped node to its state before the first start, and moves the directory `data` in as its data.
    pub fn reset(&mut self, data: &Path) -> Result<()> {
        // An image may have volumes outside the data directory. Fill those first, because `data` does not cover them.
        self.populate_new_disk()?;
        self.data.replace_with(data)?;
        (self.is_disk_new, self.assertions) = (false, None);
        for entry in std::fs::read_dir(&self.directory)? {
            let path = entry?.path();
            if !self.initial_files.contains(&path) {
                std::fs::remove_file(&path).or_else(|_| std::fs::remove_dir_all(&path))?;
            }
        }
        Ok(())
    }

    /// Copies the initial content of the image's volumes to the disk, if the disk is new or was erased.
    pub fn populate_new_disk(&mut self) -> Result<()> {
        match (std::mem::take(&mut self.is_disk_new), &mut self.rootfs) {
            (true, Some(rootfs)) => rootfs.seed_volumes(&self.data),
            _ => Ok(()),
        }
    }

    /// Returns an error unless the node could restart with `program`.
    pub fn check_program(&self, program: &Path) -> Result<()> {
        ensure_installed(program, self.rootfs.as_ref(), "Name the path of a build")?;
        let can_run = |path: PathBuf| path.is_file() && access(&path, AccessFlags::X_OK).is_ok();
        let is_executable =
            self.rootfs.is_some() || find_program(program.as_os_str()).is_some_and(can_run);
        ensure!(is_executable, "{} is not executable", program.display());
        Ok(())
    }

    fn add_fault_arguments(&mut self) {
        let option = |name: &str, path: &Path| [name.to_owned(), path.display().to_string()];
        let arguments = &mut self.start_options.arguments;
        arguments.extend(self.clock.iter().flat_map(|clock| option("--clock", clock.path())));
        arguments.extend(self.fault_dir.iter().flat_map(|path| option("--disk-faults", path)));
    }

    /// Returns a path without special characters, by which the server reaches the node's directory.
    fn link_home(&mut self) -> Result<PathBuf> {
        if let Some(rootfs) = &self.rootfs {
            return rootfs.link_home();
        }
        // `TMPDIR` may have special characters too.
        let directory = self.link_directory.insert(TempDir::with_prefix_in("schism-", "/tmp")?);
        let link = directory.path().join("node");
        symlink(self.directory.canonicalize()?, &link)?;
        Ok(link)
    }

    fn install_fault_injection(
        &mut self,
        program: &Path,
        port: u16,
        records_disk: bool,
    ) -> Result<()> {
        let needs_link = self.clock.is_some() && !can_preload_from(&self.directory.canonicalize()?);
        let link = needs_link.then(|| self.link_home()).transpose();
        let link = link.context("failed to make a link for the clock library")?;
        if let Some(clock) = &self.clock {
            let preloaded = match &self.rootfs {
                Some(rootfs) => Some(rootfs.variable(PRELOAD)),
                None => self.start_options.environment.get(PRELOAD).map(String::as_str),
            };
            let variables = preloaded_environment(
                program.as_ref(),
                clock.path(),
                link.as_deref(),
                port,
                preloaded,
            )?;
            self.start_options.environment.extend(variables);
            if let Some(rootfs) = &self.rootfs {
                rootfs.share_file(clock.path())?;
                rootfs.share_file(&clock.path().with_extension("so"))?;
            }
            self.vdso_clock = Some(VdsoClock::new(port));
        }
        if records_disk {
            let options = RecorderOptions::new(self.directory.join("disk-faults/recording"));
            return self.data.record(options, Box::new(|| 0));
        }
        let mounted =
            self.fault_dir.as_deref().map_or(Ok(()), |fault_dir| self.data.mount(fault_dir, None));
        mounted.context("disk faults need /dev/fuse, for a file system that tracks what was synced")
    }
}

pub(super) fn ensure_installed(
    program: &Path,
    rootfs: Option<&Rootfs>,
    remedy: &str,
) -> Result<()> {
    if let Some(rootfs) = rootfs {
        return rootfs.ensure_installed(program);
    }
    let is_installed = find_program(program.as_os_str()).is_some_and(|path| path.exists());
    let is_searched = program.components().count() == 1;
    let path = std::env::var("PATH").ok().filter(|_| is_searched);
    let path = path.map_or_default(|path| format!(" (PATH is {path})"));
    ensure!(is_installed, "there is no program {}. {remedy}{path}", program.display());
    Ok(())
}

fn create_clock(home: &Path) -> Result<ClockController> {
    let path = home.join("clock");
    ClockController::create(&path).with_context(|| format!("failed to create {}", path.display()))
}
