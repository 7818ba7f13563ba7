/* Listens on port 7000, and prints the wall clock's error in hours whenever that changes. */
#include <netinet/in.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static long error_hours(clockid_t clock) {
    struct timespec shown, real;
    clock_gettime(clock, &shown);
    syscall(SYS_clock_gettime, clock, &real);
    long seconds = shown.tv_sec - real.tv_sec;
    return (seconds + (seconds < 0 ? -1800 : 1800)) / 3600;
}

int main(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(7000)};
    int server = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(server, (struct sockaddr *)&address, sizeof address) || listen(server, 4096)) return 1;
    for (long last = 0; error_hours(CLOCK_MONOTONIC) == 0; usleep(2000)) {
        long hours = error_hours(CLOCK_REALTIME);
        if (hours != last) dprintf(1, "[%ld]", last = hours);
    }
    return 2;
}
