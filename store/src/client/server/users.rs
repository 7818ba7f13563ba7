//! Checks passwords, without letting wrong ones take the node's CPU.
//!
//! A slow hash is computed only until its password has been seen once. From then on a fast digest in
//! memory decides, for right and wrong passwords alike. Slow hashes run one at a time on a blocking
//! thread, and the pairs of source address and user take turns, so a flood mostly delays itself.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use resp::Arguments;
use ring::hmac;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep_until};

use super::rights::Rights;
use crate::client::command::Refused;
use crate::config::{Auth, PasswordHash};

/// A failed login takes at least this long, which slows down clients that retry at once.
const FAILURE_DELAY: Duration = Duration::from_millis(500);
/// Pairs of source address and user are hashed to this many queues.
const QUEUES: usize = 256;
const DEFAULT_USER: Bytes = Bytes::from_static(b"default");

/// The arguments of a login.
pub(super) struct Credentials {
    user: Bytes,
    password: Bytes,
}

impl Credentials {
    /// Takes the credentials out of `AUTH` or `HELLO`. Leaves the user `default` in their place, which
    /// the parser accepts, so that it checks only the syntax and no parsed command holds a password.
    pub(super) fn take(request: &mut Arguments) -> Option<Credentials> {
        if request.len() == 2 && request[0].eq_ignore_ascii_case(b"auth") {
            request.insert(1, DEFAULT_USER);
        }
        let mut at = match &request[0] {
            name if name.eq_ignore_ascii_case(b"auth") => 0,
            name if name.eq_ignore_ascii_case(b"hello") => 2,
            _ => return None,
        };
        let mut last = None;
        while let Some([option, user, password, ..]) = request.get_mut(at..) {
            if option.eq_ignore_ascii_case(b"auth") {
                let user = std::mem::replace(user, DEFAULT_USER);
                last = Some(Credentials { user, password: std::mem::take(password) });
                at += 3;
            } else {
                // `SETNAME name`.
                at += 2;
            }
        }
        last
    }
}

/// The users of a node.
pub(super) struct Users {
    by_name: BTreeMap<Bytes, Arc<User>>,
    hasher: RandomState,
    /// Only the head of each queue waits for `worker`.
    queues: Vec<Mutex<()>>,
    worker: Arc<Mutex<()>>,
}

struct User {
    rights: Rights,
    /// Each hash with the fast digest of its password, once that is known.
    passwords: Vec<(PasswordHash, OnceLock<hmac::Tag>)>,
}

impl User {
    /// Whether `password` is right; `None` if only a slow hash can tell.
    fn check_cached(&self, password: &[u8]) -> Option<bool> {
        let (key, mut result) = (digest_key(password), Some(false));
        for (hash, digest) in &self.passwords {
            match digest.get() {
                Some(it) if hmac::verify(&key, &hash.salt, it.as_ref()).is_ok() => {
                    return Some(true);
                }
                Some(_) => {}
                None => result = None,
            }
        }
        result
    }

    fn check_slowly(&self, password: &[u8]) -> bool {
        let mut unknown = self.passwords.iter().filter(|(_, digest)| digest.get().is_none());
        let Some((hash, digest)) = unknown.find(|(hash, _)| hash.matches(password)) else {
            return false;
        };
        digest.get_or_init(|| hmac::sign(&digest_key(password), &hash.salt));
        true
    }
}

/// The password is the HMAC key, as in PBKDF2. Both then ignore trailing zero bytes; otherwise a login
/// with such a variant would lock out the real password.
fn digest_key(password: &[u8]) -> hmac::Key {
    hmac::Key::new(hmac::HMAC_SHA256, password)
}

impl Users {
    pub(super) fn new(auth: &Auth) -> Users {
        let users = auth.users.iter().map(|(name, user)| {
            let passwords = user.passwords.iter().map(|it| (it.clone(), OnceLock::new())).collect();
            (name.clone().into(), Arc::new(User { rights: Rights::of(&user.rights), passwords }))
        });
        Users {
            by_name: users.collect(),
            hasher: RandomState::new(),
            queues: (0..QUEUES).map(|_| Mutex::default()).collect(),
            worker: Arc::default(),
        }
    }

    /// Returns the rights of the user if the password is right.
    pub(super) async fn log_in(
        &self,
        source: IpAddr,
        login: Credentials,
    ) -> Result<Rights, Refused> {
        let start = Instant::now();
        if let Some(user) = self.by_name.get(&login.user)
            && self.check(user.clone(), source, login).await
        {
            return Ok(user.rights);
        }
        log_failure(source);
        sleep_until(start + FAILURE_DELAY).await;
        Err(Refused::WrongPassword)
    }

    async fn check(&self, user: Arc<User>, source: IpAddr, login: Credentials) -> bool {
        if let Some(is_right) = user.check_cached(&login.password) {
            return is_right;
        }
        let queue = self.hasher.hash_one((source, &login.user)) as usize % QUEUES;
        let _head = self.queues[queue].lock().await;
        // The connections of a pool log in together, and only the first needs the worker.
        if let Some(is_right) = user.check_cached(&login.password) {
            return is_right;
        }
        let worker = self.worker.clone().lock_owned().await;
        let check = move || {
            // Held by the thread, because the hash continues if the connection is closed.
            let _worker = worker;
            user.check_cached(&login.password).unwrap_or_else(|| user.check_slowly(&login.password))
        };
        tokio::task::spawn_blocking(check).await.unwrap_or(false)
    }
}

/// Warns of the first ten failed logins, and then of ever fewer, so that a flood cannot fill the log.
fn log_failure(client: IpAddr) {
    static FAILURES: AtomicU64 = AtomicU64::new(0);
    let failures = FAILURES.fetch_add(1, Relaxed) + 1;
    if failures.is_multiple_of(10_u64.pow(failures.ilog10())) {
        tracing::warn!(%client, failures, "a login failed");
    } else {
        tracing::debug!(%client, failures, "a login failed");
    }
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroU32;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn once_a_password_is_known_no_login_waits_for_the_worker() {
        let hash = PasswordHash::new(b"secret", NonZeroU32::MIN).unwrap();
        let auth = format!("users: {{ default: {{ passwords: [{hash}], rights: [read] }} }}");
        let users = Users::new(&serde_yaml::from_str(&auth).unwrap());
        let log_in = async |password: &'static str| {
            let login = Credentials { user: DEFAULT_USER, password: password.into() };
            let result = users.log_in([10, 0, 0, 1].into(), login);
            tokio::time::timeout(2 * FAILURE_DELAY, result).await.ok().map(|it| it.is_ok())
        };
        let busy = users.worker.lock().await;
        assert_eq!(log_in("secret").await, None);
        drop(busy);
        assert_eq!([log_in("wrong").await, log_in("secret\0").await], [Some(false), Some(true)]);
        let _busy = users.worker.lock().await;
        assert_eq!([log_in("wrong").await, log_in("secret").await], [Some(false), Some(true)]);
    }
}
