//! `schism targets`: lists the targets (the servers that schism knows how to start) and whether they are installed, or
//! prints the definition of one. A target is written in Rust, or is a built-in YAML file.

use itertools::Itertools as _;
use plan::registry;
use plan::suite::{Suite, TARGET_SUITES};
use plan::targets::{ResolvedTarget, TargetSpec};
use sandbox::clock::find_program;
use store_cli::{Failure, bail_usage};
use targets::yaml::clients;
use workloads::registry::Entry;

use crate::output::print_text;

const HINT: &str = "\n`schism targets NAME` prints a definition.\n\
    For any other server, start with `schism init`.";

const SUPPORT_NOTE: &str = "\nThe last column is your own YAML target, whose client must implement the workload.\n\
    `join`, `leave`, `remove` and `replace` need `membership` commands, which a suite can add to a YAML target.";

#[derive(Debug, clap::Args)]
pub(crate) struct TargetsArguments {
    /// Print this target's definition, to copy into `cluster.target` of a suite; or a client, such as mysql_client.py
    name: Option<String>,
    /// Print a Markdown table of the workloads and faults that each target supports
    #[arg(long, conflicts_with = "name")]
    support: bool,
}

/// Lists each built-in target with the path of its program (or how to install it) and the built-in suites that test it.
/// Given a name, it prints that definition or client file instead. Given `--support`, it prints the support table.
pub(crate) fn targets(arguments: &TargetsArguments) -> Result<u8, Failure> {
    if arguments.support {
        print_text(support_table().trim_end())?;
        return print_text(SUPPORT_NOTE).map(|()| 0);
    }
    let yaml_targets = registry::ready_made_targets();
    let definitions = yaml_targets.iter().map(|target| (target.name, target.text));
    let mut files = definitions.chain(clients::PYTHON_FILES.iter().copied());
    if let Some((_, text)) = files.find(|(name, _)| arguments.name.as_deref() == Some(name)) {
        return print_text(text.trim_end()).map(|()| 0);
    }
    let mut rust_targets = registry::target_names();
    rust_targets.retain(|name| yaml_targets.iter().all(|target| target.name != name));
    if let Some(name) = &arguments.name {
        let reason =
            if rust_targets.contains(name) { "is written in Rust" } else { "is not a target" };
        let known = yaml_targets.iter().map(|target| target.name).join(", ");
        bail_usage!("`{name}` {reason}; there are YAML definitions of {known}");
    }
    for name in rust_targets {
        print_text(&format!("{name:<14} defined in this program"))?;
    }
    let suite_targets = TARGET_SUITES.iter().filter_map(|suite| {
        Some((suite.name, Suite::parse(suite.name, suite.text).ok()?.cluster.target_name()))
    });
    let suite_targets = suite_targets.collect_vec();
    for target in yaml_targets {
        let program = target.description().program.unwrap_or_default();
        let installation = match find_program(program.as_ref()) {
            Some(path) => path.display().to_string(),
            None => format!("not installed; {}", target.install_hint),
        };
        print_text(&format!("{:<14} {installation}", target.name))?;
        if let Some(package) = clients::missing_python_package(target) {
            print_text(&format!("{:<14} its client needs: pip install {package}", ""))?;
        }
        for (suite, _) in suite_targets.iter().filter(|(_, name)| name == target.name) {
            print_text(&format!("{:<14} schism run {suite}", ""))?;
        }
    }
    print_text(HINT).map(|()| 0)
}

/// Returns the Markdown table of `--support`: a column for each target, and a row for each workload and fault.
fn support_table() -> String {
    let mut names = registry::target_names();
    // The last column stands for a target that a user writes, so this is a minimal definition with dummy commands.
    let custom_target = serde_yaml::from_str(
        "{ start: [server], client: { command: [client] }, membership: { list: [ls], remove: [rm] } }",
    );
    let built_in = names.iter().cloned().map(TargetSpec::Named);
    let specs = built_in.chain([custom_target.expect("a valid target")]);
    let resolve = |spec| registry::resolve_target(Some(&spec)).expect("a known target");
    let targets =
        specs.map(|spec| ResolvedTarget::new(resolve(spec), &["n1".to_owned()])).collect_vec();
    names.push("subprocess client".to_owned());
    let row = |label: String, supports: &dyn Fn(&ResolvedTarget) -> bool| {
        let cells =
            targets.iter().map(|target| if supports(target) { "yes" } else { "no" }.to_owned());
        [label].into_iter().chain(cells).collect_vec()
    };
    let header = [&[String::new()], &names[..]].concat();
    let mut rows = vec![header, vec!["---".to_owned(); names.len() + 1]];
    for spec in workloads::registry::all().iter().filter_map(Entry::default_spec) {
        let workload = spec.build();
        let label = format!("workload `{}`", workload.describe().name);
        rows.push(row(label, &|target| {
            workloads::connector(&*workload, &*target.info.driver, /* nodes */ &[]).is_ok()
        }));
    }
    for fault in registry::faults() {
        rows.push(row(format!("fault `{}`", fault.info.name), &|target| {
            fault.info.requires.iter().all(|need| target.supports(*need))
        }));
    }
    rows.iter_mut().flatten().for_each(|cell| cell.insert_str(0, "| "));
    results::align_columns(/* indent */ "", &rows, /* right-aligned columns */ 0..0)
}
