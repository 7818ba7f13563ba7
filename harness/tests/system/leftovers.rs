//! Finds what a run has left behind: processes, namespaces, mounts, links and packet filters.
//!
//! A run is recognised by the value of `SCHISM_RUN` in its environment, which the test sets. Create
//! a [`Machine`] before the run, and call [`await_nothing_left`] after it. That function waits,
//! because the kernel removes namespaces shortly after their last process, and returns what is
//! still left at its deadline.
//!
//! Other runs may exist at the same time. So a namespace counts only if it is new, and held by a
//! process with the run's mark, or by one without any mark that is a descendant of this test.
//! The kernel reuses the numbers of removed namespaces. So two namespaces with the same
//! number are the same only if a process has held it both times. Filters are read from the kernel
//! by netlink, everything else from `/proc`; no tools are needed.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use netlink_packet_core::{
    NLM_F_DUMP, NLM_F_REQUEST, NetlinkBuffer, NetlinkMessage, NetlinkPayload,
};
use netlink_packet_netfilter::nftables::{NfTablesMessage, TableMessage};
use netlink_packet_netfilter::{NetfilterHeader, NetfilterMessage, NetfilterProtoFamily};
use netlink_sys::Socket;
use nix::libc::NETLINK_NETFILTER;
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};

const RUN_VARIABLE: &str = "SCHISM_RUN=";

/// The resources of a machine that a run might leave behind.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Machine {
    /// Namespaces (such as `net:[4026531840]`) of all processes and their open files, each with the
    /// processes that hold it.
    namespaces: BTreeMap<String, BTreeSet<u32>>,
    mounts: BTreeSet<String>,
    links: BTreeSet<String>,
    /// Tables of the packet filter, as the kernel describes them.
    filters: BTreeSet<String>,
}

impl Machine {
    /// Returns the current state, as far as this user may see it.
    ///
    /// *Requires* that a test first calls this before it starts a run or a thread.
    pub(crate) fn now() -> Self {
        static IS_ISOLATED: LazyLock<bool> = LazyLock::new(isolate);
        // Without the right to create namespaces, a run cannot add links, filters or kernel mounts.
        if !*IS_ISOLATED {
            return Machine { namespaces: namespaces(), ..Machine::default() };
        }
        let mounts = fs::read_to_string("/proc/self/mountinfo").unwrap();
        let links = fs::read_to_string("/proc/self/net/dev").unwrap();
        let name = |line: &str| Some(line.split_once(':')?.0.trim().to_owned());
        Machine {
            namespaces: namespaces(),
            mounts: mounts.lines().map(str::to_owned).collect(),
            links: links.lines().filter_map(name).collect(),
            filters: filters(),
        }
    }

    /// Describes what exists now and did not exist in `before`. Empty if there is nothing new.
    fn grown_since(&self, before: &Machine, run: &str) -> Vec<String> {
        let ours = |holder: &u32| match run_of(*holder) {
            Some(its) => its == run,
            None => is_stray(*holder),
        };
        let namespaces = self
            .namespaces
            .iter()
            .filter(|(name, holders)| !before.knows(name, holders) && holders.iter().any(ours))
            .map(|(name, holders)| format!("namespace {name} of {holders:?}"));
        let mounts = self.mounts.difference(&before.mounts).map(|mount| format!("mount {mount}"));
        let links = self.links.difference(&before.links).map(|link| format!("link {link}"));
        let filters =
            self.filters.difference(&before.filters).map(|table| format!("filter {table}"));
        namespaces.chain(mounts).chain(links).chain(filters).collect()
    }

    /// Returns whether the namespace that `holders` hold existed already, as opposed to another one
    /// with the same number.
    fn knows(&self, name: &str, holders: &BTreeSet<u32>) -> bool {
        self.namespaces.get(name).is_some_and(|before| !before.is_disjoint(holders))
    }
}

/// Separates this test from other activity on the machine, such as containers that start: it adopts
/// its orphans, and gets its own mounts and network. Returns whether the latter was permitted.
fn isolate() -> bool {
    nix::sys::prctl::set_child_subreaper(true).unwrap();
    let propagate =
        |flag| mount(None::<&str>, "/", None::<&str>, MsFlags::MS_REC | flag, None::<&str>);
    // Mounts are shared again, as under systemd, so that one that a run lets escape shows here.
    let result = unshare(CloneFlags::CLONE_NEWNS)
        .and_then(|()| propagate(MsFlags::MS_PRIVATE))
        .and_then(|()| propagate(MsFlags::MS_SHARED));
    result.is_ok() && own_network()
}

/// Enters a new network namespace with a working loopback device, if that is permitted.
fn own_network() -> bool {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build().unwrap();
    let enable_loopback = || {
        runtime.block_on(async {
            let (connection, handle, _) = rtnetlink::new_connection().unwrap();
            tokio::spawn(connection);
            handle
                .link()
                .set(rtnetlink::LinkUnspec::new_with_name("lo").up().build())
                .execute()
                .await
        })
    };
    // The first call changes nothing, and shows whether the second will be permitted.
    enable_loopback().is_ok()
        && unshare(CloneFlags::CLONE_NEWNET).is_ok()
        && enable_loopback().is_ok()
}

/// A process of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Survivor {
    /// Process id in the namespace of the test.
    pub(crate) pid: u32,
    /// Process id of the parent.
    pub(crate) parent: u32,
    /// Command line.
    pub(crate) command: String,
}

/// Returns all living processes with the mark of `run`, ordered by id.
pub(crate) fn processes_of(run: &str) -> Vec<Survivor> {
    let mut found: Vec<Survivor> = pids()
        .filter(|&pid| run_of(pid).is_some_and(|its| its == run))
        .filter_map(|pid| {
            let parent = parent_if_alive(pid)?;
            let command = fs::read_to_string(format!("/proc/{pid}/cmdline")).ok()?;
            Some(Survivor { pid, parent, command: command.replace('\0', " ") })
        })
        .collect();
    found.sort_by_key(|survivor| survivor.pid);
    found
}

/// Waits until nothing of `run` is left that did not exist in `before`.
pub(crate) fn await_nothing_left(
    run: &str,
    before: &Machine,
    within: Duration,
) -> Result<(), String> {
    let deadline = Instant::now() + within;
    loop {
        let processes = processes_of(run);
        let grown = Machine::now().grown_since(before, run);
        if processes.is_empty() && grown.is_empty() {
            return Ok(());
        }
        if Instant::now() > deadline {
            return Err(format!("after {within:?} run {run} left {processes:?} and {grown:?}"));
        }
        std::thread::sleep(Duration::from_millis(5));
    }
}

fn pids() -> impl Iterator<Item = u32> {
    fs::read_dir("/proc")
        .unwrap()
        .filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok())
}

/// Returns the parent of a process, or `None` if the process is dead. A dead process holds only its
/// exit status until it is reaped, by its parent or by the machine's init.
fn parent_if_alive(pid: u32) -> Option<u32> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let mut fields = stat.rsplit_once(')')?.1.split_whitespace();
    let (state, parent) = (fields.next()?, fields.next()?);
    if state == "Z" { None } else { parent.parse().ok() }
}

/// Returns the mark of a process, if it has one that this user may read.
fn run_of(pid: u32) -> Option<String> {
    let environment = fs::read(format!("/proc/{pid}/environ")).ok()?;
    environment.split(|&byte| byte == 0).find_map(|variable| {
        String::from_utf8_lossy(variable).strip_prefix(RUN_VARIABLE).map(str::to_owned)
    })
}

/// Returns whether a process without a mark may be a leftover of this test.
fn is_stray(pid: u32) -> bool {
    let own = std::process::id();
    let ancestors = std::iter::successors(parent_of(pid), |&parent| parent_of(parent));
    ancestors.into_iter().any(|ancestor| ancestor == own)
}

/// Returns the parent of a process while it exists.
fn parent_of(pid: u32) -> Option<u32> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    stat.rsplit_once(')')?.1.split_whitespace().nth(1)?.parse().ok().filter(|&parent| parent != 0)
}

fn namespaces() -> BTreeMap<String, BTreeSet<u32>> {
    let mut holders: BTreeMap<String, BTreeSet<u32>> = BTreeMap::new();
    for pid in pids().filter(|&pid| parent_if_alive(pid).is_some()) {
        for folder in ["ns", "fd"] {
            let links = links_in(&PathBuf::from(format!("/proc/{pid}/{folder}")));
            for name in links.into_iter().filter(|link| link.contains(":[") && is_namespace(link)) {
                holders.entry(name).or_default().insert(pid);
            }
        }
    }
    holders
}

fn links_in(folder: &Path) -> Vec<String> {
    let Ok(entries) = fs::read_dir(folder) else { return Vec::new() };
    entries
        .filter_map(|entry| Some(fs::read_link(entry.ok()?.path()).ok()?.to_str()?.to_owned()))
        .collect()
}

fn is_namespace(link: &str) -> bool {
    ["net:", "mnt:", "pid:", "user:"].iter().any(|kind| link.starts_with(kind))
}

/// Returns the tables of the machine's packet filter. Empty if this user may not read them, because
/// then the user could not have created any.
fn filters() -> BTreeSet<String> {
    let header = NetfilterHeader::new(NetfilterProtoFamily::Unspec, 0, 0);
    let ask = NfTablesMessage::GetTable(TableMessage { attributes: vec![] });
    let mut question = NetlinkMessage::from(NetfilterMessage::new(header, ask));
    question.header.flags = NLM_F_REQUEST | NLM_F_DUMP;
    question.finalize();
    let mut datagram = vec![0; question.buffer_len()];
    question.serialize(&mut datagram);
    let socket = Socket::new(NETLINK_NETFILTER).unwrap();
    socket.send_to(&datagram, &netlink_sys::SocketAddr::new(0, 0), 0).unwrap();
    let mut tables = BTreeSet::new();
    loop {
        let (answers, _) = socket.recv_from_full().unwrap();
        let mut rest = &answers[..];
        while !rest.is_empty() {
            let length = NetlinkBuffer::new_checked(rest).unwrap().length() as usize;
            let answer = NetlinkMessage::<NetfilterMessage>::deserialize(&rest[..length]).unwrap();
            let NetlinkPayload::InnerMessage(table) = answer.payload else { return tables };
            tables.insert(format!("{:?}", table.inner));
            rest = rest.get(length.next_multiple_of(4)..).unwrap_or_default();
        }
    }
}
