//! Builds the error messages for a server that reads its data back from a file outside its data directory (its *disk*)
//! after a restart. Disk faults change only that directory, so such a server would pass them without being tested.

use anyhow::Result;

use super::Cluster;

const DEFAULT_REMEDY: &str =
    "keep the server's data in {{data}}, or in an image set `volume` to its directory";

/// Returns an error message if a node that had a disk fault has read data from outside its data directory since. The
/// check at the end of the fault can miss such a read: a node may load its data on demand, or may have no health check
/// and so seem ready before it has loaded anything.
pub fn find_read_outside_disk_after_fault(cluster: &mut Cluster) -> Result<Option<String>> {
    for node in cluster.watched_disks.clone() {
        if let Some(outside_file) = cluster.disk(&node)?.locate_data()?.recovered_from {
            return Ok(Some(describe_outside_read(cluster, &node, &outside_file)));
        }
    }
    Ok(None)
}

/// Returns the message for a `node` that has read its data back from `file`, which is outside its data directory.
pub fn describe_outside_read(cluster: &mut Cluster, node: &str, file: &str) -> String {
    let remedy = remedy(cluster, node, Some(file));
    format!(
        "{node} recovered from {file}, which disk faults do not reach; {remedy}. \
         If it holds no data, list it in the target's `files`"
    )
}

/// Returns advice on moving the data of `node` into its data directory. A known `outside_file` makes it more specific.
pub fn remedy(cluster: &mut Cluster, node: &str, outside_file: Option<&str>) -> String {
    let advice = outside_file.and_then(|file| cluster.local_instance(node).ok()?.remedy_for(file));
    advice.unwrap_or_else(|| DEFAULT_REMEDY.to_owned())
}
