// Small storage engines: engines NAME broken|correct setup|workload|check|write.
//
// Record n is the byte n at the start of page n in `db`. Each line of output acknowledges the records up to it.
#define _GNU_SOURCE
#include <assert.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <unistd.h>

enum { PAGE = 4096, RECORDS = 40, SIZE = (RECORDS + 1) * PAGE };

static const char *name;
static int correct, db;
static char *map;
static _Atomic int written;

static int has(const char *word) { return strstr(name, word) != NULL; }

static void put(char n) {
    if (has("mapped")) map[n * PAGE] = n;
    else assert(pwrite(db, &n, 1, n * PAGE) == 1); // the record's write
    written = n;
}

static char get(int file, int page) {
    char value = 0;
    assert(pread(file, &value, 1, page * (has("truncate") ? PAGE / 4 : PAGE)) >= 0);
    return value;
}

static void *client(void *unused) {
    usleep(1000 + 100 * written);
    put(written + 1);
    return unused;
}

// Broken: acknowledges a record that was written during the sync.
static void group_commit(void) {
    while (written < RECORDS) {
        int before = written;
        pthread_t thread;
        assert(!pthread_create(&thread, NULL, client, NULL));
        assert(!(has("mapped") ? msync(map, SIZE, MS_SYNC) : fdatasync(db)));
        printf("%d\n", correct ? before : written);
        pthread_join(thread, NULL);
    }
}

// Broken: syncs only the page before the record.
static void range(void) {
    put(1); // the range's call
    char zero = 0;
    off_t page = correct ? PAGE : 0;
    if (has("msync")) assert(!msync(mmap(NULL, PAGE, PROT_WRITE, MAP_SHARED, db, page), 1, MS_SYNC));
    else if (has("rwf")) assert(pwritev2(db, &(struct iovec){&zero, 1}, 1, page + 9, RWF_DSYNC) == 1);
    else assert(pwrite(open("db", O_WRONLY | O_DSYNC), &zero, 1, page + 9) == 1);
    puts("1");
}

// Broken: changes a mapped page before its log record is durable.
static void write_ahead(void) {
    int log = open("log", O_WRONLY | (has("dsync") ? O_DSYNC : 0));
    if (!correct) put(1);
    assert(write(log, "\1", 1) == 1 && (has("dsync") || !fsync(log)));
    put(1);
    assert(!msync(map, SIZE, MS_SYNC));
    puts("1");
}

// Broken: after a restart, acknowledges a record that may be only in the page cache.
static int resume(void) {
    assert(!correct || !fsync(db));
    printf("%d\n", get(db, 1));
    return 0;
}

// Broken: gives an unsynced file its name.
static void temporary_file(void) {
    char path[32];
    struct stat status;
    umask(027);
    db = open(getenv("DATA"), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0666);
    assert(!fstat(db, &status) && (status.st_mode & 0777) == 0640 && fcntl(db, F_GETFD) == FD_CLOEXEC);
    put(1);
    assert(!correct || !fsync(db));
    sprintf(path, "/proc/self/fd/%d", db);
    assert(!linkat(AT_FDCWD, path, AT_FDCWD, "new", AT_SYMLINK_FOLLOW) && !rename("new", "db"));
    assert(!fsync(open(".", O_RDONLY)));
    puts("1");
}

// Broken: syncs another file system.
static void file_system(void) {
    put(1);
    assert(!syncfs(open(!correct ? "/proc" : has("parent") ? ".." : ".", O_RDONLY)));
    puts("1");
}

// Writes one sector, from a buffer whose second page was never touched.
static void split_write(void) {
    char *buffer = mmap(NULL, 2 * PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    memset(buffer, 1, PAGE);
    assert(pwrite(db, buffer + PAGE - 100, 512, PAGE) == 512 && !fdatasync(db));
    puts("1");
}

// Each record fills the next page with its epoch, which must not fall. A recovery clears what follows a gap.
// Broken: does not sync that before the gap is filled. Words in the name select variants:
//   synced    each start syncs first, and clears even empty pages
//   readonly  only writers recover
//   separate  only the check recovers, and writers clear the page after their record
//   truncate  four records share a page, and the recovery shortens the file
//   logged    the recovery then syncs another file several times
static int clear_tail(const char *step) {
    static char records[PAGE];
    int end = 0;
    int size = has("truncate") ? PAGE / 4 : PAGE;
    int batch = has("truncate") ? 5 : 2;
    int is_check = !strcmp(step, "check");
    int recovers = !has(is_check ? "readonly" : "separate");
    assert(!has("synced") || !fdatasync(db));
    for (; get(db, end); end++) assert(!end || get(db, end) >= get(db, end - 1));
    for (int page = end; recovers && page < 4 * batch; page++)
        if (get(db, page) || has("synced"))
            assert(has("truncate") ? !ftruncate(db, end * size) : pwrite(db, records, PAGE, page * PAGE) == PAGE);
    assert(!recovers || !correct || !fdatasync(db));
    for (int count = 0; has("logged") && count < 3; count++) {
        int log = open("log", O_RDWR);
        assert(pwrite(log, "x", 1, 0) == 1 && !fdatasync(log));
    }
    if (is_check) {
        for (int n; scanf("%d", &n) == 1;) assert(end >= n);
        return 0;
    }
    int is_first = !strcmp(step, "workload");
    assert(!has("separate") || is_first || pwrite(db, records, PAGE, (end + 1) * PAGE) == PAGE);
    memset(records, is_first ? 1 : 2, PAGE);
    for (int count = is_first ? 2 * batch : 1; count > 0; count--) {
        assert(pwrite(db, records, size, end++ * size) == size);
        if (count % batch == 1) assert(!fdatasync(db) && printf("%d\n", end));
    }
    return 0;
}

static void on_alarm(int number) { (void)number; }

// Has a handler without SA_RESTART, which interrupts none of these calls on a real disk. Broken: does not sync.
static void timer(void) {
    assert(!sigaction(SIGALRM, &(struct sigaction){.sa_handler = on_alarm}, NULL));
    assert(!setitimer(ITIMER_REAL, &(struct itimerval){{0, 200}, {0, 200}}, NULL));
    for (int n = 0; n < 500; n++) {
        assert(!close(open("db", O_RDWR)));
        assert(mmap(NULL, PAGE, PROT_READ, MAP_SHARED, db, 0) != MAP_FAILED);
    }
    put(1);
    if (correct || has("group-commit")) assert(!fsync(db));
    signal(SIGALRM, SIG_IGN);
    puts("1");
}

static void unobservable(void) {
    aio_context_t context = 0;
    struct iocb request = {.aio_fildes = db, .aio_lio_opcode = IOCB_CMD_PWRITE, .aio_buf = (size_t)"x", .aio_nbytes = 1};
    assert(!syscall(SYS_io_setup, 1, &context) && syscall(SYS_io_submit, context, 1, &(void *){&request}) == 1);
    assert(!fchmod(db, 0700));
    file_system();
}

int main(int count, char **arguments) {
    assert(count == 4 && !chdir(getenv("DATA")));
    name = arguments[1];
    correct = !strcmp(arguments[2], "correct");
    db = open("db", O_RDWR | O_CREAT, 0600);
    if (!strcmp(arguments[3], "setup")) return ftruncate(db, SIZE) || creat("log", 0600) < 0;
    if (has("clear-tail")) return clear_tail(arguments[3]);
    if (!strcmp(arguments[3], "check")) {
        for (int n; scanf("%d", &n) == 1;) assert(!n || get(db, n) == n);
        assert(!has("write-ahead") || get(db, 1) <= get(open("log", O_RDONLY), 0));
        return 0;
    }
    if (!strcmp(arguments[3], "write")) return resume();
    if (has("mapped")) map = mmap(NULL, SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, db, 0);
    if (has("range")) range();
    if (has("write-ahead")) write_ahead();
    if (has("resume")) {
        put(1);
        assert(!msync(map, SIZE, MS_SYNC));
        puts("1");
    }
    if (has("split")) split_write();
    if (has("tmpfile")) temporary_file();
    if (has("syncfs")) file_system();
    if (has("timer")) timer();
    if (has("group-commit")) group_commit();
    if (has("unobservable")) unobservable();
}
