//! Masks the secrets in the logs of a run when it ends.

use std::path::Path;

use results::artifact;

use super::RunObserver;

/// Masks the logs of a run after its verdict or its error, which a failure to do so must not replace.
pub struct SealOnDrop<'a>(pub &'a Path, pub &'a dyn RunObserver);

impl Drop for SealOnDrop<'_> {
    fn drop(&mut self) {
        let has_tokens = !workloads::exported::environment().is_empty();
        let seal = if has_tokens { artifact::seal_with_data } else { artifact::seal };
        if let Err(error) = seal(self.0) {
            let path = self.0.display();
            self.1.message(&format!("warning: failed to mask secrets in {path}: {error}"));
        }
    }
}
