//! A program that enters the sandbox, runs one scenario there, and prints its observations.
//!
//! Entering the sandbox forks, and the outer process never returns from it. So the tests
//! run this program, and check its observations, one `key=value` a line. The program itself asserts
//! nothing, except that it completes: a step that exceeds its deadline ends it with an error that
//! names the step.
//!
//! It also serves as a node: `sandbox_probe echo ADDRESS` is a server, and `sandbox_probe stubborn`
//! ignores SIGTERM.

mod groups;
mod impaired;
mod network;
mod node;

use std::fmt::Display;
use std::io::{self, Write};
use std::os::unix::fs::MetadataExt;
use std::time::Duration;

use anyhow::{Result, bail};
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};
use nix::unistd::{getegid, geteuid};
use plan::seed::Seed;
use sandbox::isolation;
use sandbox::isolation::Inside;

/// The test binary becomes this program when its file has this name.
pub(crate) const NAME: &str = "sandbox_probe";

const PORT: u16 = 7000;
/// Seed of all random numbers in the network.
const SEED: Seed = Seed(1);
const DEADLINE: Duration = Duration::from_secs(20);

pub(crate) fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>().as_slice() {
        ["echo", address] => node::echo(address.parse()?),
        ["stubborn"] => node::stubborn(),
        ["exit", code] => {
            isolation::enter()?;
            std::process::exit(code.parse()?)
        }
        ["doctor"] => {
            for probe in sandbox::doctor::probe() {
                say(&probe.name, format!("{:?}", probe.outcome))?;
            }
            Ok(())
        }
        ["threads"] => {
            let (release, held) = std::sync::mpsc::channel::<()>();
            let second = std::thread::spawn(move || held.recv());
            say("refused", isolation::enter().expect_err("two threads cannot enter"))?;
            drop(release);
            drop(second.join());
            Ok(())
        }
        ["masked"] => {
            mask_proc()?;
            let inside = isolation::enter()?;
            let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
            runtime.block_on(async {
                place(&inside)?;
                node::process().await
            })
        }
        ["suicide"] => {
            isolation::enter()?;
            nix::sys::signal::raise(nix::sys::signal::Signal::SIGKILL)?;
            bail!("survived SIGKILL")
        }
        [scenario] => {
            let inside = isolation::enter()?;
            let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
            runtime.block_on(play(scenario, &inside))
        }
        _ => bail!("usage: sandbox_probe SCENARIO"),
    }
}

async fn play(scenario: &str, inside: &Inside) -> Result<()> {
    match scenario {
        "place" => place(inside),
        "one-way" => network::one_way().await,
        "stall" => network::stall().await,
        "atomic" => network::atomic().await,
        "clients" => network::clients().await,
        "hooks" => network::hooks().await,
        "again" => network::again().await,
        "many" => network::many().await,
        "late" => impaired::late().await,
        "late-clients" => impaired::late_clients().await,
        "groups" => groups::faults().await,
        "faulty" => impaired::faulty().await,
        "broken-stream" => impaired::broken_stream().await,
        "rate" => impaired::rate().await,
        "cut-and-impaired" => impaired::cut_and_impaired().await,
        "come-and-go" => impaired::come_and_go().await,
        "detour" => impaired::speed().await,
        "process" => node::process().await,
        "signals" => signals().await,
        "speed" => network::speed().await,
        "hang" => node::hang().await,
        other => bail!("no scenario {other}"),
    }
}

/// Prints one observation to standard output, which the tests read.
fn say(key: &str, value: impl Display) -> Result<()> {
    let mut out = io::stdout().lock();
    writeln!(out, "{key}={value}")?;
    Ok(out.flush()?)
}

fn names(count: usize) -> Vec<String> {
    (1..=count).map(|i| format!("n{i}")).collect()
}

/// Hides a part of `/proc`, as containers do. Inside a second user namespace, the kernel refuses to
/// mount another `/proc` that would show the hidden part.
fn mask_proc() -> Result<()> {
    leave_for_user_namespace()?;
    let private = MsFlags::MS_REC | MsFlags::MS_PRIVATE;
    mount(None::<&str>, "/", None::<&str>, private, None::<&str>)?;
    mount(Some("none"), "/proc/sys", Some("tmpfs"), MsFlags::MS_RDONLY, None::<&str>)?;
    leave_for_user_namespace()
}

fn leave_for_user_namespace() -> Result<()> {
    let (user, group) = (geteuid(), getegid());
    unshare(CloneFlags::CLONE_NEWUSER | CloneFlags::CLONE_NEWNS)?;
    std::fs::write("/proc/self/setgroups", "deny")?;
    std::fs::write("/proc/self/uid_map", format!("0 {user} 1"))?;
    std::fs::write("/proc/self/gid_map", format!("0 {group} 1"))?;
    Ok(())
}

/// Reports in which namespaces the process is, and who owns the files it creates.
fn place(inside: &Inside) -> Result<()> {
    say("tier", &inside.network_mode)?;
    say("run", &inside.run)?;
    say("own_proc", inside.own_proc)?;
    say("pid", std::process::id())?;
    say("init", std::fs::read_to_string("/proc/1/comm")?.trim())?;
    say("cwd", std::env::current_dir()?.display())?;
    std::fs::write("made-inside", "by the harness")?;
    say("owner_inside", std::fs::metadata("made-inside")?.uid())
}

/// Reports how often a signal arrives that was sent once.
async fn signals() -> Result<()> {
    use tokio::signal::unix::{SignalKind, signal};
    let mut interrupts = signal(SignalKind::interrupt())?;
    let mut terminations = signal(SignalKind::terminate())?;
    say("ready", true)?;
    let mut heard = 0;
    loop {
        tokio::select! {
            biased;
            _ = interrupts.recv() => {
                heard += 1;
                say("heard", heard)?;
            }
            _ = terminations.recv() => return say("interrupts", heard),
            () = tokio::time::sleep(DEADLINE) => bail!("SIGTERM did not arrive in time"),
        }
    }
}
