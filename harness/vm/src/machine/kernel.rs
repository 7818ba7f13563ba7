//! Finds a distribution's kernel and the modules that a run needs.
//!
//! Dependencies are read from the modules, because a package that was only unpacked has no `modules.dep`.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, anyhow, ensure};
use decoding::Compression;
use nix::libc::S_IFDIR;

use super::memory_file;
use crate::files::list;

const VARIABLE: &str = "SCHISM_KERNEL";
/// In the order of loading. One that has no file is built in.
const MODULES: [&str; 10] = [
    "fuse",
    "overlay",
    "bridge",
    "veth",
    "crc32c_generic",
    "brd",
    "ext4",
    "nf_tables",
    "nft_meta_bridge",
    "tcp_diag",
];

pub(crate) struct Kernel {
    pub(crate) image: PathBuf,
    module_directory: PathBuf,
}

impl Kernel {
    pub(crate) fn find() -> Result<Kernel> {
        if let Some(image) = std::env::var_os(VARIABLE).filter(|it| !it.is_empty()) {
            return Kernel::open(image.as_ref()).context(VARIABLE);
        }
        let names =
            |directory: &str| list(directory.as_ref()).unwrap_or_default().into_keys().rev();
        let in_boot =
            names("/boot").filter(|it| it.starts_with("vmlinuz-")).map(|it| format!("/boot/{it}"));
        let beside_modules = names("/lib/modules").map(|it| format!("/lib/modules/{it}/vmlinuz"));
        let mut result = Err(anyhow!("there is no kernel in /boot or /lib/modules"));
        for image in in_boot.chain(beside_modules).map(PathBuf::from).filter(|it| it.exists()) {
            result = result.or_else(|_| Kernel::open(&image));
        }
        result
    }

    fn open(image: &Path) -> Result<Kernel> {
        let readable = File::open(image).and_then(|_| image.canonicalize());
        let image =
            readable.with_context(|| format!("failed to read the kernel {}", image.display()))?;
        if image.ends_with("vmlinuz") && image.with_file_name("kernel").is_dir() {
            return Ok(Kernel { module_directory: image.with_file_name("kernel"), image });
        }
        let name = image.file_name().unwrap_or_default().to_string_lossy();
        let release = name.strip_prefix("vmlinuz-").with_context(|| {
            format!("{name} is neither boot/vmlinuz-VERSION nor modules/VERSION/vmlinuz")
        })?;
        let candidates = ["../lib", "../usr/lib"]
            .map(|it| image.with_file_name(it).join("modules").join(release));
        let module_directory = candidates.iter().find_map(|it| it.canonicalize().ok());
        let module_directory = module_directory
            .with_context(|| format!("the kernel has no modules in {}", candidates[0].display()))?;
        Ok(Kernel { image, module_directory })
    }

    /// Returns the paths of the modules to load, each after its dependencies.
    pub(crate) fn modules(&self) -> Result<Vec<String>> {
        let (mut available, mut ordered) = (BTreeMap::new(), Vec::new());
        index(&self.module_directory, &mut available)?;
        for name in MODULES {
            add_module(name, &mut available, &mut ordered)?;
        }
        Ok(ordered)
    }
}

fn index(directory: &Path, paths: &mut BTreeMap<String, String>) -> Result<()> {
    for (name, file_type) in list(directory)? {
        let path = directory.join(&name);
        if file_type == S_IFDIR {
            index(&path, paths)?;
        } else if let Some((module, _)) = name.split_once(".ko") {
            paths.insert(module.replace('-', "_"), path.display().to_string());
        }
    }
    Ok(())
}

fn add_module(
    name: &str,
    available: &mut BTreeMap<String, String>,
    ordered: &mut Vec<String>,
) -> Result<()> {
    let Some(path) = available.remove(&name.replace('-', "_")) else { return Ok(()) };
    let module = decompress(fs::read(&path)?).with_context(|| format!("failed to read {path}"))?;
    let names = module.split(|&byte| byte == 0).find_map(|it| it.strip_prefix(b"depends="));
    for dependency in String::from_utf8_lossy(names.unwrap_or_default()).split(',') {
        add_module(dependency, available, ordered)?;
    }
    ordered.push(path);
    Ok(())
}

/// Returns `bytes` unchanged unless they are compressed.
pub(super) fn decompress(bytes: Vec<u8>) -> Result<Vec<u8>> {
    let program = match decoding::compression(&bytes) {
        Compression::Xz => "xz",
        Compression::Zstd => "zstd",
        Compression::Gzip => "gzip",
        _ => return Ok(bytes),
    };
    let output = Command::new(program).arg("-dc").stdin(memory_file(&bytes)?).output();
    let output =
        output.with_context(|| format!("failed to start {program}, which this kernel needs"))?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());
    Ok(output.stdout)
}
