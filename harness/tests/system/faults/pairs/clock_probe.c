/* Answers each line on the port in its argument with its wall clock, as the Redis command TIME does. */
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

int main(int count, char **arguments) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(atoi(arguments[count - 1]))};
    int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 16))
        return 1;
    for (;;) {
        char text[64];
        struct timespec now;
        int client = accept(listener, NULL, NULL);
        if (read(client, text, sizeof text) > 0 && clock_gettime(CLOCK_REALTIME, &now) == 0) {
            int length = sprintf(text, "*2\r\n$10\r\n%ld\r\n$6\r\n%06ld\r\n", now.tv_sec, now.tv_nsec / 1000);
            send(client, text, length, MSG_NOSIGNAL);
        }
        close(client);
    }
}
