//! Tests runs whose nodes are on other machines. Each machine is a network namespace with an `sshd`.
//!
//! The tests need root, `sshd`, `ssh`, `ip` and `nft` (Debian: openssh-server, iproute2, nftables).

mod deaths;
pub(crate) mod lab;
mod refusals;
mod verdicts;
