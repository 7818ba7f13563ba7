//! Tests how images are read and unpacked.

use serde_json::json;
use sha2::{Digest, Sha256};
use tar::{Builder, EntryType, Header};
use tempfile::{TempDir, tempdir};

use super::*;

/// Returns an archive with entries such as `dir/`, `file`, `symlink -> target` and `link => target`.
fn archive(entries: &[&str]) -> Vec<u8> {
    let mut archive = Builder::new(Vec::new());
    for entry in entries {
        let (name, kind, target) = match entry.split(' ').collect::<Vec<_>>()[..] {
            [name, "->", target] => (name, EntryType::Symlink, target),
            [name, "=>", target] => (name, EntryType::Link, target),
            _ if entry.ends_with('/') => (*entry, EntryType::Directory, ""),
            _ => (*entry, EntryType::Regular, ""),
        };
        let mut header = Header::new_gnu();
        // The setters refuse unsafe paths.
        header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
        header.as_old_mut().linkname[..target.len()].copy_from_slice(target.as_bytes());
        header.set_entry_type(kind);
        header.set_mode(0o4555);
        header.set_size(0);
        header.set_cksum();
        archive.append(&header, io::empty()).unwrap();
    }
    archive.into_inner().unwrap()
}

fn digest(bytes: &[u8]) -> String {
    format!("sha256:{}", layer::hex(&Sha256::digest(bytes)))
}

/// Writes an OCI layout with zstd layers, and a manifest for another platform that is absent.
fn layout(layers: &[&[&str]], edit: impl Fn(&mut serde_json::Value)) -> TempDir {
    let directory = tempdir().unwrap();
    fs::create_dir_all(directory.path().join("blobs/sha256")).unwrap();
    let blob = |bytes: &[u8]| {
        fs::write(directory.path().join("blobs").join(digest(bytes).replace(':', "/")), bytes)
            .unwrap();
        json!({ "digest": digest(bytes) })
    };
    let layers = layers.iter().map(|it| archive(it));
    let (ids, layers): (Vec<_>, Vec<_>) =
        layers.map(|it| (digest(&it), blob(&zstd::encode_all(&it[..], 1).unwrap()))).unzip();
    let mut config = json!({ "os": "linux", "architecture": std::env::consts::ARCH, "rootfs": { "diff_ids": ids } });
    edit(&mut config);
    let manifest = json!({ "config": blob(config.to_string().as_bytes()), "layers": layers });
    let other =
        json!({ "digest": "sha256:0", "platform": { "os": "unknown", "architecture": "unknown" } });
    let index = json!({ "manifests": [other, blob(manifest.to_string().as_bytes())] });
    fs::write(directory.path().join("index.json"), index.to_string()).unwrap();
    directory
}

fn open(cache: &TempDir, path: &Path) -> Result<PathBuf, String> {
    let image = Image::open_in(cache.path(), path.to_str().unwrap());
    image.map(|it| it.directory.join("rootfs")).map_err(|error| format!("{error:#}"))
}

#[test]
fn whiteouts_remove_files_of_lower_layers_only() {
    let lower = ["./", "a/old", "a/deep/old", "b", "c", "d/old", "run/", "var/run -> /run"];
    let upper =
        ["a/deep/new", "a/.wh..wh..opq", ".wh.b", "c", ".wh.c", "d", "var/run/pid", "e => /c"];
    let cache = tempdir().unwrap();
    let root = open(&cache, layout(&[&lower, &upper], |_| {}).path()).unwrap();
    for file in ["a/deep/new", "c", "d", "e", "run/pid"] {
        assert_eq!(root.join(file).metadata().unwrap().mode(), 0o100_755, "{file}");
    }
    for file in ["a/old", "a/deep/old", "b", ".wh.b"] {
        assert!(!root.join(file).exists(), "{file}");
    }
}

#[test]
fn a_layer_changes_nothing_outside_its_directory() {
    for entries in [
        "../new",
        "OUTSIDE/new",
        "link -> .., link/new",
        "link -> OUTSIDE, link/new",
        "link -> OUTSIDE, link/",
        "link -> OUTSIDE/kept, link",
        "link -> OUTSIDE/kept, hard => link, hard",
        "link -> missing/../.., link/.wh.kept",
        "link -> OUTSIDE, link/.wh..wh..opq",
        "link -> OUTSIDE, .wh.link",
        "link -> OUTSIDE, hard => link/kept",
        "hard => ../kept",
        "hard => OUTSIDE/kept",
        ".wh...",
        "link -> link, link/new",
    ] {
        let outside = tempdir().unwrap();
        let (root, kept) = (outside.path().join("root"), outside.path().join("kept"));
        fs::create_dir(&root).unwrap();
        fs::write(&kept, "kept").unwrap();
        let state = || {
            let file = kept.metadata().map(|it| (it.len(), it.nlink(), it.mode())).ok();
            (
                fs::read_dir(&outside).unwrap().count(),
                outside.path().metadata().unwrap().mode(),
                file,
            )
        };
        let (before, entries) =
            (state(), entries.replace("OUTSIDE", outside.path().to_str().unwrap()));
        let bytes = archive(&entries.split(", ").collect::<Vec<_>>());
        let result = layer::apply(&bytes[..], &root, &mut super::owners::Owners::default());
        assert_eq!(state(), before, "{entries}: {result:?}");
    }
}

#[test]
fn an_archive_is_unpacked_again_only_after_a_change() {
    let (cache, scratch) = (tempdir().unwrap(), tempdir().unwrap());
    let path = scratch.path().join("image.tar.gz");
    let save = |files: &[&str]| {
        let file = flate2::write::GzEncoder::new(
            File::create(&path).unwrap(),
            flate2::Compression::fast(),
        );
        Builder::new(file).append_dir_all(".", layout(&[files], |_| {})).unwrap();
    };
    save(&["first"]);
    fs::write(open(&cache, &path).unwrap().join("marker"), "").unwrap();
    assert!(open(&cache, &path).unwrap().join("marker").exists());
    save(&["first", "second"]);
    assert!(open(&cache, &path).unwrap().join("second").exists());
}

#[test]
fn an_unusable_image_is_refused_with_the_cause_and_not_cached() {
    let (cache, scratch) = (tempdir().unwrap(), tempdir().unwrap());
    let refused = |path: &Path, cause: &str| {
        let error = open(&cache, path).unwrap_err();
        assert!(error.contains(cause), "{error}");
        assert_eq!(fs::read_dir(&cache).unwrap().count(), 1, "only the lock may remain");
    };
    refused(
        layout(&[&["a"]], |it| it["rootfs"]["diff_ids"][0] = json!(digest(b""))).path(),
        "layer 1 of 1: it is corrupt",
    );
    refused(layout(&[], |it| it["architecture"] = json!("s390x")).path(), "built for linux/s390x");
    let file = scratch.path().join("image.tar");
    for (bytes, cause) in
        [(archive(&["bin/sh"]), "not `docker export`"), (vec![7; 900], "tar archive")]
    {
        fs::write(&file, bytes).unwrap();
        refused(&file, cause);
    }
}

#[test]
fn the_first_native_variant_in_the_index_is_used() {
    let (cache, image) = (tempdir().unwrap(), layout(&[&["native"]], |_| {}));
    let write = |file, value: serde_json::Value| {
        fs::write(image.path().join(file), value.to_string()).unwrap();
    };
    let mut index: serde_json::Value = manifest::read_json(image.path(), "index.json").unwrap();
    index["manifests"].as_array_mut().unwrap().reverse();
    for variant in 0..2 {
        index["manifests"][variant]["platform"] =
            json!({ "os": "linux", "architecture": std::env::consts::ARCH });
    }
    write("index.json", index);
    write(
        "blobs/sha256/0",
        json!({ "os": "linux", "architecture": "s390x", "rootfs": { "diff_ids": [] } }),
    );
    write("manifest.json", json!([{ "Config": "blobs/sha256/0", "Layers": [] }]));
    assert!(open(&cache, image.path()).unwrap().join("native").exists());
}

#[test]
fn a_cache_without_owners_gains_them_and_keeps_its_files() {
    let cache = tempdir().unwrap();
    let image = layout(&[&["program"]], |_| {});
    let root = open(&cache, image.path()).unwrap();
    fs::write(root.join("marker"), "").unwrap();
    fs::remove_file(root.with_file_name(owners::FILE)).unwrap();
    assert!(open(&cache, image.path()).unwrap().join("marker").exists());
    assert!(fs::read_to_string(root.with_file_name(owners::FILE)).unwrap().contains("program"));
}

#[test]
fn owners_are_not_restored_through_a_link() {
    let cache = tempdir().unwrap();
    let outside = cache.path().join("file");
    fs::write(&outside, "").unwrap();
    let image = layout(&[&["a/file"], &["a -> ../..", "b"], &[".wh.b"]], |_| {});
    let root = open(&cache, image.path()).unwrap();
    // An ordinary user cannot give the link itself to root.
    let _ = owners::Owners::read(root.parent().unwrap()).unwrap().restore(&root);
    assert_eq!(outside.metadata().unwrap().mode() & 0o4000, 0);
}

#[test]
fn a_health_check_inherits_the_start_period_of_its_image() {
    let own = json!({ "Test": ["CMD", "probe"], "StartPeriod": 600_000_000_000_u64 });
    let source = layout(&[&["file"]], |it| it["config"] = json!({ "Healthcheck": own }));
    let cache = tempdir().unwrap();
    let image = Image::open_in(cache.path(), source.path().to_str().unwrap()).unwrap();
    for (test, program) in [(&[][..], "probe"), (&["CMD".to_owned(), "other".to_owned()], "other")]
    {
        let check = image.health_check(test, HealthTimes::default()).unwrap();
        assert_eq!(check.command, [program]);
        assert_eq!(check.start_timeout().as_secs(), 600 + 3 * 30 + 30);
    }
}
