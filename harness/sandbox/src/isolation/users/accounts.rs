//! Looks up the user of a container in its image.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use crate::home::resolve;
use crate::isolation::identity::Identity;

/// The files `/etc/passwd` and `/etc/group` of an image.
pub(crate) struct Accounts {
    pub(crate) users: String,
    pub(crate) groups: String,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct User {
    pub(crate) identity: Identity,
    pub(crate) groups: Vec<u32>,
    pub(crate) home: String,
}

impl Accounts {
    pub(crate) fn read(root: &Path) -> Result<Accounts> {
        let read = |file: &str| {
            anyhow::Ok(fs::read_to_string(resolve(root, file.as_ref())?).unwrap_or_default())
        };
        Ok(Accounts { users: read("etc/passwd")?, groups: read("etc/group")? })
    }

    pub(crate) fn has_user(&self, name: &str) -> bool {
        field(&self.users, name, 2).is_some()
    }

    /// Resolves `USER[:GROUP]`, with names or numbers, as Docker does. The empty text is root. Further groups
    /// may follow, each after a colon.
    pub(crate) fn user(&self, text: &str) -> Result<User> {
        let mut parts = text.split(':');
        let user = parts.next().filter(|it| !it.is_empty()).unwrap_or("0");
        let group = parts.next().filter(|it| !it.is_empty());
        let number = |file, name| {
            field(file, name, 2).unwrap_or(if name == "root" { "0" } else { name }).parse::<u32>()
        };
        let uid = number(&self.users, user)
            .ok()
            .with_context(|| format!("the image has no user `{user}`"))?;
        let mut names = vec![group.or(field(&self.users, user, 3)).unwrap_or("0")];
        names.extend(parts);
        if let Some(name) = field(&self.users, user, 0).filter(|_| group.is_none()) {
            for line in self.groups.lines() {
                if line.split([':', ',']).skip(3).any(|it| it == name) {
                    names.extend(line.split(':').nth(2));
                }
            }
        }
        let mut groups = Vec::new();
        for name in names {
            let gid = number(&self.groups, name).ok();
            groups.push(gid.with_context(|| format!("the image has no group `{name}`"))?);
        }
        let home = field(&self.users, user, 5).unwrap_or("/").to_owned();
        Ok(User {
            identity: Identity { uid, gid: groups[0], ignores_changes: uid == 0 },
            groups,
            home,
        })
    }
}

/// Returns a field of the line with this name or number.
fn field<'a>(file: &'a str, key: &str, index: usize) -> Option<&'a str> {
    let has_key = |line: &&str| [0, 2].iter().any(|&it| line.split(':').nth(it) == Some(key));
    file.lines().find(has_key)?.split(':').nth(index)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn accounts() -> Accounts {
        Accounts {
            users: "root:x:0:0::/root:/bin/sh\ndb:x:999:998::/db:/bin/sh\n".into(),
            groups: "staff:x:50:ann,db\n".into(),
        }
    }

    #[test]
    fn users_and_groups_are_names_or_numbers() {
        for (text, expected) in [
            ("", "0 0 /root"),
            ("db", "999 998 /db"),
            ("999:staff", "999 50 /db"),
            ("7", "7 0 /"),
            ("7:8", "7 8 /"),
        ] {
            let User { identity, home, .. } = accounts().user(text).unwrap();
            assert_eq!(format!("{} {} {home}", identity.uid, identity.gid), expected);
        }
        assert_eq!(
            accounts().user("ann").err().unwrap().to_string(),
            "the image has no user `ann`"
        );
    }

    #[test]
    fn a_named_group_replaces_the_memberships_of_the_user() {
        let groups = |text| accounts().user(text).unwrap().groups;
        assert_eq!(groups("db"), [998, 50]);
        assert_eq!(groups("db:7"), [7]);
        assert_eq!(groups("::staff:8"), [0, 50, 8]);
    }
}
