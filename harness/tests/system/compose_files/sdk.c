// `sdk CONDITION [limit|reuse|stay]` reports an `always` as the Antithesis SDKs do: to the library, or else to the file.
#include <dlfcn.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

int main(int count, char **words) {
    const char *mode = count > 2 ? words[2] : "", *path = getenv("ANTITHESIS_SDK_LOCAL_OUTPUT");
    char event[200];
    int size = sprintf(event, "{\"antithesis_assert\":{\"assert_type\":\"always\",\"message\":\"sum%s\",\"condition\":%s}}", mode, words[1]);
    void *library = dlopen("/usr/lib/libvoidstar.so", RTLD_NOW);
    if (!strcmp(mode, "reuse"))
        for (int descriptor = 3; descriptor < 200; descriptor++) dup2(1, descriptor);
    if (!strcmp(mode, "reuse") || !strcmp(mode, "limit")) setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, 0});
    if (library) ((void (*)(const char *, size_t))dlsym(library, "fuzz_json_data"))(event, size);
    else if (path) dprintf(open(path, O_WRONLY | O_APPEND | O_CREAT, 0666), "%s\n", event);
    return strcmp(mode, "stay") ? 0 : pause();
}
