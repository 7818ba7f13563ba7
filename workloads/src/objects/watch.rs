//! Watches and historical reads of keys whose changes have revisions, as in etcd.
//!
//! A watch is one operation that collects notifications for a fixed time. Watches start in the recent past,
//! at the revision of the last compaction, and in the future.

use checker::{Budget, CheckSettings, Checker, Event, Function, Gap, History, Kind, Value};
use rand::RngExt;

use super::fields;
use crate::key_options::key_options;
use crate::keys::ActiveKeys;
use crate::{
    ChaCha8Rng, Datatype, FinalReads, Generator, Invocation, Variation, Workload, WorkloadInfo,
    WorkloadOptions,
};

/// How many revisions before the latest one an operation may ask for.
const PAST_REVISIONS: i64 = 20;

key_options! {
    #[non_exhaustive]
    WatchOptions, "watch", "Watches and reads at past, compacted and future revisions, as in etcd.",
    checkers: [Watch],
    /// The number of keys.
    keys as "keys": u64 = 2 in 1..=1_000_000,
    /// How long each watch lasts, in milliseconds. It must be shorter than the clients' timeout.
    wait_ms as "wait-ms": u32 = 250 in 1..=86_400_000,
    /// The share of watches that request a progress notification.
    progress_ratio as "progress-ratio": f64 = 0.25 in 0.0..=1.0,
    /// The share of compactions among all operations.
    compact_ratio as "compact-ratio": f64 = 0.02 in 0.0..=1.0,
    /// The share of writes that also read the key at some revision, and fail if that is compacted or in the future.
    transaction_ratio as "transaction-ratio": f64 = 0.0 in 0.0..=1.0,
    /// How far beyond the latest revision an operation may ask.
    future_revisions as "future-revisions": u32 = 3 in 1..=1_000_000_000,
    /// The most watches at a time. With long watches, this keeps the other clients writing.
    max_watches as "max-watches": u32 = 1000 in 1..=1_000_000,
}

impl WatchOptions {
    fn vary_options(&mut self, variation: &mut Variation<'_>) {
        // A limit on watches is chosen to fit the numbers of clients and keys.
        variation.keeps_clients = self.max_watches != WatchOptions::default().max_watches;
        if !variation.keeps_clients {
            self.keys = variation.one_of("watched keys", [1, 2, 4]);
        }
        // A frequent bug in one feature would otherwise hide the bugs of all others.
        for (name, ratio) in [
            ("share of progress requests", &mut self.progress_ratio),
            ("share of compactions", &mut self.compact_ratio),
            ("share of transactions", &mut self.transaction_ratio),
        ] {
            *ratio = variation.one_of(name, [0.0, *ratio]);
        }
    }
}

impl Workload for WatchOptions {
    fn describe(&self) -> WorkloadInfo<'_> {
        let compact = (self.compact_ratio > 0.0).then_some("compact");
        let operations =
            ["write", "delete", "watch", "read-at"].into_iter().chain(compact).map(Function::named);
        WorkloadInfo::new(Self::NAME, &self.keyspace, Datatype::Watch, operations)
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        let keys = ActiveKeys::new(&self.keyspace, self.keys as usize, u64::MAX);
        Box::new(WatchGenerator {
            rng,
            keys,
            options: self.clone(),
            latest: 1,
            compacted: None,
            watches: 0,
        })
    }

    fn checkers(&self, _: usize, _: &Budget) -> Vec<Box<dyn Checker>> {
        super::checkers(&self.keyspace, self.properties(), &CheckSettings::default())
    }

    fn gaps(&self, _: &History) -> Vec<Gap> {
        vec![Gap::scope(format!(
            "{}: watches that fall silent, or wrongly report a compaction",
            self.keyspace
        ))]
    }

    fn final_reads(&self) -> Option<&dyn FinalReads> {
        Some(self)
    }
}

impl FinalReads for WatchOptions {
    fn transactions(&self, history: &History) -> Vec<Invocation> {
        let prefix = format!("{}:", self.keyspace);
        let updates = history
            .operation_refs()
            .filter(|it| it.is_overwrite() && it.key().is_some_and(|key| key.starts_with(&prefix)));
        let latest = updates.filter_map(|it| it.reply()?.number()).max().unwrap_or(1);
        super::for_each_key(
            history,
            &self.keyspace,
            &Function::named("read-at"),
            &Value::Int(latest),
        )
    }
}

struct WatchGenerator {
    rng: ChaCha8Rng,
    keys: ActiveKeys,
    options: WatchOptions,
    /// The highest revision of an acknowledged update.
    latest: i64,
    compacted: Option<i64>,
    watches: u32,
}

impl Generator for WatchGenerator {
    fn next(&mut self, _worker: u32) -> Option<Invocation> {
        let WatchGenerator { rng, keys, options, latest, compacted, watches } = self;
        let key = keys.pick(rng);
        let past = (*latest - rng.random_range(0..=PAST_REVISIONS)).max(1);
        let revision = match rng.random_range(0..4) {
            0 => latest.saturating_add(rng.random_range(1..=i64::from(options.future_revisions))),
            1 => compacted.unwrap_or(past),
            _ => past,
        };
        let choices = if *watches < options.max_watches { 10 } else { 8 };
        let (f, value) = match rng.random_range(0..choices) {
            _ if rng.random_bool(options.compact_ratio) => {
                *compacted = Some(past).max(*compacted);
                ("compact", Value::Int(past))
            }
            0..4 if rng.random_bool(options.transaction_ratio) => {
                let [value, revision] = [key.next_value(), revision].map(Value::Int);
                ("write", fields::map(&[("value", value), ("read_revision", revision)]))
            }
            0..4 => ("write", Value::Int(key.next_value())),
            4..6 => ("delete", Value::Nil),
            6..8 => ("read-at", Value::Int(revision)),
            _ => {
                let argument = fields::map(&[
                    ("revision", Value::Int(revision)),
                    ("wait_ms", Value::Int(options.wait_ms.into())),
                    ("progress", Value::Bool(rng.random_bool(options.progress_ratio))),
                ]);
                *watches += 1;
                ("watch", argument)
            }
        };
        Some(Invocation { f: Function::named(f), key: key.name.clone(), value })
    }

    fn observe(&mut self, event: &Event) {
        if event.kind != Kind::Invoke && event.f.name() == "watch" {
            self.watches = self.watches.saturating_sub(1);
        }
        if event.kind == Kind::Ok && matches!(event.f, Function::Write | Function::Delete) {
            self.latest = self.latest.max(event.value.number().unwrap_or(0));
        }
    }
}
