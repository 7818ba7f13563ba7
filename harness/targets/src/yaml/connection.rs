//! Renders the target's key `connection`: templates for environment variables, such as `DATABASE_URL`, that tell an
//! application how to reach the servers. The target and each of its *roles* (named groups of nodes) can define them.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use itertools::Itertools as _;
use minijinja::context;
use minijinja::value::Serde;
use plan::suite::{ValidationError, ValidationResult, yaml_path};

use super::{TemplateVariables, Templates, YamlTarget};

type EnvVars = BTreeMap<String, String>;

impl YamlTarget {
    /// Returns the environment variables of the target and all its roles. A name that is defined several times keeps
    /// its first value. Each role's own value then gets a prefixed name: `URL` of the role `cache` becomes `CACHE_URL`.
    pub(super) fn render_connection(
        &self,
        variables: &TemplateVariables,
    ) -> ValidationResult<EnvVars> {
        let roles = &self.description.roles;
        let serves_clients = |node: &str| match self.role_index(node) {
            Some(index) => roles[index].serves_clients(),
            None => roles.is_empty(),
        };
        let mut env = self.render_for(&self.description.connection, variables, &serves_clients)?;
        let mut role_values = Vec::new();
        for (index, role) in roles.iter().enumerate() {
            let prefix = role.name.to_ascii_uppercase().replace('-', "_");
            let mut templates = self.resolved_role_descriptions[index].connection.clone();
            // A role that runs a built-in target (named by its key `like`) also exports its nodes' addresses.
            // `prefix` goes in the middle of that name, so it may begin with a digit. The `_` lets the check allow it.
            if role.like.is_some() && is_env_name(&format!("_{prefix}")) {
                templates.insert(format!("SCHISM_{prefix}_NODES"), "{{addresses}}".to_owned());
            }
            let is_selected = |node: &str| role.nodes.iter().any(|name| name == node);
            let rendered =
                self.render_for(&templates, variables, &is_selected).map_err(|mut error| {
                    error.path.splice(1..1, ["roles".into(), index.into()]); // `target.roles[index].connection`
                    error
                })?;
            role_values
                .extend(rendered.into_iter().map(|(name, value)| (prefix.clone(), name, value)));
        }
        let definition_counts =
            env.keys().chain(role_values.iter().map(|(_, name, _)| name)).cloned().counts();
        for (prefix, name, value) in role_values {
            if definition_counts[&name] > 1 {
                env.insert(format!("{prefix}_{name}"), value.clone());
            }
            env.entry(name).or_insert(value);
        }
        Ok(env)
    }

    /// Renders `templates` for the nodes that `is_selected` selects, in their order in `variables`. `{{ip}}` and
    /// `{{port}}` are those of the first node. The result is empty if no node is selected.
    fn render_for(
        &self,
        templates: &EnvVars,
        variables: &TemplateVariables,
        is_selected: &dyn Fn(&str) -> bool,
    ) -> ValidationResult<EnvVars> {
        if let Some(name) = templates.keys().find(|name| !is_env_name(name)) {
            let message = "must consist of letters, digits and `_`, and not begin with a digit";
            let path = yaml_path!["target", "connection", name.as_str()];
            return Err(ValidationError::at(path, message));
        }
        // The candidates are the cluster's members and its *support nodes*: helper services and one-off jobs.
        let nodes = variables.members.iter().chain(&variables.support_nodes);
        let nodes = nodes.filter(|member| is_selected(&member.node)).collect_vec();
        let Some(first) = nodes.first().filter(|_| !templates.is_empty()) else {
            return Ok(EnvVars::new());
        };
        let addresses =
            nodes.iter().map(|member| SocketAddr::new(member.ip, self.port_of(&member.node)));
        let address_variables = context! {
            ip => Serde(first.ip),
            port => self.port_of(&first.node),
            addresses => addresses.format(",").to_string(),
            members => Serde(&nodes),
        };
        let variables = TemplateVariables { node: first.node.clone(), ..variables.clone() };
        let role_groups = self.node_groups(std::slice::from_ref(&first.node));
        Templates::new(&role_groups, variables)
            .with_variables(address_variables)
            .render_map("connection", templates)
    }
}

fn is_env_name(name: &str) -> bool {
    name.starts_with(|c: char| !c.is_ascii_digit())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}
