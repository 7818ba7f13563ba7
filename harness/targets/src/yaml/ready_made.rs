//! Lets a *role*, a named group of nodes, run a built-in ("ready-made") target, as in
//! `{ name: db, nodes: [n1, n2, n3], like: postgres }`. That target is the role's *base*.
//!
//! Such a role inherits its settings from its base, not from the suite's target. It is a separate cluster: its start
//! command lists only its own nodes as peers, and the harness queries them with the base's client. If the role *serves
//! clients* (workloads connect to it), no other role may, because checkers treat all such nodes as one database.

use itertools::Itertools as _;
use plan::registry;
use plan::suite::{ValidationError, ValidationResult, yaml_path};
use plan::targets::{Description, MarkSource, NodeKind, NodeRole};
use workloads::Protocol;

use super::{BuiltInTarget, YamlTarget};

/// Returns the target that each role names in `like`.
pub(super) fn find_bases(target: &Description) -> ValidationResult<Vec<Option<BuiltInTarget>>> {
    let roles = target.roles.iter().enumerate();
    roles
        .map(|(index, role)| find_base(role).map_err(|why| role_error(index, "like", why)))
        .collect()
}

fn find_base(role: &NodeRole) -> Result<Option<BuiltInTarget>, String> {
    let Some(name) = &role.like else { return Ok(None) };
    let base = find_role_base(name)?;
    if role.kind() == NodeKind::Job {
        return Err("cannot be combined with `job`".to_owned());
    }
    // `membership` has the commands that add and remove nodes. `promote` makes a replica the primary in a failover.
    if role.membership.is_some() && !base.description().promote.is_empty() {
        return Err(format!("cannot be combined with `membership`, because {name} has `promote`"));
    }
    Ok(Some(base))
}

/// Returns the built-in target `name`, or the reason why it cannot be the base of a role.
pub fn find_role_base(name: &str) -> Result<BuiltInTarget, String> {
    let has_no_roles = |target: &&BuiltInTarget| target.description().roles.is_empty();
    let why = match registry::find_ready_made(name) {
        Some(base) if has_no_roles(&base) => return Ok(*base),
        Some(_) => format!("{name} has roles of its own"),
        None if registry::target_names().iter().any(|known| known == name) => {
            format!("{name} is not defined in YAML")
        }
        None => format!("there is no target `{name}`"),
    };
    let known = registry::ready_made_targets()
        .iter()
        .filter(has_no_roles)
        .map(|target| target.name)
        .join(", ");
    Err(format!("{why}; these can share a cluster: {known}"))
}

fn role_error(role: usize, key: &str, message: impl Into<String>) -> ValidationError {
    ValidationError::at(yaml_path!["cluster", "target", "roles", role, key], message.into())
}

/// Decides which ready-made role serves clients, and lets `target` inherit the client and replica settings of its base.
/// That is the one with `clients: true`. If no role at all can serve clients, it is the first ready-made role that gets
/// faults and does not set `clients`.
pub(super) fn select_client_role(
    target: &mut Description,
    bases: &[Option<BuiltInTarget>],
) -> ValidationResult {
    let roles = &target.roles;
    // A role without a base can serve clients only if the suite names a client, or the role sets `clients: true`.
    let can_serve = |role: &NodeRole| {
        role.serves_clients() && (target.client.is_some() || role.clients == Some(true))
    };
    let ready_made = || roles.iter().enumerate().filter(|(_, role)| role.like.is_some());
    let explicit = ready_made().find(|(_, role)| role.serves_clients());
    let fallback =
        ready_made().find(|(_, role)| role.kind() == NodeKind::Tested && role.clients.is_none());
    let Some((index, role)) = explicit.or(fallback.filter(|_| !roles.iter().any(can_serve))) else {
        return Ok(());
    };
    if let Some(other) = roles.iter().find(|other| can_serve(other) && !std::ptr::eq(*other, role))
    {
        let message = format!(
            "`{}` serves clients too, and a checker would take both for one database",
            other.name
        );
        return Err(
            role_error(index, "clients", message).help("set `clients: false` in one of them")
        );
    }
    if !target.promote.is_empty() {
        let message =
            "cannot serve clients, because the target's `promote` applies to those that do";
        return Err(role_error(index, "like", message));
    }
    let Description { client, operations, replicas, isolated_reads, repair, .. } =
        bases[index].map_or_default(|base| base.description());
    *target = target.merged_over(Description {
        replicas,
        isolated_reads,
        repair,
        client,
        operations,
        ..Description::default()
    });
    for (position, role) in target.roles.iter_mut().enumerate() {
        role.clients = Some(position == index);
    }
    Ok(())
}

/// Returns each role's description (its YAML settings), merged over its base, or over `target` if it has none.
pub(super) fn complete_role_descriptions(
    target: &Description,
    bases: &[Option<BuiltInTarget>],
) -> Vec<Description> {
    let describe = |(role, base): (&NodeRole, &Option<BuiltInTarget>)| match base {
        Some(base) => {
            role.merged_over(&Description { private_tmp: target.private_tmp, ..base.description() })
        }
        None => role.merged_over(target),
    };
    target.roles.iter().zip(bases).map(describe).collect()
}

/// Returns the name of a cluster with ready-made roles, such as `postgres + api`.
pub(super) fn cluster_name(target: &Description) -> Option<String> {
    let tested = target.roles.iter().filter(|role| role.kind() == NodeKind::Tested);
    let names = || tested.map(|role| role.like.as_ref().unwrap_or(&role.name)).unique().join(" + ");
    target.roles.iter().any(|role| role.like.is_some()).then(names)
}

impl YamlTarget {
    /// Returns the target that the role of `node` names in `like`.
    pub(super) fn role_base(&self, node: &str) -> Option<BuiltInTarget> {
        self.role_bases[self.role_index(node)?]
    }

    pub(super) fn ready_made_roles(&self) -> impl Iterator<Item = (&NodeRole, &Description)> {
        let roles = self.description.roles.iter().zip(&self.resolved_role_descriptions);
        roles.filter(|(role, _)| role.like.is_some())
    }

    pub(super) fn has_ready_made_roles(&self) -> bool {
        self.ready_made_roles().next().is_some()
    }

    /// Whether a role that receives faults has a base whose client can report the leader.
    pub(super) fn has_role_reporting_leader(&self) -> bool {
        self.ready_made_roles().any(|(role, description)| {
            role.kind() == NodeKind::Tested
                && description.client.as_ref().is_some_and(Protocol::can_query_role)
        })
    }

    /// Returns the *marks* (events that a run counts) of roles with faults, named after the base: `postgres-promoted`.
    pub(super) fn marks_of_roles(&self) -> Vec<(String, MarkSource)> {
        let mut marks = Vec::new();
        for (role, description) in self.ready_made_roles() {
            if let (Some(target), NodeKind::Tested) = (&role.like, role.kind()) {
                for (name, source) in &description.marks {
                    marks.push((format!("{target}-{name}"), source.clone()));
                }
            }
        }
        marks
    }
}

#[cfg(test)]
mod tests {
    use plan::targets::templates::{TemplateNode, TemplateVariables};

    use super::*;

    fn target(yaml: &str) -> YamlTarget {
        YamlTarget::new(&serde_yaml::from_str(yaml).unwrap(), None).unwrap()
    }

    /// Returns the variables of `node` among n1 to n5, and a node `cache` without faults.
    fn variables(node: &str) -> TemplateVariables {
        let member =
            |node, last| TemplateNode { node, ip: [10, 0, 0, last].into(), addresses: None };
        TemplateVariables {
            members: (1..=5).map(|it| member(format!("n{it}"), it)).collect(),
            spares: Vec::new(),
            support_nodes: vec![member("cache".to_owned(), 9)],
            ..TemplateVariables::example(node, 1, None)
        }
    }

    const SHOP: &str = "roles:
        - { name: orders, nodes: [n1, n2], like: postgres }
        - { name: user-db, nodes: [n3, n4], like: postgres }
        - { name: cache, faults: false, like: redis }
        - { name: api, nodes: [n5], start: [x] }";

    #[test]
    fn templates_see_and_number_only_the_nodes_of_their_own_target() {
        let shop = target(SHOP);
        let text =
            "{{number}} of {{members|map(attribute='node')|join(' ')}}, {{roles.orders[1].ip}}";
        for (node, expected) in
            [("n4", "2 of n3 n4"), ("cache", "1 of cache"), ("n5", "1 of n5"), ("n1", "1 of n1 n2")]
        {
            let rendered = shop.templates(variables(node)).render_text("", text).unwrap();
            assert_eq!(rendered, format!("{expected}, 10.0.0.2"));
        }
    }

    #[test]
    fn a_variable_of_two_roles_is_the_first_ones_and_each_has_it_after_its_name() {
        let strings = target(SHOP).render_connection(&variables("n5")).unwrap();
        assert_eq!(strings["DATABASE_URL"], strings["ORDERS_DATABASE_URL"]);
        assert_eq!(
            strings["USER_DB_DATABASE_URL"],
            "postgresql://schism@10.0.0.3:5432,10.0.0.4:5432/postgres?target_session_attrs=read-write"
        );
        assert_eq!(strings["REDIS_URL"], "redis://10.0.0.9:6379");
        assert!(!strings.contains_key("CACHE_REDIS_URL"));
    }

    #[test]
    fn a_ready_made_role_serves_clients_only_if_no_other_role_can() {
        let serving = |yaml: &str| {
            let groups = target(yaml).node_groups(&[]).into_iter();
            groups.filter(|it| it.serves_clients).map(|it| it.name).join(" ")
        };
        assert_eq!(serving(SHOP), "orders");
        assert_eq!(serving(&format!("client: redis\n{SHOP}")), "api");
        assert_eq!(serving(&SHOP.replace("user-db,", "user-db, clients: true,")), "user-db");
    }

    #[test]
    fn every_ready_made_target_has_a_connection_string() {
        for base in registry::ready_made_targets() {
            let alone = YamlTarget::new(&Description::like(base.name), Some(base)).unwrap();
            let strings = alone.render_connection(&alone.example_variables("n1")).unwrap();
            assert!(strings.values().any(|it| it.contains("10.0.0.1")), "{}", base.name);
        }
    }
}
