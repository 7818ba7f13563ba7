//! *Seals* a run directory when the run ends: masks the secrets in its logs, and records which other files hold any.

use std::path::Path;

use results::artifact;

use super::RunObserver;

/// A guard that seals the run directory (its first field) when dropped. If that fails, it only warns the observer (its
/// second field), so that the failure cannot replace the run's verdict or error.
pub struct MaskSecretsOnDrop<'a>(pub &'a Path, pub &'a dyn RunObserver);

impl Drop for MaskSecretsOnDrop<'_> {
    fn drop(&mut self) {
        let Self(directory, observer) = *self;
        // A cluster's `setup` commands can export variables, such as tokens. Only this process knows these secrets, so
        // it must search the nodes' data files for them too.
        let has_exported_secrets = !workloads::exported::environment().is_empty();
        let seal = if has_exported_secrets { artifact::seal_with_data } else { artifact::seal };
        if let Err(error) = seal(directory) {
            let path = directory.display();
            observer.message(&format!("warning: failed to mask secrets in {path}: {error}"));
        }
    }
}
