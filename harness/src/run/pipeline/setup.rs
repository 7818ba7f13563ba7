//! Enters the place where the nodes of a plan run, and tells the user what that means.

use std::io::{self, PipeReader};
use std::mem::ManuallyDrop;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use anyhow::{Context, anyhow, ensure};
use itertools::Itertools as _;
use rustix::fs::{OFlags, fcntl_setfl};
use sandbox::image::Image;
use store_cli::Failure;

use super::print_error;
use crate::cluster::network::ports;
use crate::cluster::network_mode::{EnteredNetwork, NetworkMode};
use crate::plan::Plan;
use crate::plan::references::require_secrets;
use crate::plan::suite::Suite;
use crate::plan::targets::TargetSpec;

const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// More than a pipe holds.
const LINES_PER_POLL_MAX: usize = 100_000;

/// Refuses missing secrets, a network mode or captures for nodes that run on hosts, and a planted bug that this build lacks.
pub(super) fn check(suite: &Suite, network_mode: NetworkMode) -> Result<(), Failure> {
    require_secrets(suite).map_err(Failure::usage)?;
    store_cli::require_planted_bugs(suite.bug.is_some())?;
    if suite.pcap && !suite.cluster.hosts.is_empty() {
        let why =
            anyhow!("--pcap needs nodes on this machine, but {} has `cluster.hosts`", suite.suite);
        return Err(Failure::usage(why));
    }
    if network_mode == NetworkMode::Auto || suite.cluster.hosts.is_empty() {
        return Ok(());
    }
    let suite = &suite.suite;
    Err(Failure::usage(anyhow!(
        "--network-mode is for nodes on this machine, but {suite} has `cluster.hosts`"
    )))
}

/// Enters `network_mode`, or takes the hosts of `plan`. Returns the name of the network mode for reports.
///
/// *Requires*: a single-threaded process.
pub(super) fn enter(plan: &Plan, network_mode: NetworkMode) -> Result<String, Failure> {
    prepare(plan)?;
    enter_prepared(plan, network_mode)
}

/// Does the part of [`enter`] that follows [`prepare`].
pub(super) fn enter_prepared(plan: &Plan, network_mode: NetworkMode) -> Result<String, Failure> {
    let hosts = &plan.suite.cluster.hosts;
    let entered = if hosts.is_empty() {
        network_mode.enter()
    } else {
        EnteredNetwork::on_hosts(hosts, |host| {
            print_error(&format!("waiting for another run on {}", host.via));
        })
    };
    let EnteredNetwork { network_mode, wanting } = entered.map_err(Failure::harness)?;
    if let Some(why) = wanting {
        print_error(&format!("network {network_mode}, not namespaces: {why}; see `schism doctor`"));
    }
    Ok(network_mode)
}

/// Does what needs the machine's network or Docker, and announces the run.
pub(super) fn prepare(plan: &Plan) -> Result<(), Failure> {
    require_secrets(&plan.suite).map_err(Failure::usage)?;
    build(&plan.suite).and_then(|()| prepare_target(&plan.suite)).map_err(Failure::harness)?;
    announce(&plan.suite, plan.cuts_links());
    Ok(())
}

/// Runs the target's `build` command. It may download dependencies, which no namespace of a run can.
fn build(suite: &Suite) -> anyhow::Result<()> {
    let Some(TargetSpec::Described(target)) = &suite.cluster.target else { return Ok(()) };
    let Some((program, arguments)) = target.build.split_first() else { return Ok(()) };
    print_error(&format!("build   {}", target.build.iter().map(results::shell_word).join(" ")));
    let (messages, output) = io::pipe()?;
    let child = Command::new(program)
        .args(arguments)
        .stdin(Stdio::null())
        .stdout(output.try_clone()?)
        .stderr(output)
        .spawn()
        .with_context(|| format!("failed to start `{program}` for `build`"))?;
    let status = forward_until_exit(child, messages)?;
    ensure!(status.success(), "the target's `build` command failed ({status})");
    Ok(())
}

/// Prints the `messages` of `child`. A thread for that would keep this process out of its sandbox.
fn forward_until_exit(mut child: Child, messages: PipeReader) -> io::Result<ExitStatus> {
    fcntl_setfl(&messages, OFlags::NONBLOCK)?;
    // A build may leave a daemon, which a closed pipe would kill.
    let mut lines = ManuallyDrop::new(logs::LogReader::new(messages));
    loop {
        let status = child.try_wait()?;
        for line in lines.by_ref().map_while(Result::ok).take(LINES_PER_POLL_MAX) {
            print_error(&logs::escape::for_log(&line.text, false));
        }
        match status {
            Some(status) => return Ok(status),
            None => std::thread::sleep(POLL_INTERVAL),
        }
    }
}

/// Checks that the client can start, and unpacks images while Docker is within reach.
fn prepare_target(suite: &Suite) -> anyhow::Result<()> {
    suite.cluster.database().check_prerequisites()?;
    for name in suite.all_groups().iter().filter_map(|it| it.image.as_ref()).unique() {
        print_error(&format!("image   {name} ({:.12})", Image::open(name)?.digest()));
    }
    Ok(())
}

/// Says what will be done to the services or hosts of `suite`, if it has any.
pub(super) fn announce(suite: &Suite, cuts_links: bool) {
    if let Some(project) = suite.cluster.project() {
        super::compose::announce(project);
    }
    let hosts = &suite.cluster.hosts;
    if hosts.is_empty() {
        return;
    }
    for node in suite.node_names() {
        let sudo = if hosts[&node].sudo { " with sudo" } else { "" };
        print_error(&format!("host    {node} on {}{sudo}", hosts[&node].via));
    }
    let ports = ports(suite).iter().join(", ");
    print_error(&format!("opens   ports {ports} there, to anyone who can reach the hosts"));
    print_error("stops   the nodes that this run starts there, and no other process");
    let cuts = "all IPv4 traffic between these hosts but SSH, in the nftables table `ip schism`";
    print_error(&format!("blocks  {}", if cuts_links { cuts } else { "nothing" }));
}
