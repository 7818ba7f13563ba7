//! The options of `schism bench` that override the replica count (N), quorums (R, W) and conflict policy of a
//! *keyspace*: the keys with one prefix in the bundled store, which share these settings.

use anyhow::{Result, anyhow, bail, ensure};
use clap::Args;
use plan::suite::{Suite, validate_cluster};

use plan::words::parse_variant;
use settings::{Keyspace, Level, Policy};

/// The keyspace settings on the command line.
#[derive(Clone, Debug, Default, PartialEq, Args)]
#[command(next_help_heading = "Replication (overrides the keyspace of the bundled store)")]
pub(super) struct Replication {
    /// Conflict resolution policy: register, lww, siblings or consensus
    #[arg(long, value_parser = parse_variant::<Policy>)]
    policy: Option<Policy>,
    /// Replicas of each key; a smaller cluster grows to this size, and R and W default to a majority
    #[arg(short, long, value_name = "COUNT")]
    n: Option<usize>,
    /// Replies that a read waits for: a number, or a level such as ALL
    #[arg(short, long, value_name = "LEVEL")]
    r: Option<Level>,
    /// Acknowledgements that a write waits for
    #[arg(short, long, value_name = "LEVEL")]
    w: Option<Level>,
}

impl Replication {
    /// Applies the options to the keyspace `name` of `suite`. `is_external` means that the servers are already running.
    pub(super) fn apply(&self, suite: &mut Suite, name: &str, is_external: bool) -> Result<()> {
        if *self == Replication::default() {
            return Ok(());
        }
        let cluster = &mut suite.cluster;
        ensure!(
            cluster.uses_keyspaces(),
            "-n, -r, -w and --policy need the bundled store, not {}",
            cluster.target_name()
        );
        // We cannot reconfigure running servers. `--policy siblings` is still allowed, because it tells our clients
        // that the keyspace keeps concurrent versions of a key (*siblings*), which need their own commands.
        let only_siblings =
            Replication { policy: Some(Policy::Siblings), ..Replication::default() };
        if is_external && *self != only_siblings {
            bail!(
                "-n, -r, -w and --policy cannot change the servers at --address: choose one of their \
                 keyspaces with --keyspace, and add `--policy siblings` if it has that policy"
            );
        }
        cluster.nodes = cluster.nodes.max(self.n.unwrap_or(0));
        let keyspace = cluster.keyspaces.entry(name.to_owned()).or_default();
        *keyspace = self.applied_to(keyspace);
        let settings = keyspace.to_string();
        validate_cluster(suite)
            .map_err(|error| anyhow!("cannot benchmark {settings}: {}", error.message))
    }

    fn applied_to(&self, original: &Keyspace) -> Keyspace {
        let policy = self.policy.unwrap_or(original.policy);
        let majority = self.n.map(|n| Level::Count(n / 2 + 1));
        Keyspace {
            policy,
            n: self.n.unwrap_or(original.n),
            r: self.r.or(majority).unwrap_or(original.r),
            w: self.w.or(majority).unwrap_or(original.w),
            quorum: original.quorum, // Whether quorums are strict or sloppy.
            // The other settings depend on the policy, so they return to their defaults if the policy changes.
            ..if policy == original.policy { original.clone() } else { Keyspace::default() }
        }
    }
}
