/* expiry.c - see expiry.h. */
#define _GNU_SOURCE
#include "tools/coordctl/cli/expiry.h"

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#include "libcoord/base/validity.h"
#include "libcoord/cert/cert.h"
#include "libcoord/system/tls_path.h"
#include "tools/common/text.h"

int64_t expiry_days_left(int64_t not_after)
{
    int64_t left = not_after - time(NULL);
    return left / CERT_DAY_SECONDS - (left < 0);
}

bool expiry_of_own(struct problem *why)
{
    const char *folder = getenv("COORD_TLS");
    if (folder == NULL || folder[0] == '\0')
        return false;
    char path[TLS_PATH_BYTES], unread[CERT_WHY_BYTES];
    (void)tls_path(folder, TLS_FILE_CERT, path);
    struct cert_info info;
    bool ends = cert_read(path, NULL, &info, unread) &&
                validity_ends_soon(info.ending_since, info.not_after, time(NULL));
    const char *what = ends && info.ends_with_ca ? "an intermediate CA in" : "the certificate";
    if (ends && expiry_days_left(info.not_after) < 0)
        problem_set(why, "%s %s has expired", what, path);
    else if (ends)
        problem_set(why, "%s %s expires in %" PRId64 " days", what, path,
                    expiry_days_left(info.not_after));
    return ends;
}

void expiry_warn_of_own(void)
{
    struct problem why;
    if (expiry_of_own(&why))
        text_message("warning: %s; renew it", why.text);
}
