//! The commands that install what a recording needs, for each family of distributions.

use std::fs;

/// Remedies for a missing QEMU and a missing kernel.
pub(crate) struct Packages {
    pub(crate) qemu: String,
    pub(crate) kernel: String,
}

struct Distribution {
    /// Its `ID` in os-release(5).
    id: &'static str,
    installer: &'static str,
    qemu: &'static str,
    kernel: &'static str,
}

const DISTRIBUTIONS: &[Distribution] = &[
    Distribution {
        id: "debian",
        installer: "apt install",
        qemu: "qemu-system-x86",
        kernel: "linux-image-amd64 xz-utils",
    },
    Distribution {
        id: "ubuntu",
        installer: "apt install",
        qemu: "qemu-system-x86",
        // Its kernels are readable only by root.
        kernel: "linux-image-virtual zstd && sudo chmod a+r /boot/vmlinuz-*",
    },
    Distribution {
        id: "fedora",
        installer: "dnf install",
        qemu: "qemu-system-x86-core",
        kernel: "kernel-core kernel-modules xz",
    },
    Distribution { id: "arch", installer: "pacman -S", qemu: "qemu-system-x86", kernel: "linux" },
    Distribution {
        id: "suse",
        installer: "zypper install",
        qemu: "qemu-x86",
        kernel: "kernel-default zstd",
    },
];

const UNPACK: &str =
    "unpack a kernel package with its modules, and set SCHISM_KERNEL to its vmlinuz";

impl Packages {
    pub(crate) fn of_this_machine() -> Packages {
        let release = fs::read_to_string("/etc/os-release").unwrap_or_default();
        let values =
            ["ID=", "ID_LIKE="].map(|key| release.lines().find_map(|it| it.strip_prefix(key)));
        let ids = values.into_iter().flatten().flat_map(|it| it.split(['"', '\'', ' ']));
        // RHEL calls itself like Fedora, but has no such QEMU.
        let known = ids
            .take_while(|id| *id != "rhel")
            .find_map(|id| DISTRIBUTIONS.iter().find(|it| it.id == id));
        match known {
            Some(Distribution { installer, qemu, kernel, .. }) => Packages {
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
