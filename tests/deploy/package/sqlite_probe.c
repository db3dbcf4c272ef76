// A program that knows only SQLite's API. It runs SQL on a database, and prints each value.
#include <sqlite3.h>
#include <stdio.h>

static int print_row(void* output, int count, char** values, char** names) {
  (void)names;
  for (int i = 0; i < count; ++i) fprintf(output, "%s\n", values[i] != NULL ? values[i] : "NULL");
  return 0;
}

int main(int count, char** arguments) {
  if (count != 3) {
    fputs("usage: sqlite_probe PATH SQL\n", stderr);
    return 2;
  }
  sqlite3* db = NULL;
  int code = sqlite3_open(arguments[1], &db);
  if (code == SQLITE_OK) code = sqlite3_exec(db, arguments[2], print_row, stdout, NULL);
  if (code != SQLITE_OK) fprintf(stderr, "%s\n", sqlite3_errmsg(db));
  sqlite3_close(db);
  return code != SQLITE_OK;
}
