//! Deprecated names that keep programs written against commit f72168b compiling.
//!
//! `cargo ci semver` checks that none is missing. `ci/semver-exceptions.txt` lists the changes that
//! an alias cannot undo.

#![expect(non_upper_case_globals, reason = "constants replace renamed variants")]

use crate::client::command::Refused;
use crate::client::server::Limits;
use crate::cluster::ring::NodeId;
use crate::config::Level;
use crate::replication::anti_entropy::Nonsense;
use crate::replication::catch_up::CatchUp;
use crate::replication::coordinator::{Begun, DigestRead};
use crate::replication::merkle::HashCountMismatch;
use crate::replication::quorum::Tally;
use crate::replication::request::{Failure, Outcome};
use crate::replication::version::Nonce;

/// Declares each module under its former name, with its current items and those in braces.
macro_rules! moved {
    ($($name:ident in $($parent:ident)::+ $({ $($item:item)* })?,)*) => {$(
        #[doc(hidden)]
        #[deprecated = concat!("moved into `store", $("::", stringify!($parent),)+ "`")]
        pub mod $name {
            pub use crate::$($parent::)+$name::*;
            $($($item)*)?
        }
    )*};
}

// Enums and traits are renamed with `use`: a type alias can neither export variants nor name a trait.
moved! {
    anti_entropy in replication { pub use NotSettled as Restless; },
    catch_up in replication,
    command in client { pub use crate::config::Level; },
    coordinator in replication {
        #[deprecated = "use `store::replication::coordinator::DigestRead`"]
        pub type Glance = DigestRead;
    },
    engine in storage,
    gossip in peer {
        use std::sync::Arc;
        use std::time::Duration;

        #[deprecated = "use `store::Limits::gossip_every_ms`"]
        pub const TICK: Duration = Duration::from_millis(100);

        #[expect(deprecated, reason = "the interval was fixed")]
        pub async fn run(
            view: Arc<View>,
            peers: Arc<crate::peer::Peers>,
            rng: rand::rngs::ChaCha8Rng,
            stop: tokio_util::sync::CancellationToken,
        ) {
            crate::peer::gossip::run(TICK, view, peers, rng, stop).await;
        }
    },
    grace in peer,
    handoff in replication,
    hint in replication,
    layout in replication {
        #[deprecated = "use `store::replication::layout::hint_place`"]
        pub fn hint_sequence(owner: &str, stored: &bytes::Bytes) -> Option<u64> {
            hint_place(stored).and_then(|(name, sequence)| (name == owner).then_some(sequence))
        }
    },
    lsm in storage {
        pub use CompactionFilter as Reaper;
        #[deprecated = "use `store::storage::lsm::Completions`"]
        pub type Landed = Completions;
        #[deprecated = "use `store::storage::lsm::CompletionHandler`"]
        pub type Teller = CompletionHandler;
    },
    machine in node,
    membership in cluster,
    merkle in replication {
        #[deprecated = "use `store::replication::merkle::HashCountMismatch`"]
        pub type Uneven = HashCountMismatch;
    },
    placement in cluster {
        pub use crate::cluster::topology::DEFAULT_KEYSPACE;
        #[deprecated = "use `store::cluster::placement::KeyLocation`"]
        pub type Spot<'a> = KeyLocation<'a>;
    },
    quorum in replication,
    replica in replication,
    request in replication,
    resp in client,
    ring in cluster,
    server in client,
    settle in replication,
    stats in metrics,
    version in replication { pub use SiblingLimit as Crowd; },
}

/// Former items of [`crate::peer`], which re-exports them.
pub(crate) mod in_peer {
    #[doc(hidden)]
    #[deprecated = "use `Urgency`"]
    pub use crate::peer::Urgency as Haste;
}

impl Begun {
    #[doc(hidden)]
    #[deprecated = "use `Begun::DigestRead`"]
    pub const Glance: fn(DigestRead) -> Begun = Begun::DigestRead;

    #[doc(hidden)]
    #[deprecated = "use `has_queued_writes`"]
    pub fn has_left_writes(&self) -> bool {
        self.has_queued_writes()
    }

    #[doc(hidden)]
    #[deprecated = "use `answer_after_commit`"]
    pub fn look_after_lead(&mut self) -> Option<Result<Outcome, Failure>> {
        self.answer_after_commit()
    }
}

impl CatchUp {
    #[doc(hidden)]
    #[deprecated = "use `missing`"]
    pub fn owed<'a>(&'a self, primaries: &'a [NodeId]) -> impl Iterator<Item = &'a NodeId> {
        self.open_exchanges().filter(|node| primaries.contains(node))
    }
}

impl Limits {
    #[doc(hidden)]
    #[deprecated = "use `fitting_file_limit`"]
    pub fn with_room() -> Limits {
        Limits::fitting_file_limit()
    }
}

impl Nonce {
    #[doc(hidden)]
    #[deprecated = "use `single_write_epoch`"]
    pub fn epoch_of_its_own(self) -> u64 {
        self.single_write_epoch()
    }
}

impl Nonsense {
    #[doc(hidden)]
    #[deprecated = "use `Nonsense::HashCountMismatch`"]
    pub const Uneven: fn(HashCountMismatch) -> Nonsense = Nonsense::HashCountMismatch;
}

impl Refused {
    #[doc(hidden)]
    #[deprecated = "use `Refused::NoPassword`"]
    pub const NoPasswords: Refused = Refused::NoPassword;
}

impl Tally {
    /// Returns the number of answers needed if all replicas are in one ring and data centre.
    #[doc(hidden)]
    #[deprecated = "use `level`"]
    pub fn needed(&self) -> usize {
        match self.level() {
            Level::Count(count) => count.max(1),
            level => level.of(self.replicas().len()).unwrap_or(usize::MAX),
        }
    }
}

#[cfg(test)]
#[expect(deprecated, reason = "tests the deprecated names")]
mod tests {
    use std::time::Duration;

    use super::*;

    fn nodes() -> [NodeId; 3] {
        ["n1", "n2", "n3"].map(|name| NodeId::new(name).unwrap())
    }

    #[test]
    fn only_a_hint_of_the_given_owner_has_a_sequence() {
        assert_eq!(layout::hint_sequence("n1", &layout::hint("n1", 7)), Some(7));
        assert_eq!(layout::hint_sequence("n1", &layout::hint("n10", 7)), None);
        assert_eq!(layout::hint_sequence("n1", &layout::meta("n1")), None);
    }

    #[test]
    fn an_exchange_with_a_primary_is_owed_until_one_begins_after_the_deadline() {
        let (nodes, deadline) = (nodes(), Duration::from_secs(1));
        let replicas = nodes.clone().into();
        let gap = catch_up::Gap { is_behind: true, replicas, ..Default::default() };
        let mut catch_up = CatchUp::begin(gap, deadline);
        catch_up.exchanged(&nodes[0], deadline);
        catch_up.exchanged(&nodes[1], Duration::ZERO);
        assert_eq!(catch_up.owed(&nodes[..2]).collect::<Vec<_>>(), [&nodes[1]]);
    }

    #[test]
    fn a_tally_needs_the_requested_number_of_answers_and_at_least_one() {
        let levels = [Level::Count(0), Level::Count(4), Level::Quorum];
        let needed = levels.map(|level| quorum::WriteQuorum::new(nodes(), level).tally().needed());
        assert_eq!(needed, [1, 4, 2]);
    }

    #[test]
    fn renamed_variants_keep_their_former_names() {
        assert!(matches!(Refused::NoPassword, Refused::NoPasswords));
        let error = Nonsense::Uneven(merkle::Uneven { asked: 1, got: 2 });
        assert!(matches!(error, Nonsense::HashCountMismatch(_)));
        let _: fn(coordinator::Glance) -> Begun = Begun::Glance;
    }
}
