//! An acyclic graph in which the ancestors of a read are the writes that its server must hold.
//!
//! A server answers from its *database*, a set of writes, and returns the newest write of the key
//! that it holds. The session guarantees determine what the database of a read holds besides the
//! write that was returned:
//!
//! ```text
//! read your writes      all that the session had written
//! monotonic reads       all that the session had read
//! monotonic writes      with each write, all that its session had written before
//! writes follow reads   with each write, all that its session had read before
//! ```
//!
//! This applies to all keys: the last two guarantees make the set transitive, and so carry it from
//! key to key. Under all four, the database is the causal past.
//!
//! Each session has two nodes: its *floor* is a parent of its next read, and its *wake* is the
//! parent of its next write. A compare-and-set is a read followed by a write. Reads with an unclear
//! source have no node.
//!
//! Source: Terry et al., 1994, §3 (the database of a server, and what it must contain).

use std::ops::RangeInclusive;

use crate::algorithms::orders::registers::{Registers, Source};
use crate::algorithms::orders::sessions::promises::SessionGuarantee;

/// The node without parents, which stands for the empty past.
const ROOT: u32 = 0;

/// A read, a write, or the union of two pasts.
#[derive(Clone, Copy)]
pub(super) struct Node {
    parents: [u32; 2],
    /// `None` for a union.
    pub(super) access: Option<Access>,
}

/// A read or a write. No write of its key among its ancestors may be newer than its version.
#[derive(Clone, Copy)]
pub(super) struct Access {
    pub(super) step: u32,
    pub(super) key: u32,
    pub(super) version: u32,
    pub(super) is_write: bool,
}

/// The pasts of all steps. Every node comes after its parents.
pub(crate) struct Pasts<'r, 'l> {
    pub(super) registers: &'r Registers<'l>,
    nodes: Vec<Node>,
    /// For each version, the node that wrote it, and the last node that accesses it.
    written: Vec<u32>,
    last_access: Vec<u32>,
}

impl<'r, 'l> Pasts<'r, 'l> {
    /// Builds the causal pasts. *Requires* that `order` has causes before effects.
    pub(crate) fn causal(registers: &'r Registers<'l>, order: &[u32]) -> Pasts<'r, 'l> {
        Pasts::of(registers, &SessionGuarantee::ALL, Some(order))
    }

    /// Builds the databases that `promises` imply. `order` has causes before effects, and may be
    /// missing only if writes need not follow reads.
    pub(crate) fn of(
        registers: &'r Registers<'l>,
        promises: &[SessionGuarantee],
        order: Option<&[u32]>,
    ) -> Pasts<'r, 'l> {
        let [own, reads, writes, follow] = SessionGuarantee::ALL.map(|it| promises.contains(&it));
        assert!(order.is_some() || !follow, "writes cannot follow reads on a cycle of causes");
        let (written, nodes) = (vec![ROOT; registers.versions()], Vec::new());
        let mut pasts = Pasts { registers, nodes, last_access: written.clone(), written };
        pasts.push([ROOT; 2], None);
        let mut floors = vec![ROOT; registers.sessions.len()];
        let mut wakes = floors.clone();
        let mut by_number = Vec::new();
        if order.is_none() {
            // No write depends on a read, so all writes can come first.
            by_number.extend(0..registers.steps.len() as u32);
            for write in by_number.iter().filter(|step| registers.step(**step).writes) {
                pasts.write(*write, &mut wakes[registers.step(*write).session as usize], writes);
            }
        }
        for number in order.unwrap_or(&by_number).iter().copied() {
            let step = registers.step(number);
            let (floor, wake) =
                (&mut floors[step.session as usize], &mut wakes[step.session as usize]);
            if let Some(version) = registers.found(number) {
                let source = pasts.written(version);
                let access = Access { step: number, key: step.key, version, is_write: false };
                let read = pasts.push([*floor, source], Some(access));
                if follow {
                    *wake = if wake == floor { read } else { pasts.union(*wake, source) };
                }
                if reads {
                    *floor = read;
                }
            }
            if step.writes && order.is_some() {
                pasts.write(number, wake, writes);
            }
            if step.writes && own {
                *floor = pasts.union(*floor, pasts.written(number));
            }
        }
        pasts
    }

    fn write(&mut self, step: u32, wake: &mut u32, is_monotonic: bool) {
        let key = self.registers.step(step).key;
        let node =
            self.push([*wake, ROOT], Some(Access { step, key, version: step, is_write: true }));
        self.written[step as usize] = node;
        if is_monotonic {
            *wake = node;
        }
    }

    fn union(&mut self, one: u32, other: u32) -> u32 {
        if one == ROOT || one == other || self.nodes[other as usize].parents.contains(&one) {
            return other;
        }
        self.push([one, other], None)
    }

    fn push(&mut self, parents: [u32; 2], access: Option<Access>) -> u32 {
        let node = self.nodes.len() as u32;
        if let Some(access) = access {
            self.last_access[access.version as usize] = node;
        }
        self.nodes.push(Node { parents, access });
        node
    }

    /// Returns the number of nodes.
    pub(super) fn len(&self) -> usize {
        self.nodes.len()
    }

    /// Returns the reads and writes in order, each with its node.
    pub(super) fn accesses(&self) -> impl Iterator<Item = (u32, Access)> {
        (0..).zip(&self.nodes).filter_map(|(number, node)| Some((number, node.access?)))
    }

    /// Returns the node that wrote `version`.
    pub(super) fn written(&self, version: u32) -> u32 {
        self.written[version as usize]
    }

    /// Returns the last node that reads or writes `version`.
    pub(super) fn last_access(&self, version: u32) -> u32 {
        self.last_access[version as usize]
    }

    /// Whether `access` reads the initial state.
    pub(super) fn is_initial(&self, access: Access) -> bool {
        !access.is_write && self.registers.step(access.step).reads == Source::Initial
    }

    /// Propagates values along the edges within `window`. A node inherits the `join` of its
    /// parents' values, which `visit` may change if the node is an access.
    pub(super) fn sweep<T: Copy + Default>(
        &self,
        window: RangeInclusive<u32>,
        join: impl Fn(T, T) -> T,
        mut visit: impl FnMut(u32, Access, &mut T),
    ) {
        let (first, last) = window.into_inner();
        let nodes = &self.nodes[first as usize..=last as usize];
        // The first value stands for all nodes before the window.
        let mut values = vec![T::default(); nodes.len() + 1];
        for (at, node) in (0..).zip(nodes) {
            let [one, other] = node.parents;
            let value = |parent: u32| values[(parent + 1).saturating_sub(first) as usize];
            let mut value = join(value(one), value(other));
            if let Some(access) = node.access {
                visit(first + at, access, &mut value);
            }
            values[at as usize + 1] = value;
        }
    }
}
