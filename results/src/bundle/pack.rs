//! Writes a bundle as a gzipped tar archive.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use flate2::write::GzEncoder;
use tar::{EntryType, Header};
use walkdir::WalkDir;

use super::withholding::is_masked;
use super::{Bundle, Content};

struct Packer<'a> {
    archive: tar::Builder<GzEncoder<&'a File>>,
    modified: u64,
    /// The first name of each data file, by inode.
    inodes: BTreeMap<u64, PathBuf>,
}

impl Bundle {
    /// Writes a gzipped tar archive with the one directory `name`, and reports each file and its size to `on_file`.
    pub fn write(&self, name: &str, out: &File, on_file: &dyn Fn(&Path, u64)) -> io::Result<()> {
        let mut archive = tar::Builder::new(GzEncoder::new(out, flate2::Compression::default()));
        archive.follow_symlinks(false);
        archive.mode(tar::HeaderMode::Deterministic);
        let modified = self.started.as_second().unsigned_abs();
        let mut packer = Packer { archive, modified, inodes: BTreeMap::new() };
        for (path, content) in &self.entries {
            let bytes =
                packer.append(&Path::new(name).join(path), content, is_masked(path)).map_err(
                    |error| io::Error::new(error.kind(), format!("{}: {error}", path.display())),
                )?;
            on_file(path, bytes);
        }
        packer.archive.into_inner()?.finish()?.sync_all()
    }
}

impl Packer<'_> {
    /// Returns the size of `content`.
    fn append(&mut self, name: &Path, content: &Content, is_masked: bool) -> io::Result<u64> {
        let mut header = self.header(EntryType::Regular);
        let mut data: Box<dyn Read> = match content {
            Content::Data(source) => return self.append_data(name, source),
            Content::Text(text) => {
                header.set_size(text.len() as u64);
                Box::new(text.as_bytes())
            }
            Content::File(source) => {
                let metadata = fs::metadata(source)?;
                header.set_size(metadata.len());
                if metadata.mode() & 0o100 != 0 {
                    header.set_mode(0o755);
                }
                Box::new(File::open(source)?)
            }
        };
        if is_masked {
            data = Box::new(secrets::Masked::new(data));
        }
        let bytes = header.size()?;
        self.archive.append_data(&mut header, name, data.take(bytes))?;
        Ok(bytes)
    }

    /// Appends a file or tree with its links, holes and empty directories. Returns the size of its files.
    fn append_data(&mut self, name: &Path, source: &Path) -> io::Result<u64> {
        let mut bytes = 0;
        for entry in WalkDir::new(source).follow_root_links(false).sort_by_file_name() {
            let entry = entry?;
            let name: PathBuf = name.iter().chain(entry.relative_path()).collect();
            bytes += self.append_entry(&name, entry.path())?;
        }
        Ok(bytes)
    }

    fn append_entry(&mut self, name: &Path, source: &Path) -> io::Result<u64> {
        let metadata = source.symlink_metadata()?;
        if let Some(first) = self.inodes.get(&metadata.ino()).filter(|_| metadata.nlink() > 1) {
            let mut header = self.header(EntryType::Link);
            return self.archive.append_link(&mut header, name, first).map(|()| 0);
        }
        self.archive.append_path_with_name(source, name)?;
        if metadata.is_file() {
            self.inodes.insert(metadata.ino(), name.to_owned());
        }
        Ok(if metadata.is_dir() { 0 } else { metadata.len() })
    }

    fn header(&self, kind: EntryType) -> Header {
        let mut header = Header::new_gnu();
        header.set_entry_type(kind);
        header.set_size(0);
        header.set_mode(0o644);
        header.set_mtime(self.modified);
        header.set_uid(0);
        header.set_gid(0);
        header
    }
}
