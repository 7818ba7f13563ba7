//! The configuration files of a local cluster: written by its first start, and read by later ones.

use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use itertools::Itertools;
use store::cluster::keyspaces::{self, Keyspaces};
use store::config::Level;
use store::{Config, Keyspace, Member};

use super::UpArguments;
use crate::Failure;
use crate::node_config::NodeIdentity;

const DEFAULT_NODES: u16 = 3;
const FIRST_PORT: u16 = 7001;
const PEER_PORT_OFFSET: u16 = 100;

/// The validated configuration file of one node.
pub(super) struct NodeFile {
    pub(super) path: PathBuf,
    config: Config,
    /// The node's own entry in `members`.
    pub(super) member: Member,
    /// Whether this start has written the file, and so creates the cluster.
    pub(super) is_new: bool,
}

impl NodeFile {
    fn new(path: PathBuf, config: Config) -> Result<NodeFile> {
        store::node::check(&config)?;
        let member = config.members.iter().find(|it| it.node == config.node);
        let member = member.expect("the file was validated").clone();
        Ok(NodeFile { path, config, member, is_new: false })
    }

    pub(super) fn log(&self) -> PathBuf {
        self.path.with_extension("log")
    }

    fn check_ports(&self, advice: &str) -> Result<()> {
        let (Member { node, client, peer, .. }, listen) = (&self.member, self.config.listen);
        for address in [listen.client.unwrap_or(*client), listen.peer.unwrap_or(*peer)] {
            if let Err(error) = TcpListener::bind(address) {
                bail!("{node} cannot listen on {address}: {error}. {advice}");
            }
        }
        Ok(())
    }

    /// Refuses a directory that was moved or copied, whose nodes would use the old place.
    fn check_data(&self) -> Result<()> {
        let (default_data, data) = (self.path.with_extension(""), &self.config.data);
        ensure!(
            !default_data.is_dir() || default_data.canonicalize().ok() == data.canonicalize().ok(),
            "{} has `data: {}`, but there is data in {}. If the cluster was moved, correct its files",
            self.path.display(),
            data.display(),
            default_data.display()
        );
        Ok(())
    }
}

/// Returns the files of the cluster. Writes nothing unless the options are valid and the ports free.
pub(super) fn prepare(arguments: &UpArguments) -> Result<Vec<NodeFile>, Failure> {
    let mut files = Vec::new();
    for path in existing_paths(&arguments.dir) {
        let file = NodeFile::new(path.clone(), NodeIdentity::default().read_config(&path)?);
        files.push(file.with_context(|| path.display().to_string()).map_err(Failure::usage)?);
    }
    if files.is_empty() {
        return create(arguments).map_err(Failure::usage);
    }
    check_existing(&files, arguments).map_err(Failure::usage)?;
    Ok(files)
}

/// The files `n1.yaml`, `n2.yaml` and so on, which may have gaps.
fn existing_paths(directory: &Path) -> Vec<PathBuf> {
    let number = |path: &Path| -> Option<u32> {
        path.file_name()?.to_str()?.strip_prefix('n')?.strip_suffix(".yaml")?.parse().ok()
    };
    let paths = fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
    paths.filter(|it| number(it).is_some()).sorted_by_key(|it| number(it)).collect()
}

fn create(arguments: &UpArguments) -> Result<Vec<NodeFile>> {
    let (mut files, mut texts) = (Vec::new(), Vec::new());
    for number in 1..=arguments.nodes.unwrap_or(DEFAULT_NODES) {
        let text = render(arguments, number)?;
        let file =
            NodeFile::new(arguments.dir.join(format!("n{number}.yaml")), yaml::parse(&text)?);
        let file = file.context("--nodes, --policy, -n, -r and -w do not fit together")?;
        file.check_ports("Choose other ports with --port")?;
        files.push(NodeFile { is_new: true, ..file });
        texts.push(text);
    }
    for (file, text) in files.iter().zip(texts) {
        let written = fs::create_dir_all(&arguments.dir).and_then(|()| fs::write(&file.path, text));
        if written.is_err() {
            // The next start would take some of the files, or a part of one, for the cluster.
            for file in &files {
                let _ = fs::remove_file(&file.path);
            }
        }
        written.with_context(|| format!("failed to write {}", file.path.display()))?;
    }
    Ok(files)
}

fn render(arguments: &UpArguments, number: u16) -> Result<String> {
    let (nodes, port) =
        (arguments.nodes.unwrap_or(DEFAULT_NODES), arguments.port.unwrap_or(FIRST_PORT));
    let mut members = (1..=nodes).zip(port..).map(|(number, client)| {
        let peer = client + PEER_PORT_OFFSET;
        format!("  - {{ node: n{number}, client: 127.0.0.1:{client}, peer: 127.0.0.1:{peer} }}")
    });
    let data = std::path::absolute(arguments.dir.join(format!("n{number}")))?;
    let policy = arguments.policy.as_deref().unwrap_or("consensus");
    let n = arguments.n.unwrap_or(nodes.min(DEFAULT_NODES).into());
    let [r, w] = [arguments.r, arguments.w].map(|it| it.unwrap_or(Level::Quorum));
    Ok(format!(
        "cluster: local\nnode: n{number}\ndata: {}\nmembers:\n{}\n\
         default: {{ policy: {policy}, n: {n}, r: {r}, w: {w} }}\n",
        serde_json::to_string(&data)?,
        members.join("\n")
    ))
}

/// The default keyspace with which the cluster will run. Its files lack the changes that were made online.
fn default_keyspace(files: &[NodeFile]) -> Keyspace {
    let chosen = files.iter().rev().map(|NodeFile { config, .. }| {
        // The node reports an unreadable identity itself.
        let disk = store::Machine::default().disk;
        let identity = store::migration::read_identity(disk, &config.data).ok().flatten();
        let epoch = identity.as_ref().map(|it| it.map.as_ref().map_or(0, |map| map.epoch));
        let stored = identity.and_then(|it| it.keyspaces);
        let keyspaces = keyspaces::choose(&Keyspaces::of(config), stored.as_ref(), &[]).current;
        (epoch, keyspaces.applied_to(config).default_keyspace())
    });
    chosen.max_by_key(|(epoch, _)| *epoch).expect("a cluster has a node").1
}

fn check_existing(files: &[NodeFile], arguments: &UpArguments) -> Result<()> {
    let port = files[0].member.client.port();
    let Keyspace { policy, n, r, w, .. } = default_keyspace(files);
    let matches_options = arguments.nodes.is_none_or(|it| usize::from(it) == files.len())
        && arguments.port.is_none_or(|it| it == port)
        && arguments.policy.as_ref().is_none_or(|it| *it == policy.to_string())
        && arguments.n.is_none_or(|it| it == n)
        && arguments.r.is_none_or(|it| it.of(n) == r.of(n))
        && arguments.w.is_none_or(|it| it.of(n) == w.of(n));
    ensure!(
        matches_options,
        "{} has a cluster with other settings: --nodes {} --port {port} --policy {policy} -n {n} -r {r} -w {w}. \
         Leave the options out to start it, or choose another --dir for a new one",
        arguments.dir.display(),
        files.len()
    );
    let advice = "If the node is running already, stop it; otherwise change the port in all files";
    files.iter().try_for_each(|file| file.check_data().and_then(|()| file.check_ports(advice)))
}
