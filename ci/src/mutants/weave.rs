//! A copy of the workspace in which every condition of the list can be disabled.
//!
//! ```text
//! a && b        a && (if crate::is_lost(7) { true } else { b })
//! ```
//!
//! The copy is `mutants/tree` in the target directory. Unchanged files are not written again, so
//! that the next build is fast.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use super::list::Mutant;
use crate::command::target_directory;

/// Environment variable with the number of the disabled condition.
pub(super) const LOST: &str = "SCHISM_LOST";

/// Environment variable with the limit of processor time in seconds. Real time would end tests too
/// early on a busy machine.
pub(super) const PATIENCE: &str = "SCHISM_PATIENCE";

/// Code that is added to every crate with conditions. It ends the process if a test loops forever
/// or uses ever more memory without its condition.
const IS_LOST: &str = "
/// Whether the condition with this number is disabled.
pub(crate) fn is_lost(number: usize) -> bool {
    static LOST: std::sync::LazyLock<Option<usize>> = std::sync::LazyLock::new(|| {
        let lost = std::env::var(\"SCHISM_LOST\").ok()?.parse().ok();
        std::thread::spawn(watch);
        lost
    });
    *LOST == Some(number)
}

fn watch() {
    let patience = std::env::var(\"SCHISM_PATIENCE\").ok().and_then(|it| it.parse().ok()).unwrap_or(600);
    let told = |file: &str| std::fs::read_to_string(file).unwrap_or_default();
    // A process that waits without using the processor has ten times as long.
    for _ in 0..patience * 100 {
        std::thread::sleep(std::time::Duration::from_millis(100));
        let number = |it: &str| it.parse::<u64>().unwrap_or_default();
        let pages = told(\"/proc/self/statm\").split(' ').nth(1).map_or(0, number);
        let of_itself = told(\"/proc/self/stat\");
        let after_name = of_itself.rsplit(')').next().unwrap_or_default();
        let ticks: u64 = after_name.split_whitespace().skip(11).take(2).map(number).sum();
        if pages * 4_096 > 4 << 30 || ticks > patience * 100 {
            break;
        }
    }
    std::process::exit(124);
}
";

/// The copy, and its target directory.
pub(super) struct Copy {
    pub(super) tree: PathBuf,
    pub(super) target: PathBuf,
}

/// Copies all files of `root` that git does not ignore, with all `mutants` inserted.
pub(super) fn copy(root: &Path, mutants: &[Mutant]) -> Result<Copy> {
    let own = target_directory(root);
    let copy = Copy { tree: own.join("mutants/tree"), target: own.join("mutants/target") };
    let mutated = mutated_files(mutants);
    let roots: Vec<String> = mutated.iter().filter_map(|file| crate_root(file)).collect();
    let mut kept = Vec::new();
    for file in files(root)? {
        let from = root.join(&file);
        // Git still lists files that were deleted without a commit.
        let Ok(mut content) = std::fs::read(&from) else { continue };
        if mutated.contains(&file) {
            let source =
                String::from_utf8(content).with_context(|| format!("{file} is no text"))?;
            content = woven(&source, &file, mutants)?.into_bytes();
        }
        if roots.contains(&file) {
            // A warning for each condition would hide the errors, and blame all conditions for them.
            content = [b"#![allow(warnings)] ", &content[..], IS_LOST.as_bytes()].concat();
        }
        let to = copy.tree.join(&file);
        if std::fs::read(&to).ok().as_ref() != Some(&content) {
            let folder = to.parent().context("a file is in a folder")?;
            std::fs::create_dir_all(folder).and_then(|()| std::fs::write(&to, content))?;
        }
        kept.push(to);
    }
    forget(&copy.tree, &kept)?;
    Ok(copy)
}

pub(super) fn mutated_files(mutants: &[Mutant]) -> BTreeSet<String> {
    mutants.iter().map(|it| it.file.clone()).collect()
}

/// Returns `source` with all mutants of `file` inserted. Each expression must occur exactly once,
/// and must not overlap with a different one.
pub(super) fn woven(source: &str, file: &str, mutants: &[Mutant]) -> Result<String> {
    let mut places = Vec::new();
    for (number, mutant) in mutants.iter().enumerate().filter(|(_, own)| own.file == file) {
        let found: Vec<usize> = source.match_indices(&mutant.text).map(|(at, _)| at).collect();
        let [at] = found[..] else {
            anyhow::bail!("{file} holds `{}` {} times, not once", mutant.text, found.len());
        };
        places.push((at, at + mutant.text.len(), number));
    }
    places.sort_unstable();
    for pair in places.windows(2) {
        let [one, other] = [pair[0].2, pair[1].2].map(|number| &mutants[number].text);
        ensure!(one == other || pair[0].1 <= pair[1].0, "{file}: `{one}` and `{other}` overlap");
    }
    let (mut text, mut last) = (String::new(), 0);
    for replacements in places.chunk_by(|(one, ..), (other, ..)| one == other) {
        let (from, to, _) = replacements[0];
        let mut expression = source[from..to].to_owned();
        for (_, _, number) in replacements {
            let becomes = &mutants[*number].becomes;
            expression =
                format!("(if crate::is_lost({number}) {{ {becomes} }} else {{ {expression} }})");
        }
        text.push_str(&source[last..from]);
        text.push_str(&expression);
        last = to;
    }
    text.push_str(&source[last..]);
    Ok(text)
}

/// Returns the path of `lib.rs` of the crate that contains `file`.
fn crate_root(file: &str) -> Option<String> {
    file.split_once("/src/").map(|(krate, _)| format!("{krate}/src/lib.rs"))
}

fn files(root: &Path) -> Result<Vec<String>> {
    let asked = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
    let listed = Command::new("git").args(asked).current_dir(root).output();
    let listed = listed.context("git could not be asked for the files of the workspace")?;
    ensure!(listed.status.success(), "git knows no workspace at {}", root.display());
    let names = String::from_utf8(listed.stdout).context("a file's name is no text")?;
    Ok(names.split('\0').filter(|name| !name.is_empty()).map(str::to_owned).collect())
}

/// Removes files from `folder` that only an earlier copy had.
fn forget(folder: &Path, kept: &[PathBuf]) -> Result<()> {
    for entry in std::fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            forget(&path, kept)?;
        } else if !kept.contains(&path) && path.file_name() != Some("Cargo.lock".as_ref()) {
            std::fs::remove_file(path)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mutant(text: &str, becomes: &str) -> Mutant {
        let [judge, lost, file] = ["zones", "lost", "a/src/b.rs"].map(str::to_owned);
        let (text, becomes) = (text.to_owned(), becomes.to_owned());
        Mutant { judge, lost, file, text, becomes, tests: Vec::new() }
    }

    #[test]
    fn every_condition_is_lost_only_when_it_is_asked_for() {
        let mutants = [mutant("b()", "true"), mutant("a < 1", "false")];
        let woven = woven("if a < 1 && b() {}", "a/src/b.rs", &mutants).unwrap();
        let [a, b] = [
            "(if crate::is_lost(1) { false } else { a < 1 })",
            "(if crate::is_lost(0) { true } else { b() })",
        ];
        assert_eq!(woven, format!("if {a} && {b} {{}}"));
    }

    #[test]
    fn an_expression_may_have_several_replacements() {
        let woven = woven("!a;", "a/src/b.rs", &[mutant("a", "true"), mutant("a", "false")]);
        let inner = "(if crate::is_lost(0) { true } else { a })";
        assert_eq!(
            woven.unwrap(),
            format!("!(if crate::is_lost(1) {{ false }} else {{ {inner} }});")
        );
    }

    #[test]
    fn what_is_not_there_once_and_apart_is_an_error() {
        let why = |source: &str, mutants: &[Mutant]| {
            woven(source, "a/src/b.rs", mutants).unwrap_err().to_string()
        };
        assert_eq!(why("c", &[mutant("a", "b")]), "a/src/b.rs holds `a` 0 times, not once");
        assert_eq!(why("a a", &[mutant("a", "b")]), "a/src/b.rs holds `a` 2 times, not once");
        let two = [mutant("a + b", "1"), mutant("b + c", "1")];
        assert_eq!(why("a + b + c", &two), "a/src/b.rs: `a + b` and `b + c` overlap");
    }
}
