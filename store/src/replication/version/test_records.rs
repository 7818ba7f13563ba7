//! Strategies for random records of every kind, from so few writers that their versions often
//! collide.

use bytes::Bytes;
use proptest::prelude::*;

use super::{Acceptor, Actor, Branches, Context, Lifetime, Nonce, Record, Siblings, Stamp, Tag};
use crate::cluster::ring::NodeId;
use crate::operation::Item;

pub(crate) fn node(name: &str) -> NodeId {
    name.parse().unwrap()
}

fn bytes(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}

/// A register's record of epoch 1.
pub(crate) fn register(counter: u64, name: &str, sequence: u64, value: Option<&str>) -> Record {
    let nonce = Nonce { epoch: 1, sequence };
    Record::Register { tag: Tag { counter, node: node(name), nonce }, value: value.map(bytes) }
}

/// An `lww` record of epoch 1.
pub(crate) fn lww(wall_micros: u64, name: &str, sequence: u64, value: Option<&str>) -> Record {
    let nonce = Nonce { epoch: 1, sequence };
    Record::Lww { stamp: Stamp { wall_micros, node: node(name), nonce }, value: value.map(bytes) }
}

fn values() -> impl Strategy<Value = Option<String>> {
    prop::option::weighted(0.8, "[a-c]{0,2}")
}

/// Each write is made by one of three servers, with an empty context or the current one.
fn siblings() -> impl Strategy<Value = Record> {
    prop::collection::vec((0..3usize, any::<bool>()), 0..6).prop_map(|writes| {
        let mut siblings = Siblings::default();
        for (i, (server, has_read)) in writes.into_iter().enumerate() {
            let context = if has_read { siblings.context() } else { Context::default() };
            let actor = Actor::new(node(["n1", "n2", "n3"][server]), 1);
            let value = (i % 4 > 0).then(|| bytes(&i.to_string()));
            siblings.update(&context, actor, value);
        }
        Record::Siblings(siblings)
    })
}

/// Each write is made by one of three servers; a third of them with the current context.
fn branches() -> impl Strategy<Value = Record> {
    let write = (0..3usize, prop::bool::weighted(0.3), 0..100u64);
    let limit = prop::option::weighted(0.3, 1..3usize);
    (prop::collection::vec(write, 0..6), limit).prop_map(|(writes, limit)| {
        let mut branches = Branches::default();
        for (i, (server, has_read, micros)) in writes.into_iter().enumerate() {
            let context = if has_read { branches.context() } else { Context::default() };
            let actor = Actor::new(node(["n1", "n2", "n3"][server]), 1);
            let value = (i % 4 > 0).then(|| bytes(&i.to_string()));
            branches.update(&context, &actor, micros, limit, value);
        }
        Record::Branches(branches)
    })
}

/// Records of any kind. Siblings of two such records share no history, so use them for encoding
/// only; `test_histories` tests their joins.
pub(crate) fn records() -> impl Strategy<Value = Record> {
    prop_oneof![whole(), siblings(), branches(), acceptors()]
}

/// Records of which a join keeps one unchanged. Tags and stamps often collide, also with different
/// values: correct nodes never create such records, but a join must handle them.
pub(crate) fn whole() -> impl Strategy<Value = Record> {
    (any::<bool>(), 1..4u64, 0..2usize, 0..2u64, values(), 0..2u64, expiries()).prop_map(
        |(is_register, time, writer, sequence, value, revision, expires_ms)| {
            let make = if is_register { register } else { lww };
            make(time, ["n1", "n2"][writer], sequence, value.as_deref())
                .with_lifetime(Lifetime { revision, expires_ms })
        },
    )
}

fn expiries() -> impl Strategy<Value = Option<u64>> {
    prop::option::of(1..3u64)
}

fn acceptors() -> impl Strategy<Value = Record> {
    let ballot =
        |counter| Tag { counter, node: node("n1"), nonce: Nonce { epoch: 1, sequence: 2 } };
    let ballots = move || prop::option::of((1..4u64).prop_map(ballot));
    (ballots(), ballots(), values(), expiries()).prop_map(
        |(promised, accepted, value, expires_ms)| {
            let item = value.map(|value| Item::new(value.into(), expires_ms));
            let (promised, writers) =
                (promised.max(accepted.clone()), Vec::from_iter(accepted.clone()));
            Acceptor { promised, accepted, item, writers }.into()
        },
    )
}
