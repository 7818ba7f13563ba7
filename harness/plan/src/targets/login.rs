//! The credentials with which clients connect to the database under test: the YAML key `login` in a suite's `target`.

use compose::{Compose, Setting};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use workloads::Login;

/// The account that clients log in with. Defaults depend on the client.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LoginSpec {
    /// The user, or the access key of S3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    user: Option<LoginValue>,
    /// The password, token or secret key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    password: Option<LoginValue>,
    /// The database, virtual host or bucket.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    database: Option<LoginValue>,
}

/// A literal, a Compose service's setting, or a variable exported by `setup`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(
    untagged,
    expecting = "expected a string (quote a number), { exported: NAME }, or a map with `service` and `variable`, `file` or `argument`"
)]
enum LoginValue {
    Text(String),
    Setting(Setting),
    Exported { exported: String },
}

impl LoginSpec {
    /// Whether the key `password` is set.
    pub fn has_password(&self) -> bool {
        self.password.is_some()
    }

    /// Returns the credentials. A value may come from the Docker Compose file, or from the target's `setup` commands.
    pub fn resolve(&self, compose: Option<&Compose>) -> Result<Login, String> {
        let resolve = |key: &str, value: Option<&LoginValue>| match (value, compose) {
            (None, _) => Ok(None),
            (Some(LoginValue::Text(text)), _) => Ok(Some(text.clone())),
            (Some(LoginValue::Setting(setting)), Some(compose)) => {
                let value = setting.resolve(compose.project());
                value.map(Some).map_err(|error| format!("`login.{key}`: {error}"))
            }
            (Some(LoginValue::Exported { exported }), _) => {
                Ok(workloads::exported::environment().remove(exported))
            }
            (Some(_), None) => {
                Err(format!("`login.{key}` refers to a service, which needs `compose`"))
            }
        };
        Ok(Login::new(
            resolve("user", self.user.as_ref())?,
            resolve("password", self.password.as_ref())?,
            resolve("database", self.database.as_ref())?,
        ))
    }
}
