// Declarations that the parts of the set server and its client share.

#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

enum { PORT = 7000, LINE_BYTES = 1024, RETRY_MICROSECONDS = 20000 };

// One element of one set, in memory and in the log.
struct record {
    char key[112];
    char coordinator[INET_ADDRSTRLEN];
    long value;
    unsigned long checksum;
};

enum outcome { ADDED, DUPLICATE, DISK_ERROR };

// server.c
extern const char *own_ip;
extern sigset_t stop_signal;
bool has_defect(const char *name);

// members.c
const char *get_members(void);
void set_members(const char *members);
bool is_member(const char *ip);
void broadcast(const char *format, ...);
void change_members(const char *ip, bool joins);

// storage.c
size_t recover(void);
enum outcome store(struct record record);
bool get_record(size_t index, struct record *record);
void purge_records(const char *coordinator);
void checkpoint(bool then_exit);

// socket.c
int listen_on(const char *ip);
FILE *connect_to(const char *ip);
char *call(FILE *connection, const char *request);
