//! Reads manifests of version 2, which lack the losses and are otherwise those of version 3.

use bytes::BufMut;

use super::format::{seal, unseal};
use super::manifest::MAGIC;

const MAGIC_2: [u8; 8] = *b"schman\0\x02";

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
