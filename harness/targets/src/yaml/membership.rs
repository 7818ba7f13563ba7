//! Changes cluster membership by running the commands `list`, `add`, `remove` and `leave` of a target defined in YAML.
//! A command runs on an existing member, called `via`. In its template, `subject` is the node that joins or leaves.

use std::net::IpAddr;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use async_trait::async_trait;
use minijinja::context;
use minijinja::value::Serde;
use plan::suite::{ValidationError, ValidationResult};
use plan::targets::membership::{Change, ChangeError, MembershipApi, MembershipView};
use plan::targets::{MembershipCommands, NodeContext};

use super::{TemplateVariables, Templates, YamlTarget};

impl YamlTarget {
    fn commands(&self, node: &NodeContext) -> Result<&MembershipCommands> {
        self.settings_of_node(&node.name)
            .membership
            .as_ref()
            .context("its role has no `membership`")
    }

    pub(super) fn validate_membership(&self, node: &str) -> ValidationResult {
        let Some(MembershipCommands { list, add, remove, leave, min_members }) =
            &self.settings_of_node(node).membership
        else {
            return Ok(());
        };
        let invalid = |message| Err(ValidationError::new("target.membership", message));
        if list.is_empty() || remove.is_empty() {
            return invalid("needs the commands `list` and `remove`");
        }
        if *min_members == Some(0) {
            return invalid("`min-members` must be at least 1");
        }
        let templates = self.templates(self.example_variables(node));
        templates.render_command("membership", list)?; // An error points at the YAML key `membership`.
        // Render the other commands with a made-up subject, to find errors in their templates before the run.
        let templates = with_subject(templates, "n2", /* number */ 2, [10, 0, 0, 2].into());
        templates.render_command("membership", &[&add[..], remove, leave].concat()).map(drop)
    }

    async fn list_members(&self, node: &NodeContext) -> Result<MembershipView> {
        let command =
            self.templates(node.into()).render_command("membership", &self.commands(node)?.list)?;
        let output = node.shell.run(&command, node.timeouts.command()).await?;
        // A server may print the node `n1` as `etcd-n1`, so split a token at `_` and `-` unless it is a node's name.
        let tokens = output.split(|c: char| !c.is_ascii_alphanumeric() && !"._-".contains(c));
        let is_node = |word: &str| node.nodes.iter().any(|peer| peer.name == word);
        let mut words: Vec<_> = tokens.clone().collect();
        words.extend(
            tokens.filter(|token| !is_node(token)).flat_map(|token| token.split(['_', '-'])),
        );
        let listed = node.nodes.iter().filter(|peer| {
            words.contains(&peer.name.as_str())
                || words.contains(&peer.address.ip().to_string().as_str())
        });
        // `list` reports no *epoch* (a version number of the member list), so the epoch 0 is only a placeholder.
        let members = listed.map(|peer| peer.name.clone());
        let view = MembershipView { lacks_epoch: true, ..MembershipView::new(0, members) };
        ensure!(
            view.has_member(&node.name),
            "`membership.list` does not print the node's own name or IP address"
        );
        Ok(view)
    }

    /// Returns the next command for `change`, or an empty one if the member list already shows the change.
    async fn next_command(&self, via: &NodeContext, change: &Change) -> Result<Vec<String>> {
        let MembershipCommands { add, remove, leave, .. } = self.commands(via)?;
        let view = self.list_members(via).await?;
        let (command, subject) = match change {
            _ if change.has_begun_in(&view) => return Ok(Vec::new()),
            // A node that replaces a lost member can be added only after that member has been removed.
            Change::Join { replaces: Some(lost), .. } if view.has_member(lost) => (remove, lost),
            Change::Join { node, .. } => (add, node),
            Change::Leave { node } if !leave.is_empty() => (leave, node), // Graceful, unlike `remove`.
            Change::Leave { node } | Change::Remove { node, .. } => (remove, node),
            // Changing a node's share of the data needs keyspaces, which a target defined in YAML does not have.
            Change::Reweigh { .. } => unreachable!("`reweigh` requires keyspaces"),
        };
        let index = via.nodes.iter().position(|peer| peer.name == *subject);
        let index = index.expect("plans name only nodes of the cluster");
        let variables =
            TemplateVariables { node: subject.clone(), number: index + 1, ..via.into() };
        // If the suite has several separate clusters, nodes are numbered within their own cluster.
        let number = variables.scoped_to_own_cluster(&via.groups).number;
        let ip = via.nodes[index].address.ip();
        let templates = with_subject(self.templates(via.into()), subject, number, ip);
        Ok(templates.render_command("membership", command)?)
    }
}

fn with_subject(templates: Templates, node: &str, number: usize, ip: IpAddr) -> Templates {
    templates.with_variables(context! { subject => context! { node, number, ip => Serde(ip) } })
}

#[async_trait]
impl MembershipApi for YamlTarget {
    async fn view(&self, node: &NodeContext, _: Duration) -> Result<MembershipView> {
        self.list_members(node).await
    }

    async fn request(
        &self,
        via: &NodeContext,
        change: &Change,
        _: Duration,
    ) -> Result<(), ChangeError> {
        let command = self.next_command(via, change).await;
        let command = command.map_err(|error| ChangeError::Refused(format!("{error:#}")))?;
        if command.is_empty() {
            return Ok(());
        }
        // A failed command is indeterminate, because the members may still commit the change.
        via.run(&command, via.timeouts.command())
            .await
            .map_err(|error| ChangeError::Indeterminate(format!("{error:#}")))
    }
}
