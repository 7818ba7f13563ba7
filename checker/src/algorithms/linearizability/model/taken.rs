//! Guesses the model of keys from their operations and replies, for histories that do not name it.
//!
//! A wrong guess would report a violation of something the store never promised. So histories that
//! fit no model of a single key (transactions, bank balances, inserted rows) are recognised here as
//! [`Foreign`]. Transactions and banks have checkers of their own; the others are not checked.

use std::fmt::{Display, Formatter};

use hashbrown::HashSet;

use crate::event::Function;
use crate::gaps::reason::{Reason, Undecided};
use crate::histories::results::returns_number;
use crate::ledger::{Datum, Entry, Ledger, Text};
use crate::model::ModelName;

/// The functions of a bank besides transfers and reads of all balances.
const BANK: [&str; 3] = ["deposit", "withdraw", "partial-read"];

/// The guessed model of some keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Taken {
    /// Objects of this built-in model.
    For(ModelName),
    /// Queues of which the history does not tell in which order they return values.
    Queue,
    /// Unordered queues that are drained, as in Jepsen's `total-queue`: they must not lose a value,
    /// but may deliver one twice.
    DrainedQueue,
    /// Registers that return every value that no other has replaced.
    Siblings,
    /// Something that no model of a single key supports.
    Foreign(Foreign),
}

/// Kinds of histories that no model of a single key supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Foreign {
    /// Several operations on several keys at once.
    Transactions,
    /// Reads of several keys at once.
    GroupReads,
    /// Bank balances with transfers between them.
    Balances,
    /// Objects with several fields that are written separately.
    Fields,
    /// Locks that their holder may acquire again.
    ReentrantLocks,
    /// Values that are inserted one by one and read as a list.
    Inserts,
    /// Lists that were read but never written.
    Lists,
    /// Operations that no model has.
    Functions,
    /// Several elements that are added or taken at once.
    Batches,
    /// Writes without values, as if the field had another name.
    NoValues,
}

impl Foreign {
    /// Returns why a key with such a history is unknown.
    pub(crate) fn undecided(self) -> Undecided {
        let reason = match self {
            Foreign::Transactions
            | Foreign::GroupReads
            | Foreign::Balances
            | Foreign::ReentrantLocks
            | Foreign::Inserts
            | Foreign::Lists => Reason::AmbiguousModel,
            _ => Reason::UnsupportedOperation,
        };
        reason.because(self.why())
    }

    /// Returns why no model checks these histories, and what would help.
    pub fn why(self) -> &'static str {
        match self {
            Foreign::Transactions | Foreign::GroupReads => {
                "transactions are checked by isolation levels: pass -p strict-serializable, or a weaker one"
            }
            Foreign::Balances => {
                "maps were read: pass -p bank if they are the balances of accounts"
            }
            Foreign::Fields => {
                "maps of several fields were written, and no built-in model supports partial updates"
            }
            Foreign::ReentrantLocks => {
                "a client took a lock that it held already: reentrant locks are not checked; pass \
                 -m mutex or -m lock if it should have been refused"
            }
            Foreign::Inserts => {
                "writes have single values, but reads return lists: pass -m set if every write adds an element"
            }
            Foreign::Lists => {
                "reads returned lists, and their model cannot be inferred: pass -m set if they are sets"
            }
            Foreign::Functions => {
                "no built-in model supports all of its operations; pass -m if you know one that fits the others"
            }
            Foreign::Batches => {
                "several elements were added or taken by one operation, and no built-in model has such operations"
            }
            Foreign::NoValues => {
                "no write has a value, so reads cannot be compared with them; values belong in the field `value`"
            }
        }
    }
}

impl Display for Taken {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Taken::For(model) => model.name(),
            Taken::Queue => "queue",
            Taken::DrainedQueue => ModelName::UnorderedQueue.name(),
            Taken::Siblings => "siblings",
            Taken::Foreign(Foreign::Transactions) => "transactions",
            Taken::Foreign(Foreign::GroupReads) => "reads of several keys at once",
            Taken::Foreign(Foreign::Balances) => "bank balances",
            Taken::Foreign(Foreign::Fields) => "maps of fields",
            Taken::Foreign(Foreign::ReentrantLocks) => "reentrant locks",
            Taken::Foreign(Foreign::Inserts) => "inserts",
            Taken::Foreign(Foreign::Lists) => "lists",
            Taken::Foreign(Foreign::Functions) => "unknown operations",
            Taken::Foreign(Foreign::Batches) => "batches of elements",
            Taken::Foreign(Foreign::NoValues) => "writes without values",
        })
    }
}

/// Whether there are updates, and not one of them has a value. Then every read agrees with them,
/// and a verdict would mean nothing.
pub(crate) fn lacks_values(ledger: &Ledger) -> bool {
    let updates = [
        Function::Write,
        Function::Cas,
        Function::Add,
        Function::Remove,
        Function::Append,
        Function::Enqueue,
    ];
    let has_value = |entry: &Entry| entry.argument != Datum::Nil;
    ledger.functions().iter().any(|f| updates.contains(f))
        && !ledger.entries().iter().any(has_value)
}

/// What the operations on some keys reveal about their model.
#[expect(clippy::struct_excessive_bools, reason = "each sign is there or not, whatever the others")]
pub(crate) struct ModelHints<'l> {
    ledger: &'l Ledger,
    /// For each function, by index, whether it was invoked.
    asked: Vec<bool>,
    reads_number: bool,
    reads_list: bool,
    /// Whether an add returned a number other than its argument.
    add_returns_number: bool,
    /// Whether some update replied with the values that its client had read before.
    replies_context: bool,
    is_map: bool,
    is_group: bool,
    has_final_reads: bool,
    /// Whether a queue was drained, also where that was recorded by its dequeues.
    drains: bool,
    /// The members of lists that were added or enqueued.
    batched: HashSet<Datum>,
    /// Whether any of them was read or dequeued on its own.
    splits_batch: bool,
    /// Whether a dequeue returned a list.
    takes_list: bool,
    /// The locks held by clients, as far as their replies show.
    held: HashSet<(Option<Text>, u32)>,
    is_reentrant: bool,
}

impl<'l> ModelHints<'l> {
    /// Collects the signs from `entries` of `ledger`.
    pub(crate) fn of(ledger: &'l Ledger, entries: impl Iterator<Item = u32>) -> ModelHints<'l> {
        let asked = vec![false; ledger.functions().len()];
        let mut signs = ModelHints {
            ledger,
            asked,
            reads_number: false,
            reads_list: false,
            add_returns_number: false,
            replies_context: false,
            is_map: false,
            is_group: false,
            has_final_reads: false,
            drains: ledger.functions().contains(&Function::Drain),
            batched: HashSet::new(),
            splits_batch: false,
            takes_list: false,
            held: HashSet::new(),
            is_reentrant: false,
        };
        entries.for_each(|number| signs.see(ledger.entry(number)));
        signs
    }

    fn see(&mut self, entry: &Entry) {
        self.asked[usize::from(entry.f)] = true;
        self.has_final_reads |= self.ledger.is_final(entry);
        if *self.ledger.function(entry) == Function::Txn {
            return;
        }
        self.is_group |= self.is_group_of_calls(entry.argument);
        self.see_lock(entry);
        self.add_returns_number |= returns_number(self.ledger, entry, &Function::Add);
        if matches!(self.ledger.function(entry), Function::Add | Function::Enqueue) {
            self.batched.extend(self.members(entry.argument).unwrap_or_default());
        }
        match entry.replied() {
            Some(reply @ Datum::Int(_)) => {
                let f = self.ledger.function(entry);
                self.reads_number |= *f == Function::Read;
                self.splits_batch |= *f == Function::Dequeue && self.batched.contains(&reply);
            }
            Some(Datum::Literal(text)) if !self.ledger.words().str(text).starts_with(':') => {
                self.reads_number |= *self.ledger.function(entry) == Function::Read;
            }
            Some(reply @ Datum::List(_)) => match self.ledger.function(entry) {
                Function::Read => {
                    self.reads_list = true;
                    self.is_group |= self.is_group_of_calls(reply);
                    self.is_map |= self.is_map(reply);
                    self.splits_batch |= !self.batched.is_empty()
                        && self.members(reply).is_some_and(|members| {
                            members.iter().any(|it| self.batched.contains(it))
                        });
                }
                Function::Dequeue => self.takes_list = true,
                Function::Write | Function::Delete => {
                    self.replies_context |= reply != entry.argument && !self.is_named(reply);
                }
                _ => {}
            },
            _ => {}
        }
    }

    fn see_lock(&mut self, entry: &Entry) {
        let lock = (entry.key, entry.process);
        match self.ledger.function(entry) {
            Function::Acquire if entry.is_ok() && !self.ledger.was_declined(entry) => {
                self.is_reentrant |= !self.held.insert(lock);
            }
            Function::Release => {
                self.held.remove(&lock);
            }
            // `{:old 3, :new 4}` is a map, not a pair of values.
            Function::Cas => self.is_map |= self.is_named(entry.argument),
            _ => {}
        }
    }

    /// Whether `f` was invoked.
    pub(crate) fn asks(&self, f: &Function) -> bool {
        let mut functions = self.ledger.functions().iter().zip(&self.asked);
        functions.any(|(own, is_asked)| *is_asked && own == f)
    }

    /// Whether every operation has one of these functions.
    pub(crate) fn asks_only(&self, allowed: &[Function]) -> bool {
        let mut functions = self.ledger.functions().iter().zip(&self.asked);
        functions.all(|(f, is_asked)| !is_asked || allowed.contains(f))
    }

    /// Whether the history orders the operations of different processes.
    pub(crate) fn has_real_time(&self) -> bool {
        self.ledger.has_real_time()
    }

    /// Whether any read has the final marker.
    pub(crate) fn has_final_reads(&self) -> bool {
        self.has_final_reads
    }

    /// Whether a function was invoked that neither a model nor a bank has.
    fn asks_unknown(&self) -> bool {
        let mut functions = self.ledger.functions().iter().zip(&self.asked);
        functions.any(|(f, is_asked)| {
            *is_asked && matches!(f, Function::Other(name) if !BANK.contains(&name.as_str()))
        })
    }

    /// Whether this is a map. `{:a 40, :b 60}` is parsed as a list of pairs, and elements of sets
    /// are not pairs.
    fn is_map(&self, datum: Datum) -> bool {
        let first = self.first(datum).and_then(|first| self.members(first));
        first.is_some_and(|pair| pair.len() == 2)
    }

    /// Whether this is a map whose first key is a name.
    fn is_named(&self, datum: Datum) -> bool {
        let first = self.first(datum).and_then(|first| self.first(first));
        self.is_map(datum) && first.and_then(Datum::spelling).is_some()
    }

    /// Whether this is a list of transaction operations: `[[:r 1 nil] [:append 2 3]]`.
    fn is_group_of_calls(&self, datum: Datum) -> bool {
        let Some([Datum::Text(f) | Datum::Literal(f), _, _]) =
            self.first(datum).and_then(|it| self.members(it))
        else {
            return false;
        };
        let f = self.ledger.words().str(*f);
        matches!(f.strip_prefix(':').unwrap_or(f), "r" | "w" | "append" | "read" | "write")
    }

    fn first(&self, datum: Datum) -> Option<Datum> {
        self.members(datum).and_then(<[Datum]>::first).copied()
    }

    fn members(&self, datum: Datum) -> Option<&'l [Datum]> {
        match datum {
            Datum::List(list) => Some(self.ledger.words().items(list)),
            _ => None,
        }
    }

    /// Returns the guessed model.
    pub(crate) fn taken(&self) -> Taken {
        let asks = |f: Function| self.asks(&f);
        let model = if asks(Function::Txn) {
            return Taken::Foreign(Foreign::Transactions);
        } else if (self.is_map || self.reads_list) && self.asks_unknown() {
            return Taken::Foreign(Foreign::Functions);
        } else if self.is_group && !asks(Function::Add) {
            return Taken::Foreign(Foreign::GroupReads);
        } else if self.is_map && (asks(Function::Write) || asks(Function::Cas)) {
            return Taken::Foreign(Foreign::Fields);
        } else if asks(Function::Transfer) || self.is_map && !asks(Function::Add) {
            return Taken::Foreign(Foreign::Balances);
        } else if self.is_reentrant {
            return Taken::Foreign(Foreign::ReentrantLocks);
        } else if asks(Function::Acquire) || asks(Function::Release) {
            // A history does not tell which clients may release a lock. A violation for a mutex is
            // one for either kind.
            ModelName::Mutex
        } else if asks(Function::Generate) {
            ModelName::UniqueIds
        } else if self.drains
            && [Function::Enqueue, Function::Dequeue, Function::Drain].into_iter().any(asks)
        {
            return Taken::DrainedQueue;
        } else if self.takes_list && self.batched.is_empty() || self.splits_batch {
            return Taken::Foreign(Foreign::Batches);
        } else if asks(Function::Enqueue) || asks(Function::Dequeue) {
            return Taken::Queue;
        } else if asks(Function::Append) {
            ModelName::KeyValue
        } else if asks(Function::Remove) {
            ModelName::Set
        } else if asks(Function::Add) {
            let is_sum = self.reads_number || self.add_returns_number && !self.reads_list;
            if is_sum { ModelName::Counter } else { ModelName::Set }
        } else if asks(Function::Write) || asks(Function::Cas) || asks(Function::Delete) {
            return self.overwritten();
        } else if self.reads_list && asks(Function::ReadReplica) {
            ModelName::Set
        } else if self.reads_list {
            return Taken::Foreign(Foreign::Lists);
        } else {
            ModelName::Register
        };
        Taken::For(model)
    }

    /// Distinguishes siblings from inserted rows if reads return several values where one was
    /// written. Only a store with siblings reports what a write replaced, supports deletes by key,
    /// or has its replicas read directly.
    fn overwritten(&self) -> Taken {
        let has_siblings = self.replies_context
            || self.asks(&Function::ReadReplica)
            || self.asks(&Function::Delete);
        match (self.reads_list, has_siblings) {
            (false, _) if self.reads_number || !self.replies_context => {
                Taken::For(ModelName::Register)
            }
            (_, true) => Taken::Siblings,
            (_, false) => Taken::Foreign(Foreign::Inserts),
        }
    }
}
