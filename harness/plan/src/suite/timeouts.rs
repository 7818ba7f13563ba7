//! The suite key `timeouts`: how long the harness waits for start-up, admin commands, recovery and final reads. A run
//! ends with the phase `quiesce`, in which the cluster settles without load. The *final reads* then fetch all its data.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    DURATION_MAX, Suite, ValidationError, ValidationResult, bail_at, maybe_duration, one_second,
    yaml_path,
};
use crate::fault::FaultTag;
use crate::schema::values::DurationText;
use crate::targets::Capability;

/// The key `timeouts` of a suite. `None` selects a default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct Timeouts {
    /// For each step of starting a node. Default: `20s`, but `2m` for an external server to become
    /// ready and for creating a NATS stream or an S3 bucket.
    #[serde(with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DurationText")]
    pub startup: Option<Duration>,
    /// For each `setup` command. Default: `20s`.
    #[serde(with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DurationText", extend("default" = "20s"))]
    pub setup: Option<Duration>,
    /// For each `ready`, `leader`, `promote` and `membership` command. Default: `5s`.
    #[serde(with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DurationText", extend("default" = "5s"))]
    pub command: Option<Duration>,
    /// For each connection and request of the harness itself. Default: the longest workload `timeout`,
    /// and at least `1s`. Checks of a node's status have shorter defaults.
    #[serde(with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DurationText")]
    pub connect: Option<Duration>,
    /// How long a node may leave the final reads unanswered. Default: the shorter of `15s` and
    /// `quiesce`, extended if the run's clients were slow.
    #[serde(with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DurationText")]
    pub final_reads: Option<Duration>,
    /// How long `phases.warm-up` may be extended, delaying the faults, until updates are acknowledged.
    /// Default: the longer of `1m` and `startup`.
    #[serde(with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DurationText")]
    pub warm_up: Option<Duration>,
    /// How long the cluster may take to serve again, after the planned phases and the last fault have
    /// ended. Time that nodes wait for a CPU extends it. Default: the longest of `1m`, `startup` and
    /// `quiesce`.
    #[serde(with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DurationText")]
    pub recovery: Option<Duration>,
}

impl Suite {
    /// Returns the timeout of the clients that the harness opens for itself.
    pub fn connect_timeout(&self) -> Duration {
        let workload_timeouts = self.workloads.iter().map(|entry| entry.timeout);
        self.timeouts.connect.unwrap_or_else(|| workload_timeouts.fold(one_second(), Duration::max))
    }

    /// Returns the deadline for electing a leader (`must-elect-within`), if the run can observe leaders.
    pub fn election_deadline(&self) -> Option<Duration> {
        self.must_elect_within.filter(|_| self.why_elections_are_unobservable().is_none())
    }

    pub(super) fn validate_election_deadline(&self) -> ValidationResult {
        let why = self.must_elect_within.and(self.why_elections_are_unobservable());
        let Some(why) = why else { return Ok(()) };
        Err(ValidationError::at(
            yaml_path!["must-elect-within"],
            format!("cannot be checked {why}"),
        )
        .help("change that, or remove this key"))
    }

    fn why_elections_are_unobservable(&self) -> Option<&'static str> {
        if !self.cluster.supports(Capability::Leader) {
            Some("without a `leader` check in the target")
        } else if self.cluster.nodes < 2 {
            Some("with one node")
        } else {
            let is_blocked = self.faults.iter().any(|fault| fault.has_tag(FaultTag::BlocksClients));
            is_blocked.then_some("beside a fault that blocks clients, and so the `leader` check")
        }
    }

    /// Returns how long a node may take to answer the final reads. The run extends this for slow clients.
    pub fn final_reads_timeout(&self) -> Duration {
        self.timeouts.final_reads.unwrap_or(self.phases.quiesce.min(Duration::from_secs(15)))
    }

    /// Returns how long the cluster may take to become available again after the faults.
    pub fn recovery_timeout(&self) -> Duration {
        let default = self.timeouts.default_availability_timeout().max(self.phases.quiesce);
        self.timeouts.recovery.unwrap_or(default)
    }
}

impl Timeouts {
    /// Returns the timeout of each step of starting a node.
    pub fn startup(&self) -> Duration {
        self.startup.unwrap_or(Duration::from_secs(20))
    }

    /// Returns the timeout of a `setup` command.
    pub fn setup(&self) -> Duration {
        self.setup.unwrap_or(Duration::from_secs(20))
    }

    /// Returns the timeout of a `ready`, `leader`, `promote` or `membership` command.
    pub fn command(&self) -> Duration {
        self.command.unwrap_or(Duration::from_secs(5))
    }

    /// Returns how long the warm-up phase may be extended while no update has been acknowledged.
    pub fn warm_up(&self) -> Duration {
        self.warm_up.unwrap_or(self.default_availability_timeout())
    }

    /// Returns how long a started server may take to serve requests. The defaults of `warm-up` and `recovery` use it.
    fn default_availability_timeout(&self) -> Duration {
        self.startup().max(Duration::from_mins(1))
    }

    /// Merges two sets of timeouts. Where both set a timeout, the longer one wins.
    #[must_use]
    pub fn merge_longest(self, other: Timeouts) -> Timeouts {
        Timeouts {
            startup: self.startup.max(other.startup),
            setup: self.setup.max(other.setup),
            command: self.command.max(other.command),
            connect: self.connect.max(other.connect),
            final_reads: self.final_reads.max(other.final_reads),
            warm_up: self.warm_up.max(other.warm_up),
            recovery: self.recovery.max(other.recovery),
        }
    }

    /// Unsets `setup`, `command`, `warm-up` and `recovery` if they equal their defaults. `quiesce` is `phases.quiesce`.
    pub(super) fn unset_defaults(&mut self, quiesce: Duration) {
        let (default, availability_timeout) =
            (Timeouts::default(), self.default_availability_timeout());
        self.setup.take_if(|timeout| *timeout == default.setup());
        self.command.take_if(|timeout| *timeout == default.command());
        self.warm_up.take_if(|timeout| *timeout == availability_timeout);
        self.recovery.take_if(|timeout| *timeout == availability_timeout.max(quiesce));
    }

    pub(super) fn is_default(&self) -> bool {
        *self == Timeouts::default()
    }

    /// Refuses a timeout of zero, or one that is longer than any run.
    pub fn validate(&self) -> ValidationResult {
        let Timeouts { startup, setup, command, connect, final_reads, warm_up, recovery } = *self;
        let names =
            ["startup", "setup", "command", "connect", "final-reads", "warm-up", "recovery"];
        let timeouts = [startup, setup, command, connect, final_reads, warm_up, recovery];
        for (name, timeout) in names.into_iter().zip(timeouts) {
            if timeout.is_some_and(|time| time.is_zero() || time > DURATION_MAX) {
                bail_at!(yaml_path!["timeouts", name], "must be above zero and at most 7 days");
            }
        }
        Ok(())
    }
}
