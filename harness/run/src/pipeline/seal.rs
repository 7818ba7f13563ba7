//! *Seals* a run directory when the run ends, which masks the secrets in its logs.

use std::path::Path;

use results::artifact;

use super::RunObserver;

/// Seals the run directory at this path when dropped. A failure is only a warning to the observer, so that it cannot
/// replace the run's verdict or error.
pub struct MaskSecretsOnDrop<'a>(pub &'a Path, pub &'a dyn RunObserver);

impl Drop for MaskSecretsOnDrop<'_> {
    fn drop(&mut self) {
        let has_exported_secrets = !workloads::exported::environment().is_empty();
        let seal = if has_exported_secrets { artifact::seal_with_data } else { artifact::seal };
        if let Err(error) = seal(self.0) {
            let path = self.0.display();
            self.1.message(&format!("warning: failed to mask secrets in {path}: {error}"));
        }
    }
}
