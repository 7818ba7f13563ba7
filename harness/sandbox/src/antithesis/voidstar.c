// Replaces an image's libvoidstar.so, and appends the events of Antithesis SDKs to a file (see mod.rs).
//
// It imports no symbol that it cannot do without, so it loads under glibc and musl, and into static programs.
// It needs neither an environment variable nor a particular user.

#define _GNU_SOURCE
#include <fcntl.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define DIRECTORY "/.antithesis/"
#define EVENTS "/library.jsonl"

extern char *getenv(const char *name) __attribute__((weak));

// Returns a negative number after an error. The sixth argument is 0.
static long system_call(long number, long a, long b, long c, long d, long e) {
#if defined(__x86_64__)
    register long r10 __asm__("r10") = d, r8 __asm__("r8") = e, r9 __asm__("r9") = 0;
    __asm__ volatile("syscall" : "+a"(number) : "D"(a), "S"(b), "d"(c), "r"(r10), "r"(r8), "r"(r9) : "rcx", "r11", "memory");
    return number;
#elif defined(__aarch64__)
    register long x8 __asm__("x8") = number, x0 __asm__("x0") = a, x1 __asm__("x1") = b, x2 __asm__("x2") = c;
    register long x3 __asm__("x3") = d, x4 __asm__("x4") = e, x5 __asm__("x5") = 0;
    __asm__ volatile("svc 0" : "+r"(x0) : "r"(x8), "r"(x1), "r"(x2), "r"(x3), "r"(x4), "r"(x5) : "memory");
    return x0;
#else
    return syscall(number, a, b, c, d, e, 0);
#endif
}

static long open_file(const char *path) {
    return system_call(SYS_openat, AT_FDCWD, (long)path, O_RDWR | O_APPEND | O_CLOEXEC, 0, 0);
}

static void close_file(long file) {
    if (file >= 0) system_call(SYS_close, file, 0, 0, 0, 0);
}

// A test command has a file of its own, so that a violation is attributed to it.
static char command_events[128];
// Serves a process that can no longer open files, after chroot or at its limit of descriptors.
static long spare = -1;
static struct stat spare_status;
// Set when an event is lost. A shared mapping needs no descriptor and no disk space.
static volatile char *lost_flag;

static void find_command_events(void) {
    const char *directory = getenv ? getenv("ANTITHESIS_OUTPUT_DIR") : NULL;
    size_t length = 0;
    for (; directory && directory[length] && length + sizeof EVENTS < sizeof command_events; length++)
        command_events[length] = directory[length];
    for (size_t i = 0; length && i < sizeof EVENTS; i++) command_events[length + i] = EVENTS[i];
    for (size_t i = 0; DIRECTORY[i]; i++)
        if (command_events[i] != DIRECTORY[i]) command_events[0] = 0;
}

__attribute__((constructor)) static void initialize(void) {
    find_command_events();
    long file = open_file(DIRECTORY ".lost");
    long address = system_call(SYS_mmap, 0, 1, PROT_READ | PROT_WRITE, MAP_SHARED, file);
    if (address > 0) lost_flag = (char *)address;
    close_file(file);
    // Programs expect the lowest descriptors to be theirs.
    file = open_file(DIRECTORY EVENTS);
    spare = system_call(SYS_fcntl, file, F_DUPFD_CLOEXEC, 100, 0, 0);
    system_call(SYS_fstat, spare, (long)&spare_status, 0, 0, 0);
    close_file(file);
}

// The program may have closed the descriptor, and reused its number for data.
static int is_spare_intact(void) {
    struct stat status;
    return system_call(SYS_fstat, spare, (long)&status, 0, 0, 0) == 0 && status.st_dev == spare_status.st_dev &&
           status.st_ino == spare_status.st_ino;
}

void fuzz_json_data(const char *text, size_t size) {
    long opened = open_file(command_events);
    if (opened < 0) opened = open_file(DIRECTORY EVENTS);
    long file = opened < 0 && is_spare_intact() ? spare : opened;
    // One call keeps the events of concurrent writers apart. The first newline ends a line that a kill has torn.
    struct iovec parts[] = {{"\n", 1}, {(void *)text, size}, {"\n", 1}};
    if (system_call(SYS_writev, file, (long)parts, 3, 0, 0) != (long)size + 2 && lost_flag) *lost_flag = '1';
    close_file(opened);
}

uint64_t fuzz_get_random(void) {
    uint64_t value = 0;
    system_call(SYS_getrandom, (long)&value, sizeof value, 0, 0, 0);
    return value;
}

size_t fuzz_getblob(void *buffer, size_t size) {
    long length = system_call(SYS_getrandom, (long)buffer, size, 0, 0, 0);
    return length < 0 ? 0 : length;
}

int fuzz_getchar(void) { return fuzz_get_random() & 0xff; }
int fuzz_coin_flip(void) { return fuzz_get_random() & 1; }
void fuzz_exit(int code) { system_call(SYS_exit_group, code, 0, 0, 0, 0); }

// Instrumented programs link against these. For coverage, 0 means that an edge need not be reported again.
#define IGNORED(name) long name(void) { return 0; }
IGNORED(init_coverage_module)
IGNORED(notify_coverage)
IGNORED(__sanitizer_cov_trace_pc_guard)
IGNORED(__sanitizer_cov_trace_pc_guard_init)
IGNORED(__sanitizer_cov_trace_pc_guard_internal)
IGNORED(fuzz_bytes)
IGNORED(fuzz_error_data)
IGNORED(fuzz_error_message)
IGNORED(fuzz_flush)
IGNORED(fuzz_info_data)
IGNORED(fuzz_info_message)
IGNORED(fuzz_kv32_pairs)
IGNORED(fuzz_png)
IGNORED(fuzz_putchar)
IGNORED(fuzz_set_source_container)
IGNORED(fuzz_set_source_extra_data)
IGNORED(fuzz_set_source_name)
IGNORED(fuzz_set_source_pid)
