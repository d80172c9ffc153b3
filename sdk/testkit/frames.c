/* See frames.h. */
#include "sdk/testkit/frames.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "node/workers/workers.h"

enum { HEAD_BYTES = 4, ROOM_BYTES = 64 << 10 };

__attribute__((noreturn)) static void fail(const char *what)
{
    fprintf(stderr, "troupe-world: %s\n", what);
    exit(EXIT_FAILURE);
}

/* ---- in ---- */

/* Has room for `size` bytes from `at` on. */
static void make_room(struct frames *f, size_t size)
{
    if (f->at > 0) {
        memmove(f->bytes, f->bytes + f->at, f->len - f->at);
        f->len -= f->at;
        f->at = 0;
    }
    if (size <= f->room)
        return;
    f->room = size < ROOM_BYTES ? ROOM_BYTES : size;
    f->bytes = realloc(f->bytes, f->room);
    if (f->bytes == NULL)
        fail("out of memory");
}

/* Waits until `size` bytes are there, from `at` on. */
static void fill(struct frames *f, size_t size)
{
    if (f->room - f->at < size)
        make_room(f, size);
    while (f->len - f->at < size) {
        ssize_t n = read(f->in, f->bytes + f->len, f->room - f->len);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            exit(EXIT_SUCCESS);
        f->len += (size_t)n;
    }
}

struct troupe_bytes frames_receive(struct frames *f)
{
    static const char too_large[] =
        "a frame must start with a 4-byte length and be at most 16 MiB, or 32 MiB for 'done'";
    fill(f, HEAD_BYTES);
    const uint8_t *head = f->bytes + f->at;
    size_t len = (size_t)head[0] << 24 | (size_t)head[1] << 16 | (size_t)head[2] << 8 | head[3];
    if (len > WORKER_DONE_BYTES_MAX)
        frames_refuse(f, too_large);
    fill(f, HEAD_BYTES + len);
    struct troupe_bytes frame = troupe_bytes(f->bytes + f->at + HEAD_BYTES, len);
    if (!worker_frame_fits(frame))
        frames_refuse(f, too_large);
    f->at += HEAD_BYTES + len;
    return frame;
}

/* ---- out ---- */

/* Returns how many bytes have left. */
static size_t write_some(const struct frames *f, const struct iovec parts[2])
{
    ssize_t n;
    do
        n = writev(f->out, parts, 2);
    while (n < 0 && errno == EINTR);
    if (n < 0)
        exit(EXIT_SUCCESS); /* the test has gone */
    return (size_t)n;
}

void frames_send(struct frames *f, struct troupe_bytes frame)
{
    uint8_t head[HEAD_BYTES] = {(uint8_t)(frame.len >> 24), (uint8_t)(frame.len >> 16),
                                (uint8_t)(frame.len >> 8), (uint8_t)frame.len};
    size_t sent = 0, size = HEAD_BYTES + frame.len;
    while (sent < size) {
        size_t of_head = sent < HEAD_BYTES ? sent : HEAD_BYTES, of_frame = sent - of_head;
        const struct iovec parts[] = {
            {head + of_head, HEAD_BYTES - of_head},
            {(uint8_t *)(uintptr_t)frame.data + of_frame, frame.len - of_frame}};
        sent += write_some(f, parts);
    }
}

void frames_refuse(struct frames *f, const char *why)
{
    char text[2048];
    struct arena arena;
    struct json_text t = {.arena = &arena};
    arena_init(&arena, 0, 0);
    snprintf(text, sizeof text, "%s", why);
    json_text_put_literal(&t, "{\"refused\":");
    json_text_put_string(&t, troupe_bytes_of(text));
    json_text_put_literal(&t, "}");
    frames_send(f, troupe_bytes(t.data, t.len));
    arena_close(&arena);
    exit(EXIT_FAILURE);
}
