//! All that an exploration knows, as its directory keeps it between two calls.

use std::fs::File;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use results::explore::Exploration;
use serde::{Deserialize, Serialize};

use super::corpus::Corpus;
use crate::plan::Plan;
use crate::plan::seed::Seed;
use crate::trials::explore::space::{Choices, Opening, Space};
use crate::trials::read;

const FORMAT: u64 = 1;

/// The content of `explore.json`.
#[derive(Serialize, Deserialize)]
pub(crate) struct State {
    format: u64,
    pub(crate) results: Exploration,
    pub(super) space: Space,
    /// The number of runs that were drawn, finished or not.
    pub(super) drawn: u64,
    pub(super) corpus: Corpus,
}

impl State {
    pub(crate) const FILE: &str = "explore.json";

    pub(crate) fn new(space: Space, seed: u64) -> State {
        let results = Exploration { name: space.name(), seed, ..Exploration::default() };
        State { format: FORMAT, results, space, drawn: 0, corpus: Corpus::default() }
    }

    /// Reads the state of the exploration in `home`.
    pub(crate) fn load(home: &Path) -> Result<State> {
        #[derive(Deserialize)]
        struct Head {
            format: u64,
        }
        let file = home.join(State::FILE);
        let Head { format } = read(&file)?;
        ensure!(
            format == FORMAT,
            "{} has format {format}; this release reads {FORMAT}",
            file.display()
        );
        let state: State = read(&file)?;
        state.space.validate()?;
        Ok(state)
    }

    /// Gives another chance to what failed in earlier calls, whose cause may be mended.
    pub(super) fn forget_errors(&mut self) {
        self.results.errors = 0;
        self.results.undecided.retain(|it| !it.directory.contains(super::attempt::ERROR));
        for bug in self.results.bugs.iter_mut().filter(|bug| bug.replays.is_none()) {
            bug.smallest = None;
        }
    }

    /// Writes the state, and the reports that follow from it.
    pub(super) fn save(&self, home: &Path) -> Result<()> {
        results::write_report(
            &home.join(State::FILE),
            format!("{:#}", serde_json::to_value(self)?).as_bytes(),
        )?;
        Ok(self.results.write(home)?)
    }

    /// Draws the next run.
    pub(super) fn draw(&mut self, opening: &Opening) -> (Plan, Choices) {
        self.drawn = self.drawn.wrapping_add(1);
        let mut rng = Seed(self.results.seed).stream(&format!("explore/{}", self.drawn));
        let mut choices =
            if let Some(recipe) = opening.recipes.get(self.drawn.wrapping_sub(1) as usize) {
                Choices::following(rng, recipe.clone())
            } else {
                let parent = self.corpus.parent(&mut rng);
                Choices::new(rng, parent)
            };
        (self.space.draw(&mut choices), choices)
    }
}

/// Keeps other processes from exploring in `home`, until the result is dropped.
pub(crate) fn lock(home: &Path) -> Result<File> {
    let directory =
        File::open(home).with_context(|| format!("failed to open {}", home.display()))?;
    ensure!(directory.try_lock().is_ok(), "another process explores in {}", home.display());
    Ok(directory)
}
