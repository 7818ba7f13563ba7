// TCP connections that carry one line for each request and reply.
//
// Only handshakes and keepalive probes time out. The kernel answers both, so a process that waits
// for a CPU never looks unreachable, and a busy machine exposes no defect.

#include "sets.h"

static struct sockaddr_in address_of(const char *ip) {
    return (struct sockaddr_in){AF_INET, htons(PORT), {inet_addr(ip)}, {0}};
}

static void set_option(int fd, int level, int name, int value) {
    setsockopt(fd, level, name, &value, sizeof value);
}

// Returns a socket whose connections fail after two seconds without a packet.
static int open_socket(void) {
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    set_option(fd, SOL_SOCKET, SO_REUSEADDR, true);
    set_option(fd, SOL_SOCKET, SO_KEEPALIVE, true);
    set_option(fd, IPPROTO_TCP, TCP_NODELAY, true);
    set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, 1);
    set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, 1);
    set_option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, 2000);
    return fd;
}

int listen_on(const char *ip) {
    int fd = open_socket();
    struct sockaddr_in address = address_of(ip);
    if (bind(fd, (struct sockaddr *)&address, sizeof address) || listen(fd, SOMAXCONN))
        err(1, "failed to listen on %s", ip);
    return fd;
}

// Returns NULL on failure. After a timeout, errno is EINPROGRESS.
FILE *connect_to(const char *ip) {
    int fd = open_socket();
    struct timeval timeout = {.tv_usec = 500000};
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    struct sockaddr_in address = address_of(ip);
    if (connect(fd, (struct sockaddr *)&address, sizeof address) == 0) return fdopen(fd, "r");
    close(fd);
    return NULL;
}

// Returns the reply without its newline, or NULL. The caller frees it.
char *call(FILE *connection, const char *request) {
    if (!connection || dprintf(fileno(connection), "%s\n", request) < 0) return NULL;
    char *reply = NULL;
    if (fscanf(connection, "%m[^\n]", &reply) == 1 && !ferror(connection) &&
        fgetc(connection) == '\n')
        return reply;
    free(reply);
    return NULL;
}
