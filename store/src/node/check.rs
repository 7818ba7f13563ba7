//! Validates a configuration, before any port is bound or any file created.

use std::collections::{BTreeMap, BTreeSet};

use crate::client::server;
use crate::cluster::ring::NodeId;
use crate::cluster::topology::DEFAULT_KEYSPACE;
use crate::config::{Config, Keyspace, Level, Limits, Member, Policy};
use crate::peer::gossip::GOSSIP_EVERY_MS;

/// The limit of a member's shares of the ring: each has many virtual nodes, which are processed at
/// every start.
pub(super) const WEIGHT_MAX: u32 = 1_000;

/// All errors of a configuration.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid configuration: {}", .0.join("; "))]
pub struct ConfigError(pub Vec<String>);

/// Validates `config`.
pub fn check(config: &Config) -> Result<(), ConfigError> {
    let mut complaints = Vec::new();
    members(config, &mut complaints);
    keyspaces(config, &mut complaints);
    let Limits { deadline_ms, pair_bytes, reap_every_ms, memtable_bytes, gossip_every_ms, .. } =
        config.limits;
    if deadline_ms == 0 || pair_bytes == 0 || reap_every_ms == 0 || memtable_bytes == 0 {
        let what = "limits `deadline-ms`, `pair-bytes`, `reap-every-ms` and `memtable-bytes` must be \
                    at least 1";
        complaints.push(what.to_owned());
    }
    let least = server::Limits::memory_bytes_min(&config.limits).max(1 << 20);
    if config.limits.client_bytes < least {
        complaints.push(format!("limit `client-bytes` must be at least {least}"));
    }
    if !GOSSIP_EVERY_MS.contains(&gossip_every_ms) {
        let (least, most) = GOSSIP_EVERY_MS.into_inner();
        complaints.push(format!("limit `gossip-every-ms` must be {least} to {most}"));
    }
    if config.auth.as_ref().is_some_and(|it| it.users.is_empty() && it.anonymous.is_empty()) {
        complaints.push("`auth` has no `users`, so no client could log in".to_owned());
    }
    if config.accept_loss && config.replaces.is_none() {
        let what =
            "`accept-loss` needs `replaces`; after a lost majority, run `schism store recover`";
        complaints.push(what.to_owned());
    }
    if complaints.is_empty() { Ok(()) } else { Err(ConfigError(complaints)) }
}

/// Validates the keyspaces of `config` for a cluster with these `members`.
pub(super) fn keyspaces_of(config: &Config, members: Vec<Member>) -> Result<(), ConfigError> {
    let mut complaints = Vec::new();
    keyspaces(&Config { members, join: false, ..config.clone() }, &mut complaints);
    if complaints.is_empty() { Ok(()) } else { Err(ConfigError(complaints)) }
}

fn keyspaces(config: &Config, complaints: &mut Vec<String>) {
    let mut centres: BTreeMap<&str, usize> = BTreeMap::new();
    for member in config.members.iter().filter(|member| member.weight > 0) {
        *centres.entry(&member.datacentre).or_default() += 1;
    }
    // The others know the members of a cluster that a node joins.
    let members: Option<Vec<usize>> = (!config.join).then(|| centres.into_values().collect());
    for (name, keyspace) in &config.keyspaces {
        if name.is_empty() || name.contains([':', '/', ',', '\0', ' ', '\n']) {
            complaints.push(format!(
                "keyspace {name:?} must not be empty or contain any of `:/,` or a space"
            ));
        }
        if name == DEFAULT_KEYSPACE {
            complaints
                .push(format!("keyspace `{name}` is set by `default:`, not under `keyspaces:`"));
        }
        quorums(name, keyspace, members.as_deref(), complaints);
        causality(name, keyspace, complaints);
    }
    causality(DEFAULT_KEYSPACE, &config.default_keyspace(), complaints);
    quorums(DEFAULT_KEYSPACE, &config.default_keyspace(), members.as_deref(), complaints);
}

fn members(config: &Config, complaints: &mut Vec<String>) {
    let (mut names, mut addresses) = (BTreeSet::new(), BTreeSet::new());
    let mut seeds = BTreeMap::new();
    for member in &config.members {
        if let Err(error) = NodeId::new(&member.node) {
            complaints.push(error.to_string());
        }
        if member.weight > WEIGHT_MAX {
            let Member { node, weight, .. } = member;
            complaints
                .push(format!("weight of `{node}` is {weight}, and must be at most {WEIGHT_MAX}"));
        }
        for (what, name) in [("datacentre", &member.datacentre), ("rack", &member.rack)] {
            if !name.is_empty() && !NodeId::is_name(name.as_bytes()) {
                complaints.push(format!(
                    "{what} of `{}` is 1 to 64 of `a-z A-Z 0-9 . _ -`, not {name:?}",
                    member.node
                ));
            }
        }
        if !names.insert(member.node.as_str()) {
            complaints.push(format!("member `{}` is named twice", member.node));
        } else if let Some(other) = seeds.insert(member.seed(), &member.node) {
            complaints.push(format!(
                "`{other}` and `{}` have the same token seed: leave out the one that was replaced",
                member.node
            ));
        }
        for address in [member.client_address(), member.peer_address()] {
            // Port 0 stands for any free port, so it cannot be a duplicate.
            if address.socket.port() != 0 && !addresses.insert(address.clone()) {
                complaints.push(format!("address {address} is given twice"));
            }
        }
    }
    if let Some(address) = config.metrics
        && address.port() != 0
        && addresses.contains(&address.into())
    {
        complaints.push(format!("address {address} is a member's, and cannot be `metrics` too"));
    }
    if !names.contains(config.node.as_str()) {
        let names: Vec<&str> = names.into_iter().collect();
        complaints.push(format!(
            "node `{}` is not one of the members {}",
            config.node,
            names.join(", ")
        ));
    }
}

/// `members`: how many take keys in each data centre, if that is known.
fn quorums(
    name: &str,
    keyspace: &Keyspace,
    members: Option<&[usize]>,
    complaints: &mut Vec<String>,
) {
    let Keyspace { n, r, w, .. } = *keyspace;
    let most = members.map_or(usize::MAX, |it| it.iter().copied().max().unwrap_or(0));
    if !(1..=most).contains(&n) {
        let place = if members.is_some_and(|it| it.len() > 1) { " of one data centre" } else { "" };
        complaints
            .push(format!("keyspace `{name}`: n is {n}, and {most} members{place} take keys"));
    }
    let replicas =
        members.map_or(usize::MAX, |it| it.iter().map(|members| n.min(*members)).sum::<usize>());
    for (letter, quorum) in [('r', r), ('w', w)] {
        let is_spread = members.is_some() && replicas > n;
        if keyspace.policy == Policy::Consensus && is_spread && quorum != Level::Quorum {
            complaints.push(format!(
                "keyspace `{name}`: consensus in several data centres needs {letter}: QUORUM"
            ));
        }
        if quorum.of(replicas.max(n)).is_none() {
            let all = if replicas > n {
                format!("{replicas}, the replicas in all data centres")
            } else {
                format!("n = {n}")
            };
            complaints
                .push(format!("keyspace `{name}`: {letter} is {quorum}, and must be 1 to {all}"));
        }
    }
}

fn causality(name: &str, keyspace: &Keyspace, complaints: &mut Vec<String>) {
    let found = keyspace.contradictions().into_iter();
    complaints.extend(found.map(|(_, why)| format!("keyspace `{name}`: {why}")));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Level;

    fn config() -> Config {
        let yaml = "{cluster: demo, node: n1, data: /nowhere, \
                    members: [{node: n1, client: '127.0.0.1:1', peer: '127.0.0.1:2'}, \
                    {node: n2, client: '127.0.0.1:3', peer: '127.0.0.1:4'}], \
                    keyspaces: {a: {policy: register, n: 2, r: 1, w: 2}}}";
        serde_yaml::from_str(yaml).unwrap()
    }

    fn complaint(change: impl FnOnce(&mut Config)) -> String {
        let mut config = config();
        change(&mut config);
        check(&config).expect_err("something is wrong").to_string()
    }

    #[test]
    fn a_sound_configuration_passes() {
        assert_eq!(check(&config()), Ok(()));
    }

    #[test]
    fn an_unknown_node_is_told_who_is_known() {
        let said = complaint(|config| config.node = "n9".into());
        assert!(said.contains("node `n9` is not one of the members n1, n2"), "{said}");
    }

    #[test]
    fn gossip_that_comes_too_late_for_a_heartbeat_is_refused() {
        for every in [0, 9, 251] {
            let said = complaint(|config| config.limits.gossip_every_ms = every);
            assert!(said.contains("limit `gossip-every-ms` must be 10 to 250"), "{said}");
        }
    }

    #[test]
    fn impossible_quorums_are_refused() {
        let quorums = |n, r, w| {
            move |config: &mut Config| {
                let (r, w) = (Level::Count(r), Level::Count(w));
                let keyspace = Keyspace { n, r, w, ..Keyspace::default() };
                config.keyspaces.insert("a".into(), keyspace);
            }
        };
        assert!(complaint(quorums(3, 1, 1)).contains("n is 3, and 2 members take keys"));
        assert!(complaint(quorums(2, 3, 1)).contains("r is 3, and must be 1 to n = 2"));
        assert!(complaint(quorums(2, 1, 0)).contains("w is 0, and must be 1 to n = 2"));
    }

    #[test]
    fn quorums_are_checked_against_the_replicas_in_all_data_centres() {
        let spread = |level: Level| {
            let mut config = config();
            config.members[1].datacentre = "west".into();
            let keyspace = config.keyspaces.get_mut("a").unwrap();
            (keyspace.n, keyspace.w) = (1, level);
            check(&config).map_err(|error| error.to_string())
        };
        for level in [Level::Count(2), Level::Quorum, Level::LocalQuorum, Level::EachQuorum] {
            assert_eq!(spread(level), Ok(()), "{level}");
        }
        let said = spread(Level::Count(3)).unwrap_err();
        assert!(said.contains("w is 3, and must be 1 to 2, the replicas in all"), "{said}");
        let said = complaint(|config| config.members[0].datacentre = "a b".into());
        assert!(said.contains("datacentre of `n1` is 1 to 64 of"), "{said}");
    }

    #[test]
    fn a_node_that_joins_does_not_know_how_many_replicas_there_are() {
        let mut config = config();
        config.join = true;
        config.keyspaces.get_mut("a").unwrap().w = Level::Count(5);
        assert_eq!(check(&config), Ok(()));
        config.keyspaces.get_mut("a").unwrap().w = Level::Count(0);
        assert!(check(&config).unwrap_err().to_string().contains("w is 0"));
    }

    #[test]
    fn server_vectors_are_refused_where_there_are_no_siblings() {
        let said = complaint(|config| {
            let keyspace = config.keyspaces.get_mut("a").unwrap();
            keyspace.causality = crate::config::Causality::ServerVector;
        });
        assert!(said.contains("keyspace `a`: causality is for policy `siblings`"), "{said}");
        let said =
            complaint(|config| config.default.get_or_insert_default().max_siblings = Some(3));
        assert!(said.contains("keyspace `default`: max-siblings is for policy"), "{said}");
    }

    #[test]
    fn a_weight_beyond_all_measure_is_refused() {
        let said = complaint(|config| config.members[0].weight = 4_000_000_000);
        assert!(said.contains("weight of `n1` is 4000000000, and must be at most 1000"), "{said}");
    }

    #[test]
    fn any_free_port_is_no_port_twice() {
        let mut config = config();
        for member in &mut config.members {
            member.client.set_port(0);
            member.peer.set_port(0);
        }
        assert_eq!(check(&config), Ok(()));
    }

    #[test]
    fn metrics_have_an_address_of_their_own() {
        let at = |address: &str| Some(address.parse().unwrap());
        let said = complaint(|config| config.metrics = at("127.0.0.1:2"));
        assert!(said.contains("127.0.0.1:2 is a member's, and cannot be `metrics` too"), "{said}");
        for free in ["127.0.0.1:5", "127.0.0.1:0"] {
            assert_eq!(check(&Config { metrics: at(free), ..config() }), Ok(()));
        }
    }

    #[test]
    fn members_must_be_told_apart() {
        let twin = |config: &mut Config| config.members[1] = config.members[0].clone();
        let said = complaint(twin);
        assert!(said.contains("member `n1` is named twice"), "{said}");
        assert!(said.contains("address 127.0.0.1:1 is given twice"), "{said}");
        let odd = |config: &mut Config| {
            let member = Member { node: "n,3".into(), ..config.members[1].clone() };
            config.members[1] = member;
        };
        assert!(complaint(odd).contains("not \"n,3\""));
    }

    #[test]
    fn names_that_would_run_into_keys_are_refused() {
        for name in ["", "a:b", "a/b", "default"] {
            let keyspace = Keyspace::default();
            let said = complaint(|config| {
                config.keyspaces.insert(name.into(), keyspace);
            });
            assert!(said.contains("keyspace"), "{said}");
        }
    }

    #[test]
    fn two_members_cannot_have_the_same_positions_on_the_ring() {
        let why = complaint(|config| config.members[1].token_seed = Some("n1".to_owned()));
        assert!(why.contains("`n1` and `n2` have the same token seed"), "{why}");
    }
}
