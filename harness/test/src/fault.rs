//! The faults that a test can inject.

use std::fmt::Display;
use std::time::Duration;

/// A fault for [`Cluster::inject`](crate::Cluster::inject). It lasts until it is healed.
#[derive(Clone, Debug)]
#[must_use = "a fault has no effect until it is injected"]
pub struct Fault(Vec<String>);

impl Fault {
    /// Returns any fault that `schism faults` lists, on these `nodes` or else on some that schism chooses. Set its keys with [`Fault::option`].
    pub fn new(kind: &str, nodes: &[&str]) -> Fault {
        Fault([kind.to_owned(), nodes.join(",")].into_iter().filter(|it| !it.is_empty()).collect())
    }

    /// Without nodes, schism would choose one.
    fn on(kind: &str, nodes: &[&str]) -> Fault {
        assert!(!nodes.is_empty(), "the fault `{kind}` needs a node");
        Fault::new(kind, nodes)
    }

    /// Partitions `nodes` from all others. Clients reach both sides.
    pub fn partition(nodes: &[&str]) -> Fault {
        Fault::on("partition", nodes)
    }

    /// Partitions two groups from each other. Other nodes reach both.
    pub fn partition_between(one: &[&str], other: &[&str]) -> Fault {
        Fault(vec!["partition".to_owned(), one.join(","), other.join(",")])
    }

    /// Kills `nodes`. Healing restarts them.
    pub fn kill(nodes: &[&str]) -> Fault {
        Fault::on("kill", nodes)
    }

    /// Kills `nodes`, and loses all or some of what they have not synced. *Requires* `/dev/fuse`.
    pub fn power_loss(nodes: &[&str]) -> Fault {
        Fault::on("power-loss", nodes)
    }

    /// Kills `nodes`, and erases their data.
    pub fn wipe(nodes: &[&str]) -> Fault {
        Fault::on("wipe", nodes)
    }

    /// Stops the processes of `nodes`.
    pub fn pause(nodes: &[&str]) -> Fault {
        Fault::on("pause", nodes)
    }

    /// Delays the packets between `nodes` and other nodes. With the option `clients`, it delays those of clients.
    pub fn delay(nodes: &[&str], by: Duration) -> Fault {
        Fault::on("impair", nodes).option("how.delay", format!("{}us", by.as_micros()))
    }

    /// Lets requests of clients reach `nodes`, and drops the replies.
    pub fn drop_replies(nodes: &[&str]) -> Fault {
        Fault::on("client-partition", nodes).option("drop", "replies")
    }

    /// Sets the wall clocks of `nodes` ahead by so many seconds, or back if that is negative.
    pub fn clock_skew(nodes: &[&str], seconds: i64) -> Fault {
        Fault::on("clock", nodes).option("skews", format!("[{{ offset: {{ by: {seconds}s }} }}]"))
    }

    /// Heals the fault after this time.
    pub fn lasting(self, duration: Duration) -> Fault {
        self.option("lasting", format!("{}ms", duration.as_millis()))
    }

    /// Sets a key of the fault, which may be a path such as `how.loss`, to a value in YAML.
    pub fn option(mut self, key: &str, value: impl Display) -> Fault {
        self.0.push(format!("{key}={value}"));
        self
    }

    pub(crate) fn into_words(self) -> Vec<String> {
        self.0
    }
}
