//! Directories whose identity has the names of their keyspaces, and no policies.
//!
//! Only the node's file says what their records mean. Their releases also stored records of another policy
//! if the files of the nodes differed, and such records must not prevent a start.

use std::collections::BTreeSet;

use crate::cluster::identity::Identity;
use crate::cluster::keyspaces::Keyspaces;
use crate::cluster::placement::Placement;
use crate::cluster::topology::Topology;
use crate::replication::keyspace_scan::pages;
use crate::replication::replica::ReplicaError;
use crate::storage::lsm::Lsm;

/// Whether `identity` has no policies, and its records show that it ran with the `chosen` keyspaces of
/// `placement`. If so, a mismatch is the fault of the record, and not a mistake in the file.
pub(crate) fn confirms_keyspaces(
    identity: &Identity,
    chosen: &Keyspaces,
    engine: &Lsm,
    placement: &Placement,
) -> Result<bool, ReplicaError> {
    let has_same_names =
        |it: &Topology| it.keyspaces.keys().eq(chosen.iter().map(|(name, _)| name));
    Ok(identity.keyspaces.is_none()
        && identity.topologies.last().is_some_and(has_same_names)
        && has_records_of_each_policy(engine, placement)?)
}

/// Whether each keyspace with records has some of its configured policy.
fn has_records_of_each_policy(engine: &Lsm, placement: &Placement) -> Result<bool, ReplicaError> {
    let (mut matching, mut others) = (BTreeSet::new(), BTreeSet::new());
    for page in pages(engine, placement) {
        for stored in page?.into_iter().filter(|it| it.is_in_its_keyspace) {
            let keyspaces = if stored.matches { &mut matching } else { &mut others };
            keyspaces.insert(stored.keyspace);
        }
    }
    Ok(others.is_subset(&matching))
}
