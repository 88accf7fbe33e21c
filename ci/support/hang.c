/* Preloaded into a node: while the file that HANG_FILE names is there, no sync ends, as on a disk that hangs.
   With HANG_MICROS, each sync takes that much longer instead. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <unistd.h>

static int after_hang(const char *name, int fd) {
    const char *flag = getenv("HANG_FILE");
    const char *micros = getenv("HANG_MICROS");
    while (flag && access(flag, F_OK) == 0) {
        usleep(micros ? atoi(micros) : 10000);
        if (micros)
            break;
    }
    int (*sync)(int) = (int (*)(int))dlsym(RTLD_NEXT, name);
    return sync(fd);
}

int fdatasync(int fd) { return after_hang("fdatasync", fd); }
int fsync(int fd) { return after_hang("fsync", fd); }
