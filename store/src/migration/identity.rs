//! Reads identities of formats 2 to 8, and derives one for a directory of format 1.
//!
//! A directory from before cluster IDs must not pass for an empty one, which may join any cluster. It gets
//! an *ancestor*: the number of a directory that it remembers, by which the other members recognize it until
//! they have agreed on an ID.

use std::path::Path;
use std::sync::Arc;

use serde::Deserialize;

use crate::cluster::identity::{
    FORMAT, Identity, IdentityError, ReadError, State, read_spare_text, read_text,
};
use crate::cluster::origin::{Origin, UNKNOWN_ANCESTOR};
use crate::replication::layout;
use crate::storage::engine::{Batch, Engine, EngineError};
use crate::storage::lsm::vfs::Vfs;

/// The metadata entry by which a directory of format 1 records that it is complete.
const WHOLE: &str = "whole";

/// Tells a missing origin from a blank one.
#[derive(Deserialize)]
struct StoredOrigin {
    origin: Option<Origin>,
}

/// Reads the identity of the directory at `path`; `None` if it has none, or does not exist. Changes
/// nothing.
pub fn read_identity(disk: Arc<dyn Vfs>, path: &Path) -> Result<Option<Identity>, ReadError> {
    Ok(read_text(disk, path)?.map(|text| parse(&text)).transpose()?)
}

/// Reads the spare copy of the identity; `None` if the directory is new, or older than spare copies.
pub(crate) fn read_spare_identity(engine: &dyn Engine) -> Result<Option<Identity>, ReadError> {
    Ok(read_spare_text(engine)?.map(|text| parse(&text)).transpose()?)
}

fn parse(text: &[u8]) -> Result<Identity, IdentityError> {
    let unreadable = |error| IdentityError::Unreadable(format!("{error}"));
    let mut identity: Identity = crate::yaml::parse(text).map_err(unreadable)?;
    let StoredOrigin { origin } = crate::yaml::parse(text).map_err(unreadable)?;
    identity.origin = origin.unwrap_or_else(|| infer_origin(&identity));
    // A higher format stays, so that `Identity::check` refuses it.
    identity.format = identity.format.max(FORMAT);
    Ok(identity)
}

/// Returns the origin of a directory that has recorded none.
pub(crate) fn infer_origin(identity: &Identity) -> Origin {
    // The lowest, so that empty nodes inherit the same one from whichever member they meet.
    let remembered = identity.roster.members.values().flat_map(|it| &it.checkpoints);
    let directories = identity.checkpoint.iter().chain(remembered).map(|it| it.directory);
    let lowest = directories.filter(|it| *it != UNKNOWN_ANCESTOR).min();
    let ancestor = (!identity.is_unproven()).then_some(lowest.unwrap_or(UNKNOWN_ANCESTOR));
    Origin { ancestor, ..Origin::default() }
}

/// Corrects the `first` identity of a directory that had none, in case that is of format 1. *Requires*
/// that it is provisional exactly if `engine` is empty.
pub(crate) fn first_identity(
    mut first: Identity,
    engine: &dyn Engine,
) -> Result<Identity, EngineError> {
    // Format 1 did not record the topology, so it is assumed to be the current one.
    if engine.get(&layout::meta(WHOLE))?.is_some() {
        first.state = State::Settled;
    }
    if !first.provisional {
        first.origin = infer_origin(&first);
    }
    Ok(first)
}

/// Returns the batch that removes the entries which the identity replaces, if there are any. It must be
/// written only after the identity is durable.
pub(crate) fn obsolete_entries(engine: &dyn Engine) -> Result<Option<Batch>, EngineError> {
    let key = layout::meta(WHOLE);
    Ok(engine.get(&key)?.map(|_| Batch { entries: vec![(key, None)] }))
}

#[cfg(test)]
mod tests {
    use serde_yaml::{Mapping, Value};

    use super::*;

    /// Files that nodes have written.
    const FILES: [&str; 7] = [
        include_str!("../../testdata/identity/format-2.yaml"),
        include_str!("../../testdata/identity/format-3.yaml"),
        include_str!("../../testdata/identity/format-4.yaml"),
        include_str!("../../testdata/identity/format-5.yaml"),
        include_str!("../../testdata/identity/format-6.yaml"),
        include_str!("../../testdata/identity/format-7.yaml"),
        include_str!("../../testdata/identity/format-8.yaml"),
    ];

    #[test]
    fn an_identity_of_each_format_keeps_its_fields_and_is_written_in_the_current_one() {
        for text in FILES {
            let identity = parse(text.as_bytes()).unwrap();
            assert_eq!(identity.check(&identity.cluster, &identity.node), Ok(()));
            let written = serde_yaml::to_value(&identity).unwrap();
            let mut expected: Mapping = serde_yaml::from_str(text).unwrap();
            expected.insert("format".into(), FORMAT.into());
            expected.entry("origin".into()).or_insert(written["origin"].clone());
            assert_eq!(written, Value::Mapping(expected));
        }
    }

    #[test]
    fn only_a_missing_origin_is_inferred() {
        let origin = |line: &str| parse((FILES[0].to_owned() + line).as_bytes()).unwrap().origin;
        assert_eq!(origin("").ancestor, Some(UNKNOWN_ANCESTOR));
        assert!(origin("origin: {}\n").is_blank());
    }

    #[test]
    fn a_later_format_is_still_refused() {
        let identity = parse(FILES[0].replace("format: 2", "format: 9").as_bytes()).unwrap();
        assert_eq!(identity.check(&identity.cluster, &identity.node), Err(IdentityError::Newer(9)));
    }
}
