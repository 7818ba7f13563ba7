//! Checks that replicas agree at the end of a run, by comparing the nodes' replies to the same read transactions. An
//! indeterminate update, such as a timed-out append, may apply late, so that only some nodes show its *effect* (the
//! appended element). Such a difference gets extra time to disappear. Any other difference is *unexplained*.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};

use checker::notes::Comparison;
use checker::{History, Value};
use itertools::Itertools as _;
use workloads::{Invocation, ReplyPart, Workload};

use super::answers::RoundAnswers;
use super::{CheckedWorkload, RuleContext};
use crate::evidence::workload_history::WorkloadHistory;

/// Compares the nodes' replies to each of `reads`. In the result, `differing` is the first key whose replies differ,
/// and `spreading` has hashes of the effects that only some nodes show. `history` tells which updates are
/// indeterminate.
pub(crate) fn compare_replies<'v>(
    workload: &dyn Workload,
    history: &History,
    reads: impl Iterator<Item = (Invocation, Vec<&'v Value>)>,
) -> Comparison {
    // Splits a reply into one part per object, such as a list. A part's `rest` is its value without the effects.
    // If the workload cannot split its replies, `opaque` treats each whole reply as one effect.
    let split = LazyCell::new(|| {
        let split = workload.final_reads().and_then(|reads| reads.split_replies(history));
        split.unwrap_or_else(ReplyPart::opaque)
    });
    let mut comparison = Comparison::default();
    workload.describe().keyspace.clone_into(&mut comparison.keyspace);
    for (index, (read, replies)) in reads.enumerate() {
        comparison.has_compared |= replies.len() > 1;
        if replies.iter().all_equal() {
            continue;
        }
        comparison.differing.get_or_insert_with(|| read.key.clone());
        let replies = replies.iter().map(|reply| split(&read, reply)).collect_vec();
        let groups_before = comparison.spreading.len();
        for object in 0..replies.iter().map(Vec::len).min().unwrap_or_default() {
            let parts = replies.iter().map(|reply| &reply[object]).collect_vec();
            let mut remainders = parts.iter().filter_map(|part| part.rest.as_ref());
            comparison.is_unexplained |= !remainders.all_equal();
            let effects = partial_effects(&parts).map(|it| hash(&format!("{index} {object} {it}")));
            let effects = effects.unique().collect_vec();
            // `is_itemized` means that no update can overwrite another, so each effect gets its own deadline. Otherwise
            // the effects form one group, which shares the deadline of its newest effect.
            let group_size = if parts.iter().all(|part| part.is_itemized) { 1 } else { usize::MAX };
            comparison.spreading.extend(effects.chunks(group_size).map(<[_]>::to_vec));
        }
        let no_effect_differs = comparison.spreading.len() == groups_before;
        comparison.is_unexplained |= no_effect_differs;
    }
    comparison
}

/// Returns the effects of indeterminate updates that some of `parts` show, and others do not.
fn partial_effects<'p>(parts: &[&'p ReplyPart]) -> impl Iterator<Item = &'p Value> {
    let effects = parts.iter().flat_map(|part| &part.indeterminate);
    effects.filter(|effect| !parts.iter().all(|part| part.indeterminate.contains(effect)))
}

fn hash(text: &str) -> String {
    format!("{:016x}", BuildHasherDefault::<DefaultHasher>::new().hash_one(text))
}

/// Returns the time by which the nodes must agree, or `None` if they already do or a difference is unexplained.
/// `rounds` are the repetitions of the reads. An effect may spread for `phases.quiesce` after its *sighting*, the end
/// of the first round that shows it. A round is *late* if it began after the replicas were first due to agree.
pub(super) fn propagation_deadline(
    cx: &RuleContext<'_>,
    workload: &CheckedWorkload,
    rounds: &[RoundAnswers<'_>],
) -> Option<u64> {
    let last = rounds.last()?;
    let comparison =
        last.comparison.as_ref().filter(|it| it.differing.is_some() && !it.is_unexplained)?;
    let mut deadlines = BTreeMap::new();
    let mut late_sightings = 0;
    for RoundAnswers { round, ended, comparison, .. } in rounds {
        let effects_before = deadlines.len();
        for effect in comparison.iter().flat_map(|result| result.spreading.iter().flatten()) {
            deadlines
                .entry(effect)
                .or_insert_with(|| last.round.deadline_after_sighting(round, *ended));
        }
        late_sightings += usize::from(round.is_past_deadline() && deadlines.len() > effects_before);
    }
    // If replies cannot be parsed, every new value looks like an effect, and the deadline could move forever. A real
    // update changes each node only once. So if more late rounds than that show a new effect, stop waiting.
    let updates =
        WorkloadHistory::new(&*workload.workload, cx.history).count_indeterminate_updates();
    let is_plausible = updates > 0 && late_sightings <= updates * cx.cluster_state.members.len();
    let groups = comparison.spreading.iter().filter(|_| is_plausible);
    // Each group has the deadline of its newest effect, and the group that is due first decides.
    groups.filter_map(|effects| effects.iter().map(|effect| deadlines[effect]).max()).min()
}
