//! The placement of keys in one topology, computed by the store's own ring.
//!
//! A placement takes longer to compute than a whole run, and many runs and maps share a topology. So
//! each is computed once for all runs of the process, and never under a lock that other tests need.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use store::cluster::identity::{Identity, State};
use store::cluster::placement::Placement;
use store::cluster::topology::Topology;
use store::config::Config;
use store::replication::catch_up::Gap;

use crate::cluster::NODES;
use crate::node::Node;

/// The cache key of a gap: a node, the state of its directory, and the digests of the earlier
/// topologies in each of which the directory was complete.
type Past = (usize, State, Option<Vec<u64>>);

/// The placement of one topology as each member sees it.
pub(crate) struct Placements {
    config: Config,
    topology: Topology,
    of_nodes: [OnceLock<Placement>; NODES],
    /// Cache of the gaps computed so far.
    gaps: Mutex<BTreeMap<Past, Gap>>,
}

/// The number of topologies at which those that no run uses are evicted.
const CACHED: usize = 2_000;

/// Cache of the placements used so far, by the digest of their topology.
static KNOWN: Mutex<BTreeMap<u64, Arc<Placements>>> = Mutex::new(BTreeMap::new());

impl Placements {
    /// The placements of `topology`, which has the keyspaces of `config`.
    pub(crate) fn of(config: Config, topology: &Topology) -> Arc<Placements> {
        let digest = topology.digest();
        let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
        if known.len() >= CACHED {
            known.retain(|_, placements| Arc::strong_count(placements) > 1);
        }
        let placements = known.entry(digest).or_insert_with(|| {
            let (topology, of_nodes, gaps) = (topology.clone(), <_>::default(), Mutex::default());
            Arc::new(Placements { config, topology, of_nodes, gaps })
        });
        placements.clone()
    }

    /// The placement as the member `node` sees it.
    pub(crate) fn seen_by(&self, node: usize) -> &Placement {
        self.of_nodes[node].get_or_init(|| {
            let config = Config { node: Node::name(node).to_string(), ..self.config.clone() };
            Placement::with(&config, &self.topology).expect("simulated nodes have valid names")
        })
    }

    /// What the member `node` may lack if its directory has this `identity`.
    pub(crate) fn gap(&self, node: usize, identity: &Identity) -> Gap {
        let digests = |earlier: &[Topology]| earlier.iter().map(Topology::digest).collect();
        let past = (node, identity.state, identity.earlier().map(digests));
        let gaps = || self.gaps.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = gaps().get(&past) {
            return known.clone();
        }
        let gap = Gap::of(identity, self.seen_by(node));
        gaps().insert(past, gap.clone());
        gap
    }
}
