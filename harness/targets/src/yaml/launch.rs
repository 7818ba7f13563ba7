//! Renders the Jinja templates of a YAML target into a node's `Launch`: its command, environment and files. A
//! `Description` is the parsed YAML, and a *role* is a named group of nodes that can override the target's keys.

use cluster::http::Endpoint;
use minijinja::context;
use plan::suite::{ValidationError, ValidationResult, spread_replicas, yaml_path};
use plan::targets::templates::{TemplateVariables, Templates};
use plan::targets::{Check, Description, Launch, MayExit, RestartPolicy};
use sandbox::image::ENTRYPOINT;

use super::YamlTarget;

impl YamlTarget {
    /// Returns the renderer for one node. It adds variables such as `replicas` and `connection` to `variables`.
    pub(super) fn templates(&self, variables: TemplateVariables) -> Templates {
        let groups = self.node_groups(std::slice::from_ref(&variables.node));
        // A *ready-made* role runs a built-in target such as etcd as a separate cluster, so count only this node's own.
        let member_count = variables.clone().scoped_to_own_cluster(&groups).members.len();
        let configured_replicas = self.settings_of_node(&variables.node).replicas;
        let replicas = configured_replicas.map_or(member_count, |count| count.min(member_count));
        // `connection` has the variables for reaching the ready-made roles. A failure to render them is ignored below,
        // because `validate_templates` has already reported it.
        let connection = self.has_ready_made_roles().then(|| self.render_connection(&variables));
        let site = variables.datacentres.iter().find(|(_, nodes)| nodes.contains(&variables.node));
        let datacentre = site.map_or("", |(name, _)| name);
        let replicas_by_datacentre = spread_replicas(&variables.datacentres, replicas);
        let placement = context! { replicas, datacentre, replicas_by_datacentre };
        let templates = Templates::new(&groups, variables).with_variables(placement);
        match connection {
            Some(Ok(connection)) => templates.with_variables(context! { connection }),
            _ => templates,
        }
    }

    /// Returns made-up variables for `node`, with which templates can be checked before a cluster exists.
    pub(super) fn example_variables(&self, node: &str) -> TemplateVariables {
        TemplateVariables::example(node, self.port_of(node), None)
            .with_nodes_of(&self.node_groups(&[]))
    }

    /// Renders the launch of a node. `program`, if given, replaces the target's binary, as in an upgrade.
    pub fn render_launch(
        &self,
        variables: TemplateVariables,
        program: Option<&str>,
    ) -> ValidationResult<Launch> {
        let description = self.settings_of_node(&variables.node);
        let templates = self.templates(variables);
        let Some(program) = program else { return render(&templates, description) };
        let launch = render(&templates.with_variables(context! { program }), description)?;
        Ok(Launch { program: Some(program.to_owned()), ..launch })
    }

    /// Checks all templates by rendering them with example values, for one node of each role.
    pub(super) fn validate_templates(&self) -> ValidationResult {
        self.render_connection(&self.example_variables("n1"))?;
        for node in self.example_nodes() {
            self.render_launch(self.example_variables(node), None).map_err(|mut error| {
                if let Some(index) = self.role_index(node) {
                    // Turns the error's path `target.KEY` into `target.roles[index].KEY`.
                    error.path.splice(1..1, ["roles".into(), index.into()]);
                }
                error
            })?;
        }
        let templates = self.templates(self.example_variables("n1"));
        templates.render_command("repair", self.repair_command())?;
        templates.render_command("setup", &self.description.setup).map(drop)
    }

    /// Whether an upgrade can replace the binary of `node`, which it can if `{{program}}` affects the rendered launch.
    pub(super) fn has_replaceable_program(&self, node: &str) -> bool {
        let launch = |program| {
            let launch = self.render_launch(self.example_variables(node), program).ok()?;
            Some(Launch { program: None, version: Vec::new(), ..launch }) // Neither field affects how the node starts.
        };
        launch(None) != launch(Some(""))
    }
}

/// Renders the launch. Also renders the templates that are only used later, such as `ready`, to report errors early.
fn render(templates: &Templates, target: &Description) -> ValidationResult<Launch> {
    if target.stop_timeout.is_some_and(|timeout| timeout.is_zero()) {
        return Err(ValidationError::new("target.stop-timeout", "must be greater than zero"));
    }
    let restart = target.restart.unwrap_or_default();
    let may_exit = target.may_exit.clone().unwrap_or(MayExit::Any(false)); // By default, no exit is tolerated.
    if restart == RestartPolicy::Never && may_exit != MayExit::Any(false) {
        return Err(ValidationError::new("target.may-exit", "needs a `restart` policy"));
    }
    let mut command = templates.render_command("start", &target.start)?;
    if command.is_empty() {
        command.push(ENTRYPOINT.to_owned()); // Without `start`, run the entrypoint of the container image.
    }
    for (field, check) in [("ready", &target.ready), ("leader", &target.leader)] {
        check.as_ref().map(|check| render_check(templates, field, check)).transpose()?;
    }
    templates.render_command("setup", &target.setup)?;
    templates.render_command("promote", &target.promote)?;
    let render_metrics_url = |url: &String| templates.render_text("metrics", url);
    Ok(Launch {
        environment: templates.render_map("environment", &target.environment)?,
        files: templates.render_map("files", &target.files)?,
        metrics: target.metrics.as_ref().map(render_metrics_url).transpose()?,
        program: target.program.clone(),
        version: templates.render_command("version", &target.version)?,
        stop_signal: target.stop_signal,
        stop_timeout: target.stop_timeout,
        stop_exit_code: target.stop_exit_code,
        private_tmp: target.private_tmp.unwrap_or(!target.roles.is_empty()),
        fail_on_log: target.fail_on_log.clone(),
        restart,
        may_exit,
        after_start: templates.render_command("after-start", &target.after_start)?,
        host_names: templates.render_command("host-names", &target.host_names)?,
        ..Launch::new(command)
    })
}

/// Renders the templates in `check`. `field` is its YAML key, for error messages.
pub(super) fn render_check(
    templates: &Templates,
    field: &str,
    check: &Check,
) -> ValidationResult<Check> {
    Ok(match check {
        Check::Tcp(address) => Check::Tcp(templates.render_text(field, address)?),
        Check::Http(url) => {
            let url = templates.render_text(field, url)?;
            Endpoint::parse(&url).map_err(|error| {
                ValidationError::at(yaml_path!["target", field], error.to_string())
            })?;
            Check::Http(url)
        }
        Check::Command(command) => Check::Command(templates.render_command(field, command)?),
    })
}
