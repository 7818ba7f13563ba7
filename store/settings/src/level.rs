//! Consistency levels: how many replicas must answer a request, and in which data centres.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

/// How many replicas must answer a request. Written as a number, or as a name in any case:
/// `QUORUM`, `local_quorum`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Level {
    /// This many replicas, wherever they are; at least 1.
    Count(usize),
    /// One replica, wherever it is.
    One,
    /// More than half of all replicas.
    Quorum,
    /// All replicas.
    All,
    /// One replica in the data centre of the node that is asked.
    LocalOne,
    /// More than half of the replicas in the data centre of the node that is asked.
    LocalQuorum,
    /// All replicas in the data centre of the node that is asked.
    LocalAll,
    /// More than half of the replicas in each data centre.
    EachQuorum,
}

/// All levels that have a name.
const NAMES: [(Level, &str); 7] = [
    (Level::One, "ONE"),
    (Level::Quorum, "QUORUM"),
    (Level::All, "ALL"),
    (Level::LocalOne, "LOCAL_ONE"),
    (Level::LocalQuorum, "LOCAL_QUORUM"),
    (Level::LocalAll, "LOCAL_ALL"),
    (Level::EachQuorum, "EACH_QUORUM"),
];

impl Level {
    /// The number of answers needed from `n` replicas that are all in one data centre; `None` if it
    /// is more than `n`.
    pub fn of(self, n: usize) -> Option<usize> {
        let count = match self {
            Level::One | Level::LocalOne => 1,
            Level::Quorum | Level::LocalQuorum | Level::EachQuorum => n / 2 + 1,
            Level::All | Level::LocalAll => n,
            Level::Count(count) => count,
        };
        (1..=n).contains(&count).then_some(count)
    }

    /// The fewest replicas, wherever they are, that can fulfil this level for keys with these numbers of
    /// replicas in each data centre.
    pub fn fewest(self, centres: &[usize]) -> Option<usize> {
        let needed = centres.iter().filter_map(|&n| self.of(n));
        match self {
            Level::EachQuorum => Some(needed.sum()),
            level if level.is_local() => needed.min(),
            level => level.of(centres.iter().sum()),
        }
    }

    /// Returns the fewest answers that suffice in the first data centre, given the `replicas` of each.
    pub fn size<N: Copy + Into<usize>>(self, replicas: &[N]) -> usize {
        let counts = || replicas.iter().map(|&it| it.into());
        match self {
            Level::Count(count) => count,
            Level::One | Level::LocalOne => 1,
            Level::Quorum => counts().sum::<usize>() / 2 + 1,
            Level::All => counts().sum(),
            Level::LocalQuorum => replicas[0].into() / 2 + 1,
            Level::LocalAll => replicas[0].into(),
            Level::EachQuorum => counts().map(|it| it / 2 + 1).sum(),
        }
    }

    /// Whether these `answers` of the `replicas` in each data centre suffice for a client in the one at `home`.
    pub fn is_met(self, answers: &[u8], replicas: &[u8], home: usize) -> bool {
        let is_met_in = |at: usize| usize::from(answers[at]) >= self.size(&replicas[at..=at]);
        match self {
            Level::LocalOne | Level::LocalQuorum | Level::LocalAll => is_met_in(home),
            Level::EachQuorum => (0..replicas.len()).all(is_met_in),
            _ => usize::from(answers.iter().sum::<u8>()) >= self.size(replicas),
        }
    }

    /// Whether only replicas in the data centre of the node that is asked count.
    pub fn is_local(self) -> bool {
        matches!(self, Level::LocalOne | Level::LocalQuorum | Level::LocalAll)
    }

    /// Whether the answer depends on the data centres of the replicas.
    pub fn knows_centres(self) -> bool {
        self.is_local() || self == Level::EachQuorum
    }
}

/// Whether each read at level `read` finds a replica that acknowledged each write at level `write`. Both
/// come with the numbers of replicas in each data centre, those of the read as they are `now`, those of
/// the write as they were `before`; replicas that are new since have the write. Two levels that know
/// data centres are compared within each: clients see what was written in their own.
pub fn overlap((read, now): (Level, &[usize]), (write, before): (Level, &[usize])) -> bool {
    assert_eq!(now.len(), before.len(), "the data centres are not the same");
    if read.knows_centres() && write.knows_centres() {
        let meet = |now: usize, before: usize| {
            let quorums = read.of(now).zip(write.of(before));
            quorums.is_some_and(|(read, write)| read + write > before)
        };
        // In one that has no replicas now, or had none, there is nobody who could miss anything.
        let both = now.iter().zip(before).filter(|(now, before)| **now > 0 && **before > 0);
        let mut meets = both.map(|(now, before)| meet(*now, *before));
        return match (read, write) {
            (Level::EachQuorum, Level::EachQuorum) => meets.any(|it| it),
            _ => meets.all(|it| it),
        };
    }
    let sizes = read.fewest(now).zip(write.fewest(before));
    sizes.is_some_and(|(read, write)| read + write > before.iter().sum())
}

/// Whether a write at this level, in whichever data centre, may be on no other replicas than these. For
/// each data centre: how many of them are there, and the number of all replicas there.
pub fn may_hold_all_copies(write: Level, centres: &[(usize, usize)]) -> bool {
    let is_quorum = |&(has, n): &(usize, usize)| write.of(n).is_some_and(|needed| has >= needed);
    match write {
        Level::EachQuorum => centres.iter().all(is_quorum),
        write if write.is_local() => centres.iter().any(is_quorum),
        _ => is_quorum(&centres.iter().fold((0, 0), |sum, it| (sum.0 + it.0, sum.1 + it.1))),
    }
}

impl From<usize> for Level {
    fn from(count: usize) -> Level {
        Level::Count(count)
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Level::Count(count) = self {
            return count.fmt(f);
        }
        let name = NAMES.iter().find(|(level, _)| level == self);
        f.write_str(name.expect("each other level has a name").1)
    }
}

impl fmt::Debug for Level {
    // Digests of topologies hash this text, so it is part of the peer protocol.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl FromStr for Level {
    type Err = String;

    fn from_str(text: &str) -> Result<Level, String> {
        if let Some((level, _)) = NAMES.iter().find(|(_, name)| name.eq_ignore_ascii_case(text)) {
            return Ok(*level);
        }
        let count = text.parse().ok().filter(|count| *count > 0);
        count.map(Level::Count).ok_or_else(|| {
            let names = NAMES.map(|(_, name)| name).join(", ");
            format!("a level is a number from 1, or one of {names}, not `{text}`")
        })
    }
}

impl Serialize for Level {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Level::Count(count) => count.serialize(serializer),
            named => serializer.collect_str(named),
        }
    }
}

impl<'de> Deserialize<'de> for Level {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Level, D::Error> {
        struct Visitor;
        impl serde::de::Visitor<'_> for Visitor {
            type Value = Level;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a number of replicas, or a level such as QUORUM or LOCAL_QUORUM")
            }

            fn visit_u64<E: serde::de::Error>(self, count: u64) -> Result<Level, E> {
                // 0 is refused where the number of replicas is known too.
                usize::try_from(count).map(Level::Count).map_err(E::custom)
            }

            fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<Level, E> {
                text.parse().map_err(E::custom)
            }
        }
        deserializer.deserialize_any(Visitor)
    }
}

impl JsonSchema for Level {
    fn schema_name() -> Cow<'static, str> {
        "Level".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let names = NAMES.map(|(_, name)| name);
        let pattern = format!("^([1-9][0-9]*|{})$", names.join("|").to_lowercase());
        let other =
            json_schema!({ "type": ["integer", "string"], "minimum": 1, "pattern": pattern });
        json_schema!({ "anyOf": [{ "enum": names }, other] })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const LEVELS: [Level; 9] = [
        Level::Count(2),
        Level::Count(4),
        Level::One,
        Level::Quorum,
        Level::All,
        Level::LocalOne,
        Level::LocalQuorum,
        Level::LocalAll,
        Level::EachQuorum,
    ];

    /// Whether these numbers of answers from each data centre, of so many replicas there, suffice for a
    /// client in the data centre `here`.
    fn suffices(level: Level, answers: &[usize], centres: &[usize], here: usize) -> bool {
        let is_enough = |has: usize, n: usize| level.of(n).is_some_and(|needed| has >= needed);
        match level {
            Level::EachQuorum => answers.iter().zip(centres).all(|(has, n)| is_enough(*has, *n)),
            level if level.is_local() => is_enough(answers[here], centres[here]),
            _ => is_enough(answers.iter().sum(), centres.iter().sum()),
        }
    }

    /// All ways to take up to so many from each data centre.
    fn choices(most: &[usize]) -> Vec<Vec<usize>> {
        most.iter().fold(vec![Vec::new()], |choices, most| {
            let longer = |choice: &Vec<usize>, next| [&choice[..], &[next]].concat();
            choices.iter().flat_map(|it| (0..=*most).map(move |next| longer(it, next))).collect()
        })
    }

    /// Whether a read can ask only replicas that lack a write.
    fn can_miss((read, now): (Level, &[usize]), (write, before): (Level, &[usize])) -> bool {
        let here = 0..now.len();
        let clients = here.clone().flat_map(|r| here.clone().map(move |w| (r, w)));
        let know_centres = read.knows_centres() && write.knows_centres();
        clients.filter(|(r, w)| r == w || !know_centres).any(|(r, w)| {
            choices(before).iter().filter(|it| suffices(write, it, before, w)).any(|written| {
                let lack = before.iter().zip(written).map(|(all, written)| all - written);
                let most: Vec<usize> = lack.zip(now).map(|(lack, now)| lack.min(*now)).collect();
                suffices(read, &most, now, r)
            })
        })
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 500, ..ProptestConfig::default() })]

        #[test]
        fn quorums_overlap_if_no_read_can_miss_a_write(
            read in prop::sample::select(&LEVELS[..]),
            write in prop::sample::select(&LEVELS[..]),
            centres in prop::collection::vec((1_usize..=3, 1_usize..=3), 1..=3),
        ) {
            let (now, before): (Vec<usize>, Vec<usize>) = centres.into_iter().unzip();
            let all = |centres: &[usize]| centres.iter().sum();
            prop_assume!(read.of(all(&now)).is_some() && read.of(all(&before)).is_some());
            prop_assume!(write.of(all(&before)).is_some());
            let same = ((read, &before[..]), (write, &before[..]));
            prop_assert_eq!(overlap(same.0, same.1), !can_miss(same.0, same.1));
            let changed = ((read, &now[..]), (write, &before[..]));
            prop_assert!(!(overlap(changed.0, changed.1) && can_miss(changed.0, changed.1)));
        }
    }

    #[test]
    fn in_one_data_centre_quorums_overlap_if_r_and_w_exceed_n() {
        for n in 1..=5 {
            for (r, w) in (1..=n).flat_map(|r| (1..=n).map(move |w| (r, w))) {
                let overlaps = overlap((r.into(), &[n]), (w.into(), &[n]));
                assert_eq!(overlaps, r + w > n, "N={n} R={r} W={w}");
            }
        }
    }

    #[test]
    fn a_cut_link_leaves_local_quorums_to_both_sites_and_a_global_one_to_the_larger() {
        let served =
            |level: Level| [([3, 0], 0), ([0, 2], 1)].map(|it| level.is_met(&it.0, &[3, 2], it.1));
        assert_eq!(
            [Level::LocalQuorum, Level::Quorum, Level::EachQuorum].map(served),
            [[true; 2], [true, false], [false; 2]]
        );
    }

    #[test]
    fn a_level_is_counted_against_the_replicas_there_are() {
        assert_eq!(Level::One.of(3), Some(1));
        assert_eq!((Level::Quorum.of(3), Level::Quorum.of(4)), (Some(2), Some(3)));
        assert_eq!(Level::All.of(5), Some(5));
        assert_eq!((Level::Count(5).of(5), Level::Count(6).of(5)), (Some(5), None));
        assert_eq!((Level::Count(0).of(3), Level::One.of(0)), (None, None));
    }

    #[test]
    fn a_level_is_read_in_any_case_and_a_number_stays_one() {
        let read = |text: &str| serde_yaml::from_str::<Level>(text);
        assert_eq!(read("2").unwrap(), Level::Count(2));
        assert_eq!(read("local_quorum").unwrap(), Level::LocalQuorum);
        assert_eq!(serde_yaml::to_string(&Level::Count(2)).unwrap().trim(), "2");
        assert_eq!(serde_yaml::to_string(&Level::EachQuorum).unwrap().trim(), "EACH_QUORUM");
        for wrong in ["half", "-1", "1.5", "[]"] {
            let error = read(wrong).unwrap_err().to_string();
            assert!(error.contains("LOCAL_QUORUM"), "{wrong}: {error}");
        }
    }
}
