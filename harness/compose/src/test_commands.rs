//! Presents the workload containers of a run as an ordinary test template.
//!
//! The directory `commands` of the run gets a script for each test command, which runs it in its container. Without
//! drivers, the workload is the container's own command. Its driver is then a script that succeeds when the container
//! gets a reply, so that a workload which is idle or unanswered before or after the faults is no evidence.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use sandbox::home::{resolve, write_file};
use sandbox::image::EXEC_SCRIPT;
use sandbox::isolation::exec::{PID_FILE, process_directory};

use crate::launch::home;
use crate::{Kind, Project};

pub(crate) const TEMPLATES: &str = "/opt/antithesis/test/v1";
const DRIVERS: &[&str] = &["parallel_driver_", "serial_driver_", "singleton_driver_"];

const CHECKS: &[&str] = &["first_", "anytime_", "eventually_", "finally_"];
const AWAIT_REPLY: &str = include_str!("await_reply.awk");

/// The template of a run.
pub struct Staged {
    /// The directory with the scripts.
    pub directory: PathBuf,
    /// The containers whose own command is the workload.
    pub self_driven: Vec<String>,
    /// Whether a container has drivers of its own.
    pub has_drivers: bool,
    /// Describes the tests that do not run.
    pub not_checked: Vec<String>,
}

/// Returns the directory that the harness and the workload containers see at the same path.
pub fn shared_directory(run: &Path) -> PathBuf {
    run.join("commands/.shared")
}

/// Writes the scripts for one template, which `seed` selects. *Requires* that the containers have started.
pub fn stage(project: &Project, run: &Path, seed: u64) -> Result<Staged> {
    let mut staged = Staged {
        directory: run.join("commands"),
        self_driven: Vec::new(),
        has_drivers: false,
        not_checked: Vec::new(),
    };
    let (mut templates, mut elsewhere, mut roots) = (Vec::new(), Vec::new(), Vec::new());
    for container in &project.containers {
        // The commands of a container that has exited fail with that reason.
        let root = match process_directory(&home(run, &container.name)) {
            Ok(process) => process.join("root"),
            Err(_) => sandbox::image::Image::open(&container.image)?.root(),
        };
        if container.kind == Kind::Workload {
            refuse_misplaced(&container.name, &root)?;
            templates.extend(templates_in(&root));
            roots.push((&container.name, root));
        } else if !templates_in(&root).is_empty() {
            elsewhere.push(container.name.as_str());
        }
    }
    templates.sort();
    templates.dedup();
    let chosen =
        (!templates.is_empty()).then(|| templates.remove((seed % templates.len() as u64) as usize));
    let mut has_driver = false;
    for (container, root) in &roots {
        let Some(template) = &chosen else { break };
        let suffix = if roots.len() > 1 { format!("@{container}") } else { String::new() };
        has_driver |= staged.add_commands(
            &home(run, container),
            root,
            &Path::new(TEMPLATES).join(template),
            &suffix,
        )?;
    }
    staged.has_drivers = has_driver;
    for (container, root) in &roots {
        if !has_driver {
            let program = staged.directory.join(".await_reply.awk");
            write_file(&program, AWAIT_REPLY)?;
            // A failure of awk is none of the workload.
            let script = format!(
                "error=$(awk -f {} {} 2>&1) || echo \"awk failed: $error\" >\"$ANTITHESIS_OUTPUT_DIR/schism-no-result\"\n",
                quote(&program)?,
                quote(&home(run, container).join(PID_FILE))?
            );
            staged.add_script(
                &format!("parallel_driver_await_reply_to_{container}"),
                &script,
                0o755,
            )?;
        }
        if !has_driver || templates_in(root).is_empty() {
            staged.self_driven.push((*container).clone());
        }
    }
    if !templates.is_empty() {
        staged
            .not_checked
            .push(format!("test templates that other seeds choose: {}", templates.join(", ")));
    }
    if !elsewhere.is_empty() {
        staged.not_checked.push(format!(
            "test templates in services that are no `workload`: {}",
            elsewhere.join(", ")
        ));
    }
    Ok(staged)
}

impl Staged {
    /// Returns whether one of the commands is a driver.
    fn add_commands(
        &self,
        home: &Path,
        root: &Path,
        template: &Path,
        suffix: &str,
    ) -> Result<bool> {
        let mut has_driver = false;
        for name in entries(root, template) {
            let (path, file) = (template.join(&name), resolve(root, &template.join(&name))?);
            let is_executable = file
                .metadata()
                .is_ok_and(|it| it.is_file() && it.permissions().mode() & 0o111 != 0);
            // A script that lacks the permission keeps that defect, which the workload reports.
            if is_executable || file.is_file() && is_program(&file)? {
                let script =
                    format!("exec {} {}\n", quote(&home.join(EXEC_SCRIPT))?, quote(&path)?);
                self.add_script(
                    &format!("{name}{suffix}"),
                    &script,
                    if is_executable { 0o755 } else { 0o644 },
                )?;
                has_driver |= DRIVERS.iter().any(|it| name.starts_with(it));
            }
        }
        Ok(has_driver)
    }

    fn add_script(&self, name: &str, script: &str, mode: u32) -> Result<()> {
        let path = self.directory.join(name);
        write_file(&path, &format!("#!/bin/sh\n{script}"))?;
        Ok(fs::set_permissions(path, Permissions::from_mode(mode))?)
    }
}

fn is_program(file: &Path) -> Result<bool> {
    Ok(file.extension().is_none_or(|it| it == "sh" || it == "py")
        || fs::read(file)?.starts_with(b"#!"))
}

fn refuse_misplaced(container: &str, root: &Path) -> Result<()> {
    let templates = templates_in(root);
    for name in entries(root, TEMPLATES.as_ref()) {
        let is_command = DRIVERS.iter().chain(CHECKS).any(|it| name.starts_with(it));
        ensure!(
            !is_command || templates.contains(&name),
            "{TEMPLATES}/{name} of {container} would never run: move it into a template, such as {TEMPLATES}/main"
        );
    }
    Ok(())
}

/// Returns the names of the templates in the file system at `root`.
pub(crate) fn templates_in(root: &Path) -> Vec<String> {
    let mut names = entries(root, TEMPLATES.as_ref());
    names.retain(|it| {
        !it.starts_with(['.', '_'])
            && !it.starts_with("helper_")
            && !entries(root, &Path::new(TEMPLATES).join(it)).is_empty()
    });
    names
}

fn entries(root: &Path, directory: &Path) -> Vec<String> {
    let Ok(Ok(entries)) = resolve(root, directory).map(fs::read_dir) else { return Vec::new() };
    entries.filter_map(|it| it.ok()?.file_name().into_string().ok()).collect()
}

fn quote(path: &Path) -> Result<String> {
    Ok(shlex::try_quote(&path.to_string_lossy())?.into_owned())
}
