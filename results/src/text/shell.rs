//! Words of the commands that are printed for users to paste into a shell.

use std::path::Path;

/// Returns `path` as one word of a shell, in quotes if it needs them.
pub fn shell_word(path: impl AsRef<Path>) -> String {
    // Only a NUL cannot be quoted, and no file has one in its name.
    shlex::try_quote(&path.as_ref().to_string_lossy()).unwrap_or_default().into_owned()
}
