//! Errors of the network of a run.

use std::io;
use std::net::Ipv4Addr;

use nix::errno::Errno;
use thiserror::Error;

use crate::isolation::namespaces::errno_of;

/// Why the network could not be built or changed. All of these are failures of the harness or the
/// machine, never a result of the store.
#[derive(Debug, Error)]
pub enum FabricError {
    /// The process is not in the sandbox.
    #[error(
        "failed to build the network: this process has not entered the sandbox, and the machine's \
         own network must not be changed"
    )]
    Outside,
    /// A link could not be created or changed.
    #[error(
        "failed to {doing}: {}\n  remedy: `schism doctor` tests each network feature and \
         reports what is missing",
        in_words(source)
    )]
    Link {
        /// What was being done, worded to follow "failed to".
        doing: String,
        /// Error of the kernel.
        source: rtnetlink::Error,
    },
    /// A network namespace could not be created or entered.
    #[error("failed to create or enter a node's network namespace: {0}")]
    Namespace(#[source] io::Error),
    /// The kernel refused a packet filter.
    #[error(
        "failed to {doing}: {source}\n  remedy: the kernel must offer nftables for bridges \
         (`nf_tables`); `schism doctor` tries it"
    )]
    Filter {
        /// What was being done, worded to follow "failed to".
        doing: &'static str,
        /// Error of the kernel.
        source: io::Error,
    },
    /// A node could not be reached over its new link.
    #[error("failed to reach {node} at {address} over its new link within ten seconds")]
    Silent {
        /// Name of the node.
        node: String,
        /// Address of the node.
        address: Ipv4Addr,
    },
    /// A cut names a node that the network does not have.
    #[error("failed to partition {0}: no such node in this network")]
    NoSuchNode(String),
    /// An impairment is invalid, or names a link that does not exist.
    #[error("failed to impair the link from {from} to {to}: {why}")]
    Impairment {
        /// Name of the sender.
        from: String,
        /// Name of the receiver.
        to: String,
        /// What is wrong.
        why: String,
    },
    /// The detour for packets of impaired links could not be opened.
    #[error(
        "failed to set up packet forwarding for impaired links: {0}\n  remedy: each \
         directed pair of nodes takes a packet socket; `ulimit -n` says how many files may be open"
    )]
    Detour(#[source] io::Error),
    /// Two nodes have the same name.
    #[error("failed to build the network: two nodes are named {0}")]
    NamedTwice(String),
    /// There are more nodes than one atomic cut can name.
    #[error(
        "failed to build the network: {asked} nodes requested, at most {most} can be partitioned at once"
    )]
    TooManyNodes {
        /// Number of nodes asked for.
        asked: usize,
        /// Largest number of nodes.
        most: usize,
    },
}

/// Returns the text of the kernel's error without the wrapper, if the kernel refused.
fn in_words(error: &rtnetlink::Error) -> String {
    match error {
        rtnetlink::Error::NetlinkError(said) => said.to_io().to_string(),
        other => other.to_string(),
    }
}

impl FabricError {
    /// Returns the kernel's error number, if the kernel refused.
    pub(crate) fn errno(&self) -> Errno {
        match self {
            FabricError::Link { source: rtnetlink::Error::NetlinkError(said), .. } => {
                errno_of(&said.to_io())
            }
            FabricError::Namespace(source)
            | FabricError::Filter { source, .. }
            | FabricError::Detour(source) => errno_of(source),
            _ => Errno::UnknownErrno,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_filter_reads_as_a_sentence_with_a_remedy() {
        let refused = FabricError::Filter {
            doing: "change the cuts",
            source: io::Error::from_raw_os_error(Errno::EPERM as i32),
        };
        let said = refused.to_string();
        assert!(said.starts_with("failed to change the cuts: Operation not permitted"), "{said}");
        assert!(said.contains("\n  remedy: "), "{said}");
        assert_eq!(refused.errno(), Errno::EPERM);
    }

    #[test]
    fn an_error_that_is_not_the_kernels_has_no_number() {
        let unknown = FabricError::NoSuchNode("n9".into());
        assert_eq!(unknown.errno(), Errno::UnknownErrno);
    }
}
