//! Faults that lose a whole data centre for good, and rebuild it with empty disks.
//!
//! The members that are left take the lost ones out. They must be more than half of all, so of two
//! data centres only the smaller one can be lost. No store could keep a write
//! whose copies were all in the lost one. Therefore such a data centre is never lost: with
//! `w: LOCAL_QUORUM`, that is one where clients write.

use std::fmt;

use rand::rngs::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use super::members::{keeps_majority, meets_change};
use super::pace::timed;
use super::{Act, Family, Pace, Scene, Stroke};
use crate::plan::configuration::Configuration;
use crate::plan::shuffled;
use crate::plan::suite::{Load, Mistake, Step, Suite, known_datacentre};

timed! {
    /// Parameters of lost data centres.
    pub struct DatacentreSpec {
        /// The data centres of which one is lost. Empty: any without which no write is lost.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub datacentres: Vec<String>,
    }
}

/// A data centre that is lost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct LostDatacentre {
    /// Its name.
    pub datacentre: String,
    /// All its nodes.
    pub nodes: Vec<String>,
}

impl fmt::Display for LostDatacentre {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.datacentre, self.nodes.join(" "))
    }
}

/// Draws lost data centres as a suite asks for them.
pub(super) struct LostDatacentres<'a>(pub &'a DatacentreSpec);

impl LostDatacentres<'_> {
    /// Returns the data centres that can be lost, in ascending order.
    fn candidates(&self, suite: &Suite) -> Vec<String> {
        let all = suite.cluster.datacentres.keys();
        let named =
            |name: &&String| self.0.datacentres.is_empty() || self.0.datacentres.contains(*name);
        all.filter(named).filter(|name| obstacle(suite, name).is_none()).cloned().collect()
    }
}

impl Family for LostDatacentres<'_> {
    fn pace(&self) -> Pace {
        self.0.pace()
    }

    fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        for (index, name) in self.0.datacentres.iter().enumerate() {
            let at = [at, &["datacentres".into(), index.into()]].concat();
            known_datacentre(suite, name, &at)?;
            if let Some(why) = obstacle(suite, name) {
                return Err(Mistake::at(&at, why));
            }
        }
        if self.candidates(suite).is_empty() {
            let centres = &suite.cluster.datacentres;
            let why = centres.keys().next().and_then(|name| obstacle(suite, name));
            let why = why.unwrap_or_else(|| "the cluster has no data centres".to_owned());
            return Err(Mistake::at(at, why)
                .help("for example: datacentres: { east: [n1], west: [n2], north: [n3] }"));
        }
        self.pace().validate(suite, at)
    }

    fn draw(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<Stroke> {
        if meets_change(scene) {
            return Vec::new();
        }
        let is_held = |node: &String| {
            scene.planned.iter().any(|other| other.may_hold(node) && scene.meets(other))
        };
        let lost = shuffled(&self.candidates(scene.suite), rng).into_iter().map(|datacentre| {
            let nodes = scene.suite.cluster.datacentres[&datacentre].clone();
            LostDatacentre { datacentre, nodes }
        });
        let free = lost.filter(|lost| !lost.nodes.iter().any(is_held));
        free.take(1).map(|lost| scene.whole(Act::LoseDatacentre(lost))).collect()
    }
}

/// Returns why a data centre cannot be lost: too few members would be left to take the others out, or
/// some writes would be gone.
fn obstacle(suite: &Suite, datacentre: &str) -> Option<String> {
    let nodes = &suite.cluster.datacentres[datacentre];
    if let Err(why) = keeps_majority(suite.member_names().iter(), nodes) {
        return Some(format!("without `{datacentre}`, {why}"));
    }
    let configuration = Configuration::initial(suite);
    let loses = |load: &&Load| {
        let keyspace = load.workload.keyspace();
        let is_local = suite.cluster.keyspaces.get(keyspace).is_some_and(|it| it.w.is_local());
        let is_written_there = suite.nodes_of(&load.placement).iter().any(|it| nodes.contains(it));
        configuration.may_hold_all_copies(keyspace, nodes) && (!is_local || is_written_there)
    };
    let lost = suite.workloads.iter().find(loses)?.workload.keyspace();
    Some(format!(
        "all copies of a write to keyspace `{lost}` may be in `{datacentre}`: write with w: QUORUM, or \
         with clients elsewhere"
    ))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::plan::Plan;

    /// Returns a suite with three data centres in which n1 to n6 are, and with this `w` and placement of
    /// clients.
    fn suite(w: &str, placement: &str, fault: &str) -> Result<Suite, String> {
        let text = format!(
            "suite: lost\n\
             cluster:\n  nodes: 6\n  \
               datacentres: {{ east: [n1, n2], west: [n3, n4], north: [n5, n6] }}\n  \
               keyspaces: {{ a: {{ policy: register, n: 2, r: QUORUM, w: {w} }} }}\n\
             workloads:\n  - {{ workload: {{ register: {{ keyspace: a }} }}, clients: 2, placement: {placement} }}\n\
             phases: {{ warm-up: 0s, faults: 20s, recovery: 0s, quiesce: 1s }}\n\
             faults:\n  - lose-datacentre: {{ {fault} at: 1s, lasting: 10s }}\n"
        );
        Suite::parse("lost.yaml", &text).map_err(|error| error.to_string())
    }

    fn lost(suite: &Suite) -> BTreeSet<String> {
        let faults = (0..30).flat_map(|seed| Plan::resolve(suite.clone(), seed).faults);
        faults.map(|fault| fault.act.to_string()).collect()
    }

    #[test]
    fn any_data_centre_is_lost_without_which_no_write_is() {
        let all = suite("QUORUM", "any", "").expect("valid");
        let [east, north, west] = ["east: n1 n2", "north: n5 n6", "west: n3 n4"].map(str::to_owned);
        assert_eq!(lost(&all), BTreeSet::from([east.clone(), north.clone(), west]));
        let local = suite("LOCAL_QUORUM", "{ datacentre: west }", "").expect("valid");
        assert_eq!(lost(&local), BTreeSet::from([east, north]));
    }

    #[test]
    fn a_data_centre_that_holds_all_copies_of_a_write_is_not_lost() {
        let refusal = |w, placement, fault| suite(w, placement, fault).expect_err("a mistake");
        let told = "lose-datacentre.datacentres[0]: all copies of a write to keyspace `a` may be in `west`";
        let west = "datacentres: [west],";
        let refused = refusal("LOCAL_QUORUM", "{ datacentre: west }", west);
        assert!(refused.contains(told), "{refused}");
        assert!(refusal("2", "{ datacentre: east }", west).contains(told));
        assert!(refusal("LOCAL_QUORUM", "any", "").contains("may be in `east`"));
        let refused = refusal("QUORUM", "any", "datacentres: [south],");
        assert!(refused.contains("there is no data centre `south`"), "{refused}");
    }

    #[test]
    fn half_of_the_members_cannot_take_out_the_others() {
        let text = serde_yaml::to_string(&suite("QUORUM", "any", "").expect("valid"));
        let text = text.expect("plain data").replace("    north:\n    - n5\n    - n6\n", "");
        let two = text.replace("nodes: 6", "nodes: 4");
        let refused = Suite::parse("two.yaml", &two).expect_err("a mistake").to_string();
        assert!(
            refused.contains("2 of 4 members would be left, which is not more than half"),
            "{refused}"
        );
    }
}
