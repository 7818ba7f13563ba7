/* A library that shows a program a wrong wall clock, computed from the true time and a file.
 *
 * The dynamic linker loads it before the system's library (LD_PRELOAD), so it receives the program's calls for
 * the time of day. If SCHISM_CLOCK is not set, the clock is right.
 *
 * Everything is prepared before `main`. Afterwards, reading the clock takes a reading of the true clock, six words
 * of mapped memory, and some arithmetic: no lock, no allocation and no further system call. A seventh word counts the
 * wrong times that were shown, which proves that the program has asked. So it is safe in signal
 * handlers and from any number of threads. The file is mapped instead of kept open, because daemons close
 * descriptors that they did not open themselves.
 *
 * `format.rs` documents the words, and `bend.rs` has the same formula; a system test checks both
 * implementations against one table.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <time.h>
#include <unistd.h>

enum { WORDS = 6, ALL_WORDS = 7, LOOKS = 100000 };

typedef int look(clockid_t, struct timespec *);

static look *system_clock;
static uint64_t *file_words;

__attribute__((constructor)) static void make_ready(void) {
    __atomic_store_n(&system_clock, (look *)dlsym(RTLD_NEXT, "clock_gettime"), __ATOMIC_RELEASE);
    const char *path = getenv("SCHISM_CLOCK");
    if (path == NULL)
        return;
    void *words = MAP_FAILED;
    struct stat found;
    int file = open(path, O_RDWR | O_CLOEXEC);
    if (file >= 0 && fstat(file, &found) == 0 && found.st_size >= ALL_WORDS * 8)
        words = mmap(NULL, ALL_WORDS * 8, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (file >= 0)
        close(file);
    if (words == MAP_FAILED)
        dprintf(STDERR_FILENO, "schism: the clock stays right, because %s is not a file that controls a clock\n", path);
    else
        __atomic_store_n(&file_words, words, __ATOMIC_RELEASE);
}

/* Returns the time shown at `now`, both in microseconds since 1970. */
static uint64_t shown(const uint64_t *words, uint64_t now) {
    for (int looks = 0; looks < LOOKS; looks++) {
        uint64_t word[WORDS], sum = 0;
        for (int i = 0; i < WORDS; i++)
            word[i] = __atomic_load_n(&words[i], __ATOMIC_RELAXED);
        for (int i = 0; i < WORDS - 1; i++)
            sum = (sum ^ word[i]) * 0x100000001b3;
        if (sum != word[WORDS - 1])
            continue; /* The file is being written. */
        uint64_t since = word[0], spell = word[3];
        if (now < since)
            return now;
        uint64_t elapsed = now - since;
        int is_other = spell != 0 && elapsed / spell % 2 == 1;
        __int128 gained = (__int128)elapsed * (int64_t)word[4] / 1000000;
        __int128 then = (__int128)now + (int64_t)(is_other ? word[2] : word[1]) + gained;
        return then < 0 ? 0 : then > UINT64_MAX ? UINT64_MAX : (uint64_t)then;
    }
    return now;
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    look *next = __atomic_load_n(&system_clock, __ATOMIC_ACQUIRE);
    /* Other libraries may call this before `make_ready` has run. */
    int failed = next ? next(clock, time) : (int)syscall(SYS_clock_gettime, clock, time);
    uint64_t *words = __atomic_load_n(&file_words, __ATOMIC_ACQUIRE);
    if (failed || words == NULL || (clock != CLOCK_REALTIME && clock != CLOCK_REALTIME_COARSE))
        return failed;
    uint64_t now = (uint64_t)time->tv_sec * 1000000 + (uint64_t)time->tv_nsec / 1000;
    uint64_t then = shown(words, now);
    if (then != now)
        __atomic_fetch_add(&words[WORDS], 1, __ATOMIC_RELAXED);
    time->tv_sec = (time_t)(then / 1000000);
    time->tv_nsec = (long)(then % 1000000 * 1000) + time->tv_nsec % 1000;
    return 0;
}

/* <sys/time.h> is not included, because it declares `time` as never null. The compiler would then drop the check
 * for null, which callers that only want the zone depend on. */
int gettimeofday(struct timeval *time, void *zone) {
    struct timespec now;
    if (zone != NULL)
        memset(zone, 0, 2 * sizeof(int)); /* The system's library does not report zones either. */
    if (time == NULL)
        return 0;
    int failed = clock_gettime(CLOCK_REALTIME, &now);
    if (!failed) {
        time->tv_sec = now.tv_sec;
        time->tv_usec = now.tv_nsec / 1000;
    }
    return failed;
}

time_t time(time_t *seconds) {
    struct timespec now;
    if (clock_gettime(CLOCK_REALTIME_COARSE, &now))
        return (time_t)-1;
    if (seconds != NULL)
        *seconds = now.tv_sec;
    return now.tv_sec;
}
