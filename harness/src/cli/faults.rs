//! `schism faults`: lists the faults that a suite can inject, with their parameters and evidence.

use std::sync::LazyLock;

use clap::Args;

use super::{Failure, say, style};
use crate::faults::registry::{self, Registered};
use crate::plan::aliases;
use crate::plan::fault::{Entry, Parameter};

/// Width of the column of names.
const INDENT: usize = 17;

/// The beginning of the page `docs/reference/faults.md`.
const PREFACE: &str = "\
# Faults

<!-- Generated from the registry of faults. -->

Every fault that a suite can inject, with its parameters and the evidence that it took effect. `schism faults` prints the \
same. How each of them is produced is described in [sandbox.md](../internals/sandbox.md); the keys `every`, `at`, \
`after-operations` and `lasting`, which all of them have, and the node selectors, in [suites.md](suites.md#faults).

A run is `Unknown`, never `Valid`, if half or more of the faults that one entry of a suite asked for, or the only one, left no \
evidence. A cancelled fault does not count if another of its kind took effect.
";

/// The end of the page `docs/reference/faults.md`.
const CUSTOM: &str = "
## Faults of your own

A Rust program that depends on schism implements `harness::api::CustomFault`, whose documentation has an example, and calls \
`harness::api::register_fault::<MyFault>()` at the start of `main`.

| you write | schism provides |
|---|---|
| a struct with the options, which derives `Deserialize` | the keys of the schedule, `nodes` and `at-once`; errors with line numbers |
| `inject` and `heal` | the chosen nodes, their client addresses, and the `Cluster` |
| the `Evidence` that they return | the history, the report, and `Unknown` if the fault had no effect |

The options are written to the plan, so that program can replay, shrink and explore such runs. The plain `schism` command \
cannot read their plans.
";

/// The parameters that every fault has, which follow the list.
const WHEN: &str = "\
Every fault needs a duration (`lasting: 1s`), and one key that says when it begins:
  every: 2s              repeatedly; this is the mean time from the end of one to the beginning of
                         the next. It varies by up to half, as does the duration
  at: 2s                 once, this long after the beginning of the phase `faults`
  after-operations: 500  once, when clients have invoked this many operations
With `swarm: true` each run injects a random subset of the faults, at a higher rate.
A run is unknown, never valid, if half or more of the faults that one entry asked for, or the only one,
left no evidence that they took effect. A wipe is cancelled if it had to wait for other nodes until
its planned end; this is tolerated if another wipe of the run took effect.";

/// Arguments of `schism faults`
#[derive(Debug, Args)]
pub(crate) struct FaultsArguments {
    /// Show only this fault
    kind: Option<String>,
    /// Print the page `docs/reference/faults.md` (Markdown)
    #[arg(long, hide = true, conflicts_with = "kind")]
    markdown: bool,
}

fn catalogue() -> impl Iterator<Item = &'static Entry> {
    static ENTRIES: LazyLock<Vec<Entry>> =
        LazyLock::new(|| registry::all().map(Registered::entry).collect());
    ENTRIES.iter()
}

fn name(entry: &Entry) -> &'static str {
    aliases::FAULTS.documented(entry.kind)
}

/// Returns what the fault needs of a target, as a sentence.
fn requirements(entry: &Entry) -> Option<String> {
    let needs: Vec<_> =
        registry::named(entry.kind)?.requires.iter().map(|it| it.description()).collect();
    (!needs.is_empty()).then(|| format!("Needs a target with {}.", needs.join(" and ")))
}

/// Prints every fault, or one.
pub(crate) fn faults(arguments: &FaultsArguments) -> Result<u8, Failure> {
    if arguments.markdown {
        say(markdown().trim_end())?;
        return Ok(0);
    }
    let is_asked = |entry: &&Entry| {
        arguments.kind.as_ref().is_none_or(|kind| kind == entry.kind || kind == name(entry))
    };
    let entries: Vec<&Entry> = catalogue().filter(is_asked).collect();
    if let (Some(kind), []) = (&arguments.kind, entries.as_slice()) {
        let known: Vec<&str> = catalogue().map(name).collect();
        let known = known.join(", ");
        return Err(Failure::usage(anyhow::anyhow!(
            "there is no fault `{kind}`; there are: {known}"
        )));
    }
    for entry in entries {
        say(&described(entry))?;
    }
    if arguments.kind.is_none() {
        say(WHEN)?;
    }
    Ok(0)
}

/// Returns a list of all faults with one sentence each, for `schism run --help`.
pub(crate) fn summary() -> String {
    let line = |fault: &Registered| {
        let first = fault.manual.what.split('.').next().unwrap_or_default();
        style().wrap(&format!("  {:<INDENT$}", aliases::FAULTS.documented(fault.name)), first)
    };
    let lines: String = registry::all().map(line).collect();
    format!("Faults that a suite can inject (`schism faults` describes their parameters):\n{lines}")
}

fn described(entry: &Entry) -> String {
    let mut text = paragraph(name(entry), entry.what);
    text.extend(requirements(entry).map(|it| paragraph("", &it)));
    for parameter in entry.parameters {
        let line = format!("{} ({}): {}", parameter.name, parameter.takes, parameter.means);
        text += &paragraph("", &line);
    }
    // A custom fault has only a description.
    if entry.example.is_empty() {
        return text;
    }
    text += &paragraph("", &format!("evidence: {}", entry.evidence));
    text + &format!("{:INDENT$}- {}\n", "", entry.example)
}

/// Wraps `text`, with `head` at the beginning of the first line.
fn paragraph(head: &str, text: &str) -> String {
    style().wrap(&format!("{head:<INDENT$}"), text)
}

/// Returns the page `docs/reference/faults.md`.
fn markdown() -> String {
    catalogue().fold(PREFACE.to_owned(), |page, entry| page + &section(entry)) + CUSTOM
}

fn section(entry: &Entry) -> String {
    let Entry { what, parameters, evidence, example, .. } = entry;
    let kind = name(entry);
    let first = catalogue().find(|it| it.evidence == *evidence).map(name).filter(|it| *it != kind);
    let evidence = first.map_or((*evidence).to_owned(), |it| format!("as for [{it}](#{it})"));
    let what = requirements(entry).map_or((*what).to_owned(), |it| format!("{what} {it}"));
    let row = |it: &Parameter| format!("| `{}` | {} | {} |\n", it.name, it.takes, it.means);
    let rows: String = parameters.iter().map(row).collect();
    let table = match &rows[..] {
        "" => String::new(),
        rows => format!("| key | type | meaning |\n|---|---|---|\n{rows}\n"),
    };
    format!("\n## {kind}\n\n{what}\n\n{table}Evidence: {evidence}.\n\n```yaml\n- {example}\n```\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_is_set_apart_from_its_description() {
        for entry in catalogue() {
            assert_eq!(described(entry).split(' ').next(), Some(name(entry)));
        }
    }
}
