//! `schism faults`: lists the faults that a suite can inject, with their parameters and their *evidence*: the
//! observation which proves that a fault took effect. It also generates the reference page on faults.

use std::sync::LazyLock;

use clap::Args;
use itertools::Itertools as _;
use plan::fault::{CatalogueEntry, FaultKind, FaultParameter};
use plan::registry;
use store_cli::{Failure, bail_usage};

use crate::output::help::FAULT_NAME_WIDTH;
use crate::output::{print_text, style};

const PREFACE: &str = "\
# Faults

<!-- Generated from the registry of faults. -->

`schism faults` prints this list. Each fault also takes the [keys that schedule it and select its nodes](suites.md#faults), \
and must leave [evidence](evidence.md#the-faults-reached-the-server) of its effect. [The sandbox](../internals/sandbox.md) \
explains the mechanisms, and you can [write a fault in Rust](../guides/library.md#write-a-fault).
";

const COMMON_PARAMETERS: &str = "\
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

fn catalogue() -> impl Iterator<Item = &'static CatalogueEntry> {
    static ENTRIES: LazyLock<Vec<CatalogueEntry>> =
        LazyLock::new(|| registry::faults().map(FaultKind::catalogue_entry).collect());
    ENTRIES.iter()
}

fn requirements(entry: &CatalogueEntry) -> Option<String> {
    let fault = registry::find_fault(entry.kind)?;
    let needs = fault.info.requires.iter().map(|need| need.description()).collect_vec();
    (!needs.is_empty()).then(|| format!("Needs a target with {}.", needs.join(" and ")))
}

pub(crate) fn faults(arguments: &FaultsArguments) -> Result<u8, Failure> {
    if arguments.markdown {
        return print_text(markdown().trim_end()).map(|()| 0);
    }
    let is_requested =
        |entry: &&CatalogueEntry| arguments.kind.as_ref().is_none_or(|kind| kind == entry.kind);
    let entries = catalogue().filter(is_requested).collect_vec();
    if let (Some(kind), []) = (&arguments.kind, entries.as_slice()) {
        let known = catalogue().map(|entry| entry.kind).join(", ");
        bail_usage!("there is no fault `{kind}`; there are: {known}");
    }
    for entry in entries {
        print_text(&describe_fault(entry))?;
    }
    if arguments.kind.is_none() {
        print_text(COMMON_PARAMETERS)?;
    }
    Ok(0)
}

fn describe_fault(entry: &CatalogueEntry) -> String {
    let mut text = paragraph(entry.kind, entry.effect);
    text.extend(requirements(entry).map(|needs| paragraph("", &needs)));
    for parameter in entry.parameters {
        let line =
            format!("{} ({}): {}", parameter.name, parameter.value_type, parameter.description);
        text += &paragraph("", &line);
    }
    // Faults from extensions may lack an example. Their description ends here, without the line on evidence.
    if entry.example.is_empty() {
        return text;
    }
    text += &paragraph("", &format!("evidence: {}", entry.evidence));
    text + &format!("{:FAULT_NAME_WIDTH$}- {}\n", "", entry.example)
}

fn paragraph(label: &str, text: &str) -> String {
    style().wrap(&format!("{label:<FAULT_NAME_WIDTH$}"), text)
}

fn markdown() -> String {
    let faults_without = |key: &str| {
        let faults = catalogue()
            .filter(|entry| entry.parameters.iter().all(|parameter| parameter.name != key));
        faults.map(|entry| entry.kind).join("`, `")
    };
    let preface = format!(
        "{PREFACE}\nThere is no `at-once` for `{}`, and no `nodes` for `{}`.\n",
        faults_without("at-once"),
        faults_without("nodes"),
    );
    catalogue().fold(preface, |page, entry| page + &markdown_section(entry))
}

/// Whether `parameter` is documented on the page on suites: `nodes` or `at-once`, with the same text as for `kill`.
fn is_documented_elsewhere(parameter: &FaultParameter) -> bool {
    let mut common =
        catalogue().filter(|entry| entry.kind == "kill").flat_map(|entry| entry.parameters);
    ["nodes", "at-once"].contains(&parameter.name)
        && common.any(|other| other.description == parameter.description)
}

fn markdown_section(entry: &CatalogueEntry) -> String {
    let CatalogueEntry { kind, effect, parameters, evidence, example, .. } = entry;
    // If an earlier fault has the same evidence, link to it instead of repeating the text.
    let first = catalogue().find(|other| other.evidence == *evidence);
    let earlier = first.map(|first| first.kind).filter(|first| first != kind);
    let evidence =
        earlier.map_or((*evidence).to_owned(), |first| format!("as for [{first}](#{first})"));
    let text =
        requirements(entry).map_or((*effect).to_owned(), |needs| format!("{effect} {needs}"));
    let row = |key: &FaultParameter| {
        format!("| `{}` | {} | {} |\n", key.name, key.value_type, key.description)
    };
    let rows: String =
        parameters.iter().filter(|key| !is_documented_elsewhere(key)).map(row).collect();
    let table = match &rows[..] {
        "" => String::new(),
        rows => format!("| key | type | meaning |\n|---|---|---|\n{rows}\n"),
    };
    format!("\n## {kind}\n\n{text}\n\n{table}Evidence: {evidence}.\n\n```yaml\n- {example}\n```\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_is_set_apart_from_its_description() {
        for entry in catalogue() {
            assert_eq!(describe_fault(entry).split(' ').next(), Some(entry.kind));
        }
    }
}
