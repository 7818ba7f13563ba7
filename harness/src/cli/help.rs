//! The top-level `--help`, which groups commands by task. Clap has only one heading for them.

use std::fmt::Write as _;

use clap::Command;

/// All visible commands, the most used first.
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

/// Replaces the list of commands in the help of `root`.
pub(super) fn grouped(root: Command) -> Command {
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
