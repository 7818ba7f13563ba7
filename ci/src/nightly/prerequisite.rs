//! The tools and privileges that nightly stages need, which are probed before a long build starts.

use std::process::Command;

/// Something that a stage cannot run without.
pub(super) struct Prerequisite {
    /// A shell command that succeeds if the prerequisite is met.
    pub(super) probe: &'static str,
    /// Completes the sentence "The stage needs …".
    pub(super) description: &'static str,
}

impl Prerequisite {
    pub(super) const CARGO_FUZZ: Self =
        Self { probe: "cargo fuzz --version", description: "`cargo install cargo-fuzz --locked`" };
    pub(super) const CPP: Self =
        Self { probe: "${CXX:-c++} --version", description: "a C++ compiler" };
    pub(super) const NAMESPACES: Self = Self {
        probe: "unshare --net true || unshare --map-root-user --net true",
        description: "permission to create network namespaces",
    };
    pub(super) const SLOW_TIER_TOOLS: Self = Self {
        probe: "command -v etcd && test -x /usr/sbin/sshd",
        description: "etcd and sshd (`.ci/install DIR && . DIR/env`)",
    };
    pub(super) const LOOP_IMAGES: Self = Self {
        probe: "test -w /dev/loop-control && test -x /sbin/mkfs.ext4 && test -x /sbin/mkfs.xfs",
        description: "root, loop devices, e2fsprogs and xfsprogs",
    };
    const DEBIAN_12: Self = Self {
        probe: "grep -q bookworm /etc/os-release",
        description: "Debian 12, whose packages have the affected releases",
    };
    /// The prerequisites of `ci/examples/engines/run.py`.
    pub(super) const ENGINES: &[Self] = &[
        Self::NAMESPACES,
        Self::DEBIAN_12,
        Self { probe: "test -w /dev/fuse", description: "/dev/fuse" },
        Self { probe: "/usr/bin/python3 -m pip --version", description: "Debian's python3-pip" },
        Self {
            probe: "command -v postgres && command -v redis-cli",
            description: "postgres and redis-cli (`.ci/install DIR && . DIR/env`)",
        },
    ];
    /// The prerequisites of `.ci/old-releases`.
    pub(super) const OLD_RELEASES: &[Self] = &[
        Self::NAMESPACES,
        Self::DEBIAN_12,
        Self { probe: "command -v micromamba", description: "micromamba" },
        Self { probe: "python3 -m pip --version", description: "Python with pip" },
        Self { probe: "command -v java", description: "Java" },
        Self { probe: "command -v curl", description: "curl" },
    ];

    /// The prerequisites of `ci/kubernetes`.
    pub(super) const KUBERNETES: &[Self] = &[
        Self::DEBIAN_12,
        Self { probe: "command -v micromamba", description: "micromamba" },
        Self {
            probe: "command -v ip && command -v nft && command -v openssl",
            description: "ip, nft and openssl",
        },
        Self {
            probe: "unshare --mount --cgroup true && test -w /sys/fs/cgroup/cpu/tasks && grep -q :cpu: /proc/self/cgroup",
            description: "root, and cgroup v1 with a hierarchy for each controller",
        },
    ];

    pub(super) fn is_met(&self) -> bool {
        let output = Command::new("sh").args(["-c", self.probe]).output();
        output.is_ok_and(|output| output.status.success())
    }
}
