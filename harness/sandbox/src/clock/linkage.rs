//! Finds out whether a program uses the dynamic linker, which is required for preloading a library.
//!
//! If it does, a program header of type `PT_INTERP` names the linker.

use std::ffi::OsStr;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use object::elf::{FileHeader64, PT_INTERP};
use object::read::elf::{FileHeader as _, ProgramHeader as _};
use object::{NativeEndian, ReadCache};

pub(super) type ElfHeader = FileHeader64<NativeEndian>;

/// Returns the path of `program`, which is searched for in `PATH`.
pub fn find_program(program: &OsStr) -> Option<PathBuf> {
    if Path::new(program).components().count() > 1 {
        return Some(program.into());
    }
    which::which(program).ok()
}

/// Returns whether the program at `path` is certainly linked statically. False for scripts.
pub(super) fn is_static(path: &Path) -> io::Result<bool> {
    let file = &ReadCache::new(File::open(path)?);
    let segments = ElfHeader::parse(file).and_then(|it| it.program_headers(NativeEndian, file));
    Ok(segments.is_ok_and(|all| all.iter().all(|it| it.p_type(NativeEndian) != PT_INTERP)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_that_names_no_linker_is_static() {
        let own = std::env::current_exe().unwrap();
        assert!(!is_static(&own).unwrap(), "this test program must be linked dynamically");
        let mut head = std::fs::read(own).unwrap();
        head.truncate(4096);
        let segments =
            ElfHeader::parse(&*head).unwrap().program_headers(NativeEndian, &*head).unwrap();
        let at = segments.iter().position(|it| it.p_type(NativeEndian) == PT_INTERP).unwrap();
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
        assert!(find_program(OsStr::new("sh")).unwrap().ends_with("sh"));
        assert_eq!(find_program(OsStr::new("./sh")), Some("./sh".into()));
        assert_eq!(find_program(OsStr::new("no-such-program")), None);
    }
}
