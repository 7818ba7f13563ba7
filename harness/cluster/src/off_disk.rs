//! Builds the error messages for a server that keeps data outside its data directory. Disk faults affect only that
//! directory, so a server that *recovers from* another file, by reading it after a restart, would pass them untested.

use anyhow::Result;

use super::Cluster;

const REMEDY: &str =
    "keep the server's data in {{data}}, or in an image set `volume` to its directory";

/// Returns the message for a node that read such a file only after its disk fault had healed. That happens if a node
/// loads its data on demand, or has no health check and so counts as ready before it has loaded its data.
pub fn find_late_outside_read(cluster: &mut Cluster) -> Result<Option<String>> {
    for node in cluster.watched_disks.clone() {
        if let Some(file) = cluster.disk(&node)?.locate_data()?.recovered_from {
            return Ok(Some(describe_outside_read(cluster, &node, &file)));
        }
    }
    Ok(None)
}

/// Returns the message for a `node` that has recovered from a `file` outside its disk.
pub fn describe_outside_read(cluster: &mut Cluster, node: &str, file: &str) -> String {
    let remedy = remedy(cluster, node, Some(file));
    format!(
        "{node} recovered from {file}, which disk faults do not reach; {remedy}. \
         If it holds no data, list it in the target's `files`"
    )
}

/// Returns advice on moving the data of `node` into its data directory. `missed` is a file known to be outside it.
pub fn remedy(cluster: &mut Cluster, node: &str, missed: Option<&str>) -> String {
    let specific = missed.and_then(|file| cluster.local_instance(node).ok()?.remedy_for(file));
    specific.unwrap_or_else(|| REMEDY.to_owned())
}
