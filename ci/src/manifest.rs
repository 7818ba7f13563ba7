//! Reads the dependencies that a crate declares.
//!
//! This parses only the subset of TOML that our manifests use: section headers, and lines such as
//! `name = …` or `name.workspace = true`.

/// Returns the names under `[section]` of a manifest, for any target, in order.
pub fn names(manifest: &str, section: &str) -> Vec<String> {
    let mut inside = false;
    let mut names = Vec::new();
    for line in manifest.lines().map(str::trim) {
        if let Some(header) = line.strip_prefix('[') {
            let header = header.trim_end_matches(']');
            // As in `[target.'cfg(unix)'.dependencies]`.
            inside = header.rsplit("'.").next() == Some(section);
        } else if inside && !line.is_empty() && !line.starts_with('#') {
            let name = line.split(['.', '=', ' ']).next().unwrap_or_default();
            names.push(name.to_owned());
        }
    }
    names
}

#[cfg(test)]
mod tests {
    use super::names;

    #[test]
    fn names_are_read_from_their_own_section_only() {
        let manifest = "[package]\nname = \"x\"\n[dependencies]\n# why\ntokio.workspace = true\n\
                        serde = { version = \"1\" }\n[dev-dependencies]\ninsta.workspace = true\n";
        assert_eq!(names(manifest, "dependencies"), ["tokio", "serde"]);
        assert_eq!(names(manifest, "dev-dependencies"), ["insta"]);
        assert!(names(manifest, "build-dependencies").is_empty());
        assert_eq!(
            names("[target.'cfg(unix)'.dependencies]\nnix = \"1\"", "dependencies"),
            ["nix"]
        );
    }
}
