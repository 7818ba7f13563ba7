// The member list, and requests to all members. Changes happen one at a time, and are not durable.

#include "sets.h"

// IP addresses, separated by spaces. Old lists are never freed, because threads may still read them.
static const char *_Atomic list;

const char *get_members(void) { return list; }

void set_members(const char *members) { list = strdup(members); }

static bool next_member(const char **rest, char ip[INET_ADDRSTRLEN]) {
    int length = 0;
    sscanf(*rest, "%15s%n", ip, &length);
    *rest += length;
    return length > 0;
}

bool is_member(const char *ip) {
    char member[INET_ADDRSTRLEN];
    for (const char *rest = list; next_member(&rest, member);)
        if (!strcmp(member, ip)) return true;
    return false;
}

static bool deliver(const char *peer, const char *request) {
    FILE *connection = connect_to(peer);
    if (!connection) return errno == EINPROGRESS && has_defect("skips-unreachable-peer");
    char *reply = call(connection, request);
    bool is_ok = reply && !strcmp(reply, "ok");
    free(reply);
    fclose(connection);
    return is_ok;
}

// Repeats a request until each other member, in turn, has replied `ok` or was removed.
void broadcast(const char *format, ...) {
    char request[LINE_BYTES], peer[INET_ADDRSTRLEN];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(request, sizeof request, format, arguments);
    va_end(arguments);
    for (const char *rest = list; next_member(&rest, peer);)
        while (strcmp(peer, own_ip) && is_member(peer) && !deliver(peer, request))
            usleep(RETRY_MICROSECONDS);
}

// A new member is told last, so that all others replicate to it before it catches up.
void change_members(const char *ip, bool joins) {
    char members[LINE_BYTES] = "", member[INET_ADDRSTRLEN];
    for (const char *rest = list; next_member(&rest, member);)
        if (strcmp(member, ip)) strcat(strcat(members, member), " ");
    if (joins) strcat(members, ip);
    set_members(members);
    broadcast("set-members %s", members);
    // Mistakes the records that a node coordinated for that node's private state.
    if (!joins && has_defect("purges-former-member")) purge_records(ip);
}
