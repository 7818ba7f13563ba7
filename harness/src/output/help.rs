//! The generated parts of `--help`: the groups of commands, the list of faults, and where the manual is.

use std::fmt::Write as _;
use std::path::Path;

use clap::Command;
use plan::fault::FaultKind;
use plan::registry;

use super::console::style;

pub(crate) const FAULT_NAME_WIDTH: usize = 17;

/// The headings of `schism --help`, each with its commands. It lists every command that is not hidden.
const GROUPS: [(&str, &[&str]); 8] = [
    ("Run tests", &["run", "check", "explore", "crash-points", "merge"]),
    ("Get started", &["init", "demo", "suites", "targets", "workloads", "faults", "doctor"]),
    ("Break a cluster by hand", &["up", "ctl", "exec"]),
    ("Debug a failure", &["logs", "replay", "shrink", "bisect", "bundle", "report", "serve"]),
    ("Measure", &["bench", "sweep", "compare", "marks"]),
    ("Use the bundled store", &["node", "store", "scale"]),
    ("Test schism itself", &["selftest", "bugs", "matrix"]),
    ("Set up tools", &["adapter", "schema", "completions", "man"]),
];

/// Lists the subcommands under the headings of `GROUPS` in the help, because clap supports only one heading.
pub(crate) fn group_subcommands(root: Command) -> Command {
    let (header, literal) = (root.get_styles().get_header(), root.get_styles().get_literal());
    let mut list = String::new();
    for (heading, names) in GROUPS {
        let _ = writeln!(list, "{header}{heading}:{header:#}");
        for name in names {
            let about = root.find_subcommand(name).and_then(Command::get_about);
            let about = about.expect("each grouped command exists and has a description");
            let _ = writeln!(list, "  {literal}{name:14}{literal:#}{about}");
        }
    }
    let template = format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{list}\
         {header}Options:{header:#}\n{{options}}{{after-help}}"
    );
    root.help_template(template)
}

pub(crate) fn fault_summary() -> String {
    let line = |fault: &FaultKind| {
        let first_sentence = fault.info.about.split('.').next().unwrap_or_default();
        style().wrap(&format!("  {:<FAULT_NAME_WIDTH$}", fault.info.name), first_sentence)
    };
    let lines: String = registry::faults().map(line).collect();
    format!("Faults that a suite can inject (`schism faults` describes their parameters):\n{lines}")
}

pub(crate) fn manual_location() -> String {
    let program = std::env::current_exe().unwrap_or_default();
    let program_dir = program.parent().unwrap_or(&program);
    // Look beside the program (release archive), in `share/doc` (Python wheel), and in the source tree.
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let roots = [program_dir.to_owned(), program_dir.join("../share/doc/schism"), source];
    let root = roots.iter().find(|root| root.join("docs/guides/tutorial.md").is_file());
    let page = root.and_then(|root| root.join("README.md").canonicalize().ok());
    let hint = "README.md and docs/ in the source of schism";
    page.map_or(hint.to_owned(), |page| page.display().to_string())
}
