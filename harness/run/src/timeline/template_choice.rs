//! Chooses which of the user's test programs a run executes, by the conventions of the Antithesis testing platform.
//!
//! A container image can hold *templates*, which are directories of *test commands*. The seed selects one template
//! name, and the run uses that template's commands from all containers. A command's name prefix says when it runs.
//! Only load generators (*drivers*) and `anytime_` commands run during faults, so we prefer templates that have one.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Result, ensure};
use itertools::Itertools as _;
use sandbox::antithesis::templates::{Program, TEMPLATES};
use workloads::test_template::containers::{Command, is_command, runs_under_faults};

pub(crate) struct ContainerPrograms {
    pub(crate) name: String,
    pub(crate) programs: Vec<Program>,
    /// Whether this is a workload container: a client that tests the other containers.
    pub(crate) is_workload: bool,
    /// Whether the container has exited and will not restart, like a one-off setup job.
    pub(crate) has_exited: bool,
}

#[derive(Default)]
pub(crate) struct TemplateChoice {
    /// The programs of the chosen template, by the names that they have in the history.
    pub(crate) commands: BTreeMap<String, Command>,
    /// The templates that other seeds choose.
    pub(crate) other_templates: Vec<String>,
    /// The commands that no seed can run, each with the reason.
    pub(crate) skipped: Vec<String>,
}

impl ContainerPrograms {
    pub(crate) fn commands(&self) -> impl Iterator<Item = &Program> {
        self.programs.iter().filter(|program| is_command(&program.name))
    }
}

impl TemplateChoice {
    pub(crate) fn new(containers: &[ContainerPrograms], seed: u64) -> Result<TemplateChoice> {
        let running = containers.iter().filter(|container| !container.has_exited);
        let runnable = running.flat_map(ContainerPrograms::commands).collect_vec();
        let any_runs_under_faults = runnable.iter().any(|command| runs_under_faults(&command.name));
        let eligible =
            runnable.iter().filter(|it| !any_runs_under_faults || runs_under_faults(&it.name));
        let eligible_templates: BTreeSet<String> = eligible.map(|it| it.template.clone()).collect();
        let mut choice = TemplateChoice::default();
        for container in containers {
            for Program { template, name } in container.commands() {
                ensure!(
                    !template.is_empty(),
                    "{TEMPLATES}/{name} of {} would never run: move it into a template, such as {TEMPLATES}/main",
                    container.name
                );
                // Containers may share an image. A command can still run as long as one running container has it.
                let reason =
                    if !runnable.iter().any(|it| it.template == *template && it.name == *name) {
                        "its container has exited"
                    } else if !eligible_templates.contains(template) {
                        "its template has no driver or `anytime_` command"
                    } else {
                        continue;
                    };
                choice.skipped.push(format!("{template}/{name} of {} ({reason})", container.name));
            }
        }
        choice.other_templates.extend(eligible_templates);
        if let Some(index) = seed.checked_rem(choice.other_templates.len() as u64) {
            let template = choice.other_templates.remove(index as usize); // There is at least one template.
            choice.add_commands(containers, &template);
        }
        Ok(choice)
    }

    fn add_commands(&mut self, containers: &[ContainerPrograms], template: &str) {
        let has_one_workload_container = containers.iter().filter(|it| it.is_workload).count() == 1;
        for container in containers.iter().filter(|container| !container.has_exited) {
            let programs = container.programs.iter().filter(|program| program.template == template);
            for Program { name, .. } in programs {
                let program = Some(Path::new(TEMPLATES).join(template).join(name));
                // Command names must be unique, so add the container's name unless it is the only workload container.
                let key = if has_one_workload_container && container.is_workload {
                    name.clone()
                } else {
                    format!("{name}@{}", container.name)
                };
                self.commands.insert(key, Command { container: container.name.clone(), program });
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn container(name: &str, paths: &[&str]) -> ContainerPrograms {
        let parts = paths.iter().map(|it| it.split_once('/').unwrap());
        ContainerPrograms {
            name: name.to_owned(),
            programs: parts
                .map(|(template, name)| Program { template: template.into(), name: name.into() })
                .collect(),
            is_workload: name == "client",
            has_exited: name == "job",
        }
    }

    #[test]
    fn every_command_runs_under_some_seed_or_is_reported_as_skipped() {
        let containers = [
            container("client", &["a/serial_driver_x", "b/anytime_x", "lib/tool"]),
            container("db", &["a/eventually_x", "c/finally_x"]),
            container("job", &["a/serial_driver_x", "a/finally_y"]),
        ];
        for (seed, commands, other) in
            [(0, "eventually_x@db serial_driver_x", "b"), (1, "anytime_x", "a")]
        {
            let choice = TemplateChoice::new(&containers, seed).unwrap();
            assert_eq!(choice.commands.keys().join(" "), commands);
            assert_eq!(choice.other_templates, [other]);
            assert_eq!(
                choice.skipped,
                [
                    "c/finally_x of db (its template has no driver or `anytime_` command)",
                    "a/finally_y of job (its container has exited)"
                ]
            );
        }
    }
}
