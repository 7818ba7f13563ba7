//! Implements the key `operations` of a target (a database under test) that is described in YAML. The key lists the
//! supported operations of each datatype, as in `register: [read, write]`. A workload that needs others is rejected.

use std::collections::BTreeMap;
use std::sync::Arc;

use checker::Function;
use plan::suite::{ValidationError, ValidationResult, yaml_path};
use workloads::{Connector, Datatype, Driver, LoginDriver, Operations};

use super::YamlTarget;

const DATATYPES: [(&str, Datatype); 11] = [
    ("register", Datatype::Register),
    ("siblings", Datatype::Siblings),
    ("set", Datatype::Set),
    ("transactions", Datatype::Transactional),
    ("counter", Datatype::Counter),
    ("unique-ids", Datatype::UniqueIds),
    ("queue", Datatype::Queue),
    ("lock", Datatype::Lock),
    ("log", Datatype::Log),
    ("watch", Datatype::Watch),
    ("custom", Datatype::Custom),
];

pub(super) fn validate(operations: &BTreeMap<String, Vec<String>>) -> ValidationResult {
    let known = DATATYPES.map(|(name, _)| name);
    let Some(name) = operations.keys().find(|name| !known.contains(&name.as_str())) else {
        return Ok(());
    };
    let path = yaml_path!["cluster", "target", "operations", name.as_str()];
    Err(ValidationError::at(path, "is not a datatype")
        .help(format!("there are: {}", known.join(", "))))
}

impl YamlTarget {
    pub(super) fn restrict_operations(&self, client: LoginDriver) -> Arc<dyn Driver> {
        let operations = self.description.operations.clone();
        if operations.is_empty() {
            return Arc::new(client);
        }
        Arc::new(RestrictedDriver { client, operations })
    }
}

/// A `Driver` (a factory for client connections) that supports only the listed `operations` of `client`.
struct RestrictedDriver {
    client: LoginDriver,
    operations: BTreeMap<String, Vec<String>>,
}

impl Driver for RestrictedDriver {
    fn supports(&self, datatype: Datatype, function: &Function) -> bool {
        let entry = DATATYPES.iter().find(|(_, known)| *known == datatype);
        let mut declared =
            entry.and_then(|(name, _)| self.operations.get(*name)).into_iter().flatten();
        // Accept both `read-replica` and `read_replica`, which is how the client protocol spells it.
        let wanted = function.name().replace('_', "-");
        self.client.supports(datatype, function)
            && declared.any(|name| name.replace('_', "-") == wanted)
    }

    fn connector(&self, operations: &Operations) -> Arc<dyn Connector> {
        Driver::connector(&self.client, operations)
    }

    fn is_direct(&self) -> bool {
        self.client.is_direct()
    }
}
