/* zone.c - see zone.h. */
#define _GNU_SOURCE
#include "tools/coordctl/commands/job/zone.h"

#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "libcoord/base/check.h"
#include "tools/common/disk.h"
#include "tools/common/memory.h"

#define ZONE_MAGIC "TZif" /* RFC 8536, 3.1 */

static bool is_zone_file(const char *path)
{
    char magic[sizeof ZONE_MAGIC] = "";
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    bool is_read = fd >= 0 && read(fd, magic, sizeof magic - 1) > 0;
    disk_close(fd);
    return is_read && strcmp(magic, ZONE_MAGIC) == 0;
}

static bool is_known_to_libc(const char *name)
{
    if (name[0] == '/')
        return is_zone_file(name);
    const char *folder = getenv("TZDIR");
    char *path = memory_join(folder != NULL && folder[0] != '\0' ? folder : "/usr/share/zoneinfo",
                             "/", name);
    bool exists = strcmp(name, "UTC") == 0 || strcmp(name, "Etc/UTC") == 0 || is_zone_file(path);
    free(path);
    return exists;
}

/* Returns the zone's file in PREFIX/share/zoneinfo, if this program is in PREFIX/bin and libc does
 * not know the zone. Otherwise it returns NULL. The caller frees it. */
static char *find_bundled(const char *name)
{
    char self[PATH_MAX] = "";
    if (is_known_to_libc(name) || readlink("/proc/self/exe", self, sizeof self - 1) <= 0)
        return NULL;
    *strrchr(self, '/') = '\0';
    char *path = memory_join(self, "/../share/zoneinfo/", name);
    if (is_zone_file(path))
        return path;
    free(path);
    return NULL;
}

bool zone_exists(const char *name)
{
    char *bundled = find_bundled(name);
    const bool exists = bundled != NULL || is_known_to_libc(name);
    free(bundled);
    return exists;
}

/* A rule such as CET-1CEST,M3.5.0,M10.5.0/3 has three or more letters, and then an offset. */
static bool is_posix_rule(const char *text)
{
    size_t length = text[0] == '<' ? strcspn(text, ">") : strcspn(text, "/:_ +-0123456789");
    const char *offset = text + length + (text[length] == '>');
    offset += *offset == '+' || *offset == '-';
    return length >= 3 && *offset >= '0' && *offset <= '9';
}

const char *zone_unknown_in_environment(void)
{
    const char *value = getenv("TZ");
    if (value == NULL)
        return NULL;
    const char *name = value + (value[0] == ':');
    bool is_default = name[0] == '\0' || strcmp(name, "/etc/localtime") == 0;
    return is_default || is_posix_rule(name) || zone_exists(name) ? NULL : value;
}

char *zone_enter(const char *name)
{
    const char *old = getenv("TZ");
    char *saved = old != NULL ? memory_join(old, "", "") : NULL;
    const char *wanted = name != NULL || old == NULL ? name : old + (old[0] == ':');
    char *bundled = wanted != NULL ? find_bundled(wanted) : NULL;
    const char *value = bundled != NULL ? bundled : name;
    CHECK(value == NULL || setenv("TZ", value, 1) == 0);
    free(bundled);
    tzset();
    return saved;
}

int64_t zone_offset_s(int64_t unix_s)
{
    time_t moment = (time_t)unix_s;
    struct tm local;
    CHECK(localtime_r(&moment, &local) != NULL);
    return local.tm_gmtoff;
}

void zone_leave(char *saved)
{
    CHECK((saved != NULL ? setenv("TZ", saved, 1) : unsetenv("TZ")) == 0);
    tzset();
    free(saved);
}
