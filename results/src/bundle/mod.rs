//! Packs a run into one archive that replays on another machine.
//!
//! ```text
//! NAME/BUG.md          the bug report
//! NAME/replay.yaml     the plan with portable paths, and smallest.yaml if the run was shrunk
//! NAME/client.py …     the files that the plans name, as they lay in the working directory
//! NAME/recorded/       the reports, history, events and logs of the run, and on request its recording
//! ```

mod bug_report;
mod inputs;
mod recording;
mod secrets;

use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use flate2::write::GzEncoder;

use self::inputs::Inputs;
use self::secrets::Masked;
use crate::events::RunEvents;
use crate::report::render::load;
use crate::run::directory::{read, refused};
use crate::{RenderError, RunDirectory, Summary, load_history};

const RECORDED: &str = "recorded";

/// The content of an archive.
pub struct Bundle {
    entries: Vec<(PathBuf, Content)>,
    /// What the sender should check.
    pub warnings: Vec<String>,
    modified: u64,
    /// The paths that the user has asked for.
    includes: Vec<PathBuf>,
    /// The files of Compose secrets.
    secret_files: Vec<PathBuf>,
    /// A recording reproduces the logs, and its replay needs them unmasked.
    has_recording: bool,
}

enum Content {
    Text(String),
    File(PathBuf),
}

impl Bundle {
    /// Selects the files of `run`. `includes` are absolute paths of further files and directories.
    pub fn collect(run: &RunDirectory, includes: &[PathBuf]) -> Result<Bundle, RenderError> {
        let (summary, history): (Summary, _) =
            (load(&run.summary())?, load_history(&run.history())?);
        let events = RunEvents::load(run, &history)
            .map_err(|error| refused("read", &run.events(), error))?;
        let root =
            events.working_directory.as_deref().filter(|it| it.is_dir()).unwrap_or(Path::new("."));
        let mut inputs =
            Inputs::new(root.canonicalize().map_err(|error| refused("open", root, error))?);
        for path in includes {
            inputs.include(path);
        }
        let mut plans = vec![("replay.yaml", portable_plan(&run.plan(), &mut inputs)?)];
        let smallest = run.path().join("smallest.yaml");
        if smallest.exists() {
            plans.push(("smallest.yaml", portable_plan(&smallest, &mut inputs)?));
        }
        let findings: Vec<_> = load(&run.findings())?;
        let recommended =
            plans.iter().rfind(|(_, text)| !text.starts_with("# 0 of")).unwrap_or(&plans[0]);
        let report =
            bug_report::render(&summary, &findings, &events, recommended, &inputs.requirements);
        let modified = summary.run.started.as_second().unsigned_abs();
        let mut bundle = Bundle {
            entries: Vec::new(),
            warnings: inputs.warnings,
            modified,
            includes: includes.to_vec(),
            secret_files: inputs.secrets,
            has_recording: false,
        };
        for (name, text) in [("BUG.md", report)].into_iter().chain(plans) {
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
        for (name, source) in inputs.files {
            if bundle.entries.iter().any(|(taken, _)| *taken == name) {
                return Err(refused(
                    "pack",
                    &source,
                    io::Error::other("a bundle has its own file of that name"),
                )
                .into());
            }
            let changed = source.metadata().and_then(|it| it.modified());
            if changed.is_ok_and(|time| time > summary.run.started.into()) {
                bundle.warnings.push(format!("{} has changed since the run", name.display()));
            }
            bundle.entries.push((name, Content::File(source)));
        }
        Ok(bundle)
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
        for directory in [run.outputs(), run.captures()] {
            files.extend(directory.read_dir().into_iter().flatten().flatten().map(|it| it.path()));
        }
        for file in files.into_iter().filter(|it| it.is_file() && !it.is_symlink()) {
            let name = Path::new(RECORDED)
                .join(file.strip_prefix(run.path()).expect("these files are in the run"));
            self.entries.push((name, Content::File(file)));
        }
    }

    /// Writes a gzipped tar archive with the one directory `name`, and reports each file and its size to `on_file`.
    pub fn write(&self, name: &str, out: &File, on_file: &dyn Fn(&Path, u64)) -> io::Result<()> {
        let mut archive = tar::Builder::new(GzEncoder::new(out, flate2::Compression::default()));
        let secrets = secrets::in_environment();
        for (path, content) in &self.entries {
            let named = |error: io::Error| {
                io::Error::new(error.kind(), format!("{}: {error}", path.display()))
            };
            let (data, bytes, is_executable): (Box<dyn Read>, _, _) = match content {
                Content::Text(text) => (Box::new(text.as_bytes()), text.len() as u64, false),
                Content::File(source) => {
                    let metadata = fs::metadata(source).map_err(named)?;
                    (
                        Box::new(File::open(source).map_err(named)?),
                        metadata.len(),
                        metadata.mode() & 0o100 != 0,
                    )
                }
            };
            let is_output = path.starts_with(RECORDED) && !self.has_recording || path == "BUG.md";
            let data = Masked::new(data, if is_output { &secrets } else { &[] });
            on_file(path, bytes);
            let mut header = tar::Header::new_gnu();
            header.set_size(bytes);
            header.set_mode(if is_executable { 0o755 } else { 0o644 });
            header.set_mtime(self.modified);
            header.set_uid(0);
            header.set_gid(0);
            archive
                .append_data(&mut header, Path::new(name).join(path), data.take(bytes))
                .map_err(named)?;
        }
        archive.into_inner()?.finish()?.sync_all()
    }
}

/// Returns the plan at `path` with the paths of the bundle. It keeps the comment at its top.
fn portable_plan(path: &Path, inputs: &mut Inputs) -> Result<String, RenderError> {
    let text = String::from_utf8_lossy(&read(path)?).trim_start_matches('\u{feff}').to_owned();
    let invalid = |error| refused("read", path, io::Error::other(error));
    let mut plan = serde_yaml::from_str(&text).map_err(invalid)?;
    inputs.adopt("", &mut plan);
    if secrets::mentions_secret(&text) {
        inputs.warnings.push(format!("{} may hold a password", path.display()));
    }
    let comment: String =
        text.split_inclusive('\n').take_while(|line| line.starts_with('#')).collect();
    Ok(comment + &serde_yaml::to_string(&plan).map_err(invalid)?)
}
