//! Packs a run or a crash state into one archive that replays on another machine.

mod bug_report;
mod crash_state;
mod file_kind;
mod inputs;
mod layout;
mod pack;
mod plan;
mod recording;
mod unpack;
mod withholding;

use std::io;
use std::path::{Path, PathBuf};

use jiff::Timestamp;

pub use self::crash_state::CrashBundle;
use self::inputs::Inputs;
use self::layout::{INPUTS, PLAN, RECORDED, REPORT, SMALLEST};
use crate::directory::refused;
use crate::events::{RunEvents, STORE_EVENTS_FILE, STORE_TRACES_FILE};
use crate::report::files::load;
use crate::{RenderError, RunDirectory, Summary, load_history};

/// The content of an archive.
pub struct Bundle {
    entries: Vec<(PathBuf, Content)>,
    /// What the sender should check.
    pub warnings: Vec<String>,
    started: Timestamp,
    /// The paths that the user has asked for.
    includes: Vec<PathBuf>,
    /// The files of Compose secrets.
    secret_files: Vec<PathBuf>,
    has_recording: bool,
}

enum Content {
    Text(String),
    File(PathBuf),
    /// A file or directory that a crash has left. It is never altered.
    Data(PathBuf),
}

impl Bundle {
    /// Selects the files of `run`. `includes` are absolute paths of further files and directories.
    pub fn collect(run: &RunDirectory, includes: &[PathBuf]) -> Result<Bundle, RenderError> {
        let (summary, history): (Summary, _) =
            (load(&run.summary())?, load_history(&run.history())?);
        let events = RunEvents::load(run, &history)
            .map_err(|error| refused("read", &run.events(), error))?;
        let mut inputs = Inputs::new(run, events.working_directory.as_deref(), includes)?;
        let plan = plan::read_portable(&Bundle::plan_of(run), &mut inputs)?;
        let mut plans = vec![(PLAN, plan.clone())];
        let smallest = Bundle::shrunk_plan_path(run);
        if smallest.exists() {
            plans.push((SMALLEST, plan::read_portable(&smallest, &mut inputs)?));
            plans.pop_if(|(_, text)| crate::migration::has_never_failed(text));
        }
        let findings: Vec<_> = load(&run.findings())?;
        let recommended = &plans[plans.len() - 1];
        let report =
            bug_report::render(&summary, &findings, &events, recommended, &inputs.requirements);
        let mut bundle = Bundle::new(summary.run.started, includes);
        plans.push(("recorded/plan.yaml", plan));
        for (name, text) in [(REPORT, report)].into_iter().chain(plans) {
            bundle.entries.push((name.into(), Content::Text(text)));
        }
        let mut nodes = summary.run.nodes.clone();
        nodes.extend(
            events
                .nodes()
                .into_iter()
                .map(str::to_owned)
                .filter(|it| !summary.run.nodes.contains(it)),
        );
        bundle.add_recorded(run, &nodes);
        bundle.with_inputs(inputs)
    }

    fn new(started: Timestamp, includes: &[PathBuf]) -> Bundle {
        Bundle {
            entries: Vec::new(),
            warnings: Vec::new(),
            started,
            includes: includes.to_vec(),
            secret_files: Vec::new(),
            has_recording: false,
        }
    }

    fn with_inputs(mut self, inputs: Inputs) -> Result<Bundle, RenderError> {
        self.warnings.extend(inputs.warnings);
        self.secret_files = inputs.secrets;
        let names: serde_json::Value = inputs.files.keys().map(|it| it.to_string_lossy()).collect();
        self.entries.push((INPUTS.into(), Content::Text(format!("{names:#}\n"))));
        for (name, source) in inputs.files {
            if self.entries.iter().any(|(taken, _)| name.starts_with(taken)) {
                let error = io::Error::other("a bundle has its own file of that name");
                return Err(refused("pack", &source, error).into());
            }
            let changed = source.metadata().and_then(|it| it.modified());
            if changed.is_ok_and(|time| Timestamp::try_from(time).is_ok_and(|it| it > self.started))
            {
                self.warnings.push(format!("{} has changed since the run", name.display()));
            }
            self.entries.push((name, Content::File(source)));
        }
        Ok(self)
    }

    /// Adds reports and logs. Nodes' other files stay out: their data is large, and an image's settings hold variables.
    fn add_recorded(&mut self, run: &RunDirectory, nodes: &[String]) {
        let mut files = vec![
            run.report_html(),
            run.timeline(),
            run.history(),
            run.events(),
            run.findings(),
            run.summary(),
        ];
        files.extend(nodes.iter().map(|node| run.log(node)));
        for file in [STORE_EVENTS_FILE, STORE_TRACES_FILE] {
            files.extend(nodes.iter().map(|node| run.node(node).join(file)));
        }
        for directory in [run.outputs(), run.captures()] {
            files.extend(directory.read_dir().into_iter().flatten().flatten().map(|it| it.path()));
        }
        for file in files {
            self.add_output(run, file);
        }
    }

    fn add_output(&mut self, run: &RunDirectory, file: PathBuf) {
        if file.is_file() && !file.is_symlink() {
            let name = file.strip_prefix(run.path()).expect("the file is in the run");
            self.entries.push((Path::new(RECORDED).join(name), Content::File(file)));
        }
    }
}
