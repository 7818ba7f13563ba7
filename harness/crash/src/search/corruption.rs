//! Corrupts each block of each file in turn, as the workload and as a clean shutdown have left them.
//!
//! Source: Ganesan et al., "Redundancy Does Not Imply Fault Tolerance", FAST 2017, §3.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use rand::RngExt;
use sandbox::disk::recording::{Block, Corruption};
use sandbox::seed::Seed;

use super::budget::Stage;
use super::causes::Candidate;
use super::run::Run;
use super::trial::{Task, Trial};
use crate::report::{Cause, LostData};
use crate::worker::Worker;

/// Each block is zeroed, and gets a flipped bit in this many places from its first byte to its last.
const FLIPS: u16 = 9;

/// A block, and the state that it belongs to.
struct Target<'a> {
    intact: Candidate<'a>,
    block: Block,
}

impl Trial<'_> {
    pub(super) fn corrupt_each_block(&self, run: &Run) -> Result<()> {
        let mut states = Vec::new();
        for point in BTreeSet::from([run.facts.restart, run.facts.last]) {
            states.push((point, run.files_at(point)?));
        }
        let mut by_rank = BTreeMap::<usize, Vec<Target<'_>>>::new();
        for (point, files) in &states {
            for file in
                files.blocks(&self.search.options.pattern)?.chunk_by(|a, b| a.path == b.path)
            {
                for (index, block) in file.iter().cloned().enumerate() {
                    self.search.report().plan(block.shape(), 1, usize::from(FLIPS) + 1);
                    let rank =
                        index.min(file.len() - 1 - index).min(index.abs_diff(file.len() / 2));
                    by_rank
                        .entry(rank)
                        .or_default()
                        .push(Target { intact: Candidate { run, point: *point, files }, block });
                }
            }
        }
        if by_rank.is_empty() {
            self.report_no("file with data");
        }
        let required: usize =
            by_rank.range(..self.search.options.depth).map(|(_, it)| it.len()).sum();
        let targets: Vec<_> = by_rank.into_values().flatten().collect();
        self.corrupt_all(&targets[..required], None)?;
        self.enter(Stage::Extra);
        let blocks = |states: usize| states / (usize::from(FLIPS) + 1);
        let extra = targets.len().min(required + blocks(self.budget().systematic_states));
        self.corrupt_all(&targets[required..extra], None)?;
        self.corrupt_all(
            &targets[..targets.len().min(blocks(self.budget().random_states))],
            Some(0),
        )?;
        self.enter(Stage::Optional);
        self.corrupt_all(&targets[extra..], None)?;
        for round in 1.. {
            let before = self.search.report().distinct_states;
            self.corrupt_all(&targets, Some(round))?;
            if self.search.report().distinct_states == before {
                break;
            }
        }
        Ok(())
    }

    /// Applies the systematic corruptions, or random ones for a `round`.
    fn corrupt_all(&self, targets: &[Target<'_>], round: Option<u64>) -> Result<()> {
        let mut rng = round.map(|round| Seed(self.seed).stream(&format!("corruption/{round}")));
        self.for_each(&mut targets.iter().map(|target| {
            let mut place =
                |flip| rng.as_mut().map_or(u16::MAX / (FLIPS - 1) * flip, RngExt::random);
            let corruptions: Vec<_> = (0..FLIPS)
                .map(|flip| Corruption::BitFlip(place(flip)))
                .chain([Corruption::Zeros])
                .collect();
            Ok(Box::new(move |worker: &mut Worker<'_>| {
                for (index, corruption) in
                    corruptions.into_iter().enumerate().take_while(|_| self.has_budget())
                {
                    let is_new = self.corrupt(worker, target, corruption)?;
                    match round {
                        None => self.search.report().count(&target.block.shape(), index == 0),
                        Some(_) => self.search.report().random_states += usize::from(is_new),
                    }
                }
                Ok(())
            }) as Task<'_>)
        }))
    }

    /// Returns whether the state was new.
    fn corrupt(
        &self,
        worker: &mut Worker<'_>,
        Target { intact, block }: &Target<'_>,
        corruption: Corruption,
    ) -> Result<bool> {
        let mut files = intact.files.clone();
        let bytes = files.corrupt(block, corruption)?;
        if self.claim(intact.run.key(&files, intact.point)).is_some() {
            return Ok(false);
        }
        let state = Candidate { files: &files, ..*intact };
        if let Some(symptom) = self.check(worker, state)? {
            let what = if corruption == Corruption::Zeros { "zeroed block" } else { "flipped bit" };
            let file = block.path.display().to_string();
            let description = format!("a {what} in {file} at offset {}", bytes.start);
            let cause = Cause {
                title: format!("undetected {what} in `{}`", block.shape()),
                possible_on_ext4: true,
                file_systems: &["ext4", "xfs"],
                model: "possible on ext4 and XFS, which have no checksums for data",
                crash: "after the workload".to_owned(),
                losses: vec![LostData {
                    description,
                    file,
                    offset: Some(bytes.start),
                    length: Some(bytes.end - bytes.start),
                }],
                ..Cause::default()
            };
            self.add_failure(worker, state, cause, symptom)?;
        }
        Ok(true)
    }
}
