//! Implements the target's key `operations`, which lists the supported operations for each datatype, such as `register:
//! [read, write]`. A workload that needs any other operation is then rejected.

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
    fn supports(&self, datatype: Datatype, f: &Function) -> bool {
        let key = DATATYPES.iter().find(|(_, known)| *known == datatype);
        let mut declared =
            key.and_then(|(name, _)| self.operations.get(*name)).into_iter().flatten();
        // Accept both `read-replica` and `read_replica`, which is how the client protocol spells it.
        let wanted = f.name().replace('_', "-");
        self.client.supports(datatype, f) && declared.any(|name| name.replace('_', "-") == wanted)
    }

    fn connector(&self, operations: &Operations) -> Arc<dyn Connector> {
        Driver::connector(&self.client, operations)
    }

    fn is_direct(&self) -> bool {
        self.client.is_direct()
    }
}
