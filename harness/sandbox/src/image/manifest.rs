//! Finds the configuration and the layers of an image in a directory.
//!
//! `docker save` lists them in `manifest.json`. In an OCI layout, `index.json` leads to them, possibly through
//! further indexes with one manifest for each platform.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail, ensure};
use itertools::Itertools as _;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use sha2::{Digest, Sha256};

use super::layer::hex;
use crate::home::resolve;

const NESTED_INDEXES_MAX: usize = 8;

pub(super) struct Manifest {
    /// The digest of `config`.
    pub(super) digest: String,
    pub(super) config: Vec<u8>,
    /// The file of each layer and the digest of its uncompressed contents, lowest first.
    pub(super) layers: Vec<(PathBuf, String)>,
}

#[derive(Clone, Debug, Deserialize)]
pub(super) struct Config {
    #[serde(flatten)]
    platform: Platform,
    #[serde(rename = "config")]
    pub(super) process: Option<Process>,
    rootfs: Layers,
}

/// How the image's command runs. Docker writes `null` for absent values.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Process {
    pub(super) entrypoint: Option<Vec<String>>,
    pub(super) cmd: Option<Vec<String>>,
    pub(super) env: Option<Vec<String>>,
    pub(super) working_dir: Option<String>,
    pub(super) user: Option<String>,
    #[serde(default)]
    pub(super) healthcheck: serde_json::Value,
    pub(super) stop_signal: Option<String>,
    pub(super) exposed_ports: Option<BTreeMap<String, serde_json::Value>>,
    pub(super) volumes: Option<BTreeMap<String, serde_json::Value>>,
}

#[derive(Clone, Debug, Deserialize)]
struct Layers {
    diff_ids: Vec<String>,
}

#[derive(Clone, Debug, Deserialize)]
struct Platform {
    os: String,
    architecture: String,
}

impl Platform {
    fn is_native(&self) -> bool {
        let architecture = self.architecture.replace("amd64", "x86_64").replace("arm64", "aarch64");
        self.os == "linux" && architecture == std::env::consts::ARCH
    }
}

/// The file names of an image, as in `manifest.json`.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Files {
    config: String,
    layers: Vec<String>,
}

/// An OCI index or manifest.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Document {
    manifests: Vec<Descriptor>,
    config: Option<Descriptor>,
    layers: Vec<Descriptor>,
}

#[derive(Deserialize)]
struct Descriptor {
    digest: String,
    platform: Option<Platform>,
    #[serde(default)]
    annotations: BTreeMap<String, String>,
}

impl Descriptor {
    fn file(&self) -> String {
        format!("blobs/{}", self.digest.replace(':', "/"))
    }
}

impl Manifest {
    pub(super) fn read(directory: &Path) -> Result<Manifest> {
        ensure!(
            is_in(directory),
            "it has no manifest.json or index.json: use `docker save`, not `docker export`"
        );
        let listed = || only_image(read_json::<Vec<Files>>(directory, "manifest.json")?);
        let indexed = || Manifest::of(directory, &follow_index(directory)?);
        if !directory.join("manifest.json").exists() {
            return indexed();
        }
        // containerd lists only the platform of the exporting machine there, and all platforms in the index.
        Manifest::of(directory, &listed()?).or_else(|error| indexed().map_err(|_| error))
    }

    fn of(directory: &Path, files: &Files) -> Result<Manifest> {
        let Config { platform, rootfs, .. } = read_json(directory, &files.config)?;
        ensure!(platform.is_native(), "it is built for {}/{}", platform.os, platform.architecture);
        ensure!(
            rootfs.diff_ids.len() == files.layers.len(),
            "its manifest and configuration list different layers"
        );
        let config = fs::read(resolve(directory, files.config.as_ref())?)?;
        let digest = hex(&Sha256::digest(&config));
        // All tools name this file after its digest.
        ensure!(
            files.config.contains(&digest),
            "its configuration is corrupt: the digest does not match"
        );
        let layers = files.layers.iter().zip(rootfs.diff_ids);
        let layers = layers.map(|(file, digest)| Ok((resolve(directory, file.as_ref())?, digest)));
        Ok(Manifest { digest, config, layers: layers.collect::<Result<_>>()? })
    }
}

pub(super) fn is_in(directory: &Path) -> bool {
    ["manifest.json", "index.json"].iter().any(|it| directory.join(it).exists())
}

fn follow_index(directory: &Path) -> Result<Files> {
    let mut file = "index.json".to_owned();
    for _ in 0..NESTED_INDEXES_MAX {
        let Document { manifests, config, layers } = read_json(directory, &file)?;
        if let Some(config) = config {
            return Ok(Files {
                config: config.file(),
                layers: layers.iter().map(Descriptor::file).collect(),
            });
        }
        let native =
            manifests.iter().filter(|it| it.platform.as_ref().is_none_or(Platform::is_native));
        // Of several variants of one image the first applies. Different names mean different images.
        let present = native.filter(|it| directory.join(it.file()).exists());
        let images = present.unique_by(|&it| match it.platform {
            Some(_) => it.annotations.get("org.opencontainers.image.ref.name"),
            None => Some(&it.digest),
        });
        file = only_image(images.map(Descriptor::file).unique())?;
    }
    bail!("its indexes are nested too deeply")
}

fn only_image<T>(images: impl IntoIterator<Item = T>) -> Result<T> {
    let only = images.into_iter().exactly_one();
    only.map_err(|all| {
        anyhow!("it has {} images for this platform, but must have one", all.count())
    })
}

pub(super) fn read_json<T: DeserializeOwned>(directory: &Path, file: &str) -> Result<T> {
    let read =
        || anyhow::Ok(serde_json::from_slice(&fs::read(resolve(directory, file.as_ref())?)?)?);
    read().with_context(|| format!("failed to read its {}", file.escape_debug()))
}
