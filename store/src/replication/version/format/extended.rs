//! Format 2 of records, for expiry and consensus. All other records keep format 1.
//!
//! ```text
//! record     1 byte   format, 2
//!            1 byte   kind: 1 register, 3 lww, 5 consensus
//!            …        register lifetime | lww lifetime | consensus
//! lifetime   8 bytes  revision
//!            expiry   The record has a value, and the two are not both 0.
//! consensus  ballots  promised, at most one
//!            ballots  accepted, at most one, and not above the promised one
//!            ballots  writers
//!            value    followed by an expiry, unless it is a tombstone
//! ballots    4 bytes  count, then that many tags
//! expiry     8 bytes  milliseconds since 1970; 0 for never
//! ```

use bytes::{Buf, BufMut, Bytes};

use super::{DecodeError, Reader, put_node, put_value, require};
use crate::operation::Item;
use crate::replication::version::{Acceptor, Expiring, Lifetime, Record, Tag};

pub(crate) const FORMAT: u8 = 2;
pub(crate) const LIFETIME_BYTES: usize = 16;
const CONSENSUS: u8 = 5;
/// Room for everything but the value, with three writers and short names.
const ACCEPTOR_BYTES_USUAL: usize = 192;

pub(crate) fn put_lifetime(out: &mut impl BufMut, lifetime: Lifetime) {
    out.put_u64_le(lifetime.revision);
    out.put_u64_le(lifetime.expires_ms.unwrap_or(0));
}

pub(crate) fn read_lifetime(bytes: &[u8; LIFETIME_BYTES]) -> Lifetime {
    let mut bytes = &bytes[..];
    Lifetime { revision: bytes.get_u64_le(), expires_ms: expiry(bytes.get_u64_le()) }
}

fn expiry(ms: u64) -> Option<u64> {
    (ms > 0).then_some(ms)
}

pub(super) fn encode_expiring(Expiring { record, lifetime }: &Expiring) -> Bytes {
    let mut out = Vec::from(record.encode());
    out[0] = FORMAT;
    out.reserve_exact(LIFETIME_BYTES);
    put_lifetime(&mut out, *lifetime);
    out.into()
}

pub(super) fn encode_acceptor(Acceptor { promised, accepted, item, writers }: &Acceptor) -> Bytes {
    let value = item.as_ref().map(|item| &item.value[..]);
    let mut out = Vec::with_capacity(ACCEPTOR_BYTES_USUAL + value.map_or(0, <[u8]>::len));
    out.put_slice(&[FORMAT, CONSENSUS]);
    for ballots in [promised.as_slice(), accepted.as_slice(), writers] {
        out.put_u32_le(ballots.len() as u32);
        for Tag { counter, node, nonce } in ballots {
            out.put_u64_le(*counter);
            out.put_u64_le(nonce.epoch);
            out.put_u64_le(nonce.sequence);
            put_node(&mut out, node);
        }
    }
    put_value(&mut out, value);
    if let Some(item) = item {
        out.put_u64_le(item.expires_ms.unwrap_or(0));
    }
    out.into()
}

impl Reader<'_> {
    pub(super) fn extended_record(&mut self) -> Result<Record, DecodeError> {
        if let [CONSENSUS, rest @ ..] = self.rest {
            self.rest = rest;
            return self.acceptor().map(Record::from);
        }
        let record = self.record()?.with_lifetime(read_lifetime(&self.array()?));
        require(matches!(record, Record::Expiring(_)), "it cannot have this expiry")?;
        Ok(record)
    }

    fn acceptor(&mut self) -> Result<Acceptor, DecodeError> {
        let (promised, accepted) = (self.optional_ballot()?, self.optional_ballot()?);
        require(accepted <= promised, "the accepted ballot is above the promise")?;
        let writers = (0..self.u32()?).map(|_| self.tag()).collect::<Result<_, _>>()?;
        let item = self.value()?.map(|value| Ok(Item::new(value, expiry(self.u64()?))));
        Ok(Acceptor { promised, accepted, writers, item: item.transpose()? })
    }

    fn optional_ballot(&mut self) -> Result<Option<Tag>, DecodeError> {
        let count = self.u32()?;
        require(count <= 1, "there are too many ballots")?;
        (count == 1).then(|| self.tag()).transpose()
    }
}
