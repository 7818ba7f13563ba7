//! Decides the properties of a store with unique values from the whole causal past of every
//! operation. It takes cubic time, and so reaches larger histories than brute force.

use crate::stores::Deed;

/// Operations, each with the positions of its direct causes.
pub(super) struct Closure<'d> {
    deeds: &'d [Deed],
    causes: Vec<Vec<usize>>,
}

impl<'d> Closure<'d> {
    pub(super) fn of(deeds: &'d [Deed]) -> Closure<'d> {
        let causes = |(at, deed): (usize, &Deed)| {
            let previous = deeds[..at].iter().rposition(|other| other.session == deed.session);
            previous.into_iter().chain(source(deeds, deed)).collect()
        };
        Closure { deeds, causes: deeds.iter().enumerate().map(causes).collect() }
    }

    /// Whether the store is causal, has the session guarantees, is sequential by key, and is
    /// causally convergent. The third holds only for stores without compare-and-set.
    pub(super) fn properties(&self) -> [bool; 4] {
        let own = |key| self.deeds.iter().copied().filter(|it| it.key == key).collect::<Vec<_>>();
        let keys = self.deeds.iter().map(|deed| deed.key + 1).max().unwrap_or(0);
        let is_coherent = (0..keys).all(|key| Closure::of(&own(key)).causal_properties()[2]);
        let [causal, sessions, convergent] = self.causal_properties();
        [causal, sessions, is_coherent, convergent]
    }

    fn causal_properties(&self) -> [bool; 3] {
        if !is_acyclic(&self.causes) {
            return [false; 3];
        }
        let pasts: Vec<Vec<bool>> = (0..self.deeds.len()).map(|at| self.past(at)).collect();
        let mut older = vec![Vec::new(); self.deeds.len()];
        for (at, deed) in self.deeds.iter().enumerate() {
            let is_write =
                |it: &usize| self.deeds[*it].key == deed.key && self.deeds[*it].written().is_some();
            let held: Vec<usize> =
                (0..pasts.len()).filter(|it| pasts[at][*it]).filter(is_write).collect();
            match (deed.read(), source(self.deeds, deed)) {
                (None, _) => {}
                (Some(0), _) if held.is_empty() => {}
                (_, Some(write)) if held.iter().all(|other| !pasts[*other][write]) => {
                    older[write].extend(held.iter().filter(|other| **other != write));
                }
                _ => return [false; 3],
            }
            if deed.written().is_some() {
                older[at].extend(held);
            }
        }
        let both: Vec<_> =
            older.iter().zip(&self.causes).map(|(a, b)| [&a[..], b].concat()).collect();
        [true, is_acyclic(&older), is_acyclic(&both)]
    }

    fn past(&self, at: usize) -> Vec<bool> {
        let (mut past, mut pending) = (vec![false; self.deeds.len()], self.causes[at].clone());
        while let Some(cause) = pending.pop() {
            if !std::mem::replace(&mut past[cause], true) {
                pending.extend(&self.causes[cause]);
            }
        }
        past
    }
}

fn source(deeds: &[Deed], read: &Deed) -> Option<usize> {
    let found = read.read()?;
    deeds.iter().position(|write| write.key == read.key && write.written() == Some(found))
}

fn is_acyclic(earlier: &[Vec<usize>]) -> bool {
    let (mut is_placed, mut left) = (vec![false; earlier.len()], Vec::from_iter(0..earlier.len()));
    loop {
        let before = left.len();
        left.retain(|at| {
            is_placed[*at] = earlier[*at].iter().all(|other| is_placed[*other]);
            !is_placed[*at]
        });
        if left.len() == before {
            return left.is_empty();
        }
    }
}
