//! Sets up a run: builds the target, unpacks its images, and enters the network namespaces or locks the remote hosts.

use std::io::{self, PipeReader};
use std::mem::ManuallyDrop;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster::network::ports;
use cluster::network_mode::{EnteredNetwork, NetworkMode};
use compose::{Kind, Project};
use itertools::Itertools as _;
use plan::Plan;
use plan::references::require_secrets;
use plan::suite::Suite;
use plan::targets::TargetSpec;
use rustix::fs::{OFlags, fcntl_setfl};
use sandbox::image::Image;

use super::RunObserver;

const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The most lines of build output that one poll forwards. It exceeds a pipe's capacity, so the last poll loses none.
const LINES_PER_POLL_MAX: usize = 100_000;

/// Calls [`prepare`] and then [`enter_network`], whose result it returns.
pub fn enter(plan: &Plan, network_mode: NetworkMode, observer: &dyn RunObserver) -> Result<String> {
    prepare(plan, observer)?;
    enter_network(plan, network_mode, observer)
}

/// Moves this process into the network of `network_mode`. If `plan` uses remote hosts, locks them against other runs
/// instead. Returns the name of the mode in use, which differs from the requested one if namespaces are unavailable.
pub fn enter_network(
    plan: &Plan,
    network_mode: NetworkMode,
    observer: &dyn RunObserver,
) -> Result<String> {
    let hosts = &plan.suite.cluster.hosts;
    let entered = if hosts.is_empty() {
        network_mode.enter()
    } else {
        EnteredNetwork::on_hosts(hosts, |host| {
            observer.message(&format!("waiting for another run on {}", host.via));
        })
    };
    let EnteredNetwork { network_mode, fallback_reason } = entered?;
    if let Some(why) = fallback_reason {
        observer.message(&format!(
            "network {network_mode}, not namespaces: {why}; see `schism doctor`"
        ));
    }
    Ok(network_mode)
}

/// Builds the target, unpacks images and calls [`announce_services_and_hosts`]. Call it before [`enter_network`], because the internet and
/// Docker are unreachable from inside the namespaces.
pub fn prepare(plan: &Plan, observer: &dyn RunObserver) -> Result<()> {
    require_secrets(&plan.suite)?;
    build(&plan.suite, observer)?;
    plan.suite.cluster.target().check_prerequisites()?;
    // Opening an image unpacks it.
    for name in plan.suite.all_groups().iter().filter_map(|group| group.image.as_ref()).unique() {
        observer.message(&format!("image   {name} ({:.12})", Image::open(name)?.digest()));
    }
    announce_services_and_hosts(&plan.suite, plan.cuts_links(), observer);
    Ok(())
}

fn build(suite: &Suite, observer: &dyn RunObserver) -> Result<()> {
    let Some(TargetSpec::Described(target)) = &suite.cluster.target else { return Ok(()) };
    let Some((program, arguments)) = target.build.split_first() else { return Ok(()) };
    observer
        .message(&format!("build   {}", target.build.iter().map(results::shell_word).join(" ")));
    let (reader, writer) = io::pipe()?;
    let child = Command::new(program)
        .args(arguments)
        .stdin(Stdio::null())
        .stdout(writer.try_clone()?)
        .stderr(writer)
        .spawn()
        .with_context(|| format!("failed to start `{program}` for `build`"))?;
    let status = forward_until_exit(child, reader, observer)?;
    ensure!(status.success(), "the target's `build` command failed ({status})");
    Ok(())
}

/// Forwards the output of `child` until it exits. It polls, as only a single-threaded process can enter namespaces.
fn forward_until_exit(
    mut child: Child,
    output: PipeReader,
    observer: &dyn RunObserver,
) -> io::Result<ExitStatus> {
    fcntl_setfl(&output, OFlags::NONBLOCK)?;
    // Never close the pipe: the build may leave a daemon running, which SIGPIPE would kill.
    let mut lines = ManuallyDrop::new(logs::LogReader::new(output));
    loop {
        let status = child.try_wait()?;
        for line in lines.by_ref().map_while(Result::ok).take(LINES_PER_POLL_MAX) {
            observer.message(&logs::escape::for_log(&line.text, /* keeps_colours */ false));
        }
        match status {
            Some(status) => return Ok(status),
            None => std::thread::sleep(POLL_INTERVAL),
        }
    }
}

/// Tells the user what the run will do to the Compose services or remote hosts of `suite`, if it has any.
pub fn announce_services_and_hosts(suite: &Suite, may_partition: bool, observer: &dyn RunObserver) {
    if let Some(project) = suite.cluster.project() {
        announce_compose_services(project, observer);
    }
    let hosts = &suite.cluster.hosts;
    if hosts.is_empty() {
        return;
    }
    for node in suite.node_names() {
        let sudo = if hosts[&node].sudo { " with sudo" } else { "" };
        observer.message(&format!("host    {node} on {}{sudo}", hosts[&node].via));
    }
    let ports = ports(suite).iter().join(", ");
    observer.message(&format!("opens   ports {ports} there, to anyone who can reach the hosts"));
    observer.message("stops   the nodes that this run starts there, and no other process");
    let traffic = "all IPv4 traffic between these hosts but SSH, in the nftables table `ip schism`";
    observer.message(&format!("blocks  {}", if may_partition { traffic } else { "nothing" }));
}

/// Prints the role of each Compose service in the test, and the Compose keys that are ignored.
fn announce_compose_services(project: &Project, observer: &dyn RunObserver) {
    let setup = if project.await_setup { vec!["`setup_complete`".to_owned()] } else { Vec::new() };
    for (label, names) in [
        ("nodes  ", project.nodes()),
        ("tests  ", project.workloads()),
        ("others ", project.names(|kind| kind == Kind::Support)),
        ("awaits ", [project.names(|kind| kind == Kind::Job), setup].concat()),
    ] {
        if !names.is_empty() {
            observer.message(&format!("{label} {}", names.join(", ")));
        }
    }
    for key in &project.ignored {
        observer.message(&format!("warning: schism does not apply {key}"));
    }
}
