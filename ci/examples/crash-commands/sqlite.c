// The workload and the check of sqlite.yaml: `sqlite insert FILE COUNT`, and `sqlite check FILE < OUTPUT`.
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { WRONG_DATA = 1, USAGE = 2, SQLITE_FAILED = 3 };

static sqlite3 *db;

static int keep_number(void *number, int columns, char **values, char **names) {
    *(long *)number = values[0] ? atol(values[0]) : 0;
    return 0;
}

// Runs statements, and returns the last number that they select.
static long run(const char *sql) {
    long number = 0;
    if (sqlite3_exec(db, sql, keep_number, &number, NULL) != SQLITE_OK) {
        fprintf(stderr, "%s\n", sqlite3_errmsg(db));
        exit(SQLITE_FAILED);
    }
    return number;
}

static int insert(long count) {
    run("PRAGMA synchronous = EXTRA; CREATE TABLE IF NOT EXISTS rows (id INTEGER PRIMARY KEY, text)");
    while (count-- > 0)
        printf("%ld\n", run("INSERT INTO rows (text) VALUES ('some text') RETURNING id"));
    return 0;
}

static int check(void) {
    long acknowledged = 0;
    while (scanf("%ld", &acknowledged) == 1) {}
    if (!run("SELECT integrity_check = 'ok' FROM pragma_integrity_check")) {
        fprintf(stderr, "the integrity check failed\n");
        return SQLITE_FAILED;
    }
    if (acknowledged > 0 && run("SELECT count(*) FROM rows WHERE text = 'some text'") < acknowledged) {
        fprintf(stderr, "fewer than %ld rows\n", acknowledged);
        return WRONG_DATA;
    }
    return 0;
}

int main(int count, char **words) {
    if (count < 3 || sqlite3_open(words[2], &db) != SQLITE_OK)
        return USAGE;
    return strcmp(words[1], "check") == 0 ? check() : count == 4 ? insert(atol(words[3])) : USAGE;
}
