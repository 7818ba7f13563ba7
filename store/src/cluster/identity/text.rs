//! The text of `identity.yaml`, and its checksums.
//!
//! ```text
//! # Whose data this directory holds, …
//! # checksums: OTHER-LINES CLUSTER-LINE        XXH3, in hexadecimal
//! format: 8
//! cluster: demo
//! ```
//!
//! An operator may rename the cluster and add `accept-loss: true`. So the name has a checksum of its own, and
//! counts as an edit if it is the configured one. Comments and the ends of lines are not covered.

use xxhash_rust::xxh3::Xxh3;

use super::Identity;

/// The first line of the file, which explains it to a reader.
const TITLE: &str =
    "# Whose data this directory holds, and how much of it. Written by each start of its node.";
const CHECKSUMS: &str = "# checksums: ";
const CLUSTER: &str = "cluster:";

impl Identity {
    /// Returns the text of its file.
    pub fn to_text(&self) -> String {
        let yaml = serde_yaml::to_string(self).expect("an identity can be serialized");
        format!("{TITLE}\n{CHECKSUMS}{}\n{yaml}", checksums(&yaml).join(" "))
    }
}

/// Whether the `text` of an identity file is corrupt, for a node of this `cluster`.
pub fn is_corrupt(text: &[u8], cluster: &str) -> bool {
    let Ok(fields) = crate::yaml::parse::<serde_yaml::Mapping>(text) else { return true };
    let text = String::from_utf8_lossy(text);
    let stored = text.lines().find_map(|line| line.strip_prefix(CHECKSUMS));
    let Some(stored) = stored else { return fields.is_empty() };
    let [others, name] = checksums(&text);
    let is_renamed = fields.get("cluster").is_some_and(|it| it == cluster);
    let mut stored = stored.split_whitespace();
    stored.next() != Some(&others) || (stored.next() != Some(&name) && !is_renamed)
}

fn checksums(text: &str) -> [String; 2] {
    let mut hashers = [Xxh3::new(), Xxh3::new()];
    let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim_end);
    for line in
        lines.filter(|it| !it.is_empty() && !it.starts_with('#') && *it != "accept-loss: true")
    {
        let hasher = &mut hashers[usize::from(line.starts_with(CLUSTER))];
        hasher.update(line.as_bytes());
        hasher.update(b"\n");
    }
    hashers.map(|it| format!("{:016x}", it.digest()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn identity() -> Identity {
        crate::yaml::parse(include_str!("../../../testdata/identity/format-8.yaml")).unwrap()
    }

    #[test]
    fn no_flipped_bit_and_no_truncation_changes_an_identity_unnoticed() {
        let (identity, text) = (identity(), identity().to_text().into_bytes());
        let flipped = test_size::sample(0..text.len() * 8).map(|bit| {
            let mut text = text.clone();
            text[bit / 8] ^= 1 << (bit % 8);
            text
        });
        let truncated = test_size::sample(0..text.len()).map(|it| text[..it].to_vec());
        assert!(!is_corrupt(&text, &identity.cluster));
        for text in flipped.chain(truncated).filter(|it| !is_corrupt(it, &identity.cluster)) {
            let read = crate::yaml::parse::<Identity>(&text[..]).ok();
            assert_eq!(read.as_ref(), Some(&identity), "{}", String::from_utf8_lossy(&text));
        }
    }

    #[test]
    fn the_edits_of_an_operator_are_no_corruption() {
        let (cluster, text) = (identity().cluster, identity().to_text());
        let renamed = text.replace(&format!("cluster: {cluster}\n"), "cluster: other\n");
        assert!(!is_corrupt(renamed.as_bytes(), "other"));
        assert!(is_corrupt(renamed.as_bytes(), &cluster));
        let saved = format!("\u{feff}{text}\naccept-loss: true\n").replace('\n', "\r\n");
        assert!(!is_corrupt(saved.as_bytes(), &cluster));
    }
}
