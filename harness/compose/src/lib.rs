//! Translates a Compose file into containers for the sandbox.
//!
//! ```text
//! compose.yaml -docker compose config-> JSON -import(Options)-> Project -launch-> Service
//! ```
//!
//! A plan records the [`Project`], so a replay needs neither the file nor Compose.

mod config;
mod import;
mod launch;
mod migration;
mod options;
mod project;
mod secret_sources;
mod setting;
pub mod survey;

pub use launch::Service;
pub use options::{Compose, Options};
pub use project::{Condition, Container, Kind, Project, Restart, Role};
pub use setting::Setting;
