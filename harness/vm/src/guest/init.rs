//! The guest's first process: starts the harness, and reports to the host until it has ended.

use std::convert::Infallible;
use std::fs::{self, File};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::Arc;

use anyhow::{Context, Result, bail};
use jiff::Timestamp;
use nix::sys::resource::{Resource, setrlimit};
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, sethostname};

use super::channel::Channel;
use super::processes::Processes;
use super::uploads::Uploads;
use super::{COMMAND, ENDING_FILE, JOB_FILE, OUTPUT_FILE, root};
use crate::protocol::{Job, POLL_INTERVAL, Reply, Request, RunEnd};

/// The hard limit under systemd. The kernel's own is 4,096.
const OPEN_FILES_MAX: u64 = 1 << 19;

/// Runs the host's job. When this process exits, the kernel panics and QEMU ends.
pub fn run_init() -> Result<Infallible> {
    root::mount_kernel_filesystems()?;
    root::load_modules()?;
    let channel = Arc::new(Channel::open()?);
    let (Reply::Job(job), _) = channel.call(&Request::Job, &[])? else {
        bail!("the host sent no job")
    };
    let _root = root::enter(&job, Arc::clone(&channel))?;
    let (mut uploads, mut processes) = (Uploads::new(&channel, &job.run), Processes::new(&job));
    let harness = start_harness(&job).context("failed to start the harness")?;
    let status = supervise(harness, &channel, &mut uploads, &mut processes)?;
    uploads.send_run_directory()?;
    let ending = match fs::read(ENDING_FILE) {
        Ok(text) => serde_json::from_slice(&text)?,
        Err(_) => RunEnd {
            error: Some(format!("the harness in the guest ended early ({status})")),
            ..RunEnd::default()
        },
    };
    channel.call(&Request::Exit(ending), &serde_json::to_vec(&processes.finish())?)?;
    std::process::exit(0)
}

fn start_harness(job: &Job) -> Result<Child> {
    // The only name that is certain to resolve.
    sethostname("localhost")?;
    setrlimit(Resource::RLIMIT_NOFILE, OPEN_FILES_MAX, OPEN_FILES_MAX)?;
    // The host's helper would look for the modules of another kernel.
    fs::write("/proc/sys/kernel/modprobe", "\n")?;
    fs::write(JOB_FILE, serde_json::to_vec(job)?)?;
    let output = File::options().create(true).append(true).open(OUTPUT_FILE)?;
    let mut command = Command::new(&job.program);
    command
        .arg(COMMAND)
        .args(&job.arguments)
        .env_clear()
        .envs(&job.environment)
        .current_dir(&job.working_directory);
    Ok(command.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output).spawn()?)
}

fn supervise(
    mut harness: Child,
    channel: &Channel,
    uploads: &mut Uploads<'_>,
    processes: &mut Processes<'_>,
) -> Result<ExitStatus> {
    let mut is_interrupted = false;
    loop {
        std::thread::sleep(POLL_INTERVAL);
        let status = harness.try_wait()?;
        processes.poll();
        uploads.send_logs()?;
        let (reply, _) = channel.call(&Request::Poll(Timestamp::now()), &uploads.take_output()?)?;
        if let Some(status) = status {
            return Ok(status);
        }
        if matches!(reply, Reply::Interrupt) && !is_interrupted {
            is_interrupted = true;
            kill(Pid::from_raw(harness.id().cast_signed()), Signal::SIGINT)?;
        }
    }
}
