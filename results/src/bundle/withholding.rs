//! Keeps secrets out of a bundle. Logs and reports are masked as they are packed; no other file is altered.

use std::io;
use std::path::Path;

use super::{Bundle, Content, RECORDED, REPORT};
use crate::artifact::{self, SecretScanner};

impl Bundle {
    /// Leaves out the files that hold a secret. Fails for a crash state or a recording, which is useless in part.
    pub fn withhold_secrets(&mut self, screen: &SecretScanner) -> io::Result<()> {
        if let Some(reason) = screen.token_objection() {
            return Err(io::Error::other(format!("the run {reason}; --include-secrets packs it")));
        }
        let has_data = self.entries.iter().any(|(_, it)| matches!(it, Content::Data(_)));
        for (name, content) in std::mem::take(&mut self.entries) {
            let secret = match &content {
                _ if is_masked(&name) => None,
                Content::Text(text) => secrets::find(text),
                Content::File(source) | Content::Data(source) => screen.secret_in(source)?,
            };
            let Some(secret) = secret else {
                self.entries.push((name, content));
                continue;
            };
            let fact = format!("{} holds the secret {secret}", name.display());
            if self.has_recording || has_data || matches!(content, Content::Text(_)) {
                return Err(io::Error::other(format!(
                    "{fact}, and a replay needs it; --include-secrets packs it"
                )));
            }
            self.warnings.push(format!("{fact} and is left out; --include-secrets packs it"));
        }
        Ok(())
    }
}

pub(super) fn is_masked(name: &Path) -> bool {
    name == REPORT || name.strip_prefix(RECORDED).is_ok_and(artifact::is_masked)
}
