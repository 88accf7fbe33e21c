/*
 * The least that a broker can cost on this machine: one process receives a stream over loopback, checks its CRC-32C and
 * appends it to a file. Prints CPU seconds per GiB.
 *
 *   floor CHUNK MIB FILE [sync]
 *
 * A file that is there is emptied first, so that its pages are used again: on a virtual machine the first touch of a page is the
 * host's work and can cost ten times the copy, which a broker that has run for a while does not pay. It is not overwritten: that
 * would be cheaper, for its blocks are known, but a log has to grow.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <netinet/in.h>
#include <nmmintrin.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

enum { PIECE = 1 << 20 };

static void fail(const char *what) {
    perror(what);
    exit(1);
}

static double cpu_seconds(void) {
    struct rusage used;
    getrusage(RUSAGE_SELF, &used);
    return used.ru_utime.tv_sec + used.ru_stime.tv_sec + (used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e6;
}

/* Three lanes, as the instruction has a latency of three cycles. What is measured is its cost: the lanes are not joined as
 * a checksum would need. */
static uint32_t crc(const char *bytes, size_t len) {
    size_t words = len / 24;
    const uint64_t *a = (const uint64_t *)bytes, *b = a + words, *c = b + words;
    uint64_t x = 0, y = 0, z = 0;
    for (size_t i = 0; i < words; i++) {
        x = _mm_crc32_u64(x, a[i]);
        y = _mm_crc32_u64(y, b[i]);
        z = _mm_crc32_u64(z, c[i]);
    }
    return (uint32_t)(x ^ y ^ z);
}

static void send_all(const struct sockaddr_in *to, size_t total) {
    int stream = socket(AF_INET, SOCK_STREAM, 0);
    char *bytes = malloc(PIECE);
    memset(bytes, 7, PIECE);
    if (connect(stream, (const void *)to, sizeof *to))
        fail("connect");
    while (total > 0) {
        ssize_t sent = write(stream, bytes, total < PIECE ? total : PIECE);
        if (sent <= 0)
            fail("send");
        total -= (size_t)sent;
    }
}

int main(int argc, char **argv) {
    if (argc < 4) {
        fprintf(stderr, "usage: floor CHUNK MIB FILE [sync]\n");
        return 2;
    }
    size_t chunk = strtoul(argv[1], NULL, 10), total = strtoul(argv[2], NULL, 10) << 20;
    int syncs = argc > 4;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(listener, (void *)&address, len) || listen(listener, 1) || getsockname(listener, (void *)&address, &len))
        fail("listen");
    if (fork() == 0) {
        send_all(&address, total);
        _exit(0);
    }
    int stream = accept(listener, NULL, NULL), file = open(argv[3], O_CREAT | O_WRONLY | O_TRUNC, 0644);
    if (stream < 0 || file < 0)
        fail("open");
    char *bytes = malloc(chunk);
    memset(bytes, 1, chunk);
    /* Volatile: no compiler leaves it out. */
    volatile uint32_t sum = 0;
    double before = cpu_seconds();
    for (size_t done = 0; done < total;) {
        size_t wanted = total - done < chunk ? total - done : chunk, got = 0;
        while (got < wanted) {
            ssize_t received = recv(stream, bytes + got, wanted - got, 0);
            if (received <= 0)
                fail("receive");
            got += (size_t)received;
        }
        sum ^= crc(bytes, got);
        if (pwrite(file, bytes, got, (off_t)done) != (ssize_t)got || (syncs && fdatasync(file)))
            fail("write");
        done += got;
    }
    printf("%.3f\n", (cpu_seconds() - before) / ((double)total / (1 << 30)));
    wait(NULL);
    return 0;
}
