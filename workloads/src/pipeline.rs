//! Pipelines: many commands in one packet, which must take effect in their order.
//!
//! Each operation has four keys of its own, `KEY/a` to `KEY/d`, and sends a random sequence of `SET`, `GET`, `DEL`,
//! `EXISTS`, `MSET` and `MGET` for them. Intervals of time cannot express the order within a connection, so
//! [`Pipelines`] judges whole sequences. Keys are never used again, which also makes the data of a store grow.

use std::net::SocketAddr;
use std::sync::Arc;

use checker::{Activity, Budget, Checker, Convergence, Event, Function, Pipelines, Value};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom;
use serde::{Deserialize, Serialize};
use store::client::resp::Reply;

use crate::client::Connector;
use crate::connection::Connection;
use crate::foreign::Speaks;
use crate::generator::{Generator, Invocation};
use crate::options::{self, OptionsError};
use crate::promise::Datatype;
use crate::resp_client::{Answer, Protocol, RespConnector, Step, read_replica, unknown};
use crate::trouble::Trouble;
use crate::workload::{Workload, replica_reads};

/// The keys of one pipeline, as its commands name them.
const KEYS: [&str; 4] = ["a", "b", "c", "d"];

/// Options of the `pipeline` workload.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct PipelineOptions {
    /// The keyspace of its keys, in which a client must read its own writes.
    pub keyspace: String,
    /// The most commands in one pipeline.
    pub depth: u64,
}

impl Default for PipelineOptions {
    fn default() -> PipelineOptions {
        PipelineOptions { keyspace: "pipeline".into(), depth: 16 }
    }
}

impl PipelineOptions {
    /// Rejects invalid options.
    pub fn validate(&self) -> Result<(), OptionsError> {
        options::keyspace(&self.keyspace)?;
        options::count("depth", self.depth, 1000)
    }
}

/// The `pipeline` workload.
pub(crate) struct Pipeline(pub(crate) PipelineOptions);

impl Workload for Pipeline {
    fn name(&self) -> &'static str {
        "pipeline"
    }

    fn keyspace(&self) -> &str {
        &self.0.keyspace
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        Box::new(PipelineGenerator { rng, options: self.0.clone(), pipelines: 0 })
    }

    fn datatype(&self) -> Datatype {
        Datatype::Register
    }

    fn connector(&self) -> Arc<dyn Connector> {
        Arc::new(RespConnector(PipelineProtocol))
    }

    fn connector_to(&self, server: &Speaks, _: &[SocketAddr]) -> Option<Arc<dyn Connector>> {
        (*server == Speaks::Schism).then(|| self.connector())
    }

    fn final_reads(&self, keys: &[String]) -> Vec<Invocation> {
        replica_reads(&self.0.keyspace, keys)
    }

    fn checkers(&self, replicas: usize, _: &Budget) -> Vec<Box<dyn Checker>> {
        let keyspace = self.keyspace();
        vec![
            Box::new(Activity::new(keyspace)),
            Box::new(Pipelines::new(keyspace)),
            Box::new(Convergence::new(keyspace).with_replicas(replicas)),
        ]
    }
}

struct PipelineGenerator {
    rng: ChaCha8Rng,
    options: PipelineOptions,
    /// The number of pipelines so far.
    pipelines: u64,
}

impl PipelineGenerator {
    /// Draws a command. What it writes follows from `number`, so that no two commands write the same.
    fn command(&mut self, number: u64, is_plain: bool) -> String {
        let mut keys = KEYS;
        keys.shuffle(&mut self.rng);
        let ([key, other, ..], value) = (keys, number * 2 + 1);
        match self.rng.random_range(0..if is_plain { 8 } else { 13 }) {
            0..4 => format!("SET {key} {value}"),
            4..8 => format!("GET {key}"),
            8 => format!("DEL {key}"),
            9 => format!("DEL {key} {other}"),
            10 => format!("EXISTS {key} {other}"),
            11 => format!("MSET {key} {value} {other} {}", value + 1),
            _ => format!("MGET {}", keys.join(" ")),
        }
    }
}

impl Generator for PipelineGenerator {
    fn next(&mut self, _worker: u32) -> Option<Invocation> {
        self.pipelines += 1;
        let depth = self.rng.random_range(1..=self.options.depth);
        // Servers have fast paths for batches of nothing but `SET` and `GET`.
        let is_plain = self.rng.random();
        let commands: Vec<String> =
            (0..depth).map(|number| self.command(number, is_plain)).collect();
        Some(Invocation {
            f: Function::named("pipeline"),
            key: format!("{}:{}", self.options.keyspace, self.pipelines),
            value: Value::Text(commands.join(Pipelines::SEPARATOR)),
        })
    }

    fn observe(&mut self, _event: &Event) {}
}

#[derive(Clone)]
struct PipelineProtocol;

impl Protocol for PipelineProtocol {
    async fn speak(
        &mut self,
        connection: &mut Connection,
        invocation: &Invocation,
    ) -> Result<Answer, Step> {
        match invocation {
            Invocation { f: Function::ReadReplica, key, .. } => {
                let (values, version) = read_replica(connection, &format!("{key}/a")).await?;
                let value = values.first().map(|it| Value::Text(text(&Reply::bulk(it))));
                Ok((value.unwrap_or(Value::Nil), Some(version)))
            }
            Invocation { key, value: Value::Text(commands), .. } => {
                let replies = connection.pipeline(&requests(key, commands)).await?;
                if let Some(Reply::Error(error)) = replies.first() {
                    // Later commands may have had an effect, so no error is definite.
                    return Err(Trouble::Refused(format!("first command: {error}")).into());
                }
                let sound = replies.iter().take_while(|reply| !matches!(reply, Reply::Error(_)));
                let texts: Vec<String> = sound.map(text).collect();
                Ok((Value::Text(texts.join(Pipelines::SEPARATOR)), None))
            }
            Invocation { f, .. } => Err(unknown(f)),
        }
    }
}

/// Splits `commands` into words, with the full names of keys.
fn requests(key: &str, commands: &str) -> Vec<Vec<String>> {
    let full = |word| if KEYS.contains(&word) { format!("{key}/{word}") } else { word.to_owned() };
    commands.split(Pipelines::SEPARATOR).map(|it| it.split(' ').map(full).collect()).collect()
}

fn text(reply: &Reply) -> String {
    match reply {
        Reply::Simple(text) => text.to_string(),
        Reply::Integer(number) => number.to_string(),
        Reply::Bulk(bytes) => bytes.escape_ascii().to_string(),
        Reply::Nil => "nil".to_owned(),
        Reply::Array(replies) => replies.iter().map(text).collect::<Vec<_>>().join(" "),
        Reply::Error(_) | Reply::Map(_) => format!("{reply:?}"),
    }
}
