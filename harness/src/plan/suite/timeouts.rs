//! How long the harness waits for servers outside of the workloads' operations.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{DURATION_MAX, Mistake, maybe_duration, steps};
use crate::plan::schema::values::DurationText;

/// The key `timeouts` of a suite. `None` selects a default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
#[non_exhaustive]
pub struct Timeouts {
    /// For each step of a start or restart: a node gets ready, joins the others, and accepts a client.
    #[serde(with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DurationText")]
    pub startup: Option<Duration>,
    /// For the target's `setup` command.
    #[serde(with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DurationText")]
    pub setup: Option<Duration>,
    /// For the target's `ready`, `leader` and `promote` commands.
    #[serde(with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DurationText")]
    pub command: Option<Duration>,
    /// For each connection and request of the harness itself.
    #[serde(with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DurationText")]
    pub connect: Option<Duration>,
    /// How long a node may leave the final reads without any answer.
    #[serde(with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DurationText")]
    pub final_reads: Option<Duration>,
}

impl Timeouts {
    pub(crate) fn startup(&self) -> Duration {
        self.startup.unwrap_or(Duration::from_secs(20))
    }

    pub(crate) fn setup(&self) -> Duration {
        self.setup.unwrap_or(Duration::from_secs(20))
    }

    pub(crate) fn command(&self) -> Duration {
        self.command.unwrap_or(Duration::from_secs(5))
    }

    pub(super) fn is_default(&self) -> bool {
        *self == Timeouts::default()
    }

    pub(super) fn validate(&self) -> Result<(), Mistake> {
        let Timeouts { startup, setup, command, connect, final_reads } = *self;
        let names = ["startup", "setup", "command", "connect", "final-reads"];
        for (name, timeout) in
            names.into_iter().zip([startup, setup, command, connect, final_reads])
        {
            if timeout.is_some_and(|it| it.is_zero() || it > DURATION_MAX) {
                return Err(Mistake::at(
                    steps!["timeouts", name],
                    "must be above zero and at most 7 days",
                ));
            }
        }
        Ok(())
    }
}
