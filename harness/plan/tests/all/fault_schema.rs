//! Tests that the catalogue documents exactly the keys that each fault parses.

use std::collections::BTreeSet;

use plan::fault::schema::*;
use plan::registry;
use schemars::SchemaGenerator;

#[test]
fn each_fault_documents_exactly_the_keys_that_it_parses() {
    for fault in registry::faults() {
        let schema = (fault.schema)(&mut SchemaGenerator::default()).to_value();
        let parsed = schema["properties"].as_object().unwrap().keys().map(String::as_str);
        let parsed: BTreeSet<_> = parsed.chain(["at-once", "nodes"]).collect();
        let documented =
            fault.catalogue_entry().parameters.iter().map(|it| it.name).chain(TRIGGER_KEYS);
        assert_eq!(
            parsed,
            documented.chain(["lasting", "at-once", "nodes"]).collect(),
            "{}",
            fault.info.name
        );
    }
}
