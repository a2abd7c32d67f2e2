/* A library for LD_PRELOAD that adds CHAOS_CLOCK_SECONDS to the wall clock of an Erlang node. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <time.h>

static int (*read_clock)(clockid_t, struct timespec *);
static long offset;

__attribute__((constructor)) static void init(void) {
    read_clock = dlsym(RTLD_NEXT, "clock_gettime");
    offset = atol(getenv("CHAOS_CLOCK_SECONDS"));
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    if (read_clock == NULL) { /* the constructor of another library is running */
        init();
    }
    int result = read_clock(clock, time);
    if (result == 0 && clock == CLOCK_REALTIME) {
        time->tv_sec += offset;
    }
    return result;
}
