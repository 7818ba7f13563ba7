//! Contexts: the causal history that a client has read, given to it as opaque text until its next
//! write.
//!
//! The text is lower-case hexadecimal of the bytes drawn in [`super::format`]: a version, the
//! vector (of server vectors with the time of each pair), and a CRC-32 of the key and both. The
//! checksum detects text that was cut short, mangled by a shell or read from another key. Such a
//! context would silently remove siblings that the client never saw: dots are counted for each key
//! separately, so the context of another key seems to cover many dots of this one.
//!
//! A context is not signed: a client can forge one and damage the key it writes. It must not damage
//! other keys, and could: the counters of a deleted key are forgotten with its tombstone, and all
//! that remains is one floor for all keys together
//! ([`Replica::floor`](crate::replication::replica::Replica::floor)), the highest counter forgotten. A few
//! contexts near the maximum counter would exhaust the counters of every key. So a coordinator
//! refuses a context that claims [more writes](REACH) than a key can have had since the floor.

use super::dot::Actor;
use super::format::{self, DecodeError};
use super::vector::VersionVector;
use super::vector_clock::VectorClock;

/// How many writes of one key a context may know beyond the floor: a hundred thousand a second for
/// four months. One forged context raises the floor by at most this much, and only after a
/// tombstone was reaped; it takes four million such steps to exhaust the counters.
const REACH: u64 = 1 << 40;

/// The floor that a node assumes for keys it is no replica of, as it does not know the real one: a
/// thousand forged contexts [beyond](REACH) any honest one.
const FLOOR_ELSEWHERE: u64 = REACH << 10;

/// The causal history that a client has read: every dot it knows of, or every pair of its server
/// vectors.
///
/// Most writes come with an empty context, which is a null pointer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Context(Option<Box<VectorClock>>);

impl Context {
    /// The dots that this context covers.
    pub fn vector(&self) -> &VersionVector {
        self.clock().vector()
    }

    /// Whether a node can have issued this context, given that no counter above `floor` was ever
    /// forgotten. `None`: the node that asks is no replica of the key, and does not know the
    /// replicas' floor.
    pub fn is_plausible(&self, floor: Option<u64>) -> bool {
        let floor = floor.unwrap_or(FLOOR_ELSEWHERE);
        self.vector().iter().all(|(_, counter)| counter <= floor.saturating_add(REACH))
    }

    /// The vector with the times of its pairs, where times are kept.
    pub(super) fn clock(&self) -> &VectorClock {
        static NOTHING: VectorClock = VectorClock::new();
        self.0.as_deref().unwrap_or(&NOTHING)
    }

    /// Encodes the context as printable text, which a client sends back with a write to the same
    /// `key`.
    pub fn to_text(&self, key: &[u8]) -> String {
        use std::fmt::Write as _;
        format::encode_context(self, key).iter().fold(String::new(), |mut text, byte| {
            write!(text, "{byte:02x}").expect("writing to a String cannot fail");
            text
        })
    }

    /// Decodes a context of `key` from the text that [`Context::to_text`] returned.
    pub fn from_text(text: &[u8], key: &[u8]) -> Result<Context, ContextError> {
        let bytes = unhex(text).ok_or(ContextError::NotHex)?;
        format::decode_context(&bytes, key).map_err(ContextError::Damaged)
    }
}

impl FromIterator<(Actor, u64)> for Context {
    fn from_iter<I: IntoIterator<Item = (Actor, u64)>>(entries: I) -> Context {
        Context::from(VectorClock::from(entries.into_iter().collect::<VersionVector>()))
    }
}

impl From<VectorClock> for Context {
    fn from(clock: VectorClock) -> Context {
        let knows_any = clock.pairs().len() > 0;
        Context(knows_any.then(|| Box::new(clock)))
    }
}

fn unhex(text: &[u8]) -> Option<Vec<u8>> {
    let digit = |byte: u8| match byte {
        b'0'..=b'9' => Some(byte - b'0'),
        b'a'..=b'f' => Some(byte - b'a' + 10),
        _ => None,
    };
    let (pairs, rest) = text.as_chunks::<2>();
    let bytes = pairs.iter().map(|[high, low]| Some(digit(*high)? << 4 | digit(*low)?)).collect();
    if rest.is_empty() { bytes } else { None }
}

/// Why a text is not a context that a node has issued.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ContextError {
    /// Not an even number of lower-case hexadecimal digits.
    #[error("the context is not hexadecimal text as a read returned it")]
    NotHex,
    /// The decoded bytes fail their checksum or their format.
    #[error("the context is corrupt, or belongs to another key: {0}")]
    Damaged(#[source] DecodeError),
    /// The context covers more writes than the key can have had.
    #[error("the context claims more writes than the key can have had: no node issued it")]
    Forged,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn context() -> Context {
        [("n1", 3, 7), ("n2", 1, 1)]
            .map(|(node, epoch, counter)| (Actor::new(node.parse().unwrap(), epoch), counter))
            .into_iter()
            .collect()
    }

    #[test]
    fn a_context_survives_the_clients_hands() {
        let pairs = [("n1", 7, 70), ("n2", 1, 10)];
        let actor = |name: &str| Actor::new(name.parse().unwrap(), 3);
        let mut clock = VectorClock::default();
        for (name, counter, micros) in pairs {
            clock.learn(&actor(name), counter, micros);
        }
        for context in [context(), Context::default(), Context::from(clock)] {
            assert_eq!(Context::from_text(context.to_text(b"k").as_bytes(), b"k"), Ok(context));
        }
    }

    #[test]
    fn a_context_with_any_digit_changed_or_missing_is_refused() {
        let text = context().to_text(b"k").into_bytes();
        for at in 0..text.len() {
            let mut changed = text.clone();
            changed[at] = if changed[at] == b'0' { b'1' } else { b'0' };
            assert!(
                Context::from_text(&changed, b"k").is_err(),
                "accepted with digit {at} changed"
            );
            assert!(Context::from_text(&text[..at], b"k").is_err(), "accepted when cut at {at}");
        }
    }

    #[test]
    fn a_context_of_another_key_is_refused() {
        let text = context().to_text(b"k");
        for other in ["l", "", "kk"] {
            assert!(
                Context::from_text(text.as_bytes(), other.as_bytes()).is_err(),
                "for {other:?}"
            );
        }
    }

    #[test]
    fn a_context_that_claims_more_writes_than_can_have_been_is_not_plausible() {
        let of = |counter| -> Context {
            [(Actor::new("n1".parse().unwrap(), 1), counter)].into_iter().collect()
        };
        for floor in [0, 7, 1 << 50] {
            assert!(of(floor + REACH).is_plausible(Some(floor)));
            assert!(!of(floor + REACH + 1).is_plausible(Some(floor)));
        }
        assert!(Context::default().is_plausible(Some(0)));
        assert!(of(1 << 50).is_plausible(None), "a node that is no replica assumes a higher floor");
        assert!(!of(1 << 51).is_plausible(None));
    }

    #[test]
    fn a_refused_context_says_why() {
        let why = |text: &str| Context::from_text(text.as_bytes(), b"k").unwrap_err().to_string();
        assert_eq!(why("hello"), "the context is not hexadecimal text as a read returned it");
        assert_eq!(why(""), "the context is corrupt, or belongs to another key: it is truncated");
        let mut text = context().to_text(b"k");
        text.replace_range(4..6, "ff");
        let damaged =
            "the context is corrupt, or belongs to another key: its checksum does not match";
        assert_eq!(why(&text), damaged);
    }
}
