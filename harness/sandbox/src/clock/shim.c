/* A library that shows a program a wrong wall clock, computed from the true time and a file.
 *
 * The dynamic linker loads it before the system's library (LD_PRELOAD), so it receives the program's calls for
 * the time of day. If SCHISM_CLOCK is not set, the clock is right.
 *
 * Reading the clock takes a reading of the true clock, six mapped words for each skew, and some arithmetic: no lock and
 * no allocation. So it is safe in signal handlers and from any number of threads. The file is mapped instead of kept
 * open, because daemons close descriptors that they did not open themselves.
 *
 * A seventh word counts the times that this skew changed, which proves that the server has asked. Every child inherits
 * this library, so with SCHISM_CLOCK_PORT only processes with a socket on that port count.
 *
 * Launchers overwrite LD_PRELOAD or clear the environment, so the functions that start a program restore it.
 *
 * The kernel compares deadlines with the true time, so those of timed waits are shifted back by the clock's error.
 *
 * `format.rs` documents the words, and `skew/function.rs` has the same formula; a system test checks both
 * implementations against one table.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <mqueue.h>
#include <netinet/in.h>
#include <pthread.h>
#include <semaphore.h>
#include <spawn.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timeb.h>
#include <sys/timerfd.h>
#include <sys/types.h>
#include <time.h>
#include <unistd.h>

/* An image may have musl or an older glibc. These lack dlvsym, or the symbols behind fstat and atoi. */
#pragma weak dlvsym

enum { WORDS = 6, SLOT_WORDS = 7, SLOTS = 16, ALL_WORDS = SLOTS * SLOT_WORDS };
enum { LOOKS = 100000, DESCRIPTORS = 1024, SEARCH_EVERY_MICROS = 100000 };

typedef int look(clockid_t, struct timespec *);

static look *system_clock;
static uint64_t *file_words;
/* The port that this process must serve for its readings to count. 0: they count. */
static int required_port;
/* The entries of the environment that children need. They are copies, because servers overwrite the originals. */
static char library[4200], clock_entry[4200], port_entry[32];
/* By how many microseconds the clock was ahead when this thread last read it. */
static __thread __attribute__((tls_model("initial-exec"))) int64_t last_error = INT64_MIN;

__attribute__((constructor)) static void make_ready(void) {
    __atomic_store_n(&system_clock, (look *)dlsym(RTLD_NEXT, "clock_gettime"), __ATOMIC_RELEASE);
    const char *path = getenv("SCHISM_CLOCK");
    if (path == NULL)
        return;
    const char *port = getenv("SCHISM_CLOCK_PORT");
    snprintf(library, sizeof library, "%s.so", path);
    snprintf(clock_entry, sizeof clock_entry, "SCHISM_CLOCK=%s", path);
    snprintf(port_entry, sizeof port_entry, "SCHISM_CLOCK_PORT=%s", port ? port : "");
    for (required_port = 0; port && *port; port++)
        required_port = required_port * 10 + (*port - '0');
    void *words = MAP_FAILED;
    int file = open(path, O_RDWR | O_CLOEXEC);
    if (file >= 0 && lseek(file, 0, SEEK_END) >= ALL_WORDS * 8)
        words = mmap(NULL, ALL_WORDS * 8, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (file >= 0)
        close(file);
    if (words == MAP_FAILED)
        dprintf(STDERR_FILENO, "schism: the clock stays right, because %s is not a file that controls a clock\n", path);
    else
        __atomic_store_n(&file_words, words, __ATOMIC_RELEASE);
}

/* Returns by how many microseconds the skew in a slot is ahead at `now`. */
static __int128 error_of(const uint64_t *words, uint64_t now) {
    /* A free slot has no checksum. */
    if (__atomic_load_n(&words[WORDS - 1], __ATOMIC_RELAXED) == 0)
        return 0;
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
            return 0;
        uint64_t elapsed = now - since;
        int is_other = spell != 0 && elapsed / spell % 2 == 1;
        __int128 gained = (__int128)elapsed * (int64_t)word[4] / 1000000;
        return (int64_t)(is_other ? word[2] : word[1]) + gained;
    }
    return 0;
}

/* Returns the time shown at `now`, both in microseconds since 1970. `acting` gets a bit for each slot with an error. */
static uint64_t shown(const uint64_t *words, uint64_t now, unsigned *acting) {
    __int128 then = now;
    *acting = 0;
    for (int slot = 0; slot < SLOTS; slot++) {
        __int128 error = error_of(words + slot * SLOT_WORDS, now);
        *acting |= (unsigned)(error != 0) << slot;
        then += error;
    }
    return then < 0 ? 0 : then > UINT64_MAX ? UINT64_MAX : (uint64_t)then;
}

static int read_true_clock(clockid_t clock, struct timespec *time) {
    look *next = __atomic_load_n(&system_clock, __ATOMIC_ACQUIRE);
    /* Other libraries may call this before `make_ready` has run. */
    return next ? next(clock, time) : (int)syscall(SYS_clock_gettime, clock, time);
}

static uint64_t micros(const struct timespec *time) {
    return (uint64_t)time->tv_sec * 1000000 + (uint64_t)time->tv_nsec / 1000;
}

static int is_wall_clock(clockid_t clock) {
    return clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE || clock == CLOCK_REALTIME_ALARM ||
           clock == CLOCK_TAI;
}

/* Returns whether this process has, or once had, a socket on the server's port. */
static int is_server(uint64_t now) {
    static uint64_t searched;
    int port = __atomic_load_n(&required_port, __ATOMIC_RELAXED);
    uint64_t period = now / SEARCH_EVERY_MICROS;
    if (port == 0 || __atomic_exchange_n(&searched, period, __ATOMIC_RELAXED) == period)
        return port == 0;
    int saved_errno = errno, found = 0;
    for (int file = 0; file < DESCRIPTORS && !found; file++) {
        /* IPv6 addresses have their port at the same offset. */
        struct sockaddr_in address;
        socklen_t length = sizeof address;
        found = getsockname(file, (struct sockaddr *)&address, &length) == 0 &&
                (address.sin_family == AF_INET || address.sin_family == AF_INET6) && ntohs(address.sin_port) == port;
    }
    if (found)
        __atomic_store_n(&required_port, 0, __ATOMIC_RELAXED);
    errno = saved_errno;
    return found;
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    int failed = read_true_clock(clock, time);
    uint64_t *words = __atomic_load_n(&file_words, __ATOMIC_ACQUIRE);
    if (failed || words == NULL || !is_wall_clock(clock))
        return failed;
    unsigned acting;
    uint64_t now = micros(time), then = shown(words, now, &acting);
    last_error = (int64_t)(then - now);
    if (acting != 0 && is_server(now))
        for (int slot = 0; slot < SLOTS; slot++)
            if (acting >> slot & 1)
                __atomic_fetch_add(&words[slot * SLOT_WORDS + WORDS], 1, __ATOMIC_RELAXED);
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

/* Returns the system's function `name`, through `cache`. Without a `version`, glibc may return an obsolete one. */
static void *system_function(void **cache, const char *name, const char *version) {
    void *function = __atomic_load_n(cache, __ATOMIC_RELAXED);
    if (function != NULL)
        return function;
#ifdef __GLIBC__
    function = version && dlvsym ? dlvsym(RTLD_NEXT, name, version) : NULL;
#endif
    function = function ? function : dlsym(RTLD_NEXT, name);
    __atomic_store_n(cache, function, __ATOMIC_RELAXED);
    return function;
}
#define NEXT(name, version) ((__typeof__(&name))system_function(&next, #name, version))

int timespec_get(struct timespec *time, int base) {
    static void *next;
    if (base == TIME_UTC)
        return clock_gettime(CLOCK_REALTIME, time) ? 0 : base;
    return NEXT(timespec_get, NULL)(time, base);
}

int ftime(struct timeb *time) {
    struct timespec now;
    if (clock_gettime(CLOCK_REALTIME, &now))
        return -1;
    *time = (struct timeb){.time = now.tv_sec, .millitm = (unsigned short)(now.tv_nsec / 1000000)};
    return 0;
}

/* Stands for the clock of a condition variable or timer, which no function reports. */
#define UNKNOWN_CLOCK INT32_MAX

/* Returns the true time at which `clock` shows `deadline`, in `shifted` if that differs. */
static const struct timespec *true_deadline(clockid_t clock, const struct timespec *deadline, struct timespec *shifted) {
    uint64_t *words = __atomic_load_n(&file_words, __ATOMIC_ACQUIRE);
    struct timespec now, uptime;
    /* Headers declare deadlines as never null, but the system's library takes that for "no deadline". */
    __asm__("" : "+r"(deadline));
    if (words == NULL || deadline == NULL || !(clock == UNKNOWN_CLOCK || is_wall_clock(clock)))
        return deadline;
    /* Zero disarms a timer, the largest values mean "never", and invalid ones must still be refused. */
    if (deadline->tv_sec <= 0 || deadline->tv_sec > INT64_MAX / 1000000 || (uint64_t)deadline->tv_nsec >= 1000000000)
        return deadline;
    read_true_clock(CLOCK_REALTIME, &now);
    unsigned acting;
    uint64_t then = shown(words, micros(&now), &acting);
    if (clock == UNKNOWN_CLOCK) {
        /* The time since boot and the time since 1970 are decades apart. */
        read_true_clock(CLOCK_MONOTONIC, &uptime);
        uint64_t wall = then < micros(&now) ? then : micros(&now);
        if (wall < micros(&uptime) || micros(deadline) < (micros(&uptime) + wall) / 2)
            return deadline;
    }
    /* If the clock was set back since the thread computed its deadline, the earlier error applies. Otherwise the wait
     * would outlast the fault, because it does not notice when the clock is set forward again. */
    int64_t current = (int64_t)(then - micros(&now)), error = last_error > current ? last_error : current;
    last_error = current;
    __int128 nanos = (__int128)deadline->tv_sec * 1000000000 + deadline->tv_nsec - (__int128)error * 1000;
    nanos = nanos < 1 ? 1 : nanos;
    *shifted = (struct timespec){.tv_sec = (time_t)(nanos / 1000000000), .tv_nsec = (long)(nanos % 1000000000)};
    return shifted;
}

/* Defines a function that passes its arguments on, with `until` shifted if it is a time of the wall clock. */
#define WAIT(type, name, version, clock, parameters, arguments) \
    type name parameters {                                      \
        static void *next;                                      \
        struct timespec shifted;                                \
        until = true_deadline(clock, until, &shifted);          \
        return NEXT(name, version) arguments;                   \
    }
#define UNTIL const struct timespec *until

/* Defines both functions that wait for an object: on the wall clock, and on a given one. */
#define WAITS(object, timed, clocked)                                        \
    WAIT(int, timed, NULL, CLOCK_REALTIME, (object * it, UNTIL), (it, until)) \
    WAIT(int, clocked, NULL, clock, (object * it, clockid_t clock, UNTIL), (it, clock, until))

WAITS(sem_t, sem_timedwait, sem_clockwait)
WAITS(pthread_mutex_t, pthread_mutex_timedlock, pthread_mutex_clocklock)
WAITS(pthread_rwlock_t, pthread_rwlock_timedrdlock, pthread_rwlock_clockrdlock)
WAITS(pthread_rwlock_t, pthread_rwlock_timedwrlock, pthread_rwlock_clockwrlock)
WAIT(int, pthread_cond_timedwait, "GLIBC_2.3.2", UNKNOWN_CLOCK, (pthread_cond_t * it, pthread_mutex_t *lock, UNTIL),
     (it, lock, until))
WAIT(int, pthread_cond_clockwait, NULL, clock, (pthread_cond_t * it, pthread_mutex_t *lock, clockid_t clock, UNTIL),
     (it, lock, clock, until))
WAIT(int, pthread_timedjoin_np, NULL, CLOCK_REALTIME, (pthread_t it, void **result, UNTIL), (it, result, until))
WAIT(int, pthread_clockjoin_np, NULL, clock, (pthread_t it, void **result, clockid_t clock, UNTIL),
     (it, result, clock, until))
WAIT(int, cnd_timedwait, NULL, CLOCK_REALTIME, (void *it, void *lock, UNTIL), (it, lock, until))
WAIT(int, mtx_timedlock, NULL, CLOCK_REALTIME, (void *it, UNTIL), (it, until))
WAIT(int, mq_timedsend, NULL, CLOCK_REALTIME, (mqd_t it, const char *text, size_t length, unsigned priority, UNTIL),
     (it, text, length, priority, until))
WAIT(ssize_t, mq_timedreceive, NULL, CLOCK_REALTIME, (mqd_t it, char *text, size_t length, unsigned *priority, UNTIL),
     (it, text, length, priority, until))
WAIT(int, clock_nanosleep, NULL, flags & TIMER_ABSTIME ? clock : CLOCK_MONOTONIC,
     (clockid_t clock, int flags, UNTIL, struct timespec *left), (clock, flags, until, left))

/* Defines a function that sets a timer. TFD_TIMER_ABSTIME equals TIMER_ABSTIME. */
#define SET_TIMER(name, version, timer)                                                            \
    int name(timer it, int flags, const struct itimerspec *setting, struct itimerspec *old) {      \
        static void *next;                                                                         \
        struct itimerspec shifted;                                                                 \
        if (setting != NULL && flags & TIMER_ABSTIME) {                                            \
            shifted = *setting;                                                                    \
            true_deadline(UNKNOWN_CLOCK, &setting->it_value, &shifted.it_value);                   \
            setting = &shifted;                                                                    \
        }                                                                                          \
        return NEXT(name, version)(it, flags, setting, old);                                       \
    }

SET_TIMER(timer_settime, "GLIBC_2.3.3", timer_t)
SET_TIMER(timerfd_settime, NULL, int)

/* Returns the value of the entry that begins with `prefix`, or NULL. */
static const char *find_variable(char *const *given, const char *prefix) {
    for (; given && *given; given++)
        if (strncmp(*given, prefix, strlen(prefix)) == 0)
            return *given + strlen(prefix);
    return NULL;
}

/* Returns the environment `given` with this library and its clock, built in `entries` and `preload`. */
static char *const *with_clock(char *const *given, const char *others, char **entries, char *preload) {
    /* The library is out of reach after a change of the root directory. */
    if (access(library, R_OK) != 0)
        return given;
    char **end = entries;
    strcpy(preload, "LD_PRELOAD=");
    if (strstr(others, library) == NULL)
        strcat(strcat(preload, library), *others ? ":" : "");
    *end++ = strcat(preload, others);
    if (find_variable(given, "SCHISM_CLOCK=") == NULL)
        *end++ = clock_entry;
    if (find_variable(given, "SCHISM_CLOCK_PORT=") == NULL)
        *end++ = port_entry;
    for (; given && *given; given++)
        if (strncmp(*given, "LD_PRELOAD=", strlen("LD_PRELOAD=")) != 0)
            *end++ = *given;
    *end = NULL;
    return entries;
}

/* Defines a function that starts a program. It may run after fork, so it must neither allocate nor call dlsym. */
#define START(name, version, parameters, arguments)                                     \
    static void *next_##name;                                                           \
    __attribute__((constructor)) static void find_##name(void) {                        \
        system_function(&next_##name, #name, version);                                  \
    }                                                                                   \
    int name parameters {                                                               \
        void *next = next_##name;                                                       \
        size_t count = 0;                                                               \
        while (given && given[count])                                                   \
            count++;                                                                    \
        const char *others = find_variable(given, "LD_PRELOAD=") ?: "";                 \
        char *entries[count + 4], preload[strlen(library) + strlen(others) + 16];       \
        given = with_clock(given, others, entries, preload);                            \
        return NEXT(name, version) arguments;                                           \
    }
#define WORDS_AND_ENVIRONMENT char *const words[], char *const given[]
#define EXEC(name) START(name, NULL, (const char *path, WORDS_AND_ENVIRONMENT), (path, words, given))
#define SPAWN(name)                                                                     \
    START(name, "GLIBC_2.15",                                                           \
          (pid_t * pid, const char *path, const posix_spawn_file_actions_t *actions,    \
           const posix_spawnattr_t *options, WORDS_AND_ENVIRONMENT),                    \
          (pid, path, actions, options, words, given))

EXEC(execve)
EXEC(execvpe)
SPAWN(posix_spawn)
SPAWN(posix_spawnp)

int execv(const char *path, char *const words[]) { return execve(path, words, environ); }
int execvp(const char *path, char *const words[]) { return execvpe(path, words, environ); }
