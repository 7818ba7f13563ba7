//! The spare copy of an identity, which the engine stores with the records in case `identity.yaml` is lost.
//!
//! It says how the records were placed, and not how complete they are, so it rarely changes. It needs no
//! fsync of its own: in the log it precedes every record that is written or removed by its map.

use bytes::Bytes;

use super::Identity;
use crate::cluster::agreement::Votes;
use crate::cluster::roster::Roster;
use crate::storage::engine::{Batch, Engine, EngineError};

/// The storage key, among those of the node's metadata.
const KEY: &[u8] = b"midentity";

/// Reads the spare copy, if there is one.
pub(crate) fn read_spare_text(engine: &dyn Engine) -> Result<Option<Bytes>, EngineError> {
    engine.get(KEY)
}

/// Queues a spare copy of `identity`, unless the engine has it.
pub(super) fn update(engine: &dyn Engine, identity: &Identity) {
    let mut spare = Identity {
        boot: 0,
        accept_loss: false,
        restored: false,
        generation: None,
        lock_ctime: None,
        votes: Votes::default(),
        roster: Roster::default(),
        ..identity.clone()
    };
    spare.distrust();
    let text = Bytes::from(serde_yaml::to_string(&spare).expect("an identity can be serialized"));
    if engine.get(KEY).ok().flatten().as_ref() != Some(&text) {
        let done = |result| {
            if let Err(error) = result {
                tracing::warn!("failed to store the spare copy of identity.yaml: {error}");
            }
        };
        engine.write(Batch { entries: vec![(KEY.into(), Some(text))] }, Box::new(done));
    }
}
