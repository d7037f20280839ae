// Under LD_PRELOAD, delays a process's calls on the files below SLOW_DISK_DIRECTORY. SlowDisk.cs sets the delays while the process runs,
// in the file SLOW_DISK_SWITCH, which both map.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { FOREVER = -1, DESCRIPTORS = 65536 };

struct calls { atomic_int delay_ms, delayed; };

static struct { struct calls writes, reads, syncs; atomic_int uncached; } unswitched, *disk = &unswitched;
static char directory[PATH_MAX];

// Where each file was last written, plus one. The log reads that place before each append, and no real disk is asked for it.
static _Atomic off_t last_write[DESCRIPTORS];

#define REAL(name) ({ static __typeof__(name) *real; if (!real) real = dlsym(RTLD_NEXT, #name); real; })

__attribute__((constructor)) static void map_switch(void)
{
    int file = open(getenv("SLOW_DISK_SWITCH"), O_RDWR | O_CLOEXEC);
    void *mapped = file < 0 ? MAP_FAILED : mmap(NULL, sizeof *disk, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (mapped == MAP_FAILED || !realpath(getenv("SLOW_DISK_DIRECTORY"), directory))
    {
        perror("slow-disk");
        abort();
    }
    close(file);
    disk = mapped;
}

static int is_slow(struct calls *calls, int file)
{
    if (!calls->delay_ms) return 0;
    char link[32], path[PATH_MAX] = "";
    size_t length = strlen(directory);
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    return readlink(link, path, sizeof path - 1) > 0 && !strncmp(path, directory, length) && (path[length] == '/' || !path[length]);
}

static long now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

// Sleeps in steps, so that a call goes on as soon as the disk is well.
static void delay(struct calls *calls, int file)
{
    if (!is_slow(calls, file)) return;
    calls->delayed++;
    for (long began = now_ms(); calls->delay_ms == FOREVER || now_ms() - began < calls->delay_ms;) usleep(10000);
}

static void delay_write(int file, off_t offset)
{
    delay(&disk->writes, file);
    if (file >= 0 && file < DESCRIPTORS) last_write[file] = offset + 1;
}

static int is_cold(int file, off_t offset) { return file < 0 || file >= DESCRIPTORS || last_write[file] != offset + 1; }

static void delay_read(int file, off_t offset)
{
    if (is_cold(file, offset)) delay(&disk->reads, file);
}

#define AT_OFFSET(name, wait, data_type, size_type) \
    ssize_t name(int file, data_type data, size_type size, off_t offset) \
    { \
        wait(file, offset); \
        return REAL(name)(file, data, size, offset); \
    }

AT_OFFSET(pwrite, delay_write, const void *, size_t)
AT_OFFSET(pwrite64, delay_write, const void *, size_t)
AT_OFFSET(pwritev, delay_write, const struct iovec *, int)
AT_OFFSET(pwritev64, delay_write, const struct iovec *, int)
AT_OFFSET(pread, delay_read, void *, size_t)
AT_OFFSET(pread64, delay_read, void *, size_t)
AT_OFFSET(preadv, delay_read, const struct iovec *, int)
AT_OFFSET(preadv64, delay_read, const struct iovec *, int)

ssize_t write(int file, const void *data, size_t size)
{
    delay(&disk->writes, file);
    return REAL(write)(file, data, size);
}

int fsync(int file)
{
    delay(&disk->syncs, file);
    return REAL(fsync)(file);
}

int fdatasync(int file)
{
    delay(&disk->syncs, file);
    return REAL(fdatasync)(file);
}

// While reads are slow, the system's cache has nothing, as with data that exceeds memory.
ssize_t preadv2(int file, const struct iovec *parts, int count, off_t offset, int flags)
{
    if (!(flags & RWF_NOWAIT)) delay_read(file, offset);
    else if (is_cold(file, offset) && is_slow(&disk->reads, file))
    {
        disk->uncached++;
        errno = EAGAIN;
        return -1;
    }
    return REAL(preadv2)(file, parts, count, offset, flags);
}

// DllImport looks a function up in the C library itself, past LD_PRELOAD. It gets this library instead, which leads on to that one.
void *dlopen(const char *name, int flags)
{
    Dl_info self;
    if (name && !strcmp(name, "libc.so.6") && dladdr(&unswitched, &self)) name = self.dli_fname;
    return REAL(dlopen)(name, flags);
}
