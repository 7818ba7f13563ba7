//! `schism workloads`: lists the workloads that a suite can name.

use anyhow::anyhow;
use clap::Args;
use itertools::Itertools as _;
use schemars::generate::SchemaSettings;
use store_cli::Failure;
use workloads::registry::{self, Entry};

use crate::output::{print_text, style};

/// Arguments of `schism workloads`
#[derive(Debug, Args)]
pub(crate) struct WorkloadsArguments {
    /// Show only this workload, with its options
    name: Option<String>,
}

pub(crate) fn workloads(arguments: &WorkloadsArguments) -> Result<u8, Failure> {
    let all = registry::all();
    let summary = |entry: &Entry| style().wrap(&format!("{:<19} ", entry.name()), entry.summary());
    let Some(name) = &arguments.name else {
        return print_text(all.iter().map(summary).join("").trim_end()).map(|()| 0);
    };
    let entry = all.iter().find(|entry| entry.name() == name).ok_or_else(|| {
        let names = all.iter().map(Entry::name).join(", ");
        Failure::usage(anyhow!("there is no workload `{name}`; available: {names}"))
    })?;
    print_text((summary(entry) + &format_options(entry)).trim_end()).map(|()| 0)
}

fn format_options(entry: &Entry) -> String {
    let settings = SchemaSettings::default().with(|settings| settings.inline_subschemas = true);
    let schema = entry.schema(&mut settings.into_generator()).to_value();
    let options = schema["properties"].as_object().into_iter().flatten();
    let lines = options.map(|(name, option)| {
        let mut text = option["description"].as_str().unwrap_or_default().to_owned();
        let default = option.get("default").filter(|value| !value.is_null());
        text.extend(default.map(|value| format!(" [default: {value}]")));
        style().wrap(&format!("  {name:<17} "), &text)
    });
    lines.collect()
}
