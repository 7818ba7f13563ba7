//! The stream that holds all sets: creates it, publishes to it, and asks for its state.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::json;

use super::connection::{Connection, Error};

/// Name of the stream, and first token of its subjects.
pub(super) const STREAM: &str = "schism";

#[derive(Deserialize)]
pub(super) struct StreamInfo {
    config: Config,
    pub(super) state: State,
    #[serde(default)]
    pub(super) cluster: Placement,
}

#[derive(Deserialize)]
struct Config {
    num_replicas: usize,
}

#[derive(Deserialize)]
pub(super) struct State {
    pub(super) last_seq: u64,
    /// Number of messages by subject.
    #[serde(default)]
    pub(super) subjects: BTreeMap<String, usize>,
}

/// The servers of a stream or consumer. `None`: the server is not part of a cluster.
#[derive(Default, Deserialize)]
pub(super) struct Placement(Option<Group>);

#[derive(Deserialize)]
struct Group {
    leader: Option<String>,
    #[serde(default, rename = "replicas")]
    followers: Vec<Follower>,
}

#[derive(Deserialize)]
struct Follower {
    name: String,
    current: bool,
}

impl Placement {
    pub(super) fn is_led_by(&self, server: &str) -> bool {
        self.0.as_ref().is_none_or(|group| group.leader.as_deref() == Some(server))
    }

    /// Returns the followers that have caught up with the leader.
    fn current_followers(&self) -> impl Iterator<Item = &str> {
        let followers = self.0.iter().flat_map(|group| &group.followers);
        followers.filter(|it| it.current).map(|it| it.name.as_str())
    }
}

impl StreamInfo {
    /// Whether `server` has a replica that has caught up.
    pub(super) fn is_current_on(&self, server: &str) -> bool {
        self.cluster.is_led_by(server) || self.cluster.current_followers().any(|it| it == server)
    }

    /// Whether all replicas are on other servers. It is not enough that `server` is not listed: after
    /// a restart the leader may not know the names of its followers.
    pub(super) fn excludes(&self, server: &str) -> bool {
        let current = 1 + self.cluster.current_followers().count();
        !self.is_current_on(server) && current >= self.config.num_replicas
    }
}

pub(super) async fn create(connection: &mut Connection, replicas: usize) -> Result<(), Error> {
    let config = json!({
        "name": STREAM,
        "subjects": [format!("{STREAM}.>")],
        "storage": "file",
        "num_replicas": replicas,
    });
    let subject = format!("$JS.API.STREAM.CREATE.{STREAM}");
    connection.request::<IgnoredAny>(&subject, &config.to_string()).await.map(drop)
}

/// Publishes an empty message to a subject of the stream. Returns its sequence number.
pub(super) async fn publish(connection: &mut Connection, subject: &str) -> Result<u64, Error> {
    #[derive(Deserialize)]
    struct Ack {
        seq: std::num::NonZeroU64,
    }
    Ok(connection.request::<Ack>(&format!("{STREAM}.{subject}"), "").await?.seq.get())
}

#[derive(Deserialize)]
pub(super) struct Stored {
    pub(super) seq: i64,
    pub(super) subject: String,
}

/// Returns the first message of `key` whose sequence number is at least `seq`.
pub(super) async fn next_message(
    connection: &mut Connection,
    key: &str,
    seq: i64,
) -> Result<Option<Stored>, Error> {
    const NO_MESSAGE_FOUND: u32 = 10037;
    #[derive(Deserialize)]
    struct Reply {
        message: Stored,
    }
    let request = json!({ "seq": seq.max(1), "next_by_subj": filter(key) }).to_string();
    match connection.request(&format!("$JS.API.STREAM.MSG.GET.{STREAM}"), &request).await {
        Ok(Reply { message }) => Ok(Some(message)),
        Err(Error::Api(error)) if error.err_code == NO_MESSAGE_FOUND => Ok(None),
        Err(Error::Api(error)) if error.code == 404 && !exists(connection).await? => Ok(None),
        Err(error) => Err(error),
    }
}

pub(super) fn filter(key: &str) -> String {
    format!("{STREAM}.{key}.*")
}

/// Returns the state of the stream with the subjects of `key`, or `None` if the stream does not exist.
/// The reply may come from a deposed leader.
pub(super) async fn info(
    connection: &mut Connection,
    key: &str,
) -> Result<Option<StreamInfo>, Error> {
    let request = json!({ "subjects_filter": filter(key) }).to_string();
    match connection.request(&format!("$JS.API.STREAM.INFO.{STREAM}"), &request).await {
        Ok(StreamInfo { cluster: Placement(Some(Group { leader: None, .. })), .. }) => {
            Err(Error::other("the stream has no leader"))
        }
        // A member that has not opened its replica yet also replies "not found".
        Err(Error::Api(error)) if error.code == 404 && !exists(connection).await? => Ok(None),
        reply => reply.map(Some),
    }
}

/// Asks the leader of the cluster's metadata whether the stream exists.
async fn exists(connection: &mut Connection) -> Result<bool, Error> {
    #[derive(Deserialize)]
    struct Names {
        streams: Option<Vec<String>>,
    }
    let Names { streams } = connection.request("$JS.API.STREAM.NAMES", "").await?;
    Ok(streams.iter().flatten().any(|name| name == STREAM))
}
