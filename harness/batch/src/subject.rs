//! Describes what `schism bisect` and `schism compare` run: a suite, plan or benchmark, and a build of its server.
//!
//! To select a build of an external server, this module copies the suite, plan or benchmark file, and sets
//! `cluster.target.program` in the copy. A build of the bundled store is another `schism` binary, which does the run.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use plan::Plan;
use plan::suite::Suite;
use plan::suite::store_options::to_yaml_without_ignored;
use plan::suite::variables::VariableValues;
use plan::targets::{Description, TargetSpec};
use serde_yaml::Mapping;

use super::executor::Job;
use super::{write_text, write_yaml};

/// A suite, plan or benchmark, with the build and the options to run it with.
#[derive(Clone)]
pub struct RunSubject {
    /// The path of the file, or the name of an embedded suite.
    source: PathBuf,
    document: SubjectFile,
    /// The values with which `source` was read. A copy has them filled in.
    variables: VariableValues,
    /// The `schism` binary that performs the runs. `None` for the current one.
    program: Option<PathBuf>,
    options: Vec<OsString>,
}

/// The parsed content of the file to run.
#[derive(Clone)]
pub enum SubjectFile {
    /// A suite. Each seed turns it into a different plan.
    Suite(Suite),
    /// A plan, which has its own seed.
    Plan(Plan),
    /// A benchmark: its cluster and faults as a suite, and the YAML of the whole file.
    Benchmark(Suite, Mapping),
}

impl RunSubject {
    /// Returns a subject that runs with the current build. `document` was parsed from the file or suite `source`,
    /// with `variables` in place of the defaults.
    pub fn new(source: &str, variables: VariableValues, document: SubjectFile) -> RunSubject {
        RunSubject {
            source: source.into(),
            document,
            variables,
            program: None,
            options: Vec::new(),
        }
    }

    /// Returns this subject with `options` as the extra command-line arguments of each run.
    #[must_use]
    pub fn with_options(self, options: Vec<OsString>) -> RunSubject {
        RunSubject { options, ..self }
    }

    /// Returns the suite that the file contains.
    pub fn suite(&self) -> &Suite {
        let (SubjectFile::Suite(suite)
        | SubjectFile::Plan(Plan { suite, .. })
        | SubjectFile::Benchmark(suite, _)) = &self.document;
        suite
    }

    /// Returns the `schism` subcommand that runs this kind of file.
    pub fn subcommand(&self) -> &'static str {
        match self.document {
            SubjectFile::Suite(_) => "run",
            SubjectFile::Plan(_) => "replay",
            SubjectFile::Benchmark(..) => "bench",
        }
    }

    /// Returns this subject with `build` as its server. For an external server, writes the edited file to `copy_path`.
    pub fn with_build(&self, build: &Path, copy_path: PathBuf) -> Result<RunSubject> {
        let mut document = self.document.clone();
        let (SubjectFile::Suite(suite)
        | SubjectFile::Plan(Plan { suite, .. })
        | SubjectFile::Benchmark(suite, _)) = &mut document;
        if suite.cluster.target().info.is_schism_subcommand {
            return Ok(RunSubject { program: Some(build.to_owned()), ..self.clone() });
        }
        // Make a local path absolute. A bare file name would be looked up in `PATH`, which may hold another build.
        let is_local = suite.cluster.hosts.is_empty() && build.is_file();
        let build = if is_local { std::path::absolute(build)? } else { build.to_owned() };
        let program = Some(build.to_str().context("the path of a build must be UTF-8")?.to_owned());
        suite.cluster.target = suite.cluster.target.take().map(|target| {
            TargetSpec::Described(Box::new(Description { program, ..target.description() }))
        });
        ensure!(
            suite.cluster.target().info.can_replace_program,
            "{} would start the same server for every build: use \"{{{{program}}}}\" in `cluster.target.start`",
            self.source.display()
        );

        match &mut document {
            SubjectFile::Suite(suite) => write_text(&to_yaml_without_ignored(suite)?, &copy_path),
            SubjectFile::Plan(plan) => write_yaml(plan, &copy_path),
            SubjectFile::Benchmark(suite, file) => {
                let cluster = serde_yaml::from_str(&serde_yaml::to_string(&suite.cluster)?)?;
                file.insert("cluster".into(), cluster);
                write_yaml(file, &copy_path)
            }
        }?;
        let (variables, options) = (VariableValues::new(), self.options.clone());
        Ok(RunSubject { source: copy_path, document, variables, program: None, options })
    }

    /// Returns the job for one run with `seed`, which writes its results below `directory`. A plan keeps its own seed.
    pub fn job(&self, seed: u64, directory: PathBuf) -> Job {
        let mut arguments = vec![self.subcommand().into(), self.source.clone().into()];
        let assignments =
            self.variables.iter().map(|(name, value)| format!("--set={name}={value}"));
        arguments.extend(assignments.map(OsString::from).chain(self.options.iter().cloned()));
        if !matches!(self.document, SubjectFile::Plan(_)) {
            arguments.extend(["--seed".into(), seed.to_string().into()]);
        }
        Job { program: self.program.clone(), arguments, directory }
    }
}
