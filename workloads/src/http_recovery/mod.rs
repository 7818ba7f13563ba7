//! The workload `http`: requests pages of an application, which must serve them again after each fault.
//!
//! It needs no knowledge of the application, and so checks nothing about its data.

mod client;
mod finding;
mod statuses;
mod tracker;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use checker::{Budget, Checker, Function, Gap, History, Value};
use http::uri::{Authority, PathAndQuery};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::tracker::RecoveryTracker;
use crate::options::{self, refuse_unless};
use crate::{
    ChaCha8Rng, Connector, Datatype, Generator, Invocation, OptionsError, OwnOperations, RunHooks,
    Workload, WorkloadInfo, WorkloadOptions,
};

/// Options of the workload `http`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
#[non_exhaustive]
pub struct HttpOptions {
    /// The prefix of its paths in the history.
    pub keyspace: String,
    /// The paths that each client requests in turn, with `GET`.
    pub paths: Vec<String>,
    /// The header `Host`.
    pub host: String,
    /// A text that each response must have, for applications that report errors with status 200.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub contains: Option<String>,
    /// For how long requests may keep failing after a fault has ended.
    pub recovery_seconds: u64,
}

impl Default for HttpOptions {
    fn default() -> HttpOptions {
        HttpOptions {
            keyspace: Self::NAME.to_owned(),
            paths: vec!["/".to_owned()],
            host: "localhost".to_owned(),
            contains: None,
            recovery_seconds: 60,
        }
    }
}

impl WorkloadOptions for HttpOptions {
    const NAME: &str = "http";
    const SUMMARY: &str = "Pages that an application must serve again after each fault.";

    fn build(&self) -> Arc<dyn Workload> {
        Arc::new(self.clone())
    }

    fn validate(&self) -> Result<(), OptionsError> {
        options::keyspace(&self.keyspace)?;
        refuse_unless(!self.paths.is_empty(), "paths", "at least one path", "none")?;
        for path in &self.paths {
            let is_path = path.starts_with('/') && path.parse::<PathAndQuery>().is_ok();
            refuse_unless(
                is_path,
                "paths",
                "URL-encoded paths that begin with /",
                &format!("`{path}`"),
            )?;
        }
        let is_host = self.host.parse::<Authority>().is_ok();
        refuse_unless(is_host, "host", "a host name", &format!("`{}`", self.host))?;
        options::count("recovery-seconds", self.recovery_seconds, 86_400)
    }
}

impl Workload for HttpOptions {
    fn describe(&self) -> WorkloadInfo<'_> {
        WorkloadInfo::new(Self::NAME, &self.keyspace, Datatype::Custom, [])
    }

    fn generator(&self, _: ChaCha8Rng) -> Box<dyn Generator> {
        let keys = self.paths.iter().map(|path| format!("{}:{path}", self.keyspace)).collect();
        Box::new(PathGenerator { keys, sent_by_worker: BTreeMap::new() })
    }

    fn checkers(&self, _: usize, _: &Budget) -> Vec<Box<dyn Checker>> {
        vec![Box::new(finding::HttpRecovery(self.clone()))]
    }

    fn gaps(&self, history: &History) -> Vec<Gap> {
        finding::not_checked(self, history).into_iter().map(Gap::Scope).collect()
    }

    fn own_operations(&self) -> Option<&dyn OwnOperations> {
        Some(self)
    }
}

impl OwnOperations for HttpOptions {
    fn connector(&self, _: &[SocketAddr]) -> Option<Arc<dyn Connector>> {
        Some(Arc::new(client::HttpConnector(self.clone())))
    }

    fn hooks(&self) -> Option<&dyn RunHooks> {
        Some(self)
    }
}

impl RunHooks for HttpOptions {
    fn recovery_tracker(&self) -> Option<RecoveryTracker> {
        Some(RecoveryTracker::new(self))
    }
}

struct PathGenerator {
    keys: Vec<String>,
    sent_by_worker: BTreeMap<u32, usize>,
}

impl Generator for PathGenerator {
    fn next(&mut self, worker: u32) -> Option<Invocation> {
        let sent = self.sent_by_worker.entry(worker).or_default();
        let key = self.keys[sent.checked_rem(self.keys.len())?].clone();
        *sent += 1;
        Some(Invocation { f: Function::named("request"), key, value: Value::Nil })
    }
}

fn path_of<'k>(key: &'k str, keyspace: &str) -> Option<&'k str> {
    key.strip_prefix(keyspace)?.strip_prefix(':')
}
