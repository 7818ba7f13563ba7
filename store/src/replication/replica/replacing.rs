//! Replaces the placement of keys while the node works, when members or weights change.
//!
//! The Merkle trees are rearranged meanwhile, and no write may change them. To keep that short, the
//! records that are needed are read before. A bucket is read again only if it was written to since, as
//! its hash then tells.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, MutexGuard};

use super::trees::{Shares, Trees};
use super::walk::Walk;
use super::{Flight, Replica, ReplicaError, STRIPES};
use crate::cluster::placement::{Home, KeyspaceId, Placement, TreeId};
use crate::cluster::ring::Token;
use crate::replication::catch_up::CatchUp;
use crate::replication::merkle::{Bucket, hash_pair};

/// How the next trees divide the buckets that contain a virtual node: about a hundredth of all.
#[derive(Default)]
pub struct ReadAhead(BTreeMap<(KeyspaceId, Bucket), Known>);

/// A bucket as it was read.
struct Known {
    /// What each of the next trees gets.
    shares: Shares,
    /// The trees that have had the records until now.
    trees: BTreeSet<TreeId>,
}

impl Replica {
    /// Reads the records that are needed to [use](Replica::replace_placement) `next`.
    ///
    /// # Errors
    ///
    /// If a record cannot be read.
    pub fn read_ahead(&self, next: &Placement) -> Result<ReadAhead, ReplicaError> {
        let placement = self.placement.now();
        let (current, mut ahead) = (self.trees(), BTreeMap::new());
        for home in Trees::kept_keyspaces(&placement, next) {
            for bucket in Trees::cuts([&placement, next]) {
                let tokens = placement.tokens().filter(|token| Bucket::at(*token) == bucket);
                let tokens = tokens.chain([bucket.end()]);
                let trees = tokens.map(|token| placement.home_at(home.keyspace_id, token).tree);
                let trees = trees.collect();
                // A scan of an empty bucket would read the records after it, which may be large.
                let shares = match current.hash_at(bucket, &trees) {
                    0 => Shares::new(),
                    _ => self.shares(&[], next, home, bucket)?,
                };
                ahead.insert((home.keyspace_id, bucket), Known { shares, trees });
            }
        }
        Ok(ReadAhead(ahead))
    }

    /// Uses `next` from now on. Until `catch_up` is complete, reads of keys that this node may lack
    /// are refused. Requests wait meanwhile, so the records should have been read `ahead`.
    ///
    /// # Errors
    ///
    /// If a record cannot be read; then nothing has changed.
    pub fn replace_placement(
        &self,
        next: Arc<Placement>,
        catch_up: CatchUp,
        mut ahead: ReadAhead,
    ) -> Result<(), ReplicaError> {
        let before = self.shared.trees.load_full();
        let stripes: Vec<MutexGuard<'_, Vec<Flight>>> =
            (0..STRIPES).map(|number| self.shared.stripe(number)).collect();
        let shares = |home: &Home, bucket| {
            let known = ahead.0.remove(&(home.keyspace_id, bucket));
            match known.filter(|known| before.hash_at(bucket, &known.trees) == known.hash()) {
                Some(known) => Ok(known.shares),
                None => self.shares(&stripes, &next, home, bucket),
            }
        };
        let trees = before.after(next.clone(), shares)?;
        self.catch_up_with(catch_up, || {
            self.shared.trees.store(Arc::new(trees));
            // A change of keyspaces discards tombstones without reaping.
            self.fallback_actors.store(Arc::default());
            self.placement.replace(next);
        });
        Ok(())
    }

    /// Divides a bucket between the trees of `next`: the records that the current trees include, if the
    /// `stripes` with the writes in flight are locked.
    fn shares(
        &self,
        stripes: &[MutexGuard<'_, Vec<Flight>>],
        next: &Placement,
        home: &Home,
        bucket: Bucket,
    ) -> Result<Shares, ReplicaError> {
        let mut digests = BTreeMap::new();
        let mut walk = Walk::over(&*self.shared.engine, &home.keyspace, &(bucket..=bucket), None);
        while let Some(page) = walk.next()? {
            let digest = |(key, record): (bytes::Bytes, bytes::Bytes)| {
                (Token::of(&key), xxhash_rust::xxh3::xxh3_64(&record))
            };
            digests.extend(page.into_iter().map(digest));
        }
        let flights = stripes.iter().flat_map(|stripe| stripe.iter());
        let is_here = |flight: &&Flight| {
            let keyspace_of = crate::replication::layout::keyspace_of(&flight.place);
            Bucket::at(flight.token) == bucket && keyspace_of == Some(&*home.keyspace)
        };
        for flight in flights.filter(is_here) {
            match flight.noted {
                Some(noted) => digests.insert(flight.token, noted),
                None => digests.remove(&flight.token),
            };
        }
        let mut shares = Shares::new();
        for (token, digest) in digests {
            let tree = next.home_at(home.keyspace_id, token).tree;
            *shares.entry(tree).or_default() ^= hash_pair(token, digest);
        }
        Ok(shares)
    }
}

impl Known {
    /// The hash of the whole bucket.
    fn hash(&self) -> u64 {
        self.shares.values().fold(0, |all, hash| all ^ hash)
    }
}
