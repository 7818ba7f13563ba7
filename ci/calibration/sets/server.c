// A replicated store of grow-only sets, with switchable defects.
//
//     server DIRECTORY IP "MEMBER_IP ..." [--defect=NAME]
//
// A node that stores a new element forwards it to all members, and acknowledges it when they all
// have it on disk. Reads are local, so a node that starts first catches up with the others.

#include "sets.h"

#ifndef STOP_SIGNAL
#define STOP_SIGNAL SIGTERM
#endif

const char *own_ip;
sigset_t stop_signal;
static char defect[64];
static _Atomic bool is_ready;

bool has_defect(const char *name) { return !strcmp(name, defect); }

static void spawn(void *(*function)(void *), long argument) {
    pthread_t thread;
    if (pthread_create(&thread, NULL, function, (void *)argument))
        errx(1, "failed to start a thread");
    pthread_detach(thread);
}

static void replicate(struct record record) {
    broadcast("add %s %ld %s", record.key, record.value, record.coordinator);
}

static void push_records(void) {
    struct record record;
    for (size_t i = 0; get_record(i, &record); i++) replicate(record);
}

static void *catch_up(void *recovered_count) {
    while (!is_member(own_ip)) usleep(RETRY_MICROSECONDS);
    // A crash may have interrupted the replication of a record.
    push_records();
    // An empty log need not mean a new cluster, and a log with records may be old or corrupted.
    if (!has_defect(recovered_count ? "trusts-nonempty-log" : "trusts-empty-log"))
        broadcast("push");
    is_ready = true;
    return NULL;
}

static const char *add(struct record record) {
    // A clock fault counts only if the server reads the wall clock.
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    fprintf(stderr, "%ld add %s %ld\n", (long)now.tv_sec, record.key, record.value);
    enum outcome outcome = store(record);
    if (outcome == ADDED) replicate(record);
    return outcome == DISK_ERROR ? "disk error" : "ok";
}

static void print_set(const char *key, FILE *reply) {
    // A node that was removed gets no updates, and may not know it.
    broadcast("confirm-member %s", own_ip);
    struct record record;
    fputc('[', reply);
    for (size_t i = 0, printed = 0; get_record(i, &record); i++)
        if (!strcmp(record.key, key)) fprintf(reply, "%s%ld", printed++ ? "," : "", record.value);
    fputs("]\n", reply);
}

// Ignores unknown lines, such as HTTP headers.
static void answer(const char *request, FILE *reply) {
    struct record record = {0};
    strcpy(record.coordinator, own_ip);
    char argument[LINE_BYTES];
    if (sscanf(request, "add %111s %ld %15s", record.key, &record.value, record.coordinator) >= 2) {
        fprintf(reply, "%s\n", add(record));
    } else if (sscanf(request, "read %111s", record.key) == 1) {
        if (is_ready) print_set(record.key, reply);
        else fputs("catching up\n", reply);
    } else if (!strcmp(request, "push\n")) {
        push_records();
        fputs("ok\n", reply);
    } else if (!strcmp(request, "checkpoint\n")) {
        checkpoint(false);
        fputs("ok\n", reply);
    } else if (!strcmp(request, "members\n")) {
        fprintf(reply, "%s\n", get_members());
    } else if (sscanf(request, "confirm-member %15s", argument) == 1) {
        fputs(is_member(argument) ? "ok\n" : "not a member\n", reply);
    } else if (sscanf(request, "set-members %[^\n]", argument) == 1) {
        set_members(argument);
        fputs("ok\n", reply);
    } else if (sscanf(request, "join %15s", argument) == 1) {
        change_members(argument, true);
        fputs("ok\n", reply);
    } else if (sscanf(request, "remove %15s", argument) == 1) {
        change_members(argument, false);
        fputs("ok\n", reply);
    } else if (!strncmp(request, "GET ", 4)) {
        fprintf(reply, "HTTP/1.1 %s\r\nContent-Length: 0\r\n\r\n",
                is_ready ? "200 OK" : "503 Service Unavailable");
    }
}

static void *serve(void *fd) {
    FILE *connection = fdopen((long)fd, "r");
    char request[LINE_BYTES], *text;
    size_t length;
    // An empty line ends an HTTP request, and its connection.
    while (fgets(request, sizeof request, connection) && strcmp(request, "\r\n")) {
        FILE *reply = open_memstream(&text, &length);
        answer(request, reply);
        fclose(reply);
        dprintf(fileno(connection), "%s", text);
        free(text);
    }
    // Each defect overlooks one way in which a connection can end.
    if (ferror(connection) && errno == ETIMEDOUT && has_defect("socket-timeout-is-fatal"))
        err(1, "failed to read a request");
    if (ferror(connection) && errno == ECONNRESET && has_defect("reset-is-fatal"))
        err(1, "failed to read a request");
    fclose(connection);
    return NULL;
}

static void *accept_connections(void *listener) {
    for (;;) {
        int fd = accept((long)listener, NULL, NULL);
        if (fd >= 0) spawn(serve, fd);
        else if (has_defect("accept-error-is-fatal")) err(1, "failed to accept a connection");
        else usleep(RETRY_MICROSECONDS);
    }
    return NULL;
}

int main(int argc, char **argv) {
    if (argc < 4 || (argc > 4 && sscanf(argv[4], "--defect=%63s", defect) != 1))
        errx(2, "usage: server DIRECTORY IP \"MEMBER_IP ...\" [--defect=NAME]");
    if (chdir(argv[1])) err(1, "failed to enter %s", argv[1]);
    own_ip = argv[2];
    set_members(argv[3]);
    signal(SIGPIPE, SIG_IGN);
    sigemptyset(&stop_signal);
    sigaddset(&stop_signal, STOP_SIGNAL);
    sigprocmask(SIG_BLOCK, &stop_signal, NULL);

    spawn(catch_up, recover());
    spawn(accept_connections, listen_on(own_ip));
    // Linux interrupts this call when a stopped process continues, even without a handler.
    while (sigwaitinfo(&stop_signal, NULL) < 0)
        if (has_defect("eintr-is-fatal")) err(1, "failed to wait for a signal");
    checkpoint(true);
}
