//! Installs seccomp filters that single out some system calls.

use nix::errno::Errno;
use nix::libc::{self, c_long, c_ulong, sock_filter};

/// The `AUDIT_ARCH_` constant of this machine. Programs of another architecture number their calls differently.
const ARCHITECTURE: Option<u32> = if cfg!(target_arch = "x86_64") {
    Some(0xc000_003e)
} else if cfg!(target_arch = "aarch64") {
    Some(0xc000_00b7)
} else {
    None
};

/// Selects a system call if one of its arguments has certain flags.
#[derive(Clone, Copy)]
pub(crate) struct Rule {
    call: c_long,
    argument: usize,
    flags: u32,
}

impl Rule {
    pub(crate) const fn all(call: c_long) -> Rule {
        Rule::with_flags(call, 0, 0)
    }

    pub(crate) const fn with_flags(call: c_long, argument: usize, flags: i32) -> Rule {
        Rule { call, argument, flags: flags as u32 }
    }
}

/// Applies `action` to the calls that `rules` select, in this thread and all that it starts. Returns the result of
/// seccomp(2).
#[expect(unsafe_code, reason = "neither nix nor rustix wraps seccomp")]
pub(super) fn install(rules: &[Rule], action: u32, flags: c_ulong) -> nix::Result<c_long> {
    let instruction = |code: u32, k, jt, jf| sock_filter { code: code as u16, jt, jf, k };
    let load = |offset: usize| instruction(libc::BPF_LD | libc::BPF_ABS, offset as u32, 0, 0);
    let skip_if =
        |value, equal, other| instruction(libc::BPF_JMP | libc::BPF_JEQ, value, equal, other);
    let allow = instruction(libc::BPF_RET, libc::SECCOMP_RET_ALLOW, 0, 0);
    let mut filter = vec![
        load(std::mem::offset_of!(libc::seccomp_data, arch)),
        skip_if(ARCHITECTURE.ok_or(Errno::ENOSYS)?, 1, 0),
        allow,
    ];
    for rule in rules {
        filter.extend([
            load(std::mem::offset_of!(libc::seccomp_data, nr)),
            skip_if(rule.call as u32, 0, 4),
            // Both architectures are little-endian, so this is the lower half.
            load(std::mem::offset_of!(libc::seccomp_data, args) + 8 * rule.argument),
            instruction(libc::BPF_ALU | libc::BPF_AND, rule.flags, 0, 0),
            skip_if(rule.flags, 0, 1),
            instruction(libc::BPF_RET, action, 0, 0),
        ]);
    }
    filter.push(allow);
    let program = libc::sock_fprog { len: filter.len() as u16, filter: filter.as_mut_ptr() };
    let flags = flags | libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
    // SAFETY: the kernel copies the program during the call.
    Errno::result(unsafe {
        libc::syscall(libc::SYS_seccomp, libc::SECCOMP_SET_MODE_FILTER, flags, &raw const program)
    })
}
