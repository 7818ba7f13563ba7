//! The built-in models, by the names that users select them with.

use std::str::FromStr;

/// A built-in model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ModelName {
    /// A register with read, write, compare-and-set and delete.
    Register,
    /// A key with get, put, append and delete, of texts or lists.
    KeyValue,
    /// A set with add, remove and read.
    Set,
    /// A counter of positive and negative amounts, with add and read.
    Counter,
    /// A counter that takes no negative amounts.
    GrowOnlyCounter,
    /// A first-in first-out queue with enqueue and dequeue.
    FifoQueue,
    /// A queue that returns its values in any order, with enqueue, dequeue and drain.
    UnorderedQueue,
    /// A generator that never returns an id twice.
    UniqueIds,
    /// A lock that only its holder may release.
    Lock,
    /// A lock that any client may release.
    Mutex,
}

impl ModelName {
    /// Every built-in model.
    pub const ALL: [ModelName; 10] = [
        ModelName::Register,
        ModelName::KeyValue,
        ModelName::Set,
        ModelName::Counter,
        ModelName::GrowOnlyCounter,
        ModelName::FifoQueue,
        ModelName::UnorderedQueue,
        ModelName::UniqueIds,
        ModelName::Lock,
        ModelName::Mutex,
    ];

    /// Returns the model's name.
    pub fn name(self) -> &'static str {
        match self {
            ModelName::Register => "register",
            ModelName::KeyValue => "key-value",
            ModelName::Set => "set",
            ModelName::Counter => "counter",
            ModelName::GrowOnlyCounter => "grow-only-counter",
            ModelName::FifoQueue => "fifo-queue",
            ModelName::UnorderedQueue => "unordered-queue",
            ModelName::UniqueIds => "unique-ids",
            ModelName::Lock => "lock",
            ModelName::Mutex => "mutex",
        }
    }
}

impl std::fmt::Display for ModelName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}

/// No model has this name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unknown model {0:?}; expected one of {known}", known = known())]
pub struct NoSuchModel(String);

fn known() -> String {
    ModelName::ALL.map(ModelName::name).join(", ")
}

impl FromStr for ModelName {
    type Err = NoSuchModel;

    fn from_str(name: &str) -> Result<ModelName, NoSuchModel> {
        let same = |model: &&ModelName| model.name() == name;
        ModelName::ALL.iter().find(same).copied().ok_or_else(|| NoSuchModel(name.to_owned()))
    }
}
