//! Runs a plan in QEMU, and writes its recording.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use jiff::Timestamp;
use nix::libc::{EIO, ENOENT, S_IFDIR, S_IFLNK, S_IFREG};
use sandbox::doctor::{Outcome, Probe};
use sandbox::image::Image;

use crate::access::{Access, select_environment};
use crate::files::{self, Files};
use crate::format::{self, Boot, Digests, Manifest, digest_file, hash_request};
use crate::machine::{Kernel, Machine, Mode, Qemu, initramfs};
use crate::outputs::Outputs;
use crate::packages::Packages;
use crate::protocol::{Attributes, Job, Reply, Request, RunEnd};
use crate::{Console, RecordOptions};

/// A run to record.
pub struct Run<'a> {
    /// Its directory, which has its plan.
    pub directory: &'a Path,
    /// The further arguments of [`crate::guest::COMMAND`].
    pub arguments: Vec<String>,
    /// The settings of its suite.
    pub options: RecordOptions,
    /// The guest time after which it counts as hung.
    pub timeout: Duration,
}

/// The installed QEMU and kernel.
pub struct Tools {
    qemu: Qemu,
    kernel: Kernel,
}

impl Tools {
    /// Finds both. The error says what to install.
    pub fn find() -> Result<Tools> {
        let packages = Packages::of_this_machine();
        let qemu = Tools::find_qemu().map_err(|error| anyhow!("{error:#}; {}", packages.qemu))?;
        let kernel = Kernel::find().map_err(|error| anyhow!("{error:#}; {}", packages.kernel))?;
        Ok(Tools { qemu, kernel })
    }

    fn find_qemu() -> Result<Qemu> {
        let qemu = Qemu::find()?;
        initramfs::find_mke2fs().map(|_| qemu)
    }

    /// Returns the lines of `schism doctor`. Each says how far its tool was tried.
    pub fn probe() -> [Probe; 2] {
        let probe = |name: &str, result: Result<String>, remedy: &str| Probe {
            name: format!("{name} for --record"),
            outcome: match result {
                Ok(found) => Outcome::Ok(found),
                Err(error) => {
                    Outcome::Failed { why: format!("{error:#}"), remedy: remedy.to_owned() }
                }
            },
        };
        let qemu = Tools::find_qemu().and_then(|it| it.try_start(None).map(|()| it));
        let kernel = Kernel::find().and_then(|kernel| {
            let modules = kernel.modules()?.len();
            let tried = match &qemu {
                Ok(qemu) => qemu.try_start(Some(&kernel.image)).map(|()| "loads into QEMU")?,
                Err(_) => "is readable",
            };
            Ok(format!("{} {tried}; {modules} modules read; not booted", kernel.image.display()))
        });
        let packages = Packages::of_this_machine();
        [
            probe("QEMU", qemu.map(|it| format!("{} starts", it.version)), &packages.qemu),
            probe("kernel", kernel, &packages.kernel),
        ]
    }

    /// Records `run`. *Requires* that its images are open.
    pub fn record(&self, run: &Run<'_>, console: &dyn Console) -> Result<RunEnd> {
        console.print(&format!(
            "record  QEMU {}, {}",
            self.qemu.version,
            self.kernel.image.display()
        ));
        let (mut environment, mut unset_variables) = select_environment(&run.options);
        environment.extend(secrets::for_child());
        unset_variables.retain(|it| !environment.contains_key(it));
        if !unset_variables.is_empty() {
            console.print(&format!(
                "unset   {} (possible secrets; see `record.environment`)",
                unset_variables.join(", ")
            ));
        }
        let job = Job {
            program: std::env::current_exe()?,
            arguments: run.arguments.clone(),
            environment,
            working_directory: std::env::current_dir()?,
            run: run.directory.canonicalize()?,
            images: Image::opened(),
        };
        for path in [&job.program, &job.working_directory, &job.run] {
            ensure!(
                !path.starts_with("/dev"),
                "the guest has its own /dev, so it cannot use {}",
                path.display()
            );
        }
        let boot = Boot {
            time: Timestamp::now(),
            memory_mb: run.options.memory_mb(),
            kernel: self.kernel.image.clone(),
            initramfs: initramfs::select(&job.program, &self.kernel)?,
        };
        let directory = job.run.join(format::DIRECTORY);
        let manifest = Manifest {
            version: format::VERSION,
            qemu_version: self.qemu.version.clone(),
            qemu: self.qemu.digests()?,
            boot,
            job,
            parts: Digests::new(),
            files: Digests::new(),
            private_files: Vec::new(),
            unset_variables,
        };
        let mut recorder = Recorder {
            access: Access::new(&manifest.job, &run.options)?,
            files: Files::create(&directory)?,
            replies: BufWriter::new(File::create(directory.join(format::REPLIES))?),
            timeout: run.timeout,
            directory,
            manifest,
            console,
        };
        let ending = recorder.run(&self.qemu)?;
        recorder.save().context("failed to write the recording")?;
        Ok(ending)
    }
}

struct Recorder<'a> {
    directory: PathBuf,
    manifest: Manifest,
    access: Access,
    files: Files,
    replies: BufWriter<File>,
    timeout: Duration,
    console: &'a dyn Console,
}

impl Recorder<'_> {
    fn run(&mut self, qemu: &Qemu) -> Result<RunEnd> {
        let boot = &self.manifest.boot;
        self.files.add(&boot.kernel)?;
        for path in boot.initramfs.values() {
            self.files.add(path.as_ref())?;
        }
        let execution = File::create(self.directory.join(format::EXECUTION))?;
        let mut machine = Machine::start(qemu, boot, &self.files, &execution, Mode::Record)?;
        loop {
            let frame = machine.receive(self.console)?;
            let request = serde_json::from_slice(&frame.message)?;
            Outputs { run: &self.manifest.job.run, console: self.console }
                .accept(&request, &frame.data)?;
            let mut data = Vec::new();
            let reply = serde_json::to_string(&self.answer(&request, &mut data)?)?;
            writeln!(self.replies, "{} {reply}", hash_request(&frame))
                .context("failed to write the recording")?;
            machine.reply(&reply, &data)?;
            if let Request::Exit(ending) = request {
                fs::write(self.directory.join(format::PROCESSES), frame.data)?;
                return machine.wait_for_shutdown().map(|()| ending);
            }
        }
    }

    fn answer(&mut self, request: &Request, data: &mut Vec<u8>) -> Result<Reply> {
        let errno = |error: io::Error| Reply::Errno(error.raw_os_error().unwrap_or(EIO));
        Ok(match request {
            Request::Job => Reply::Job(self.manifest.job.clone()),
            Request::Stat(path) => match Attributes::of(path) {
                Ok(found) if matches!(found.file_type(), S_IFDIR | S_IFLNK | S_IFREG) => {
                    Reply::Attributes(found)
                }
                Ok(_) => Reply::Errno(ENOENT),
                Err(error) => errno(error),
            },
            Request::List(path) => files::list(path).map_or_else(errno, Reply::Entries),
            Request::Read { path, offset, length } => {
                if self.files.source(path).is_err() {
                    if let Err(error) = File::open(path) {
                        return Ok(errno(error));
                    }
                    if self.access.is_private(path) {
                        self.access.check_consent(path)?;
                        self.manifest.private_files.push(path.display().to_string());
                    }
                    self.files.add(path)?;
                }
                *data = self.files.read(path, *offset, (*length).into())?;
                Reply::Done
            }
            Request::Poll(time) => {
                let elapsed = time.duration_since(self.manifest.boot.time).unsigned_abs();
                ensure!(
                    elapsed < self.timeout,
                    "the run hangs: it has not ended after {} s of guest time",
                    elapsed.as_secs()
                );
                if self.console.signal_count() > 0 { Reply::Interrupt } else { Reply::Done }
            }
            Request::Create(..) | Request::Write(..) | Request::Exit(_) => Reply::Done,
        })
    }

    /// Whether the guest has read private files, or the credentials that a project usually has.
    fn has_private_files(&self) -> bool {
        let project = &self.manifest.job.working_directory;
        let is_private = |path: &Path| {
            path.ends_with(".env")
                || path.ends_with(".git/config")
                || secrets::has_private_key(path)
        };
        let mut paths = self.manifest.files.keys().map(Path::new);
        !self.manifest.private_files.is_empty()
            || paths.any(|it| it.starts_with(project) && is_private(it))
    }

    fn save(mut self) -> Result<()> {
        self.replies.flush()?;
        for name in format::PARTS {
            self.manifest.parts.insert(name.to_owned(), digest_file(&self.directory.join(name))?);
        }
        self.manifest.files = self.files.digests();
        if self.has_private_files() {
            results::artifact::record_private_copy(&self.manifest.job.run, &self.directory)?;
        }
        let text = serde_json::to_vec(&self.manifest)?;
        Ok(results::write_atomically(&self.directory.join(format::MANIFEST), &text)?)
    }
}
