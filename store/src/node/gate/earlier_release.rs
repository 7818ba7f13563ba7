//! Handshakes with releases that have no cluster IDs.
//!
//! Such a node accepts any dialler and remembers its directory, which would make a foreign one look related
//! from then on. So a node dials with a protocol version that those releases refuse, and uses theirs only
//! for a listener whose own dial has shown it to be related.

use std::time::{Duration, Instant};

use crate::cluster::origin::{Credentials, Origin};
use crate::peer::frame::{DUPLICATE, Hello, NOT_YET, OUTDATED};

/// How long a node without a cluster ID waits for that dial. The other may not know its address.
const DIAL_BACK_TIMEOUT: Duration = Duration::from_secs(3);

/// A listener whose last answer was that it does not know the current protocol.
pub(super) struct EarlierRelease {
    first_refusal: Instant,
    pub(super) may_be_dialled: bool,
}

impl EarlierRelease {
    pub(super) fn new() -> EarlierRelease {
        EarlierRelease { first_refusal: Instant::now(), may_be_dialled: false }
    }

    /// Notes another refusal. `is_related` is `None` until the listener has dialled this node.
    pub(super) fn record_refusal(&mut self, own: &Credentials, is_related: Option<bool>) {
        let is_overdue = !own.origin.has_id() && self.first_refusal.elapsed() > DIAL_BACK_TIMEOUT;
        self.may_be_dialled = is_related.unwrap_or(is_overdue);
    }
}

/// Whether a `refusal` is that of the current protocol, in the words of any earlier release.
pub(super) fn refuses_protocol(refusal: &str) -> bool {
    ["unsupported protocol version 2; expected 1", "protocol 2 spoken, 1 understood"]
        .contains(&refusal)
}

/// Handles the answer of a listener that has shown no credentials. Once the cluster has an ID, it must
/// neither get records nor end this node.
pub(super) fn check_unidentified(own: &Credentials, refusal: Option<String>) -> Option<String> {
    let is_final = |it: &String| it.starts_with(OUTDATED) || it.starts_with(DUPLICATE);
    let wait = || format!("{NOT_YET}a node of an earlier release must dial first");
    if own.origin.has_id() {
        Some(refusal.filter(|it| !is_final(it)).unwrap_or_else(wait))
    } else {
        refusal.or(own.is_restored.then(wait))
    }
}

/// Derives credentials from the handshake of a release that has no cluster IDs.
pub(super) fn infer_credentials(hello: &Hello, own: &Credentials) -> Credentials {
    let member = Credentials { born: hello.born, lists_you: true, ..Credentials::default() };
    let Some(introduction) = &hello.introduction else {
        // The earliest releases send nothing that tells clusters apart.
        return Credentials { origin: own.origin.clone(), ..member };
    };
    let checkpoints = introduction.checkpoint.iter().chain(&introduction.your_checkpoints);
    let directories: Vec<u64> = checkpoints.map(|it| it.directory).collect();
    let your_last_boot = introduction.your_boots.last().copied();
    let is_new = introduction.is_unproven || your_last_boot.is_none();
    let is_trusted = introduction.previous_boot.is_some() || introduction.boot == hello.born;
    let ancestor = directories.first().copied().filter(|_| !is_new);
    Credentials {
        origin: Origin { ancestor, ..Origin::default() },
        directories,
        your_last_boot,
        remembers_you: !is_new,
        has_records: !is_new,
        is_established: !is_new && is_trusted,
        ..member
    }
}
