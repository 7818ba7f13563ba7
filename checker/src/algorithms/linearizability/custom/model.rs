//! A user's sequential specification, and its translation for the search.

use std::fmt::Debug;
use std::hash::{Hash, Hasher};

use crate::search::Automaton;

/// A single-threaded reference implementation of the object under test. A value is one state.
///
/// Equal states must behave alike, because the search visits each only once. See
/// [`check`](crate::check) for an example.
pub trait SequentialModel: Clone + Eq + Hash + Debug {
    /// An operation with its arguments.
    type Input: Eq + Hash + Debug;
    /// The result of an operation.
    type Output: Eq + Hash + Debug;

    /// Applies `input` and returns the result that a correct object would give.
    ///
    /// *Requires* a deterministic result for every input in every state: the checker also tries
    /// orders that never happened. Reject an impossible operation by its output, not by a panic.
    fn step(&mut self, input: &Self::Input) -> Self::Output;
}

/// An operation as the search sees it.
#[derive(PartialEq, Eq, Hash)]
pub(super) struct Call<'h, M: SequentialModel> {
    pub(super) input: &'h M::Input,
    /// `None` if the operation may have had any result, or no effect at all.
    pub(super) output: Option<&'h M::Output>,
}

// A derived implementation would require `Clone` of inputs and outputs.
impl<M: SequentialModel> Clone for Call<'_, M> {
    fn clone(&self) -> Self {
        Call { ..*self }
    }
}

/// The automaton that starts in the given state.
pub(super) struct ModelAutomaton<'h, M>(pub(super) &'h M);

impl<'h, M: SequentialModel> Automaton for ModelAutomaton<'h, M> {
    type Call = Call<'h, M>;
    type State = M;

    fn init(&self) -> M {
        self.0.clone()
    }

    fn step(&self, state: &M, call: &Call<'h, M>) -> Option<M> {
        let mut next = state.clone();
        let output = next.step(call.input);
        call.output.is_none_or(|recorded| *recorded == output).then_some(next)
    }

    fn weight(&self, state: &M) -> usize {
        let mut counter = ByteCounter(0);
        state.hash(&mut counter);
        counter.0
    }

    fn is_skippable(&self, call: &Call<'h, M>) -> bool {
        call.output.is_none()
    }
}

/// Estimates the size of any value by the bytes that it hashes.
struct ByteCounter(usize);

impl Hasher for ByteCounter {
    fn write(&mut self, bytes: &[u8]) {
        self.0 += bytes.len();
    }

    fn finish(&self) -> u64 {
        self.0 as u64
    }
}
