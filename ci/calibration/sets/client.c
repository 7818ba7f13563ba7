// The subprocess client of the set server. `client IP REQUEST` sends one admin request instead.

#include "sets.h"

enum { UNKNOWN_OUTCOME = 13 };

// Returns the start of a field's value. Requires flat JSON without spaces, as schism writes it.
static const char *field(const char *message, const char *name) {
    char label[32];
    snprintf(label, sizeof label, "\"%s\":", name);
    const char *found = strstr(message, label);
    return found ? found + strlen(label) : "";
}

static FILE *init(const char *message) {
    char ip[16] = "";
    sscanf(field(message, "node"), "\"%15[^:]", ip);
    long timeout_ms = atol(field(message, "timeout_ms"));
    struct timeval timeout = {timeout_ms / 1000, timeout_ms % 1000 * 1000};
    FILE *server = connect_to(ip);
    if (server) setsockopt(fileno(server), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    return server;
}

// Returns the server's reply, or NULL. The caller frees it.
static char *execute(const char *type, const char *message) {
    static FILE *server;
    if (!strcmp(type, "init")) return (server = init(message)) ? strdup("ok") : NULL;
    char key[112] = "", request[LINE_BYTES];
    sscanf(field(message, "key"), "\"%111[^\"]", key);
    if (strcmp(type, "add")) snprintf(request, sizeof request, "read %s", key);
    else snprintf(request, sizeof request, "add %s %ld", key, atol(field(message, "value")));
    return call(server, request);
}

int main(int argc, char **argv) {
    signal(SIGPIPE, SIG_IGN);
    if (argc == 3) {
        char *reply = call(connect_to(argv[1]), argv[2]);
        return !reply || puts(reply) == EOF;
    }
    char message[LINE_BYTES], type[16] = "";
    while (fgets(message, sizeof message, stdin)) {
        sscanf(field(message, "type"), "\"%15[^\"]", type);
        char *reply = execute(type, message);
        printf("{\"in_reply_to\":%ld,\"type\":", atol(field(message, "msg_id")));
        if (reply && reply[0] == '[')
            printf("\"%s_ok\",\"value\":%s}\n", type, reply);
        else if (reply && !strcmp(reply, "ok"))
            printf("\"%s_ok\"}\n", type);
        else
            printf("\"error\",\"code\":%d,\"text\":\"%s\"}\n", UNKNOWN_OUTCOME,
                   reply ? reply : "no reply");
        fflush(stdout);
        free(reply);
    }
}
