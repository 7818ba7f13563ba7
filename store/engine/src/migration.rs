//! Reads the files of earlier releases: manifests of version 2 lack the losses, and log segments of version 3 the
//! terminators.

use bytes::BufMut;

use super::format::{LOG_MAGIC, seal, unseal};
use super::manifest::MAGIC;

const MAGIC_2: [u8; 8] = *b"schman\0\x02";
const LOG_MAGIC_3: [u8; 8] = *b"schlog\0\x03";

/// Returns the fields of a segment's `header`, if this release can read its records.
pub(super) fn strip_log_magic(header: &[u8]) -> Option<&[u8]> {
    header.strip_prefix(&LOG_MAGIC).or_else(|| header.strip_prefix(&LOG_MAGIC_3))
}

/// Returns the stored manifest `bytes` in the current version. Other bytes stay as they are.
pub(super) fn upgrade_manifest(bytes: Vec<u8>) -> Vec<u8> {
    let Some(fields) = unseal(&bytes).and_then(|it| it.strip_prefix(&MAGIC_2)) else {
        return bytes;
    };
    let mut upgraded = MAGIC.to_vec();
    upgraded.put_u8(0);
    upgraded.put_u32_le(0);
    upgraded.put_slice(fields);
    seal(&mut upgraded, 0);
    upgraded
}
