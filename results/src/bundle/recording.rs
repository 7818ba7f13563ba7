//! Adds the recording of a run to its bundle.

use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use secrets::{has_private_key, mentions_secret};

use super::file_kind::{is_binary, is_hidden, is_source};
use super::{Bundle, Content, RECORDED};
use crate::report::markdown::fenced;
use crate::shell_word;
use crate::text::markdown::escape;

/// Many runs read these, and they hold no secrets.
const HARMLESS_FILES: &[&str] = &["/etc/passwd", ".python-version"];

impl Bundle {
    /// Adds the file `source` as `name` in the run directory, unless that name is taken.
    pub fn add_recording_file(&mut self, name: &Path, source: &Path) {
        let name = Path::new(RECORDED).join(name);
        self.has_recording = true;
        if !self.entries.iter().any(|(taken, _)| taken.as_os_str() == name.as_os_str()) {
            self.entries.push((name, Content::File(source.to_owned())));
        }
    }

    /// Fails if the file `original`, whose content is in `copy`, looks like a secret that the user has not included.
    /// A replay needs all its files, so none can be left out.
    pub fn refuse_secret(&self, original: &Path, copy: &Path, is_private: bool) -> io::Result<()> {
        let name = original.file_name().unwrap_or_default().to_string_lossy();
        let is_code = is_source(original)
            || original.extension().is_some_and(|it| it == "pyc")
            || is_binary(copy);
        let is_harmless = is_code
            || original.starts_with("/usr")
            || HARMLESS_FILES.iter().any(|it| original.ends_with(it));
        let is_restricted = copy.metadata()?.mode() & 0o044 == 0;
        let is_secret = is_private
            || self.secret_files.iter().any(|it| it == original)
            || !is_harmless
                && (name.starts_with('.')
                    || is_restricted && is_hidden(original)
                    || mentions_secret(&name)
                    || has_private_key(copy));
        if !is_secret
            || self
                .includes
                .iter()
                .any(|it| it.canonicalize().is_ok_and(|path| original.starts_with(path)))
        {
            return Ok(());
        }
        let path = shell_word(original);
        Err(io::Error::other(format!(
            "the recording has {path}, which looks like a secret; if it is none, add --include {path}"
        )))
    }

    /// Adds the command of an exact replay to the bug report.
    pub fn describe_exact_replay(&mut self, qemu_version: &str) {
        if let Some((_, Content::Text(report))) = self.entries.first_mut() {
            let needs = format!(
                "This needs only schism and QEMU {}. Add `--gdb` to debug the server.",
                escape(qemu_version)
            );
            let command = fenced(&format!("schism replay --exact {RECORDED}"));
            *report += &["\n### To replay it exactly", &needs, &command].join("\n\n");
            report.push('\n');
        }
    }
}
