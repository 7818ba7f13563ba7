//! Machines for tests: one for the harness, and hosts on its bridge.
//!
//! ```text
//! control 10.77.0.254 ── bridge ─┬─ host 1  10.77.0.1, sshd at port 2222
//!                                └─ host 2  10.77.0.2 …
//! ```
//!
//! Each is a network namespace without a name, which ends with the test. They share the file system,
//! but each host has a home directory of its own.

use std::fs::{self, File};
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use nix::sched::{CloneFlags, setns};
use nix::unistd::Pid;
use sandbox::isolation::fork_setup;
use sandbox::isolation::namespaces::new_network;
use tempfile::TempDir;

use crate::require;
use crate::runner::skip;
pub(crate) use crate::workspace::SCHISM;
const SSHD: &str = "/usr/sbin/sshd";
const DEADLINE: Duration = Duration::from_mins(3);

/// The directory of this build in the cache of a host.
pub(crate) static BUILD: LazyLock<String> = LazyLock::new(|| {
    let hash = xxhash_rust::xxh3::xxh3_128(&fs::read(SCHISM).unwrap());
    format!("{}-{hash:032x}", env!("CARGO_PKG_VERSION"))
});

pub(crate) struct Lab {
    pub(crate) control: Machine,
    pub(crate) hosts: Vec<Host>,
    scratch: TempDir,
}

/// A network namespace.
pub(crate) struct Machine(OwnedFd);

pub(crate) struct Host {
    pub(crate) machine: Machine,
    pub(crate) address: String,
    /// The cache directory of schism.
    pub(crate) cache: PathBuf,
    sshd: Child,
}

/// Waits until `look` returns `Ok`, and panics with its last error at the deadline.
pub(crate) fn eventually<T>(mut look: impl FnMut() -> Result<T, String>) -> T {
    let deadline = Instant::now() + DEADLINE;
    loop {
        match look() {
            Ok(found) => return found,
            Err(seen) => assert!(Instant::now() < deadline, "after {DEADLINE:?}: {seen}"),
        }
        std::thread::sleep(Duration::from_millis(20));
    }
}

impl Lab {
    /// Returns a lab whose hosts have this build in their caches, or skips the test.
    pub(crate) fn with_hosts(count: usize) -> Lab {
        let Ok(control) = new_network().map(Machine) else {
            skip("creating hosts needs root and network namespaces")
        };
        require::programs(&[SSHD, "ssh", "ip", "nft"]);
        let mut lab = Lab { control, hosts: Vec::new(), scratch: tempfile::tempdir().unwrap() };
        let key = lab.path("key").display().to_string();
        lab.control.run(&["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", &key]);
        let client = format!(
            "IdentityFile {key}\nIdentitiesOnly yes\nUser root\nPort 2222\nStrictHostKeyChecking no\n\
             UserKnownHostsFile /dev/null\nLogLevel ERROR\nKexAlgorithms curve25519-sha256\n"
        );
        fs::write(lab.path("ssh_config"), client).unwrap();
        fs::create_dir_all("/run/sshd").unwrap();
        lab.control.ip("link set lo up; link add lab type bridge; link set lab up");
        lab.control.ip("address add 10.77.0.254/24 dev lab");
        lab.hosts = (1..=count).map(|number| lab.host(number, &key)).collect();
        lab
    }

    fn host(&self, number: usize, key: &str) -> Host {
        let (machine, address) = (Machine(new_network().unwrap()), format!("10.77.0.{number}"));
        let (cable, far_end) = (format!("cable{number}"), machine.path());
        self.control.ip(&format!("link add {cable} type veth peer name eth0 netns {far_end}"));
        self.control.ip(&format!("link set {cable} master lab up"));
        machine.ip(&format!("link set lo up; address add {address}/24 dev eth0; link set eth0 up"));
        // A space and a quote, which no shell may see.
        let home = self.path(&format!("host's home {number}"));
        let cache = home.join(".cache/schism");
        fs::create_dir_all(cache.join(&*BUILD)).unwrap();
        std::os::unix::fs::symlink(SCHISM, cache.join(&*BUILD).join("schism")).unwrap();
        let (config, path) = (home.join("sshd_config"), std::env::var("PATH").unwrap());
        let text = format!(
            "ListenAddress {address}:2222\nHostKey {key}\nAuthorizedKeysFile {key}.pub\nStrictModes no\n\
             PidFile none\nSetEnv \"HOME={}\" \"PATH={path}\"\n",
            home.display()
        );
        fs::write(&config, text).unwrap();
        let mut sshd = machine.command(SSHD);
        sshd.args(["-D", "-e", "-f"]).arg(config).stderr(File::create(home.join("log")).unwrap());
        let sshd = sshd.spawn().unwrap();
        let greeted = || std::net::TcpStream::connect((address.as_str(), 2222));
        self.control.inside(|| eventually(|| greeted().map_err(|error| format!("sshd: {error}"))));
        Host { machine, address, cache, sshd }
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.scratch.path().join(name)
    }

    /// Returns how a suite names host `number`, with more options for `ssh`.
    pub(crate) fn via_ssh(&self, number: usize, options: &str) -> String {
        let (address, config) = (&self.hosts[number - 1].address, self.path("ssh_config"));
        format!("{{ via: 'ssh://{address}', options: [-F, '{}', {options}] }}", config.display())
    }

    /// Returns all hosts as a suite names them.
    pub(crate) fn all_by_ssh(&self) -> Vec<String> {
        (1..=self.hosts.len()).map(|number| self.via_ssh(number, "")).collect()
    }

    /// Starts a run of `suite` with its nodes on `hosts`.
    pub(crate) fn start(&self, suite: &str, hosts: &[String]) -> Child {
        let hosts = (1..).zip(hosts).map(|(number, host)| format!("n{number}: {host}"));
        let hosts =
            format!("\ncluster:\n  hosts: {{ {} }}\n", hosts.collect::<Vec<_>>().join(", "));
        fs::write(self.path("suite.yaml"), suite.replace("\ncluster:\n", &hosts)).unwrap();
        let mut command = self.control.command(SCHISM);
        command.args(["run", "suite.yaml", "--seed", "1"]).current_dir(self.scratch.path());
        let printed = File::create(self.path("printed")).unwrap();
        command.stdout(printed.try_clone().unwrap()).stderr(printed).spawn().unwrap()
    }

    /// Runs `suite` on `hosts`. Returns exit code and output, once nothing is left on any host.
    pub(crate) fn run(&self, suite: &str, hosts: &[String]) -> (Option<i32>, String) {
        self.finish(self.start(suite, hosts))
    }

    /// Waits for the end of a run. Returns exit code and output, once nothing is left on any host.
    pub(crate) fn finish(&self, mut run: Child) -> (Option<i32>, String) {
        let status = eventually(|| run.try_wait().unwrap().ok_or_else(|| self.printed()));
        self.await_nothing_left();
        (status.code(), self.printed())
    }

    /// Returns what the last run has printed so far.
    pub(crate) fn printed(&self) -> String {
        fs::read_to_string(self.path("printed")).unwrap()
    }

    /// Waits until no host has a process, a table or a file of a run, and no `ssh` is left.
    fn await_nothing_left(&self) {
        eventually(|| {
            let local = self.control.processes().into_iter().map(|(_, command)| command);
            let left: Vec<String> =
                self.hosts.iter().flat_map(Host::leftovers).chain(local).collect();
            if left.is_empty() { Ok(()) } else { Err(format!("left behind: {left:#?}")) }
        });
    }
}

impl Host {
    /// Returns the processes that `sshd` has started, with their command lines.
    pub(crate) fn processes(&self) -> Vec<(Pid, String)> {
        let mut all = self.machine.processes();
        all.retain(|(id, _)| id.as_raw().cast_unsigned() != self.sshd.id());
        all
    }

    fn leftovers(&self) -> Vec<String> {
        // If only the connection has died, `sshd` keeps its session until TCP gives up.
        let processes = self.processes().into_iter().map(|(_, command)| command);
        let processes = processes.filter(|command| !command.starts_with("sshd"));
        let tables = self.machine.run(&["nft", "list", "tables"]);
        let tables = tables.lines().filter(|it| it.contains("schism")).map(str::to_owned);
        let is_kept = |path: &PathBuf| path.ends_with(&*BUILD);
        let files = entries(&self.cache).into_iter().filter(|path| !is_kept(path));
        processes.chain(tables).chain(files.map(|path| path.display().to_string())).collect()
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        // All processes in this namespace descend from this test.
        for (id, _) in self.machine.processes() {
            let _ = nix::sys::signal::kill(id, nix::sys::signal::Signal::SIGKILL);
        }
        let _ = self.sshd.wait();
    }
}

impl Machine {
    /// Returns a command that runs on this machine, and dies with the thread of the test.
    pub(crate) fn command(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        fork_setup::prepare(&mut command, Some(self.0.try_clone().unwrap()));
        command.stdin(Stdio::null());
        command
    }

    /// Runs a command that must succeed, and returns its output.
    pub(crate) fn run(&self, words: &[&str]) -> String {
        let output = self.command(words[0]).args(&words[1..]).output().unwrap();
        assert!(output.status.success(), "{words:?}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }

    /// Runs `ip` for each part between semicolons.
    pub(crate) fn ip(&self, commands: &str) {
        for command in commands.split(';') {
            self.run(&["ip"].into_iter().chain(command.split_whitespace()).collect::<Vec<_>>());
        }
    }

    /// Calls `work` on a thread that is on this machine.
    pub(crate) fn inside<T: Send>(&self, work: impl FnOnce() -> T + Send) -> T {
        let entered = || setns(&self.0, CloneFlags::CLONE_NEWNET).map(|()| work()).unwrap();
        std::thread::scope(|scope| scope.spawn(entered).join().unwrap())
    }

    /// Returns the path by which other programs can enter this machine.
    pub(crate) fn path(&self) -> String {
        format!("/proc/{}/fd/{}", std::process::id(), self.0.as_raw_fd())
    }

    /// Returns the living processes of this machine, with their command lines.
    pub(crate) fn processes(&self) -> Vec<(Pid, String)> {
        let own = fs::metadata(self.path()).unwrap().ino();
        let found = entries(Path::new("/proc")).into_iter().filter_map(|process| {
            let id = Pid::from_raw(process.file_name()?.to_str()?.parse().ok()?);
            (fs::metadata(process.join("ns/net")).ok()?.ino() == own).then_some(())?;
            Some((id, fs::read_to_string(process.join("cmdline")).ok()?.replace('\0', " ")))
        });
        found.collect()
    }
}

pub(crate) fn entries(directory: &Path) -> Vec<PathBuf> {
    fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
}
