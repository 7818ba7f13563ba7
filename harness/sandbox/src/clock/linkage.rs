//! Finds out whether a program uses the dynamic linker, which is required for preloading a library.
//!
//! If it does, a program header of type `PT_INTERP` names the linker. Source: the ELF-64 object
//! file format; the offsets below are those of its header and program headers.

use std::env;
use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

const MAGIC_OF_64_BITS: &[u8] = b"\x7fELF\x02";
const PT_INTERP: u32 = 3;
/// The program headers follow the file header: about a dozen of 56 bytes each.
const HEAD_BYTES: u64 = 4096;

/// Returns the path of `program`, which is searched for in `PATH`.
pub fn find(program: &OsStr) -> Option<PathBuf> {
    if Path::new(program).components().count() > 1 {
        return Some(program.into());
    }
    let folders = env::var_os("PATH")?;
    env::split_paths(&folders).map(|folder| folder.join(program)).find(|path| path.is_file())
}

/// Returns whether the program at `path` is certainly linked statically. False for scripts.
pub(super) fn is_static(path: &Path) -> io::Result<bool> {
    let mut head = Vec::new();
    File::open(path)?.take(HEAD_BYTES).read_to_end(&mut head)?;
    Ok(kinds(&head).is_some_and(|kinds| !kinds.contains(&PT_INTERP)))
}

/// Returns the types of the program headers, or `None` if `head` does not contain all of them or is
/// no ELF-64 file.
fn kinds(head: &[u8]) -> Option<Vec<u32>> {
    head.starts_with(MAGIC_OF_64_BITS).then_some(())?;
    let number = |at: usize| Some(u16::from_ne_bytes(*head.get(at..)?.first_chunk()?));
    let first = usize::try_from(u64::from_ne_bytes(*head.get(32..)?.first_chunk()?)).ok()?;
    let (bytes, count) = (usize::from(number(54)?), usize::from(number(56)?));
    let kind = |header: usize| {
        let at = first.checked_add(header * bytes)?;
        Some(u32::from_ne_bytes(*head.get(at..)?.first_chunk()?))
    };
    (0..count).map(kind).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_that_names_no_linker_is_static() {
        let own = env::current_exe().unwrap();
        assert!(!is_static(&own).unwrap(), "this test program must be linked dynamically");
        let mut head = std::fs::read(own).unwrap();
        head.truncate(4096);
        let at = kinds(&head).unwrap().iter().position(|kind| *kind == PT_INTERP).unwrap();
        // The program headers begin at byte 64, and have 56 bytes each.
        head[64 + at * 56] = 0;
        let scratch = tempfile::tempdir().unwrap();
        let path = scratch.path().join("static");
        std::fs::write(&path, &head).unwrap();
        assert!(is_static(&path).unwrap());
        std::fs::write(&path, &head[..100]).unwrap();
        assert!(!is_static(&path).unwrap(), "a truncated file must not count as static");
        std::fs::write(&path, "#!/bin/sh\n").unwrap();
        assert!(!is_static(&path).unwrap());
    }

    #[test]
    fn a_program_is_found_as_the_shell_finds_it() {
        assert!(find(OsStr::new("sh")).unwrap().ends_with("sh"));
        assert_eq!(find(OsStr::new("./sh")), Some("./sh".into()));
        assert_eq!(find(OsStr::new("no-such-program")), None);
    }
}
