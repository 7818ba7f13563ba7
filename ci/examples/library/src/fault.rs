//! A fault that sends an admin command.

use std::time::Duration;

use anyhow::Result;
use harness::api::{CustomFault, Evidence, Injection};

use crate::client::Connection;

#[derive(serde::Deserialize)]
pub struct Reload;

impl CustomFault for Reload {
    const NAME: &str = "reload";
    const DESCRIPTION: &str = "Makes a node read its counters from disk.";

    async fn inject(&mut self, injection: Injection<'_>) -> Result<Evidence> {
        let address = injection.addresses()[0];
        let reload = async {
            Connection::open(address, Duration::from_secs(5)).await?.request("reload").await
        };
        Ok(reload.await.map(|count| Evidence::effect("counters", count)).unwrap_or_default())
    }

    async fn heal(&mut self, _: Injection<'_>) -> Result<Evidence> {
        Ok(Evidence::default())
    }
}
