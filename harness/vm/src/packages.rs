//! The commands that install what a recording needs, for each family of distributions.

use std::fs;

/// Remedies for a missing QEMU and a missing kernel.
pub(crate) struct Packages {
    pub(crate) qemu: String,
    pub(crate) kernel: String,
}

/// Returns the installer and the packages of QEMU and the kernel, for an `ID` of os-release(5).
fn distribution(id: &str) -> Option<[&'static str; 3]> {
    Some(match id {
        "debian" => ["apt install", "qemu-system-x86", "linux-image-amd64 xz-utils"],
        "ubuntu" => [
            "apt install",
            "qemu-system-x86",
            // Its kernels are readable only by root.
            "linux-image-virtual zstd && sudo chmod a+r /boot/vmlinuz-*",
        ],
        "fedora" => ["dnf install", "qemu-system-x86-core", "kernel-core kernel-modules xz"],
        "arch" => ["pacman -S", "qemu-system-x86", "linux"],
        "suse" => ["zypper install", "qemu-x86", "kernel-default zstd"],
        _ => return None,
    })
}

const UNPACK: &str =
    "unpack a kernel package with its modules, and set SCHISM_KERNEL to its vmlinuz";

impl Packages {
    pub(crate) fn of_this_machine() -> Packages {
        let release = fs::read_to_string("/etc/os-release").unwrap_or_default();
        let values =
            ["ID=", "ID_LIKE="].map(|key| release.lines().find_map(|it| it.strip_prefix(key)));
        let ids = values.into_iter().flatten().flat_map(|it| it.split(['"', '\'', ' ']));
        // RHEL calls itself like Fedora, but has no such QEMU.
        match ids.take_while(|id| *id != "rhel").find_map(distribution) {
            Some([installer, qemu, kernel]) => Packages {
                qemu: format!("run `sudo {installer} {qemu} e2fsprogs`"),
                kernel: format!("run `sudo {installer} {kernel}`, or {UNPACK}"),
            },
            None => Packages {
                qemu: "install qemu-system-x86_64 and e2fsprogs".to_owned(),
                kernel: UNPACK.to_owned(),
            },
        }
    }
}
