//! Looks up the user of a container in its image.

use std::fs::{self, File};
use std::io::Read;
use std::path::Path;

use anyhow::{Context, Result};

use crate::home::resolve;
use crate::isolation::identity::Identity;

/// Programs with which an entrypoint drops root.
const USER_SWITCHES: &[&str] = &["gosu ", "su-exec ", "setpriv ", "--userspec"];
const SCRIPT_BYTES_MAX: u64 = 256 << 10;

/// The files `/etc/passwd` and `/etc/group` of an image.
pub(super) struct Accounts {
    pub(super) users: String,
    pub(super) groups: String,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct User {
    pub(super) identity: Identity,
    pub(super) home: String,
}

impl Accounts {
    pub(super) fn read(root: &Path) -> Result<Accounts> {
        let read = |file: &str| {
            anyhow::Ok(fs::read_to_string(resolve(root, file.as_ref())?).unwrap_or_default())
        };
        Ok(Accounts { users: read("etc/passwd")?, groups: read("etc/group")? })
    }

    pub(super) fn has_user(&self, name: &str) -> bool {
        field(&self.users, name, 2).is_some()
    }

    /// Resolves `USER[:GROUP]`, with names or numbers, as Docker does. The empty text is root.
    pub(super) fn user(&self, text: &str) -> Result<User> {
        let (user, group) = text.split_once(':').unwrap_or((text, ""));
        let user = if user.is_empty() { "0" } else { user };
        let number = |file, name| {
            field(file, name, 2).unwrap_or(if name == "root" { "0" } else { name }).parse()
        };
        let uid = number(&self.users, user)
            .ok()
            .with_context(|| format!("the image has no user `{user}`"))?;
        let group =
            if group.is_empty() { field(&self.users, user, 3).unwrap_or("0") } else { group };
        let gid = number(&self.groups, group)
            .ok()
            .with_context(|| format!("the image has no group `{group}`"))?;
        let home = field(&self.users, user, 5).unwrap_or("/").to_owned();
        Ok(User { identity: Identity { uid, gid, ignores_changes: uid == 0 }, home })
    }

    /// Returns the user to which the script at `path` would switch. A container cannot change its user, so it must
    /// start as that one.
    pub(super) fn user_after_switch(&self, path: &Path) -> Option<User> {
        let mut script = String::new();
        File::open(path).ok()?.take(SCRIPT_BYTES_MAX).read_to_string(&mut script).ok()?;
        self.user_after(&script)
    }

    pub(super) fn user_after(&self, script: &str) -> Option<User> {
        let mut has_switch = false;
        let switched = |user: User| User {
            identity: Identity { ignores_changes: true, ..user.identity },
            ..user
        };
        for line in script.lines().filter(|it| !it.trim_start().starts_with('#')) {
            let Some((_, arguments)) = USER_SWITCHES.iter().find_map(|it| line.split_once(it))
            else {
                continue;
            };
            has_switch = true;
            let mut words = arguments
                .split([' ', '=', ':', '"', '\''])
                .filter(|it| !it.is_empty() && !it.starts_with('-'));
            if let Some(user) =
                words.next().and_then(|it| self.user(it).ok()).filter(|it| it.identity.uid != 0)
            {
                return Some(switched(user));
            }
        }
        // The name is in a variable. Any ordinary user takes the script's other branch.
        let tests_for_root = script.contains("id -u") || script.contains("UID");
        self.user("1000:1000").ok().filter(|_| has_switch && tests_for_root).map(switched)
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
            groups: "staff:x:50:\n".into(),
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
            let User { identity, home } = accounts().user(text).unwrap();
            assert_eq!(format!("{} {} {home}", identity.uid, identity.gid), expected);
        }
        assert_eq!(accounts().user("ann").unwrap_err().to_string(), "the image has no user `ann`");
    }

    #[test]
    fn an_entrypoint_starts_as_the_user_that_it_would_switch_to() {
        for (script, expected) in [
            ("exec gosu db \"$0\"", Some(999)),
            ("setpriv --reuid=db --clear-groups server", Some(999)),
            ("[ $(id -u) = 0 ] && exec su-exec \"$NAME\" \"$0\"", Some(1000)),
            ("# gosu db\nexec db", None),
        ] {
            assert_eq!(
                accounts().user_after(script).map(|it| it.identity.uid),
                expected,
                "{script}"
            );
        }
    }
}
