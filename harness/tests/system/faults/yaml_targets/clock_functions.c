/* Listens on port 7000, and prints "skewed" once every wall-clock function is two hours ahead. */
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static int is_ahead(time_t shown) {
    struct timespec real;
    syscall(SYS_clock_gettime, CLOCK_REALTIME, &real);
    return labs(shown - real.tv_sec - 7200) < 100;
}

int main(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(7000)};
    int server = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(server, (struct sockaddr *)&address, sizeof address) || listen(server, 4096)) return 1;
    for (int is_skewed = 0; !is_skewed; usleep(2000)) {
        struct timespec tai;
        struct timeval day;
        struct timezone zone;
        time_t stored;
        if (clock_gettime(CLOCK_TAI, &tai) || gettimeofday(&day, &zone) || day.tv_usec > 999999) return 2;
        time(&stored);
        is_skewed = is_ahead(tai.tv_sec) && is_ahead(day.tv_sec) && is_ahead(stored) && is_ahead(time(NULL));
    }
    dprintf(1, "skewed with %s\n", getenv("LD_PRELOAD") ?: "no library");
    pause();
}
