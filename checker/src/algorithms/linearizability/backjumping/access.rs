//! The calls of a register or of a key with appends, as accesses to numbered states.
//!
//! ```text
//! register   write v: Write(v)      cas a b: Swap(a, b)     read v: Read(v)
//! key-value  put, delete: Write     get: Read               append: Append, along the prefix tree
//! ```
//!
//! Every state has a *label*, which it shares with the updates that can lead to it: the value of a
//! register, or the last piece of a text. An append whose piece has only one position in the tree
//! is a `Swap`, and one whose piece no reply shows is a `Write` of [`UNSEEN`].

use hashbrown::HashMap;

use crate::ledger::Datum;
use crate::model::texts::EMPTY;
use crate::model::{KeyValue, Model, Register, key_value, register};
use crate::search::Interval;

/// Number of a state.
pub(super) type State = u32;

/// Number of a label.
pub(super) type Label = u32;

/// Any state that no operation shows. It is also its own label.
pub(super) const UNSEEN: State = 0;

/// What an operation requires of the state, and what it leaves.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Access {
    /// Leaves this state, whatever was there.
    Write(State),
    /// Requires the first state and leaves the second.
    Swap(State, State),
    /// Leads from the parent of any state with this label to that state, or else to [`UNSEEN`].
    Append(Label),
    /// Requires this state.
    Read(State),
    /// Requires any other state.
    Differs(State),
}

/// The accesses of one key, in the order of its intervals, and its states.
pub(crate) struct Accesses {
    pub(super) all: Vec<Access>,
    pub(super) initial: State,
    /// For each state, its label.
    pub(super) labels: Vec<Label>,
    /// For each state, the state that an append extends to it, which has a smaller number, or
    /// [`UNSEEN`]. Empty for a register.
    pub(super) parents: Vec<State>,
}

/// Numbers values from one, by first appearance.
#[derive(Default)]
struct Numbers(HashMap<Datum, u32>);

impl Numbers {
    fn of(&mut self, value: Datum) -> u32 {
        let next = self.0.len() as u32 + 1;
        *self.0.entry(value).or_insert(next)
    }

    fn of_content(&mut self, content: register::Content) -> u32 {
        match content {
            register::Content::Held(value) => self.of(value),
            register::Content::Unseen => UNSEEN,
        }
    }
}

impl Accesses {
    /// Converts the calls of a register.
    pub(crate) fn of_register(model: &Register, calls: &[Interval<register::Call>]) -> Accesses {
        use register::Call;
        let mut numbers = Numbers::default();
        let initial = numbers.of(model.initial);
        let access = |interval: &Interval<Call>| match interval.call {
            Call::Write(to) => Access::Write(numbers.of_content(to)),
            Call::Read(value) => Access::Read(numbers.of(value)),
            Call::Differs(value) => Access::Differs(numbers.of(value)),
            Call::Cas(from, to) => match (numbers.of(from), numbers.of_content(to)) {
                (from, to) if from == to => Access::Read(from),
                (from, to) => Access::Swap(from, to),
            },
        };
        let all = calls.iter().map(access).collect();
        let labels = (0..=numbers.0.len() as Label).collect();
        Accesses { all, initial, labels, parents: Vec::new() }
    }

    /// Converts the calls of a key with appends. Node `n` of the prefix tree becomes state `n + 1`,
    /// and a last state stands for the replies that no update can have written.
    pub(crate) fn of_key_value(model: &KeyValue, calls: &[Interval<key_value::Call>]) -> Accesses {
        use key_value::Call;
        let mut numbers = Numbers::default();
        let (empty, mut labels) = (1, vec![UNSEEN, numbers.of(Datum::Nil)]);
        let mut parents = vec![UNSEEN; 2];
        // For each piece, its last position in the tree, and whether that is the only one.
        let mut positions = HashMap::<Datum, (State, bool)>::new();
        for &(parent, piece) in model.texts().edges() {
            let state = labels.len() as State;
            positions.insert(piece, (state, !positions.contains_key(&piece)));
            labels.push(numbers.of(piece));
            parents.push(parent + 1);
        }
        let unwritten = labels.len() as State;
        labels.push(numbers.0.len() as Label + 1);
        parents.push(UNSEEN);
        let access = |interval: &Interval<Call>| match interval.call {
            Call::Get(node) => Access::Read(node.checked_add(1).unwrap_or(unwritten)),
            Call::Delete => Access::Write(empty),
            Call::Put(piece) => {
                Access::Write(model.texts().child(EMPTY, piece).checked_add(1).unwrap_or(UNSEEN))
            }
            Call::Append(piece) => match positions.get(&piece) {
                None => Access::Write(UNSEEN),
                Some(&(state, true)) if model.must_show(piece) => {
                    Access::Swap(parents[state as usize], state)
                }
                Some(&(state, _)) => Access::Append(labels[state as usize]),
            },
        };
        let all = calls.iter().map(access).collect();
        Accesses { all, initial: model.init() + 1, labels, parents }
    }
}
