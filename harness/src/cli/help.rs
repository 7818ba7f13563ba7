//! The top-level `--help`, which groups commands by task. Clap has only one heading for them.

use std::fmt::Write as _;

use clap::Command;
use itertools::Itertools as _;

/// The most used commands, in that order. All others are listed by name.
const GROUPS: [(&str, &[&str]); 5] = [
    ("Run tests", &["run", "check", "explore", "crash-points", "merge"]),
    ("Get started", &["init", "demo", "suites", "targets", "faults", "doctor"]),
    ("Debug a failure", &["logs", "replay", "shrink", "bisect", "bundle"]),
    ("Measure", &["bench", "sweep", "compare"]),
    ("Use the bundled store", &["node", "store", "scale"]),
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
    let visible = root.get_subcommands().filter(|it| !it.is_hide_set()).map(Command::get_name);
    let others = visible.filter(|name| GROUPS.iter().all(|(_, names)| !names.contains(name)));
    let template = format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{list}\
         {header}More (see `schism help COMMAND`):{header:#}\n  {}\n\
         {header}Options:{header:#}\n{{options}}{{after-help}}",
        others.format(" ")
    );
    root.help_template(template)
}
