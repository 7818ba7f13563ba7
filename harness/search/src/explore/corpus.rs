//! The recipes that have reached each mark, from which further runs are varied.
//!
//! A mark is chosen in inverse proportion to the number of runs that reached it or were varied for it. So the search
//! moves on, also from a mark that was reached once by luck. Source: Lemieux and Sen, "FairFuzz", ASE 2018.

use std::collections::{BTreeMap, VecDeque};

use itertools::Itertools as _;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::{IndexedRandom, IteratorRandom};
use serde::{Deserialize, Serialize};

use super::space::Recipe;

/// The share of runs that are drawn anew, because bugs also lie where there is no mark.
const FRESH_RATIO: f64 = 0.5;
/// All runs are drawn anew until so many have ended, because at first every mark is rare.
const RUNS_MIN: u64 = 20;
/// How many recipes are kept for a mark: the latest.
const RECIPES_MAX: usize = 4;
/// Log lines with random words would add marks without end.
const MARKS_MAX: usize = 2000;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Corpus {
    runs: u64,
    marks: BTreeMap<String, MarkEntry>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
struct MarkEntry {
    runs: u64,
    /// How many runs were varied from these recipes.
    #[serde(default)]
    variations: u64,
    recipes: VecDeque<Recipe>,
}

impl Corpus {
    /// Adds a run that has reached `marks`.
    pub(super) fn add<'m>(&mut self, recipe: &Recipe, marks: impl IntoIterator<Item = &'m str>) {
        self.runs += 1;
        for mark in marks {
            if self.marks.len() >= MARKS_MAX && !self.marks.contains_key(mark) {
                continue;
            }
            let entry = self.marks.entry(mark.to_owned()).or_default();
            entry.runs += 1;
            entry.recipes.push_front(recipe.clone());
            entry.recipes.truncate(RECIPES_MAX);
        }
    }

    pub(super) fn runs(&self) -> u64 {
        self.runs
    }

    /// Removes what this corpus has inherited from `base`.
    pub(super) fn subtract(&mut self, base: &Corpus) {
        self.runs = self.runs.saturating_sub(base.runs);
        for (mark, inherited) in &base.marks {
            let Some(own) = self.marks.get_mut(mark) else { continue };
            own.runs = own.runs.saturating_sub(inherited.runs);
            own.variations = own.variations.saturating_sub(inherited.variations);
            own.recipes.retain(|it| !inherited.recipes.contains(it));
        }
    }

    /// Adds the runs of `other`. The recipes of both are interleaved.
    pub(super) fn merge(&mut self, other: Corpus) {
        self.runs += other.runs;
        for (mark, added) in other.marks {
            if self.marks.len() < MARKS_MAX || self.marks.contains_key(&mark) {
                let own = self.marks.entry(mark).or_default();
                own.runs += added.runs;
                own.variations += added.variations;
                let recipes = added.recipes.into_iter().interleave(own.recipes.drain(..));
                own.recipes = recipes.unique().take(RECIPES_MAX).collect();
            }
        }
    }

    /// Returns the recipe that the next run varies, or `None` if it is drawn anew.
    pub(super) fn choose_parent(&mut self, rng: &mut ChaCha8Rng) -> Option<&Recipe> {
        if self.runs < RUNS_MIN || rng.random_bool(FRESH_RATIO) {
            return None;
        }
        // A mark that most runs reach says nothing about a recipe.
        let rare = self.marks.iter().filter(|(_, it)| it.runs * 2 < self.runs).collect_vec();
        let chosen =
            rare.choose_weighted(rng, |(_, it)| ((it.runs + it.variations) as f64).recip());
        let mark = chosen.ok()?.0.clone();
        let entry = self.marks.get_mut(&mark)?;
        entry.variations += 1;
        entry.recipes.iter().choose(rng)
    }
}

#[cfg(test)]
mod tests {
    use plan::seed::Seed;

    use super::*;

    /// Returns the marks for which runs are varied, one after the other, while none reaches a mark.
    fn parents(seed: u64) -> impl Iterator<Item = String> {
        let mut corpus = Corpus::default();
        for (mark, runs) in [("rare", 1), ("seldom", 9), ("common", 90)] {
            let recipe = Recipe::from([("for".to_owned(), mark.to_owned())]);
            (0..runs).for_each(|_| corpus.add(&recipe, [mark]));
        }
        let mut rng = Seed(seed).stream("test");
        std::iter::repeat_with(move || {
            corpus.choose_parent(&mut rng).map_or("anew", |it| &it["for"]).to_owned()
        })
    }

    #[test]
    fn the_rarer_its_mark_the_more_often_a_recipe_is_varied() {
        let counts = (0..1000).flat_map(|seed| parents(seed).take(1)).counts();
        assert!(counts["anew"] > 400 && counts["rare"] > 5 * counts["seldom"], "{counts:?}");
        assert!(!counts.contains_key("common"));
    }

    #[test]
    fn a_mark_that_is_never_reached_again_does_not_hold_up_the_search() {
        let counts = parents(1).take(200).counts();
        assert!(counts["rare"] < 2 * counts["seldom"], "{counts:?}");
    }
}
