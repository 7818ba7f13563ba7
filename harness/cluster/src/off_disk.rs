//! Describes data that a node keeps outside its disk, where disk faults do not reach it.

use anyhow::Result;

use super::Cluster;

const REMEDY: &str =
    "keep the server's data in {{data}}, or in an image set `volume` to its directory";

/// Describes a node that has read back a file outside its disk only after its fault had ended. A node without a health
/// check counts as ready before it has loaded its data, and others load it on demand.
pub fn find_late_recovery(cluster: &mut Cluster) -> Result<Option<String>> {
    for node in cluster.watched_disks.clone() {
        if let Some(file) = cluster.disk(&node)?.locate_data()?.recovered_from {
            return Ok(Some(describe_recovery(cluster, &node, &file)));
        }
    }
    Ok(None)
}

/// Returns the message for a `node` that has recovered from a `file` outside its disk.
pub fn describe_recovery(cluster: &mut Cluster, node: &str, file: &str) -> String {
    let remedy = remedy(cluster, node, Some(file));
    format!(
        "{node} recovered from {file}, which disk faults do not reach; {remedy}. \
         If it holds no data, list it in the target's `files`"
    )
}

/// Returns advice on how to put the data of `node`, or the `missed` file, on its disk.
pub fn remedy(cluster: &mut Cluster, node: &str, missed: Option<&str>) -> String {
    let specific = missed.and_then(|file| cluster.local_instance(node).ok()?.remedy_for(file));
    specific.unwrap_or_else(|| REMEDY.to_owned())
}
