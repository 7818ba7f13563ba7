//! Checks the links and the vocabulary of the manual.

use regex_lite::Regex;

use super::{Page, check_pages};
use crate::workspace::{Workspace, assert_has, project};

/// Whether `page` has a heading to which GitHub gives this anchor.
fn has_anchor(page: &Page, anchor: &str) -> bool {
    page.prose.lines().filter(|line| line.starts_with('#')).any(|heading| {
        let words = heading.trim_start_matches(['#', ' ']).to_lowercase().replace(' ', "-");
        words.chars().filter(|it| it.is_alphanumeric() || "-_".contains(*it)).eq(anchor.chars())
    })
}

#[test]
fn every_relative_link_leads_to_a_file_and_a_heading() {
    check_pages(|page| {
        let links = page.prose.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        let is_broken = |link: &&str| {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let path =
                if file.is_empty() { page.path.clone() } else { page.path.with_file_name(file) };
            !(path.exists() && (anchor.is_empty() || has_anchor(&Page::read(path), anchor)))
        };
        links.filter(|link| !link.contains("://")).filter(is_broken).map(str::to_owned).collect()
    });
}

#[test]
fn every_page_is_listed_in_the_readme_or_in_the_findings() {
    let findings = Page::read(project("docs/findings.md"));
    let readme = Page::read(project("README.md"));
    for page in Page::all() {
        if let Ok(name) = page.path.strip_prefix(project("docs/findings")) {
            assert_has(&findings.prose, &format!("(findings/{}", name.display()));
        } else if let Ok(name) = page.path.strip_prefix(project("docs")) {
            assert_has(&readme.prose, &format!("(docs/{})", name.display()));
        }
    }
}

/// Returns the words of `text` for which the field has a standard term. Code spans, options, paths and the
/// names of planted bugs may contain them.
fn nonstandard_terms(text: &str) -> Vec<String> {
    let identifiers = Regex::new(r"`[^`\n]*`|\]\([^)]*\)|\\?-\\?-[a-z]+").unwrap();
    let text = identifiers.replace_all(text, "").to_lowercase();
    let terms = "promise,judg,witness,healthy twin,stand-in,at rest ,believed down,strike,in force,called off,\
                 patience,wrong clock,change of members,storm,damage,mend,processor time,cut off";
    // In a description of Paxos, "promise" is the standard term.
    let terms = terms.split(',').filter(|term| *term != "promise" || !text.contains("caspaxos"));
    terms.filter(|term| text.contains(&format!(" {term}"))).map(str::to_owned).collect()
}

#[test]
fn the_manual_and_the_help_use_standard_terms() {
    check_pages(|page| nonstandard_terms(&page.prose));
    let here = Workspace::new();
    here.schism("man pages", 0);
    for name in here.list("pages") {
        assert_eq!(nonstandard_terms(&here.read(&format!("pages/{name}"))), [""; 0], "{name}");
    }
}
