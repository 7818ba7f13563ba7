//! The arguments of `schism check`, the rules for combining them, and their translation into checker settings.

use std::collections::BTreeSet;
use std::path::PathBuf;

use anyhow::{Result, bail, ensure};
use checker::model::{FailedCas, ModelName};
use checker::pbs::PartialQuorum;
use checker::{Amount, BankSetup, Budget, CheckSettings, Conflicts, History, Property, Value};
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use itertools::Itertools as _;

use super::HistorySource;
use super::names::{FormatName, NamedProperty, Tuples, model_parser, property_parser};
use crate::options::{CheckerOptions, WaiveOption};
use crate::output::{ResultOptions, SnapshotOptions};

/// Arguments of `schism check`
#[derive(Debug, Args)]
#[command(after_help = CHECK_EXAMPLES)]
// `--verbose` is hidden, because this command always prints every result.
#[command(mut_arg("verbose", |argument| argument.hide(true)))]
#[command(mut_arg("json", |arg| arg.help("Print a JSON array with each history's path, verdict and findings")))]
#[expect(clippy::struct_excessive_bools, reason = "independent flags of the command line")]
pub(crate) struct CheckArguments {
    /// Histories: JSON, EDN or logs of Jepsen, compressed or not; `-` for standard input; a run of schism, Jepsen or
    /// etcd's robustness tests; a crash state saved by `crash-points`; or a bundle (an archived run)
    #[arg(required = true, value_name = "FILE")]
    pub(super) histories: Vec<PathBuf>,
    /// Properties to check; inferred if omitted. For a run directory, only those that the run checked
    #[arg(short = 'p', long = "property", value_name = "PROPERTY", value_delimiter = ',',
        value_parser = property_parser(), hide_possible_values = true)]
    pub(super) named_properties: Vec<NamedProperty>,
    /// Data type of the keys; inferred if omitted
    #[arg(short, long, value_parser = model_parser())]
    pub(super) model: Option<ModelName>,
    /// Initial value of registers, strings and counters, such as 0 or nil. If omitted, counters start
    /// at 0, and reads that an unknown initial value could explain are not violations
    #[arg(long, value_name = "VALUE", value_parser = parse_value)]
    pub(super) initial: Option<Value>,
    /// A failed compare-and-set proves that the register held another value; by default it proves nothing
    #[arg(long)]
    pub(super) failed_cas_observes: bool,
    /// When a later write of a register must win over an earlier one; used by lost-writes, resurrection and stale-reads
    #[arg(long, value_name = "RULE", conflicts_with = "verify", value_parser = conflicts_parser())]
    conflicts: Option<Conflicts>,
    /// Ignore the values that updates return; use only their success
    #[arg(long)]
    ignore_results: bool,
    /// Execute the custom checker programs that a run's suite names; only for run directories that you trust
    #[arg(long, conflicts_with = "verify")]
    pub(super) run_checkers: bool,
    /// Sum of a bank's balances; if omitted, the total that most reads saw
    #[arg(long, value_name = "AMOUNT", conflicts_with = "verify", allow_negative_numbers = true)]
    total: Option<Amount>,
    /// A bank's accounts: a count (8 for 0 to 7), or names (a,b,c)
    #[arg(long, value_parser = parse_accounts, conflicts_with = "verify")]
    accounts: Option<BTreeSet<String>>,
    /// Quorums of the store, such as 3/1/2, to print the expected staleness beside the measured one
    #[arg(long, value_name = "N/R/W")]
    pub(super) quorum: Option<PartialQuorum>,
    /// Format of the files: jsonl, edn, log or plume (the text format of the checker Plume); if omitted, detected
    #[arg(long, value_enum, hide_possible_values = true)]
    pub(super) format: Option<FormatName>,
    /// Whether values are `[key value]` tuples, as written by jepsen.independent: yes, no or auto
    #[arg(long, value_enum, default_value_t = Tuples::Auto, hide_possible_values = true)]
    pub(super) tuples: Tuples,
    /// Print only names and verdicts, as JSON for snapshot tests
    #[arg(long, conflicts_with_all = ["json", "output", "verify"])]
    pub(super) normalized: bool,
    /// Write a proof of the verdict on one property, for --verify (default:
    /// linearizability, or strict-serializable for transactions)
    #[arg(long, value_name = "FILE")]
    pub(super) certificate: Option<PathBuf>,
    /// Verify this certificate against the history, and do nothing else
    #[arg(long, value_name = "CERTIFICATE", conflicts_with_all = [
        "certificate", "named_properties", "json", "model", "initial", "failed_cas_observes", "export", "pictures", "stats",
        "time_budget",
    ])]
    pub(super) verify: Option<PathBuf>,
    /// Export the history as EDN for Jepsen and Knossos: to a file if it has one key, else to a directory with a file
    /// for each key
    #[arg(long, value_name = "PATH")]
    pub(super) export: Option<PathBuf>,
    /// Draw each counterexample as SVG, into this directory
    #[arg(long, value_name = "DIRECTORY")]
    pub(super) pictures: Option<PathBuf>,
    /// Print the time and memory used for reading and checking
    #[arg(long)]
    pub(super) stats: bool,
    #[command(flatten)]
    pub(super) checkers: CheckerOptions,
    #[command(flatten)]
    pub(super) result: ResultOptions,
    #[command(flatten)]
    pub(super) waive: WaiveOption,
    #[command(flatten)]
    pub(super) snapshot: SnapshotOptions,
}

pub(super) const BANK_OPTIONS_ERROR: &str =
    "--total and --accounts only affect banks: they need -p bank or -p constant-sum";

const CHECK_EXAMPLES: &str = "\
Properties:
  linearizability  each operation takes effect atomically between invocation and completion
  sequential       each key has one order of operations that agrees with every process
  causal           a process that sees a write also sees all writes that caused it
  sessions         read your writes, monotonic reads, monotonic writes, writes follow reads
  set              acknowledged elements stay in the set (Jepsen's set-full)
  eventual         final reads return every acknowledged add to a counter or a set
  stale-reads      a read returns what was acknowledged before it began, or something newer
  false-siblings   values that are returned together were written concurrently
  resurrection     deleted values do not come back
  lost-writes, convergence: final replica reads have every acknowledged write, or are all equal
  staleness, service: measure how far reads were behind, and throughput and outages under faults
  liveness, uninterrupted: answers resume within 5 s after the last fault, or never stop for 2 s
  majority-availability, total-availability: in a partition only the majority answers, or all do
  bank             transfers keep the total and overdraw no account; constant-sum may overdraw
  log, watch       no record or event is lost, repeated or reordered; counter: reads match the adds
  at-least-once, at-most-once, fifo: for queues; leases, mutual-exclusion, fencing: for locks

Isolation levels, and the anomalies that each forbids besides those above it:
  read-uncommitted    G0 (writes in no single order), reads that miss their own writes
  read-committed      G1a, G1b, G1c (reads of what was aborted, or not yet committed)
  snapshot-isolation  G-single (read skew), G-nonadjacent (long fork), lost update
  serializable        G2-item (write skew); Adya's repeatable-read is the same, PostgreSQL's is not
Between read-committed and snapshot-isolation: cursor-stability, monotonic-atomic-view, read-atomic,
causal (without the order of processes: causal-cerone), prefix, parallel-snapshot-isolation.
The prefix strong-session- adds per-process order to a level; strong- adds real-time order.
Transactions are checked for strict-serializable (strong-serializable) unless -p names another level.

Examples:
  schism check history.edn --initial 0                 registers that start at 0
  schism check -p linearizability -m lock locks.jsonl  a lock that only its holder may release
  schism check -p staleness --quorum 3/1/1 h.jsonl     measured and expected staleness
  schism check -p snapshot-isolation append.edn        transactions, as Elle reads them
  schism check h.jsonl --certificate h.cert            write a proof of the verdict
  schism check h.jsonl --verify h.cert                 verify that proof
  schism check h.jsonl --pictures counterexamples --json

To record a history of your own, write one line for each event, in the order of events:
  {\"time\":120000,\"process\":3,\"type\":\"invoke\",\"f\":\"write\",\"key\":\"x\",\"value\":42}
  {\"time\":910000,\"process\":3,\"type\":\"ok\",\"f\":\"write\",\"key\":\"x\",\"value\":42}
A transaction has \"f\":\"txn\" and its steps as value: [[\"append\",\"x\",3],[\"r\",\"y\",[1,2]]].
The time is in nanoseconds. An operation ends as `ok` if it happened, as `fail` if it certainly did
not happen, and as `info` if that is unknown, for example after a timeout.

Exit codes: 0 valid, 1 invalid, 2 unknown, 254 wrong usage or a file that cannot be read, 255 the
harness failed. The worst verdict of all histories decides.";

/// Parses `--initial`: `nil`, JSON, an EDN number or keyword, or else an unquoted string.
fn parse_value(text: &str) -> Result<Value, String> {
    if text == "nil" {
        return Ok(Value::Nil);
    }
    match serde_json::from_str(text) {
        Ok(Value::Note(_)) => Err("a register holds a value, not a map".to_owned()), // A JSON object.
        Ok(value) => Ok(value),
        Err(_) if text.starts_with(':') => Ok(Value::Literal(text.to_owned())),
        // An integer that is not valid JSON, such as 007, is taken as a string.
        Err(_) if text.parse::<i64>().is_ok() => Ok(Value::Text(text.to_owned())),
        Err(_) => Ok(Value::parse_number(text).unwrap_or_else(|| Value::Text(text.to_owned()))),
    }
}

fn parse_accounts(text: &str) -> Result<BTreeSet<String>, &'static str> {
    let names = text.split(',').map(|name| name.trim().trim_start_matches(':').to_owned());
    let names: BTreeSet<String> = names.collect();
    match text.parse() {
        Ok(count @ 1..=1_000_000_u32) => Ok((0..count).map(|number| number.to_string()).collect()),
        _ if names.len() > 1 && !names.contains("") => Ok(names),
        _ => Err("expected a number from 1 to 1000000, or several names with commas between them"),
    }
}

impl CheckArguments {
    pub(super) fn properties(&self) -> Vec<Property> {
        self.named_properties.iter().map(|named| named.property).collect()
    }

    /// Whether the options need the history itself, so that a run's saved findings are not enough.
    pub(super) fn needs_history(&self) -> bool {
        self.named_properties.iter().any(|named| named.property.is_measurement())
            || [&self.certificate, &self.verify, &self.export].iter().any(|path| path.is_some())
    }

    /// Returns the first given option that changes how a history is interpreted. Such options are rejected for a run
    /// directory, whose plan already fixes the interpretation.
    pub(super) fn option_conflicting_with_plan(&self) -> Option<&'static str> {
        let options = [
            ("--model", self.model.is_some()),
            ("--initial", self.initial.as_ref().is_some_and(|value| !value.is_nil())),
            ("--failed-cas-observes", self.failed_cas_observes),
            ("--conflicts", self.conflicts.is_some()),
            ("--ignore-results", self.ignore_results),
            ("--total", self.total.is_some()),
            ("--accounts", self.accounts.is_some()),
            ("--tuples", self.tuples == Tuples::Yes),
        ];
        options.into_iter().find_map(|(option, is_given)| is_given.then_some(option))
    }

    /// Applies `--ignore-results` and `--initial`. Without a plan, also translates operations such as `increment`.
    pub(super) fn normalize_history(&self, mut history: History, has_plan: bool) -> History {
        if !has_plan {
            history = history.with_standard_operations();
        }
        if self.ignore_results {
            history = history.without_update_results();
        }
        match &self.initial {
            Some(value) => history.starting_with(value),
            None => history,
        }
    }

    pub(super) fn validate(&self) -> Result<()> {
        let file_options = [
            ("--certificate", &self.certificate),
            ("--verify", &self.verify),
            ("--export", &self.export),
            ("--pictures", &self.pictures),
        ];
        for (option, path) in file_options {
            let is_alone = path.is_none() || self.histories.len() == 1;
            ensure!(is_alone, "{option} takes one history, and several were given");
        }
        let files =
            file_options.iter().map(|option| option.1).chain([&self.snapshot.file]).flatten();
        if let Some(file) = files.flat_map(std::path::absolute).duplicates().next() {
            bail!("two options name {}; give each a file of its own", file.display());
        }
        if self.snapshot.directory().is_some() {
            let is_plain =
                !self.result.json && file_options.iter().all(|option| option.1.is_none());
            ensure!(
                is_plain,
                "with a directory of snapshots, use --output json, and write no other files"
            );
        } else if self.snapshot.is_given() {
            ensure!(
                self.histories.len() == 1 && HistorySource::is_single_history(&self.histories[0]),
                "for several histories, give --snapshot a directory, such as snapshots/"
            );
        }
        // An option that would have no effect is rejected, so that users do not rely on it.
        let properties = self.properties();
        let is_requested = |property: Property| properties.contains(&property);
        let is_order_checked = is_requested(Property::Linearizability) || properties.is_empty();
        for (option, is_given) in
            [("--model", self.model.is_some()), ("--failed-cas-observes", self.failed_cas_observes)]
        {
            ensure!(
                is_order_checked || !is_given,
                "{option} only affects linearizability: it needs -p linearizability"
            );
        }
        let uses_conflicts = [Property::LostWrites, Property::Resurrection, Property::StaleReads]
            .into_iter()
            .any(is_requested);
        ensure!(
            self.conflicts.is_none() || uses_conflicts,
            "--conflicts needs -p lost-writes, -p resurrection or -p stale-reads"
        );
        let uses_bank = is_requested(Property::Bank) || is_requested(Property::ConstantSum);
        ensure!(self.bank().is_unknown() || uses_bank || properties.is_empty(), BANK_OPTIONS_ERROR);
        if self.certificate.is_some() {
            self.certified_property()?;
        }
        ensure!(
            self.quorum.is_none() || is_requested(Property::Staleness),
            "--quorum only affects staleness: it needs -p staleness"
        );
        Ok(())
    }

    /// Returns the property that `--certificate` must prove, or `None` if `--property` was not given.
    pub(super) fn certified_property(&self) -> Result<Option<Property>> {
        let property = match self.named_properties[..] {
            [] => return Ok(None),
            [named] => named.property,
            _ => bail!("--certificate takes one property, and several were given"),
        };
        let others = Property::all().filter(|other| !matches!(other, Property::Isolation(_)));
        let known = others.filter(|other| other.is_certified()).map(Property::name).join(", ");
        ensure!(
            property.is_certified(),
            "no certificate exists for {property}, only for {known} and isolation levels"
        );
        Ok(Some(property))
    }

    fn bank(&self) -> BankSetup {
        let mut bank = BankSetup::default();
        (bank.total, bank.accounts) = (self.total, self.accounts.clone());
        bank
    }

    pub(super) fn checker_settings(&self, budget: &Budget) -> CheckSettings {
        let failed_cas = if self.failed_cas_observes {
            FailedCas::ObservedDifference
        } else {
            FailedCas::DidNotHappen
        };
        CheckSettings {
            model: self.model,
            failed_cas,
            quorum: self.quorum,
            is_initial_unknown: self.initial.is_none(),
            budget: budget.clone(),
            bank: self.bank(),
            conflicts: self.conflicts.unwrap_or_default(),
        }
    }
}

fn conflicts_parser() -> impl TypedValueParser<Value = Conflicts> {
    PossibleValuesParser::new(Conflicts::NAMES).try_map(|name| serde_json::from_value(name.into()))
}
