//! `schism store keyspace`: lists, adds, alters and drops the keyspaces of a running cluster.

use anyhow::{Context, Result, bail, ensure};
use clap::{Args, Subcommand};
use resp::{Endpoint, Reply};
use serde::Serialize;
use store::Level;
use store::cluster::keyspaces::Keyspaces;
use store::cluster::topology::DEFAULT_KEYSPACE;

use crate::Failure;
use crate::access::ServerArguments;
use crate::members::{WaitOption, request_change, run, send_request};

#[derive(Debug, Subcommand)]
pub(crate) enum KeyspaceCommand {
    /// Print the keyspaces of the cluster as lines of a configuration file
    List {
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Add a keyspace; no key with its prefix may have a value yet
    #[command(mut_arg("policy", |it| it.required(true)), mut_arg("n", |it| it.required(true)))]
    #[command(mut_arg("r", |it| it.default_value("QUORUM")), mut_arg("w", |it| it.default_value("QUORUM")))]
    Add {
        #[command(flatten)]
        target: KeyspaceArguments,
        #[command(flatten)]
        settings: KeyspaceSettings,
    },
    /// Change settings of a keyspace; with values, its policy only from register or lww to consensus
    Alter {
        #[command(flatten)]
        target: KeyspaceArguments,
        #[command(flatten)]
        settings: KeyspaceSettings,
    },
    /// Drop a keyspace; keys with its prefix then belong to `default`
    Drop {
        #[command(flatten)]
        target: KeyspaceArguments,
        /// Delete its values; without this it must be empty
        #[arg(long)]
        accept_loss: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct KeyspaceArguments {
    #[command(flatten)]
    server: ServerArguments,
    /// Name of the keyspace: the part of its keys before the first colon, or `default`
    name: String,
    #[command(flatten)]
    wait: WaitOption,
}

#[derive(Debug, Args, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct KeyspaceSettings {
    /// Conflict resolution policy
    #[arg(long, value_parser = ["register", "siblings", "lww", "consensus"])]
    policy: Option<String>,
    /// Replicas of each key in each data centre
    #[arg(short, long, value_name = "COUNT")]
    n: Option<usize>,
    /// Replies that a read waits for: a number, or a level such as QUORUM
    #[arg(short, long, value_name = "LEVEL")]
    r: Option<Level>,
    /// Acknowledgements that a write waits for
    #[arg(short, long, value_name = "LEVEL")]
    w: Option<Level>,
    /// Whether fallback replicas count in quorums
    #[arg(long, value_parser = ["strict", "sloppy"])]
    quorum: Option<String>,
    /// How siblings are versioned
    #[arg(long, value_parser = ["dotted", "server-vector"])]
    causality: Option<String>,
    /// Maximum number of entries in a server vector
    #[arg(long, value_name = "COUNT")]
    vector_limit: Option<usize>,
    /// Maximum number of siblings of a key
    #[arg(long, value_name = "COUNT")]
    max_siblings: Option<usize>,
}

impl KeyspaceSettings {
    /// Returns the settings that were given, as YAML.
    fn to_yaml(&self) -> Result<String> {
        let mut fields: serde_yaml::Mapping = serde_yaml::from_value(serde_yaml::to_value(self)?)?;
        fields.retain(|_, value| !value.is_null());
        Ok(serde_yaml::to_string(&fields)?)
    }
}

pub(crate) fn keyspace(command: &KeyspaceCommand) -> Result<u8, Failure> {
    run(async {
        let (verb, target, last) = match command {
            KeyspaceCommand::List { server } => {
                return as_configuration(&fetch(&server.endpoint()?).await?);
            }
            KeyspaceCommand::Add { target, settings } => {
                ("ADD-KEYSPACE", target, Some(settings.to_yaml()?))
            }
            KeyspaceCommand::Alter { target, settings } => {
                ("ALTER-KEYSPACE", target, Some(settings.to_yaml()?))
            }
            KeyspaceCommand::Drop { target, accept_loss } => {
                ("DROP-KEYSPACE", target, accept_loss.then(|| "ACCEPT-LOSS".to_owned()))
            }
        };
        let KeyspaceArguments { server, name, wait } = target;
        let server = &server.endpoint()?;
        let before = fetch(server).await?;
        let request: Vec<&str> = [verb, name].into_iter().chain(last.as_deref()).collect();
        let result = request_change(server, &request, wait).await?;
        ensure!(
            wait.no_wait || fetch(server).await?.get(name) != before.get(name),
            "the change was cancelled"
        );
        Ok(result)
    })
}

async fn fetch(server: &Endpoint) -> Result<Keyspaces> {
    let Reply::Bulk(text) = send_request(server, &["KV.KEYSPACES"]).await? else {
        bail!("KV.KEYSPACES did not return a string")
    };
    yaml::parse(&text).context("KV.KEYSPACES did not return keyspaces")
}

fn as_configuration(keyspaces: &Keyspaces) -> Result<String> {
    let default = keyspaces.get(DEFAULT_KEYSPACE).context("there is no default keyspace")?;
    let mut lines = vec![format!("default: {default}\n")];
    for (name, settings) in keyspaces.iter().filter(|(name, _)| *name != DEFAULT_KEYSPACE) {
        lines.push(format!("  {}: {settings}\n", serde_yaml::to_string(name)?.trim_end()));
    }
    if lines.len() > 1 {
        lines.insert(1, "keyspaces:\n".to_owned());
    }
    Ok(lines.concat())
}
