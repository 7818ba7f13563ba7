//! Lets the scenarios that do not fit into one run take turns, by the seed.

use std::fmt;
use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Selects every nth seed: `2/3` means the seeds 2, 5, 8 and so on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
#[schemars(extend("pattern" = "^[1-9][0-9]*/[1-9][0-9]*$"))]
pub struct Rotation {
    turn: u16,
    turns: u16,
}

impl Rotation {
    /// Whether it selects `seed`.
    pub fn includes(self, seed: u64) -> bool {
        seed % u64::from(self.turns) == u64::from(self.turn % self.turns)
    }

    /// Lists the selected seeds, as in `2, 5, 8 and so on`.
    pub fn describe_seeds(self) -> String {
        let [first, second, third] =
            [0, 1, 2].map(|round| u32::from(self.turn) + round * u32::from(self.turns));
        format!("{first}, {second}, {third} and so on")
    }
}

impl TryFrom<String> for Rotation {
    type Error = String;

    fn try_from(text: String) -> Result<Rotation, String> {
        let numbers = text.split_once('/').map(|(turn, turns)| [turn, turns].map(u16::from_str));
        match numbers {
            Some([Ok(turn), Ok(turns)]) if (1..=turns).contains(&turn) => {
                Ok(Rotation { turn, turns })
            }
            _ => Err(format!(
                "`{text}` is no rotation: write 2/3 for the second of every three seeds"
            )),
        }
    }
}

impl From<Rotation> for String {
    fn from(rotation: Rotation) -> String {
        rotation.to_string()
    }
}

impl fmt::Display for Rotation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.turn, self.turns)
    }
}
