//! Generators of ids, which must never repeat one. Keys are never retired, so that ids from before and
//! after every fault are compared.

use checker::model::ModelName;
use checker::{Budget, CheckSettings, Checker, Function, Value};

use crate::key_options::key_options;
use crate::keys::ActiveKeys;
use crate::{
    ChaCha8Rng, Datatype, Generator, Invocation, Variation, Workload, WorkloadInfo, WorkloadOptions,
};

key_options! {
    #[non_exhaustive]
    UniqueIdsOptions, "unique-ids", "Generated ids that must all differ.",
    checkers: [Linearizability],
    /// The number of independent generators.
    keys as "keys": u64 = 1 in 1..=1_000_000,
}

impl UniqueIdsOptions {
    fn vary_options(&mut self, variation: &mut Variation<'_>) {
        self.keys = variation.one_of("id generators", [1, 4]);
    }
}

impl Workload for UniqueIdsOptions {
    fn describe(&self) -> WorkloadInfo<'_> {
        WorkloadInfo::new(Self::NAME, &self.keyspace, Datatype::UniqueIds, [Function::Generate])
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        let keys = ActiveKeys::new(&self.keyspace, self.keys as usize, u64::MAX);
        Box::new(IdGenerator { rng, keys })
    }

    fn checkers(&self, _: usize, _: &Budget) -> Vec<Box<dyn Checker>> {
        let terms = CheckSettings { model: Some(ModelName::UniqueIds), ..CheckSettings::default() };
        super::checkers(&self.keyspace, self.properties(), &terms)
    }
}

struct IdGenerator {
    rng: ChaCha8Rng,
    keys: ActiveKeys,
}

impl Generator for IdGenerator {
    fn next(&mut self, _worker: u32) -> Option<Invocation> {
        let key = self.keys.pick(&mut self.rng).name.clone();
        Some(Invocation { f: Function::Generate, key, value: Value::Nil })
    }
}
