// A node's records: in memory, and in the file `log` of the working directory.

#include "sets.h"

enum { CAPACITY = 10000, IDLE_SECONDS = 3600, RECOVERY_STEPS = 20, STEP_NANOSECONDS = 10000000 };

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct record records[CAPACITY];
static size_t count;
static int log_fd = -1;
static bool is_reopened, has_failed;

static unsigned long checksum(const struct record *record) {
    unsigned long sum = 1;
    for (size_t i = 0; i < offsetof(struct record, checksum); i++)
        sum = sum * 31 + ((const unsigned char *)record)[i];
    return sum;
}

static bool write_records(const struct record *first, size_t length) {
    return write(log_fd, first, length * sizeof *first) == (ssize_t)(length * sizeof *first);
}

// Atomically replaces the log with the first `count` records.
static void replace_log(void) {
    close(log_fd);
    log_fd = open("log.new", O_WRONLY | O_CREAT | O_TRUNC | O_APPEND, 0644);
    int directory = open(".", O_RDONLY);
    if (!write_records(records, count) || fsync(log_fd) || rename("log.new", "log") ||
        fsync(directory))
        err(1, "failed to replace the log");
    close(directory);
}

// Takes as long as the replay of a large log, so that faults can hit it. A stop signal ends it.
static void delay_recovery(void) {
    struct timespec step = {.tv_nsec = STEP_NANOSECONDS};
    for (int i = 0; i < RECOVERY_STEPS; i++) {
        if (sigtimedwait(&stop_signal, NULL, &step) > 0) exit(0);
        // Linux interrupts this call when a stopped process continues, even without a handler.
        if (errno != EAGAIN && has_defect("eintr-aborts-recovery")) err(1, "failed to recover");
    }
}

// Loads the intact records of the log, and returns their number.
size_t recover(void) {
    FILE *log = fopen("log", "r");
    if (!log && errno != ENOENT) err(1, "failed to open the log");
    while (log && count < CAPACITY && fread(&records[count], sizeof *records, 1, log))
        count += records[count].checksum == checksum(&records[count]);
    if (log) fclose(log);
    if (has_defect("recovery-removes-log-early")) unlink("log");
    is_reopened = count > 0;
    if (is_reopened) delay_recovery();
    replace_log();
    return count;
}

void purge_records(const char *coordinator) {
    pthread_mutex_lock(&mutex);
    for (size_t i = count; i-- > 0;)
        if (!strcmp(records[i].coordinator, coordinator)) records[i] = records[--count];
    replace_log();
    pthread_mutex_unlock(&mutex);
}

void checkpoint(bool then_exit) {
    pthread_mutex_lock(&mutex);
    // Mistakes the last index for the length.
    if (has_defect("checkpoint-off-by-one") && count > 0) count--;
    replace_log();
    if (then_exit) _exit(0);
    pthread_mutex_unlock(&mutex);
}

// Returns whether the record is durable.
static bool append(const struct record *record) {
    if (has_defect("saves-only-at-shutdown")) return true;
    if (has_defect("rewrites-in-place")) {
        if (ftruncate(log_fd, 0)) return false;
        for (size_t i = 0; i < count; i++)
            if (!write_records(&records[i], 1)) return false;
    }
    if (!write_records(record, 1) && !has_defect("ignores-write-error")) return false;
    if (has_defect("no-fsync")) return true;
    // Only the code that creates a database applies the sync option.
    if (has_defect("no-fsync-after-reopen") && is_reopened) return true;
    return fsync(log_fd) == 0 || has_defect("ignores-fsync-error");
}

// Reads the clock that measures durations, which must be monotonic.
static time_t seconds(void) {
    if (has_defect("expires-by-time")) return time(NULL);
    if (has_defect("expires-by-gettimeofday")) {
        struct timeval now;
        gettimeofday(&now, NULL);
        return now.tv_sec;
    }
    struct timespec now;
    clock_gettime(has_defect("expires-by-clock-gettime") ? CLOCK_REALTIME : CLOCK_MONOTONIC, &now);
    return now.tv_sec;
}

// Data expires after an hour without an update, as in a session store.
static void expire_if_idle(void) {
    static time_t updated_at;
    time_t now = seconds();
    if (updated_at && now - updated_at > IDLE_SECONDS) {
        count = 0;
        replace_log();
    }
    updated_at = now;
}

static enum outcome store_locked(struct record record) {
    expire_if_idle();
    for (size_t i = 0; i < count; i++)
        if (records[i].value == record.value && !strcmp(records[i].key, record.key))
            return DUPLICATE;
    record.checksum = checksum(&record);
    // After an error the state of the log is unknown, so the node is read-only until it restarts.
    has_failed = has_failed || count == CAPACITY || !append(&record);
    if (has_failed) return DISK_ERROR;
    records[count++] = record;
    return ADDED;
}

enum outcome store(struct record record) {
    pthread_mutex_lock(&mutex);
    enum outcome outcome = store_locked(record);
    pthread_mutex_unlock(&mutex);
    return outcome;
}

bool get_record(size_t index, struct record *record) {
    pthread_mutex_lock(&mutex);
    bool exists = index < count;
    if (exists) *record = records[index];
    pthread_mutex_unlock(&mutex);
    return exists;
}
