//! A file system with default options on a loop device, which is released with the test's mount namespace.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use nix::sys::stat::{major, minor};

use super::script::{Files, Script, read_files};

const COPIES_MAX: usize = 200;

pub(super) struct Image {
    home: PathBuf,
    file_system: &'static str,
}

impl Image {
    pub(super) fn create(home: &Path, file_system: &'static str) -> Image {
        let image = Image { home: home.to_owned(), file_system };
        if !Path::new("/dev/loop-control").exists() {
            crate::runner::skip("this machine has no loop devices");
        }
        // A smaller ext4 would get blocks of 1 KiB. The empty log of XFS would make each copy slow.
        image.shell(&format!(
            "mkdir disk crashed; truncate -s 600M image; /sbin/mkfs.{file_system} -q image
             fallocate --dig-holes image; mount -o loop image disk"
        ));
        image
    }

    fn shell(&self, commands: &str) {
        let output =
            Command::new("sh").args(["-ec", commands]).current_dir(&self.home).output().unwrap();
        assert!(output.status.success(), "{commands}: {output:?}");
    }

    /// Runs `script`, and returns the files that a power loss at its end leaves.
    pub(super) fn cut_off(&self, script: &Script) -> Files {
        let data = self.home.join("disk/data");
        fs::create_dir(&data).unwrap();
        let unrelated = File::create(self.home.join("disk/unrelated")).unwrap();
        let open_files = script.run(&data, Some(&unrelated)).unwrap();
        // A copy during which the device was written mixes two moments.
        let is_copied = (0..COPIES_MAX).any(|_| {
            let before = self.completed_writes();
            self.shell("cp --sparse=always image copy");
            before.is_some() && before == self.completed_writes()
        });
        assert!(is_copied, "the device was written during each of {COPIES_MAX} copies");
        drop(open_files);
        let options = if self.file_system == "xfs" { "loop,nouuid" } else { "loop" };
        self.shell(&format!("mount -t {} -o {options} copy crashed", self.file_system));
        let files = read_files(&self.home.join("crashed/data"));
        self.shell("umount crashed; rm -r copy disk/data");
        files
    }

    /// Returns how many writes the device has completed, or `None` if a request is in flight.
    fn completed_writes(&self) -> Option<u64> {
        let device = fs::metadata(self.home.join("disk")).unwrap().dev();
        let path = format!("/sys/dev/block/{}:{}/stat", major(device), minor(device));
        let text = fs::read_to_string(path).unwrap();
        let field = |index| text.split_whitespace().nth(index).unwrap().parse::<u64>().unwrap();
        assert!(field(4) > 0, "the device keeps no statistics");
        (field(8) == 0).then(|| field(4))
    }
}
