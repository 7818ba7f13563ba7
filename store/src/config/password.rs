//! Salted password hashes: PBKDF2 with HMAC-SHA-256 (RFC 8018).
//!
//! The text form is `pbkdf2-sha256:ITERATIONS:SALT:HASH`, with URL-safe Base64. It has no `$`, which
//! shells and Compose files would expand.

use std::num::NonZeroU32;
use std::{fmt, io};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use ring::pbkdf2::{self, PBKDF2_HMAC_SHA256};
use ring::rand::{SecureRandom, SystemRandom};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

const SCHEME: &str = "pbkdf2-sha256";

/// The hash of a password.
#[derive(Clone, PartialEq, Eq)]
pub struct PasswordHash {
    iterations: NonZeroU32,
    pub(crate) salt: [u8; 16],
    hash: [u8; 32],
}

impl PasswordHash {
    /// Hashes `password` with a random salt.
    pub fn new(password: &[u8], iterations: NonZeroU32) -> io::Result<PasswordHash> {
        let (mut salt, mut hash) = ([0; 16], [0; 32]);
        let salted = SystemRandom::new().fill(&mut salt);
        salted.map_err(|_| io::Error::other("failed to generate a random salt"))?;
        pbkdf2::derive(PBKDF2_HMAC_SHA256, iterations, &salt, password, &mut hash);
        Ok(PasswordHash { iterations, salt, hash })
    }

    /// Whether this is the hash of `password`. Slow by design.
    pub(crate) fn matches(&self, password: &[u8]) -> bool {
        pbkdf2::verify(PBKDF2_HMAC_SHA256, self.iterations, &self.salt, password, &self.hash)
            .is_ok()
    }

    fn parse(text: &str) -> Option<PasswordHash> {
        let [SCHEME, iterations, salt, hash] = text.split(':').collect::<Vec<_>>()[..] else {
            return None;
        };
        Some(PasswordHash {
            iterations: iterations.parse().ok()?,
            salt: BASE64.decode(salt).ok()?.try_into().ok()?,
            hash: BASE64.decode(hash).ok()?.try_into().ok()?,
        })
    }
}

impl fmt::Display for PasswordHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (salt, hash) = (BASE64.encode(self.salt), BASE64.encode(self.hash));
        write!(f, "{SCHEME}:{}:{salt}:{hash}", self.iterations)
    }
}

impl fmt::Debug for PasswordHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PasswordHash").finish_non_exhaustive()
    }
}

impl Serialize for PasswordHash {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for PasswordHash {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<PasswordHash, D::Error> {
        let parsed = PasswordHash::parse(&String::deserialize(deserializer)?);
        parsed.ok_or_else(|| de::Error::custom("not a password hash"))
    }
}

/// Parses a list of hashes. The error does not quote the input, which may be a password.
pub(super) fn hashes<'de, D: Deserializer<'de>>(input: D) -> Result<Vec<PasswordHash>, D::Error> {
    Vec::deserialize(input).ok().filter(|it| !it.is_empty()).ok_or_else(|| {
        de::Error::custom("`passwords` must be a list of hashes from `schism store hash-password`")
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::User;

    #[test]
    fn a_hash_from_pythons_hashlib_matches_only_its_password() {
        let text =
            "pbkdf2-sha256:10:AAECAwQFBgcICQoLDA0ODw:-DMup6OVV68APfk08JyakuZItP5M1DKu6ntNAXw1qz8";
        let hash = PasswordHash::parse(text).unwrap();
        assert!(hash.matches(b"secret") && !hash.matches(b"Secret"));
        assert_eq!(hash.to_string(), text);
    }

    #[test]
    fn hashes_of_one_password_differ() {
        let hash = || PasswordHash::new(b"secret", NonZeroU32::MIN).unwrap().hash;
        assert_ne!(hash(), hash());
    }

    #[test]
    fn a_password_in_place_of_its_hash_is_refused_and_not_shown() {
        for passwords in ["secret", "[secret]", "[]"] {
            let text = format!("{{ passwords: {passwords}, rights: [read] }}");
            let error = serde_yaml::from_str::<User>(&text).unwrap_err().to_string();
            assert!(error.contains("hash-password") && !error.contains("secret"), "{error}");
        }
    }
}
